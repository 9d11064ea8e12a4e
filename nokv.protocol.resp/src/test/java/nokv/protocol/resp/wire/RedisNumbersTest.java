package nokv.protocol.resp.wire;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class RedisNumbersTest {
  @ParameterizedTest
  @ValueSource(strings = {"0", "-0", "007", "+7", "-7", "9007199254740993", "9007199254740995", "9223372036854775807",
      "-9223372036854775808", "9223372036854775808", "-9999999999999999999"})
  void aWholeScoreIsRoundedToTheNearestDouble(String text) {
    assertEquals(Double.parseDouble(text), RedisNumbers.parseDouble(text.getBytes(UTF_8), RedisError.NOT_FLOAT));
  }
}
