package nokv.conformance;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.Vfs.Mode;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsProvider;
import nokv.testkit.LongRun;
import nokv.testkit.StoredFiles;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.opentest4j.TestAbortedException;

/**
 * Contract of {@link Vfs}. Each test works in an empty directory, whose path is that of a temporary directory of this
 * machine. A file system with files elsewhere gets a directory with the same path.
 */
public abstract class VfsContract extends ProviderContract<VfsProvider> {
  private Vfs vfs;
  private String dir;

  /**
   * Opens the file system. Override it to test one that the provider does not open.
   *
   * @return a new file system
   */
  protected Vfs open() {
    return provider().open(environment(), parsedOptions(), PluginRegistry.installed());
  }

  /**
   * Returns the file system as the next boot finds it after a power loss. For one that wraps another, let {@link #open}
   * wrap {@code nokv.vfs.MemVfs.strict(1)}, and wrap the result of its {@code afterPowerLoss(survival)} here.
   *
   * @param vfs the result of {@link #open} or of this method, with open files
   * @param survival the probability that an unsynced sector, size or name survives
   * @return another file system; null, the default, skips the tests that need it
   */
  protected @Nullable Vfs afterPowerLoss(Vfs vfs, double survival) {
    return null;
  }

  @BeforeEach
  final void openFileSystem(@TempDir Path directory) {
    dir = directory.toString();
    vfs = open();
    vfs.createDirectories(dir);
  }

  @AfterEach
  final void closeFileSystem() {
    vfs.close();
  }

  private String at(String name) {
    return dir + "/" + name;
  }

  private static byte[] bytes(int length, long seed) {
    var bytes = new byte[length];
    new SplittableRandom(seed).nextBytes(bytes);
    return bytes;
  }

  private void write(String path, byte[] content) {
    try (var file = vfs.open(path, vfs.exists(path) ? Mode.READ_WRITE : Mode.CREATE)) {
      file.truncate(0);
      file.write(0, MemorySegment.ofArray(content));
    }
  }

  private static byte[] read(VfsFile file) {
    var all = new byte[(int) file.size()];
    assertEquals(all.length, file.read(0, MemorySegment.ofArray(all)));
    return all;
  }

  private byte[] read(String path) {
    try (var file = vfs.open(path, Mode.READ)) {
      return read(file);
    }
  }

  private static void assertCause(VfsException.Cause cause, String mentions, Runnable operation) {
    var e = assertThrows(VfsException.class, operation::run);
    assertEquals(cause, e.kind(), e.getMessage());
    assertTrue(e.toString().contains(mentions), e.getMessage());
  }

  @Test
  void createMakesANewFileAndRefusesAnOldOne() {
    String path = at("a");
    assertFalse(vfs.exists(path));
    try (var file = vfs.open(path, Mode.CREATE)) {
      assertEquals(path, file.path());
      assertEquals(0, file.size());
    }
    assertTrue(vfs.exists(path));
    assertCause(VfsException.Cause.EXISTS, path, () -> vfs.open(path, Mode.CREATE));
  }

  @Test
  void openingAMissingFileIsNotFound() {
    assertCause(VfsException.Cause.NOT_FOUND, at("a"), () -> vfs.open(at("a"), Mode.READ));
    assertCause(VfsException.Cause.NOT_FOUND, at("a"), () -> vfs.open(at("a"), Mode.READ_WRITE));
    assertCause(VfsException.Cause.NOT_FOUND, at("no/a"), () -> vfs.open(at("no/a"), Mode.CREATE));
    assertCause(VfsException.Cause.NOT_FOUND, at("a"), () -> vfs.delete(at("a")));
    assertCause(VfsException.Cause.NOT_FOUND, at("a"), () -> vfs.rename(at("a"), at("b")));
    assertCause(VfsException.Cause.NOT_FOUND, at("a"), () -> vfs.link(at("a"), at("b")));
    assertCause(VfsException.Cause.NOT_FOUND, at("no"), () -> vfs.list(at("no")));
    assertCause(VfsException.Cause.NOT_FOUND, at("no"), () -> vfs.syncDirectory(at("no")));
    assertFalse(vfs.exists(at("b")));
  }

  @Test
  void readsReturnWrittenBytesForHeapNativeAndConfinedMemory() {
    byte[] content = bytes(300_000, 1);
    try (var file = vfs.open(at("a"), Mode.CREATE); var confined = Arena.ofConfined(); var shared = Arena.ofShared()) {
      file.write(0, MemorySegment.ofArray(content));
      file.write(content.length, confined.allocate(content.length).copyFrom(MemorySegment.ofArray(content)));
      file.write(2L * content.length, shared.allocate(content.length).copyFrom(MemorySegment.ofArray(content))
          .asReadOnly());
      assertEquals(3L * content.length, file.size());
      for (int i = 0; i < 3; i++) {
        for (MemorySegment target : List.of(MemorySegment.ofArray(new byte[content.length]),
            confined.allocate(content.length),
            shared.allocate(content.length))) {
          assertEquals(content.length, file.read((long) i * content.length, target));
          assertArrayEquals(content, target.toArray(ValueLayout.JAVA_BYTE));
        }
      }
    }
  }

  @Test
  void aReadIsShortOnlyAtTheEnd() {
    write(at("a"), bytes(10_000, 2));
    try (var file = vfs.open(at("a"), Mode.READ)) {
      assertEquals(10, file.read(9_990, MemorySegment.ofArray(new byte[100])));
      assertEquals(0, file.read(10_000, MemorySegment.ofArray(new byte[100])));
      assertEquals(0, file.read(20_000, MemorySegment.ofArray(new byte[100])));
      assertEquals(0, file.read(0, MemorySegment.ofArray(new byte[0])));
    }
  }

  @Test
  void aGapReadsAsZeros() {
    try (var file = vfs.open(at("a"), Mode.CREATE)) {
      file.write(10_000, MemorySegment.ofArray(new byte[] {7}));
      var expected = new byte[10_001];
      expected[10_000] = 7;
      assertArrayEquals(expected, read(file));
      file.write(20_000, MemorySegment.ofArray(new byte[0]));
      assertEquals(10_001, file.size(), "an empty write does not extend");
    }
  }

  @Test
  void truncateCutsAndExtendsWithZeros() {
    byte[] content = bytes(9_000, 3);
    write(at("a"), content);
    try (var file = vfs.open(at("a"), Mode.READ_WRITE)) {
      file.truncate(5_000);
      assertArrayEquals(Arrays.copyOf(content, 5_000), read(file));
      file.truncate(12_000);
      assertArrayEquals(Arrays.copyOf(Arrays.copyOf(content, 5_000), 12_000), read(file));
      file.truncate(0);
      assertEquals(0, file.size());
      file.truncate(100);
      assertArrayEquals(new byte[100], read(file));
    }
  }

  @Test
  void allocateExtendsWithZerosAndKeepsExistingData() {
    byte[] content = bytes(5_000, 4);
    write(at("a"), content);
    try (var file = vfs.open(at("a"), Mode.READ_WRITE)) {
      file.allocate(1_000_000);
      assertEquals(1_000_000, file.size());
      assertArrayEquals(Arrays.copyOf(content, 1_000_000), read(file));
      file.allocate(10);
      assertEquals(1_000_000, file.size());
      file.write(999_999, MemorySegment.ofArray(new byte[] {1}));
      file.sync();
      assertEquals(1_000_000, file.size());
    }
  }

  @Test
  void aFileOpenedForReadingIsNotWritten() {
    write(at("a"), bytes(10, 5));
    try (var file = vfs.open(at("a"), Mode.READ)) {
      assertCause(VfsException.Cause.IO, at("a"), () -> file.write(0, MemorySegment.ofArray(new byte[1])));
      assertCause(VfsException.Cause.IO, at("a"), () -> file.truncate(0));
      assertCause(VfsException.Cause.IO, at("a"), () -> file.allocate(100));
    }
    assertArrayEquals(bytes(10, 5), read(at("a")));
  }

  @Test
  void aMappingShowsTheFileOutlivesItAndEndsWithItsArena() {
    byte[] content = bytes(50_000, 6);
    write(at("a"), content);
    MemorySegment mapped;
    try (var arena = Arena.ofShared()) {
      try (var file = vfs.open(at("a"), Mode.READ)) {
        mapped = file.map(5, 40_000, arena);
        assertEquals(0, file.map(0, 0, arena).byteSize());
        assertThrows(IndexOutOfBoundsException.class, () -> file.map(1, 50_000, arena));
      }
      vfs.delete(at("a"));
      assertArrayEquals(Arrays.copyOfRange(content, 5, 40_005), mapped.toArray(ValueLayout.JAVA_BYTE));
      assertTrue(mapped.isReadOnly());
    }
    assertThrows(IllegalStateException.class, () -> mapped.get(ValueLayout.JAVA_BYTE, 0));
  }

  @Test
  void aClosedFileFailsAndClosesAgain() {
    var file = vfs.open(at("a"), Mode.CREATE);
    file.close();
    file.close();
    assertCause(VfsException.Cause.IO, at("a"), () -> file.read(0, MemorySegment.ofArray(new byte[1])));
    assertCause(VfsException.Cause.IO, at("a"), () -> file.write(0, MemorySegment.ofArray(new byte[1])));
    assertCause(VfsException.Cause.IO, at("a"), file::sync);
    assertCause(VfsException.Cause.IO, at("a"), file::size);
    assertCause(VfsException.Cause.IO, at("a"), () -> file.map(0, 0, Arena.ofAuto()));
  }

  @Test
  void listGivesSortedNames() {
    assertEquals(List.of(), vfs.list(dir));
    for (String name : List.of("c", "a", "b.sst")) write(at(name), new byte[0]);
    vfs.createDirectories(at("d/e/f"));
    vfs.createDirectories(at("d/e/f"));
    assertEquals(List.of("a", "b.sst", "c", "d"), vfs.list(dir));
    assertEquals(List.of("f"), vfs.list(at("d/e")));
    vfs.syncDirectory(at("d"));
    vfs.syncDirectory(dir);
    assertCause(VfsException.Cause.EXISTS, at("a"), () -> vfs.createDirectories(at("a")));
  }

  @Test
  void deleteRemovesFilesAndEmptyDirectoriesOnly() {
    vfs.createDirectories(at("d"));
    write(at("d/a"), new byte[1]);
    assertCause(VfsException.Cause.IO, at("d"), () -> vfs.delete(at("d")));
    vfs.delete(at("d/a"));
    vfs.delete(at("d"));
    assertFalse(vfs.exists(at("d")));
  }

  @Test
  void aDeletedFileIsReadableWhileOpen() {
    write(at("a"), bytes(100, 7));
    try (var file = vfs.open(at("a"), Mode.READ)) {
      vfs.delete(at("a"));
      assertArrayEquals(bytes(100, 7), read(file));
      write(at("a"), bytes(10, 8));
      assertArrayEquals(bytes(100, 7), read(file));
    }
    assertArrayEquals(bytes(10, 8), read(at("a")));
  }

  @Test
  void renameReplacesAndKeepsOpenFiles() {
    write(at("a"), bytes(100, 9));
    write(at("b"), bytes(100, 10));
    vfs.createDirectories(at("d"));
    try (var old = vfs.open(at("b"), Mode.READ); var renamed = vfs.open(at("a"), Mode.READ_WRITE)) {
      vfs.rename(at("a"), at("b"));
      assertFalse(vfs.exists(at("a")));
      assertArrayEquals(bytes(100, 9), read(at("b")));
      assertArrayEquals(bytes(100, 10), read(old));
      renamed.write(0, MemorySegment.ofArray(bytes(100, 11)));
      renamed.sync();
      assertArrayEquals(bytes(100, 11), read(at("b")));
    }
    vfs.rename(at("b"), at("d/c"));
    vfs.rename(at("d"), at("e"));
    assertArrayEquals(bytes(100, 11), read(at("e/c")));
    assertEquals(List.of("e"), vfs.list(dir));
  }

  @Test
  void renameDoesNotReplaceADirectoryByAFile() {
    write(at("a"), new byte[1]);
    vfs.createDirectories(at("d"));
    assertThrows(VfsException.class, () -> vfs.rename(at("a"), at("d")));
    assertThrows(VfsException.class, () -> vfs.rename(at("d"), at("a")));
    assertEquals(List.of("a", "d"), vfs.list(dir));
  }

  @Test
  void aLinkIsASecondNameOfTheSameFile() {
    write(at("a"), bytes(100, 12));
    vfs.link(at("a"), at("b"));
    write(at("b"), bytes(50, 13));
    assertArrayEquals(bytes(50, 13), read(at("a")));
    vfs.delete(at("a"));
    assertArrayEquals(bytes(50, 13), read(at("b")));
    write(at("c"), new byte[0]);
    assertCause(VfsException.Cause.EXISTS, at("b"), () -> vfs.link(at("b"), at("c")));
  }

  @Test
  void aLockIsExclusiveWithinTheProcessUntilClosed() throws Exception {
    AutoCloseable held = vfs.lock(at("LOCK"));
    assertTrue(vfs.exists(at("LOCK")));
    assertCause(VfsException.Cause.LOCKED, at("LOCK"), () -> vfs.lock(at("LOCK")));
    assertCause(VfsException.Cause.LOCKED, at("./LOCK"), () -> vfs.lock(at("./LOCK")));
    vfs.lock(at("OTHER")).close();
    held.close();
    AutoCloseable again = vfs.lock(at("LOCK"));
    held.close();
    assertCause(VfsException.Cause.LOCKED, at("LOCK"), () -> vfs.lock(at("LOCK")));
    again.close();
  }

  @Test
  void freeBytesArePositive() {
    assertTrue(vfs.freeBytes(dir) > 0);
  }

  @Test
  void anInterruptNeitherFailsAnOperationNorClosesTheFile() {
    try (var file = vfs.open(at("a"), Mode.CREATE); var confined = Arena.ofConfined()) {
      Thread.currentThread().interrupt();
      var buffer = confined.allocate(100).copyFrom(MemorySegment.ofArray(bytes(100, 14)));
      file.write(0, buffer);
      file.sync();
      vfs.syncDirectory(dir);
      assertArrayEquals(bytes(100, 14), read(file));
      assertArrayEquals(bytes(100, 14), file.map(0, 100, confined).toArray(ValueLayout.JAVA_BYTE));
      file.truncate(50);
      assertTrue(Thread.interrupted(), "the thread is still interrupted");
      assertEquals(50, file.size());
    } finally {
      Thread.interrupted();
    }
  }

  @Test
  void operationsSurviveConcurrentInterrupts() throws Exception {
    byte[] content = bytes(1 << 20, 15);
    try (var file = vfs.open(at("a"), Mode.CREATE); var confined = Arena.ofConfined()) {
      file.write(0, MemorySegment.ofArray(content));
      var done = new AtomicBoolean();
      var failure = new AtomicReference<Throwable>();
      var reader = Thread.ofPlatform().start(() -> {
        try (var own = Arena.ofConfined()) {
          for (int i = 0; i < LongRun.choose(15, 60); i++) {
            var target = own.allocate(content.length);
            assertEquals(content.length, file.read(0, target));
            assertEquals(-1, target.mismatch(MemorySegment.ofArray(content)));
            file.sync();
          }
        } catch (Throwable e) {
          failure.set(e);
        } finally {
          done.set(true);
        }
      });
      while (!done.get()) {
        reader.interrupt();
        Thread.onSpinWait();
      }
      reader.join();
      if (failure.get() != null) throw new AssertionError(failure.get());
      file.write(0, confined.allocate(content.length).copyFrom(MemorySegment.ofArray(content)));
      assertArrayEquals(content, read(file));
      assertArrayEquals(content, file.map(0, content.length, confined).toArray(ValueLayout.JAVA_BYTE));
    }
  }

  @Test
  void readersRunConcurrentlyWithAWriter() throws Exception {
    try (var file = vfs.open(at("a"), Mode.CREATE)) {
      var failure = new AtomicReference<Throwable>();
      int blocks = 200;
      var readers = IntStream.range(0, 3).mapToObj(n -> Thread.ofPlatform().start(() -> {
        try {
          var target = MemorySegment.ofArray(new byte[1000]);
          for (long read = 0; read < blocks;) {
            if (file.read(read * 1000, target) < 1000) continue;
            assertArrayEquals(bytes(1000, read), target.toArray(ValueLayout.JAVA_BYTE));
            read++;
          }
        } catch (Throwable e) {
          failure.set(e);
        }
      })).toList();
      for (int i = 0; i < blocks; i++) file.write(i * 1000L, MemorySegment.ofArray(bytes(1000, i)));
      for (var reader : readers) reader.join();
      if (failure.get() != null) throw new AssertionError(failure.get());
    }
  }

  /**
   * Goal: reads return what was written, also within, beyond and across allocated space. Method: random operations on
   * one file, compared with an array.
   */
  @Test
  void randomOperationsAgreeWithAnArray() {
    long seed = System.nanoTime();
    var random = new SplittableRandom(seed);
    byte[] model = new byte[0];
    var file = vfs.open(at("a"), Mode.CREATE);
    try {
      for (int step = 0; step < LongRun.choose(300, 1000); step++) {
        int position = random.nextInt(model.length + 5_000);
        switch (random.nextInt(24)) {
          case 0 -> {
            int size = random.nextInt(1_000_000);
            file.allocate(size);
            model = Arrays.copyOf(model, Math.max(model.length, size));
          }
          case 1 -> {
            file.truncate(position);
            model = Arrays.copyOf(model, position);
          }
          case 2 -> file.sync();
          case 3 -> {
            file.close();
            file = vfs.open(at("a"), Mode.READ_WRITE);
          }
          default -> {
            byte[] written = bytes(1 + random.nextInt(random.nextInt(8) == 0 ? 50_000 : 300), step);
            file.write(position, MemorySegment.ofArray(written));
            model = Arrays.copyOf(model, Math.max(model.length, position + written.length));
            System.arraycopy(written, 0, model, position, written.length);
          }
        }
        String where = "step " + step + ", seed " + seed;
        assertEquals(model.length, file.size(), where);
        if (step % 10 == 9) assertArrayEquals(model, read(file), where);
      }
    } finally {
      file.close();
    }
  }

  /** Goal: a checkpoint can copy a log. Method: small appends, each in the sector that a second handle is reading. */
  @Test
  void aSecondHandleReadsWrittenBytesWhileMoreAreAppended() throws Exception {
    byte[] content = bytes(30_000, 16);
    var written = new AtomicInteger();
    try (var writer = vfs.open(at("a"), Mode.CREATE); var reader = vfs.open(at("a"), Mode.READ)) {
      writer.allocate(content.length);
      var reading = new FutureTask<>(() -> {
        var last = new byte[5];
        for (int end; (end = written.get()) < content.length;) {
          if (end == 0) continue;
          assertEquals(last.length, reader.read(end - last.length, MemorySegment.ofArray(last)));
          assertArrayEquals(Arrays.copyOfRange(content, end - last.length, end), last, "before " + end);
        }
        return true;
      });
      Thread.ofPlatform().start(reading);
      try {
        for (int at = 0; at < content.length; written.set(at += 5)) {
          writer.write(at, MemorySegment.ofArray(content).asSlice(at, 5));
        }
      } finally {
        written.set(content.length);
      }
      reading.get();
    }
  }

  /** With a key stream that repeats, the XOR of two ciphertexts is that of their plaintexts. */
  @Test
  void encryptionHidesBytesAlsoWhenTheyAreOverwritten() {
    Vfs beneath = vfs.unencrypted();
    if (beneath == null) throw new TestAbortedException("the file system does not encrypt");
    byte[] first = bytes(10_000, 17);
    byte[] second = bytes(10_000, 18);
    write(at("a"), first);
    byte[] before = StoredFiles.read(beneath, at("a"));
    try (var file = vfs.open(at("a"), Mode.READ_WRITE)) {
      file.write(0, MemorySegment.ofArray(second));
    }
    byte[] after = StoredFiles.read(beneath, at("a"));
    assertFalse(hasPieceOf(before, first) || hasPieceOf(after, second), "plaintext is stored");
    assertFalse(hasPieceOf(xor(before, after), xor(first, second)), "the key stream repeats");
  }

  private static byte[] xor(byte[] one, byte[] other) {
    var both = new byte[Math.min(one.length, other.length)];
    for (int i = 0; i < both.length; i++) both[i] = (byte) (one[i] ^ other[i]);
    return both;
  }

  private static boolean hasPieceOf(byte[] stored, byte[] plain) {
    String text = new String(stored, StandardCharsets.ISO_8859_1);
    return IntStream.range(0, plain.length / 100)
        .anyMatch(i -> text.contains(new String(plain, i * 100, 8, StandardCharsets.ISO_8859_1)));
  }

  /** Goes on with the file system that a power loss leaves, and closes the old one with its file. */
  private void losePower(double survival, VfsFile file) {
    Vfs left = afterPowerLoss(vfs, survival);
    file.close();
    if (left == null) throw new TestAbortedException("override afterPowerLoss to test what a power loss leaves");
    vfs.close();
    vfs = left;
  }

  private void syncAllNames() {
    for (Path each = Path.of(dir); each != null; each = each.getParent()) vfs.syncDirectory(each.toString());
  }

  /**
   * Goal: a power loss damages only bytes that were changed since the last sync. Method: random appends, overwrites,
   * cuts and allocations next to synced bytes; then a power loss, and more of them on what it has left.
   */
  @Test
  void aPowerLossLeavesSyncedBytesBesideUnsyncedOnes() {
    var random = new SplittableRandom(19);
    VfsFile file = vfs.open(at("a"), Mode.CREATE);
    syncAllNames();
    for (int round = 0; round < 300; round++) {
      byte[] model = read(file);
      var safe = new BitSet();
      safe.set(0, model.length);
      for (int step = random.nextInt(1, 8); step > 0; step--) {
        int position = random.nextBoolean() ? model.length : random.nextInt(model.length + 100);
        int length = 1 + random.nextInt(random.nextInt(4) == 0 ? 5_000 : 40);
        switch (random.nextInt(8)) {
          case 0 -> {
            assertArrayEquals(model, read(file), "round " + round);
            file.sync();
            safe.set(0, model.length);
          }
          case 1 -> {
            file.truncate(position);
            model = Arrays.copyOf(model, position);
            safe.clear(position, Integer.MAX_VALUE);
          }
          case 2 -> {
            file.allocate(model.length + length);
            model = Arrays.copyOf(model, model.length + length);
          }
          default -> {
            byte[] written = bytes(length, random.nextLong());
            file.write(position, MemorySegment.ofArray(written));
            model = Arrays.copyOf(model, Math.max(model.length, position + length));
            System.arraycopy(written, 0, model, position, length);
            safe.clear(position, position + length);
          }
        }
      }
      losePower(random.nextInt(5) / 4.0, file);
      file = vfs.open(at("a"), Mode.READ_WRITE);
      byte[] found = read(file);
      assertTrue(found.length >= safe.length(), "synced bytes were cut in round " + round);
      for (int i = safe.nextSetBit(0); i >= 0; i = safe.nextSetBit(i + 1)) {
        if (model[i] != found[i]) fail("the synced byte at " + i + " was damaged in round " + round);
      }
    }
    file.close();
  }

  @Test
  void aFileThatWasNeverSyncedCanBeUsedAfterAPowerLoss() {
    for (int round = 0; round < 30; round++) {
      VfsFile file = vfs.open(at("a"), Mode.CREATE);
      syncAllNames();
      file.write(0, MemorySegment.ofArray(bytes(10_000, round)));
      losePower(0.5, file);
      try (var left = vfs.open(at("a"), Mode.READ_WRITE)) {
        assertTrue(read(left).length <= 10_000);
        left.write(0, MemorySegment.ofArray(bytes(10_000, 20)));
      }
      assertArrayEquals(bytes(10_000, 20), read(at("a")));
      vfs.delete(at("a"));
    }
  }

  @Test
  void aRenameIsAtomicInAPowerLossAndDurableAfterTheSyncOfItsDirectory() {
    byte[] old = {};
    write(at("a"), old);
    syncAllNames();
    for (int round = 0; round < 30; round++) {
      byte[] next = bytes(1_000 + round, round);
      write(at("next"), next);
      VfsFile file = vfs.open(at("next"), Mode.READ_WRITE);
      file.sync();
      vfs.rename(at("next"), at("a"));
      boolean synced = round % 3 == 0;
      if (synced) vfs.syncDirectory(dir);
      losePower(0.5, file);
      byte[] found = read(at("a"));
      assertTrue(Arrays.equals(found, next) || !synced && Arrays.equals(found, old), "round " + round);
      if (vfs.exists(at("next"))) vfs.delete(at("next"));
      old = found;
    }
  }

  @Test
  void aRealStoreRunsOnIt() {
    new RealStore(environment(), NodeConfig.embedded(at("store"))).on(vfs).run();
  }
}
