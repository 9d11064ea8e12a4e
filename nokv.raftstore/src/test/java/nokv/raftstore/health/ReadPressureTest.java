package nokv.raftstore.health;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.stream.Stream;
import nokv.raftstore.proto.DiskReads;
import nokv.raftstore.proto.DiskReport;
import nokv.raftstore.proto.StoreReportResult;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Goal: a slow disk is found, and a busy one or a noisy machine is not taken for it. */
final class ReadPressureTest {
  private static final DiskReads SOUND = reads(15, 0.1);

  private final ReadPressure pressure = new ReadPressure(0);
  private long second;
  private long reads;
  private long millis;

  private static DiskReads reads(double perSecond, double waiting) {
    return DiskReads.newBuilder().setPerSecond(perSecond).setWaiting(waiting).build();
  }

  /** Returns true if the disk is slow at the end. */
  private boolean run(int seconds, int perSecond, long millisEach, DiskReads others) {
    for (int i = 0; i < seconds; i++) {
      reads += perSecond;
      millis += perSecond * millisEach;
      pressure.update(reads, millis, 0, others, ++second * 1_000_000_000);
    }
    return pressure.isSlow();
  }

  @Test
  void aDiskIsSlowFromTheTenthMeasurementInARow() {
    assertFalse(run(9, 15, 1000, SOUND));
    assertTrue(run(1, 15, 1000, SOUND));
    assertFalse(run(1, 15, 1, SOUND));
  }

  @ParameterizedTest
  @CsvSource({"all are slow, 15, 500, 15, 7", "the queue forms here, 100, 220, 70, 0.8",
      "a hot spot, 100, 240, 10, 0.01", "slower but fast enough, 1000, 5, 1000, 0.1", "few reads, 2, 100, 2, 0.002"})
  void aDiskIsNotSlowIf(String name, int perSecond, int millisEach, double othersPerSecond, double othersWaiting) {
    assertFalse(run(100, perSecond, millisEach, reads(othersPerSecond, othersWaiting)), name);
  }

  @Test
  void aDiskShowsItsSpeedSoonAfterItsQueueHasMovedToASlowerOne() {
    run(20, 100, 300, SOUND);
    run(3, 20, 4, SOUND);
    DiskReads reported = pressure.update(reads + 20, millis + 80, 0, null, ++second * 1_000_000_000).getReads();
    assertTrue(reported.getWaiting() < 0.5, reported.toString());
  }

  @ParameterizedTest
  @CsvSource({"one read hangs, 0, 999, true", "3 s each, 2, 6000, true", "idle, 0, 0, false",
      "a long queue that moves, 1000, 200000, false"})
  void readsOfSecondsAreAStallFromTheSecondMeasurementOn(String name, long perSecond, long waited, boolean stalls) {
    pressure.update(perSecond, waited, 0, null, 1_000_000_000);
    assertFalse(pressure.isStalled(), name);
    pressure.update(2 * perSecond, 2 * waited, 0, null, 2_000_000_000);
    assertEquals(stalls, pressure.isStalled(), name);
  }

  @Test
  void stallsDoNotAddUp() {
    for (int i = 0; i < 100; i++) {
      assertFalse(run(1 + i % 9, 15, 60_000, SOUND));
      run(1, 15, 5, SOUND);
    }
  }

  @Test
  void oneFastStoreDoesNotMakeTheOthersSlow() {
    assertEquals(reads(15, 9), ReadPressure.typical(Stream.of(SOUND, reads(15, 9))));
    assertNull(ReadPressure.typical(Stream.of(SOUND, reads(0, 0))));
  }

  @Test
  void aDiskThatLargeValuesSaturateIsComparedWithReadsOfTheirSize() {
    var disk = DiskReport.newBuilder().setReads(reads(100, 20).toBuilder().setBytesPerSecond(100 << 20));
    assertEquals(0, ReadPressure.probeBytes(disk.build()));
    assertEquals(1 << 20, ReadPressure.probeBytes(disk.setSaturated(true).build()));
  }

  private static StoreReportResult compare(DiskReport own, DiskReport... others) {
    var answer = StoreReportResult.newBuilder();
    ReadPressure.compare(own, List.of(others), true, answer);
    return answer.build();
  }

  @ParameterizedTest
  @CsvSource({"0, 500, true", "3, 500, true", "0, 35, false"})
  void storesOfAShardedClusterWithCachedDataProveTheirSpeedByAProbe(int perSecond, int probed, boolean isSlow) {
    var saturated = DiskReport.newBuilder().setReads(reads(30, 15)).setSaturated(true).build();
    var cached = DiskReport.newBuilder().setReads(reads(perSecond, 0.001)).build();
    assertEquals(16 << 10, compare(cached, cached, saturated).getProbeBytes());
    assertEquals(0, compare(DiskReport.newBuilder().setReads(SOUND).build(), saturated).getProbeBytes());
    DiskReport proven = cached.toBuilder().setProbedPerSecond(probed).build();
    assertEquals(isSlow, run(20, 30, 500, compare(saturated, proven, proven).getTypicalReads()));
  }
}
