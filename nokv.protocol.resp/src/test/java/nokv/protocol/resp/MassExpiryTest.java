package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.HashSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.Snapshot;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.Await;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Goal: the work for {@code expired} events is bounded, however many keys expire. Method: the store holds up the reads
 * of the notifier, and counts those that begin meanwhile.
 */
@Tag("slow")
final class MassExpiryTest {
  private static final int LONG_KEY_BYTES = 60_000;
  /** Real time in which a further read would begin. */
  private static final Duration PAUSE = Duration.ofMillis(500);

  private final ManualTime time = new ManualTime();
  private final CompletableFuture<Boolean> released = new CompletableFuture<>();
  private final AtomicInteger heldReads = new AtomicInteger();

  @AfterEach
  void stop() {
    released.complete(true);
    time.close();
  }

  private static boolean isCalledBy(String className) {
    return StackWalker.getInstance().walk(all -> all.anyMatch(each -> each.getClassName().endsWith(className)));
  }

  private void holdNotifier() {
    if (!isCalledBy("ExpiryNotifier")) return;
    heldReads.incrementAndGet();
    released.join();
  }

  @Test
  void aGatewayChecksOneBatchOfExpiredKeysAtATime() throws Exception {
    var slow = new ForwardingKvStore(time.store()) {
      @Override
      public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
        holdNotifier();
        return super.getAtAsync(family, key, version);
      }
    };
    try (var served = time.serveGateway(slow); var listener = served.client(); var client = served.client()) {
      client.call("CONFIG SET notify-keyspace-events Ex");
      listener.call("SUBSCRIBE __keyevent@0__:expired");
      client.pipeline(5000, i -> "SET k" + i + " 1 PX 100");
      time.pass(Duration.ofSeconds(1));
      Await.until("a key is checked", () -> heldReads.get() > 0);
      Thread.sleep(PAUSE);
      int held = heldReads.get();
      released.complete(true);
      assertEquals(1, held);
      var events = new HashSet<String>();
      for (int i = 0; i < 5000; i++) events.add(listener.reply());
      assertEquals(5000, events.size());
    }
  }

  @Test
  void aGatewayAsksAboutManyExpiredKeysInOneRoundTripAndKeepsTheirOrder() throws Exception {
    var distant = new ForwardingKvStore(time.store()) {
      @Override
      public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
        heldReads.incrementAndGet();
        return released.thenCompose(_ -> super.getAtAsync(family, key, version));
      }
    };
    try (var served = time.serveGateway(distant); var listener = served.client(); var client = served.client()) {
      client.call("CONFIG SET notify-keyspace-events Ex");
      listener.call("SUBSCRIBE __keyevent@0__:expired");
      client.pipeline(250, i -> "SET k" + i + " 1 PX " + (100 + i));
      time.pass(Duration.ofSeconds(1));
      Await.until("a key is checked", () -> heldReads.get() > 0);
      Thread.sleep(PAUSE);
      int held = heldReads.get();
      released.complete(true);
      assertEquals(100, held);
      for (int i = 0; i < 250; i++) assertTrue(listener.reply().endsWith("\nk" + i + "\r\n"), "key " + i);
    }
  }

  @Test
  void aScanForKeysThatDoNotFitWaitsForTheEarlierScan() throws Exception {
    var slow = new ForwardingKvStore(time.store()) {
      @Override
      public Snapshot snapshot() {
        if (isCalledBy("ExpiryNotifier$Scan")) holdNotifier();
        return super.snapshot();
      }
    };
    try (var served = time.serve(slow); var client = served.client()) {
      client.call("CONFIG SET notify-keyspace-events Ex");
      Await.until("the first scan has begun", () -> heldReads.get() > 0);
      for (long i = 0; i <= HeapGuard.share(8, 128 << 20) / LONG_KEY_BYTES; i++) {
        assertEquals("+OK\r\n", client.call("SET " + i + "k".repeat(LONG_KEY_BYTES) + " 1 PX 10000"));
      }
      time.pass(Duration.ofSeconds(9));
      // The notifier then looks at the clock after each command.
      client.call("DEBUG SET-ACTIVE-EXPIRE 0");
      client.call("GET k");
      Thread.sleep(PAUSE);
      int held = heldReads.get();
      released.complete(true);
      assertEquals(1, held);
      client.call("DEBUG SET-ACTIVE-EXPIRE 1");
      Await.until("the next scan has begun", () -> heldReads.get() == 2);
    }
  }
}
