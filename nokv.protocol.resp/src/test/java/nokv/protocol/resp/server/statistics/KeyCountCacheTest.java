package nokv.protocol.resp.server.statistics;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.WriteBatch;
import nokv.protocol.resp.ManualTime;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Goal: INFO costs little, however often clients send it. Method: a store that counts its scans, each of which takes a
 * second of a clock that stands still otherwise.
 */
@Tag("extended")
final class KeyCountCacheTest {
  private static final long SECOND = 1_000_000_000;
  private static final int LARGE = KeyCountCache.EXACT_KEYS + 1;

  private static final class CountedStore implements AutoCloseable {
    final TestServer served;
    final RawClient client;
    final AtomicInteger scans = new AtomicInteger();
    final AtomicLong nanos = new AtomicLong();
    final Queue<Runnable> background = new ArrayDeque<>();
    final KeyCountCache counts;
    boolean samples = true;

    CountedStore(boolean shared) throws IOException {
      this(TestServer.inMemory(), shared);
    }

    CountedStore(TestServer served, boolean shared) throws IOException {
      this.served = served;
      client = served.client();
      var clock = new Clock() {
        @Override
        public long millis() {
          return served.threads().environment().clock().millis();
        }

        @Override
        public long nanos() {
          return nanos.get();
        }
      };
      Environment real = served.threads().environment();
      var environment = new Environment(clock, background::add, real.background(), real.timer(), real.random(),
          real.memory(), real.metrics());
      KvStore store = scanned();
      var calls = new AtomicLong();
      counts = new KeyCountCache(() -> new Keyspace(store, clock),
          shared ? calls::incrementAndGet : () -> store.write(new WriteBatch()), environment);
    }

    private KvStore scanned() {
      return new ForwardingKvStore(served.store()) {
        @Override
        public <T> Optional<T> unwrap(Class<T> type) {
          return samples ? super.unwrap(type) : Optional.empty();
        }

        @Override
        public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
          scans.incrementAndGet();
          nanos.addAndGet(SECOND);
          return inner.scan(family, range, direction);
        }
      };
    }

    long recent() {
      return counts.recent().stream().mapToLong(KeyCountCache.DatabaseKeyCount::keys).sum();
    }

    void fill() {
      var batch = new WriteBatch();
      for (int i = 0; i < LARGE; i++) {
        byte[] name = ("k" + i).getBytes(StandardCharsets.ISO_8859_1);
        batch.put(ColumnFamily.REDIS, RedisKey.metadata(name, 0), Metadata.string(0), 0);
      }
      served.store().write(batch);
    }

    @Override
    public void close() throws IOException {
      client.close();
      served.close();
    }
  }

  @Test
  void nothingIsCountedAgainWhileNothingIsWritten() throws IOException {
    try (var it = new CountedStore(false)) {
      it.client.call("SET a 1");
      for (int i = 0; i < 100; i++) {
        assertEquals(1, it.recent());
        it.nanos.addAndGet(100 * SECOND);
      }
      assertEquals(1, it.scans.get());
    }
  }

  @Test
  void expiredKeysLeaveTheCountWithoutAnotherScan() throws Exception {
    try (var time = new ManualTime(); var it = new CountedStore(time.serve(), false)) {
      it.client.call("SET a 1");
      it.client.call("SET b 1 PX 500");
      it.client.call("SET c 1 EX 1000");
      assertEquals(3, it.recent());
      time.pass(Duration.ofMillis(600));
      assertEquals(2, it.recent());
      KeyCountCache.DatabaseKeyCount count = it.counts.recent().getFirst();
      assertEquals(1, count.expiring());
      assertEquals(999_000, (double) count.ttlMillis(), 1_000);
      assertEquals(1, it.scans.get());
    }
  }

  @Test
  void infoScansForATenthOfTheTimeAtMost() throws IOException {
    try (var it = new CountedStore(false)) {
      it.client.call("SET a 1");
      assertEquals(1, it.recent());
      it.client.call("SET b 1");
      for (int second = 0; second < 9; second++) {
        assertEquals(1, it.recent());
        it.nanos.addAndGet(SECOND);
      }
      assertEquals(2, it.recent());
      it.client.call("SET c 1");
      assertEquals(2, it.recent());
      assertEquals(2, it.scans.get());
    }
  }

  @Test
  void onASharedStoreEveryPauseEndsInAScanBecauseOtherGatewaysWriteUnnoticed() throws IOException {
    try (var it = new CountedStore(true)) {
      for (int i = 1; i < 5; i++) {
        it.client.call("SET k" + i + " 1");
        int scans = it.scans.get();
        it.nanos.addAndGet(9 * SECOND);
        assertEquals(i, it.recent());
        assertEquals(1, it.scans.get() - scans);
      }
    }
  }

  @Test
  void concurrentCallersShareAScan() throws Exception {
    int callers = 200;
    try (var it = new CountedStore(false); var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      it.client.call("SET a 1");
      var all = new CountDownLatch(callers);
      var counts = new ArrayList<Future<Long>>();
      for (int i = 0; i < callers; i++) {
        counts.add(threads.submit(() -> {
          all.countDown();
          all.await();
          return it.recent();
        }));
      }
      for (Future<Long> count : counts) assertEquals(1, count.get());
      assertEquals(1, it.scans.get());
    }
  }

  @Test
  void withoutSamplesOnlyTheFirstCallerWaitsAndATaskRenewsTheCount() throws IOException {
    try (var it = new CountedStore(false)) {
      it.samples = false;
      it.fill();
      assertEquals(LARGE, it.recent());
      it.client.call("SET one-more 1");
      assertEquals(LARGE, it.recent());
      assertEquals(0, it.background.size());
      it.nanos.addAndGet(9 * SECOND);
      for (int i = 0; i < 3; i++) assertEquals(LARGE, it.recent());
      assertEquals(1, it.background.size());
      it.background.remove().run();
      assertEquals(LARGE + 1, it.recent());
      assertEquals(2, it.scans.get());
    }
  }

  @Test
  void dbsizeIsZeroRightAfterALargeStoreWasFlushed() throws IOException {
    try (var it = new CountedStore(false)) {
      for (String flush : List.of("FLUSHALL", "FLUSHDB")) {
        it.fill();
        assertEquals(":" + LARGE + "\r\n", it.client.call("DBSIZE"));
        it.client.call(flush);
        assertEquals(":0\r\n", it.client.call("DBSIZE"));
      }
    }
  }

  @Test
  void dbsizeSeesTheWritesOfItsOwnTransactionAndPipeline() throws IOException {
    try (var it = new CountedStore(false)) {
      it.client.send("SET a 1\r\nDBSIZE\r\nMULTI\r\nSET b 1\r\nDBSIZE\r\nDEL a b\r\nDBSIZE\r\nEXEC\r\nDBSIZE\r\n");
      for (String reply : List.of("+OK", ":1", "+OK", "+QUEUED", "+QUEUED", "+QUEUED", "+QUEUED")) {
        assertEquals(reply + "\r\n", it.client.reply());
      }
      assertEquals("*4\r\n+OK\r\n:2\r\n:2\r\n:0\r\n", it.client.reply());
      assertEquals(":0\r\n", it.client.reply());
    }
  }
}
