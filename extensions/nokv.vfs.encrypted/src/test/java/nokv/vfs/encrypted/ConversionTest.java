package nokv.vfs.encrypted;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToIntFunction;
import nokv.api.ConfigException;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.testkit.StoredFiles;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("extended")
final class ConversionTest {
  private static final MasterKeys OLD = new MasterKeys("01".repeat(32), "old");
  private static final MasterKeys NEW = new MasterKeys("02".repeat(32), "new");
  private static final MasterKeys BOTH = new MasterKeys("02".repeat(32) + " " + "01".repeat(32), "both");
  private static final String MARK = "db/UNFINISHED-convert";
  private static final Map<String, String> FILES = Map.of("db/CURRENT", "NoKV secret", "db/RESERVE", "\0".repeat(5000),
      "db/sst/000001.sst", "NoKV secret".repeat(1000), "db/checkpoints/a/sst/000001.sst", "NoKV secret".repeat(1000),
      "db/lost/000002.wal.1", "damaged secret", "db/nokv.conf", "plugins.vfs = encrypted");

  /** Returns a store whose checkpoint has a link to its table. */
  private static MemVfs store(long seed, boolean encrypted) {
    var disk = MemVfs.strict(seed);
    List<String> directories = List.of("db", "db/sst", "db/lost", "db/checkpoints", "db/checkpoints/a",
        "db/checkpoints/a/sst");
    directories.forEach(disk::createDirectories);
    new TreeMap<>(FILES).forEach((path, text) -> {
      Vfs files = encrypted && !path.endsWith(".conf") ? new EncryptedVfs(disk, OLD) : disk;
      if (!path.contains("checkpoints")) EncryptedFileTest.create(files, path, text.getBytes(ISO_8859_1));
    });
    disk.link("db/sst/000001.sst", "db/checkpoints/a/sst/000001.sst");
    directories.forEach(disk::syncDirectory);
    disk.syncDirectory(".");
    return disk;
  }

  private static Conversion conversion(Vfs disk, MasterKeys keys) {
    return new Conversion(disk, keys, "db", (bytes, total) -> {});
  }

  private static Map<String, String> content(Vfs vfs) {
    var content = new TreeMap<String, String>();
    for (String path : StoredFiles.list(vfs, "db"))
      content.put(path, new String(StoredFiles.read(vfs, path), ISO_8859_1));
    return content;
  }

  private static void assertEncrypted(Vfs disk, MasterKeys keys, String where) {
    assertEquals(FILES, content(new EncryptedVfs(disk, keys)), where);
    content(disk).forEach((path, text) -> assertEquals(!path.endsWith(".conf"), text.startsWith("nokv-enc"), where));
  }

  /** Method: cut the power at every operation; then finish the conversion on one disk, and reverse it on another. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aConversionThatLosesPowerCanBeFinishedOrReversed(boolean encrypts) {
    ToIntFunction<Conversion> change = encrypts ? Conversion::encrypt : Conversion::decrypt;
    for (long at = 1;; at++) {
      MemVfs disk = store(at, !encrypts);
      Map<String, String> before = content(disk);
      disk.cutPowerAt(disk.operations() + at);
      try {
        assertEquals(5, change.applyAsInt(conversion(disk, OLD)));
        if (encrypts) assertEncrypted(disk.afterPowerLoss(0), OLD, "at the end");
        else assertEquals(FILES, content(disk.afterPowerLoss(0)));
        return;
      } catch (VfsException e) {
        assertTrue(MemVfs.isPowerOff(e));
      }
      for (double survival : List.of(0.0, 0.5, 1.0)) {
        String where = "operation " + at + ", survival " + survival;
        MemVfs left = disk.afterPowerLoss(survival);
        assertTrue(left.exists(MARK) || content(left).equals(before) || change.applyAsInt(conversion(left, OLD)) == 0,
            where + ": half done without a mark");
        MemVfs reversed = left.afterPowerLoss(0);
        conversion(left, OLD).encrypt();
        assertEncrypted(left.afterPowerLoss(0), OLD, where);
        conversion(reversed, OLD).decrypt();
        assertEquals(FILES, content(reversed.afterPowerLoss(0)), where);
      }
    }
  }

  @Test
  void aFullDiskLosesNothing() {
    MemVfs disk = store(1, false);
    disk.capacity(10 * 4096);
    var full = assertThrows(VfsException.class, () -> conversion(disk, OLD).encrypt());
    assertEquals(VfsException.Cause.NO_SPACE, full.kind());
    assertTrue(disk.exists(MARK));
    disk.capacity(Long.MAX_VALUE);
    conversion(disk, OLD).encrypt();
    assertEncrypted(disk, OLD, "with space");
  }

  @Test
  void aChangeOfTheMasterKeyRewritesOnlyHeadersAndMayEndAtAnyByte() {
    for (int allowed = 0;; allowed += 7) {
      MemVfs disk = store(allowed, true);
      String table = content(disk).get("db/sst/000001.sst").substring(FileHeader.BYTES);
      var tearing = new TearingVfs(disk);
      tearing.remainingBytes = allowed;
      try {
        assertEquals(4, conversion(tearing, BOTH).rekey(), "the link needs no change");
        return;
      } catch (VfsException e) {
        assertEncrypted(disk, BOTH, "torn at " + allowed);
      }
      conversion(disk, BOTH).rekey();
      MemVfs left = disk.afterPowerLoss(0);
      assertEncrypted(left, NEW, "torn at " + allowed);
      assertEquals(table, content(left).get("db/sst/000001.sst").substring(FileHeader.BYTES));
    }
  }

  @Test
  void oneFileWithAnUnknownKeyPreventsEveryChange() {
    MemVfs disk = store(1, true);
    EncryptedFileTest.create(disk, "db/BACKUP", new byte[] {1});
    EncryptedFileTest.create(new EncryptedVfs(disk, new MasterKeys("03".repeat(32), "")), "db/sst/9.sst", new byte[1]);
    long operations = disk.operations();
    for (ToIntFunction<Conversion> change : List.<ToIntFunction<Conversion>>of(Conversion::encrypt, Conversion::decrypt,
        Conversion::rekey)) {
      assertThrows(ConfigException.class, () -> change.applyAsInt(conversion(disk, BOTH)));
    }
    assertEquals(operations, disk.operations());
    assertFalse(disk.exists(MARK));
  }
}
