package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

final class RandomSampleTest {
  @Test
  void aSampleBeyondTheLimitIsRefusedAndNotCut() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      for (String command : List.of("SADD s a", "HSET h a 1", "ZADD z 1 a")) client.call(command);
      for (String command : List.of("SRANDMEMBER s", "HRANDFIELD h", "ZRANDMEMBER z")) {
        assertEquals("-ERR value is out of range, a negative count must not be below -10000000\r\n",
            client.call(command + " -10000001"));
        assertEquals("*2\r\n$1\r\na\r\n$1\r\na\r\n", client.call(command + " -2"));
        assertEquals("*0\r\n", client.call(command + "-missing -10000001"));
      }
    }
  }
}
