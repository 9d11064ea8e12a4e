package nokv.protocol.resp.settings;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import nokv.protocol.resp.wire.Glob;
import nokv.protocol.resp.wire.RedisError;
import nokv.runtime.standby.StandbyStore;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The parameters of CONFIG GET and SET, kept until the server stops. The getters below read those that have an effect.
 * The others exist for clients and tools that read and restore them; {@link UnsupportedValues} refuses the changes that
 * would promise more than the server does. Thread-safe: a change replaces all values at once.
 */
public final class ServerSettings {
  public static final int DATABASES = 16;
  private static final Logger LOG = LoggerFactory.getLogger(ServerSettings.class);
  private static final long MAX_BYTES = Runtime.getRuntime().maxMemory() / 64;
  private static final String TABLE = """
      databases number 16 fixed
      cluster-enabled flag no fixed
      daemonize flag no fixed
      io-threads number 1 fixed
      replicaof/slaveof text - fixed
      port number 6379 0 65535
      bind text -
      dir text -
      dbfilename text dump.rdb
      maxclients number 10000 1 4294967295
      maxmemory size 0
      maxmemory-clients size_or_percent 25%
      maxmemory-samples number 5 1 2147483647
      maxmemory-eviction-tenacity number 10 0 100
      maxmemory-policy choice noeviction volatile-lru volatile-lfu volatile-random volatile-ttl \
      allkeys-lru allkeys-lfu allkeys-random noeviction
      requirepass text -
      masterauth text -
      masteruser text -
      tls-replication flag no
      protected-mode flag no
      timeout number 0 0 2147483647
      tcp-keepalive number 7200 0 2147483647
      save text -
      appendonly flag no
      appendfsync choice everysec everysec always no
      auto-aof-rewrite-percentage number 100 0 2147483647
      auto-aof-rewrite-min-size size 67108864
      aof-use-rdb-preamble flag yes
      aof-load-truncated flag yes
      aof-rewrite-incremental-fsync flag yes
      aof-timestamp-enabled flag no
      no-appendfsync-on-rewrite flag no
      appendfilename text appendonly.aof fixed
      appenddirname text appendonlydir fixed
      aclfile text - fixed
      logfile text - fixed
      stop-writes-on-bgsave-error flag yes
      rdbcompression flag yes
      rdbchecksum flag yes fixed
      rdb-save-incremental-fsync flag yes
      rdb-del-sync-files flag no
      repl-backlog-size size 1048576 1
      repl-backlog-ttl number 3600
      repl-timeout number 60 1 2147483647
      repl-disable-tcp-nodelay flag no
      repl-diskless-sync flag yes
      repl-diskless-sync-max-replicas number 0 0 2147483647
      repl-diskless-load choice disabled disabled on-empty-db swapdb
      repl-ping-replica-period/repl-ping-slave-period number 10 1 2147483647
      repl-diskless-sync-delay number 5 0 2147483647
      replica-serve-stale-data/slave-serve-stale-data flag yes
      replica-read-only/slave-read-only flag yes
      replica-priority/slave-priority number 100 0 2147483647
      replica-lazy-flush/slave-lazy-flush flag no
      replica-ignore-maxmemory/slave-ignore-maxmemory flag yes
      replica-announced flag yes
      replica-announce-ip/slave-announce-ip text -
      replica-announce-port/slave-announce-port number 0 0 65535
      min-replicas-to-write/min-slaves-to-write number 0 0 2147483647
      min-replicas-max-lag/min-slaves-max-lag number 10 0 2147483647
      loglevel choice notice debug verbose notice warning
      hz number 10 0 2147483647
      dynamic-hz flag yes
      activerehashing flag yes
      activedefrag flag no
      active-defrag-ignore-bytes size 104857600 1
      active-defrag-threshold-lower number 10 0 1000
      active-defrag-threshold-upper number 100 0 1000
      active-defrag-cycle-min number 1 1 99
      active-defrag-cycle-max number 25 1 99
      active-defrag-max-scan-fields number 1000 1
      jemalloc-bg-thread flag yes
      crash-log-enabled flag yes
      crash-memcheck-enabled flag yes
      shutdown-timeout number 10 0 2147483647
      active-expire-effort number 1 1 10
      lazyfree-lazy-eviction flag no
      lazyfree-lazy-expire flag no
      lazyfree-lazy-server-del flag no
      lazyfree-lazy-user-del flag no
      lazyfree-lazy-user-flush flag no
      lfu-log-factor number 10 0 2147483647
      lfu-decay-time number 1 0 2147483647
      slowlog-log-slower-than/commandlog-execution-slower-than number 10000 -1
      slowlog-max-len/commandlog-slow-execution-max-len number 128
      commandlog-request-larger-than number 1048576 -1
      commandlog-large-request-max-len number 128
      commandlog-reply-larger-than number 1048576 -1
      commandlog-large-reply-max-len number 128
      latency-monitor-threshold number 0
      latency-tracking flag yes
      latency-tracking-info-percentiles text 50_99_99.9
      acllog-max-len number 128
      acl-pubsub-default choice resetchannels allchannels resetchannels
      notify-keyspace-events events -
      tracking-table-max-keys number 1000000
      busy-reply-threshold/lua-time-limit number 5000
      proto-max-bulk-len size 536870912 1048576 536870912
      client-query-buffer-limit size 1073741824 1048576 4294967296
      client-output-buffer-limit limits normal_0_0_0_slave_268435456_67108864_60_pubsub_33554432_8388608_60
      hash-max-listpack-entries/hash-max-ziplist-entries number 512
      hash-max-listpack-value/hash-max-ziplist-value size 64
      list-max-listpack-size/list-max-ziplist-size number -2 -2147483648 2147483647
      list-compress-depth number 0 0 2147483647
      set-max-intset-entries number 512
      zset-max-listpack-entries/zset-max-ziplist-entries number 128
      zset-max-listpack-value/zset-max-ziplist-value size 64
      stream-node-max-entries number 100
      stream-node-max-bytes size 4096
      hll-sparse-max-bytes size 3000
      sanitize-dump-payload choice no no yes clients
      set-proc-title flag yes fixed
      key-load-delay number 0 -2147483648 2147483647 hidden
      rdb-key-save-delay number 0 -2147483648 2147483647 hidden
      """;

  private final Map<String, ConfigParameter> byName = new HashMap<>();
  /** The parameters whose change was logged as having no effect; guarded by this object. */
  private final Set<String> ignored = new HashSet<>();
  private volatile Map<String, String> values = Map.of();
  private volatile BooleanSupplier refusesData = () -> false;
  private volatile Runnable onChange = () -> {};
  /** Null = this server cannot save an RDB file. */
  private volatile @Nullable Runnable onSavePoints;
  // Read for every command
  private volatile long slowLogMicros;
  private volatile long largeRequestBytes;
  private volatile long largeReplyBytes;
  private volatile long latencyThresholdMillis;
  private volatile long maxMemoryBytes;
  private volatile EvictionPolicy evictionPolicy = EvictionPolicy.parse("noeviction");
  private volatile long clientMemoryBytes;
  private volatile int keyspaceEvents;
  private volatile int eventsWantedElsewhere;
  private volatile OutputBufferLimit normalLimit = new OutputBufferLimit(0, 0, 0);
  private volatile OutputBufferLimit pubSubLimit = normalLimit;
  private volatile OutputBufferLimit replicaLimit = normalLimit;
  private volatile long minReplicas;
  private volatile boolean saveFailed;
  private volatile LongSupplier goodReplicas = () -> 0;
  private volatile long maxClients;
  private volatile long maxBulkBytes;
  private volatile long maxRequestBytes;
  private volatile boolean readOnlyReplica;
  private volatile boolean replica;
  private volatile @Nullable StandbyStore standby;
  /** True if other gateways write to the store too; false on a node, whose store is in its process. */
  public final boolean sharedStore;
  /** The option {@code resp.always_master}. */
  public final boolean alwaysMaster;
  public final Durability durability;
  /** The greatest {@code maxclients} for which the process may open enough files. */
  final long possibleClients;
  private final ClusterMode clusterMode;
  private final boolean clusterNode;
  private volatile boolean loading;
  private volatile boolean sourceLoading;
  private volatile Runnable beforeLoadingEnds = () -> {};

  /**
   * Creates the parameters with their initial values.
   *
   * @param directory the node's data directory
   * @param maxClients upper limit of maxclients
   * @param sharedStore true if the server is a gateway of a cluster
   */
  public ServerSettings(RespOptions options, String directory, long maxClients, boolean sharedStore,
      Durability durability) {
    this.possibleClients = maxClients;
    this.durability = durability;
    this.sharedStore = sharedStore;
    this.alwaysMaster = options.alwaysMaster();
    this.clusterMode = options.cluster().on(sharedStore);
    this.clusterNode = sharedStore && clusterMode == ClusterMode.YES;
    Map<String, String> own = new HashMap<>(Map.of("port", String.valueOf(options.port()), "bind", options.host(),
        "maxclients",
        String.valueOf(Math.min(options.maxConnections(), maxClients)),
        "timeout", String.valueOf(options.idleTimeout().toSeconds()), "io-threads",
        String.valueOf(options.ioThreads()), "requirepass", options.password(), "proto-max-bulk-len",
        String.valueOf(options.maxBulkBytes()),
        "client-query-buffer-limit", String.valueOf(options.maxRequestBytes()), "dir",
        Path.of(directory).toAbsolutePath().toString(), "notify-keyspace-events", options.keyEvents()));
    own.putAll(durability.parameters());
    own.put("shutdown-timeout", String.valueOf(options.closeTimeout().toSeconds()));
    own.put("masteruser", options.primaryUser());
    own.put("masterauth", options.primaryPassword());
    own.put("tls-replication", options.encryptsReplication() ? "yes" : "no");
    own.put("maxmemory", String.valueOf(options.maxMemoryBytes()));
    own.put("maxmemory-policy", options.maxMemoryPolicy());
    var initial = new LinkedHashMap<String, String>();
    TABLE.lines().map(ConfigParameter::parse).forEach(parameter -> {
      byName.put(parameter.name(), parameter);
      if (parameter.alias() != null) byName.put(parameter.alias(), parameter);
      initial.put(parameter.name(), own.getOrDefault(parameter.name(), parameter.initial()));
    });
    if (clusterMode == ClusterMode.YES) initial.put("cluster-enabled", "yes");
    apply(initial);
  }

  private void apply(Map<String, String> all) {
    values = Map.copyOf(all);
    slowLogMicros = number("slowlog-log-slower-than");
    largeRequestBytes = number("commandlog-request-larger-than");
    largeReplyBytes = number("commandlog-reply-larger-than");
    latencyThresholdMillis = number("latency-monitor-threshold");
    maxMemoryBytes = number("maxmemory");
    evictionPolicy = EvictionPolicy.parse(get("maxmemory-policy"));
    clientMemoryBytes = clientMemoryBytes(get("maxmemory-clients"));
    minReplicas = number("min-replicas-to-write");
    maxClients = number("maxclients");
    maxBulkBytes = number("proto-max-bulk-len");
    maxRequestBytes = number("client-query-buffer-limit");
    readOnlyReplica = isOn("replica-read-only");
    keyspaceEvents = KeyspaceEventFlags.parse(get("notify-keyspace-events"));
    String[] limits = get("client-output-buffer-limit").split(" ");
    normalLimit = OutputBufferLimit.parse(limits, 0);
    replicaLimit = OutputBufferLimit.parse(limits, 4);
    pubSubLimit = OutputBufferLimit.parse(limits, 8);
  }

  public Map<String, String> matching(String... patterns) {
    var found = new TreeMap<String, String>();
    for (String pattern : patterns) {
      ConfigParameter exact = byName.get(pattern);
      if (exact != null) found.put(pattern, get(exact.name()));
      var glob = new Glob(pattern.getBytes(StandardCharsets.UTF_8));
      byName.forEach((name, parameter) -> {
        if (!parameter.hidden() && glob.matches(name.getBytes(StandardCharsets.UTF_8))) {
          found.put(name, get(parameter.name()));
        }
      });
    }
    return found;
  }

  /**
   * Sets several parameters, all or none.
   *
   * @throws RedisError if one is unknown, cannot be changed, or has an invalid value
   */
  public synchronized void set(Map<String, String> changes) {
    var changed = new HashMap<>(values);
    var seen = new HashSet<String>();
    for (String name : changes.keySet()) {
      if (!byName.containsKey(name.toLowerCase(Locale.ROOT))) {
        throw new RedisError("ERR Unknown option or number of arguments for CONFIG SET - '" + name + "'");
      }
    }
    for (var change : changes.entrySet()) {
      ConfigParameter parameter = parameter(change.getKey());
      if (parameter.fixed()) throw failed(change.getKey(), "can't set immutable config");
      if (!seen.add(parameter.name())) throw duplicate(change.getKey());
      String present = get(parameter.name());
      try {
        String value = parameter.normalize(change.getValue(), present);
        String reason = value.equals(present) ? null : UnsupportedValues.reason(parameter.name(), value, this);
        if (reason != null) throw new IllegalArgumentException(reason);
        changed.put(parameter.name(), value);
        if (value.length() > present.length()
            && changed.values().stream().mapToLong(String::length).sum() > MAX_BYTES) {
          throw new IllegalArgumentException("all parameters together may take a 64th of the heap");
        }
      } catch (IllegalArgumentException e) {
        throw failed(change.getKey(), String.valueOf(e.getMessage()));
      }
    }
    durability.parameters().forEach((name, actual) -> keep(changed, name, actual));
    apply(changed);
    onChange.run();
    if (seen.contains("save") && onSavePoints instanceof Runnable action) action.run();
  }

  /** The store does more than a weaker value asks, and tools read these parameters to learn what it does. */
  private void keep(Map<String, String> changed, String name, String actual) {
    String asked = changed.put(name, actual);
    if (actual.equals(asked) || !ignored.add(name)) return;
    LOG.warn("CONFIG SET {} {} has no effect, and the value stays {}; set engine.sync in the config file instead", name,
        asked, actual);
  }

  private ConfigParameter parameter(String name) {
    return java.util.Objects.requireNonNull(byName.get(name.toLowerCase(Locale.ROOT)));
  }

  public static RedisError duplicate(String name) {
    return failed(name, "duplicate parameter");
  }

  private static RedisError failed(String name, String reason) {
    return new RedisError("ERR CONFIG SET failed (possibly related to argument '" + name + "') - " + reason);
  }

  /** Returns the value of a parameter by its current name. */
  public String get(String name) {
    return java.util.Objects.requireNonNull(values.get(name), name);
  }

  public long number(String name) {
    return Long.parseLong(get(name));
  }

  public boolean isOn(String name) {
    return "yes".equals(get(name));
  }

  /** Time after which other commands get BUSY while a script runs; 0 = never. */
  public long busyReplyThresholdMillis() {
    return number("busy-reply-threshold");
  }

  /** Minimum duration of the commands in the slow log; negative = log switched off. */
  public long slowLogMicros() {
    return slowLogMicros;
  }

  /** Minimum length of the requests in the command log; negative = log switched off. */
  public long largeRequestBytes() {
    return largeRequestBytes;
  }

  /** Minimum length of the replies in the command log; negative = log switched off. */
  public long largeReplyBytes() {
    return largeReplyBytes;
  }

  /** Minimum duration of a latency spike; 0 = monitoring switched off. */
  public long latencyThresholdMillis() {
    return latencyThresholdMillis;
  }

  /** Size of all data from which on keys are evicted, or commands that add data are refused; 0 = no limit. */
  public long maxMemoryBytes() {
    return maxMemoryBytes;
  }

  public EvictionPolicy evictionPolicy() {
    return evictionPolicy;
  }

  /**
   * Sets what enforces {@code maxmemory}.
   *
   * @param refuses returns true if commands that add data must be refused
   * @param changed called after each change of a parameter
   */
  public void enforceMaxMemory(BooleanSupplier refuses, Runnable changed) {
    refusesData = refuses;
    onChange = changed;
  }

  /** Sets what is called after each change of {@code save}. */
  public void enforceSavePoints(Runnable changed) {
    onSavePoints = changed;
  }

  /** A gateway and a standby cannot count the writes that bypass them. */
  boolean supportsSavePoints() {
    return onSavePoints != null && !sharedStore && !isStandby();
  }

  /**
   * Limit of the memory that pending requests and unread replies of all clients hold. A percentage refers to the
   * maximum heap; 0 = no limit.
   */
  public long clientMemoryBytes() {
    return clientMemoryBytes;
  }

  private static long clientMemoryBytes(String value) {
    long bytes = value.endsWith("%")
        ? Runtime.getRuntime().maxMemory() / 100 * Long.parseLong(
            value.substring(0, value.length() - 1))
        : Long.parseLong(value);
    return bytes == 0 ? Long.MAX_VALUE : bytes;
  }

  public static long usedMemoryBytes() {
    Runtime runtime = Runtime.getRuntime();
    return runtime.totalMemory() - runtime.freeMemory();
  }

  /** Returns true if {@code maxmemory} is set and exceeded by the data, and no key can be evicted. */
  public boolean isShortOfMemory() {
    return maxMemoryBytes > 0 && refusesData.getAsBoolean();
  }

  /** Sets whether this server follows another one. */
  public void setReplica(boolean is) {
    replica = is;
  }

  /** Sets whether the keys are incomplete, because a snapshot is being loaded. */
  public void setLoading(boolean is) {
    if (loading && !is) beforeLoadingEnds.run();
    loading = is;
  }

  /** Sets what has to happen before clients can read the loaded data. It runs in {@link #setLoading}, and may block. */
  public void beforeLoadingEnds(Runnable action) {
    beforeLoadingEnds = action;
  }

  /** Sets whether the source of this standby is loading a snapshot, so that the copied keys are incomplete. */
  public void setSourceLoading(boolean is) {
    sourceLoading = is;
  }

  /** Returns true if the keys are incomplete. */
  public boolean isLoading() {
    return loading || sourceLoading;
  }

  /** Returns what {@link #setLoading} has set. */
  public boolean isLoadingItself() {
    return loading;
  }

  /** Returns true if this server follows another one, which then decides what is deleted. */
  public boolean isReplica() {
    return replica || isStandby();
  }

  /** Returns true if clients may not write, because this server follows another one. */
  public boolean refusesWrites() {
    return isStandby() || replica && readOnlyReplica;
  }

  /** Sets the store if it is the copy of another one, whose changes bypass this server; otherwise null. */
  public void setStandby(@Nullable StandbyStore store) {
    standby = store;
  }

  public boolean isStandby() {
    return standby != null;
  }

  public boolean isFollowingSource() {
    return standby instanceof StandbyStore store && store.isFollowing();
  }

  /** Returns the reply to a write while {@link #refusesWrites}. */
  public RedisError readOnlyError() {
    return isStandby() ? RedisError.READ_ONLY_STANDBY : RedisError.READ_ONLY_REPLICA;
  }

  /** How this server answers cluster clients; never AUTO on an embedded node. */
  public ClusterMode clusterMode() {
    return clusterMode;
  }

  /**
   * Returns true if clients treat this server as one of several nodes: they send commands that concern no key to all of
   * them, and add up their subscribers.
   */
  public boolean isClusterNode() {
    return clusterNode;
  }

  public long maxClients() {
    return maxClients;
  }

  /** Maximum length of an argument, and of a string that a client's command extends. */
  public long maxBulkBytes() {
    return maxBulkBytes;
  }

  /** Maximum length of a request. */
  public long maxRequestBytes() {
    return maxRequestBytes;
  }

  /** Number of replicas that writes require. */
  public long minReplicas() {
    return minReplicas;
  }

  /** Sets the source of the number of replicas that follow closely. */
  public void countReplicas(LongSupplier good) {
    goodReplicas = good;
  }

  /** Records whether the last save of the RDB file has failed. */
  public void setSaveFailed(boolean failed) {
    saveFailed = failed;
  }

  /** Fails if writes require working save points, or more replicas than there are. */
  public void requireRedundancy() {
    if (saveFailed && isOn("stop-writes-on-bgsave-error") && !get("save").isEmpty()) throw RedisError.SAVE_FAILED;
    if (minReplicas > 0 && goodReplicas.getAsLong() < minReplicas) throw RedisError.NO_REPLICAS;
  }

  /** Limit of what a replica has not been sent yet. */
  public OutputBufferLimit replicaOutputLimit() {
    return replicaLimit;
  }

  /**
   * Limit of a client's unread replies, in addition to the general one.
   *
   * @param subscribed true if the client has subscriptions
   */
  public OutputBufferLimit outputLimit(boolean subscribed) {
    return subscribed ? pubSubLimit : normalLimit;
  }

  /** The published keyspace events, see {@link KeyspaceEventFlags}: those switched on here or at another gateway. */
  public int keyspaceEvents() {
    return keyspaceEvents | eventsWantedElsewhere;
  }

  /** The keyspace events that are switched on here. */
  public int ownKeyspaceEvents() {
    return keyspaceEvents;
  }

  public void setEventsWantedElsewhere(int flags) {
    eventsWantedElsewhere = flags;
  }
}
