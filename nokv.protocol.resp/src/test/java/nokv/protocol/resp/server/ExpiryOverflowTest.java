package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import nokv.api.KvStore;
import nokv.api.SnapshotTooOldException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.protocol.resp.ManualTime;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.server.events.ExpiryNotifier;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: every expiry is reported once, however few fit into memory, or else subscribers notice the gap. Method: a queue
 * for about a hundred expiries, and many more keys.
 */
@Tag("extended")
final class ExpiryOverflowTest {
  private static final int KEYS = 1000;
  private final ManualTime time = new ManualTime();

  @AfterEach
  void stop() {
    time.close();
  }

  private static ExpiryNotifier notifier(TestServer served) {
    return ((RespFrontend) served.frontend()).components().expiries();
  }

  private TestServer serve(KvStore store, boolean shared) {
    String[] options = {"notify_keyspace_events", "Exh"};
    TestServer served = shared ? time.serveGateway(store, options) : time.serve(store, options);
    notifier(served).limitQueue(20_000);
    return served;
  }

  private static RawClient subscriber(TestServer served) throws IOException {
    RawClient listener = served.client();
    listener.call("PSUBSCRIBE __keyevent@0__:*expired");
    return listener;
  }

  /** Lets time pass, and makes the notifier look at the clock. */
  private void pass(TestServer served, Duration duration) {
    time.pass(duration);
    notifier(served).reportDue();
  }

  /** Asserts that exactly these keys are reported, in any order, before one that is written afterwards. */
  private void assertReported(List<String> expected, TestServer served, RawClient listener) throws IOException {
    var reported = new ArrayList<String>();
    while (reported.size() < expected.size()) reported.add(listener.reply().split("\r\n")[8]);
    assertEquals(expected.stream().sorted().toList(), reported.stream().sorted().toList());
    try (var client = served.client()) {
      client.call("SET last 1 PX 1");
    }
    pass(served, Duration.ofSeconds(5));
    assertEquals("last", listener.reply().split("\r\n")[8]);
  }

  private static List<String> names(String prefix, int from, int to) {
    return IntStream.range(from, to).mapToObj(i -> prefix + i).toList();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void keysThatExpireTogetherAreReportedOnceUnlessTheyEndedOtherwise(boolean shared) throws IOException {
    try (var served = serve(time.store(), shared); var listener = subscriber(served); var client = served.client()) {
      client.pipeline(KEYS, i -> "SET k" + i + " 1 PX 10000");
      client.pipeline(100, i -> i % 2 == 0 ? "DEL k" + i : "PERSIST k" + i);
      client.pipeline(KEYS, i -> "INCR k" + i);
      pass(served, Duration.ofSeconds(11));
      assertReported(names("k", 100, KEYS), served, listener);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aSteadyFlowOfShortLivesIsReportedOncePerLife(boolean shared) throws IOException {
    try (var served = serve(time.store(), shared); var listener = subscriber(served); var client = served.client()) {
      var expected = new ArrayList<String>();
      for (int round = 0; round < 8; round++) {
        client.pipeline(300, i -> "SET k" + i + " 1 PX " + (100 + i));
        client.pipeline(300, i -> "APPEND k" + i + " 1");
        expected.addAll(names("k", 0, 300));
        pass(served, Duration.ofMillis(700));
      }
      pass(served, Duration.ofSeconds(5));
      assertReported(expected, served, listener);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void fieldsThatExpireTogetherAreReported(boolean shared) throws IOException {
    try (var served = serve(time.store(), shared); var listener = subscriber(served); var client = served.client()) {
      client.pipeline(KEYS, i -> "HSETEX h" + i + " PX 10000 FIELDS 1 a " + "v".repeat(i % 100 == 0 ? 5000 : 1));
      client.pipeline(KEYS / 2, i -> "HSETEX h" + i + " PX 60000 FIELDS 1 b 1");
      pass(served, Duration.ofSeconds(11));
      assertReported(names("h", 0, KEYS), served, listener);
      pass(served, Duration.ofSeconds(60));
      assertReported(names("h", 0, KEYS / 2), served, listener);
    }
  }

  @Test
  void aTrackingClientLearnsOfEveryExpiry() throws IOException {
    try (var served = time.serve(); var client = served.client()) {
      notifier(served).limitQueue(20_000);
      client.pipeline(KEYS, i -> "SET k" + i + " 1 PX 10000");
      client.call("HELLO 3");
      client.call("CLIENT TRACKING ON");
      client.pipeline(KEYS, i -> "GET k" + i);
      pass(served, Duration.ofSeconds(11));
      var invalidated = new HashSet<String>();
      for (int i = 0; i < KEYS; i++) invalidated.add(client.reply().split("\r\n")[5]);
      assertEquals(new HashSet<>(names("k", 0, KEYS)), invalidated);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void writersOfPastExpiriesWaitForTheReports(boolean shared) throws IOException {
    try (var served = serve(time.store(), shared); var listener = subscriber(served); var client = served.client()) {
      for (int from = 0; from < KEYS; from += 50) {
        int first = from;
        client.pipeline(50, i -> "SET k" + (first + i) + " 1 PXAT 1");
      }
      assertReported(names("k", 0, KEYS), served, listener);
    }
  }

  /** Method: the keys are overwritten after their expiry, and the store has time to drop their old versions. */
  @Test
  @Tag("long")
  void theStoreKeepsExpiredKeysUntilTheyAreReported() throws Exception {
    var released = new CompletableFuture<Boolean>();
    var slow = new ForwardingKvStore(time.store()) {
      @Override
      public Transaction begin(TransactionOptions options) {
        if (options.managed()) released.join();
        return super.begin(options);
      }
    };
    try (var served = serve(slow, false); var listener = subscriber(served); var client = served.client()) {
      client.pipeline(KEYS, i -> "SET k" + i + " 1 EX 600");
      pass(served, Duration.ofHours(1));
      client.pipeline(KEYS, i -> "SET k" + i + " 2");
      Thread.sleep(2500);
      released.complete(true);
      assertReported(names("k", 0, KEYS), served, listener);
    }
  }

  @Test
  void subscribersAreDisconnectedIfTheHistoryIsLost() throws IOException {
    var forgetful = new ForwardingKvStore(time.store()) {
      @Override
      public Transaction begin(TransactionOptions options) {
        if (options.managed()) throw new SnapshotTooOldException("dropped");
        return super.begin(options);
      }
    };
    try (var served = serve(forgetful, false); var listener = subscriber(served); var client = served.client()) {
      client.pipeline(KEYS, i -> "SET k" + i + " 1 PX 10000");
      pass(served, Duration.ofSeconds(11));
      assertEquals(-1, listener.socket().getInputStream().read());
    }
  }
}
