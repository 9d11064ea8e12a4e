package nokv.bench;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Locale;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.WriteBatch;
import org.jspecify.annotations.Nullable;

/**
 * Three stores and a timestamp service, started from a distribution like {@code nokv-launcher cluster} does, with a
 * client opened from the same topology file.
 */
final class NoKvCluster implements Cluster {
  static final int STORES = 3;
  private static final int PEERS_BEGIN = 100;

  private final ServerProcesses servers;
  private final Path home;
  private final Path file;
  private final int firstPort;
  /** 0 = none. */
  private final int gatewayPort;
  /** Duration of the last {@link #startAll}. */
  double startSeconds;
  final KvStore store;
  private final @Nullable FeedFollower follower;

  /**
   * Starts the cluster.
   *
   * @param home the distribution
   * @param firstPort first of ten free ports
   * @param regions number of regions; the first four digits of the keys divide them evenly, and the stores lead them in
   *     turn
   * @param followed true to read a feed of all changes meanwhile
   * @param settings further lines of the config file
   */
  NoKvCluster(Path home, Path directory, int firstPort, int regions, boolean followed, String settings)
      throws IOException, InterruptedException {
    this(home, directory, firstPort, regions, followed, settings, 0);
  }

  /** Starts a cluster with a fixed number of regions, and a gateway together with the other processes. */
  NoKvCluster(Path home, Path directory, int firstPort, int regions, int gatewayPort)
      throws IOException, InterruptedException {
    this(home, directory, firstPort, regions, false, ClusterBench.FIXED_REGIONS, gatewayPort);
  }

  NoKvCluster(Path home, Path directory, int firstPort, int regions, boolean followed, String settings,
      int gatewayPort) throws IOException, InterruptedException {
    this.gatewayPort = gatewayPort;
    servers = new ServerProcesses(directory);
    this.home = home;
    this.firstPort = firstPort;
    file = Files.writeString(Files.createDirectories(directory).resolve("raft_config.json"),
        config(firstPort, regions) + settings);
    try {
      startAll();
      store = NoKV.fromConfig(file);
      follower = followed ? new FeedFollower(store) : null;
    } catch (Throwable e) {
      servers.close();
      throw e;
    }
  }

  /** Starts all processes, and waits until they are ready. A gateway is ready when the cluster has answered it. */
  void startAll() throws IOException, InterruptedException {
    long began = System.nanoTime();
    start("tso", "-Xmx512m", firstPort + STORES + 1, file, "tso");
    for (int id = 1; id <= STORES; id++) startStore(id, file);
    if (gatewayPort != 0) startGateway(gatewayPort);
    for (int id = 1; id <= STORES; id++) servers.await("store-" + id, "nokv: ready");
    servers.await("tso", "nokv: ready");
    startSeconds = Figures.secondsSince(began);
  }

  private void startStore(int id, Path config) throws IOException {
    start("store-" + id, "-Xmx1g", adminPort(id), config, "serve", "--store-id", Integer.toString(id), "--workdir",
        file.resolveSibling("store-" + id).toString());
  }

  private int adminPort(int id) {
    return firstPort + STORES + 1 + id;
  }

  /** Starts store 4, which is not in the config file of the others. */
  void addFourthStore() throws IOException, InterruptedException {
    String added = "stores += {store_id = 4, listen_addr = \"127.0.0.1:%s\"}\n".formatted(adminPort(4) + 1);
    startStore(4, Files.writeString(file.resolveSibling("four.conf"), Files.readString(file) + added));
    servers.await("store-4", "nokv: ready");
  }

  /** Returns the sum of a gauge over some stores, by its name for Prometheus. */
  long sum(String gauge, int... stores) throws IOException {
    long sum = 0;
    for (int id : stores) {
      var url = URI.create("http://127.0.0.1:" + adminPort(id) + "/metrics").toURL();
      try (var lines = new BufferedReader(new InputStreamReader(url.openStream(), StandardCharsets.UTF_8))) {
        sum += lines.lines().filter(line -> line.startsWith(gauge + " "))
            .mapToLong(line -> (long) Double.parseDouble(line.substring(gauge.length()))).sum();
      }
    }
    return sum;
  }

  /** Starts a gateway for Redis clients, and waits until it is ready. */
  void startGateway(int port) throws IOException, InterruptedException {
    start("gateway-" + port, "-Xmx1g", 0, file, "gateway", "-Dresp.listen_addr=127.0.0.1:" + port);
    servers.await("gateway-" + port, "nokv: ready");
  }

  private void start(String name, String jvm, int adminPort, Path config, String... arguments) throws IOException {
    var command = new ArrayList<String>();
    command.add(home.resolve("bin/nokv-launcher").toString());
    command.addAll(java.util.List.of(arguments));
    command.addAll(
        java.util.List.of("--config", config.toString(), "-Dmetrics.listen_addr=127.0.0.1:" + adminPort));
    var builder = new ProcessBuilder(command).directory(file.resolveSibling(".").toFile());
    servers.start(name, ServerProcesses.withJvmOption(builder, jvm));
  }

  private static String config(int firstPort, int regions) {
    var stores = new ArrayList<String>();
    for (int id = 1; id <= STORES; id++)
      stores.add(
          "{store_id = %1$s, listen_addr = \"127.0.0.1:%2$s\", addr = \"127.0.0.1:%2$s\"}".formatted(
              id, firstPort + id));
    var parts = new ArrayList<String>();
    for (int i = 0; i < regions; i++) {
      var peers = new ArrayList<String>();
      for (int id = 1; id <= STORES; id++)
        peers.add("{store_id = %s, peer_id = %s}".formatted(id, PEERS_BEGIN * (i + 1) + id));
      parts.add(
          ("{id = %s, start_key = \"%s\", end_key = \"%s\", epoch {version = 1, conf_version = 1}, peers = [%s], "
              + "leader_store_id = %s}").formatted(
                  i + 1, bound(i, regions), bound(i + 1, regions), String.join(", ", peers), i % STORES + 1));
    }
    return ("tso {listen_addr = \"127.0.0.1:%1$s\", advertise_url = \"127.0.0.1:%1$s\"}\nstores = [%2$s]\nregions = "
        + "[%3$s]\n").formatted(
            firstPort, String.join(",\n", stores), String.join(",\n", parts));
  }

  /** Returns the first key of a region; the first one has the number 0. */
  static String bound(int i, int regions) {
    return i == 0 || i == regions ? "" : String.format(Locale.ROOT, "%04x", (i << 16) / regions);
  }

  @Override
  public CompletionStage<?> put(byte[] key, byte[] value) {
    return store.writeAsync(new WriteBatch().put(key, value));
  }

  @Override
  public CompletionStage<byte @Nullable []> get(byte[] key) {
    return store.getAsync(ColumnFamily.DEFAULT, key);
  }

  @Override
  public ServerProcesses servers() {
    return servers;
  }

  @Override
  public void close() {
    try (servers; store; follower) {
      // Closes them from right to left.
    }
  }
}
