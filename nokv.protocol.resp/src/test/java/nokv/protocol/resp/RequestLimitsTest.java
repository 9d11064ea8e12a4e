package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import nokv.testkit.Await;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Goal: each option that limits a request or a stop takes effect at its value. */
final class RequestLimitsTest {
  private static String existsOf(int keys, int keyBytes) {
    String key = "$" + keyBytes + "\r\n" + "k".repeat(keyBytes) + "\r\n";
    return "*" + (keys + 1) + "\r\n$6\r\nEXISTS\r\n" + key.repeat(keys);
  }

  /** Each row: the option, the keys of a request within it and of one beyond it, and the error. */
  @ParameterizedTest
  @CsvSource({"max_arguments, 16, 15, 1, 16, 1, invalid multibulk length",
      "max_bulk, 1KiB, 1, 1024, 1, 1025, invalid bulk length",
      "max_request, 64KiB, 60, 1000, 70, 1000, request is larger than 65536 bytes"})
  void aRequestBeyondALimitIsRefused(String option, String limit, int keys, int keyBytes, int moreKeys,
      int moreKeyBytes, String error) throws IOException {
    try (var served = TestServer.inMemory(option, limit); var client = served.client()) {
      client.send(existsOf(keys, keyBytes));
      assertEquals(":0\r\n", client.reply());
      client.send(existsOf(moreKeys, moreKeyBytes));
      assertEquals("-ERR Protocol error: " + error + "\r\n", client.reply());
    }
  }

  /** Method: the client does not read its replies, and the clock stands still, so the default would never pass. */
  @Test
  void aStopWaitsForAClientUntilTheCloseTimeout() throws Exception {
    try (var time = new ManualTime()) {
      TestServer served = time.serve("close_timeout", "1s");
      try (var stuck = served.client(); var other = served.client()) {
        stuck.call("SETRANGE large 1000000 x");
        stuck.send("GET large\r\n".repeat(40));
        Await.until("replies wait", () -> other.call("CLIENT LIST").matches("(?s).* omem=[1-9].*"));
        var stop = CompletableFuture.runAsync(served::close, Thread::startVirtualThread);
        assertEquals("", other.reply(), "the stop closes an idle connection at once");
        assertFalse(stop.isDone());
        time.pass(Duration.ofSeconds(1));
        Await.until("the server has stopped", stop::isDone);
      }
    }
  }
}
