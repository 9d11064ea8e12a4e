package nokv.kafka;

import com.codahale.metrics.MetricRegistry;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;
import org.jspecify.annotations.Nullable;

/**
 * What all stores of a process share: threads, memory and the file system. So an open store costs no thread, and the
 * plugins are looked up once. Thread-safe.
 */
final class StoreHost {
  private static final PluginRegistry PLUGINS = PluginRegistry.installed();
  static final StorageEngineProvider ENGINE = PLUGINS.get(StorageEngineProvider.class, "lsm");
  static final ValueStoreProvider VALUES = PLUGINS.get(ValueStoreProvider.class, "vlog");
  /** With fewer threads, the flush of one store would often wait for the compactions of others. */
  private static final int MIN_BACKGROUND_THREADS = 4;
  /** Never closed: its threads end when they are idle. */
  private static @Nullable StoreHost process;

  private final Environment shared;
  private final Vfs vfs;
  private final Map<Long, MemoryBudget> budgets = new ConcurrentHashMap<>();

  /** @param shared clock and threads; its memory budget and metrics are not used */
  StoreHost(Environment shared, Vfs vfs) {
    this.shared = shared;
    this.vfs = vfs;
  }

  /** @throws nokv.api.ConfigException if the operating system is not supported */
  static synchronized StoreHost ofProcess() {
    if (process != null) return process;
    int threads = Math.max(MIN_BACKGROUND_THREADS, Runtime.getRuntime().availableProcessors());
    Environment environment = Environment.system(threads, 0, new MetricRegistry()).environment();
    VfsProvider os = PLUGINS.get(VfsProvider.class, "os");
    process = new StoreHost(environment, os.open(environment, Options.parse("os", os.options(), Map.of()), PLUGINS));
    return process;
  }

  Vfs vfs() {
    return vfs;
  }

  /** Returns the same budget to all applications that ask for the same size. */
  MemoryBudget budget(long bytes) {
    return budgets.computeIfAbsent(bytes, MemoryBudget::new);
  }

  /** Returns the environment of one more store. Metrics have the same names in all stores, so each has a registry. */
  Environment environment(MemoryBudget memory) {
    return new Environment(shared.clock(), shared.io(), shared.background(), shared.timer(), shared.random(),
        memory.forStore(), new MetricRegistry(), shared.syncs());
  }
}
