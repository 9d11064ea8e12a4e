package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import nokv.api.KvStore;
import nokv.protocol.resp.ManualTime;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: all commands and events agree about an expiry while the timestamps of a cluster lag, as they do when no
 * majority of its disks writes. Method: a gateway whose store tells a time ahead of its timestamps.
 */
@Timeout(60)
final class LaggingTimestampsTest {
  private static final Duration LAG = Duration.ofSeconds(6);

  private static final class LaggingStore extends ForwardingKvStore {
    volatile long lagMillis;

    LaggingStore(KvStore store) {
      super(store);
    }

    @Override
    public long now() {
      return inner.now() + lagMillis;
    }
  }

  /** Asserts that the reads have one answer, whether they come alone, in a pipeline or in a transaction that writes. */
  private static void assertReads(String expected, RawClient client) throws IOException {
    var reads = List.of("GET a", "MGET a", "EXISTS a", "HGET h f", "HLEN h", "HEXISTS large f0", "HLEN large");
    var alone = new ArrayList<String>();
    for (String read : reads) alone.add(client.call(read));
    assertEquals(expected, String.join("", alone).replace("\r\n", " "));
    assertEquals(alone, client.pipeline(reads.size(), reads::get));
    client.call("MULTI");
    for (String read : reads) client.call(read);
    client.call("SET other 1");
    assertEquals("*8\r\n" + String.join("", alone) + "+OK\r\n", client.call("EXEC"));
  }

  @Tag("slow")
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void keysAndFieldsExpireForAllCommandsAtOnce(boolean onEventLoop) throws IOException {
    try (var time = new ManualTime()) {
      var store = new LaggingStore(time.store());
      try (var gateway = time.serveGateway(onEventLoop ? new DelayedStore(store) : store);
          var client = gateway.client()) {
        for (int i = 0; i < 200; i++) client.call("HSET large f" + i + " v");
        for (String write : List.of("SET a 1 EX 5", "HSET h f v g v", "HEXPIRE h 5 FIELDS 1 f",
            "HEXPIRE large 5 FIELDS 1 f0")) {
          client.call(write);
        }
        store.lagMillis = LAG.toMillis();
        assertReads("$1 1 *1 $1 1 :1 $1 v :2 :1 :200 ", client);
        client.call("SET new 1 EX 5");
        time.pass(LAG);
        store.lagMillis = 0;
        assertReads("$-1 *1 $-1 :0 $-1 :1 :0 :199 ", client);
        assertEquals(":5\r\n", client.call("TTL new"));
      }
    }
  }

  @Test
  void noEventReportsAKeyThatALaterCommandFinds() throws IOException, InterruptedException {
    try (var time = new ManualTime()) {
      var store = new LaggingStore(time.store());
      try (var gateway = time.serveGateway(store); var client = gateway.client(); var listener = gateway.client()) {
        client.call("CONFIG SET notify-keyspace-events Ex");
        listener.call("SUBSCRIBE __keyevent@0__:expired");
        client.call("SET a 1 PX 50");
        store.lagMillis = LAG.toMillis();
        Thread.sleep(300); // the timer of the event is a real one
        assertTrue(listener.call("PING").contains("pong"));
        time.pass(LAG);
        assertTrue(listener.reply().endsWith("\r\na\r\n"));
        assertEquals("$-1\r\n", client.call("GET a"));
      }
    }
  }
}
