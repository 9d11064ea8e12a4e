package nokv.engine.lsm.repair;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.engine.lsm.BatchThatDeletesItsValueTest;
import nokv.engine.lsm.EngineOpeningTest;
import nokv.engine.lsm.SingleThreadedNode;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.engine.lsm.manifest.Manifest;
import nokv.engine.lsm.table.TableSalvage;
import nokv.engine.lsm.wal.WalSalvage;
import nokv.spi.EngineBatch;
import nokv.spi.Options;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import nokv.testkit.LongRun;
import nokv.testkit.StoredFiles;
import nokv.vfs.MemVfs;
import nokv.vlog.VlogProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: after the loss of or damage to any file, a repair yields a store that opens, has all intact data, and contains
 * nothing that was never written. Method: one store, each kind of damage in turn, its content compared with its
 * history.
 */
@Tag("extended")
class StoreRepairTest {
  private static final int WRITES = 400;
  private static final int FLUSHED = 340;

  /** The store's content after each write. */
  private final List<Set<String>> history = new ArrayList<>();
  private @org.jspecify.annotations.Nullable MemVfs filled;
  private long filledSeed;

  /** A store with tables at several levels, separate values, and the last writes only in the log. */
  private MemVfs filled(long seed) {
    if (filled == null || seed != filledSeed) filled = fill(seed);
    filledSeed = seed;
    return filled.afterProcessCrash();
  }

  private MemVfs fill(long seed) {
    var random = new SplittableRandom(seed);
    var disk = MemVfs.strict(seed);
    history.clear();
    history.add(Set.of());
    try (SingleThreadedNode node = open(disk)) {
      for (int i = 1; i <= WRITES; i++) {
        var batch = new EngineBatch();
        batch.setVersion(i);
        byte[] key = ("key" + random.nextInt(80)).getBytes();
        if (random.nextInt(5) == 0) batch.delete(0, key, EngineBatch.OF_BATCH, 0);
        else if (random.nextInt(30) == 0) batch.deleteRange(0, KeyRange.prefix(key), EngineBatch.OF_BATCH);
        else
          batch.put(0, key, EngineBatch.OF_BATCH, 0, 0, new byte[random.nextInt(4) == 0
              ? random.nextInt(300, 3000)
              : random.nextInt(120)]);
        node.engine.write(batch);
        if (i % 20 == 0) node.engine.retain(KeyRange.ALL, i - 10);
        if (i < FLUSHED && i % 25 == 0 || i == FLUSHED) node.await(node.engine.flush());
        if (i == 200) node.await(node.engine.compact(KeyRange.ALL));
        node.runTasks();
        history.add(seen(node));
      }
      node.await(node.engine.putMetadata("name", "value".getBytes()));
      node.runTasks();
    }
    return disk;
  }

  private static SingleThreadedNode open(Vfs disk) {
    return new SingleThreadedNode(disk, 1,
        Map.of("level0_compaction_trigger", "5", "table_size", "4KiB", "wal_segment_size",
            "16KiB", "manifest_size", "1MiB"));
  }

  private static Set<String> seen(SingleThreadedNode node) {
    var seen = new HashSet<String>();
    try (var cursor = node.engine.scan(0, KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
      while (cursor.next()) {
        try {
          seen.add(new String(cursor.key()) + "@" + cursor.version() + "=" + Arrays.hashCode(cursor.value()));
        } catch (CorruptException e) {
          throw new AssertionError("a value is not there any more", e);
        }
      }
    }
    return seen;
  }

  /** Without versions: a recovered value has the version of its table. */
  private static Set<String> values(List<Set<String>> seen) {
    var values = new HashSet<String>();
    for (Set<String> at : seen) for (String entry : at) values.add(entry.replaceAll("@\\d+", ""));
    return values;
  }

  private static Map<String, Object> repair(Vfs disk) {
    var vlog = new VlogProvider();
    try (SingleThreadedNode elsewhere = new SingleThreadedNode(MemVfs.plain(), 1, Map.of())) {
      var options = Options.parse("vlog", vlog.options(), Map.of("segment_size", "64KiB"));
      long[] told = {0, 0};
      var result = StoreRepair.run(new StoreDirectory(disk, "db"), vlog,
          files -> vlog.open(elsewhere.environment, options, files.vfs(), "db", true), (bytes, total) -> {
            assertTrue(bytes >= told[0] && (total == 0 || bytes <= total),
                bytes + " of " + total + " after " + told[0]);
            told[0] = bytes;
            told[1] = total;
          });
      assertEquals(told[1], told[0], "of all that was to be read");
      return result;
    }
  }

  private static String manifest(Vfs disk) {
    return "db/" + disk.list("db").stream().filter(name -> name.startsWith("MANIFEST-")).findFirst().orElseThrow();
  }

  private void sameAsBefore(MemVfs disk, String where) {
    try (SingleThreadedNode node = open(disk)) {
      assertEquals(history.getLast(), seen(node), where);
      for (int i = 1; i <= 60; i++) {
        var batch = new EngineBatch();
        batch.setVersion(WRITES + i);
        node.engine.write(batch.put(0, ("new" + i).getBytes(), EngineBatch.OF_BATCH, 0, 0, new byte[100]));
      }
      node.await(node.engine.compact(KeyRange.ALL));
      assertEquals(history.getLast().size() + 60, seen(node).size(), where + ", after compaction");
    }
    assertEquals(List.of(), EngineOpeningTest.problems(disk), where);
    assertEquals(List.of(), disk.openPaths(), where);
  }

  @Test
  void anIntactStoreIsUnchanged() {
    MemVfs disk = filled(1);
    Map<String, Object> result = repair(disk);
    assertEquals(List.of(), result.get("lost"));
    assertEquals(true, result.get("ok"));
    sameAsBefore(disk, "sound");
  }

  @ParameterizedTest
  @ValueSource(strings = {"always", "none"})
  void aValueThatItsOwnBatchDeletesIsNoLoss(String sync) {
    MemVfs disk = BatchThatDeletesItsValueTest.closedStore(sync);
    assertEquals(List.of(), repair(disk).get("lost"));
    BatchThatDeletesItsValueTest.assertOpensWhole(disk);
  }

  @ParameterizedTest
  @ValueSource(strings = {"CURRENT missing", "CURRENT damaged", "manifest missing",
      "manifest damaged", "both missing"})
  void aLostManifestIsRebuiltFromTablesAndLogAndNothingIsMissing(String damage) {
    for (long seed = 1; seed <= LongRun.choose(1, 3); seed++) {
      MemVfs disk = filled(seed);
      String where = damage + ", seed " + seed;
      String manifest = manifest(disk);
      if (damage.equals("CURRENT missing") || damage.equals("both missing")) disk.delete("db/CURRENT");
      if (damage.equals("CURRENT damaged")) StoredFiles.flipBit(disk, "db/CURRENT", 20);
      if (damage.equals("manifest missing") || damage.equals("both missing")) disk.delete(manifest);
      if (damage.equals("manifest damaged")) StoredFiles.flipBit(disk, manifest, 30);
      assertThrows(CorruptException.class, () -> open(disk), where);
      Map<String, Object> result = repair(disk);
      assertTrue(result.get("manifest").toString().contains("rebuilt"), where);
      sameAsBefore(disk, where);
      try (SingleThreadedNode node = open(disk)) {
        if (damage.startsWith("CURRENT")) assertEquals("value", new String(node.engine.metadata("name")), where);
      }
    }
  }

  @Test
  void aDeletedValueIsNoLossAlthoughTheLogStillNamesIt() {
    var disk = MemVfs.strict(1);
    try (SingleThreadedNode node = open(disk)) {
      node.engine.write(new EngineBatch().put(0, "kept".getBytes(), 1, 0, 0, new byte[1]));
      node.engine.write(new EngineBatch().put(0, "large".getBytes(), 2, 0, 0, new byte[5000]));
      node.engine.write(new EngineBatch().delete(0, "large".getBytes(), 3, 0));
      node.engine.retain(KeyRange.ALL, 4);
      node.await(node.engine.flush());
      node.await(node.engine.compact(KeyRange.ALL));
    }
    open(disk).close();
    disk.delete("db/CURRENT");
    assertEquals(List.of(), repair(disk).get("lost"));
    try (SingleThreadedNode node = open(disk)) {
      assertEquals(1, seen(node).size());
    }
  }

  @Test
  void aDamagedTableIsMovedToLost() {
    int tables = filled(1).list("db/sst").size();
    assertTrue(tables > 1);
    for (int i = 0; i < tables; i++) {
      MemVfs disk = filled(1);
      String path = "db/sst/" + disk.list("db/sst").get(i);
      StoredFiles.flipBit(disk, path, StoredFiles.read(disk, path).length / 2);
      Map<String, Object> result = repair(disk);
      assertEquals(false, result.get("ok"), path);
      assertEquals(1, ((List<?>) result.get("lost")).size(), path);
      assertTrue(disk.exists("db/lost/" + path.substring("db/sst/".length())), path);
      try (SingleThreadedNode node = open(disk)) {
        assertTrue(values(history).containsAll(values(List.of(seen(node)))), path + ": something that never was");
      }
      assertEquals(List.of(), EngineOpeningTest.problems(disk), path);
    }
  }

  @Test
  void entriesWithLostValuesAreSkippedAndCounted() {
    for (String segment : filled(2).list("db/vlog/bucket-000")) {
      MemVfs disk = filled(2);
      disk.delete("db/vlog/bucket-000/" + segment);
      Map<String, Object> result = repair(disk);
      assertFalse((boolean) result.get("ok"), segment);
      try (SingleThreadedNode node = open(disk)) {
        assertTrue(values(history).containsAll(values(List.of(seen(node)))), segment);
      }
      assertEquals(List.of(), EngineOpeningTest.problems(disk), segment);
    }
  }

  /** An encrypted file that has lost its key reads as an empty one, too. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void noEmptiedFileLosesDataInSilence(boolean withManifest) {
    for (String path : files(filled(1), "db").keySet()) {
      MemVfs disk = filled(1);
      StoredFiles.replace(disk, path, new byte[0]);
      if (!withManifest) disk.delete("db/CURRENT");
      assertLossIsReported(disk, path);
    }
  }

  private void assertLossIsReported(MemVfs disk, String where) {
    Map<String, Object> result = repair(disk);
    try (SingleThreadedNode node = open(disk)) {
      assertTrue(seen(node).equals(history.getLast()) || result.get("ok").equals(false), where + ": " + result);
    }
    assertEquals(List.of(), EngineOpeningTest.problems(disk), where);
  }

  @Test
  void aTableThatWasReplacedByAnotherIsMissing() {
    List<String> names = filled(1).list("db/sst");
    for (int i = 0; i < names.size(); i++) {
      MemVfs disk = filled(1);
      String path = "db/sst/" + names.get(i);
      StoredFiles.replace(disk, path, StoredFiles.read(disk, "db/sst/" + names.get((i + 1) % names.size())));
      assertTrue(repair(disk).get("missing").toString().contains(path), path);
      assertEquals(List.of(), EngineOpeningTest.problems(disk), path);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aTableThatEndsAfterAWholeBlockIsNotComplete(boolean withManifest) {
    MemVfs disk = ofOneTable();
    String path = "db/sst/" + disk.list("db/sst").getFirst();
    byte[] bytes = StoredFiles.read(disk, path);
    for (int end = 3000;; end++) {
      StoredFiles.replace(disk, path, Arrays.copyOf(bytes, end));
      try (var salvage = new TableSalvage(disk.open(path, Vfs.Mode.READ))) {
        if (salvage.seekToFirst()) break;
      }
    }
    if (!withManifest) disk.delete("db/CURRENT");
    Map<String, Object> result = repair(disk);
    assertEquals(false, result.get("ok"));
    assertEquals(1, ((List<?>) result.get("missing")).size(), result::toString);
  }

  @Test
  void aDamagedLogIsTruncatedToAPrefixOfTheWrites() {
    MemVfs whole = filled(3);
    for (String name : whole.list("db/wal")) {
      for (int part = 0; part < 8; part++) {
        MemVfs disk = filled(3);
        String path = "db/wal/" + name;
        StoredFiles.flipBit(disk, path, part * StoredFiles.read(disk, path).length / 16);
        String where = path + " at part " + part;
        try {
          open(disk).close();
          continue; // A spare segment, or one after those needed.
        } catch (NoKVException damaged) {
          // Headers can be derived from their neighbours.
          assertEquals(part == 0, repair(disk).get("ok"), where);
        }
        try (SingleThreadedNode node = open(disk)) {
          Set<String> seen = seen(node);
          assertTrue(history.subList(FLUSHED, WRITES + 1).contains(seen), where);
          node.engine.write(new EngineBatch().put(0, "after".getBytes(), WRITES + 1, 0, 0, new byte[10]));
        }
        try (SingleThreadedNode node = open(disk)) {
          assertEquals(10, node.engine.get(0, "after".getBytes(), Timestamp.MAX).length, where);
        }
      }
    }
  }

  @Test
  void anInterruptedRepairCanBeRepeated() {
    long operations = 0;
    for (long at = 0; at <= operations; at++) {
      MemVfs disk = filled(4);
      disk.delete("db/CURRENT");
      String table = "db/sst/" + disk.list("db/sst").getFirst();
      StoredFiles.flipBit(disk, table, StoredFiles.read(disk, table).length / 3);
      long before = disk.operations();
      if (at > 0) disk.cutPowerAt(before + at);
      try {
        repair(disk);
        operations = disk.operations() - before;
      } catch (NoKVException e) {
        if (!disk.poweredOff()) throw e;
      }
      MemVfs after = at == 0 ? disk : disk.afterPowerLoss(0.5);
      boolean interrupted = after.exists("db/UNFINISHED-repair");
      Object ok = repair(after).get("ok");
      if (interrupted) assertEquals(false, ok, "power lost at operation " + at);
      try (SingleThreadedNode node = open(after)) {
        assertTrue(values(history).containsAll(values(List.of(seen(node)))), "power lost at operation " + at);
      }
    }
    assertTrue(operations > 5);
  }

  @Test
  void aMissingTableIsReportedAlsoWithoutCurrent() {
    MemVfs disk = filled(4);
    disk.delete("db/CURRENT");
    disk.delete("db/sst/" + disk.list("db/sst").getFirst());
    var result = repair(disk);
    assertEquals(false, result.get("ok"));
    assertTrue(result.containsKey("manifest_note"));
  }

  @Test
  void aRepeatedRepairKeepsAsMuchAsAnUninterruptedOne() {
    Set<String> expected = null;
    long operations = 0;
    for (long at = 0; at <= operations; at++) {
      MemVfs disk = filled(3);
      disk.rename("db/sst/" + disk.list("db/sst").getFirst(), "db/sst/000900.sst");
      disk.syncDirectory("db/sst");
      long segment = Manifest.read(disk, "db", Long.MAX_VALUE).walSegment();
      StoredFiles.flipBit(disk, WalSalvage.path("db", segment), 3000);
      long before = disk.operations();
      if (at > 0) disk.cutPowerAt(before + at);
      try {
        repair(disk);
        if (at == 0) operations = disk.operations() - before;
      } catch (NoKVException e) {
        if (!disk.poweredOff()) throw e;
      }
      MemVfs after = disk.afterPowerLoss(1);
      repair(after);
      try (SingleThreadedNode node = open(after)) {
        if (expected == null) expected = seen(node);
        assertEquals(expected, seen(node), "power lost at operation " + at);
      }
    }
    assertTrue(history.subList(FLUSHED + 1, WRITES).contains(expected), "the log is cut in its middle");
  }

  private static Map<String, ByteBuffer> files(Vfs disk, String directory) {
    var files = new TreeMap<String, ByteBuffer>();
    for (String name : disk.list(directory)) {
      String path = directory + "/" + name;
      if (name.matches("wal|sst|vlog|lost|replaced|bucket-.*")) files.putAll(files(disk, path));
      else files.put(path, ByteBuffer.wrap(StoredFiles.read(disk, path)));
    }
    return files;
  }

  @Test
  void aStoreThatAPluginHasEncryptedIsRefusedAndUnchanged() {
    MemVfs disk = filled(1);
    files(disk, "db").forEach((path, content) -> {
      byte[] bytes = content.array();
      for (int i = 0; i < bytes.length; i++) bytes[i] = (byte) (bytes[i] ^ (0x55 + i));
      StoredFiles.replace(disk, path, bytes);
    });
    var before = files(disk, "db");
    assertTrue(assertThrows(CorruptException.class, () -> open(disk)).getMessage().contains("plugins.vfs"));
    assertTrue(assertThrows(CorruptException.class, () -> repair(disk)).getMessage().contains("plugins.vfs"));
    assertEquals(before, files(disk, "db"));
  }

  @Test
  void everyFileThatARepairChangesIsKeptAsItWas() {
    for (String path : files(filled(1), "db").keySet()) {
      MemVfs disk = filled(1);
      int size = StoredFiles.read(disk, path).length;
      if (size < 100) continue;
      // The header, which is rewritten in place, and a record.
      for (int at : new int[] {1, 90}) StoredFiles.flipBit(disk, path, at);
      var before = files(disk, "db");
      repair(disk);
      var after = files(disk, "db").values();
      before.forEach((file, content) -> assertTrue(after.contains(content), file + " after damage to " + path));
    }
  }

  /** 4,000 entries in blocks of 4 KiB. */
  private static MemVfs ofOneTable() {
    var disk = MemVfs.plain();
    try (SingleThreadedNode node = new SingleThreadedNode(disk, 1,
        Map.of("memtable_size", "1MiB", "table_size", "4MiB"))) {
      for (int i = 0; i < 4000; i++) {
        node.write(new EngineBatch().put(0, "key%05d".formatted(i).getBytes(), i + 1, 0, 0, new byte[100]));
      }
      node.await(node.engine.flush());
    }
    assertEquals(1, disk.list("db/sst").size());
    return disk;
  }

  @Test
  void aFlippedBitCostsAtMostOneBlock() {
    MemVfs whole = ofOneTable();
    String path = "db/sst/" + whole.list("db/sst").getFirst();
    long size = StoredFiles.read(whole, path).length;
    var random = new SplittableRandom(5);
    for (int i = 0; i < 40; i += LongRun.choose(3, 1)) {
      // The header, a random place, and the end of the file after the data blocks.
      long at = i < 8 ? i * 2L : i < 24 ? random.nextLong(size) : size - 1 - random.nextLong(i < 32 ? 64 : 4000);
      MemVfs disk = whole.afterProcessCrash();
      StoredFiles.flipBit(disk, path, at);
      Map<String, Object> result = repair(disk);
      assertEquals(List.of(), EngineOpeningTest.problems(disk), "flipped " + at + " of " + size);
      try (SingleThreadedNode node = open(disk)) {
        int left = seen(node).size();
        assertTrue(left >= 3950, "flipped " + at + " of " + size + ": " + left + " entries are left, " + result);
        assertEquals(left < 4000, !((List<?>) result.get("missing")).isEmpty(), "flipped " + at + ": " + left
            + ", " + result);
      }
    }
  }

  /** Stores of releases without sync marks. */
  @Test
  void withoutAWatermarkATruncatedManifestIsDetectedByMissingFiles() {
    for (long seed = 1; seed <= 3; seed++) {
      MemVfs disk = filled(seed);
      disk.delete("db/SYNCED-LOG");
      disk.delete("db/SYNCED-MANIFEST");
      // Only the first record, before any flush.
      try (VfsFile file = disk.open(manifest(disk), Vfs.Mode.READ_WRITE)) {
        var length = MemorySegment.ofArray(new byte[4]);
        file.read(24, length);
        file.truncate(32 + length.get(java.lang.foreign.ValueLayout.JAVA_INT_UNALIGNED, 0));
      }
      assertThrows(CorruptException.class, () -> open(disk), "seed " + seed);
      assertTrue(repair(disk).get("manifest").toString().contains("rebuilt"), "seed " + seed);
      sameAsBefore(disk, "seed " + seed);
    }
  }

  @Test
  void unnamedCompleteTablesAreKeptIfTheManifestMayBeTruncated() {
    for (boolean marked : new boolean[] {true, false}) {
      MemVfs disk = filled(1);
      nokv.spi.VfsFiles.copy(disk, "db/sst/" + disk.list("db/sst").getFirst(),
          StoredFiles.read(disk, "db/sst/" + disk.list("db/sst").getFirst()).length, "db/sst/000900.sst");
      nokv.spi.VfsFiles.copy(disk, "db/sst/" + disk.list("db/sst").getFirst(), 100, "db/sst/000901.sst");
      if (!marked) disk.delete("db/SYNCED-MANIFEST");
      open(disk).close();
      assertFalse(disk.exists("db/sst/000900.sst") || disk.exists("db/sst/000901.sst"));
      assertEquals(marked ? List.of() : List.of("000900.sst"), disk.exists("db/lost")
          ? disk.list("db/lost").stream()
              .filter(name -> name.endsWith(".sst")).toList()
          : List.of());
    }
  }

  @Test
  void filesOfALaterReleaseAreRefusedAndUnchanged() {
    MemVfs disk = filled(1);
    try (VfsFile file = disk.open(manifest(disk), Vfs.Mode.READ_WRITE)) {
      byte[] header = new byte[20];
      file.read(0, MemorySegment.ofArray(header));
      header[12] = 9;
      var crc = new java.util.zip.CRC32C();
      crc.update(header, 0, 16);
      MemorySegment.ofArray(header).set(java.lang.foreign.ValueLayout.JAVA_INT_UNALIGNED, 16, (int) crc.getValue());
      file.write(0, MemorySegment.ofArray(header));
    }
    List<String> before = disk.list("db");
    assertThrows(nokv.api.TooNewException.class, () -> repair(disk));
    assertEquals(before, disk.list("db"));
  }
}
