package nokv.protocol.resp.wire;

import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/** Turns a RESP2 reply, as written by {@link ReplyWriter}, into a JSON tree of lists, texts, integers and null. */
public final class ReplyTree {
  private final ByteBuf in;

  private ReplyTree(ByteBuf in) {
    this.in = in;
  }

  /**
   * Reads one reply.
   *
   * @throws RedisError if it is an error
   */
  public static @Nullable Object read(ByteBuf reply) {
    return new ReplyTree(reply).next();
  }

  private @Nullable Object next() {
    byte type = in.readByte();
    String line = in.readString(in.bytesBefore((byte) '\r'), StandardCharsets.UTF_8);
    in.skipBytes(2);
    return switch (type) {
      case '+' -> line;
      case '-' -> throw new RedisError(line);
      case ':' -> Long.parseLong(line);
      case '$' -> bulk(Integer.parseInt(line));
      case '*' -> array(Integer.parseInt(line));
      default -> throw new IllegalStateException("no RESP2 type: " + (char) type);
    };
  }

  private @Nullable String bulk(int length) {
    if (length < 0) return null;
    var bytes = new byte[length];
    in.readBytes(bytes).skipBytes(2);
    return text(bytes);
  }

  private @Nullable Object array(int length) {
    if (length < 0) return null;
    var elements = new ArrayList<@Nullable Object>();
    for (int i = 0; i < length; i++) elements.add(next());
    return elements;
  }

  /** Returns the bytes as text if they are readable and {@link nokv.runtime.text.Keys#parse} restores them from it. */
  static String text(byte[] bytes) {
    try {
      String text = StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
      boolean isPlain = !text.startsWith("hex:") && !text.startsWith("base64:") && !text.endsWith("=")
          && text.chars().allMatch(c -> c >= ' ' && c != 0x7f || c == '\n' || c == '\t' || c == '\r');
      if (isPlain) return text;
    } catch (CharacterCodingException e) {
      // not text
    }
    return "hex:" + HexFormat.of().formatHex(bytes);
  }
}
