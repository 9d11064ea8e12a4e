package nokv.api;

import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A key of several parts, such as {@code Tuple.of("order", 17, 2.5)}: text, whole numbers, floating-point numbers and
 * bytes. Encoded tuples sort part by part, and a tuple sorts before all longer ones that begin with it. Parts of
 * different types sort in the order bytes, text, whole numbers, floating-point numbers. Immutable.
 */
public final class Tuple {
  private static final int BYTES = 0x10;
  private static final int TEXT = 0x20;
  private static final int LONG = 0x30;
  private static final int DOUBLE = 0x40;
  private static final int ZERO = 0;
  /** Follows a zero that belongs to the part. */
  private static final int ESCAPED = 0xff;
  /** Follows the zero at the end of a part; below {@link #ESCAPED}, so that a shorter part sorts first. */
  private static final int END = 1;

  private final List<Object> parts;

  private Tuple(List<Object> parts) {
    this.parts = parts;
  }

  /**
   * Creates a tuple.
   *
   * @param parts each a {@link String}, {@link Long}, {@link Integer}, {@link Short}, {@link Byte}, {@link Double},
   *     {@link Float} or byte array, which is not copied
   * @return the tuple
   * @throws InvalidArgumentException if a part has another type
   */
  public static Tuple of(Object... parts) {
    var checked = new ArrayList<Object>(parts.length);
    for (Object part : parts) {
      checked.add(switch (part) {
        case String text -> text;
        case byte[] bytes -> bytes;
        case Double number -> number;
        case Float number -> number.doubleValue();
        case Long number -> number;
        case Integer number -> number.longValue();
        case Short number -> number.longValue();
        case Byte number -> number.longValue();
        default -> throw new InvalidArgumentException(
            "a tuple cannot hold a " + part.getClass().getName() + "; convert it to text, a number or bytes");
      });
    }
    return new Tuple(checked);
  }

  /**
   * Returns the number of parts.
   *
   * @return the number of parts
   */
  public int size() {
    return parts.size();
  }

  /**
   * Returns a part of any type. Preview.
   *
   * @param index position of the part, from 0
   * @return a {@link String}, {@link Long}, {@link Double} or byte array
   */
  public Object part(int index) {
    return parts.get(index);
  }

  /**
   * Returns a part that is text.
   *
   * @param index position of the part, from 0
   * @return the text
   * @throws ClassCastException if the part has another type; this holds for all of these methods
   */
  public String text(int index) {
    return (String) parts.get(index);
  }

  /**
   * Returns a part that is a whole number.
   *
   * @param index position of the part, from 0
   * @return the number
   */
  public long integer(int index) {
    return (Long) parts.get(index);
  }

  /**
   * Returns a part that is a floating-point number.
   *
   * @param index position of the part, from 0
   * @return the number
   */
  public double decimal(int index) {
    return (Double) parts.get(index);
  }

  /**
   * Returns a part that is bytes.
   *
   * @param index position of the part, from 0
   * @return the bytes; not copied
   */
  public byte[] bytes(int index) {
    return (byte[]) parts.get(index);
  }

  /**
   * Returns the range of this tuple and all longer ones that begin with it.
   *
   * @return the range of their encoded forms
   */
  public KeyRange range() {
    return KeyRange.prefix(encode());
  }

  byte[] encode() {
    var out = new ByteArrayOutputStream();
    for (Object part : parts) {
      switch (part) {
        case byte[] bytes -> writeEscaped(out, BYTES, bytes);
        case String text -> writeEscaped(out, TEXT, Codec.TEXT.encode(text));
        case Long number -> writeNumber(out, LONG, Codec.LONG.encode(number));
        case Double number -> writeNumber(out, DOUBLE, Codec.DOUBLE.encode(number));
        default -> throw new AssertionError(part);
      }
    }
    return out.toByteArray();
  }

  private static void writeNumber(ByteArrayOutputStream out, int type, byte[] number) {
    out.write(type);
    out.writeBytes(number);
  }

  private static void writeEscaped(ByteArrayOutputStream out, int type, byte[] bytes) {
    out.write(type);
    for (byte each : bytes) {
      out.write(each);
      if (each == ZERO) out.write(ESCAPED);
    }
    out.write(ZERO);
    out.write(END);
  }

  static Tuple decode(byte[] encoded) {
    var parts = new ArrayList<Object>();
    try {
      for (int at = 0; at < encoded.length;) {
        int type = encoded[at++];
        if (type == LONG || type == DOUBLE) {
          byte[] number = Arrays.copyOfRange(encoded, at, at + Long.BYTES);
          if (at + Long.BYTES > encoded.length) throw invalid(encoded);
          at += Long.BYTES;
          parts.add(type == LONG ? (Object) Codec.LONG.decode(number) : Codec.DOUBLE.decode(number));
        } else if (type == BYTES || type == TEXT) {
          var part = new ByteArrayOutputStream();
          for (; encoded[at] != ZERO || encoded[at + 1] != END; at++) {
            part.write(encoded[at]);
            if (encoded[at] == ZERO && encoded[++at] != (byte) ESCAPED) throw invalid(encoded);
          }
          at += 2;
          parts.add(type == TEXT ? Codec.TEXT.decode(part.toByteArray()) : part.toByteArray());
        } else {
          throw invalid(encoded);
        }
      }
    } catch (ArrayIndexOutOfBoundsException e) {
      throw invalid(encoded);
    }
    return new Tuple(parts);
  }

  private static InvalidArgumentException invalid(byte[] encoded) {
    return new InvalidArgumentException(encoded.length + " bytes are not a tuple; read them with the codec that wrote "
        + "them");
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Tuple that && Arrays.deepEquals(parts.toArray(), that.parts.toArray());
  }

  @Override
  public int hashCode() {
    return Arrays.deepHashCode(parts.toArray());
  }

  @Override
  public String toString() {
    String text = Arrays.deepToString(parts.toArray());
    return "(" + text.substring(1, text.length() - 1) + ")";
  }
}
