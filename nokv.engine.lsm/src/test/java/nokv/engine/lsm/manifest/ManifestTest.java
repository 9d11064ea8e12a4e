package nokv.engine.lsm.manifest;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import nokv.api.CorruptException;
import nokv.api.DiskFullException;
import nokv.api.NoKVException;
import nokv.api.TooNewException;
import nokv.engine.lsm.manifest.ManifestChange.AddTable;
import nokv.engine.lsm.manifest.ManifestChange.Flushed;
import nokv.engine.lsm.manifest.ManifestChange.MaxVersion;
import nokv.engine.lsm.manifest.ManifestChange.RemoveTable;
import nokv.engine.lsm.manifest.ManifestChange.SetMetadata;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ManifestTest {
  private static final long SEED = 42;
  private static final int EDITS = 30;

  private static TableMeta table(long number) {
    var span = new Span(new KeyBound(0, key(number)), KeyBound.after(1, key(number + 1)));
    return new TableMeta(number, 1000 + number, span, 10, 1, 2, number, number + 9, 77, number, number % 2 == 0,
        List.of(new ValueSegmentReference(1, 2, 3, 4, 5)));
  }

  private static byte[] key(long n) {
    return Long.toString(n).getBytes();
  }

  /** Makes edits whose effect can be counted: the flushed sequence is the number of edits. */
  private static int run(Vfs vfs, int edits) {
    int done = 0;
    try (var manifest = Manifest.read(vfs, "db", 600)) {
      manifest.start();
      done = (int) manifest.flushedSequence();
      for (int i = done + 1; i <= edits; i++) {
        manifest.edit(List.of(new AddTable(0, table(i)), new Flushed(i, i), new MaxVersion(i),
            new SetMetadata("name", key(i))));
        if (i % 3 == 0) manifest.edit(List.of(new RemoveTable(0, i), new AddTable(1, table(i))));
        done = i;
      }
    } catch (NoKVException e) {
      assertTrue(MemVfs.isPowerOff(e), e::toString);
    }
    return done;
  }

  private static void check(Vfs vfs, int least, String where) {
    try (var manifest = Manifest.read(vfs, "db", 600)) {
      long n = manifest.flushedSequence();
      assertTrue(n >= least, where + ": " + n + " edits, " + least + " were acknowledged");
      assertEquals(n, manifest.tables().size(), where);
      for (AddTable add : manifest.tables()) assertEquals(table(add.table().number()), add.table(), where);
      if (n > 0) assertArrayEquals(key(n), manifest.metadata("name"), where);
      assertEquals(n, manifest.maxVersion(), where);
    }
  }

  @ParameterizedTest
  @ValueSource(doubles = {0, 0.5, 1})
  void acknowledgedEditsSurvivePowerLossAtEveryOperation(double survival) {
    var whole = MemVfs.strict(SEED);
    whole.createDirectories("db");
    whole.syncDirectory("/");
    assertEquals(EDITS, run(whole, EDITS));
    assertEquals(0, whole.openFiles());
    for (long at = 4; at <= whole.operations(); at++) {
      var disk = MemVfs.strict(SEED + at);
      disk.createDirectories("db");
      disk.syncDirectory("/");
      disk.cutPowerAt(at);
      int acknowledged = run(disk, EDITS);
      var after = disk.afterPowerLoss(survival);
      String where = "power lost at operation " + at + ", seed " + (SEED + at);
      if (acknowledged > 0 || Manifest.exists(after, "db")) check(after, acknowledged, where);
      assertEquals(EDITS, run(after, EDITS), where);
      check(after, EDITS, where);
      assertEquals(List.of("CURRENT", SyncWatermark.OF_MANIFEST),
          after.list("db").stream().filter(name -> !name.startsWith("MANIFEST-")).toList(), where);
    }
  }

  @Test
  void anyDamagedBitBelowASoundRecordIsReportedAndNeverRead() {
    var disk = MemVfs.plain();
    disk.createDirectories("db");
    run(disk, EDITS);
    String path = "db/"
        + disk.list("db").stream().filter(name -> name.startsWith("MANIFEST-")).findFirst().orElseThrow();
    var random = new SplittableRandom(SEED);
    byte[] file;
    try (VfsFile f = disk.open(path, Vfs.Mode.READ)) {
      file = new byte[(int) f.size()];
      f.read(0, MemorySegment.ofArray(file));
    }
    int last = ManifestFormat.HEADER_BYTES;
    for (int next; (next = ManifestFormat.recordBytes(file, last)) > 0 && last + next < file.length;) last += next;
    for (int i = 0; i < 300; i++) {
      int at = random.nextInt(last);
      byte[] damaged = file.clone();
      damaged[at] ^= (byte) (1 << random.nextInt(8));
      try (VfsFile f = disk.open(path, Vfs.Mode.READ_WRITE)) {
        f.write(0, MemorySegment.ofArray(damaged));
      }
      var e = assertThrows(NoKVException.class, () -> Manifest.read(disk, "db", 600), "bit flipped at " + at
          + ", seed " + SEED);
      assertTrue(e instanceof CorruptException || e instanceof TooNewException, e::toString);
    }
  }

  @Test
  void aFullDiskRefusesAnEditAndLaterTakesIt() {
    var disk = MemVfs.plain();
    disk.createDirectories("db");
    try (var manifest = Manifest.read(disk, "db", 1 << 20)) {
      manifest.start();
      byte[] large = new byte[20_000];
      disk.capacity(16_384);
      assertThrows(DiskFullException.class, () -> manifest.edit(List.of(new SetMetadata("large", large))));
      manifest.edit(List.of(new SetMetadata("small", key(1))));
      disk.capacity(1 << 20);
      manifest.edit(List.of(new SetMetadata("large", large)));
    }
    try (var manifest = Manifest.read(disk, "db", 1 << 20)) {
      assertArrayEquals(key(1), manifest.metadata("small"));
      assertEquals(20_000, manifest.metadata("large").length);
    }
  }

  @Test
  void aRewriteThatFindsNoSpaceLeavesNoFileAndSucceedsLater() {
    var disk = MemVfs.plain();
    disk.createDirectories("db");
    try (var manifest = Manifest.read(disk, "db", 1 << 20)) {
      manifest.start();
      for (int i = 0; i < 10; i++) manifest.edit(List.of(new SetMetadata("large", new byte[20_000])));
      disk.capacity(215_000);
      manifest.limitSize(1000, null);
      for (int i = 0; i < 10; i++) manifest.edit(List.of(new SetMetadata("small", key(i))));
      assertEquals(1, disk.list("db").stream().filter(name -> name.startsWith("MANIFEST-")).count());
      disk.capacity(240_000);
      manifest.edit(List.of(new SetMetadata("small", key(10))));
      assertTrue(disk.freeBytes("db") > 200_000);
    }
  }

  @Test
  void anOpeningWithoutSpaceForANewFileContinuesTheOldOneBehindItsLastEdit() {
    for (long at = 0;; at++) {
      var disk = MemVfs.strict(SEED + at);
      disk.createDirectories("db");
      disk.syncDirectory("/");
      run(disk, EDITS);
      try (var manifest = Manifest.read(disk, "db", 600)) {
        manifest.start();
        manifest.edit(List.of(new SetMetadata("large", new byte[100_000])));
      }
      String active = "db/" + Manifest.fileName(CurrentFile.read(disk, "db"));
      try (VfsFile file = disk.open(active, Vfs.Mode.READ_WRITE)) {
        var tornTail = new byte[3000];
        Arrays.fill(tornTail, (byte) 7);
        file.write(file.size(), MemorySegment.ofArray(tornTail));
        file.sync();
      }
      disk.capacity(150_000);
      disk.cutPowerAt(disk.operations() + 1 + at);
      int acknowledged = run(disk, EDITS + 3);
      var after = disk.afterPowerLoss(0.5);
      check(after, Math.max(EDITS, acknowledged), "power lost at operation " + at);
      assertEquals(active, "db/" + Manifest.fileName(CurrentFile.read(after, "db")));
      if (acknowledged == EDITS + 3) return;
    }
  }

  @Test
  void theExampleOfTheMarksPageIsReadAsItSays() throws java.io.IOException {
    var hex = new StringBuilder();
    for (String line : java.nio.file.Files.readAllLines(java.nio.file.Path.of("../docs/reference/formats/synced.md"))) {
      if (line.matches("[0-9a-f]{4}  [0-9a-f]{2}.*")) hex.append(line, 6, 53);
    }
    var disk = MemVfs.plain();
    try (VfsFile f = disk.open("mark", Vfs.Mode.CREATE)) {
      f.write(0, MemorySegment.ofArray(java.util.HexFormat.of().parseHex(hex.toString().replace(" ", ""))));
    }
    assertEquals(new SyncWatermark.SyncedEnd(31, 92160), SyncWatermark.read(disk, ".", "mark"));
  }

  /** Method: truncate the file at the end of each record, so that all remaining bytes have valid checksums. */
  @Test
  void aManifestThatLostItsLastEditsIsRefusedAndATornOneIsNot() {
    var disk = MemVfs.plain();
    disk.createDirectories("db");
    try (var manifest = Manifest.read(disk, "db", 1 << 20)) {
      manifest.start();
      for (int i = 1; i <= 5; i++) manifest.edit(List.of(new SetMetadata("name" + i, key(i))));
    }
    String path = "db/"
        + disk.list("db").stream().filter(name -> name.startsWith("MANIFEST-")).findFirst().orElseThrow();
    try (VfsFile f = disk.open(path, Vfs.Mode.READ_WRITE); var whole = Manifest.read(disk, "db", 600)) {
      assertTrue(whole.isEndVerified());
      byte[] file = new byte[(int) f.size()];
      f.read(0, MemorySegment.ofArray(file));
      f.write(file.length, MemorySegment.ofArray(new byte[] {1, 2, 3}));
      Manifest.read(disk, "db", 600).close();
      for (int at = ManifestFormat.HEADER_BYTES, next; (next = ManifestFormat.recordBytes(file, at)) > 0; at += next) {
        f.truncate(at);
        assertThrows(CorruptException.class, () -> Manifest.read(disk, "db", 600));
        f.write(0, MemorySegment.ofArray(file));
      }
    }
    disk.delete("db/" + SyncWatermark.OF_MANIFEST);
    try (var unknown = Manifest.read(disk, "db", 600)) {
      assertEquals(false, unknown.isEndVerified());
      assertEquals(5, unknown.metadataNames().size());
    }
  }
}
