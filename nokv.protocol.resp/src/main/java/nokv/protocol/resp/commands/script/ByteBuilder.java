package nokv.protocol.resp.commands.script;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** Builds a string of bytes for Lua. */
final class ByteBuilder {
  /** Larger strings would endanger the server's own memory. */
  private static final int MAX_BYTES = Math.min(128 << 20, LuaStack.MAX_COPY_BYTES);
  /** A larger buffer is released after use. */
  private static final int KEPT_BYTES = 64 << 10;

  private byte[] bytes = new byte[256];
  private int size;

  int size() {
    return size;
  }

  void clear() {
    size = 0;
    if (bytes.length > KEPT_BYTES) bytes = new byte[256];
  }

  private void ensureRoom(int more) {
    if (more <= bytes.length - size) return;
    if (more > MAX_BYTES - size) throw new LuaError("resulting string too large");
    bytes = Arrays.copyOf(bytes, Math.clamp(2L * bytes.length, size + more, MAX_BYTES));
  }

  ByteBuilder add(int value) {
    ensureRoom(1);
    bytes[size++] = (byte) value;
    return this;
  }

  /** Adds the lower bytes of a number, in big-endian order. */
  ByteBuilder add(long value, int length) {
    ensureRoom(length);
    for (int shift = 8 * (length - 1); shift >= 0; shift -= 8) bytes[size++] = (byte) (value >> shift);
    return this;
  }

  ByteBuilder add(byte[] from, int start, int length) {
    ensureRoom(length);
    System.arraycopy(from, start, bytes, size, length);
    size += length;
    return this;
  }

  ByteBuilder add(byte[] from) {
    return add(from, 0, from.length);
  }

  ByteBuilder add(String ascii) {
    return add(ascii.getBytes(StandardCharsets.ISO_8859_1));
  }

  byte[] toBytes() {
    return Arrays.copyOf(bytes, size);
  }

  /** Pushes the string, and clears the builder. */
  void moveTo(LuaStack stack) {
    stack.pushString(bytes, 0, size);
    clear();
  }
}
