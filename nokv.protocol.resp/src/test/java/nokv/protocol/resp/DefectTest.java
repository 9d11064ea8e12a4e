package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.net.SocketException;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.protocol.resp.server.InterceptedStore;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.FailStop;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Goal: after an unexpected exception, the server goes on serving or stops with the reason, and no client waits for
 * ever. Method: each stage of a request calls the clock, the timer, an executor or the store. The first such call
 * throws, in the next round the second, and so on.
 */
final class DefectTest {
  private static final String MESSAGE = "thrown by the test";

  /** The calls until the next exception; 0 or less = it was thrown, or none is due. */
  private final AtomicLong callsLeft = new AtomicLong();

  @Test
  void anExceptionAtAnyStageOfASetLeavesTheServerWorkingOrStopped() throws IOException {
    anExceptionAtAnyStageLeavesTheServerWorkingOrStopped("SET k v", 1);
  }

  @Tag("slow")
  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      INCR k; INCR k; GET k                  | 3
      WATCH k; MULTI; INCR k; EXEC           | 4
      EVAL "return redis.call('incr','k')" 0 | 1
      RPUSH awaited a; BLPOP none 0.001; GET k | 3
      SADD s a; SORT s ALPHA STORE k; DEL s  | 3
      FLUSHALL; SET k v PX 1; PUBLISH c m    | 3
      MGET k other; KEYS *                   | 2
      """)
  void anExceptionAtAnyStageLeavesTheServerWorkingOrStopped(String requests, int replies) throws IOException {
    for (boolean shared : List.of(false, true)) {
      int call = 1;
      while (survivesExceptionAt(call, shared, requests.replace("; ", "\r\n"), replies)) call++;
      assertTrue(call > 5, call + " calls");
    }
  }

  /** Returns false if the requests were answered after fewer calls. */
  private boolean survivesExceptionAt(int call, boolean shared, String requests, int replies) throws IOException {
    try (TestServer server = start(shared)) {
      if (!throwsAt(call, server, requests, replies)) return false;
      if (!serves(server)) {
        String reason = assertThrows(NoKVException.class, failStop(server)::check).getMessage();
        assertTrue(reason.contains(MESSAGE), reason);
      }
      return true;
    }
  }

  private boolean throwsAt(int call, TestServer server, String requests, int replies) throws IOException {
    try (var waiting = server.client(); var client = server.client()) {
      waiting.send("BLPOP awaited 100\r\n");
      Await.until("a client waits", () -> client.info("blocked_clients") == 1);
      callsLeft.set(call);
      client.send(requests + "\r\n");
      try {
        for (int i = 0; i < replies; i++) client.reply(); // or "" from a closed connection
      } catch (SocketException reset) {
        assertTrue(callsLeft.get() <= 0, reset::toString);
      }
      return callsLeft.getAndSet(0) <= 0;
    }
  }

  /** Returns true if another client can use the same keys, and false if the server has stopped. */
  private static boolean serves(TestServer server) {
    FailStop failStop = failStop(server);
    try (RawClient next = server.client()) {
      List<String> requests = List.of("SET k 1", "INCR k", "GET k", "DEL s awaited", "EVAL return(1) 0");
      List<String> replies = next.pipeline(requests.size(), requests::get);
      if (!failStop.isStopped()) assertEquals(List.of("+OK\r\n", ":2\r\n", "$1\r\n2\r\n"), replies.subList(0, 3));
    } catch (IOException e) {
      assertTrue(failStop.isStopped(), "the next client got no reply: " + e);
    }
    return !failStop.isStopped();
  }

  private static FailStop failStop(TestServer server) {
    return server.threads().environment().failStop();
  }

  private void count() {
    if (callsLeft.decrementAndGet() == 0) throw new IllegalStateException(MESSAGE);
  }

  private TestServer start(boolean shared) {
    var threads = Environment.system(2, 64 << 20, new MetricRegistry());
    Environment real = threads.environment();
    var clock = new Clock() {
      @Override
      public long millis() {
        count();
        return real.clock().millis();
      }

      @Override
      public long nanos() {
        count();
        return real.clock().nanos();
      }
    };
    var faulty = new Environment(clock, task -> {
      count();
      real.io().execute(task);
    }, real.background(), (delay, task) -> {
      count();
      return real.timer().schedule(delay, task);
    }, real.random(), real.memory(), real.metrics());
    KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
    return TestServer.in(new Environment.Owned(faulty, threads),
        new InterceptedStore(store, (target, method, family, key) -> count()), shared);
  }
}
