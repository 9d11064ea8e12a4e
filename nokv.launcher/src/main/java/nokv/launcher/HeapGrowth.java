package nokv.launcher;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.VMOption;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.time.Duration;
import java.util.Optional;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;

/**
 * Lets the heap of a server grow for live objects, but not for garbage.
 *
 * <p>After it has marked the old objects, G1 grows the heap until the ratio {@link #OPTION} (40 %) is free. It
 * counts garbage that awaits collection as used. Our tuning has it mark at 75 %, so each marking would add a
 * fifth, up to {@code -Xmx}. With a fixed lower ratio, caches could fill over 75 %, and G1 would mark all the time. So
 * the ratio applies only while the live objects alone leave less free. Not thread-safe.
 */
final class HeapGrowth {
  private static final Duration INTERVAL = Duration.ofSeconds(1);
  private static final String OPTION = "MinHeapFreeRatio";
  /** The JDK whose collector the distribution tunes. */
  private static final int TUNED_JDK = 25;

  private final HotSpotDiagnosticMXBean jvm = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
  private final VMOption initial = jvm.getVMOption(OPTION);
  private final GarbageCollectorMXBean marker;
  private final MemoryPoolMXBean old;
  private long markingPauses;
  /** The smallest size of the old objects since the last marking. */
  private long liveBytes = Long.MAX_VALUE;

  private HeapGrowth(GarbageCollectorMXBean marker, MemoryPoolMXBean old) {
    this.marker = marker;
    this.old = old;
  }

  /**
   * Limits the growth until the environment is closed. Does nothing with another collector or JDK, or if the user has
   * set the ratio. Begins after a delay, because finding the beans would slow the start.
   */
  static void limit(Environment environment) {
    if (Runtime.version().feature() != TUNED_JDK) return;
    environment.timer().schedule(INTERVAL,
        () -> find().ifPresent(growth -> PeriodicTask.start(environment, "heap growth", INTERVAL, growth::adjust)));
  }

  private static Optional<HeapGrowth> find() {
    var marker = ManagementFactory.getGarbageCollectorMXBeans().stream()
        .filter(each -> each.getName().equals("G1 Concurrent GC")).findAny();
    var old = ManagementFactory.getMemoryPoolMXBeans().stream().filter(each -> each.getName().equals("G1 Old Gen"))
        .findAny();
    if (marker.isEmpty() || old.isEmpty()) return Optional.empty();
    return Optional.of(new HeapGrowth(marker.get(), old.get()))
        .filter(growth -> growth.initial.getOrigin() == VMOption.Origin.DEFAULT);
  }

  private void adjust() {
    long pauses = marker.getCollectionCount();
    long used = old.getUsage().getUsed();
    liveBytes = pauses == markingPauses ? Math.min(liveBytes, used) : used;
    markingPauses = pauses;
    long freePercent = 100 - 100 * liveBytes / Runtime.getRuntime().totalMemory();
    jvm.setVMOption(OPTION, freePercent < Integer.parseInt(initial.getValue()) ? initial.getValue() : "0");
  }
}
