package nokv.runtime.text;

import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HexFormat;

/**
 * Text format of keys in the config file and on the command line. Plain text stands for its UTF-8 bytes; the prefixes
 * {@code hex:} and {@code base64:} mark encoded bytes, such as {@code hex:6b31} and {@code base64:azE=}. Nothing
 * without a prefix is decoded.
 */
public final class Keys {
  private Keys() {}

  /**
   * Parses the text form of a key.
   *
   * @param text the text
   * @return the key
   * @throws IllegalArgumentException if the text after {@code hex:} or {@code base64:} is not valid, or if plain
   *     text has half of a surrogate pair
   */
  public static byte[] parse(String text) {
    if (text.startsWith("hex:")) return HexFormat.of().parseHex(text, 4, text.length());
    if (text.startsWith("base64:")) return Base64.getDecoder().decode(text.substring(7));
    // It would become a question mark, and so another key.
    if (text.codePoints().anyMatch(each -> Character.getType(each) == Character.SURROGATE)) {
      throw new IllegalArgumentException("half of a surrogate pair has no form in UTF-8");
    }
    return text.getBytes(StandardCharsets.UTF_8);
  }

  /**
   * Formats a key so that {@link #parse} returns the same bytes, and so does a region's key in the config file.
   *
   * @param key the key
   * @return plain text if the key consists of printable ASCII characters and is not ambiguous, otherwise {@code hex:…}
   */
  public static String format(byte[] key) {
    String text = new String(key, StandardCharsets.US_ASCII);
    boolean plain = !text.startsWith("hex:") && !text.startsWith("base64:") && !text.endsWith("=") && !text.equals("-");
    for (byte b : key) plain &= b > ' ' && b < 0x7f;
    return plain ? text : "hex:" + HexFormat.of().formatHex(key);
  }
}
