package nokv.engine.lsm.pacing;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import nokv.engine.lsm.pacing.DiskPacer.Priority;
import nokv.spi.ForwardingVfs;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;
import nokv.testkit.ManualClock;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A simulated disk, whose syncs take a latency and a time for each byte. */
class DiskPacerTest {
  private static final MemorySegment PIECE = MemorySegment.ofArray(new byte[64 << 10]);

  private final ManualClock clock = new ManualClock();
  private final List<Long> stepNanos = new ArrayList<>();
  private long latencyNanos = 1_000_000;
  private double nanosPerByte = 8;
  private long pausedNanos;
  private long reads;
  private boolean syncsFail;
  private final DiskPacer pacer = new DiskPacer(clock, nanos -> pausedNanos += nanos, () -> reads,
      new MetricRegistry());
  private final Vfs disk = new ForwardingVfs(MemVfs.plain()) {
    @Override
    public VfsFile open(String path, Mode mode) {
      return new File(inner.open(path, mode)) {
        private long dirtyBytes;

        @Override
        public void write(long position, MemorySegment source) {
          super.write(position, source);
          dirtyBytes += source.byteSize();
        }

        @Override
        public void sync() {
          if (syncsFail) throw new VfsException(VfsException.Cause.NO_SPACE, "a test", null);
          long nanos = latencyNanos + (long) (dirtyBytes * nanosPerByte);
          if (dirtyBytes > 0) stepNanos.add(nanos);
          dirtyBytes = 0;
          clock.advance(Duration.ofNanos(nanos));
        }
      };
    }
  };
  private final VfsFile log = pacer.forLog(disk).open("log", Vfs.Mode.CREATE);

  /** Writes 64 MiB beside a client, and returns the share of the time in which the job used the disk. */
  private double writeTable(Priority priority, Runnable client) {
    stepNanos.clear();
    pausedNanos = 0;
    try (VfsFile table = pacer.lane(priority).paced(disk).open("table", Vfs.Mode.CREATE)) {
      for (int i = 0; i < 1024; i++) {
        client.run();
        table.write(0, PIECE);
      }
    }
    disk.delete("table");
    double busy = stepNanos.stream().mapToLong(Long::longValue).sum();
    return busy / (busy + pausedNanos);
  }

  @ParameterizedTest
  @CsvSource({"local flash, 100, 0.5, 1500", "cloud volume, 1000, 8, 3100", "hard disk, 10000, 6, 20000"})
  void aStepIsShortButNotMostlyLatency(String kind, long latencyMicros, double perByte, long stepMicros) {
    latencyNanos = 1000 * latencyMicros;
    nanosPerByte = perByte;
    writeTable(Priority.COMPACTION, log::sync);
    assertTrue(stepNanos.stream().allMatch(nanos -> nanos <= 1000 * stepMicros), kind + ": " + stepNanos);
    assertTrue(stepNanos.getLast() > 850 * stepMicros, kind + ": " + stepNanos);
  }

  @Test
  void stepsShrinkWhenTheDiskHasSpentItsBurstCredits() {
    nanosPerByte = 0.5;
    writeTable(Priority.FLUSH, log::sync);
    nanosPerByte = 8;
    writeTable(Priority.FLUSH, log::sync);
    assertTrue(stepNanos.get(10) < 3_100_000, stepNanos.toString());
  }

  @Test
  void aJobYieldsToTheLogAndToReadsButOnlyWhileThereAreAny() {
    assertEquals(1, writeTable(Priority.COPY, () -> {}));
    assertEquals(7, stepNanos.size());
    assertEquals(0.5, writeTable(Priority.COPY, log::sync), 0.01);
    assertEquals(0.5, writeTable(Priority.COPY, () -> reads++), 0.01);
    assertEquals(1, writeTable(Priority.COPY, () -> {}), 0.01);
    assertTrue(stepNanos.size() < 50, stepNanos.size() + " steps");
  }

  @Test
  void flushesGoFirstUntilCompactionsLagAsWell() {
    pacer.start(priority -> priority == Priority.FLUSH ? 0.5 : 0);
    assertEquals(0.67, writeTable(Priority.FLUSH, log::sync), 0.01);
    assertEquals(0.25, writeTable(Priority.COMPACTION, log::sync), 0.01);
    assertEquals(0.25, writeTable(Priority.COPY, log::sync), 0.01);
    pacer.start(priority -> 1);
    assertEquals(1, writeTable(Priority.FLUSH, log::sync));
    assertEquals(1, writeTable(Priority.COMPACTION, log::sync));
  }

  @Test
  void oneLargeWriteIsSplitAndArrivesWhole() {
    var content = new byte[1_234_567];
    new Random(1).nextBytes(content);
    log.sync();
    VfsFiles.create(pacer.lane(Priority.COPY).paced(disk), "copy", content);
    assertEquals(5, stepNanos.size());
    assertArrayEquals(content, VfsFiles.read(disk, "copy", Integer.MAX_VALUE));
  }

  @Test
  void aSyncThatFailedWithinAWriteIsNeverRepeated() {
    log.sync();
    try (VfsFile file = pacer.lane(Priority.COPY).paced(disk).open("copy", Vfs.Mode.CREATE)) {
      syncsFail = true;
      assertThrows(VfsException.class, () -> file.write(0, MemorySegment.ofArray(new byte[1 << 20])));
      syncsFail = false;
      assertThrows(VfsException.class, file::sync);
    }
  }
}
