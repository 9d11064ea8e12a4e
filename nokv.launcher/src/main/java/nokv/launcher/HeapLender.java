package nokv.launcher;

import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.lang.management.MemoryUsage;
import java.time.Duration;
import java.util.List;
import nokv.runtime.memory.SpareHeap;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;

/** Measures the old objects of a server for {@link SpareHeap}, with any collector. Not thread-safe. */
final class HeapLender {
  /** Finding the beans would slow the start. */
  private static final Duration DELAY = Duration.ofSeconds(1);
  private static final Duration INTERVAL = Duration.ofMillis(250);

  /** The pools of young objects are full before each collection, so they support no threshold. */
  private final List<MemoryPoolMXBean> oldPools = ManagementFactory.getMemoryPoolMXBeans().stream()
      .filter(pool -> pool.getType() == MemoryType.HEAP && pool.isUsageThresholdSupported()).toList();
  private final List<GarbageCollectorMXBean> collectors = ManagementFactory.getGarbageCollectorMXBeans();
  /** The size of the old objects after their last collection. Each collection changes it. */
  private long lastCollectedBytes;

  private HeapLender() {}

  /** Lends the spare heap to the caches until the environment is closed. */
  static void start(Environment environment) {
    SpareHeap.grantTo(environment.memory());
    environment.timer().schedule(DELAY,
        () -> PeriodicTask.start(environment, "spare heap", INTERVAL, new HeapLender()::measure));
  }

  private void measure() {
    long limitBytes = 0;
    long usedBytes = 0;
    long collectedBytes = 0;
    for (MemoryPoolMXBean pool : oldPools) {
      MemoryUsage usage = pool.getUsage();
      limitBytes = Math.max(limitBytes, usage.getMax());
      usedBytes += usage.getUsed();
      if (pool.getCollectionUsage() instanceof MemoryUsage collected) collectedBytes += collected.getUsed();
    }
    long collections = collectors.stream().mapToLong(GarbageCollectorMXBean::getCollectionCount).sum();
    SpareHeap.OF_PROCESS.update(limitBytes, usedBytes, collectedBytes != lastCollectedBytes, collections);
    lastCollectedBytes = collectedBytes;
  }
}
