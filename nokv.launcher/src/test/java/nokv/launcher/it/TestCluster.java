package nokv.launcher.it;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.launcher.InProcessLauncher;
import nokv.testkit.FreePorts;
import nokv.testkit.ServerProcess;

/**
 * A cluster whose processes are started one by one, as on several machines. Each process has its own config file, in
 * which the addresses of the others lead through {@link FaultyNetwork}. The same applies to {@link #CLIENT}, for
 * clients in this process.
 */
final class TestCluster implements AutoCloseable {
  /** Number of stores that initially have peers of the regions. */
  static final int REPLICAS = 3;
  static final String CLIENT = "client";
  /** With {@code -Dnokv.cold_disk=true}, most data leave the memory at once, and reads have random delays. */
  private static final String COLD_DISK = """
      "engine": { "memtable_size": "128KiB", "block_cache_size": "128KiB" },
      """;
  private static final String SLOW_READS = """
      { "op": "read", "path": "*.sst", "probability": 0.3, "action": "delay", "delay": "2ms" }""";
  private static final String SLOW_SYNCS = """
      { "op": "sync", "while_exists": "%s", "action": "delay", "delay": "3s" }""";

  final List<String> stores;
  final List<String> processNames;
  /** The processes that serve Redis. */
  final List<String> gateways;
  final boolean inStores;
  final FaultyNetwork wires = new FaultyNetwork();
  final FakeWallClocks clocks;
  /** By name: the heap of a process, as for {@code -Xmx}, if it is not 1 GiB. */
  final Map<String, String> heaps = new HashMap<>();
  private final Path directory;
  private final boolean wired;
  private final boolean slowable;
  private final Map<String, Integer> gatewayPorts = new HashMap<>();
  private final Map<String, Integer> ports = new HashMap<>();
  private final Map<String, ServerProcess> running = new ConcurrentHashMap<>();

  /**
   * @param count number of stores; those beyond {@link #REPLICAS} start empty
   * @param wired true if the network can be cut and clocks can be set; this has a cost that measurements should avoid
   */
  TestCluster(Path directory, int count, boolean wired) throws IOException {
    this(directory, count, wired, List.of("gateway"));
  }

  /**
   * @param gateways their names, each of which begins with "gateway"; none = there are only the stores, which serve
   *     Redis and have their leaders together
   */
  TestCluster(Path directory, int count, boolean wired, List<String> gateways) throws IOException {
    this(directory, count, wired, gateways, false);
  }

  /** @param slowable true if {@link #setSlowSyncs} has an effect; the stores then use the file system of faults */
  TestCluster(Path directory, int count, boolean wired, List<String> gateways, boolean slowable) throws IOException {
    this.directory = directory;
    this.slowable = slowable;
    stores = IntStream.rangeClosed(1, count).mapToObj(id -> "store-" + id).toList();
    inStores = gateways.isEmpty();
    processNames = inStores ? stores : Stream.of(stores, List.of("tso"), gateways).flatMap(List::stream).toList();
    this.gateways = inStores ? stores : gateways;
    for (String gateway : this.gateways) gatewayPorts.put(gateway, FreePorts.free());
    this.wired = wired;
    clocks = new FakeWallClocks(directory);
    for (String store : stores) ports.put(store, FreePorts.free());
    ports.put("tso", FreePorts.free());
    for (String name : processNames) writeConfig(name);
    writeConfig(CLIENT);
  }

  /** Returns the config file of a process. */
  Path file(String name) {
    return directory.resolve(name + ".json");
  }

  private void writeConfig(String name) throws IOException {
    var described = new ArrayList<String>();
    for (String store : stores) {
      described.add("{ \"store_id\": %s, \"listen_addr\": \"127.0.0.1:%d\", \"addr\": \"127.0.0.1:%d\" }".formatted(
          store.substring(6), ports.get(store), portBetween(name, store)));
    }
    String service = inStores
        ? ""
        : "\"listen_addr\": \"127.0.0.1:%d\", \"advertise_url\": \"127.0.0.1:%d\", ".formatted(ports.get("tso"),
            portBetween(name, "tso"));
    String form = inStores ? " \"resp\": { \"in_stores\": true }, \"raft\": { \"leaders\": \"together\" }," : "";
    if (stores.contains(name)) form += disk();
    Files.writeString(file(name),
        """
            { "max_retries": 8,%s
              "tso": { %s"standby_port_offset": %d },
              "stores": [%s],
              "regions": [
                { "id": 1, "end_key": "m", "epoch": { "version": 1, "conf_version": 1 }, "leader_store_id": 1,
                  "peers": [{ "store_id": 1, "peer_id": 101 }, { "store_id": 2, "peer_id": 102 },
                            { "store_id": 3, "peer_id": 103 }] },
                { "id": 2, "start_key": "m", "epoch": { "version": 1, "conf_version": 1 }, "leader_store_id": 2,
                  "peers": [{ "store_id": 1, "peer_id": 201 }, { "store_id": 2, "peer_id": 202 },
                            { "store_id": 3, "peer_id": 203 }] }] }
            """.formatted(form, service, FreePorts.STANDBY_OFFSET, String.join(", ", described)));
  }

  private String disk() {
    boolean cold = Boolean.getBoolean("nokv.cold_disk");
    var rules = new ArrayList<String>();
    if (cold) rules.add(SLOW_READS);
    if (slowable) rules.add(SLOW_SYNCS.formatted(slowSyncsFile()));
    if (rules.isEmpty()) return "";
    return (cold ? COLD_DISK : "") + " \"plugins\": { \"vfs\": \"fault\" }, \"fault\": { \"rules\": " + rules + " },";
  }

  private Path slowSyncsFile() {
    return directory.resolve("slow-syncs").toAbsolutePath();
  }

  /** Makes each sync of each store take 3 s, or ends that. */
  void setSlowSyncs(boolean slow) throws IOException {
    if (slow) Files.createFile(slowSyncsFile());
    else Files.delete(slowSyncsFile());
  }

  /** Returns the port through which one process reaches another. */
  private int portBetween(String from, String to) throws IOException {
    if (from.equals(to) || !wired) return ports.get(to);
    int port = FreePorts.free();
    wires.addLink(from, to, port, ports.get(to));
    wires.addLink(from, to, port + FreePorts.STANDBY_OFFSET, ports.get(to) + FreePorts.STANDBY_OFFSET);
    return port;
  }

  /** Starts all processes in parallel and waits until they are ready. */
  void startAll(String... more) throws InterruptedException {
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var starts = new ArrayList<Future<Void>>();
      for (String name : processNames) {
        starts.add(threads.submit(() -> {
          start(name, more);
          return null;
        }));
      }
      for (var start : starts) start.get();
    } catch (ExecutionException e) {
      throw new AssertionError("a process was not started", e.getCause());
    }
  }

  void start(String name, String... more) throws IOException {
    var arguments = new ArrayList<String>();
    switch (name.split("-", -1)[0]) {
      case "tso" -> arguments.add("tso");
      case "gateway" -> arguments.add("gateway");
      default -> arguments.addAll(
          List.of("serve", "--store-id", name.substring(6), "--workdir", directory.resolve(name).toString()));
    }
    if (gateways.contains(name)) arguments.add("-Dresp.listen_addr=127.0.0.1:" + gatewayPort(name));
    arguments.addAll(List.of("--config", file(name).toString(), "-Dmetrics.listen_addr=127.0.0.1:0"));
    arguments.addAll(List.of(more));
    var environment = new HashMap<>(Map.of("NOKV_OPTS",
        "-Xmx" + heaps.getOrDefault(name, "1g") + " -Xlog:gc:file=" + directory.resolve(name + ".gc")));
    if (wired) environment.putAll(clocks.environment(name));
    running.put(name, ServerProcess.launch(ServerProcess.DISTRIBUTION, environment, arguments));
  }

  /** Returns the rows of the command {@code regions}. */
  List<? extends Config> regions() {
    return ConfigFactory.parseString(InProcessLauncher.run("regions", "--config", file(CLIENT).toString(), "--json"))
        .getConfigList("regions");
  }

  ServerProcess server(String name) {
    return running.get(name);
  }

  /** Returns the port of the gateway's Redis frontend, which stays the same after a restart. */
  int gatewayPort() {
    return gatewayPort(gateways.getFirst());
  }

  int gatewayPort(String name) {
    return gatewayPorts.get(name);
  }

  @Override
  public void close() throws IOException {
    running.values().forEach(ServerProcess::close);
    wires.close();
  }
}
