package nokv.spring.cache;

import java.io.IOException;

/**
 * Turns cached values into bytes and back, instead of Java's serialization. Declare one bean of this type. Values that
 * another class of serializer has written count as absent. Implementations must be thread-safe.
 *
 * <p>Preview.
 */
public interface CacheSerializer {
  /**
   * Serializes a value.
   *
   * @param value the value, never null
   * @return bytes that identify the value's class, too
   * @throws IOException if the value cannot be stored; the caller of the cache gets the failure
   */
  byte[] serialize(Object value) throws IOException;

  /**
   * Deserializes a value.
   *
   * @param bytes what {@link #serialize} has returned, perhaps in an earlier release of the application
   * @return a copy of the value
   * @throws IOException if the bytes cannot be read; the value then counts as absent
   */
  Object deserialize(byte[] bytes) throws IOException;
}
