package nokv.raftstore.health;

import java.time.Duration;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/** Predicts from recent measurements when a disk will be full. Not thread-safe. */
final class SpaceForecast {
  /** Long enough to even out compactions, which take space and return it. */
  private static final Duration WINDOW = Duration.ofMinutes(10);
  private static final Duration SAMPLE_INTERVAL = Duration.ofSeconds(10);
  private static final Duration SOON = Duration.ofHours(1);
  /** A warning begins below this free part of the capacity. */
  private static final double LOW = 0.2;
  /** A warning ends only this far beyond its limit, so that it does not come and go. */
  private static final double HYSTERESIS = 1.1;

  private record Sample(long nanos, long freeBytes) {}

  private final ArrayDeque<Sample> samples = new ArrayDeque<>();
  private boolean warns;

  /** Adds a measurement. Returns what to say about the disk, or null if it has enough space. */
  @Nullable
  String update(long freeBytes, long capacityBytes, long nowNanos) {
    if (samples.isEmpty() || nowNanos - samples.getLast().nanos >= SAMPLE_INTERVAL.toNanos()) {
      samples.add(new Sample(nowNanos, freeBytes));
      if (samples.size() > WINDOW.dividedBy(SAMPLE_INTERVAL) + 1) samples.remove();
    }
    long nanos = nowNanos - samples.getFirst().nanos;
    long taken = samples.getFirst().freeBytes - freeBytes;
    double minutes = taken > 0 ? nanos / 60e9 * freeBytes / taken : Double.POSITIVE_INFINITY;
    double margin = warns ? HYSTERESIS : 1;
    warns = freeBytes < margin * LOW * capacityBytes
        || (nanos >= WINDOW.toNanos() && minutes < margin * SOON.toMinutes());
    if (freeBytes < 1 << 20 && warns) return "is full";
    return warns ? "has " + (freeBytes >> 20) + " MiB left" + timeLeft(minutes) : null;
  }

  private static String timeLeft(double minutes) {
    if (minutes > Duration.ofDays(7).toMinutes()) return "";
    return " and will be full in about "
        + (minutes < 120 ? Math.max(1, Math.round(minutes)) + " min" : Math.round(minutes / 60) + " h");
  }
}
