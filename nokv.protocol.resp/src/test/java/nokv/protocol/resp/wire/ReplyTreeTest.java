package nokv.protocol.resp.wire;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.charset.StandardCharsets;
import nokv.runtime.text.Keys;
import org.junit.jupiter.api.Test;

final class ReplyTreeTest {
  @Test
  void everyKeyCanBeSentBackInItsTextForm() {
    for (String text : new String[] {"", "Grüße, Welt\n", "hex:1", "base64:x", "YWJj=", "-", "\0", "\u007f"}) {
      byte[] key = text.getBytes(StandardCharsets.UTF_8);
      assertArrayEquals(key, Keys.parse(ReplyTree.text(key)), text);
    }
    assertEquals("Grüße, Welt\n", ReplyTree.text("Grüße, Welt\n".getBytes(StandardCharsets.UTF_8)));
    assertEquals("hex:ff", ReplyTree.text(new byte[] {(byte) 0xff}));
  }
}
