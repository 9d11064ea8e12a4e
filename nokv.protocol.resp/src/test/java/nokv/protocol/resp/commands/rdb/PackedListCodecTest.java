package nokv.protocol.resp.commands.rdb;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Function;
import nokv.protocol.resp.commands.rdb.RdbReader.RdbFormatException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class PackedListCodecTest {
  /** Method: change each byte that is not content, which 61 and 62 are, to several values; cut and extend the list. */
  @ParameterizedTest
  @CsvSource({"listpack, 0f000000 0200 82 6161 03 82 6262 03 ff",
      "ziplist, 16000000 0d000000 0200 00 01 61 fe03000000 02 6262 ff", "zipmap, 01 01 61 02 01 6262 61 ff",
      "intset, 02000000 02000000 6161 6262"})
  void noDamageOfTheStructureGoesUnnoticed(String kind, String hex) {
    Function<byte[], List<byte[]>> decoder = switch (kind) {
      case "listpack" -> PackedListCodec::listpack;
      case "ziplist" -> PackedListCodec::ziplist;
      case "zipmap" -> PackedListCodec::zipmap;
      default -> PackedListCodec::intset;
    };
    byte[] packed = HexFormat.of().parseHex(hex.replace(" ", ""));
    assertEquals(2, decoder.apply(packed).size());
    for (int at = 0; at < packed.length; at++) {
      for (int bit = 0; bit < Byte.SIZE && packed[at] != 0x61 && packed[at] != 0x62; bit++) {
        byte[] damaged = packed.clone();
        damaged[at] ^= (byte) (1 << bit);
        assertThrows(RdbFormatException.class, () -> decoder.apply(damaged), "byte " + at + ", bit " + bit);
      }
    }
    for (int length : new int[] {packed.length - 1, packed.length + 1}) {
      assertThrows(RdbFormatException.class, () -> decoder.apply(Arrays.copyOf(packed, length)));
    }
  }

  @Test
  void anIntsetMustBeInOrder() {
    assertThrows(RdbFormatException.class,
        () -> PackedListCodec.intset(HexFormat.of().parseHex("020000000200000001000100")));
  }

  @ParameterizedTest
  @CsvSource({"16378, 7fff, 00ffff", "2097146, 7fffff, 00ffffff"})
  void bothFormsOfABackLengthAreRead(int length, String plain, String padded) {
    var item = new byte[length];
    assertTrue(PackedListCodec.hasTwoForms(item));
    for (RdbDialect dialect : List.of(RdbDialect.REDIS, RdbDialect.REDIS_7)) {
      byte[] packed = PackedListCodec.listpack(List.of(item, new byte[] {'Y'}), dialect);
      assertEquals((dialect == RdbDialect.REDIS ? plain : padded) + "815902ff",
          HexFormat.of().formatHex(packed, 6 + 5 + length, packed.length));
      assertArrayEquals(new byte[] {'Y'}, PackedListCodec.listpack(packed).get(1));
    }
  }

  @Tag("long")
  @Test
  void bothFormsOfTheWidestBackLengthAreRead() {
    bothFormsOfABackLengthAreRead(268_435_450, "7fffffff", "00ffffffff");
  }
}
