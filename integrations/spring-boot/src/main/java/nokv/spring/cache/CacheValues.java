package nokv.spring.cache;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InvalidClassException;
import java.io.InvalidObjectException;
import java.io.NotSerializableException;
import java.io.ObjectOutputStream;
import java.io.ObjectStreamClass;
import java.io.ObjectStreamException;
import java.io.OutputStream;
import java.io.Serial;
import java.io.Serializable;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.AbstractMap;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.LinkedList;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.Cache.ValueWrapper;
import org.springframework.cache.support.SimpleValueWrapper;
import org.springframework.core.ConfigurableObjectInputStream;
import org.springframework.util.ClassUtils;

/**
 * Turns values into bytes and back, see {@code docs/reference/formats/spring-cache.md}. Without a serializer of the
 * application, it differs from Java's serialization in two ways. Records, optionals and what Jackson can copy need not
 * be serializable. A class whose fields have changed is refused: serialization would leave new fields null, and a cache
 * can compute the value again. So is a class that is not among the {@link AllowedClasses}. Thread-safe.
 */
final class CacheValues {
  private static final int JAVA_FORMAT = 1;
  private static final int SERIALIZER_FORMAT = 2;
  /** Marks the annotation of a class in the stream. */
  private static final int HAS_SHAPE = 1;
  /** A hash of what the stream's description of a class lacks: arguments of generic types, and added superclasses. */
  private static final ClassValue<Integer> SHAPES = new ClassValue<>() {
    @Override
    protected Integer computeValue(Class<?> type) {
      var parts = new TreeSet<String>();
      for (Class<?> at = type; at != null && Serializable.class.isAssignableFrom(at); at = at.getSuperclass()) {
        if (!isOpen(at)) continue;
        parts.add(String.valueOf(at.getGenericSuperclass()));
        for (Field field : at.getDeclaredFields()) {
          if ((field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) != 0) continue;
          parts.add(field.getGenericType().getTypeName() + " " + field.getName());
        }
      }
      return String.join(",", parts).hashCode();
    }
  };

  private final String version;
  private final @Nullable ClassLoader classes;
  private final @Nullable CacheSerializer serializer;
  private final AllowedClasses allowed;
  private final int format;

  CacheValues(String version, @Nullable ClassLoader classes, AllowedClasses allowed,
      @Nullable CacheSerializer serializer) {
    this.allowed = allowed;
    this.version = version;
    this.classes = classes;
    this.serializer = serializer;
    format = serializer == null ? JAVA_FORMAT : SERIALIZER_FORMAT;
  }

  /** Returns the end of the message for a value that cannot be encoded. */
  String advice() {
    return serializer != null ? "" : "; use a record or a Serializable class for it, or declare a CacheSerializer";
  }

  byte[] encode(@Nullable Object value) throws IOException {
    var bytes = new ByteArrayOutputStream();
    var header = new DataOutputStream(bytes);
    header.writeByte(format);
    header.writeUTF(version);
    if (serializer != null) {
      header.writeUTF(ClassUtils.getUserClass(serializer).getName());
      header.writeBoolean(value != null);
      if (value != null) header.write(serializer.serialize(value));
      return bytes.toByteArray();
    }
    try (var out = new ValueOutput(bytes, allowed)) {
      out.writeObject(value);
    }
    return bytes.toByteArray();
  }

  /** Returns null if the value has another format, version or serializer. */
  @Nullable
  ValueWrapper decode(byte[] stored) throws IOException, ClassNotFoundException {
    var bytes = new ByteArrayInputStream(stored);
    var header = new DataInputStream(bytes);
    if (header.readByte() != format || !header.readUTF().equals(version)) return null;
    if (serializer != null) {
      if (!header.readUTF().equals(ClassUtils.getUserClass(serializer).getName())) return null;
      return new SimpleValueWrapper(header.readBoolean() ? serializer.deserialize(bytes.readAllBytes()) : null);
    }
    try (var in = new ValueInput(bytes, classes, allowed)) {
      return new SimpleValueWrapper(in.readObject());
    }
  }

  /** Returns true if reflection reaches the fields of this class. */
  static boolean isOpen(Class<?> type) {
    return type.getModule().isOpen(type.getPackageName(), ConfigurableObjectInputStream.class.getModule());
  }

  private static final class ValueOutput extends ObjectOutputStream {
    private final AllowedClasses allowed;

    ValueOutput(OutputStream out, AllowedClasses allowed) throws IOException {
      super(out);
      this.allowed = allowed;
      enableReplaceObject(true);
    }

    @Override
    protected void annotateClass(Class<?> type) throws IOException {
      allowed.addWritten(type);
      if (type.isArray() || type.isEnum() || type.isRecord() || !isOpen(type)) return;
      writeByte(HAS_SHAPE);
      writeInt(SHAPES.get(type));
    }

    @Override
    protected Object replaceObject(Object object) throws NotSerializableException {
      return switch (object) {
        case Optional<?> optional -> new StoredOptional(optional.orElse(null));
        case OptionalInt number -> new StoredNumber('I', number.isPresent() ? (Number) number.getAsInt() : null);
        case OptionalLong number -> new StoredNumber('J', number.isPresent() ? (Number) number.getAsLong() : null);
        case OptionalDouble number -> new StoredNumber('D', number.isPresent() ? (Number) number.getAsDouble() : null);
        // The records of the JDK and of other closed modules can only serialize themselves.
        case Record record when isOpen(record.getClass()) -> new StoredRecord(record);
        case Serializable _ -> object;
        // The JDK's views, such as subList and keySet, are only known by their interfaces.
        case SortedSet<?> view when isOfJdk(view) -> new TreeSet<>(view);
        case SortedMap<?, ?> view when isOfJdk(view) -> new TreeMap<>(view);
        case Map<?, ?> view when isOfJdk(view) -> new LinkedHashMap<>(view);
        case Deque<?> view when isOfJdk(view) -> new LinkedList<>(view);
        case Set<?> view when isOfJdk(view) -> new LinkedHashSet<>(view);
        case Collection<?> view when isOfJdk(view) -> new ArrayList<>(view);
        case Map.Entry<?, ?> entry when isOfJdk(entry) -> new AbstractMap.SimpleImmutableEntry<>(entry);
        // Its class has no name by which a reader could find it.
        case Object lambda when lambda.getClass().isHidden() -> throw new NotSerializableException(
            "a lambda of " + lambda.getClass().getNestHost().getName() + ", such as the comparator of a sorted set");
        default -> isOpen(object.getClass()) && StoredJson.isAvailable() ? new StoredJson(object) : object;
      };
    }

    private static boolean isOfJdk(Object object) {
      return object.getClass().getPackageName().startsWith("java.util");
    }
  }

  private static final class ValueInput extends ConfigurableObjectInputStream {
    private final AllowedClasses allowed;

    ValueInput(InputStream in, @Nullable ClassLoader classes, AllowedClasses allowed) throws IOException {
      super(in, classes);
      this.allowed = allowed;
    }

    @Override
    protected Class<?> resolveClass(ObjectStreamClass stored) throws IOException, ClassNotFoundException {
      Class<?> type = super.resolveClass(stored);
      // First, because the lookup can initialize the class.
      allowed.check(type);
      String before = Arrays.toString(stored.getFields());
      String now = Arrays.toString(ObjectStreamClass.lookupAny(type).getFields());
      if (!before.equals(now)) throw changed(type, before, now);
      if (read() == HAS_SHAPE && readInt() != SHAPES.get(type)) {
        throw new InvalidClassException(type.getName(), "has another superclass, or a field of another generic type");
      }
      return type;
    }
  }

  private static InvalidClassException changed(Class<?> type, String before, String now) {
    return new InvalidClassException(type.getName(), "has changed from (" + before + ") to (" + now + ")");
  }

  @SuppressWarnings("serial")
  private static final class StoredRecord implements Serializable {
    @Serial
    private static final long serialVersionUID = 1;

    private final Class<?> type;
    private final String declaration;
    private final @Nullable Object[] components;

    StoredRecord(Record record) {
      type = record.getClass();
      declaration = RecordShape.of(type).declaration();
      components = RecordShape.of(type).components(record);
    }

    @Serial
    private Object readResolve() throws ObjectStreamException {
      if (!type.isRecord()) throw changed(type, declaration, "no record");
      RecordShape shape = RecordShape.of(type);
      if (!shape.declaration().equals(declaration)) throw changed(type, declaration, shape.declaration());
      try {
        return shape.create(components);
      } catch (ReflectiveOperationException e) {
        throw new InvalidObjectException(type.getName() + " refuses its stored components: " + e.getCause(), e);
      }
    }
  }

  @SuppressWarnings("serial")
  private static final class StoredOptional implements Serializable {
    @Serial
    private static final long serialVersionUID = 1;

    private final @Nullable Object content;

    StoredOptional(@Nullable Object content) {
      this.content = content;
    }

    @Serial
    private Object readResolve() {
      return Optional.ofNullable(content);
    }
  }

  /** @param kind the descriptor of the primitive type */
  private record StoredNumber(char kind, @Nullable Number content) implements Serializable {
    @Serial
    private Object readResolve() {
      return switch (kind) {
        case 'I' -> content == null ? OptionalInt.empty() : OptionalInt.of(content.intValue());
        case 'J' -> content == null ? OptionalLong.empty() : OptionalLong.of(content.longValue());
        default -> content == null ? OptionalDouble.empty() : OptionalDouble.of(content.doubleValue());
      };
    }
  }
}
