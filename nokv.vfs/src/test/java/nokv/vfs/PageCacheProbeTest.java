package nokv.vfs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** A hole that was never read is not in the page cache, and a page that was just written is. */
@EnabledOnOs(OS.LINUX)
final class PageCacheProbeTest {
  private static final long MIB = 1 << 20;
  private static final MemorySegment BYTES = MemorySegment.ofArray(new byte[100]);

  @TempDir
  Path directory;

  private VfsFile create() {
    return new OsVfs().open(directory + "/file", Vfs.Mode.CREATE);
  }

  private long mappings() throws IOException {
    return Files.readAllLines(Path.of("/proc/self/maps")).stream()
        .filter(line -> line.contains(directory.getFileName() + "/file")).count();
  }

  @Test
  void answersFollowAGrowingFileWithOneMapping() throws IOException {
    try (VfsFile file = create()) {
      for (long at = 32 * MIB + 4090; at < 100 * MIB; at += 32 * MIB) {
        file.write(at, BYTES);
        assertTrue(file.isCached(at, 100));
        assertFalse(file.isCached(at - 16 * MIB, 100));
        assertFalse(file.isCached(at - 16 * MIB, 16 * MIB + 100));
        assertEquals(1, mappings());
      }
    }
    assertEquals(0, mappings());
  }

  @Test
  void noRangeOrStateMakesItThrowOrChangeTheFile() throws IOException {
    VfsFile file = create();
    askAnything(file);
    file.write(MIB, BYTES);
    Thread.currentThread().interrupt();
    boolean cached = file.isCached(MIB, 100);
    assertTrue(Thread.interrupted() && cached);
    file.truncate(10);
    askAnything(file);
    assertEquals(10, file.size());
    file.close();
    askAnything(file);
    assertEquals(0, mappings());
  }

  @Test
  void aFileThatWasAlwaysCachedIsTrustedUntilAReadIsSlow() throws IOException {
    try (VfsFile file = create(); var channel = FileChannel.open(Path.of(file.path()))) {
      file.write(32 * MIB, BYTES);
      var probe = new PageCacheProbe(channel);
      for (int i = 0; i < PageCacheProbe.TRUSTED_HITS; i++) assertTrue(probe.isCached(32 * MIB, 100));
      probe.onTrustedRead(5_000);
      assertTrue(probe.isCached(0, 100));
      probe.onTrustedRead(100_000);
      assertFalse(probe.isCached(0, 100));
      probe.close();
    }
  }

  @Test
  void aKernelThatRefusesIsNotAskedAgain() throws IOException {
    try (VfsFile file = create(); var channel = FileChannel.open(Path.of(file.path()))) {
      file.write(0, BYTES);
      var calls = new AtomicInteger();
      var probe = new PageCacheProbe(channel, pages -> {
        calls.incrementAndGet();
        throw new IOException("Operation not permitted");
      });
      for (int i = 0; i < 3; i++) assertFalse(probe.isCached(0, 100));
      assertEquals(1, calls.get());
      assertEquals(0, mappings());
    }
  }

  @Test
  void onlyItsOptionTurnsTheProbeOff() throws IOException {
    var declared = new OsVfsProvider().options();
    assertProbes(false, Options.parse("os", declared, Map.of("page_cache_probe", "false")));
    assertProbes(true, Options.parse("os", declared, Map.of()));
  }

  private void assertProbes(boolean expected, Options options) throws IOException {
    Path path = Files.write(directory.resolve("file"), new byte[100]);
    try (var threads = Environment.system(1, MIB, new MetricRegistry());
        Vfs vfs = new OsVfsProvider().open(threads.environment(), options, PluginRegistry.installed());
        VfsFile file = vfs.open(path.toString(), Vfs.Mode.READ)) {
      assertEquals(expected, file.isCached(0, 100));
      assertEquals(expected ? 1 : 0, mappings());
    }
  }

  private static void askAnything(VfsFile file) {
    long[] numbers = {-1, 0, 1, MIB, Long.MAX_VALUE};
    for (long position : numbers) for (long length : numbers) file.isCached(position, length);
  }
}
