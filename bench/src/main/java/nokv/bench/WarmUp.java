package nokv.bench;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/**
 * Runs a row until the JIT compiler is idle, because the benchmark measures long-running processes. On one processor,
 * compilation takes four of the first ten seconds. All engines are warmed up; those with little code to compile finish
 * soon. The warm-up uses the same code path as the measurement, since other call sites would be compiled again.
 */
final class WarmUp {
  private static final int KEYS = 200_000;
  private static final int OPENINGS = 2;
  private static final long MIN_NANOS = TimeUnit.SECONDS.toNanos(3);
  private static final long MAX_NANOS = TimeUnit.SECONDS.toNanos(20);
  /** The compiler is idle if it works at most this long within a second. */
  private static final int IDLE_COMPILER_MILLIS = 30;

  private final Row row;
  private final int keys;

  WarmUp(Row row, int keys) {
    this.row = row;
    this.keys = keys;
  }

  void warmUp(RowOperations workload) throws Exception {
    long start = System.nanoTime();
    int from = 0;
    int quiet = 0;
    long seed = 1 << 20;
    for (long elapsed = 0; elapsed < MIN_NANOS
        || (quiet < 2 && elapsed < MAX_NANOS); elapsed = System.nanoTime() - start) {
      long compiled = ProcessMetrics.compilationMillis();
      long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(1);
      while (System.nanoTime() < end) {
        RowWorker.run(workload, from, row.threads * RowWorker.STEP_OPERATIONS, seed++);
        from = from + 2 * RowWorker.STEP_OPERATIONS > keys / row.threads ? 0 : from + RowWorker.STEP_OPERATIONS;
      }
      quiet = ProcessMetrics.compilationMillis() - compiled <= IDLE_COMPILER_MILLIS ? quiet + 1 : 0;
    }
  }

  /**
   * Warms up rows that write, on a small separate store that is deleted afterwards. The store is opened more than once,
   * like the measured one: after a single opening, the JVM assumes that some cases never occur, such as a second
   * memtable, and would recompile later.
   */
  void runOnSeparateStore(String name, Path directory) throws Exception {
    Files.createDirectories(directory);
    var small = new WarmUp(row, Math.min(KEYS, keys));
    long inserted = small.keys;
    for (int opening = 0; opening < OPENINGS; opening++) {
      // Without syncs: a few thousand operations per second would hardly trigger the compiler.
      try (Engine engine = Engines.open(name, directory, false)) {
        if (row.initialData == Row.InitialData.KEYS) {
          for (int i = 0; i < small.keys; i++)
            engine.put(BenchData.key(i), BenchData.createValue(i, 0, row.valueBytes));
          engine.settle();
        }
        var workload = new RowOperations(row, engine, small.keys, inserted);
        small.warmUp(workload);
        inserted = workload.inserted();
        engine.settle();
      }
    }
    Bench.delete(directory);
  }
}
