package nokv.service;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class JsonWriterTest {
  @Test
  void everyKindOfValueIsWrittenInOrder() {
    var tree = new LinkedHashMap<String, Object>();
    tree.put("text", "a\"b\\c\n\u0001é\ud83d\ude00\ud83d");
    tree.put("numbers", Arrays.asList(1, 2L, 0.5, Double.NaN, null));
    tree.put("empty", Map.of());
    tree.put("ok", true);
    assertEquals("""
        {
          "text": "a\\"b\\\\c\\n\\u0001é\ud83d\ude00\\ud83d",
          "numbers": [
            1,
            2,
            0.5,
            null,
            null
          ],
          "empty": {},
          "ok": true
        }""", Json.write(tree));
  }
}
