package nokv.vfs.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import nokv.spi.Options;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import nokv.testkit.ManualClock;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The times of the modelled volume, on a clock that only the test advances. */
final class VolumeTest {
  private final ManualClock clock = new ManualClock();
  private final List<Long> waitedMillis = new ArrayList<>();

  private Volume volume(Map<String, String> given, Consumer<Duration> sleep) {
    return Volume.of(Options.parse("fault", new FaultVfsProvider().options(), given), clock, sleep);
  }

  private VfsFile file(Map<String, String> given, Consumer<Duration> sleep) {
    return new VolumeVfs(MemVfs.strict(1), volume(given, sleep)).open("file", Vfs.Mode.CREATE);
  }

  /** No time passes, as if each call came from another thread. */
  private void note(Duration wait) {
    waitedMillis.add(wait.toMillis());
  }

  @Test
  void thereIsNoVolumeByDefault() {
    assertNull(volume(Map.of(), this::note));
  }

  @Test
  void latenciesOverlapButOperationsQueueAndIdleTimeIsLost() {
    Volume volume = volume(Map.of("iops", "1000", "latency", "5ms"), this::note);
    for (int round = 0; round < 2; round++) {
      for (int i = 0; i < 3; i++) volume.transfer(4096);
      clock.advance(Duration.ofMinutes(1));
    }
    assertEquals(List.of(5L, 6L, 7L, 5L, 6L, 7L), waitedMillis);
  }

  @ParameterizedTest
  @CsvSource({"bandwidth, 100MiB", "iops, 400"})
  void writesTakeTheirTimeAtTheSyncOrWhenMuchIsUnsynced(String limit, String value) {
    long start = clock.millis();
    MemorySegment mebibyte = MemorySegment.ofArray(new byte[1 << 20]);
    try (VfsFile file = file(Map.of(limit, value), clock::advance)) {
      for (int i = 0; i < 20; i++) file.write(0, mebibyte);
      assertEquals(start, clock.millis());
      file.sync();
      assertEquals(200, (double) (clock.millis() - start), 10);
      for (int i = 0; i < 80; i++) file.write(0, mebibyte);
      assertEquals(850, (double) (clock.millis() - start), 10);
    }
    assertEquals(1000, (double) (clock.millis() - start), 10);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void onlyReadsThatMissThePageCacheReachTheVolume(boolean cached) {
    try (VfsFile file = file(Map.of("latency", "2ms", "page_cache", String.valueOf(cached)), this::note)) {
      file.truncate(10);
      assertEquals(cached, file.isCached(0, 10));
      file.read(0, MemorySegment.ofArray(new byte[10]));
      assertEquals(cached ? List.of() : List.of(2L), waitedMillis);
    }
  }

  @Test
  void aFileWhoseReadsARuleDelaysIsNotCached() {
    var rules = List.of(Map.of("op", "read", "path", "*.sst", "action", "delay", "delay", "1ms"),
        Map.of("op", "sync", "action", "delay", "delay", "1ms"));
    try (var disk = FaultVfs.over(MemVfs.strict(1), 1, rules);
        VfsFile table = disk.open("1.sst", Vfs.Mode.CREATE);
        VfsFile log = disk.open("1.wal", Vfs.Mode.CREATE)) {
      assertFalse(table.isCached(0, 1));
      assertTrue(log.isCached(0, 1));
      assertEquals(0, disk.injected());
    }
  }
}
