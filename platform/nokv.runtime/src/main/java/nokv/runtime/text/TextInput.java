package nokv.runtime.text;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;

/** Reads text that people typed or editors saved: UTF-8, with or without a byte order mark. */
public final class TextInput {
  private static final String NOT_UTF_8 = "the text is not UTF-8; save it as UTF-8";

  private TextInput() {}

  /**
   * Decodes a text.
   *
   * @param bytes the content of a file, or one line
   * @return the text without the byte order mark
   * @throws IOException if the bytes are in another encoding. The message does not quote them
   */
  public static String decode(byte[] bytes) throws IOException {
    String text;
    try {
      text = StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException e) {
      throw new IOException(NOT_UTF_8, e);
    }
    // UTF-16 without a byte order mark can be valid UTF-8, with a NUL beside each letter.
    if (text.indexOf(0) >= 0) throw new IOException(NOT_UTF_8);
    return text.startsWith("\uFEFF") ? text.substring(1) : text;
  }
}
