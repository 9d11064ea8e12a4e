package nokv.spring.cache;

import static java.util.stream.Collectors.joining;

import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedCollection;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import org.jspecify.annotations.Nullable;
import org.springframework.util.ReflectionUtils;

/**
 * Compares an object with its copy, field by field. JSON loses things silently: an ignored field, a subclass, the
 * argument of a generic type. A hit must not differ from the method's result. Not thread-safe.
 */
final class CopyCheck {
  private static final ClassValue<List<Field>> FIELDS = new ClassValue<>() {
    @Override
    protected List<Field> computeValue(Class<?> type) {
      var fields = new ArrayList<Field>();
      ReflectionUtils.doWithFields(type, fields::add,
          field -> (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0);
      fields.forEach(ReflectionUtils::makeAccessible);
      return List.copyOf(fields);
    }
  };

  private final Set<Object> visited = Collections.newSetFromMap(new IdentityHashMap<>());
  private final Set<Class<?>> classes = new LinkedHashSet<>();

  /** Returns the types and names of the fields: {@code long id, java.lang.String name}. */
  static String declaration(Class<?> type) {
    return FIELDS.get(type).stream().map(field -> field.getGenericType().getTypeName() + " " + field.getName())
        .collect(joining(", "));
  }

  /** Returns the classes whose fields were compared. */
  Set<Class<?>> classes() {
    return classes;
  }

  /** @throws IOException if the copy differs; the message has the name of the field */
  void compare(String name, @Nullable Object original, @Nullable Object copy) throws IOException {
    require(name, findsAlike(original, copy));
    if (original instanceof Optional<?> one && copy instanceof Optional<?> other) {
      compare(name, one.orElse(null), other.orElse(null));
    } else if (original instanceof Map<?, ?> one && copy instanceof Map<?, ?> other) {
      compareElements(name, one.keySet(), other.keySet());
      for (Map.Entry<?, ?> entry : one.entrySet()) compare(name, entry.getValue(), other.get(entry.getKey()));
    } else if (original instanceof Collection<?> one && copy instanceof Collection<?> other) {
      compareElements(name, one, other);
    } else if (original instanceof Object[] one && copy instanceof Object[] other) {
      compareElements(name, Arrays.asList(one), Arrays.asList(other));
    } else if (original != null && copy != null && hasFields(original)) {
      require(name, original.getClass() == copy.getClass());
      if (!visited.add(original)) return;
      classes.add(original.getClass());
      for (Field field : FIELDS.get(original.getClass())) {
        compare(field.getName(), ReflectionUtils.getField(field, original), ReflectionUtils.getField(field, copy));
      }
    } else {
      require(name, Objects.deepEquals(original, copy));
    }
  }

  private static boolean hasFields(Object object) {
    return !(object instanceof Enum<?>) && CacheValues.isOpen(object.getClass());
  }

  /** A set or map may find its keys otherwise than by {@code equals}, such as ignoring their case. */
  private static boolean findsAlike(@Nullable Object original, @Nullable Object copy) {
    boolean hasKeys = original instanceof Set<?> set
        ? !set.isEmpty()
        : original instanceof Map<?, ?> map && !map.isEmpty();
    if (hasKeys && original != null && copy != null && original.getClass() != copy.getClass()
        && (original instanceof IdentityHashMap<?, ?> || !original.getClass().getName().startsWith("java."))) {
      return false;
    }
    return Objects.equals(comparator(original), comparator(copy));
  }

  private static @Nullable Comparator<?> comparator(@Nullable Object object) {
    if (object instanceof SortedMap<?, ?> map) return map.comparator();
    return object instanceof SortedSet<?> set ? set.comparator() : null;
  }

  private void compareElements(String name, Collection<?> original, Collection<?> copy) throws IOException {
    require(name, original.size() == copy.size() && original instanceof Set<?> == copy instanceof Set<?>);
    var unordered = new HashMap<Object, Object>();
    if (!(original instanceof SequencedCollection<?>)) copy.forEach(element -> unordered.put(element, element));
    Iterator<?> inOrder = copy.iterator();
    for (Object element : original) compare(name, element, unordered.getOrDefault(element, inOrder.next()));
  }

  private static void require(String name, boolean same) throws IOException {
    if (!same) throw new IOException(name + " differs in the copy");
  }
}
