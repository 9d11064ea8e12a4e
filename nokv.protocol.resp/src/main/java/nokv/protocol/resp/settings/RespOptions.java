package nokv.protocol.resp.settings;

import io.netty.handler.ssl.SslContext;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.spi.Option;
import nokv.spi.Options;
import org.jspecify.annotations.Nullable;

/** The checked options of the config file's {@code resp} block. Each option is described at its declaration. */
public record RespOptions(String host, int port, int ioThreads, long maxConnections,
    long maxBulkBytes, long maxArguments, long maxRequestBytes, long inFlightBytes,
    long outputLimitBytes, Duration idleTimeout, Duration closeTimeout, String password, List<String> users,
    String keyEvents, long maxMemoryBytes, String maxMemoryPolicy, ClusterMode cluster, String advertisedAddress,
    String primaryUser, String primaryPassword, TlsOptions tlsOptions, boolean encryptsReplication,
    String masterName, boolean alwaysMaster, String sentinelAddress) {
  public static final String DEFAULT_MASTER_NAME = "mymaster";
  public static final List<Option> DECLARED = Stream.concat(Stream.of(
      Option.of("listen_addr", Option.Type.ADDRESS, "127.0.0.1:6380",
          "Address for Redis clients. Port 0 selects a free port. Beyond loopback, the port "
              + "[needs credentials](../guide/security.md#ports)."),
      Option.of("in_stores", Option.Type.BOOLEAN, "false",
          "Each store of a cluster also opens all selected frontends, as one more gateway, so that [three "
              + "processes](../guide/cluster.md#three-equal-processes) suffice. A single server always opens them."),
      Option.of("io_threads", Option.Type.INTEGER, "0",
          "Number of event loops, at most 64; connections are distributed over them. 0 = one for every two processors, "
              + "which leaves processors for clients on the same machine, syncs and compaction.")
          .within("0", "64"),
      Option.of("max_connections", Option.Type.INTEGER, "10000",
          "Maximum number of connections. Further ones get the error \"max number of clients reached\" and are closed. "
              + "The limit is lower if the process may not open that many files: an eighth of `ulimit -n`, at least "
              + "64, is reserved for the store. CONFIG SET maxclients changes it until the server stops.")
          .within("1", "1000000"),
      Option.of("max_bulk", Option.Type.SIZE, "512MiB",
          "Maximum length of an argument, at most 512MiB. Arguments that do not fit into the heap are refused with "
              + "`OOM`: "
              + "each takes twice its length, and all clients together have half of the heap without the caches. "
              + "CONFIG SET proto-max-bulk-len changes it until the server stops."),
      Option.of("max_arguments", Option.Type.INTEGER, "2147483647",
          "Maximum number of arguments of a command. The memory for all clients and `max_request` limit it too."),
      Option.of("max_request", Option.Type.SIZE, "1GiB",
          "Maximum length of a command with all its arguments; a longer one closes the connection. CONFIG SET "
              + "client-query-buffer-limit changes it until the server stops.")
          .within("64KiB", "4GiB"),
      Option.of("in_flight", Option.Type.SIZE, "1MiB",
          "Bytes of requests that a connection may have waiting while others are executed. Beyond that the connection "
              + "is not read for a while. CONFIG SET maxmemory-clients limits the memory of all clients together.")
          .within("4KiB", "1GiB"),
      Option.of("output_limit", Option.Type.SIZE, "256MiB",
          "Bytes of messages (PUBLISH, MONITOR, tracking) that a client may leave unread; beyond that it is "
              + "disconnected. Replies are produced at most 64 KiB ahead of the client, or one reply if that is "
              + "longer. At most 1GiB.")
          .within("64KiB", "1GiB"),
      Option.of("idle_timeout", Option.Type.DURATION, "0s",
          "Time after which an idle client is closed, in whole seconds, even with a partial request. Does not apply to "
              + "clients with subscriptions, in MONITOR, in a blocking command such as BLPOP, or reading a reply. 0 "
              + "= never. "
              + "CONFIG SET timeout changes it until the server stops. Set it if clients leave connections open."),
      Option.of("close_timeout", Option.Type.DURATION, "5s",
          "Time to wait for running requests when the server closes, before their connections are closed."),
      Option.of("requirepass", Option.Type.TEXT, "",
          "Password of the user `default`, as in Redis. If set here, CONFIG SET and ACL SETUSER cannot change it. If "
              + "unset, no password is needed, unless CONFIG SET has set one; that is kept in the store.")
          .asSecret(),
      Option.of("users", Option.Type.LIST, "",
          "Users that ACL SETUSER cannot change. Each is a text with name and rules, in the format of ACL LIST without "
              + "`user`: \"app on #<SHA-256 of the password> ~app:* +@all -@dangerous\". All other users are kept in "
              + "the store.")
          .asSecret(),
      Option.of("notify_keyspace_events", Option.Type.TEXT, "",
          "Keyspace events that are published to subscribers, in Redis's letters, such as `KEA` or `Ex`; none without "
              + "`K` or `E`. CONFIG SET changes it until the server stops, in a cluster until all gateways have."),
      Option.of("maxmemory", Option.Type.SIZE, "0B",
          "Maximum size of all Redis data: the bytes of keys, elements and values, in memory or on disk. 0B = "
              + "no limit. Beyond it, keys are evicted or commands that add data are refused, see `maxmemory_policy`. "
              + "Caches are separate, see `engine`. In a cluster, it limits the data of all gateways together. "
              + "CONFIG SET changes it until the server stops, in a cluster until all gateways have."),
      Option.oneOf("maxmemory_policy", "noeviction",
          "Keys that are evicted beyond `maxmemory`, as in Redis; `noeviction`: none, commands that add data are "
              + "refused. CONFIG SET maxmemory-policy changes it for as long as `maxmemory`.",
          EvictionPolicy.NAMES),
      Option.oneOf("cluster", "auto",
          "Answer cluster clients. `auto`: gateways do, an embedded node does not, and both present themselves as a "
              + "single server to all other clients. `yes`: an embedded node answers as a cluster of one, INFO and "
              + "HELLO report a cluster, and PUBSUB counts only the subscribers of one gateway. "
              + "`no`: CLUSTER is refused, so that no program takes the gateways for a Redis Cluster.",
          "auto", "yes", "no"),
      Option.of("advertise_addr", Option.Type.ADDRESS, "",
          "Address at which cluster clients, Sentinel clients and other gateways reach this server. Unset = "
              + "`listen_addr`, or if that is a wildcard, this machine's address on the network of the stores. Set it "
              + "behind a port mapping."),
      Option.of("master_name", Option.Type.TEXT, DEFAULT_MASTER_NAME,
          "Name that SENTINEL MASTERS always lists. Set it to the one that your Sentinel clients use: some, such as "
              + "redis-py, look for it there. Other names are answered too."),
      Option.of("always_master", Option.Type.BOOLEAN, "false",
          "INFO and ROLE report `master` at every store of a cluster, not only at the primary. Set it if clients reach "
              + "the stores through one address: some, such as StackExchange.Redis, do not write to a replica. A "
              + "standby, and a cluster that follows a Redis, still report `slave`."),
      Option.of("sentinel_addr", Option.Type.ADDRESS, "",
          "A second address, such as `0.0.0.0:26379`, at which this server acts only as a Redis Sentinel, with the "
              + "same users and TLS. Unset = none; `listen_addr` answers SENTINEL too. Set it for clients that demand "
              + "`redis_mode:sentinel`, such as StackExchange.Redis."),
      Option.of("masteruser", Option.Type.TEXT, "",
          "User as which this server logs in to the Redis that it follows with REPLICAOF. Unset = `default`."),
      Option.of("masterauth", Option.Type.TEXT, "",
          "Password for the Redis that this server follows with REPLICAOF, or imports. CONFIG SET changes it until the "
              + "server stops; set it here, so that the server can go on following after a restart.")
          .asSecret()),
      TlsOptions.OPTIONS.stream()).toList();

  public static RespOptions of(Options options) {
    String address = options.text("listen_addr");
    int colon = address.lastIndexOf(':');
    String host = address.substring(0, colon).replaceAll("[\\[\\]]", "");
    return new RespOptions(host, Integer.parseInt(address.substring(colon + 1)), ioThreads(options),
        integerWithin(options, "max_connections", 1, 1_000_000),
        sizeWithin(options, "max_bulk", 1024, 512L << 20),
        integerWithin(options, "max_arguments", 16, Integer.MAX_VALUE),
        sizeWithin(options, "max_request", 64 << 10, 4L << 30),
        sizeWithin(options, "in_flight", 4096, 1L << 30), sizeWithin(options, "output_limit", 64 << 10, 1L << 30),
        options.duration("idle_timeout"), options.duration("close_timeout"), optional(options, "requirepass"),
        readUsers(options), keyEvents(options), options.size("maxmemory"), options.text("maxmemory_policy"),
        ClusterMode.of(options.text("cluster")), optional(options, "advertise_addr"), optional(options, "masteruser"),
        optional(options, "masterauth"), new TlsOptions(options), options.bool("tls_replication"), masterName(options),
        options.bool("always_master"), optional(options, "sentinel_addr"));
  }

  private static String optional(Options options, String name) {
    return options.has(name) ? options.text(name) : "";
  }

  private static String masterName(Options options) {
    String name = optional(options, "master_name");
    if (name.matches("[!-~]+")) return name;
    throw new ConfigException("resp.master_name is \"" + name + "\", expected printable ASCII without blanks");
  }

  /**
   * Returns the entries of {@code resp.users}.
   *
   * @throws ConfigException if one is a block or a list
   */
  public static List<String> readUsers(Options options) {
    List<?> users = options.has("users") ? options.list("users") : List.of();
    for (int i = 0; i < users.size(); i++) {
      if (users.get(i) instanceof Map || users.get(i) instanceof List) {
        throw new ConfigException("resp.users[" + i + "] is not a text; expected a name and rules in quotes, such as "
            + "\"app on >PASSWORD ~* +@all\"");
      }
    }
    return users.stream().map(String::valueOf).toList();
  }

  /** See {@link TlsOptions#forClients}. */
  public @Nullable SslContext tls() {
    return tlsOptions.forClients();
  }

  /** See {@link TlsOptions#forLinks}. */
  public @Nullable SslContext linkTls() {
    return tlsOptions.forLinks();
  }

  /** See {@link TlsOptions#forPrimary}. */
  public OutgoingTls primaryTls() {
    return tlsOptions.forPrimary();
  }

  private static String keyEvents(Options options) {
    String letters = optional(options, "notify_keyspace_events");
    try {
      return KeyspaceEventFlags.format(KeyspaceEventFlags.parse(letters));
    } catch (IllegalArgumentException e) {
      throw new ConfigException("resp.notify_keyspace_events is \"" + letters + "\", expected letters of "
          + KeyspaceEventFlags.VALID, e);
    }
  }

  private static int ioThreads(Options options) {
    int given = (int) integerWithin(options, "io_threads", 0, 64);
    return given > 0 ? given : Math.clamp(Runtime.getRuntime().availableProcessors() / 2, 1, 64);
  }

  private static long integerWithin(Options options, String name, long min, long max) {
    return checkRange(name, options.integer(name), min, max);
  }

  private static long sizeWithin(Options options, String name, long min, long max) {
    return checkRange(name, options.size(name), min, max);
  }

  private static long checkRange(String name, long value, long min, long max) {
    if (value < min || value > max) {
      throw new ConfigException("resp." + name + " is " + value + ", expected " + min + " to " + max);
    }
    return value;
  }

  /** Returns the address only: other options are secrets. */
  @Override
  public String toString() {
    return "resp on " + host + ":" + port;
  }
}
