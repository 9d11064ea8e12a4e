package nokv.txn.local;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeMap;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.SnapshotTooOldException;
import nokv.api.WriteBatch;
import nokv.testkit.LongRun;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A full backup and its incremental ones have the state at every version in between. */
@Tag("extended")
final class RestoreAtVersionTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final int BACKUPS = 3;
  private static final int WRITES = 150;

  @TempDir
  private Path directory;

  /** Random writes, with deletions of everything. The state after each of them is known. */
  @Test
  void everyStateSinceTheFullBackupCanBeRestored() {
    var random = new SplittableRandom(7);
    var states = new TreeMap<Long, TreeMap<String, String>>();
    var backups = new ArrayList<Path>();
    try (KvStore store = NoKV.options().directory(directory.resolve("data")).set("engine.sync", "none")
        .set("txn.keep_versions", "1h").open()) {
      var state = new TreeMap<String, String>();
      long from = 0;
      for (int backup = 0; backup < BACKUPS; backup++) {
        for (int i = 0; i < WRITES; i++) states.put(write(store, random, state), new TreeMap<>(state));
        backups.add(directory.resolve("backup" + backup));
        from = store.backup(backups.getLast(), from, bytes -> {});
      }
    }
    long full = new ArrayList<>(states.keySet()).get(WRITES - 1);
    var versions = new ArrayList<>(states.tailMap(full).keySet());
    for (int i = 0; i < LongRun.choose(4, 10); i++) {
      long at = i == 0 ? full : i == 1 ? versions.getLast() : versions.get(random.nextInt(versions.size()));
      Path restored = directory.resolve("restored" + i);
      NoKV.restore(restored, backups, at);
      try (KvStore store = NoKV.open(restored)) {
        var content = new TreeMap<String, String>();
        store.stream(FAMILY, KeyRange.ALL)
            .forEach(entry -> content.put(new String(entry.key(), UTF_8), new String(entry.value(), UTF_8)));
        assertEquals(states.get(at), content, "at " + at);
        store.put("later".getBytes(UTF_8), new byte[0]);
      }
    }
    assertThrows(InvalidArgumentException.class,
        () -> NoKV.restore(directory.resolve("order"), List.of(backups.get(1), backups.get(0))));
    assertThrows(InvalidArgumentException.class,
        () -> NoKV.restore(directory.resolve("twice"), List.of(backups.get(0), backups.get(0))));
    assertThrows(InvalidArgumentException.class, () -> NoKV.restore(directory.resolve("none"), List.of()));
    assertThrows(InvalidArgumentException.class,
        () -> NoKV.restore(directory.resolve("early"), backups, states.firstKey()));
    assertThrows(InvalidArgumentException.class,
        () -> NoKV.restore(directory.resolve("late"), backups, states.lastKey() + 1));
    assertThrows(InvalidArgumentException.class,
        () -> NoKV.restore(directory.resolve("gap"), List.of(backups.get(0), backups.get(2)), states.lastKey()));
  }

  @Test
  void aChainCanBeginWithAStoreThatWasNeverWrittenTo() {
    List<Path> backups = List.of(directory.resolve("empty"), directory.resolve("later"));
    long first;
    try (KvStore store = NoKV.open(directory.resolve("data"))) {
      long next = store.backup(backups.getFirst(), 0, bytes -> {});
      first = store.put(new byte[] {1}, new byte[0]);
      store.put(new byte[] {2}, new byte[0]);
      store.backup(backups.getLast(), next, bytes -> {});
    }
    NoKV.restore(directory.resolve("restored"), backups);
    try (KvStore store = NoKV.open(directory.resolve("restored"))) {
      assertEquals(2, store.stream(FAMILY, KeyRange.ALL).count());
    }
    // The second one is a full backup, which may lack overwritten versions.
    assertThrows(InvalidArgumentException.class, () -> NoKV.restore(directory.resolve("between"), backups, first));
  }

  /** Its later writes would follow those that the restore has undone. */
  @Test
  void aRestoredStoreDoesNotContinueABackupThatEndsLater() {
    Path data = directory.resolve("data");
    Path full = directory.resolve("full");
    Path later = directory.resolve("later");
    long mistake;
    long end;
    try (KvStore store = NoKV.options().directory(data).set("txn.keep_versions", "1h").open()) {
      store.put(new byte[] {1}, new byte[0]);
      long next = store.backup(full, 0, bytes -> {});
      mistake = store.put(new byte[] {2}, new byte[0]);
      store.deleteRange(FAMILY, KeyRange.ALL);
      end = store.backup(later, next, bytes -> {});
    }
    Path repaired = directory.resolve("repaired");
    NoKV.restore(repaired, List.of(full, later), mistake);
    for (int i = 0; i < 2; i++) {
      try (KvStore store = NoKV.options().directory(repaired).set("txn.keep_versions", "1h").open()) {
        store.put(new byte[] {3}, new byte[0]);
        assertThrows(SnapshotTooOldException.class, () -> store.backup(directory.resolve("next"), end, bytes -> {}));
        assertThrows(SnapshotTooOldException.class, () -> store.changes(FAMILY, KeyRange.ALL, end - 1));
        long next = store.backup(directory.resolve("full" + i), 0, bytes -> {});
        store.put(new byte[] {4}, new byte[0]);
        store.backup(directory.resolve("later" + i), next, bytes -> {});
      }
    }
  }

  @Test
  void aDamagedIncrementalBackupIsFoundBeforeTheFullOneIsRestored() throws IOException {
    Path full = directory.resolve("full");
    Path later = directory.resolve("later");
    try (KvStore store = NoKV.options().directory(directory.resolve("data")).set("txn.keep_versions", "1h").open()) {
      store.put(new byte[] {1}, new byte[0]);
      long next = store.backup(full, 0, bytes -> {});
      store.put(new byte[] {2}, new byte[0]);
      store.backup(later, next, bytes -> {});
    }
    Path table = later.resolve("000001.sst");
    byte[] intact = Files.readAllBytes(table);
    byte[] damaged = intact.clone();
    damaged[damaged.length / 4] ^= 1;
    Files.write(table, damaged);
    Path restored = directory.resolve("restored");
    assertThrows(CorruptException.class, () -> NoKV.restore(restored, List.of(full, later)));
    Files.write(table, intact);
    NoKV.restore(restored, List.of(full, later));
    try (KvStore store = NoKV.open(restored)) {
      assertEquals(2, store.count(FAMILY, KeyRange.ALL));
    }
  }

  @Test
  void anIncrementalBackupLacksTheKeysThatAnEarlierRangeDeleteHadRemoved() throws IOException {
    try (KvStore store = NoKV.options().directory(directory.resolve("data")).set("txn.keep_versions", "1h").open()) {
      store.put(new byte[] {1}, new byte[0]);
      store.deleteRange(FAMILY, KeyRange.ALL);
      long next = store.backup(directory.resolve("full"), 0, bytes -> {});
      store.deleteRange(FAMILY, KeyRange.ALL);
      store.backup(directory.resolve("later"), next, bytes -> {});
    }
    try (var files = Files.list(directory.resolve("later"))) {
      assertEquals(List.of("BACKUP"), files.map(file -> file.getFileName().toString()).toList());
    }
  }

  private static long write(KvStore store, SplittableRandom random, TreeMap<String, String> state) {
    var batch = new WriteBatch();
    if (random.nextInt(40) == 0) {
      batch.deleteRange(FAMILY, KeyRange.ALL);
      state.clear();
    }
    for (int i = random.nextInt(1, 4); i > 0; i--) {
      String key = "k" + random.nextInt(60);
      String value = "v" + random.nextInt();
      if (random.nextInt(4) == 0) {
        batch.delete(FAMILY, key.getBytes(UTF_8));
        state.remove(key);
      } else {
        batch.put(FAMILY, key.getBytes(UTF_8), value.getBytes(UTF_8));
        state.put(key, value);
      }
    }
    return store.write(batch);
  }
}
