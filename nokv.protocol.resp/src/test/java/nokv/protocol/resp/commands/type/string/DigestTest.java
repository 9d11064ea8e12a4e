package nokv.protocol.resp.commands.type.string;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.HexFormat;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Goal: DIGEST is XXH3. Method: input of every length class, with the results of {@code xxhsum -H3}. */
final class DigestTest {
  @ParameterizedTest
  @CsvSource(
      textBlock = """
          0, 2d06800538d394c2
          1, 4a4139caf4136257
          3, 505118c313121c0e
          4, 3f6889ef166b4ad1
          8, 93f1200f9be82671
          9, 05b2fd4d97edcdae
          16, 2e4359e2a04a5e32
          17, f60c53684bbc489d
          33, aa998d6131d956aa
          65, 8e3ac0373892cc0a
          97, ca141081637fc064
          128, 5c6ab7b5b2360539
          129, 45fabbd183de7649
          200, 43ecce5b9e53d9db
          240, c0796428068cd12e
          241, 859dc8ab6dd85c7c
          1024, 7df7f049c0c1ad73
          1025, 29adcfcac5492652
          5000, 3be1ff1b0768cfb2
          """)
  void resultsAreThoseOfXxhsum(int length, String expected) {
    var input = new byte[length];
    for (int i = 0; i < length; i++) input[i] = (byte) (i * 37 + 11);
    assertEquals(expected, HexFormat.of().toHexDigits(ValueCondition.digestOf(input)));
  }
}
