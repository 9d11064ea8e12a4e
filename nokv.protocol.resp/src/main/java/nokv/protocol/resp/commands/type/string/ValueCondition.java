package nokv.protocol.resp.commands.type.string;

import com.dynatrace.hash4j.hashing.Hashing;
import java.util.Arrays;
import java.util.HexFormat;
import nokv.protocol.resp.commands.call.Arguments;
import nokv.protocol.resp.wire.RedisError;
import org.jspecify.annotations.Nullable;

/**
 * A condition of SET or DELEX on the present value of a string: IFEQ and IFNE compare the value itself, IFDEQ and IFDNE
 * its digest.
 *
 * @param expected the value or the digest to compare with
 */
record ValueCondition(Kind kind, byte[] expected) {
  enum Kind {
    IFEQ, IFNE, IFDEQ, IFDNE
  }

  private static final int DIGEST_DIGITS = 16;

  /** Reads a condition, or returns null if the next argument begins none. */
  static @Nullable ValueCondition parse(Arguments args) {
    Kind kind = args.acceptsAny(Kind.values(), 1);
    return kind == null ? null : new ValueCondition(kind, args.next());
  }

  private static boolean isDigest(byte[] text) {
    if (text.length != DIGEST_DIGITS) return false;
    for (byte b : text) if (!HexFormat.isHexDigit(b)) return false;
    return true;
  }

  /** @param present null = there is no value, which differs from any */
  boolean isMet(byte @Nullable [] present) {
    return switch (kind) {
      case IFEQ -> present != null && Arrays.equals(present, expected);
      case IFNE -> present == null || !Arrays.equals(present, expected);
      case IFDEQ -> present != null && digestOf(present) == digest();
      case IFDNE -> present == null || digestOf(present) != digest();
    };
  }

  /** As in Redis, a malformed digest is an error only if there is a value to compare it with. */
  private long digest() {
    if (!isDigest(expected)) throw new RedisError("ERR digest must be exactly 16 hexadecimal characters");
    return HexFormat.fromHexDigitsToLong(new String(expected, java.nio.charset.StandardCharsets.ISO_8859_1));
  }

  /** Returns the 64-bit XXH3 with seed 0, as DIGEST does in Redis. */
  static long digestOf(byte[] value) {
    return Hashing.xxh3_64().hashBytesToLong(value);
  }
}
