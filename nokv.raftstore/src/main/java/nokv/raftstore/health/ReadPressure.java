package nokv.raftstore.health;

import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import nokv.raftstore.proto.DiskReads;
import nokv.raftstore.proto.DiskReport;
import nokv.raftstore.proto.StoreReportResult;
import nokv.raftstore.store.rank.Rank;
import org.jspecify.annotations.Nullable;

/*
 * How a store finds that its disk is slow
 *
 * Latency alone cannot tell a slow disk from a busy one: among equal disks, the queue forms at the one with slightly
 * more load. So the stores compare speeds: the reads that a disk completes per second in which any read waits for it.
 * That is the limit of a saturated disk, and a lower bound for any other. A disk is slow if it is saturated although it
 * serves hardly more reads than a typical other one, which is several times as fast. Both must hold in many
 * measurements in a row, so a pause of the process counts only once.
 *
 * The other disks may be idle: beside a primary, or because their data are cached. While one disk is saturated,
 * placement asks them for a ReadProbe, and only the reads that they have really served count as their speed.
 */
/** Judges from the reads that wait for a disk whether it is saturated or slow. Not thread-safe. */
public final class ReadPressure {
  /** Mean wait from which on a disk that always has a read to serve counts as saturated. */
  private static final long SATURATED_MILLIS = 20;
  private static final int MEASUREMENTS_IN_A_ROW = 10;
  /** More than one, which a pause of the process would cause. */
  private static final int STALLS_IN_A_ROW = 2;
  private static final int LEAST_SPEED_RATIO = 4;
  private static final int MAX_LOAD_RATIO = 2;
  private static final int BLOCK_BYTES = 16 << 10;
  /** The weight of a new measurement in the moving averages. */
  private static final double SMOOTHING = 0.3;
  private static final long LATELY_NANOS = Duration.ofMinutes(10).toNanos();

  private DiskReads average = DiskReads.getDefaultInstance();
  private long lastNanos;
  private long lastReads;
  private long lastMillis;
  private long lastBytes;
  private long saturatedInARow;
  private long slowInARow;
  private long stallsInARow;
  private long saturatedNanos;

  ReadPressure(long nowNanos) {
    lastNanos = nowNanos;
    saturatedNanos = nowNanos - LATELY_NANOS;
  }

  /**
   * Adds to the answer for a store the reads to compare its disk with, or the probe that another store needs from it.
   *
   * @param spread true if all stores lead regions, so that their clients' reads usually show their speed
   */
  public static void compare(DiskReport own, List<DiskReport> others, boolean spread,
      StoreReportResult.Builder answer) {
    boolean busy = own.getReads().getWaiting() >= 0.5;
    var speeds = others.stream().map(each -> spread && each.getProbedPerSecond() == 0 ? each.getReads() : proven(each));
    if (busy && typical(speeds) instanceof DiskReads typical) answer.setTypicalReads(typical);
    answer.setProbeBytes(
        others.stream().filter(each -> !spread || !busy && !isComparable(each.getReads(), own.getReads()))
            .mapToLong(ReadPressure::probeBytes).max().orElse(0));
  }

  /** A disk that serves far fewer reads proves nothing: it might saturate under the same load. */
  private static boolean isComparable(DiskReads saturated, DiskReads other) {
    return saturated.getPerSecond() <= MAX_LOAD_RATIO * other.getPerSecond();
  }

  /** Returns the reads of the median store by speed, or null if fewer than two stores read from their disks. */
  static @Nullable DiskReads typical(Stream<DiskReads> others) {
    var sorted = others.filter(each -> each.getPerSecond() >= 1).sorted(Comparator.comparingDouble(ReadPressure::speed))
        .toList();
    return sorted.size() < 2 ? null : sorted.get((sorted.size() - 1) / 2);
  }

  /** Returns the reads that a disk has proved to serve, for clients or in a probe; none if it was slow lately. */
  private static DiskReads proven(DiskReport disk) {
    double perSecond = Math.max(disk.getReads().getPerSecond(), disk.getProbedPerSecond());
    return DiskReads.newBuilder().setPerSecond(isSound(disk) ? perSecond : 0).setWaiting(1).build();
  }

  /** Returns the size of the reads with which other disks can be compared to this one; 0 = there is no need. */
  static long probeBytes(DiskReport disk) {
    if (!disk.getSaturated() || !isSound(disk)) return 0;
    DiskReads reads = disk.getReads();
    return Math.max(BLOCK_BYTES, (long) (reads.getBytesPerSecond() / Math.max(1, reads.getPerSecond())));
  }

  private static double speed(DiskReads reads) {
    return reads.getPerSecond() / Math.clamp(reads.getWaiting(), 0.001, 1);
  }

  /**
   * Adds a measurement, and returns a report with the findings.
   *
   * @param reads the number that have completed so far
   * @param millis the sum of their durations
   * @param bytes the size of the large values that were read so far
   * @param typical the reads of another store; null = there is no comparison
   */
  DiskReport.Builder update(long reads, long millis, long bytes, @Nullable DiskReads typical, long nowNanos) {
    double seconds = Math.max(0.001, (nowNanos - lastNanos) / 1e9);
    double perSecond = Math.max(0, reads - lastReads) / seconds;
    double waiting = (millis - lastMillis) / 1e3 / seconds;
    lastNanos = nowNanos;
    lastReads = reads;
    lastMillis = millis;
    average = DiskReads.newBuilder().setPerSecond(smooth(average.getPerSecond(), perSecond))
        // A long queue that has ended would make this disk look busy for half a minute.
        .setWaiting(smooth(Math.min(average.getWaiting(), Math.max(1, waiting)), waiting))
        .setBytesPerSecond(smooth(average.getBytesPerSecond(), (bytes - lastBytes) / seconds)).build();
    lastBytes = bytes;

    boolean saturated = isSaturated(waiting, perSecond);
    boolean slow = saturated && typical != null && speed(typical) >= LEAST_SPEED_RATIO * speed(average)
        && isComparable(average, typical);
    saturatedInARow = saturated ? saturatedInARow + 1 : 0;
    slowInARow = slow ? slowInARow + 1 : 0;
    stallsInARow = waiting >= Math.max(0.5, perSecond) ? stallsInARow + 1 : 0;
    if (saturatedInARow >= MEASUREMENTS_IN_A_ROW) saturatedNanos = nowNanos;
    return DiskReport.newBuilder().setReads(average).setSaturated(saturatedInARow >= MEASUREMENTS_IN_A_ROW)
        .setSaturatedLately(nowNanos - saturatedNanos < LATELY_NANOS);
  }

  /** Returns true if the last measurements have found this disk much slower than a typical other one. */
  boolean isSlow() {
    return slowInARow >= MEASUREMENTS_IN_A_ROW;
  }

  /** Returns true if reads have lately taken a second or more each. */
  boolean isStalled() {
    return stallsInARow >= STALLS_IN_A_ROW;
  }

  static boolean isSaturated(double waiting, double perSecond) {
    return waiting >= 1 && waiting * 1e3 >= SATURATED_MILLIS * perSecond;
  }

  private static double smooth(double average, double measured) {
    return average + SMOOTHING * (measured - average);
  }

  private static boolean isSound(DiskReport disk) {
    return Rank.decode(disk.getRank()) == Rank.SOUND;
  }
}
