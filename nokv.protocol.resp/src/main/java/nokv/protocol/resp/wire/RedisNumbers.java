package nokv.protocol.resp.wire;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.MathContext;
import java.math.RoundingMode;
import java.nio.charset.StandardCharsets;

/** Parses and formats numbers as Redis does. */
public final class RedisNumbers {
  /** Larger exponents are infinite as an x87 long double, which Redis calculates with. */
  private static final int MAX_EXPONENT = 4932;
  /** Smaller ones are zero. */
  private static final int MIN_EXPONENT = -4950;
  /** Whole numbers up to this one are written without an exponent. */
  private static final double MAX_WHOLE = 0x1p62;
  private static final double[] POWERS_OF_TEN = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13,
      1e14, 1e15, 1e16, 1e17};

  private RedisNumbers() {}

  /**
   * Returns true if these bytes are the canonical form of a 64-bit integer: no plus sign, no leading zero, no space.
   */
  public static boolean isLong(byte[] text, int from, int to) {
    int digits = from;
    boolean negative = from < to && text[from] == '-';
    if (negative) digits++;
    int n = to - digits;
    if (n < 1 || n > 19) return false;
    if (text[digits] == '0') return n == 1 && !negative;
    for (int i = digits; i < to; i++) if (text[i] < '0' || text[i] > '9') return false;
    if (n < 19) return true;
    long value = parseLong(text, from, to);
    return negative ? value < 0 : value >= 0;
  }

  public static boolean isLong(byte[] text) {
    return isLong(text, 0, text.length);
  }

  /** Returns the value of bytes that {@link #isLong} accepts; other numbers of 19 digits wrap around. */
  public static long parseLong(byte[] text, int from, int to) {
    boolean negative = text[from] == '-';
    long value = 0;
    for (int i = negative ? from + 1 : from; i < to; i++) value = value * 10 - (text[i] - '0');
    return negative ? value : -value;
  }

  /**
   * Parses a 64-bit integer.
   *
   * @throws RedisError if the text is not an integer
   */
  public static long parseInteger(byte[] text) {
    return parseInteger(text, 0, text.length, RedisError.NOT_INTEGER);
  }

  public static long parseInteger(byte[] text, RedisError otherwise) {
    return parseInteger(text, 0, text.length, otherwise);
  }

  public static long parseInteger(byte[] text, int from, int to, RedisError otherwise) {
    if (!isLong(text, from, to)) throw otherwise;
    return parseLong(text, from, to);
  }

  public static byte[] format(long value) {
    return Long.toString(value).getBytes(StandardCharsets.ISO_8859_1);
  }

  /**
   * Parses a decimal fraction like C's strtold.
   *
   * @throws RedisError if the text is invalid or exceeds Redis's range
   */
  public static BigDecimal parseDecimal(byte[] text, int from, int to, RedisError otherwise) {
    String written = new String(text, from, to - from, StandardCharsets.ISO_8859_1);
    if (written.isEmpty() || written.length() > 5000 || Character.isWhitespace(written.charAt(0))) throw otherwise;
    try {
      var value = isHexadecimal(written) ? parseHexadecimal(written) : new BigDecimal(written);
      long exponent = (long) value.precision() - value.scale();
      if (value.signum() != 0 && (exponent > MAX_EXPONENT || exponent < MIN_EXPONENT)) throw otherwise;
      return value.signum() == 0 ? BigDecimal.ZERO : value;
    } catch (NumberFormatException e) {
      if (isInfiniteText(written)) throw RedisError.NAN;
      throw otherwise;
    }
  }

  private static boolean isHexadecimal(String written) {
    int digits = written.startsWith("-") || written.startsWith("+") ? 1 : 0;
    return written.startsWith("0x", digits) || written.startsWith("0X", digits);
  }

  /** Parses C's hexadecimal floating-point form, such as {@code -0x1.8p3}; the exponent is optional. */
  private static BigDecimal parseHexadecimal(String written) {
    int power = Math.max(written.indexOf('p'), written.indexOf('P'));
    String digits = written.substring(written.charAt(0) == '0' ? 2 : 3, power < 0 ? written.length() : power);
    int point = digits.indexOf('.');
    String whole = point < 0 ? digits : digits.substring(0, point) + digits.substring(point + 1);
    if (whole.isEmpty() || Character.digit(whole.charAt(0), 16) < 0) throw new NumberFormatException();
    var value = new BigInteger(written.charAt(0) == '-' ? "-" + whole : whole, 16);
    if (value.signum() == 0) return BigDecimal.ZERO;
    int exponent = power < 0 ? 0 : Integer.parseInt(written.substring(power + 1));
    if (Math.abs((long) exponent) > 4 * MAX_EXPONENT) throw new NumberFormatException();
    if (point >= 0) exponent -= 4 * (digits.length() - point - 1);
    return exponent >= 0
        ? new BigDecimal(value.shiftLeft(exponent))
        : new BigDecimal(value).divide(new BigDecimal(BigInteger.ONE.shiftLeft(-exponent)));
  }

  public static boolean isInfinite(byte[] text) {
    return isInfiniteText(new String(text, StandardCharsets.ISO_8859_1));
  }

  private static boolean isInfiniteText(String written) {
    String bare = written.startsWith("-") || written.startsWith("+") ? written.substring(1) : written;
    return bare.equalsIgnoreCase("inf") || bare.equalsIgnoreCase("infinity");
  }

  /** Formats like Redis's {@code %.17Lf}, without trailing zeros. */
  public static byte[] format(BigDecimal value) {
    BigDecimal rounded = value.setScale(17, RoundingMode.HALF_EVEN);
    String text = rounded.signum() == 0 ? "0" : rounded.stripTrailingZeros().toPlainString();
    return text.getBytes(StandardCharsets.ISO_8859_1);
  }

  /**
   * Parses a double like C's strtod: decimal, hexadecimal or {@code inf}.
   *
   * @throws RedisError if the text is invalid, NaN, or out of range: infinite or zero only by rounding
   */
  public static double parseDouble(byte[] text, RedisError otherwise) {
    double value = parseRoundedDouble(text, otherwise);
    if (value == 0 && !isZero(text) || Double.isInfinite(value) && !isInfinite(text)) throw otherwise;
    return value;
  }

  /** Returns true if all digits before the exponent are zero. */
  private static boolean isZero(byte[] text) {
    boolean hexadecimal = false;
    for (byte b : text) {
      if (b == 'x' || b == 'X') hexadecimal = true;
      else if (b == 'p' || b == 'P' || !hexadecimal && (b == 'e' || b == 'E')) return true;
      else if (Character.digit(b, 16) > 0) return false;
    }
    return true;
  }

  /**
   * Like {@link #parseDouble}, but a number out of range becomes infinite or zero.
   *
   * @throws RedisError if the text is invalid or NaN
   */
  public static double parseRoundedDouble(byte[] text, RedisError otherwise) {
    if (isLong(text)) return (double) parseLong(text, 0, text.length); // as most scores are; it rounds the same way
    // Double.parseDouble would ignore spaces and control characters around the number
    if (text.length == 0 || text[0] <= ' ') throw otherwise;
    String written = new String(text, StandardCharsets.ISO_8859_1);
    if (isInfiniteText(written)) return text[0] == '-' ? Double.NEGATIVE_INFINITY : Double.POSITIVE_INFINITY;
    boolean hexadecimal = isHexadecimal(written);
    char last = written.charAt(written.length() - 1);
    if (last != '.' && Character.digit(last, hexadecimal ? 16 : 10) < 0) throw otherwise;
    try {
      boolean exponent = !hexadecimal || written.indexOf('p') >= 0 || written.indexOf('P') >= 0;
      return Double.parseDouble(exponent ? written : written + "p0");
    } catch (NumberFormatException e) {
      throw otherwise;
    }
  }

  /**
   * Formats a double as Redis does since version 7.2: with as few digits as identify it, and with an exponent only if
   * many zeros would be needed.
   */
  public static String formatDouble(double value) {
    boolean whole = value != 0 && value == (long) value && Math.abs(value) <= MAX_WHOLE;
    return whole ? Long.toString((long) value) : formatShortest(value);
  }

  /** Like {@link #formatDouble(double)}, but a whole number may have an exponent too, as in Redis's digests. */
  public static String formatShortest(double value) {
    if (Double.isInfinite(value)) return value > 0 ? "inf" : "-inf";
    if (value == 0) return 1 / value < 0 ? "-0" : "0";
    var shortest = new BigDecimal(Double.toString(value)).stripTrailingZeros();
    int zeros = -shortest.scale();
    int exponent = Math.abs(shortest.precision() + zeros - 1);
    boolean plain = zeros >= 0 ? exponent < shortest.precision() + 7 : zeros > -7 || exponent < 4;
    return plain ? shortest.toPlainString() : scientific(shortest, "");
  }

  /** Formats a double like C's {@code %g} with this number of significant digits, at most 17. */
  public static String formatDouble(double value, int precision) {
    if (Double.isInfinite(value)) return value > 0 ? "inf" : "-inf";
    if (value == 0) return 1 / value < 0 ? "-0" : "0";
    if (value == Math.rint(value) && Math.abs(value) < POWERS_OF_TEN[precision]) return Long.toString((long) value);
    var digits = new BigDecimal(value).round(new MathContext(precision, RoundingMode.HALF_EVEN)).stripTrailingZeros();
    int exponent = digits.precision() - digits.scale() - 1;
    if (exponent >= -4 && exponent < precision) return digits.toPlainString();
    return scientific(digits, Math.abs(exponent) < 10 ? "0" : "");
  }

  /** @param zero leading zero of the exponent, or nothing */
  private static String scientific(BigDecimal digits, String zero) {
    int exponent = digits.precision() - digits.scale() - 1;
    String unscaled = digits.unscaledValue().abs().toString();
    String mantissa = unscaled.length() == 1 ? unscaled : unscaled.charAt(0) + "." + unscaled.substring(1);
    return (digits.signum() < 0 ? "-" : "") + mantissa + "e" + (exponent < 0 ? "-" : "+") + zero + Math.abs(exponent);
  }
}
