package nokv.launcher.cli;

import com.codahale.metrics.MetricRegistry;
import java.util.List;
import java.util.Map;
import nokv.runtime.assembly.StoreAssembler;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngineProvider;

/** Creates the environment of a node that has its own process, sized by the engine's options. */
public final class ProcessEnvironment {
  /** Memory budget of a command: a cache is of little use for one pass over the data. */
  private static final long COMMAND_BUDGET_BYTES = 48L << 20;
  private static final List<String> SIZES = List.of("memory_budget", "memtable_size", "block_cache_size");

  private ProcessEnvironment() {}

  /** Returns the environment of a server. */
  public static Environment.Owned ofServer(NodeConfig config, PluginRegistry plugins, MetricRegistry metrics) {
    return of(config, plugins, serverBudget(config, plugins), metrics);
  }

  /** Returns the memory budget of a server in bytes. */
  public static long serverBudget(NodeConfig config, PluginRegistry plugins) {
    // Requests need no reserve, because the caches return what they have borrowed.
    return MemoryBudget.serverBytes(engine(config, plugins), 0);
  }

  /** Returns the environment of a command that opens the node for one job. Sizes in the config apply to it too. */
  public static Environment.Owned ofCommand(NodeConfig config, PluginRegistry plugins) {
    boolean sized = SIZES.stream().anyMatch(config.blocks().getOrDefault("engine", Map.of())::containsKey);
    long budgetBytes = sized ? serverBudget(config, plugins) : COMMAND_BUDGET_BYTES;
    var threads = of(config, plugins, budgetBytes, new MetricRegistry());
    var heap = new HeapLimiter(threads.environment());
    return new Environment.Owned(threads.environment(), () -> {
      heap.close();
      threads.close();
    });
  }

  private static Options engine(NodeConfig config, PluginRegistry plugins) {
    return config.options(plugins.get(StorageEngineProvider.class, config.plugins().engine()));
  }

  private static Environment.Owned of(NodeConfig config, PluginRegistry plugins, long budgetBytes,
      MetricRegistry metrics) {
    return Environment.system(StoreAssembler.backgroundThreads(config, plugins), budgetBytes, metrics);
  }
}
