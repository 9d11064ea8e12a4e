package nokv.protocol.resp.server.admin;

import com.codahale.metrics.Gauge;
import com.codahale.metrics.Metric;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import nokv.api.UnavailableException;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.script.ScriptUsage;
import nokv.protocol.resp.server.ServerComponents;
import nokv.protocol.resp.server.connection.SentinelPort;
import nokv.protocol.resp.server.statistics.CommandStats;
import nokv.protocol.resp.server.statistics.KeyCountCache;
import nokv.protocol.resp.server.statistics.LoadSampler;
import nokv.protocol.resp.server.statistics.ServerMetrics;
import nokv.protocol.resp.settings.ClusterMode;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.redis.RedisModule;
import nokv.runtime.health.ClusterHealth;
import nokv.runtime.health.StoreHealth;
import nokv.runtime.version.BuildVersion;
import nokv.spi.txn.RequestDeadline;

/** Generates the reply to INFO: the fields that clients and monitoring tools use, with the values of this server. */
final class InfoReply {
  private static final Set<String> DEFAULT = Set.of("server", "clients", "memory", "persistence", "stats",
      "replication", "cpu", "modules", "errorstats", "cluster",
      "keyspace");
  private static final Set<String> OF_SENTINEL = Set.of("server", "clients", "stats", "cpu", "sentinel");
  /** The gauges of a disk that is full, has failed, or hangs. */
  private static final List<String> UNWRITABLE = List.of("write.disk_full", "lsm.read_only", "region.disk_unwritable");
  /** A monitor needs its reply most when the cluster does not answer. */
  private static final Duration READ_LIMIT = Duration.ofSeconds(1);
  private final ServerComponents server;
  private final Call call;
  private final ServerSettings settings;
  private final ServerMetrics metrics;
  private final Set<String> sections;
  private final StringBuilder text = new StringBuilder();
  /** False once the store cannot be expected to answer. */
  private boolean reads;

  private InfoReply(ServerComponents server, Call call, Set<String> sections) {
    this.server = server;
    this.call = call;
    this.settings = server.context().settings();
    this.metrics = server.metrics();
    this.sections = sections;
    this.reads = call.request().access() != Access.NONE && mayRead(server);
  }

  /** Returns false if INFO has to do without the store. */
  static boolean mayRead(ServerComponents server) {
    return server.gateways().health().isAvailable();
  }

  /** Writes fields that need the store. Returns false if a cluster does not answer in time. */
  private boolean read(Runnable fields) {
    if (!reads) return false;
    try {
      RequestDeadline.run(server.context().clock(), READ_LIMIT, fields);
    } catch (UnavailableException e) {
      reads = false;
    }
    return reads;
  }

  static String generate(ServerComponents server, Call call) {
    var sections = new HashSet<String>();
    for (int i = 1; i < call.count(); i++) {
      String name = call.text(i).toLowerCase(Locale.ROOT);
      if (name.equals("default") || name.equals("all") || name.equals("everything")) sections.addAll(DEFAULT);
      if (name.equals("all") || name.equals("everything")) sections.addAll(Set.of("commandstats", "latencystats"));
      sections.add(name);
    }
    boolean all = sections.contains("all") || sections.contains("everything");
    if (all && server.gateways().primary() != null) sections.add("sentinel");
    if (call.count() == 1) sections.addAll(DEFAULT);
    if (SentinelPort.serves(call)) {
      if (sections.containsAll(DEFAULT)) sections.add("sentinel");
      sections.retainAll(OF_SENTINEL);
    }
    var page = new InfoReply(server, call, sections);
    page.write();
    return page.text.toString();
  }

  private void write() {
    if (section("server", "Server")) server();
    if (section("clients", "Clients")) clients();
    if (section("memory", "Memory")) memory();
    if (section("persistence", "Persistence")) persistence();
    if (section("stats", "Stats")) statistics();
    if (section("replication", "Replication")) {
      if (reads) server.replication().catchUp();
      replication();
      stores();
    }
    if (section("cpu", "CPU")) cpu();
    if (section("modules", "Modules")) modules();
    if (section("commandstats", "Commandstats")) server.commandStats().commands().forEach(this::commandStatistics);
    if (section("errorstats", "Errorstats")) {
      server.commandStats().errors().forEach((code, count) -> field("errorstat_" + code, "count=" + count.sum()));
    }
    if (section("latencystats", "Latencystats") && settings.isOn("latency-tracking")) {
      server.commandStats().commands().forEach(this::percentiles);
    }
    if (section("cluster", "Cluster")) field("cluster_enabled", settings.clusterMode() == ClusterMode.YES ? 1 : 0);
    if (section("keyspace", "Keyspace")) keyspace();
    if (section("sentinel", "Sentinel")) SentinelCommands.info(server.gateways()).forEach(this::field);
  }

  private void server() {
    long now = server.context().clock().millis();
    long up = (now - server.startedMillis()) / 1000;
    long process = ProcessHandle.current().pid();
    field("redis_version", CommandTable.REDIS_VERSION);
    field("redis_mode", SentinelPort.serves(call) ? "sentinel" : settings.clusterMode().redisName());
    field("nokv_version", BuildVersion.VERSION);
    field("nokv_commit", BuildVersion.COMMIT);
    field("os", System.getProperty("os.name") + " " + System.getProperty("os.version") + " "
        + System.getProperty("os.arch"));
    field("arch_bits", 64);
    field("process_id", process);
    field("run_id", String.format(Locale.ROOT, "%024x%016x", process, server.startedMillis()));
    field("tcp_port", ((InetSocketAddress) server.address().get()).getPort());
    field("server_time_usec", now * 1000);
    field("uptime_in_seconds", up);
    field("uptime_in_days", up / 86_400);
    field("io_threads_active", settings.number("io-threads") > 1 ? 1 : 0);
  }

  private void clients() {
    field("connected_clients", server.connections().size());
    field("maxclients", settings.maxClients());
    field("blocked_clients", server.blocked().count() + server.pause().heldCount());
    field("tracking_clients", server.tracking().clientCount());
  }

  private void memory() {
    long used = ServerSettings.usedMemoryBytes();
    long resident = ProcessStats.residentBytes();
    byteField("used_memory", used);
    if (resident > 0) byteField("used_memory_rss", resident);
    long peak = server.load().peakBytes(used);
    byteField("used_memory_peak", peak);
    field("used_memory_peak_perc", decimal(100.0 * used / peak) + "%");
    byteField("total_system_memory", ProcessStats.machineBytes());
    read(() -> scripts(server.scripts().usage(call)));
    if (settings.maxMemoryBytes() > 0) {
      gauge("used_memory_dataset", "resp.data_bytes");
      gauge("dataset_measured", "resp.data_measured");
    }
    byteField("maxmemory", settings.maxMemoryBytes());
    field("maxmemory_policy", settings.get("maxmemory-policy"));
    if (resident > 0) {
      field("mem_fragmentation_ratio", decimal((double) resident / used));
      field("mem_fragmentation_bytes", resident - used);
    }
    gauge("mem_clients_normal", "resp.client_memory_bytes");
    field("lazyfree_pending_objects", 0);
    field("lazyfreed_objects", metrics.sinceReset(metrics.collectionsLazilyFreed));
  }

  private void gauge(String name, String metric) {
    Metric found = server.context().environment().metrics().getMetrics().get(metric);
    if (found instanceof Gauge<?> gauge) field(name, gauge.getValue());
  }

  private void scripts(ScriptUsage usage) {
    byteField("used_memory_lua", usage.scriptStateBytes());
    field("used_memory_vm_eval", usage.scriptStateBytes());
    field("used_memory_scripts_eval", usage.scriptBytes());
    field("number_of_cached_scripts", usage.scripts());
    field("number_of_functions", usage.functions());
    field("number_of_libraries", usage.libraries());
    field("used_memory_vm_functions", usage.functionStateBytes());
    byteField("used_memory_vm_total", usage.scriptStateBytes() + usage.functionStateBytes());
    field("used_memory_functions", usage.functionBytes());
    byteField("used_memory_scripts", usage.scriptBytes() + usage.functionBytes());
  }

  /** There are no snapshots. The store's log takes the place of the append-only file, and needs no rewrite. */
  private void persistence() {
    field("loading", settings.isLoading() ? 1 : 0);
    field("async_loading", 0);
    server.replication().saveInfo().forEach(this::field);
    field("aof_enabled", settings.durability.appendOnly() ? 1 : 0);
    for (String name : List.of("aof_rewrite_in_progress", "aof_rewrite_scheduled", "aof_rewrites")) field(name, 0);
    field("aof_last_rewrite_time_sec", -1);
    field("aof_current_rewrite_time_sec", -1);
    field("aof_last_bgrewrite_status", "ok");
    field("aof_last_write_status", UNWRITABLE.stream().anyMatch(name -> number(name) != 0) ? "err" : "ok");
    if (!settings.durability.appendOnly()) return;
    long logBytes = number("wal.bytes_held");
    field("aof_current_size", logBytes);
    field("aof_base_size", logBytes);
    for (String name : List.of("aof_pending_rewrite", "aof_buffer_length", "aof_pending_bio_fsync",
        "aof_delayed_fsync")) {
      field(name, 0);
    }
  }

  /** Returns the value of a gauge; 0 if this process has none of that name. */
  private long number(String metric) {
    Metric found = server.context().environment().metrics().getMetrics().get(metric);
    Object value = found instanceof Gauge<?> gauge ? gauge.getValue() : null;
    return value instanceof Number number ? number.longValue() : Boolean.TRUE.equals(value) ? 1 : 0;
  }

  private void statistics() {
    LoadSampler.Rates rates = server.load().rates();
    field("total_connections_received", metrics.sinceReset(metrics.connectionsTotal));
    field("total_commands_processed", metrics.sinceReset(metrics.commands));
    field("instantaneous_ops_per_sec", Math.round(rates.commands()));
    field("total_net_input_bytes", metrics.sinceReset(metrics.bytesIn));
    field("total_net_output_bytes", metrics.sinceReset(metrics.bytesOut));
    field("instantaneous_input_kbps", decimal(rates.bytesIn() / 1024));
    field("instantaneous_output_kbps", decimal(rates.bytesOut() / 1024));
    field("rejected_connections", metrics.sinceReset(metrics.connectionsRejected));
    field("expired_subkeys", metrics.sinceReset(metrics.expiredFields));
    field("expired_keys", metrics.sinceReset(metrics.expiredKeys));
    field("evicted_keys", metrics.sinceReset(metrics.evictedKeys) + metrics.sinceReset(metrics.evictedElsewhere));
    field("evicted_clients", metrics.sinceReset(metrics.connectionsEvicted));
    field("keyspace_hits", metrics.sinceReset(metrics.keyspaceHits));
    field("keyspace_misses", metrics.sinceReset(metrics.keyspaceMisses));
    field("pubsub_channels", server.pubSub().channels());
    field("pubsub_patterns", server.pubSub().patterns());
    field("pubsubshard_channels", server.pubSub().shardChannels());
    field("latest_fork_usec", 0);
    field("total_forks", 0);
    field("migrate_cached_sockets", 0);
    field("tracking_total_keys", server.tracking().keyCount());
    field("tracking_total_items", server.tracking().itemCount());
    field("tracking_total_prefixes", server.tracking().prefixCount());
    field("total_error_replies", metrics.sinceReset(metrics.errors));
    field("total_reads_processed", metrics.sinceReset(metrics.reads));
    field("total_writes_processed", metrics.sinceReset(metrics.writes));
  }

  private void cpu() {
    double[] seconds = ProcessStats.cpuSeconds();
    field("used_cpu_sys", seconds[1]);
    field("used_cpu_user", seconds[0]);
  }

  private void modules() {
    for (RedisModule module : server.modules().all()) {
      field("module", "name=" + module.listedName() + ",ver=" + module.version()
          + ",api=1,filters=0,usedby=[],using=[],options=[]");
    }
  }

  private void commandStatistics(RedisCommand command, CommandStats.CommandCounters row) {
    long calls = row.latencies.count();
    long micros = row.latencies.sum(TimeUnit.MICROSECONDS);
    field("cmdstat_" + command.name(), "calls=" + calls + ",usec=" + micros + ",usec_per_call=" + decimal(
        calls == 0 ? 0.0 : (double) micros / calls)
        + ",rejected_calls=" + row.rejected.sum() + ",failed_calls=" + row.failed.sum());
  }

  private void percentiles(RedisCommand command, CommandStats.CommandCounters row) {
    var shown = new StringBuilder();
    for (String percent : settings.get("latency-tracking-info-percentiles").trim().split(" +")) {
      if (percent.isEmpty()) continue;
      shown.append(shown.isEmpty() ? "p" : ",p").append(percent).append('=')
          .append(String.format(Locale.ROOT, "%.3f", row.percentile(Double.parseDouble(percent))));
    }
    field("latency_percentiles_usec_" + command.name(), shown);
  }

  private void replication() {
    // Proxies choose the server for writes by its role.
    if (!settings.isStandby()) {
      Roles.of(server, call).info().forEach(this::field);
      return;
    }
    server.replication().info().forEach((name, value) -> field(name, name.equals("role") ? "slave" : value));
    field("master_link_status", settings.isFollowingSource() ? "up" : "down");
  }

  private void stores() {
    ClusterHealth cluster = server.gateways().clusterHealth();
    if (cluster.storesMayFail() >= 0) field("stores_may_fail", cluster.storesMayFail());
    for (StoreHealth store : cluster.stores()) {
      field("store" + store.id(), "state=" + store.state().name().toLowerCase(Locale.ROOT) + ",lag_entries="
          + store.lagEntries() + ",lag_millis=" + store.lagMillis());
    }
  }

  private void keyspace() {
    if (settings.isStandby() && settings.isLoading()) return;
    if (!read(() -> databases(server.keyCounts().recent()))) databases(server.keyCounts().lastKnown());
  }

  private void databases(List<KeyCountCache.DatabaseKeyCount> counts) {
    for (KeyCountCache.DatabaseKeyCount count : counts) {
      field("db" + count.database(), "keys=" + count.keys() + ",expires=" + count.expiring() + ",avg_ttl="
          + count.ttlMillis() / Math.max(1, count.expiring()) + (count.estimated() ? ",estimated=1" : ""));
    }
  }

  private boolean section(String name, String title) {
    if (!sections.contains(name)) return false;
    if (!text.isEmpty()) text.append("\r\n");
    text.append("# ").append(title).append("\r\n");
    return true;
  }

  /** Writes a number of bytes, and the same in a readable unit. */
  private void byteField(String name, long bytes) {
    int unit = (63 - Long.numberOfLeadingZeros(bytes | 1)) / 10;
    field(name, bytes);
    field(name + "_human", unit == 0
        ? bytes + "B"
        : decimal((double) bytes / (1L << 10 * unit)) + "BKMGTPE".charAt(
            unit));
  }

  private static String decimal(double number) {
    return String.format(Locale.ROOT, "%.2f", number);
  }

  private void field(String name, Object value) {
    text.append(name).append(':').append(value).append("\r\n");
  }
}
