package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.runtime.backup.Backup;
import nokv.spi.EngineBatch;
import nokv.spi.ForwardingVfs;
import nokv.spi.StorageEngine;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;
import nokv.testkit.LongRun;
import nokv.testkit.Seeds;
import nokv.testkit.StoredFiles;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;

/**
 * Goal: checkpoints, backups and restored stores hold what the original held, and the stores are independent. Method:
 * random writes, deletes, range deletes, flushes, compactions and collections; copies at random moments, compared key
 * by key and version by version; a power cut at every operation of a checkpoint.
 */
@Execution(ExecutionMode.CONCURRENT)
class CheckpointAndBackupTest {
  private static final int[] FAMILIES = {0, 1, 20};

  private SplittableRandom random = new SplittableRandom();
  private long version;

  /** Random operations on a store. No version at or above {@code kept} is dropped. */
  private void live(SingleThreadedNode node, int steps, long kept) {
    for (int i = 0; i < steps; i++) {
      node.engine.write(batch());
      int dice = random.nextInt(100);
      if (dice < 8) node.await(node.engine.flush());
      else if (dice < 10) node.await(node.engine.compact(KeyRange.ALL));
      else if (dice < 40) node.runTasks();
      else if (dice < 60) node.engine.retain(KeyRange.ALL, Math.max(0, Math.min(kept - 1, version - 40)));
    }
  }

  private EngineBatch batch() {
    var batch = new EngineBatch();
    batch.setVersion(version += random.nextInt(1, 4));
    for (int n = random.nextInt(1, 5); n > 0; n--) {
      int family = FAMILIES[random.nextInt(FAMILIES.length)];
      byte[] key = ("key" + random.nextInt(60)).getBytes();
      int dice = random.nextInt(20);
      if (dice < 3) batch.delete(family, key, EngineBatch.OF_BATCH, 0);
      else if (dice == 3) batch.deleteRange(family, KeyRange.prefix(key), EngineBatch.OF_BATCH);
      else
        batch.put(family, key, EngineBatch.OF_BATCH, version - 1, random.nextInt(20) == 0 ? 5 : 0,
            value(dice < 8 ? random.nextInt(200, 3000) : random.nextInt(100)));
    }
    return batch;
  }

  private byte[] value(int bytes) {
    byte[] value = new byte[bytes];
    random.nextBytes(value);
    return value;
  }

  /** Everything a reader at a timestamp sees, over all families. */
  private static List<String> seen(StorageEngine engine, long at) {
    var seen = new ArrayList<String>();
    for (int family : FAMILIES) {
      try (var cursor = engine.scan(family, KeyRange.ALL, Direction.FORWARD, at, null)) {
        while (cursor.next()) {
          seen.add(family + "/" + new String(cursor.key()) + "@" + cursor.version() + "<" + cursor.startTimestamp()
              + "!" + cursor.expiryMillis() + "=" + Arrays.hashCode(cursor.value()));
        }
      }
    }
    return seen;
  }

  private static SingleThreadedNode open(Vfs disk, String directory, long seed) {
    return new SingleThreadedNode(disk, directory, seed, Map.of("level0_compaction_trigger", "3", "compression",
        List.of("none", "lz4", "zstd")), false);
  }

  @ParameterizedTest
  @Seeds({1, 2, 3})
  void aCheckpointEqualsTheStoreAndIsIndependentOfIt(long seed) {
    random = new SplittableRandom(seed);
    var disk = MemVfs.strict(seed);
    String where = "seed " + seed;
    try (SingleThreadedNode node = open(disk, "db", seed)) {
      for (int round = 0; round < 4; round++) {
        live(node, 120, Long.MAX_VALUE);
        List<String> then = seen(node.engine, version);
        long at = version;
        node.await(node.engine.checkpoint("copies/" + round));
        live(node, 120, Long.MAX_VALUE);
        List<String> now = seen(node.engine, version);
        try (SingleThreadedNode copy = open(disk, "copies/" + round, seed + 1)) {
          assertEquals(then, seen(copy.engine, at), where);
          long before = version;
          live(copy, 60, Long.MAX_VALUE);
          copy.await(copy.engine.compact(KeyRange.ALL));
          version = before;
        }
        assertEquals(now, seen(node.engine, version), where);
        assertThrows(InvalidArgumentException.class, () -> node.await(node.engine.checkpoint("copies/0")));
      }
    }
    assertEquals(List.of(), EngineOpeningTest.problems(disk), where);
    assertEquals(List.of(), disk.openPaths(), where);
  }

  @Test
  void afterPowerLossACheckpointIsCompleteOrNoStore() {
    long operations = 0;
    for (long at = 0; at <= operations; at += LongRun.choose(3, 1)) {
      String where = "power lost at operation " + at + " of the checkpoint";
      random = new SplittableRandom(5);
      version = 0;
      var disk = MemVfs.strict(at);
      SingleThreadedNode node = open(disk, "db", 5);
      live(node, 80, Long.MAX_VALUE);
      List<String> seen = seen(node.engine, version);
      long before = disk.operations();
      if (at > 0) disk.cutPowerAt(before + at);
      try {
        node.await(node.engine.checkpoint("copy"));
        operations = disk.operations() - before;
      } catch (RuntimeException e) {
        if (!disk.poweredOff()) throw e;
      }
      try {
        node.close();
      } catch (RuntimeException e) {
        if (!disk.poweredOff()) throw e;
      }
      MemVfs after = at == 0 ? disk : disk.afterPowerLoss(0.5);
      try (SingleThreadedNode again = open(after, "db", 6)) {
        assertEquals(seen, seen(again.engine, version), where);
      }
      try (SingleThreadedNode copy = new SingleThreadedNode(after, "copy", 7, Map.of(), true)) {
        assertEquals(seen, seen(copy.engine, version), where);
      } catch (NoKVException e) {
        assertTrue(at > 0, where + ": " + e);
      }
    }
    assertTrue(operations > 10);
  }

  @ParameterizedTest
  @Seeds({1, 2, 3})
  void fullAndIncrementalBackupsRestoreTheBackedUpState(long seed) {
    random = new SplittableRandom(seed);
    var disk = MemVfs.plain();
    try (SingleThreadedNode node = open(disk, "db", seed)) {
      long from = 0;
      var chain = new ArrayList<String>();
      for (int round = 0; round < 5; round++) {
        live(node, 100, from == 0 ? Long.MAX_VALUE : from);
        String directory = "backups/" + round;
        Backup backup;
        long firstReadable = from == 0 ? version : from - 1;
        try (StorageEngine.Pin pin = node.engine.pin()) {
          live(node, 0, 0);
          backup = Backup.write(node.engine, pin, directory, from, bytes -> {});
        }
        assertEquals(from, backup.from());
        assertEquals(version + 1, Math.max(backup.to(), version + 1), "nothing of the future");
        from = backup.to();
        chain.add(directory);
        try (SingleThreadedNode restored = open(disk, "restored" + round, seed)) {
          for (String part : chain) restore(restored, part);
          for (long at : new long[] {version, firstReadable, (version + firstReadable) / 2}) {
            assertEquals(seen(node.engine, at), seen(restored.engine, at), "round " + round + " at " + at
                + ", seed " + seed);
          }
          long before = version;
          live(restored, 50, Long.MAX_VALUE);
          restored.await(restored.engine.compact(KeyRange.ALL));
          var grown = seen(restored.engine, version);
          restored.runTasks();
          assertEquals(grown, seen(restored.engine, version));
          version = before;
        }
        try (SingleThreadedNode again = open(disk, "again" + round, seed)) {
          for (String part : chain) restore(again, part);
        }
        try (SingleThreadedNode again = open(disk, "again" + round, seed)) {
          assertEquals(seen(node.engine, version), seen(again.engine, version), "round " + round + ", opened again, "
              + "seed " + seed);
          live(again, 1, Long.MAX_VALUE);
          assertThrows(InvalidArgumentException.class, () -> restore(again, chain.getFirst()), "it was written to");
        }
      }
    }
    assertEquals(List.of(), disk.openPaths());
  }

  @Test
  void incompleteDamagedOrMisorderedBackupsAreRefusedWhole() {
    var disk = MemVfs.plain();
    try (SingleThreadedNode node = open(disk, "db", 1); SingleThreadedNode restored = open(disk, "restored", 1)) {
      live(node, 50, Long.MAX_VALUE);
      Backup full;
      try (var pin = node.engine.pin()) {
        full = Backup.write(node.engine, pin, "full", 0, bytes -> {});
        assertThrows(InvalidArgumentException.class, () -> Backup.write(node.engine, pin, "full", 0, bytes -> {}),
            "not empty");
      }
      live(node, 50, full.to());
      try (var pin = node.engine.pin()) {
        Backup.write(node.engine, pin, "later", full.to(), bytes -> {});
      }
      assertThrows(InvalidArgumentException.class, () -> restore(restored, "later"), "the full one is missing");
      disk.createDirectories("nothing");
      assertThrows(InvalidArgumentException.class, () -> restore(restored, "nothing"));
      for (String file : disk.list("full")) {
        int last = StoredFiles.read(disk, "full/" + file).length - 1;
        for (double part : new double[] {0, 0.3, 0.6, 0.99}) {
          StoredFiles.flipBit(disk, "full/" + file, (long) (part * last));
          assertThrows(CorruptException.class, () -> restore(restored, "full"), file + " damaged at " + part);
          StoredFiles.flipBit(disk, "full/" + file, (long) (part * last));
        }
      }
      assertEquals(List.of(), seen(restored.engine, Timestamp.MAX));
      restore(restored, "full");
      assertThrows(InvalidArgumentException.class, () -> restore(restored, "full"), "twice");
      restore(restored, "later");
      assertEquals(seen(node.engine, version), seen(restored.engine, version));
    }
    assertEquals(List.of(), disk.openPaths());
  }

  /** Goal: the next attempt can use the name, and no space is lost. Method: fail at each new file. */
  @Test
  void aFailedCheckpointOrBackupLeavesNothing() {
    random = new SplittableRandom(7);
    int[] filesUntilFailure = {Integer.MAX_VALUE};
    var disk = new ForwardingVfs(MemVfs.strict(7)) {
      @Override
      public VfsFile open(String path, Mode mode) {
        if (mode == Mode.CREATE) failNow(path);
        return super.open(path, mode);
      }

      @Override
      public void link(String existing, String link) {
        failNow(link);
        super.link(existing, link);
      }

      private void failNow(String path) {
        if (path.startsWith("copy/") && filesUntilFailure[0]-- == 0) {
          throw new VfsException(VfsException.Cause.IO, "cannot create " + path, null);
        }
      }
    };
    try (SingleThreadedNode node = open(disk, "db", 7)) {
      live(node, 200, Long.MAX_VALUE);
      for (boolean backup : new boolean[] {false, true}) {
        int failures = 0;
        for (boolean done = false; !done;) {
          filesUntilFailure[0] = failures;
          try (var pin = node.engine.pin()) {
            if (backup) Backup.write(node.engine, pin, "copy", 0, bytes -> {});
            else node.await(node.engine.checkpoint("copy"));
            done = true;
          } catch (VfsException e) {
            failures++;
            assertEquals(List.of(), disk.exists("copy") ? disk.list("copy") : List.of(), e.getMessage());
          }
        }
        assertTrue(failures > 1, "failures: " + failures);
        VfsFiles.deleteTree(disk, "copy");
      }
    }
  }

  private static void restore(SingleThreadedNode node, String backup) {
    node.await(Backup.restore(node.engine, backup, bytes -> {}));
  }
}
