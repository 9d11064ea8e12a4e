package nokv.runtime.plugins;

import com.codahale.metrics.MetricRegistry;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.zip.CRC32C;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.LockedException;
import nokv.api.Timestamp;
import nokv.api.TooNewException;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.Provider;
import nokv.spi.StorageEngine;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStoreProvider;
import org.jspecify.annotations.Nullable;

/** Opens the directory of a node with any plugins, to see what they read. Changes no file and no metric of the node. */
record Trial(NodeDirectory node) {
  private static final int FAMILIES = 256;
  private static final int ENTRIES_OF_FAMILY = 16;

  /**
   * What an engine and a value store read.
   *
   * @param hasValueStore true if the value store has opened
   * @param lacksValues true if the value store has opened, but lacks a durable value of the sample
   * @param digest of the sampled values and the first entries of each family; null if any of them cannot be read
   */
  record Reading(long maxVersion, ValueSample sample, boolean hasValueStore, boolean lacksValues,
      @Nullable Long digest) {}

  /** Returns null if the engine does not open. */
  @Nullable
  Reading read(String engineName, String valueStoreName) {
    return read(engineName, valueStoreName, ENTRIES_OF_FAMILY);
  }

  /** Reads all live entries, and returns their digest; null if any cannot be read. */
  @Nullable
  Long digestOfAll(NodeConfig.Plugins plugins) {
    return read(plugins.engine(), plugins.valueStore(), Long.MAX_VALUE) instanceof Reading all ? all.digest : null;
  }

  private @Nullable Reading read(String engineName, String valueStoreName, long entriesOfFamily) {
    try (TrialValues values = openValues(valueStoreName); StorageEngine engine = openEngine(engineName, values)) {
      boolean lacksValues = values.isOpen() && !values.sample().durable().stream().allMatch(values::has);
      return new Reading(engine.maxVersion(), values.sample(), values.isOpen(), lacksValues,
          lacksValues ? null : digest(engine, values, entriesOfFamily));
    } catch (LockedException | TooNewException e) {
      throw e;
    } catch (RuntimeException _) {
      return null;
    }
  }

  private static @Nullable Long digest(StorageEngine engine, TrialValues values, long entriesOfFamily) {
    long digest = engine.maxVersion();
    try {
      // A sum, because the pointers have no order.
      for (ValuePointer pointer : values.sample().durable()) digest += checksum(values.read(pointer));
      for (int family = 0; family < FAMILIES; family++) {
        // At the greatest timestamp, every entry with an expiry would be gone.
        try (var entries = engine.scan(family, KeyRange.ALL, Direction.FORWARD, engine.maxVersion(), null)) {
          for (long i = 0; i < entriesOfFamily && entries.next(); i++) {
            digest = 31 * digest + checksum(entries.key()) + checksum(entries.value());
          }
        }
      }
      return digest;
    } catch (RuntimeException _) {
      return null;
    }
  }

  private static long checksum(byte[] bytes) {
    var crc = new CRC32C();
    crc.update(bytes);
    return crc.getValue();
  }

  /** Returns true if the selected engine has entries or log records of a replicator. */
  boolean findsReplicatorState() {
    var chosen = node.config().plugins();
    try (TrialValues values = openValues(chosen.valueStore());
        StorageEngine engine = openEngine(chosen.engine(), values);
        var entries = engine.scan(ColumnFamily.LOCAL.id(), KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
      var found = new AtomicBoolean(entries.next());
      if (!found.get()) engine.log().replay((_, _) -> found.set(true));
      return found.get();
    }
  }

  TrialValues openValues(String name) {
    try {
      var provider = node.plugins().get(ValueStoreProvider.class, name);
      return new TrialValues(provider.open(environment(), options(provider), new ReadOnlyVfs(node.vfs()),
          node.config().directory(), true));
    } catch (RuntimeException _) {
      return new TrialValues(null);
    }
  }

  private StorageEngine openEngine(String name, TrialValues values) {
    var provider = node.plugins().get(StorageEngineProvider.class, name);
    return provider.open(environment(), options(provider), new ReadOnlyVfs(node.vfs()), values,
        node.config().directory(), true);
  }

  /** The block may have further options, of the selected plugin. */
  private Options options(Provider provider) {
    var given = new HashMap<>(node.config().blocks().getOrDefault(provider.block(), Map.of()));
    given.keySet().retainAll(provider.options().stream().map(Option::name).toList());
    return Options.parse(provider.block(), provider.options(), given);
  }

  private Environment environment() {
    Environment own = node.environment();
    return new Environment(own.clock(), own.io(), own.background(), own.timer(), own.random(),
        new MemoryBudget(own.memory().limitBytes()), new MetricRegistry(), own.syncs());
  }
}
