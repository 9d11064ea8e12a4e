package nokv.admin.text;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.Random;
import nokv.api.Direction;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class KeyValueTextTest {
  /** Bytes from a small alphabet often form the prefixes, quotes, spaces and characters that could be misread. */
  @Test
  void whatIsPrintedIsReadBackAsTheSameBytes() {
    var random = new Random(7);
    byte[][] parts = {"hex:".getBytes(), "base64:".getBytes(), "=".getBytes(), "YQ".getBytes(), " ".getBytes(),
        "é€".getBytes(StandardCharsets.UTF_8), {(byte) 0xc3}, {0}, {'\n'}, "-@\"\\'".getBytes(), "\u202e".getBytes()};
    for (int i = 0; i < 5000; i++) {
      var text = new java.io.ByteArrayOutputStream();
      for (int n = random.nextInt(4); n > 0; n--) text.writeBytes(parts[random.nextInt(parts.length)]);
      byte[] bytes = text.toByteArray();
      String key = KeyValueText.formatKey(bytes);
      String value = KeyValueText.formatValue(bytes);
      assertArrayEquals(bytes, KeyValueText.parseKey(key), key);
      assertArrayEquals(bytes, KeyValueText.parseKey(KeyValueText.formatKeyForHttp(bytes)), key);
      assertArrayEquals(bytes, KeyValueText.parseValue(value), value);
      assertTrue((key + value).chars().noneMatch(Character::isISOControl), key);
    }
  }

  @Test
  void textThatLooksLikeBase64StaysTextButIsSentSoThatNoPeerDecodesIt() {
    assertArrayEquals("YQ==".getBytes(), KeyValueText.parseKey("YQ=="));
    assertEquals("YQ==", KeyValueText.formatKey("YQ==".getBytes()));
    assertEquals("hex:59513d3d", KeyValueText.formatKeyForHttp("YQ==".getBytes()));
    assertEquals("id=", KeyValueText.formatKeyForHttp("id=".getBytes()));
  }

  @ParameterizedTest
  @CsvSource({"0, 0", "default, 0", "redis, 1", "16, 16", "255, 255"})
  void aFamilyHasANumberOrAName(String text, int id) {
    assertEquals(id, KeyValueText.parseFamily(text).id());
  }

  @ParameterizedTest
  @CsvSource({"256", "-1", "rdis", "99999999999"})
  void anUnknownFamilyIsRefused(String text) {
    assertThrows(InvalidArgumentException.class, () -> KeyValueText.parseFamily(text));
  }

  @Test
  void onlyFamiliesOfApplicationsCanBeWritten() {
    for (int id = 0; id < 256; id++) {
      var family = KeyValueText.parseFamily(String.valueOf(id));
      if (id == 0 || id >= 16) KeyValueText.requireWritable(family);
      else assertThrows(InvalidArgumentException.class, () -> KeyValueText.requireWritable(family));
    }
  }

  @Test
  void allConditionsOfARangeHold() {
    KeyRange range = KeyValueText.parseRange("ab", "b", "a");
    assertTrue(range.contains("ab".getBytes()));
    assertFalse(range.contains("aa".getBytes()));
    assertTrue(KeyValueText.parseRange("c", "", "a").isEmpty());
    assertTrue(KeyValueText.parseRange("b", "a", "").isEmpty());
    assertTrue(KeyValueText.after(range, "b".getBytes(), Direction.FORWARD).isEmpty());
    assertFalse(KeyValueText.after(range, "ab".getBytes(), Direction.FORWARD).contains("ab".getBytes()));
    assertTrue(KeyValueText.after(range, "ab".getBytes(), Direction.REVERSE).isEmpty());
    byte[] longest = new byte[64 << 10];
    assertEquals(1, KeyValueText.after(KeyRange.ALL, longest, Direction.FORWARD).start()[longest.length - 1]);
  }

  @Test
  void aPartOfAValueEndsBetweenCharacters() {
    var value = MemorySegment.ofArray("ab€de".getBytes(StandardCharsets.UTF_8));
    assertEquals("ab", new String(KeyValueText.part(value, 0, 4)));
    assertEquals("ab€", new String(KeyValueText.part(value, 0, 5), StandardCharsets.UTF_8));
    assertEquals("de", new String(KeyValueText.part(value, 5, 9)));
    assertEquals(4,
        KeyValueText.part(MemorySegment.ofArray(new byte[] {-128, -128, -128, -128, -128, 0}), 0, 4).length);
  }
}
