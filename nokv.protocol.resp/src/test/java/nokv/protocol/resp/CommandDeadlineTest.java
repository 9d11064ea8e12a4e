package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import nokv.api.Snapshot;
import nokv.api.UnavailableException;
import nokv.protocol.resp.server.InterceptedStore;
import nokv.protocol.resp.server.RespFrontend;
import nokv.spi.txn.RequestDeadline;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a command ends by the time limit of the store, although it takes several calls of it. Method: a gateway on a
 * store that answers each call late, and on a clock that stands still otherwise.
 */
final class CommandDeadlineTest {
  private static final Duration LIMIT = Duration.ofSeconds(10);
  private static final Set<String> CALLS = Set.of("begin", "get", "getEntry", "multiGet", "commit",
      "commitAsync", "writeAsync");

  private final ManualTime time = new ManualTime();
  private volatile Duration delay = Duration.ZERO;

  private final class LateStore extends InterceptedStore {
    LateStore() {
      super(time.store(), (target, method, family, key) -> {
        if (CALLS.contains(method)) answerLate();
      });
    }

    @Override
    public Snapshot snapshot() {
      answerLate();
      return new LateSnapshot(inner.snapshot());
    }

    private final class LateSnapshot extends Reads<Snapshot> implements Snapshot {
      LateSnapshot(Snapshot snapshot) {
        super(snapshot);
      }

      @Override
      public long timestamp() {
        return inner.timestamp();
      }

      @Override
      public void close() {
        inner.close();
      }
    }
  }

  /** Lets the time pass that a call takes, or that is left for it. Background tasks have no deadline to share. */
  private void answerLate() {
    RequestDeadline deadline = RequestDeadline.current();
    if (deadline == null || delay.isZero()) return;
    long remaining = Math.max(0, deadline.nanos(LIMIT.toNanos()) - time.nanos());
    time.pass(Duration.ofNanos(Math.min(remaining, delay.toNanos())));
    if (remaining <= delay.toNanos()) throw new UnavailableException("no answer before the deadline");
  }

  private long passedMillis(RawClient client, String commands, int replies) throws IOException {
    long start = time.nanos();
    client.send(commands);
    for (int i = 0; i < replies; i++) {
      String reply = client.reply();
      assertTrue(reply.startsWith("-CLUSTERDOWN "), commands + ": " + reply);
    }
    return (time.nanos() - start) / 1_000_000;
  }

  /** Each step takes four seconds, so that the time is over in the third, or there is no answer at all. */
  @ParameterizedTest
  @ValueSource(ints = {4, 60})
  void allStepsOfACommandShareOneDeadline(int seconds) throws IOException {
    try (var served = time.serveGateway(new LateStore());
        var client = served.client();
        var waiting = served.client()) {
      // The gateway executes blocked requests again when it becomes ready, with deadlines of their own.
      served.frontend().ready().toCompletableFuture().join();
      assertEquals(":1\r\n", client.call("SADD set x"));
      waiting.send("BLMOVE list other LEFT LEFT 0\r\n");
      Await.until("the client is blocked", () -> ((RespFrontend) served.frontend()).blocked().count() == 1);
      time.awaitTasks(); // the client counts as blocked before its transaction ends
      delay = Duration.ofSeconds(seconds);
      for (String command : new String[] {"INCR n", "LPUSH list x", "SUNIONSTORE to set other", "SMOVE set to x",
          "EVAL \"redis.call('get','a') return redis.call('incr','b')\" 2 a b"}) {
        long passed = passedMillis(client, command + "\r\n", 1);
        assertTrue(passed > 9_900 && passed < 10_100, command + " took " + passed + " ms");
      }
      delay = Duration.ZERO;
      assertEquals(":1\r\n", client.call("LPUSH list x"));
      assertEquals("$1\r\nx\r\n", waiting.reply());
    } finally {
      time.close();
    }
  }

  @Test
  void aPipelineTakesLittleLongerThanACommand() throws IOException {
    try (var served = time.serveGateway(new LateStore()); var client = served.client()) {
      assertEquals("+PONG\r\n", client.call("PING"));
      delay = Duration.ofMinutes(1);
      for (String command : new String[] {"INCR n\r\n", "GET n\r\n",
          "EVAL \"return redis.call('incr','b')\" 1 b\r\n"}) {
        long passed = passedMillis(client, command.repeat(50), 50);
        assertTrue(passed < 15_000, "50 times " + command + " took " + passed + " ms");
      }
      delay = Duration.ZERO;
      assertEquals(":1\r\n", client.call("INCR n"));
    } finally {
      time.close();
    }
  }
}
