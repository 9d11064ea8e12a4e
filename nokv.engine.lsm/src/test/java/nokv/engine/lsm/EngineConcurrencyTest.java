package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngine;
import nokv.spi.VfsProvider;
import nokv.testkit.LongRun;
import nokv.vlog.VlogProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: concurrent writers, readers, flushes, compactions, collections and checkpoints never show half a batch nor wait
 * for each other for ever. Method: each writer keeps two keys equal; readers compare them.
 */
class EngineConcurrencyTest {
  private static final int WRITERS = 3;
  private static final int WRITES = 3000;
  private static final int CHURNERS = 4;
  private static final int CHURNS = LongRun.choose(1500, 2500);

  /** A test's operations on an open engine. */
  private interface Use {
    void with(StorageEngine engine, Environment environment) throws Exception;
  }

  private static void open(Path directory, String memtable, Use use) throws Exception {
    try (var owned = Environment.system(2, 256 << 20, new MetricRegistry())) {
      var environment = owned.environment();
      var plugins = PluginRegistry.installed();
      var os = plugins.get(VfsProvider.class, "os");
      var vlog = new VlogProvider();
      var lsm = new LsmEngineProvider();
      String path = directory.resolve("db").toString();
      try (var vfs = os.open(environment, Options.parse("os", os.options(), Map.of()), plugins);
          var values = vlog.open(environment,
              Options.parse("vlog", vlog.options(), Map.of("threshold", "1KiB", "segment_size", "256KiB")), vfs,
              path, false);
          var engine = lsm.open(environment,
              Options.parse("engine", lsm.options(), Map.of("sync", "none", "memtable", memtable,
                  "memtable_size", "256KiB", "level_size", "512KiB", "table_size", "128KiB",
                  "wal_segment_size", "1MiB")),
              vfs, values, path, false)) {
        use.with(engine, environment);
      }
    }
  }

  @Test
  void readersNeverSeeHalfABatch(@TempDir Path directory) throws Exception {
    open(directory, "art", (engine, environment) -> {
      try (var threads = Executors.newFixedThreadPool(WRITERS + 2)) {
        var done = new AtomicBoolean();
        var work = new ArrayList<Callable<Void>>();
        for (int w = 0; w < WRITERS; w++) work.add(writer(engine, w));
        work.add(repeat(25, i -> engine.flush()));
        work.add(repeat(10, i -> engine.compact(KeyRange.ALL)));
        work.add(repeat(5, i -> engine.checkpoint(directory.resolve("copy" + i).toString())));
        var readers = new ArrayList<java.util.concurrent.Future<Void>>();
        for (int r = 0; r < 2; r++) readers.add(threads.submit(reader(engine, done)));
        for (var writer : threads.invokeAll(work)) writer.get();
        done.set(true);
        for (var reader : readers) reader.get();
        engine.compact(KeyRange.ALL).toCompletableFuture().get();
        try (var cursor = engine.scan(0, KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
          int keys = 0;
          while (cursor.next()) keys++;
          assertEquals(WRITERS * 2 * 50, keys);
        }
        for (String name : new String[] {"flush.count", "compaction.count"}) {
          assertTrue(environment.metrics().counter(name).getCount() > 1, name);
        }
      }
    });
  }

  /**
   * Scans skip ranges that others found empty. Each writer puts a key between many deleted ones, must find it at once
   * from either end, at the present and at its own version, then deletes it and must not find it again.
   */
  @ParameterizedTest
  @ValueSource(strings = {"art", "skiplist"})
  void aPutAmongDeletedKeysIsVisibleAtOnce(String memtable, @TempDir Path directory) throws Exception {
    open(directory, memtable, (engine, environment) -> {
      try (var threads = Executors.newFixedThreadPool(CHURNERS)) {
        var versions = new AtomicLong();
        var work = new ArrayList<Callable<Void>>();
        for (int c = 0; c < CHURNERS; c++) work.add(churner(engine, versions, c));
        for (var churner : threads.invokeAll(work)) churner.get();
      }
      try (var cursor = engine.scan(0, KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
        assertFalse(cursor.next());
      }
      assertTrue(environment.metrics().counter("flush.count").getCount() > 1);
    });
  }

  private static Callable<Void> churner(StorageEngine engine, AtomicLong versions, int churner) {
    var random = new SplittableRandom(churner);
    return () -> {
      for (int i = 0; i < CHURNS; i++) {
        // The last digit identifies the writer.
        String key = "%09d%d".formatted(random.nextInt(1_000_000_000), churner);
        byte[] value = new byte[200];
        long put = write(engine, versions, batch -> batch.put(0, key.getBytes(), EngineBatch.OF_BATCH, 0, 0, value));
        Direction direction = Direction.values()[i % 2];
        long at = i % 3 == 0 ? put : Timestamp.MAX;
        assertTrue(finds(engine, key, direction, at), () -> key + " " + direction + " at " + at);
        long deleted = write(engine, versions, batch -> batch.delete(0, key.getBytes(), EngineBatch.OF_BATCH, 0));
        assertFalse(finds(engine, key, direction, at == put ? deleted : at), key);
        assertTrue(finds(engine, key, direction, put), () -> key + " " + direction + " at its own version");
        if (i % 100 == 0 && churner == 0) engine.retain(KeyRange.ALL, Math.max(0, put - 10_000));
      }
      return null;
    };
  }

  /** Versions ascend in write order. */
  private static long write(StorageEngine engine, AtomicLong versions, Consumer<EngineBatch> change) {
    var batch = new EngineBatch() {
      @Override
      protected void prepare() {
        setVersion(versions.incrementAndGet());
      }
    };
    change.accept(batch);
    engine.write(batch);
    return batch.version();
  }

  private static boolean finds(StorageEngine engine, String key, Direction direction, long at) {
    boolean found = false;
    try (var cursor = engine.scan(0, KeyRange.ALL, direction, at, null)) {
      while (cursor.next()) found |= key.equals(new String(cursor.key()));
    }
    return found;
  }

  private static byte[] key(int writer, int n, char half) {
    return ("k" + writer + "-" + (n % 50) + half).getBytes();
  }

  private static Callable<Void> writer(StorageEngine engine, int writer) {
    return () -> {
      for (int i = 1; i <= WRITES; i++) {
        var batch = new EngineBatch();
        byte[] value = ByteBuffer.allocate(i % 3 == 0 ? 2000 : 300).putInt(i).array();
        batch.setVersion(i);
        batch.put(0, key(writer, i, 'a'), EngineBatch.OF_BATCH, 0, 0, value).put(0, key(writer, i, 'b'),
            EngineBatch.OF_BATCH, 0, 0, value);
        engine.write(batch);
        if (i % 100 == 0 && writer == 0) engine.retain(KeyRange.ALL, i - 50);
      }
      return null;
    };
  }

  private static Callable<Void> repeat(int times, IntFunction<CompletionStage<?>> request) {
    return () -> {
      for (int i = 0; i < times; i++) request.apply(i).toCompletableFuture().get();
      return null;
    };
  }

  private static Callable<Void> reader(StorageEngine engine, AtomicBoolean done) {
    return () -> {
      for (int i = 0; !done.get(); i++) {
        try (var cursor = engine.scan(0, KeyRange.ALL, i % 2 == 0 ? Direction.FORWARD : Direction.REVERSE,
            Timestamp.MAX, null)) {
          while (cursor.next()) {
            int first = ByteBuffer.wrap(cursor.value()).getInt();
            String key = new String(cursor.key());
            assertTrue(cursor.next(), "the other half of " + key);
            assertEquals(first, ByteBuffer.wrap(cursor.value()).getInt(), key);
          }
        }
        for (int w = 0; w < WRITERS; w++) {
          byte[] a = engine.get(0, key(w, i, 'a'), Timestamp.MAX);
          byte[] b = engine.get(0, key(w, i, 'b'), Timestamp.MAX);
          if (a != null) {
            assertTrue(b != null && ByteBuffer.wrap(b).getInt() >= ByteBuffer.wrap(a).getInt(), "b is read after a");
          }
        }
      }
      return null;
    };
  }
}
