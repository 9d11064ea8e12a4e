package nokv.protocol.resp.commands.rdb;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.util.Random;
import org.junit.jupiter.api.Test;

final class RdbReaderTest {
  @Test
  void aLongStringHasTheSameBytesInPartsAndWhole() {
    var random = new Random(1);
    var string = new byte[1_000_000];
    var compressed = new ByteArrayOutputStream();
    for (int at = 0; at < string.length;) {
      int count = 9 + random.nextInt(256);
      if (at < 8192 || count > string.length - at || random.nextBoolean()) {
        count = Math.min(1 + random.nextInt(32), string.length - at);
        compressed.write(count - 1);
        for (; count > 0; count--) compressed.write(string[at++] = (byte) random.nextInt());
      } else {
        int distance = random.nextBoolean() ? 8191 : random.nextInt(8192);
        compressed.writeBytes(new byte[] {(byte) (7 << 5 | distance >> 8), (byte) (count - 9), (byte) distance});
        for (; count > 0; count--, at++) string[at] = string[at - distance - 1];
      }
    }
    var out = new RdbWriter();
    out.writeString(string);
    out.writeType(0xc3);
    out.writeLength(compressed.size());
    out.writeLength(string.length);
    out.writeBytes(compressed.toByteArray(), 0, compressed.size());
    byte[] payload = out.finish(RdbWriter.VERSION);

    var whole = RdbReader.of(payload);
    var inParts = RdbReader.of(new ByteArrayInputStream(payload));
    for (int encoding = 0; encoding < 2; encoding++) {
      assertArrayEquals(string, whole.readString());
      var joined = new ByteArrayOutputStream();
      assertNull(inParts.readString(1000, (offset, bytes) -> {
        assertEquals(joined.size(), offset);
        joined.writeBytes(bytes);
      }));
      assertArrayEquals(string, joined.toByteArray());
    }
  }
}
