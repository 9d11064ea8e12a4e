package nokv.runtime.assembly;

import com.codahale.metrics.MetricRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import nokv.api.KvStore;
import nokv.api.Server;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.runtime.commit.TransactionRetry;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.internal.StoreRuntime;
import org.jspecify.annotations.Nullable;

/** What {@link nokv.api.NoKV} finds through {@link java.util.ServiceLoader}. */
public final class InstalledRuntime implements StoreRuntime {
  private static StoreAssembler assembler(Choice choice) {
    return new StoreAssembler(choice.config(), choice.options(), choice.metrics(), choice.memory());
  }

  @Override
  public KvStore open(Choice choice) {
    return assembler(choice).open();
  }

  @Override
  public KvStore openTopology(Path file, @Nullable MetricRegistry metrics, @Nullable MemoryBudget memory) {
    return StoreAssembler.openTopology(file, metrics, memory);
  }

  @Override
  public Server serve(Choice choice, String frontend, int port) {
    return assembler(choice).serve(frontend, port);
  }

  @Override
  public void restore(Choice choice, List<Path> backups, long at) {
    assembler(choice).restore(backups, at);
  }

  @Override
  public NodeConfig withDirectory(NodeConfig config, Path directory) {
    return config.withDirectory(StoreAssembler.toVfsPath(directory));
  }

  @Override
  public NodeConfig withMembers(NodeConfig config, String members) {
    return StoreAssembler.withMembers(config, members);
  }

  @Override
  public <T extends @Nullable Object> T compute(KvStore store, TransactionOptions options,
      @Nullable Duration timeLimit, Function<? super Transaction, ? extends T> work) {
    return TransactionRetry.of(store).run(store, options, timeLimit, work);
  }

  @Override
  public long commit(KvStore store, TransactionOptions options, Consumer<? super Transaction> work) {
    return TransactionRetry.of(store).commit(store, options, work);
  }

  @Override
  public boolean pause(KvStore store, int attempt) {
    return TransactionRetry.of(store).pause(attempt);
  }
}
