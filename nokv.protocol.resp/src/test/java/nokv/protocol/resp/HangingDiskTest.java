package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Goal: a node answers cached reads, with the present time, while its oracle cannot store a new ceiling. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class HangingDiskTest {
  @Test
  void readsAnswerWhileAWriteWaitsForATimestamp() throws IOException {
    var released = new CompletableFuture<Boolean>();
    try (
        var node = new NodeOnMemory(config -> config.with("oracle", "window", "100ms").with("resp", "io_threads", "1"));
        RawClient reader = node.client();
        RawClient writer = node.client()) {
      writer.call("SET a 1");
      writer.call("SET brief 1 PX 500");
      node.onWrite = released::join;
      try {
        Await.until("the ceiling has passed", () -> reader.call("GET brief").equals("$-1\r\n"));
        writer.send("INCR a\r\n");
        String both = "*2\r\n$1\r\n1\r\n$-1\r\n";
        for (int round = 0; round < 50; round++) {
          assertEquals(both, reader.call("MGET a brief"));
          assertEquals(both, reader.call("EVAL_RO \"return redis.call('mget', 'a', 'brief')\" 0"));
          assertEquals(both, reader.pipeline(4, List.of("MULTI", "GET a", "GET brief", "EXEC")::get).getLast());
        }
      } finally {
        released.complete(true);
      }
      assertEquals(":2\r\n", writer.reply());
    }
  }
}
