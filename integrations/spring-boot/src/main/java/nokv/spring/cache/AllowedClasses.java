package nokv.spring.cache;

import java.io.InvalidClassException;
import java.io.ObjectInputFilter;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The classes that a stored value may name. Another writer of the store could otherwise run the deserialization code of
 * any library. A class that this process has cached itself is allowed from then on, so a missing pattern costs one miss
 * after each start, and no failure. Thread-safe.
 */
final class AllowedClasses {
  /** Values and collections; not {@code java.net.URL}, reflection, lambdas or RMI. */
  private static final String BUILT_IN = String.join(";", "java.lang.*", "java.math.*", "java.time.**", "java.util.*",
      "java.util.concurrent.**", "java.io.File", "java.net.URI", "java.sql.Date", "java.sql.Time", "java.sql.Timestamp",
      "org.springframework.data.domain.*", CacheValues.class.getName() + "$Stored*", StoredJson.class.getName());

  private final ObjectInputFilter patterns;
  private final Set<String> written = ConcurrentHashMap.newKeySet();

  private record Named(Class<?> serialClass, long arrayLength, long depth, long references, long streamBytes)
      implements
        ObjectInputFilter.FilterInfo {}

  /** @param more patterns of {@link ObjectInputFilter.Config#createFilter} */
  AllowedClasses(List<String> more) {
    patterns = ObjectInputFilter.Config.createFilter(BUILT_IN + ";" + String.join(";", more));
  }

  void addWritten(Class<?> type) {
    if (!written.contains(type.getName())) written.add(type.getName());
  }

  /**
   * Checks a class that a stream names. As the stream's own filter, this would replace {@code jdk.serialFilter}, and
   * would also refuse what an allowed class resolves to, such as the implementation of an immutable collection.
   */
  void check(Class<?> type) throws InvalidClassException {
    // An array creates nothing but the elements that the stream names.
    if (type.isArray() || type.isPrimitive() || written.contains(type.getName())) return;
    if (patterns.checkInput(new Named(type, -1, 1, 0, 0)) == ObjectInputFilter.Status.ALLOWED) return;
    throw new InvalidClassException(type.getName(), "is not read until this process has cached an object of it; if you "
        + "trust it, add it or its package to nokv.cache.allowed-classes");
  }
}
