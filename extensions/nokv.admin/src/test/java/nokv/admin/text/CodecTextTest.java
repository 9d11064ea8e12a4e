package nokv.admin.text;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import java.util.Random;
import nokv.api.Codec;
import nokv.api.InvalidArgumentException;
import nokv.api.Tuple;
import nokv.testkit.AwkwardText;
import org.junit.jupiter.api.Test;

final class CodecTextTest {
  @Test
  void whatIsPrintedCanBeTypedAgain() {
    var random = new Random(46);
    var texts = new AwkwardText(46);
    for (int i = 0; i < 300; i++) {
      var bytes = new byte[random.nextInt(10)];
      random.nextBytes(bytes);
      byte[] tuple = Codec.TUPLE.encode(Tuple.of(texts.next(), random.nextLong(), (double) i, bytes, texts.next()));
      for (CodecText form : CodecText.values()) {
        for (byte[] each : List.of(bytes, tuple)) assertArrayEquals(each, form.parse(form.format(each)));
      }
    }
  }

  @Test
  void tuplesAreWrittenPartByPart() {
    String typed = "(123e4567-e89b-12d3-a456-426614174000, 2027-01-10T02:00:00.500Z, true)";
    assertEquals(typed, CodecText.TUPLE.format(CodecText.TUPLE.parse(typed)));
    for (String text : List.of("()", "(\"\")", "(\"東京, \\\"a\\\\\", -17, 2.0, hex:00ff)")) {
      assertEquals(text, CodecText.TUPLE.format(CodecText.TUPLE.parse(text)));
    }
    for (String text : List.of("a", "(a)", "(\"a)", "(1 2)", "(,)", "(99999999999999999999)")) {
      assertThrows(InvalidArgumentException.class, () -> CodecText.TUPLE.parse(text), text);
    }
  }
}
