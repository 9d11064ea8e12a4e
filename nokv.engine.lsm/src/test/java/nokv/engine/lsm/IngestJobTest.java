package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.IntSummaryStatistics;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import nokv.api.CorruptException;
import nokv.api.DiskFullException;
import nokv.api.KeyRange;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.StorageEngine;
import nokv.testkit.Seeds;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;

/**
 * Goal: ingested versions are all present as if they had been written, or none is, despite concurrent writes; erased
 * ones are gone. Method: comparison with a store that received the same versions as writes.
 */
@Tag("extended")
class IngestJobTest {
  private static final int[] FAMILIES = {0, 1, 20};
  private static final KeyRange BEFORE = new KeyRange(new byte[0], "m".getBytes());
  private static final KeyRange TAKEN = KeyRange.prefix("m".getBytes());
  private static final KeyRange BEHIND = KeyRange.from("n".getBytes());

  private SplittableRandom random = new SplittableRandom();
  private long version = 1000;

  /** Versions of keys that begin with m, in internal key order. */
  private List<EngineBatch.Entry> versions(int keys) {
    var versions = new ArrayList<EngineBatch.Entry>();
    for (int family : FAMILIES) {
      for (int i = 0; i < keys; i++) {
        byte[] key = "m%05d".formatted(i).getBytes();
        for (long at = random.nextLong(500, 900); at > 0; at -= random.nextLong(1, 600)) {
          boolean delete = random.nextInt(6) == 0;
          byte[] value = new byte[delete
              ? 0
              : random.nextInt(10) == 0
                  ? random.nextInt(200, 3000)
                  : random.nextInt(60)];
          random.nextBytes(value);
          versions.add(new EngineBatch.Entry(family, key, at, delete ? Kind.DELETE : Kind.PUT, at - 1, !delete
              && random.nextInt(20) == 0 ? 7 : 0, value));
        }
      }
    }
    return versions;
  }

  private void writeBeside(StorageEngine engine, int batches) {
    for (int i = 0; i < batches; i++) {
      byte[] key = ((random.nextBoolean() ? "a" : "z") + random.nextInt(50)).getBytes();
      engine.writeAsync(new EngineBatch().put(FAMILIES[random.nextInt(FAMILIES.length)], key, ++version, 0, 0,
          new byte[random.nextInt(300)]));
    }
  }

  /** Concurrent writes while the engine reads the input. */
  private Iterator<EngineBatch.Entry> busy(StorageEngine engine, List<EngineBatch.Entry> versions) {
    Iterator<EngineBatch.Entry> all = versions.iterator();
    return new Iterator<>() {
      @Override
      public boolean hasNext() {
        return all.hasNext();
      }

      @Override
      public EngineBatch.Entry next() {
        if (random.nextInt(30) == 0) writeBeside(engine, 1);
        return all.next();
      }
    };
  }

  private static List<String> held(StorageEngine engine, KeyRange range) {
    var held = new ArrayList<String>();
    for (int family : FAMILIES) {
      try (var cursor = engine.versions(family, range, null)) {
        while (cursor.next()) {
          held.add(family + "/" + new String(cursor.key()) + "@" + cursor.version() + cursor.kind() + "<"
              + cursor.startTimestamp() + "!" + cursor.expiryMillis() + "=" + Arrays.hashCode(cursor.value()));
        }
      }
    }
    return held;
  }

  private static SingleThreadedNode open(MemVfs disk, String directory, long seed) {
    return new SingleThreadedNode(disk, directory, seed, Map.of("level0_compaction_trigger", "3", "memtables", "40"),
        false);
  }

  private static void write(SingleThreadedNode node, List<EngineBatch.Entry> versions) {
    for (EngineBatch.Entry entry : versions) node.write(new EngineBatch().setOutOfOrder().add(entry));
  }

  /** A store that gives its regions away under load erases one range after the other, several at a time. */
  @ParameterizedTest
  @Seeds({1, 2, 3})
  void level0StaysSmallDuringAStreamOfErases(long seed) {
    random = new SplittableRandom(seed);
    try (SingleThreadedNode node = open(MemVfs.strict(seed), "db", seed)) {
      var tables = new IntSummaryStatistics();
      var streams = new ArrayList<CompletableFuture<Void>>();
      for (int stream = 0; stream < 4; stream++) {
        CompletableFuture<Void> erased = CompletableFuture.completedFuture(null);
        for (int range = stream; range < 200; range += 4) {
          KeyRange next = KeyRange.prefix("m%03d".formatted(range).getBytes());
          erased = erased.thenCompose(before -> {
            tables.accept((Integer) node.environment.metrics().getGauges().get("lsm.level0_tables").getValue());
            var batch = new EngineBatch().put(0, "a".getBytes(), ++version, 0, 0, new byte[1]);
            return node.engine.writeAsync(batch.put(0, "z".getBytes(), version, 0, 0, new byte[1]));
          }).thenCompose(written -> node.engine.erase(0, next));
        }
        streams.add(erased);
      }
      streams.forEach(node::await);
      assertEquals(200, tables.getCount());
      assertTrue(tables.getMax() <= 8, tables.getMax() + " tables at level 0, seed " + seed);
    }
  }

  /** A new store receives one region after the other, and each adds to level 0. */
  @Test
  void anIngestWaitsOnlyWhileCompactionsLagAndAtMostFiveSeconds() {
    try (SingleThreadedNode node = open(MemVfs.strict(1), "db", 1)) {
      node.write(new EngineBatch().put(0, "a".getBytes(), ++version, 0, 0, new byte[1])
          .put(0, "z".getBytes(), version, 0, 0, new byte[1]));
      node.await(node.engine.compact(KeyRange.ALL));
      var many = new CompletableFuture<?>[60];
      Arrays.setAll(many, i -> ingestKey(node, i));
      // Begins before any compaction, which has the lower priority here.
      var late = CompletableFuture.allOf(many).thenCompose(all -> ingestKey(node, 60));
      node.runTasks();
      assertEquals(60, held(node.engine, TAKEN).size());
      node.advance(Duration.ofSeconds(5));
      node.await(late);
      node.await(ingestKey(node, 61));
      assertEquals(62, held(node.engine, TAKEN).size());
    }
  }

  private static CompletableFuture<Void> ingestKey(SingleThreadedNode node, int number) {
    var entry = new EngineBatch.Entry(0, "m%03d".formatted(number).getBytes(), 5, Kind.PUT, 4, 0, new byte[1]);
    return node.engine.ingest(List.of(entry).iterator()).toCompletableFuture();
  }

  @ParameterizedTest
  @Seeds({1, 2, 3, 4, 5})
  void ingestedVersionsActLikeWritesAndErasedOnesAreGone(long seed) {
    random = new SplittableRandom(seed);
    var disk = MemVfs.strict(seed);
    List<String> expected = List.of();
    try (SingleThreadedNode node = open(disk, "db", seed)) {
      writeBeside(node.engine, 200);
      node.runTasks();
      for (int time = 0; time < 4; time++) {
        String where = "time " + time + ", seed " + seed;
        List<EngineBatch.Entry> versions = versions(300);
        try (SingleThreadedNode written = open(disk, "written" + time, seed)) {
          write(written, versions);
          expected = held(written.engine, TAKEN);
        }
        node.await(node.engine.ingest(busy(node.engine, versions)));
        assertEquals(expected, held(node.engine, TAKEN), where);
        writeBeside(node.engine, 200);
        node.runTasks();
        if (random.nextBoolean()) node.await(node.engine.compact(KeyRange.ALL));
        assertEquals(expected, held(node.engine, TAKEN), where);
        if (time == 3) break;
        writeBeside(node.engine, 50);
        node.runTasks();
        var others = List.of(held(node.engine, BEFORE), held(node.engine, BEHIND));
        for (int family : FAMILIES) node.await(node.engine.erase(family, TAKEN));
        assertEquals(List.of(), held(node.engine, TAKEN), where);
        assertEquals(others, List.of(held(node.engine, BEFORE), held(node.engine, BEHIND)), where);
      }
    }
    try (SingleThreadedNode again = open(disk.afterPowerLoss(0), "db", seed)) {
      assertEquals(expected, held(again.engine, TAKEN), "seed " + seed);
    }
    assertEquals(List.of(), EngineOpeningTest.problems(disk));
    assertEquals(List.of(), disk.openPaths());
  }

  @Test
  void newKeysAreIngestedWithoutCompaction() {
    var disk = MemVfs.plain();
    try (SingleThreadedNode node = open(disk, "db", 1)) {
      writeBeside(node.engine, 100);
      node.runTasks();
      List<EngineBatch.Entry> versions = versions(2000);
      node.await(node.engine.ingest(versions.iterator()));
      assertEquals(0, node.environment.metrics().counter("compaction.bytes_written").getCount());
      var levels = (List<?>) ((Map<?, ?>) node.engine.stats().get("lsm")).get("levels");
      assertEquals((long) versions.size(), ((Map<?, ?>) levels.getLast()).get("entries"));
    }
  }

  @Test
  void aFailedIngestLeavesNothingAndCanBeRetried() {
    var disk = MemVfs.plain();
    try (SingleThreadedNode node = open(disk, "db", 1)) {
      List<EngineBatch.Entry> versions = versions(1000);
      Iterator<EngineBatch.Entry> broken = new Iterator<>() {
        private int given;

        @Override
        public boolean hasNext() {
          if (given == 3000) throw new CorruptException("a chunk is damaged");
          return true;
        }

        @Override
        public EngineBatch.Entry next() {
          return versions.get(given++);
        }
      };
      assertThrows(CorruptException.class, () -> node.await(node.engine.ingest(broken)));
      long much = 1L << 40;
      disk.capacity(much);
      disk.capacity(much - disk.freeBytes("db") + (100 << 10));
      assertThrows(DiskFullException.class, () -> node.await(node.engine.ingest(versions.iterator())));
      assertEquals(List.of(), held(node.engine, TAKEN));
      disk.capacity(much);
      node.await(node.engine.ingest(versions.iterator()));
      assertEquals(versions.size(), held(node.engine, TAKEN).size());
    }
    assertEquals(List.of(), EngineOpeningTest.problems(disk));
    assertEquals(List.of(), disk.openPaths());
  }

  @Test
  void anIngestIsAtomicUnderPowerLoss() {
    long operations = 1;
    int none = 0;
    for (long at = 1; at <= operations; at++) {
      random = new SplittableRandom(9);
      var disk = MemVfs.strict(at);
      SingleThreadedNode node = open(disk, "db", 9);
      List<EngineBatch.Entry> versions = versions(60);
      long before = disk.operations();
      if (at > 1) disk.cutPowerAt(before + at);
      boolean done = false;
      try {
        node.await(node.engine.ingest(versions.iterator()));
        done = true;
        if (at == 1) operations = disk.operations() - before;
        node.close();
      } catch (RuntimeException e) {
        if (!disk.poweredOff()) throw e;
      }
      try (SingleThreadedNode again = open(disk.afterPowerLoss(0.5), "db", 10)) {
        int found = held(again.engine, TAKEN).size();
        assertTrue(found == versions.size() || !done && found == 0, "power lost at operation " + at + ": " + found
            + " of " + versions.size());
        if (found == 0) none++;
      }
    }
    assertTrue(none > 5);
  }
}
