package nokv.spi.internal;

import java.util.function.Supplier;
import nokv.api.Codec;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.Timestamp;
import org.jspecify.annotations.Nullable;

/** The arithmetic of counters, whose values have the form of {@link Codec#LONG}. */
public final class Counters {
  private Counters() {}

  /**
   * Returns the entry to which a transaction adds. If the key has expired since the transaction has seen it, the sum
   * expires with it. Otherwise the addition would create a counter that never expires.
   *
   * @param latest what the key has at the commit
   * @param version of the commit
   * @param atStart reads what the key had at the start of the transaction
   */
  public static @Nullable Entry base(@Nullable Entry latest, long version, Supplier<@Nullable Entry> atStart) {
    if (latest != null) return latest;
    return atStart.get() instanceof Entry seen && Timestamp.expired(seen.expiryMillis(), version) ? seen : null;
  }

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
