package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.conformance.UseAfterCloseVfs;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.StorageEngine;
import nokv.spi.ValueStore;
import nokv.spi.Vfs;
import nokv.testkit.ManualClock;
import nokv.vlog.VlogProvider;

/**
 * An engine with its value store in one thread, small enough that a few writes cause flushes, compactions and
 * collections. Tasks run when {@link #runTasks} is called.
 */
public final class SingleThreadedNode implements AutoCloseable {
  static final String DIRECTORY = "db";
  /** The one option that goes to the value log; empty = its default. */
  static final String THRESHOLD = "vlog.threshold";

  private final Queue<Runnable> io = new ArrayDeque<>();
  private final Queue<Runnable> background = new ArrayDeque<>();
  private final ManualClock clock = new ManualClock(Duration.ofNanos(1000));
  private final UseAfterCloseVfs files;
  public final Environment environment;
  final ValueStore values;
  public final StorageEngine engine;

  public SingleThreadedNode(Vfs vfs, long seed, Map<String, ?> options) {
    this(vfs, seed, options, false);
  }

  SingleThreadedNode(Vfs vfs, long seed, Map<String, ?> options, boolean readOnly) {
    this(vfs, DIRECTORY, seed, options, readOnly);
  }

  SingleThreadedNode(Vfs vfs, String directory, long seed, Map<String, ?> options, boolean readOnly) {
    files = new UseAfterCloseVfs(vfs);
    environment = clock.environment(io::add, background::add, seed);
    var vlog = new VlogProvider();
    var ofValues = new HashMap<String, Object>(Map.of("segment_size", "64KiB", "space_amplification", "1.2"));
    Object threshold = options.containsKey(THRESHOLD) ? options.get(THRESHOLD) : "200";
    if (!"".equals(threshold)) ofValues.put("threshold", threshold);
    values = vlog.open(environment, Options.parse("vlog", vlog.options(), ofValues), files, directory, readOnly);
    var lsm = new LsmEngineProvider();
    var all = new HashMap<String, Object>(Map.of("memtable_size", "64KiB", "block_cache_size", "1MiB", "level_size",
        "128KiB", "table_size", "32KiB", "wal_segment_size", "64KiB",
        "manifest_size", "4KiB"));
    all.putAll(options);
    all.remove(THRESHOLD);
    try {
      engine = lsm.open(environment, Options.parse("engine", lsm.options(), all), files, values, directory, readOnly);
    } catch (Throwable e) {
      values.close();
      throw e;
    }
  }

  public void runTasks() {
    while (runTask()) {}
  }

  private boolean runTask() {
    Runnable task = io.isEmpty() ? background.poll() : io.poll();
    if (task == null) return false;
    task.run();
    return true;
  }

  /** Writes a batch. Runs background tasks only while the write waits for them. */
  public void write(EngineBatch batch) {
    runUntilDone(engine.writeAsync(batch).toCompletableFuture());
  }

  /** Like {@link #await}, but lets time pass: a flush begins with a write, which may be throttled. */
  void awaitThrottled(CompletionStage<?> stage) {
    runUntilDone(stage.toCompletableFuture());
    runTasks();
  }

  private void runUntilDone(CompletableFuture<?> future) {
    while (!future.isDone()) {
      if (runTask()) continue;
      assertNotEquals(0, clock.waitingTimers(), "nothing left to do, but the write is not complete");
      clock.advanceToNextTimer(Duration.ofHours(1));
    }
    result(future);
  }

  /** Opens so many scans of a family and reads the first entry of each. Runs tasks in between. */
  void scanOften(int family, int scans) {
    for (int i = 0; i < scans; i++) {
      try (var cursor = engine.scan(family, KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
        cursor.next();
      }
      runTasks();
    }
  }

  long count(String metric) {
    return environment.metrics().counter(metric).getCount();
  }

  /** Fires all pending timers, then runs tasks. */
  void fireTimers() {
    clock.runWaitingTimers();
    runTasks();
  }

  /** Runs tasks until the stage is complete. Throws its failure. */
  public <T> T await(CompletionStage<T> stage) {
    runTasks();
    return result(stage.toCompletableFuture());
  }

  private static <T> T result(CompletableFuture<T> future) {
    if (!future.isDone()) throw new AssertionError("nothing left to do, but the stage is not complete");
    try {
      return future.join();
    } catch (java.util.concurrent.CompletionException e) {
      if (e.getCause() instanceof RuntimeException cause) throw cause;
      throw e;
    }
  }

  /** Lets time pass without running tasks. */
  public void advance(Duration time) {
    clock.advance(time);
  }

  /** Closes the store, then runs what it has left behind, which must not touch its files. */
  @Override
  public void close() {
    engine.close();
    values.close();
    files.storeClosed();
    fireTimers();
    files.requireUnused();
  }
}
