package nokv.vlog;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import nokv.spi.ValueStore.Live;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import nokv.testkit.ManualClock;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Goal: a recycled file shows nothing of its past, changes no copy, and takes space only for seconds. */
final class SegmentRecyclerTest {
  private static final String BUCKET = "node/vlog/bucket-000";
  private static final int VALUES_PER_SEGMENT = 3;

  private final ManualClock clock = new ManualClock();
  private final Environment environment = clock.environment();
  private final MemVfs disk = MemVfs.strict(1);
  private final List<ValuePointer> pointers = new ArrayList<>();
  private ValueStore store;

  private static ValueStore open(Environment environment, Vfs vfs, String directory) {
    var provider = new VlogProvider();
    return provider.open(environment, Options.parse("vlog", provider.options(), Map.of("segment_size", "64KiB")), vfs,
        directory, false);
  }

  @BeforeEach
  void fillThreeSegments() {
    disk.createDirectories("node");
    disk.syncDirectory(".");
    store = open(environment, disk, "node");
    store.recovered(List.of());
    append(3 * VALUES_PER_SEGMENT);
  }

  @AfterEach
  void close() {
    store.close();
    assertEquals(0, disk.openFiles());
  }

  private static byte[] value(int number) {
    var value = new byte[20_000];
    Arrays.fill(value, (byte) number);
    return value;
  }

  private void append(int count) {
    for (int i = 0; i < count; i++) {
      pointers.add(store.append(0, new byte[1], value(pointers.size()), ValueStore.Temperature.WARM));
    }
    store.sync();
  }

  private long recycled() {
    return environment.metrics().counter(ValueLog.RECYCLED_SEGMENTS).getCount();
  }

  private long size(int segment) {
    try (VfsFile file = disk.open(ValueLogSegment.path(BUCKET, segment), Vfs.Mode.READ)) {
      return file.size();
    }
  }

  @Test
  void staleRecordsAndFootersAreInvalidAfterACrashAlsoUnderARepairedHeader() {
    store.drop(0, 1);
    append(1);
    assertEquals(1, recycled());
    ValuePointer last = pointers.getLast();
    var stale = new ValuePointer(0, last.segment(), last.offset() + last.length(), last.length());
    for (boolean repaired : new boolean[] {false, true}) {
      MemVfs left = disk.afterPowerLoss(0);
      if (repaired) {
        try (VfsFile file = left.open(ValueLogSegment.path(BUCKET, 4), Vfs.Mode.READ_WRITE)) {
          file.write(0, MemorySegment.ofArray(new byte[SegmentHeader.BYTES]));
        }
        assertEquals(1, new VlogProvider().repair(left, "node").size());
      }
      try (ValueStore second = open(clock.environment(), left, "node")) {
        assertTrue(second.verify(last));
        assertFalse(second.verify(stale));
        assertFalse(second.segments().getLast().sealed());
        second.recovered(List.of(Live.of(last)));
        assertEquals(stale, second.append(0, new byte[1], value(0), ValueStore.Temperature.WARM));
      }
    }
  }

  @Test
  void theFilesOfACheckpointAreRecycledNeitherByTheStoreNorByTheCopy() {
    disk.createDirectories("copy");
    store.checkpoint("copy").run();
    try (ValueStore copy = open(clock.environment(), disk, "copy")) {
      copy.recovered(pointers.stream().map(Live::of).toList());
      store.drop(0, 1);
      copy.drop(0, 2);
      append(VALUES_PER_SEGMENT);
      copy.append(0, new byte[1], value(-1), ValueStore.Temperature.WARM);
      copy.sync();
      assertArrayEquals(value(0), copy.read(pointers.getFirst()));
      assertArrayEquals(value(3), store.read(pointers.get(3)));
    }
  }

  @Test
  void spareFilesAndStaleBytesAreFreedWithinSeconds() {
    store.drop(0, 1);
    store.drop(0, 2);
    append(1);
    assertEquals(List.of("000001.vlog", "000003.vlog", "000004.vlog"), disk.list(BUCKET));
    clock.advance(Duration.ofSeconds(6));
    assertOnlyLiveBytesAreLeft();
    assertEquals(0, clock.waitingTimers());
  }

  @Test
  void closingFreesThemAtOnce() {
    store.drop(0, 1);
    store.drop(0, 2);
    append(1);
    store.close();
    assertOnlyLiveBytesAreLeft();
    store = open(clock.environment(), disk, "node");
  }

  private void assertOnlyLiveBytesAreLeft() {
    assertEquals(List.of("000003.vlog", "000004.vlog"), disk.list(BUCKET));
    assertEquals(SegmentHeader.BYTES + pointers.getLast().length(), size(4));
  }

  @Test
  void oldFilesAndThoseOnANearlyFullDiskAreDeletedAtOnce() {
    clock.advance(Duration.ofSeconds(6));
    store.drop(0, 1);
    store.limitSegments(100 << 20);
    append(VALUES_PER_SEGMENT + 1);
    store.drop(0, 4);
    assertEquals(List.of("000002.vlog", "000003.vlog", "000005.vlog"), disk.list(BUCKET));
  }
}
