package nokv.txn.local;

import com.codahale.metrics.MetricRegistry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import nokv.conformance.UseAfterCloseVfs;
import nokv.engine.lsm.LsmEngineProvider;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.Options;
import nokv.spi.StorageEngine;
import nokv.spi.ValueStore;
import nokv.testkit.LongRun;
import nokv.testkit.Seeds;
import nokv.vfs.MemVfs;
import nokv.vfs.fault.FaultVfs;
import nokv.vlog.VlogProvider;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;

/**
 * The same guarantees on the real engine with its own threads. Every file operation and every hand-over between threads
 * may be delayed at random, and the options differ by seed, so that flushes, compactions and deletions meet writes,
 * reads, close, crashes and power cuts in any order.
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class LsmStoreModelTest {
  private static final int LONG_SEEDS = 500;
  private static final int LONG_STEPS = 10_000;

  /** An engine over an in-memory file system. The test sets the wall clock for expiry; delays are real. */
  static final class LsmBed implements StoreModelTest.Bed, AutoCloseable {
    private final SplittableRandom random;
    private final Environment.Owned threads;
    private final Environment environment;
    private final List<Map<String, Object>> delays;
    private MemVfs disk;
    private final StoreModelTest.Sizes sizes;
    private final List<UseAfterCloseVfs> usedFiles = new ArrayList<>();
    private final Map<String, Object> engineOptions = new HashMap<>();
    private final Map<String, Object> valueOptions = new HashMap<>();
    private ValueStore values;
    private StorageEngine engine;

    LsmBed(ManualEnvironment world, long seed) {
      random = new SplittableRandom(seed);
      threads = Environment.system(random.nextInt(1, 4), new MemoryBudget(256 << 20), new MetricRegistry());
      Clock clock = new Clock() {
        @Override
        public long millis() {
          return world.millis();
        }

        @Override
        public long nanos() {
          return System.nanoTime();
        }
      };
      var real = threads.environment();
      environment = new Environment(clock, delayed(real.io()), delayed(real.background()), real.timer(),
          real.random(), real.memory(), real.metrics(), delayed(real.syncs()));
      disk = MemVfs.strict(seed);
      delays = delays();
      sizes = new StoreModelTest.Sizes(choose(5, 12, 40), choose(1, 1, 100, 1_000), choose(20, 300, 2_000),
          choose(200, 6_000, 300_000), true);
      chooseOptions();
      open();
    }

    private static Executor delayed(Executor threads) {
      return task -> {
        int micros = Math.floorMod(System.nanoTime() / 64, 40) == 0 ? 2_000 : 0;
        threads.execute(() -> {
          if (micros > 0) LockSupport.parkNanos(TimeUnit.MICROSECONDS.toNanos(micros));
          task.run();
        });
      };
    }

    private List<Map<String, Object>> delays() {
      var rules = new ArrayList<Map<String, Object>>();
      rules.add(Map.of("action", "delay", "probability", 0.002, "delay", "3ms"));
      // One kind of operation is slow on this disk.
      String slow = List.of("delete", "sync", "create", "open", "rename", "write", "read").get(random.nextInt(7));
      double share = slow.equals("write") || slow.equals("read") ? 0.002 : slow.equals("delete") ? 0.5 : 0.1;
      rules.add(Map.of("op", slow, "action", "delay", "probability", share, "delay", "20ms"));
      return rules;
    }

    private int choose(int... values) {
      return values[random.nextInt(values.length)];
    }

    private void chooseOptions() {
      // Every fourth store has the default sizes.
      if (random.nextInt(4) > 0) {
        engineOptions.putAll(Map.of("memtable_size", choose(64, 64, 128, 512) << 10, "block_cache_size", "1MiB",
            "level_size", choose(64, 128, 1024) << 10, "table_size", choose(16, 32, 512) << 10, "wal_segment_size",
            choose(64, 256) << 10, "level0_compaction_trigger", choose(1, 2, 4)));
      }
      engineOptions.put("sync", List.of("always", "interval", "none", "none").get(random.nextInt(4)));
      engineOptions.put("memtable", random.nextBoolean() ? "art" : "skiplist");
      engineOptions.put("memtables", choose(2, 3, 5));
      valueOptions
          .putAll(Map.of("threshold", choose(32, 64, 2 << 10, 1 << 20, 4 << 20), "segment_size", choose(64, 256) << 10,
              "space_amplification", List.of("1.05", "1.3", "3").get(random.nextInt(3))));
    }

    private void open() {
      var files = new UseAfterCloseVfs(FaultVfs.over(disk, random.nextLong(), delays));
      usedFiles.add(files);
      var vlog = new VlogProvider();
      values = vlog.open(environment, Options.parse("vlog", vlog.options(), valueOptions), files, "db", false);
      var lsm = new LsmEngineProvider();
      engine = lsm.open(environment, Options.parse("engine", lsm.options(), engineOptions), files, values, "db", false);
    }

    @Override
    public StorageEngine engine() {
      return engine;
    }

    @Override
    public StoreModelTest.Sizes sizes() {
      return sizes;
    }

    private void closeStore() {
      engine.close();
      values.close();
      usedFiles.getLast().storeClosed();
    }

    /** Closes the store, kills the process or cuts the power, with background jobs in any state. */
    @Override
    public void reopen() {
      int end = random.nextInt(4);
      if (end > 1) {
        closeStore();
      } else {
        MemVfs after = end == 0 && "always".equals(engineOptions.get("sync"))
            ? disk.afterPowerLoss(random.nextInt(3) / 2.0)
            : disk.afterProcessCrash();
        disk.cutPowerAt(disk.operations());
        for (AutoCloseable part : List.of(engine, values)) closeWithoutPower(part);
        disk = after;
      }
      open();
    }

    private static void closeWithoutPower(AutoCloseable part) {
      try {
        part.close();
      } catch (Exception e) {
        if (!MemVfs.isPowerOff(e)) throw new AssertionError("closing without power", e);
      }
    }

    @Override
    public void close() {
      closeStore();
      threads.close();
      usedFiles.forEach(UseAfterCloseVfs::requireUnused);
    }

    @Override
    public String toString() {
      return "engine " + engineOptions + ", vlog " + valueOptions + ", " + sizes;
    }
  }

  private static void run(long seed, int steps) {
    var world = new ManualEnvironment();
    try (var bed = new LsmBed(world, seed)) {
      new StoreModelTest.Run(seed, world, bed).steps(steps);
    }
  }

  @ParameterizedTest
  @Seeds({11, 12, 13, 14})
  void storeMatchesTheModel(long seed) {
    run(seed, 3_000);
  }

  /** Delays make the disk a cold one, so each read that the caches lack goes through another thread. */
  @Test
  void storeMatchesTheModelOnAVirtualThread() throws Exception {
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      threads.submit(() -> run(12, 3_000)).get();
    }
  }

  @Tag("slow")
  @Test
  void storeMatchesTheModelFromARandomSeed() {
    run(LongRun.seed(), 3_000);
  }

  @Tag("long")
  @Test
  @Timeout(value = 3, unit = TimeUnit.HOURS)
  void storeMatchesTheModelForManySeeds() {
    LongRun.forSeeds(LONG_SEEDS, seed -> run(seed, LONG_STEPS));
  }

  @Nested
  final class ManyThreads extends TransactionConcurrencyTest {
    @Override
    void withStore(Work work) throws Exception {
      var world = new ManualEnvironment();
      try (var bed = new LsmBed(world, 1); var opened = world.open(bed.engine())) {
        work.with(opened);
      }
    }
  }
}
