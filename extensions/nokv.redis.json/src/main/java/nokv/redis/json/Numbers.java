package nokv.redis.json;

import java.math.BigDecimal;
import java.math.BigInteger;
import nokv.redis.CommandException;

/** The numbers of Redis's JSON: integers from -2^63 to 2^64 - 1, and finite doubles in their shortest form. */
final class Numbers {
  private static final String MIN_LONG = Long.toString(Long.MIN_VALUE);
  private static final String MAX_LONG = Long.toString(Long.MAX_VALUE);
  private static final String MAX_UNSIGNED = Long.toUnsignedString(-1);
  /** A double with its point in this range of positions, counted from its first digit, has no exponent. */
  private static final int MIN_POINT = -4;
  private static final int MAX_POINT = 16;
  /** A double preserves so many decimal digits. */
  private static final int EXACT_DIGITS = 15;

  private Numbers() {}

  /** Returns true if a number in JSON's syntax is short and in its stored form; false = {@link #normalize} decides. */
  static boolean isPlain(byte[] chars, int offset, int end) {
    int first = chars[offset] == '-' ? offset + 1 : offset;
    int point = -1;
    for (int i = first; i < end; i++) {
      if (chars[i] == '.') point = i;
      else if (chars[i] > '9') return false;
    }
    if (point < 0) return end - first <= EXACT_DIGITS && (chars[first] != '0' || first == offset);
    boolean tiny = chars[first] == '0' && end > point + 4 && chars[point + 4] == '0';
    return end - first - 1 <= EXACT_DIGITS && !tiny && (chars[end - 1] != '0' || end == point + 2);
  }

  /**
   * Returns the stored form of a number in JSON's syntax.
   *
   * @throws IllegalArgumentException if it exceeds the range of a double
   */
  static Json normalize(String number) {
    Json text = Json.of(number);
    boolean fits = isInteger(text) && isAtMost(number, number.startsWith("-") ? MIN_LONG : MAX_UNSIGNED);
    return fits && !number.equals("-0") ? text : of(Double.parseDouble(number));
  }

  private static boolean isAtMost(String digits, String limit) {
    return digits.length() == limit.length() ? digits.compareTo(limit) <= 0 : digits.length() < limit.length();
  }

  static boolean isInteger(Json number) {
    for (int at = number.from; at < number.to; at++) {
      if (number.bytes[at] == '.' || number.bytes[at] > '9') return false;
    }
    return true;
  }

  /** Returns true for an integer with 64 bits and a sign. Redis computes with any other number as a double. */
  static boolean isLong(Json number) {
    return isInteger(number) && isAtMost(number.toString(), number.bytes[number.from] == '-' ? MIN_LONG : MAX_LONG);
  }

  static long toLong(Json number) {
    return Long.parseLong(number.toString());
  }

  static double toDouble(Json number) {
    return Double.parseDouble(number.toString());
  }

  static Json of(long value) {
    return Json.of(Long.toString(value));
  }

  /** @throws IllegalArgumentException if the value is not finite */
  static Json of(double value) {
    if (!Double.isFinite(value)) throw new IllegalArgumentException("number out of range");
    String sign = Math.copySign(1, value) < 0 ? "-" : "";
    if (value == 0) return Json.of(sign + "0.0");
    // Java gives the smallest double two digits, although one identifies it.
    if (Math.abs(value) == Double.MIN_VALUE) return Json.of(sign + "5e-324");
    String java = Double.toString(value);
    if (java.indexOf('E') < 0) return Json.of(java);
    BigDecimal decimal = new BigDecimal(java).abs().stripTrailingZeros();
    String digits = decimal.unscaledValue().toString();
    int point = digits.length() - decimal.scale();
    if (point >= MIN_POINT && point <= MAX_POINT) {
      return Json.of(sign + decimal.toPlainString() + (decimal.scale() <= 0 ? ".0" : ""));
    }
    return Json
        .of(sign + digits.charAt(0) + (digits.length() > 1 ? "." + digits.substring(1) : "") + "e" + (point - 1));
  }

  static int compare(Json a, Json b) {
    if (isLong(a) && isLong(b)) return Long.compare(toLong(a), toLong(b));
    return Double.compare(toDouble(a) + 0.0, toDouble(b) + 0.0); // the sum turns -0.0 into 0.0
  }

  /** The operations of JSON.NUMINCRBY, JSON.NUMMULTBY and JSON.NUMPOWBY. */
  enum Operation {
    ADD, MULTIPLY, POWER;

    private static final BigInteger TWO_TO_THE_64 = BigInteger.ONE.shiftLeft(Long.SIZE);

    /**
     * Returns an integer if both operands are, otherwise a double.
     *
     * @param wraps true = an integer beyond 64 bits wraps around; false = it is refused
     */
    Json apply(Json a, Json b, boolean wraps) {
      try {
        if (!isLong(a) || !isLong(b)) return of(apply(toDouble(a), toDouble(b)));
        return of(wraps ? applyWrapping(toLong(a), toLong(b)) : applyExactly(toLong(a), toLong(b)));
      } catch (ArithmeticException e) {
        throw new CommandException("ERR numeric overflow");
      } catch (IllegalArgumentException e) {
        throw new CommandException("result is not a number");
      }
    }

    /** Returns true if the integer result of these operands may have wrapped around, which Redis 8.8 refuses. */
    boolean mayWrap(Json a, Json b) {
      return isLong(a) && isLong(b) && !(Math.abs(apply(toDouble(a), toDouble(b))) < 0x1p62);
    }

    private long applyExactly(long a, long b) {
      return switch (this) {
        case ADD -> Math.addExact(a, b);
        case MULTIPLY -> Math.multiplyExact(a, b);
        case POWER -> Math.powExact(a, Math.toIntExact(b));
      };
    }

    private long applyWrapping(long a, long b) {
      return switch (this) {
        case ADD -> a + b;
        case MULTIPLY -> a * b;
        case POWER -> BigInteger.valueOf(a).modPow(BigInteger.valueOf(b & 0xffffffffL), TWO_TO_THE_64).longValue();
      };
    }

    private double apply(double a, double b) {
      return switch (this) {
        case ADD -> a + b;
        case MULTIPLY -> a * b;
        case POWER -> StrictMath.pow(a, b); // the same at every replica
      };
    }
  }
}
