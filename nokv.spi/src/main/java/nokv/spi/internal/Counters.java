package nokv.spi.internal;

import nokv.api.Codec;
import nokv.api.InvalidArgumentException;
import org.jspecify.annotations.Nullable;

/** The arithmetic of counters, whose values have the form of {@link Codec#LONG}. */
public final class Counters {
  private Counters() {}

  /**
   * Returns the sum of two values.
   *
   * @param stored null = the key is absent, which counts as 0
   * @throws InvalidArgumentException if a value is no number, or the sum exceeds the range of {@code long}
   */
  public static byte[] sum(byte @Nullable [] stored, byte[] delta) {
    long before = stored == null ? 0 : Codec.LONG.decode(stored);
    long added = Codec.LONG.decode(delta);
    try {
      return Codec.LONG.encode(Math.addExact(before, added));
    } catch (ArithmeticException e) {
      throw new InvalidArgumentException(before + " + " + added + " exceeds the range of a counter", e);
    }
  }
}
