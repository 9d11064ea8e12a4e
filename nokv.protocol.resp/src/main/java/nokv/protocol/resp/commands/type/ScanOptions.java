package nokv.protocol.resp.commands.type;

import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.wire.Glob;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import org.jspecify.annotations.Nullable;

/**
 * Options of SCAN, HSCAN, SSCAN and ZSCAN, and their reply.
 *
 * @param pattern pattern of MATCH; null = all
 * @param type type of TYPE, in lower case; null = all
 * @param count value of COUNT: the number of elements to examine
 * @param values false after NOVALUES or NOSCORES: the reply has only the fields or members
 */
public record ScanOptions(@Nullable Glob pattern, @Nullable String type, long count, boolean values) {
  private static final long DEFAULT_COUNT = 10;
  private static final BigInteger MAX_CURSOR = new BigInteger(Long.toUnsignedString(-1));

  /**
   * Parses the options.
   *
   * @param from index of the first argument after the cursor
   * @param types true if TYPE is allowed
   */
  public static ScanOptions parse(Call call, int from, boolean types) {
    Glob pattern = null;
    String type = null;
    long count = DEFAULT_COUNT;
    boolean values = true;
    for (var args = call.reader(from); args.hasNext();) {
      if (args.isNext("NOVALUES") && !call.command().has(Flag.SHOWS_VALUES)) {
        throw new RedisError("ERR NOVALUES option can only be used in HSCAN");
      }
      if (args.isNext("NOSCORES") && !call.command().has(Flag.SHOWS_SCORES)) {
        throw new RedisError("ERR NOSCORES option can only be used in ZSCAN");
      }
      if (args.accepts("NOVALUES") || args.accepts("NOSCORES")) values = false;
      else if (args.accepts("COUNT", 1)) count = args.nextInteger(1, RedisError.SYNTAX.text());
      else if (args.accepts("MATCH", 1)) pattern = new Glob(args.next());
      else if (types && args.accepts("TYPE", 1)) type = args.nextText().toLowerCase(Locale.ROOT);
      else throw RedisError.SYNTAX;
    }
    return new ScanOptions(pattern, type, count, values);
  }

  public boolean matches(byte[] name) {
    return pattern == null || pattern.matches(name);
  }

  /** Replies a page; {@code next} is the cursor to continue with, or 0 at the end. */
  public static void reply(Call call, long next, List<byte[]> found) {
    call.reply().array(2);
    call.reply().bulk(Long.toString(next));
    call.reply().bulks(found);
  }

  /** Parses a cursor like C's strtoul. */
  public static long cursor(byte[] text) {
    if (!RedisNumbers.isLong(text) || text[0] == '-') {
      String digits = text.length == 20 ? new String(text, StandardCharsets.ISO_8859_1) : "";
      if (digits.matches("1[0-8]\\d{18}")) return new BigInteger(digits).min(MAX_CURSOR).longValue();
      throw RedisError.INVALID_CURSOR;
    }
    return RedisNumbers.parseLong(text, 0, text.length);
  }
}
