package nokv.api;

import java.io.ByteArrayOutputStream;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.temporal.ChronoField;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * A key of several parts, such as {@code Tuple.of("order", 17, 2.5)}: text, whole numbers, floating-point numbers,
 * bytes, UUIDs, instants and booleans. Encoded tuples sort part by part, each type in its natural order, and a tuple
 * sorts before all longer ones that begin with it. Parts of different types sort in the order bytes, text, whole
 * numbers, floating-point numbers, UUIDs, instants, booleans. Immutable.
 */
public final class Tuple {
  private static final int BYTES = 0x10;
  private static final int TEXT = 0x20;
  private static final int LONG = 0x30;
  private static final int DOUBLE = 0x40;
  private static final int ID = 0x50;
  private static final int INSTANT = 0x60;
  private static final int FALSE = 0x70;
  private static final int TRUE = 0x71;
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
   *     {@link Float}, {@link UUID}, {@link Instant}, {@link Boolean} or byte array, which is not copied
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
        case UUID _,Instant _,Boolean _ -> part;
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
   * @return a {@link String}, {@link Long}, {@link Double}, {@link UUID}, {@link Instant}, {@link Boolean} or byte array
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
   * Returns a part that is a UUID. Preview.
   *
   * @param index position of the part, from 0
   * @return the UUID
   */
  public UUID uuid(int index) {
    return (UUID) parts.get(index);
  }

  /**
   * Returns a part that is an instant. Preview.
   *
   * @param index position of the part, from 0
   * @return the instant
   */
  public Instant instant(int index) {
    return (Instant) parts.get(index);
  }

  /**
   * Returns a part that is a boolean. Preview.
   *
   * @param index position of the part, from 0
   * @return the boolean
   */
  public boolean bool(int index) {
    return (Boolean) parts.get(index);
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
        case UUID id -> writePair(out, ID, id.getMostSignificantBits(), id.getLeastSignificantBits());
        case Instant time -> writePair(out, INSTANT, time.getEpochSecond(), time.getNano());
        case Boolean truth -> out.write(truth ? TRUE : FALSE);
        default -> throw new AssertionError(part);
      }
    }
    return out.toByteArray();
  }

  private static void writeNumber(ByteArrayOutputStream out, int type, byte[] number) {
    out.write(type);
    out.writeBytes(number);
  }

  private static void writePair(ByteArrayOutputStream out, int type, long first, long second) {
    writeNumber(out, type, Codec.LONG.encode(first));
    out.writeBytes(Codec.LONG.encode(second));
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
      for (ByteBuffer in = ByteBuffer.wrap(encoded); in.hasRemaining();) {
        parts.add(switch (in.get()) {
          case BYTES -> readEscaped(in);
          case TEXT -> Codec.TEXT.decode(readEscaped(in));
          case LONG -> readLong(in);
          case DOUBLE -> Codec.DOUBLE.decode(readNumber(in));
          case ID -> new UUID(readLong(in), readLong(in));
          case INSTANT -> Instant.ofEpochSecond(readLong(in)).with(ChronoField.NANO_OF_SECOND, readLong(in));
          case FALSE -> false;
          case TRUE -> true;
          default -> throw invalid(encoded);
        });
      }
    } catch (BufferUnderflowException | DateTimeException e) {
      throw invalid(encoded);
    }
    return new Tuple(parts);
  }

  private static byte[] readNumber(ByteBuffer in) {
    var number = new byte[Long.BYTES];
    in.get(number);
    return number;
  }

  private static Long readLong(ByteBuffer in) {
    return Codec.LONG.decode(readNumber(in));
  }

  private static byte[] readEscaped(ByteBuffer in) {
    var part = new ByteArrayOutputStream();
    for (byte each = in.get();; each = in.get()) {
      int mark = each == ZERO ? Byte.toUnsignedInt(in.get()) : ESCAPED;
      if (mark == END) return part.toByteArray();
      if (mark != ESCAPED) throw invalid(in.array());
      part.write(each);
    }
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
