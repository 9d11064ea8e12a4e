package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.lang.foreign.MemorySegment;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import nokv.engine.lsm.compaction.FlushRateEstimator;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.Options;
import nokv.spi.StorageEngine;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import nokv.testkit.ManualClock;
import nokv.vfs.MemVfs;
import nokv.vlog.InlineProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A disk that writes tables more slowly than clients send data. */
@Tag("extended")
class SlowFlushTest {
  private static final long NANOS_PER_BYTE = 300;
  private static final int FLUSHES = 8;

  /** Tables are written at three megabytes per second, or their syncs take a given time. */
  private static final class SlowTables extends ForwardingVfs {
    private final long nanosPerByte;
    private final LongSupplier syncNanos;

    SlowTables(long nanosPerByte, LongSupplier syncNanos) {
      super(MemVfs.plain());
      this.nanosPerByte = nanosPerByte;
      this.syncNanos = syncNanos;
    }

    @Override
    public VfsFile open(String path, Mode mode) {
      VfsFile file = super.open(path, mode);
      if (mode != Mode.CREATE || !path.endsWith(".sst")) return file;
      return new File(file) {
        @Override
        public void write(long position, MemorySegment source) {
          long end = System.nanoTime() + nanosPerByte * source.byteSize();
          super.write(position, source);
          waitUntil(end);
        }

        @Override
        public void sync() {
          waitUntil(System.nanoTime() + syncNanos.getAsLong());
          super.sync();
        }
      };
    }

    private static void waitUntil(long nanos) {
      for (long left; (left = nanos - System.nanoTime()) > 0;) LockSupport.parkNanos(left);
    }
  }

  @FunctionalInterface
  private interface Workload {
    void run(Environment environment, StorageEngine engine);
  }

  private static void withEngine(Vfs vfs, Map<String, String> options, Workload workload) {
    try (vfs; var owned = Environment.system(2, 256 << 20, new MetricRegistry())) {
      var environment = owned.environment();
      var inline = new InlineProvider();
      var lsm = new LsmEngineProvider();
      try (
          var values = inline.open(environment, Options.parse("inline", inline.options(), Map.of()), vfs, "db", false);
          var engine = lsm.open(environment, Options.parse("engine", lsm.options(), options), vfs, values, "db",
              false)) {
        workload.run(environment, engine);
      }
    }
  }

  /** A clock that leaves out the pauses in which the garbage of other tests is collected. */
  private static long nanosOutsideCollections() {
    long nanos = System.nanoTime();
    for (var collector : ManagementFactory.getGarbageCollectorMXBeans()) {
      nanos -= TimeUnit.MILLISECONDS.toNanos(collector.getCollectionTime());
    }
    return nanos;
  }

  @Test
  void writersAreThrottledToTheFlushRateAndNeverStalled() throws Exception {
    var options = Map.of("sync", "none", "memtable_size", "1MiB", "memtables", "2");
    withEngine(new SlowTables(NANOS_PER_BYTE, () -> 0), options, (environment, engine) -> {
      var flushes = environment.metrics().timer("flush.time");
      int stops = 0;
      for (int i = 1; flushes.getCount() < FLUSHES; i++) {
        long start = nanosOutsideCollections();
        engine.write(new EngineBatch().put(0, ("key" + i).getBytes(), i, 0, 0, new byte[500]));
        // The first flush measures the disk.
        if (flushes.getCount() > 0 && nanosOutsideCollections() - start > flushes.getSnapshot().getMin() / 2) stops++;
      }
      assertTrue(stops <= 2, stops + " writes waited for half a flush or longer, in " + FLUSHES + " flushes");
    });
  }

  /**
   * A flush of a few bytes takes as long as the sync of its table. That must not be taken for the time per byte of
   * later flushes, whatever the size of the values, and not either if only some syncs are slow.
   */
  @Tag("slow")
  @ParameterizedTest
  @CsvSource({"1000000, 12, 1", "100000, 40, 1", "5000, 400, 1", "5000, 400, 0.1", "0, 100, 0.3"})
  void noWriteWaitsMuchLongerThanAFlushTakes(int valueBytes, int writes, double slowSyncs) {
    var random = new SplittableRandom(7);
    var options = Map.of("sync", "none", "memtable_size", "64KiB", "memtables", "2");
    withEngine(new SlowTables(0, () -> random.nextDouble() < slowSyncs ? 50_000_000 : 0), options,
        (environment, engine) -> {
          engine.write(new EngineBatch().put(0, "small".getBytes(), 1, 0, 0, new byte[1]));
          engine.flush().toCompletableFuture().join();
          var sizes = new SplittableRandom(7);
          for (int i = 0; i < writes; i++) {
            int bytes = valueBytes == 0 ? 1 << sizes.nextInt(20) : valueBytes;
            var write = engine.writeAsync(new EngineBatch().put(0, ("key" + i).getBytes(), i, 0, 0, new byte[bytes]))
                .toCompletableFuture();
            assertDoesNotThrow(() -> write.get(3, TimeUnit.SECONDS), "write " + i + " of " + bytes + " bytes");
          }
        });
  }

  @Test
  void theLastMemtableLastsUntilTheFlushHasEnded() {
    var clock = new ManualClock();
    var pace = new FlushRateEstimator(clock, () -> 1000);
    assertEquals(0, pace.nanosPerByte(100));
    pace.begin(1000);
    clock.advance(Duration.ofNanos(5000));
    pace.end(true);
    pace.begin(2000);
    assertEquals(10_000 / 100.0, pace.nanosPerByte(100));
    clock.advance(Duration.ofNanos(4000));
    assertEquals(6000 / 50.0, pace.nanosPerByte(50));
    clock.advance(Duration.ofNanos(16_000));
    assertEquals(5000 / 50.0, pace.nanosPerByte(50), "late, it takes a quarter of its time yet");
    pace.end(false);
    assertEquals(0, pace.nanosPerByte(50));
    pace.begin(10);
    clock.advance(Duration.ofNanos(5000));
    pace.end(true);
    pace.begin(1000);
    assertEquals(5000 / 50.0, pace.nanosPerByte(50), "a small flush takes as long as that of a full memtable");
  }
}
