package nokv.clients.faults;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import nokv.testkit.Await;
import nokv.testkit.FaultyProxy;
import nokv.testkit.FreePorts;
import nokv.testkit.ServerProcess;

/** Three equal stores. Those that {@code nokv.old_stores} lists, as in 1,2, run the release in {@code nokv.release}. */
final class NoKVServers extends Servers {
  private static final Pattern ELECTIONS = Pattern.compile("(?m)^nokv_region_elections\\S* (\\d+)");

  private final List<Integer> storePorts = freePorts();
  final List<Integer> adminPorts = freePorts();
  private final IntFunction<List<String>> options;
  private final Map<List<Integer>, FaultyProxy.Direction> directions = new HashMap<>();

  NoKVServers(Path directory, boolean smallDisks) throws IOException {
    this(directory, smallDisks, _ -> List.of());
  }

  /** @param options returns the further arguments of a machine */
  NoKVServers(Path directory, boolean smallDisks, IntFunction<List<String>> options) throws IOException {
    super(directory, smallDisks);
    this.options = options;
  }

  @Override
  void start(boolean withProxies) throws IOException {
    for (int i = 0; i < COUNT; i++) {
      var members = new ArrayList<String>();
      for (int to = 0; to < COUNT; to++)
        members.add(HOST + ":" + (withProxies && to != i ? addProxies(i, to) : storePorts.get(to)));
      var arguments = new ArrayList<>(
          List.of("serve", "--members", String.join(",", members), "--store-id", String.valueOf(i + 1), "--workdir",
              machines.get(i).disk.resolve("data").toString(), "-Dresp.listen_addr=" + HOST + ":" + ports.get(i),
              "-Dmetrics.listen_addr=" + HOST + ":" + adminPorts.get(i)));
      arguments.addAll(options.apply(i));
      machines.get(i).start(ServerProcess.process(distribution(i + 1), Map.of(), arguments));
    }
    for (int port : ports) {
      awaitReply(port, "SET started yes", "+OK");
      awaitReply(port, "SENTINEL CKQUORUM " + MASTER_NAME, "OK " + COUNT);
      Await.until("the primary is known", () -> call(port, "INFO replication").matches("(?s).*(role:slave|slave0:).*"));
    }
  }

  private static Path distribution(int store) {
    boolean isOld = List.of(System.getProperty("nokv.old_stores", "").split(",")).contains(String.valueOf(store));
    return isOld ? Path.of(System.getProperty("nokv.release")) : ServerProcess.DISTRIBUTION;
  }

  /** Forwards the ports for raft and for timestamps, and returns the former. */
  private int addProxies(int from, int to) throws IOException {
    int port = FreePorts.free();
    for (int offset : List.of(0, FreePorts.STANDBY_OFFSET)) {
      proxies
          .add(new FaultyProxy(port + offset, storePorts.get(to) + offset, direction(from, to), direction(to, from)));
    }
    return port;
  }

  private FaultyProxy.Direction direction(int from, int to) {
    return directions.computeIfAbsent(List.of(from, to), _ -> new FaultyProxy.Direction());
  }

  @Override
  List<Integer> sentinelPorts() {
    return ports;
  }

  @Override
  List<FaultyProxy.Direction> links(int primary, boolean outgoing) {
    return IntStream.range(0, COUNT).filter(other -> other != primary)
        .mapToObj(other -> outgoing ? direction(primary, other) : direction(other, primary)).toList();
  }

  /** Returns how many elections the stores have won since their start. */
  long elections() throws IOException {
    long sum = 0;
    for (int port : adminPorts) {
      Matcher counter = ELECTIONS.matcher(ServerProcess.metrics("admin on " + HOST + ":" + port));
      assertTrue(counter.find(), "the metric region.elections is missing");
      sum += Long.parseLong(counter.group(1));
    }
    return sum;
  }
}
