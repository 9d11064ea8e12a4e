package nokv.bench;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import nokv.api.ChangeBatch;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.WriteBatch;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Measures a feed at rest, and a writer while the feed's reader catches up. */
@Command(name = "feed", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Measures how soon a feed has a change, and how a reader that catches up affects a writer.")
final class FeedBench implements Callable<Integer> {
  private static final int KEYS = 1_000_000;
  private static final int VALUE_BYTES = 100;
  private static final int BATCH = 1_000;
  private static final int CHANGES_AT_REST = 300;
  private static final long REST_NANOS = TimeUnit.MILLISECONDS.toNanos(70);
  /** The reader reads and pauses in turn, for this long each. */
  private static final long PHASE_NANOS = TimeUnit.SECONDS.toNanos(3);
  private static final Executor NEW_THREAD = task -> Thread.ofPlatform().daemon().start(task);

  @Option(names = "--config", description = "file of a running, empty cluster; default: an embedded store")
  private @Nullable Path config;

  @Option(names = "--rate", defaultValue = "5000", description = "writes a second (default: ${DEFAULT-VALUE})")
  private int rate;

  @Option(names = "--minutes", defaultValue = "60",
      description = "the backlog has the writes of this time, made at full speed (default: ${DEFAULT-VALUE})")
  private int minutes;

  @Option(names = "--rounds", defaultValue = "3",
      description = "backlogs; in the first, the JVMs compile the reader's code (default: ${DEFAULT-VALUE})")
  private int rounds;

  private final SplittableRandom random = new SplittableRandom(1);
  private long written;
  private long read;
  private long resolved;

  @Override
  public Integer call() throws IOException {
    Path work = Files.createTempDirectory("nokv-bench");
    Path file = config != null
        ? config
        : Files.writeString(work.resolve("store.conf"), "engine.sync = none, workdir = \"" + work.resolve("db") + '"');
    try (KvStore store = NoKV.fromConfig(file); Feed feed = store.feed("bench", ColumnFamily.DEFAULT, KeyRange.ALL)) {
      measureAtRest(store, feed);
      for (int round = 0; round < rounds; round++) measureCatchingUp(store, feed, writeBacklog(store));
    } finally {
      Bench.delete(work);
    }
    return 0;
  }

  /** Returns the last version. */
  private long writeBacklog(KvStore store) {
    long last = 0;
    for (long left = 60L * minutes * rate; left > 0; left -= BATCH) {
      var batch = new WriteBatch();
      int first = random.nextInt(KEYS);
      // Different keys, because a batch has one change for each.
      for (int i = 0; i < BATCH; i++) batch.put(key((first + 997 * i) % KEYS), value());
      last = store.write(batch);
      written += BATCH;
    }
    return last;
  }

  private static byte[] key(int number) {
    return ByteBuffer.allocate(Long.BYTES).putLong(number * 0x9e37_79b9_7f4a_7c15L).array();
  }

  private byte[] value() {
    var value = new byte[VALUE_BYTES];
    random.nextBytes(value);
    return value;
  }

  private long put(KvStore store) {
    written++;
    return store.put(key(random.nextInt(KEYS)), value());
  }

  private void readBatch(Feed feed) {
    accept(feed, feed.next());
  }

  private void accept(Feed feed, ChangeBatch batch) {
    read += batch.changes().size();
    resolved = Math.max(resolved, batch.resolved());
    feed.acknowledge(batch);
  }

  private void measureAtRest(KvStore store, Feed feed) {
    var delays = new Histogram(3);
    for (int i = 0; i < CHANGES_AT_REST; i++) {
      var arrived = CompletableFuture.supplyAsync(() -> {
        while (true) {
          ChangeBatch batch = feed.next();
          long nanos = System.nanoTime();
          accept(feed, batch);
          if (!batch.changes().isEmpty()) return nanos;
        }
      }, NEW_THREAD);
      LockSupport.parkNanos(REST_NANOS);
      put(store);
      long committed = System.nanoTime();
      delays.recordValue(Math.max(0, arrived.join() - committed));
    }
    System.out.println("at rest, a change arrives after " + describe(delays));
  }

  private void measureCatchingUp(KvStore store, Feed feed, long backlogEnd) {
    long backlog = written - read;
    var alone = new Histogram(3);
    var beside = new Histogram(3);
    long last = backlogEnd;
    int phases = 0;
    // The reader has caught up when it has the writes of the phase before.
    for (long goal = last; resolved < goal; phases++) {
      goal = writeForAPhase(store, alone);
      var over = new AtomicBoolean();
      var reading = CompletableFuture.runAsync(() -> {
        while (!over.get()) readBatch(feed);
      }, NEW_THREAD);
      last = writeForAPhase(store, beside);
      over.set(true);
      reading.join();
    }
    while (resolved < last) readBatch(feed);
    if (read != written) throw new IllegalStateException(read + " changes have arrived, of " + written);
    double seconds = phases * PHASE_NANOS / 1e9;
    System.out.println(String.format(Locale.ROOT, """
        the reader catches up with %,d changes within %.0f s
        while it pauses: %,.0f writes a second, %s
        while it reads:  %,.0f writes a second, %s""", backlog, seconds, alone.getTotalCount() / seconds,
        describe(alone), beside.getTotalCount() / seconds, describe(beside)));
  }

  /** Writes at the rate, or as fast as it can. Returns the last version. */
  private long writeForAPhase(KvStore store, Histogram latencies) {
    long start = System.nanoTime();
    long version = 0;
    for (long count = 0; System.nanoTime() - start < PHASE_NANOS; count++) {
      LockSupport.parkNanos(start + count * 1_000_000_000 / rate - System.nanoTime());
      long began = System.nanoTime();
      version = put(store);
      latencies.recordValue(System.nanoTime() - began);
    }
    return version;
  }

  private static String describe(Histogram nanos) {
    return String.format(Locale.ROOT, "p50 %.3f ms, p99 %.3f ms, max %.1f ms", nanos.getValueAtPercentile(50) / 1e6,
        nanos.getValueAtPercentile(99) / 1e6, nanos.getMaxValue() / 1e6);
  }
}
