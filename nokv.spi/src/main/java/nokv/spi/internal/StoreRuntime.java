package nokv.spi.internal;

import com.codahale.metrics.MetricRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import nokv.api.KvStore;
import nokv.api.Server;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import org.jspecify.annotations.Nullable;

/** Implements {@link nokv.api.NoKV}, which describes each method. The module {@code nokv.runtime} provides it. */
public interface StoreRuntime {
  /**
   * What an application has chosen.
   *
   * @param config the configuration without the options
   * @param options by block and name, such as {@code engine.sync}; not validated yet
   * @param metrics null = a registry of the store's own
   * @param memory a budget that the store shares with others; null = the default
   */
  record Choice(NodeConfig config, Map<String, Object> options, @Nullable MetricRegistry metrics,
      @Nullable MemoryBudget memory) {}

  KvStore open(Choice choice);

  KvStore openTopology(Path file, @Nullable MetricRegistry metrics, @Nullable MemoryBudget memory);

  Server serve(Choice choice, String frontend, int port);

  /** Restores the state at a version; 0 = that of the last backup. */
  void restore(Choice choice, List<Path> backups, long at);

  NodeConfig withDirectory(NodeConfig config, Path directory);

  /** Returns the configuration of a client of some stores, whose addresses are separated by commas. */
  NodeConfig withMembers(NodeConfig config, String members);

  /** Implements {@link KvStore#compute}. Without a time limit, the number of attempts is limited. */
  <T extends @Nullable Object> T compute(KvStore store, TransactionOptions options, @Nullable Duration timeLimit,
      Function<? super Transaction, ? extends T> work);

  /** Implements {@link KvStore#transact(TransactionOptions, Consumer)}. */
  long commit(KvStore store, TransactionOptions options, Consumer<? super Transaction> work);

  /** Sleeps before another attempt at a write. Returns false if the thread was interrupted. */
  boolean pause(KvStore store, int attempt);
}
