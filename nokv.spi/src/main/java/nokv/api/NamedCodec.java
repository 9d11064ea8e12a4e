package nokv.api;

/** A codec with the name by which a map remembers it. */
record NamedCodec<T>(String name, Codec.Conversion<? super T, byte[]> encoder,
    Codec.Conversion<byte[], ? extends T> decoder) implements Codec<T> {
  /** Returns the name of any codec. That of an anonymous class could change with each compilation. */
  static String nameOf(Codec<?> codec) {
    if (codec instanceof NamedCodec<?> named) return named.name;
    Class<?> type = codec instanceof Enum<?> constant ? constant.getDeclaringClass() : codec.getClass();
    if (type.isAnonymousClass() || type.isHidden()) {
      throw new InvalidArgumentException(
          "a map remembers its codecs by name, and one of these has none; create it with "
              + "Codec.of(\"NAME\", encode, decode)");
    }
    return codec instanceof Enum<?> constant ? type.getName() + "." + constant.name() : type.getName();
  }

  @Override
  public byte[] encode(T value) {
    try {
      return encoder.apply(value);
    } catch (NoKVException | NullPointerException | ClassCastException e) {
      // The contract of a map of the JDK names the last two.
      throw e;
    } catch (Exception e) {
      throw new InvalidArgumentException("codec \"" + name + "\" cannot encode a value: " + e, e);
    }
  }

  @Override
  public T decode(byte[] bytes) {
    try {
      return decoder.apply(bytes);
    } catch (NoKVException | NullPointerException e) {
      throw e;
    } catch (Exception e) {
      throw new InvalidArgumentException("codec \"" + name + "\" cannot decode " + bytes.length + " bytes: " + e, e);
    }
  }

  @Override
  public String toString() {
    return name;
  }
}
