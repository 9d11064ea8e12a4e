package nokv.api;

import com.codahale.metrics.MetricRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.function.Consumer;
import java.util.function.Function;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.internal.CallerTrace;
import nokv.spi.internal.Counters;
import nokv.spi.internal.LoopEntries;
import nokv.spi.internal.StoreRuntime;
import nokv.spi.txn.Limits;
import org.jspecify.annotations.Nullable;

/**
 * Entry point for applications: opens stores, connects to clusters and restores backups.
 * <pre>{@code
 * try (KvStore store = NoKV.open(Path.of("data"))) {
 *   store.put(key, value);
 * }
 * }</pre>
 *
 * <p>The configuration selects the engine, the file system and all other plugins. They are found on the module path or
 * class path. All methods are thread-safe. A path of another file system than the default one, such as that of a zip
 * file, is refused with {@link InvalidArgumentException}.
 */
public final class NoKV {
  private static final @Nullable StoreRuntime RUNTIME = ServiceLoader
      .load(StoreRuntime.class, NoKV.class.getClassLoader()).findFirst().orElse(null);

  private NoKV() {}

  private static StoreRuntime runtime() {
    if (RUNTIME != null) return RUNTIME;
    throw new ConfigException("NoKV cannot run without the artifact nokv:nokv.runtime; add it to the module path or "
        + "class path, or depend on nokv:nokv-embedded");
  }

  /**
   * Opens an embedded store with default options, or creates it if the directory is missing or empty.
   *
   * @param directory the store's directory
   * @return the store; close it to release the directory
   * @throws LockedException if the directory is open already, in this or another process
   * @throws CorruptException if the store's files are damaged; nothing was changed
   * @throws ConfigException if the directory holds other files than a store's
   */
  public static KvStore open(Path directory) {
    return options().directory(directory).open();
  }

  /**
   * Opens the store that a topology file describes: a client of a cluster if the file has {@code members} or
   * {@code stores}, otherwise an embedded store. Requires {@code nokv.config} on the module path or class path, because
   * it contains the reader for these files.
   *
   * @param file the topology file, see {@code docs/reference/configuration.md}
   * @return the store; close it to release its threads and connections
   * @throws ConfigException if the file is invalid or no reader is installed
   * @throws LockedException if the directory of the embedded store is open already
   */
  public static KvStore fromConfig(Path file) {
    return runtime().openTopology(file, null, null);
  }

  /**
   * Like {@link #fromConfig(Path)}, with a memory budget that several stores share, see {@link OpenOptions#memory}.
   *
   * @param file the topology file
   * @param memory the budget, which replaces {@code engine.memory_budget}
   * @return the store; close it to release its threads and connections
   * @throws ConfigException if the file is invalid, no reader is installed, or the budget is too small for one more
   *     store
   * @throws LockedException if the directory of the embedded store is open already
   */
  public static KvStore fromConfig(Path file, MemoryBudget memory) {
    return runtime().openTopology(file, null, memory);
  }

  /**
   * Like {@link #fromConfig(Path)}, with the application's registry, see {@link OpenOptions#metrics}.
   *
   * @param file the topology file
   * @param metrics gets the metrics of the embedded store, or of the client of a cluster
   * @return the store; close it to release its threads and connections
   * @throws ConfigException if the file is invalid or no reader is installed
   * @throws LockedException if the directory of the embedded store is open already
   */
  public static KvStore fromConfig(Path file, MetricRegistry metrics) {
    return runtime().openTopology(file, metrics, null);
  }

  /**
   * Restores backups into a directory. Into an empty directory, restore a full backup and then its incremental backups.
   * Further incremental backups can be added later if the store was not written to since. The store must not be open.
   * Blocks until all backups are restored.
   *
   * @param directory the directory of the restored store
   * @param backups directories written by {@link KvStore#backup}, in the order in which they were taken
   * @throws InvalidArgumentException if a backup does not begin at the version where the store ends, or the store was
   *     written to
   * @throws CorruptException if a backup is damaged; the message names file and offset
   * @throws LockedException if the directory is open already, in this or another process
   */
  public static void restore(Path directory, List<Path> backups) {
    runtime().restore(options().directory(directory).choice(), backups, 0);
  }

  /**
   * Restores the state at an earlier version, such as the one before a mistake. Like {@link #restore(Path, List)}, but if
   * it fails, begin again with an empty directory.
   *
   * @param directory the directory of the restored store
   * @param backups a full backup, and incremental ones up to the version or later
   * @param at the version, not before the end of the full backup. {@link Timestamp#endOf} returns that of a time
   * @throws InvalidArgumentException if the backups do not have this state
   */
  public static void restore(Path directory, List<Path> backups, long at) {
    runtime().restore(options().directory(directory).choice(), backups, at);
  }

  /**
   * Returns options with all defaults. The default directory is {@code nokv-data} in the working directory.
   *
   * @return new, independent options
   */
  public static OpenOptions options() {
    return new OpenOptions();
  }

  /**
   * Options for opening an embedded store or, with {@link #members}, a client of a cluster. {@link #set} takes every
   * option of a plugin, and the selection of plugins, such as {@code plugins.oracle}; see
   * {@code docs/reference/configuration.md}. Only {@link NoKV#fromConfig} reads system properties and environment
   * variables. Not thread-safe. Each method returns this object.
   */
  public static final class OpenOptions {
    private final Map<String, Object> settings = new LinkedHashMap<>();
    private NodeConfig config = NodeConfig.embedded("nokv-data");
    private @Nullable MetricRegistry metrics;
    private @Nullable MemoryBudget memory;

    private OpenOptions() {}

    private StoreRuntime.Choice choice() {
      return new StoreRuntime.Choice(config, settings, metrics, memory);
    }

    /**
     * Sets the store's directory.
     *
     * @param directory the directory; {@link #open} creates it if it is missing. A leading {@code ~} is the user's home
     * @return this
     */
    public OpenOptions directory(Path directory) {
      config = runtime().withDirectory(config, directory);
      return this;
    }

    /**
     * Makes {@link #open} return a client of a cluster instead of an embedded store. The client keeps no data in a
     * directory. It connects when it is first used, so it opens even while the cluster is down. Needs the artifacts
     * {@code nokv.raftstore} and {@code nokv.tso}. Preview.
     * <pre>{@code
     * KvStore store = NoKV.options().members("10.0.0.1,10.0.0.2,10.0.0.3").tls(ca, certificate, key).open();
     * }</pre>
     *
     * @param addresses the stores' own {@code --members}, in the same order: each a host or {@code host:port}, with the
     *     port 20170 by default. One argument may have several, separated by commas
     * @return this
     * @throws ConfigException if an address is invalid or repeated, or there are fewer than three
     */
    public OpenOptions members(String... addresses) {
      config = runtime().withMembers(config, String.join(",", List.of(addresses)));
      return this;
    }

    /**
     * Connects to the {@link #members} with mutual TLS. Short for setting {@code security.tls_ca},
     * {@code security.tls_cert} and {@code security.tls_key}; set only the first if the stores require no certificate.
     * Preview.
     *
     * @param ca PEM file with the authorities of the stores' certificates
     * @param certificate PEM file with this client's certificate, followed by the intermediate certificates
     * @param key PEM file with the private key of the certificate, not encrypted
     * @return this
     */
    public OpenOptions tls(Path ca, Path certificate, Path key) {
      return set("security.tls_ca", ca)
          .set("security.tls_cert", certificate)
          .set("security.tls_key", key);
    }

    /**
     * Sets one option, such as {@code set("engine.sync", "interval")}. {@link #open} validates it.
     *
     * @param key block and name of the option, as in the config file
     * @param value the value: text as in the config file, a number, a boolean, a {@link java.time.Duration} or a list.
     *     A number for a size is in bytes
     * @return this
     */
    public OpenOptions set(String key, Object value) {
      settings.put(key, value);
      return this;
    }

    /**
     * Selects the file system. Default {@code os}; {@code mem} keeps all files in memory and loses them on close.
     *
     * @param name name of an installed {@code VfsProvider}
     * @return this
     */
    public OpenOptions vfs(String name) {
      return set("plugins.vfs", name);
    }

    /**
     * Selects the value store. Default {@code vlog}, which separates large values from keys; {@code inline} keeps all
     * values in the LSM tree.
     *
     * @param name name of an installed {@code ValueStoreProvider}
     * @return this
     */
    public OpenOptions valueStore(String name) {
      return set("plugins.value_store", name);
    }

    /**
     * Selects the source of timestamps. Default {@code local}.
     *
     * @param name name of an installed {@code OracleProvider}
     * @return this
     */
    public OpenOptions oracle(String name) {
      return set("plugins.oracle", name);
    }

    /**
     * Selects the services that run while the store is open, such as {@code admin} for the admin page. Each needs its
     * artifact, see {@code docs/guide/services.md}. Default none. Preview.
     *
     * @param names names of installed services
     * @return this
     */
    public OpenOptions services(String... names) {
      return set("plugins.services", List.of(names));
    }

    /**
     * Opens the store read-only: no file is changed, and writes throw {@link ReadOnlyException}.
     *
     * @return this
     */
    public OpenOptions readOnly() {
      config = config.withReadOnly(true);
      return this;
    }

    /**
     * Registers the store's metrics in the application's registry, with timers for its reads and commits. Closing the
     * store removes its gauges. The application's own metrics stay: if it has taken a name, the store's metric gets the
     * prefix {@code nokv.}. A second open store in the same registry has the prefix {@code nokv-2.}, and so on.
     *
     * @param registry the application's registry
     * @return this
     */
    public OpenOptions metrics(MetricRegistry registry) {
      metrics = registry;
      return this;
    }

    /**
     * Opens the store with a memory budget that it shares with other stores of this process. Together they use about as
     * much as a single store with this budget would: one block cache, which keeps what is read most, and memtables
     * whose size depends on how much the other stores write at the moment. A store that is idle leaves its memory to
     * the others, and closing it releases all of its memory. An idle store takes less than a mebibyte and no thread.
     * <pre>{@code
     * var memory = new MemoryBudget(100L << 20);
     * KvStore users = NoKV.options().directory(Path.of("users")).memory(memory).open();
     * KvStore orders = NoKV.options().directory(Path.of("orders")).memory(memory).open();
     * }</pre>
     *
     * @param budget the budget, which replaces {@code engine.memory_budget}. By default, all stores that do not set
     *     the size of their memory share one budget
     * @return this
     */
    public OpenOptions memory(MemoryBudget budget) {
      memory = budget;
      return this;
    }

    /**
     * Opens or creates the store, or a client of the {@link #members}.
     *
     * @return the store; close it to release the directory or the connections
     * @throws ConfigException if an option is unknown or has an invalid value
     * @throws LockedException if the directory is open already, in this or another process
     * @throws CorruptException if the store's files are damaged; nothing was changed
     */
    public KvStore open() {
      return runtime().open(choice());
    }

    /**
     * Opens or creates the store and starts a frontend on it, on this machine's loopback address.
     * {@code NoKV.options().vfs("mem").serve("resp", 0)} is a Redis server for a test; it needs the artifact
     * {@code nokv.protocol.resp} on the module path or class path. Throws like {@link #open}.
     *
     * @param frontend name of an installed {@code ProtocolFrontendProvider}
     * @param port the port to listen on; 0 = a free one, see {@link Server#port}
     * @return the store and the frontend's address; close it to stop both
     */
    public Server serve(String frontend, int port) {
      return runtime().serve(choice(), frontend, port);
    }
  }

  /** What the default methods of the API need of the implementation. No other class of this package uses the SPI. */
  static final class Internals {
    private Internals() {}

    /** See {@link StoreRuntime#compute}. */
    static <T extends @Nullable Object> T compute(KvStore store, TransactionOptions options,
        @Nullable Duration timeLimit, Function<? super Transaction, ? extends T> work) {
      return runtime().compute(store, options, timeLimit, work);
    }

    /** See {@link StoreRuntime#pause}. */
    static boolean pause(KvStore store, int attempt) {
      return runtime().pause(store, attempt);
    }

    /** See {@link StoreRuntime#commit}. */
    static long commit(KvStore store, TransactionOptions options, Consumer<? super Transaction> work) {
      return runtime().commit(store, options, work);
    }

    /** See {@link Limits#expiry}. */
    static long expiry(long nowMillis, Duration ttl) {
      return Limits.expiry(nowMillis, ttl);
    }

    /** See {@link Counters#sum}. */
    static byte[] sum(byte @Nullable [] stored, long delta) {
      return Counters.sum(stored, Codec.LONG.encode(delta));
    }

    /** See {@link LoopEntries}. */
    static Iterator<Entry> iterate(Reader reader, ColumnFamily family, KeyRange range, Direction direction) {
      return new LoopEntries(reader, family, range, direction);
    }

    /** See {@link CallerTrace#addTo}. */
    static RuntimeException withCaller(RuntimeException failure) {
      return CallerTrace.addTo(failure);
    }
  }
}
