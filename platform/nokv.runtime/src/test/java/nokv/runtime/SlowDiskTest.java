package nokv.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.codahale.metrics.MetricRegistry;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.Timer;
import nokv.spi.Vfs;
import org.junit.jupiter.api.Test;

/** Goal: slow syncs are counted, and the timer detects them while they are still running. */
class SlowDiskTest implements Clock {
  private final MetricRegistry metrics = new MetricRegistry();
  private final Deque<Runnable> timers = new ArrayDeque<>();
  private final List<Object> runningMillis = new ArrayList<>();
  private long nanos;

  @Override
  public long millis() {
    return nanos / 1_000_000;
  }

  @Override
  public long nanos() {
    return nanos;
  }

  /**
   * Returns a disk that supports only directory syncs. The sync of "slow" takes three seconds, during which timers run.
   */
  private Vfs disk() {
    return (Vfs) Proxy.newProxyInstance(
        Vfs.class.getClassLoader(), new Class<?>[] {Vfs.class}, (proxy, method, arguments) -> {
          if (!method.getName().equals("syncDirectory")) return null;
          nanos += Duration.ofMillis(arguments[0].equals("slow") ? 3000 : 1).toNanos();
          if (arguments[0].equals("slow")) timers.remove().run();
          runningMillis.add(runningSyncMillis());
          return null;
        });
  }

  private Object runningSyncMillis() {
    return metrics.getGauges().get("disk.running_sync_millis").getValue();
  }

  @Test
  void slowSyncsAreCountedAndRunningOnesCheckedUntilClose() {
    Timer timer = (delay, task) -> {
      timers.add(task);
      return () -> timers.remove(task);
    };
    var disk = new SlowDisk(
        disk(),
        new Environment(this, Runnable::run, Runnable::run, timer, () -> 1, new MemoryBudget(1 << 20), metrics),
        "slow");
    disk.syncDirectory("quick");
    assertEquals(0, metrics.counter("disk.slow_syncs").getCount());
    disk.syncDirectory("slow");
    disk.syncDirectory("slow");
    assertEquals(2, metrics.counter("disk.slow_syncs").getCount());
    assertEquals(3, metrics.timer("disk.sync_latency").getCount());
    assertEquals(List.of(0L, 3000L, 3000L), runningMillis, "only the store's directory counts");
    assertEquals(0L, runningSyncMillis());
    assertEquals(1, timers.size());
    disk.close();
    assertEquals(0, timers.size());
  }
}
