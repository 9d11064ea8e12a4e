package nokv.spring.cache;

import java.io.IOException;
import java.io.InvalidClassException;
import java.io.InvalidObjectException;
import java.io.NotSerializableException;
import java.io.ObjectStreamException;
import java.io.Serial;
import java.io.Serializable;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.util.ClassUtils;

/**
 * Stands in a serialized value for an object that is not serializable, with its fields as Jackson writes them. The JSON
 * names no classes, so it cannot make a reader create others than the fields declare.
 */
final class StoredJson implements Serializable {
  @Serial
  private static final long serialVersionUID = 1;

  private static final @Nullable Mapper MAPPER = isPresent("tools.jackson.databind.ObjectMapper")
      ? new Jackson3Mapper()
      : isPresent("com.fasterxml.jackson.databind.ObjectMapper") ? new Jackson2Mapper() : null;

  private final Class<?> type;
  private final byte[] json;
  private final Class<?>[] classes;
  private final String[] declarations;

  /** One version of Jackson. Not the application's mapper, which is set up to show objects, not to copy them. */
  interface Mapper {
    byte[] write(Object object) throws IOException;

    Object read(byte[] json, Class<?> type) throws IOException;
  }

  /** @throws NotSerializableException if Jackson does not read back an exact copy */
  StoredJson(Object object) throws NotSerializableException {
    type = object.getClass();
    var check = new CopyCheck();
    try {
      json = mapper().write(object);
      check.compare(type.getSimpleName(), object, mapper().read(json, type));
    } catch (IOException | RuntimeException e) {
      throw new NotSerializableException(type.getName() + ", and Jackson cannot copy it (" + e.getMessage() + ")");
    }
    classes = check.classes().toArray(Class<?>[]::new);
    declarations = check.classes().stream().map(CopyCheck::declaration).toArray(String[]::new);
  }

  static boolean isAvailable() {
    return MAPPER != null;
  }

  private static boolean isPresent(String name) {
    return ClassUtils.isPresent(name, StoredJson.class.getClassLoader());
  }

  private static Mapper mapper() {
    return Objects.requireNonNull(MAPPER, "Jackson is not on the class path");
  }

  @Serial
  private Object readResolve() throws ObjectStreamException {
    // The JDK's classes are allowed for their serial forms. Jackson would call their constructors, which open files.
    if (!CacheValues.isOpen(type)) throw new InvalidClassException(type.getName(), "is never stored as JSON");
    for (int i = 0; i < classes.length; i++) {
      String now = CopyCheck.declaration(classes[i]);
      if (!now.equals(declarations[i])) {
        throw new InvalidClassException(classes[i].getName(),
            "has changed from (" + declarations[i] + ") to (" + now + ")");
      }
    }
    try {
      return mapper().read(json, type);
    } catch (IOException e) {
      throw new InvalidObjectException(type.getName() + " cannot be read from its JSON: " + e.getMessage(), e);
    }
  }
}
