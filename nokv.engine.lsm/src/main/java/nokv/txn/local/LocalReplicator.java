package nokv.txn.local;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import nokv.api.KvStore;
import nokv.runtime.assembly.InterpolatingOracle;
import nokv.spi.Environment;
import nokv.spi.Oracle;
import nokv.spi.Register;
import nokv.spi.Replicator;
import nokv.spi.StorageEngine;
import org.jspecify.annotations.Nullable;

/** The {@code local} replicator: no replication, a single engine is the whole store. Thread-safe. */
final class LocalReplicator implements Replicator {
  private final Environment environment;
  private final StorageEngine engine;
  private final LocalStore.Settings settings;
  private final Map<String, Register> registers = new ConcurrentHashMap<>();
  private @Nullable LocalStore store;

  LocalReplicator(Environment environment, StorageEngine engine, LocalStore.Settings settings) {
    this.environment = environment;
    this.engine = engine;
    this.settings = settings;
  }

  @Override
  public Register register(String name) {
    // Not computeIfAbsent: every opening would generate a class for its lambda.
    var created = new MetadataRegister(engine, name, settings.readOnly());
    return Objects.requireNonNullElse(registers.putIfAbsent(name, created), created);
  }

  @Override
  public synchronized KvStore store(Oracle oracle) {
    if (store != null) throw new IllegalStateException("the store of this replicator is open already");
    // The local oracle has timestamps without a request, unless its disk is stalled.
    Oracle prompt = oracle instanceof LocalOracle ? oracle : new InterpolatingOracle(oracle, environment.clock());
    store = new LocalStore(engine, prompt, environment, settings);
    return store;
  }

  @Override
  public CompletionStage<Long> newestVersion() {
    return CompletableFuture.completedFuture(engine.maxVersion());
  }

  @Override
  public synchronized Map<String, Object> stats() {
    var stats = new LinkedHashMap<String, Object>();
    if (store != null) stats.put("txn", store.metrics.stats());
    return stats;
  }

  @Override
  public synchronized void close() {
    if (store != null) store.close();
  }
}
