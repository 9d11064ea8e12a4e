package nokv.api;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.function.Function;

/**
 * Converts keys or values to bytes and back. The constants keep the order: encoded keys sort like the values
 * themselves. {@code docs/reference/formats/codecs.md} describes their bytes. Implementations are thread-safe.
 *
 * @param <T> the type of the values
 */
public interface Codec<T> {
  /** Bytes as they are; not copied. */
  Codec<byte[]> BYTES = of("bytes", bytes -> bytes, bytes -> bytes);
  /** Text in UTF-8, sorted by code points. */
  Codec<String> TEXT = of("text", Codec::encodeText, Codec::decodeText);
  /** Whole numbers, in 8 bytes. */
  Codec<Long> LONG = of("long", Codec::encodeLong, Codec::decodeLong);
  /** Floating-point numbers, in 8 bytes; -0.0 is below 0.0, and NaN is above all others. */
  Codec<Double> DOUBLE = of("double", Codec::encodeDouble, Codec::decodeDouble);
  /** Keys of several parts. */
  Codec<Tuple> TUPLE = of("tuple", Tuple::encode, Tuple::decode);

  /**
   * Converts a value to bytes.
   *
   * @param value the value
   * @return its encoded form
   * @throws InvalidArgumentException if the value cannot be encoded
   */
  byte[] encode(T value);

  /**
   * Converts bytes back to the value.
   *
   * @param bytes the encoded form
   * @return the value
   * @throws InvalidArgumentException if the bytes were not written by this codec
   */
  T decode(byte[] bytes);

  /**
   * Creates a codec from two functions. It has no name, so it does not serve a {@link NamedMap}.
   *
   * @param <T> the type of the values
   * @param encode converts a value to bytes
   * @param decode converts bytes back to the value
   * @return the codec
   */
  static <T> Codec<T> of(Function<? super T, byte[]> encode, Function<byte[], ? extends T> decode) {
    return new Codec<>() {
      @Override
      public byte[] encode(T value) {
        return encode.apply(value);
      }

      @Override
      public T decode(byte[] bytes) {
        return decode.apply(bytes);
      }
    };
  }

  /**
   * Creates a codec from two functions, with a name by which a {@link NamedMap} recognizes it. With Jackson:
   * <pre>{@code
   * Codec<User> codec = Codec.of("user-json", mapper::writeValueAsBytes, bytes -> mapper.readValue(bytes, User.class));
   * }</pre>
   * Preview.
   *
   * @param <T> the type of the values
   * @param name names the format and the type. Keep it as long as the codec reads what it wrote earlier
   * @param encode converts a value to bytes
   * @param decode converts bytes back to the value
   * @return the codec, which reports a failure of the functions as {@link InvalidArgumentException}
   * @throws InvalidArgumentException if the name is blank
   */
  static <T> Codec<T> of(String name, Conversion<? super T, byte[]> encode, Conversion<byte[], ? extends T> decode) {
    if (name.isBlank()) throw new InvalidArgumentException("the name of a codec is blank; name its format and type");
    return new NamedCodec<>(name, encode, decode);
  }

  /**
   * Creates the codec of a record, which writes JSON and does not keep the order. Fields are stored by name. One that
   * is added later is null, 0, false or empty in older values; one that the record lacks is skipped. A
   * {@link NamedMap} keeps the stored value of such a field when it overwrites an entry.
   *
   * <p>A field can be a primitive or its box, {@code String}, an enum, {@code BigInteger}, {@code BigDecimal},
   * {@code UUID}, {@code URI}, or a date, time, amount or zone of {@code java.time}; or a record, an array, a
   * {@code List}, {@code Set}, {@code Optional}, or a {@code Map} whose keys have one of the simple types.
   *
   * <p>Preview.
   *
   * @param <T> the record
   * @param type its class. In a named module, it is public and exported, or its package is open to {@code nokv.maps}
   * @return the codec
   * @throws InvalidArgumentException if a field has another type, or the record is not accessible
   */
  static <T extends Record> Codec<T> record(Class<T> type) {
    return InstalledMaps.provider().codec(type);
  }

  /**
   * A function of a codec, which may throw checked exceptions. Preview.
   *
   * @param <A> the type of the argument
   * @param <R> the type of the result
   */
  @FunctionalInterface
  interface Conversion<A, R> {
    /**
     * Converts a value to bytes, or bytes to a value.
     *
     * @param argument what is converted
     * @return the result
     * @throws Exception if the argument cannot be converted
     */
    R apply(A argument) throws Exception;
  }

  private static byte[] encodeText(String text) {
    try {
      // getBytes would store a question mark for half a surrogate pair, so that different keys became the same
      ByteBuffer encoded = StandardCharsets.UTF_8.newEncoder().encode(CharBuffer.wrap(text));
      var bytes = new byte[encoded.remaining()];
      encoded.get(bytes);
      return bytes;
    } catch (CharacterCodingException e) {
      throw new InvalidArgumentException("the text has half a surrogate pair, which UTF-8 cannot represent", e);
    }
  }

  private static String decodeText(byte[] bytes) {
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException e) {
      throw new InvalidArgumentException(bytes.length + " bytes are not text in UTF-8; read them with Codec.BYTES", e);
    }
  }

  private static byte[] encodeLong(long number) {
    return ByteBuffer.allocate(Long.BYTES).putLong(number ^ Long.MIN_VALUE).array();
  }

  private static long decodeLong(byte[] bytes) {
    if (bytes.length != Long.BYTES) {
      throw new InvalidArgumentException(bytes.length + " bytes are not a number, which has " + Long.BYTES);
    }
    return ByteBuffer.wrap(bytes).getLong() ^ Long.MIN_VALUE;
  }

  private static byte[] encodeDouble(double number) {
    long bits = Double.doubleToLongBits(number);
    return encodeLong(bits < 0 ? ~bits ^ Long.MIN_VALUE : bits);
  }

  private static double decodeDouble(byte[] bytes) {
    long bits = decodeLong(bytes);
    return Double.longBitsToDouble(bits < 0 ? ~bits ^ Long.MIN_VALUE : bits);
  }
}
