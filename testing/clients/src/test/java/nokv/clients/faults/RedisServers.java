package nokv.clients.faults;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import nokv.testkit.FaultyProxy;
import nokv.testkit.FreePorts;

/** Three Redis with a Sentinel each, configured to lose as little and to switch as soon as is practical. */
final class RedisServers extends Servers {
  static final String PROGRAM_VARIABLE = "NOKV_REDIS_SERVER";
  /** By their source address, the proxy tells servers and sentinels from clients. */
  private static final String COMMON = """
      bind 127.0.0.1
      bind-source-addr 127.0.0.2
      protected-mode no
      port %d
      dir "%s"
      """;
  private static final String SERVER = """
      replica-announce-ip 127.0.0.1
      replica-announce-port %d
      save ""
      appendonly yes
      appendfsync always
      min-replicas-to-write 1
      min-replicas-max-lag 1
      repl-diskless-sync-delay 0
      """;
  private static final String SENTINEL = """
      sentinel announce-ip 127.0.0.1
      sentinel monitor %1$s 127.0.0.1 %2$d 2
      sentinel down-after-milliseconds %1$s 1000
      sentinel failover-timeout %1$s 2000
      """;

  private final List<Integer> sentinelPorts = freePorts();
  private final FaultyProxy.Direction toPrimary = new FaultyProxy.Direction();
  private final FaultyProxy.Direction fromPrimary = new FaultyProxy.Direction();

  RedisServers(Path directory, boolean smallDisks) throws IOException {
    super(directory, smallDisks);
  }

  @Override
  void start(boolean withProxies) throws IOException {
    int primary = ports.getFirst();
    for (int i = 0; i < COUNT; i++) {
      Machine machine = machines.get(i);
      String config = COMMON.formatted(i == 0 && withProxies ? addProxy() : ports.get(i), machine.disk)
          + SERVER.formatted(ports.get(i)) + (i == 0 ? "" : "replicaof " + HOST + " " + primary + "\n");
      machine.start(program(machine.directory.resolve("redis.conf"), config));
      awaitReply(ports.get(i), "INFO replication", i == 0 ? "role:master" : "master_link_status:up");
    }
    for (int i = 0; i < COUNT; i++) {
      Machine machine = machines.get(i);
      String config = COMMON.formatted(sentinelPorts.get(i), machine.directory)
          + SENTINEL.formatted(MASTER_NAME, primary);
      ProcessBuilder sentinel = program(machine.directory.resolve("sentinel.conf"), config);
      sentinel.command().add("--sentinel");
      machine.start(sentinel);
    }
    for (int port : sentinelPorts) awaitReply(port, "INFO sentinel", "slaves=2,sentinels=3");
    awaitReply(primary, "SET started yes", "+OK");
  }

  /** Puts a proxy at the address of the primary, and returns the port behind it. */
  private int addProxy() throws IOException {
    int port = FreePorts.free();
    proxies.add(new FaultyProxy(ports.getFirst(), port, toPrimary, fromPrimary));
    proxies.getLast().exempt(InetAddress.getLoopbackAddress());
    return port;
  }

  private static ProcessBuilder program(Path file, String config) throws IOException {
    return new ProcessBuilder(System.getenv(PROGRAM_VARIABLE), Files.writeString(file, config).toString());
  }

  /** Redis treats all hosts alike, and the proxy would cut off a client with another address as if it were a server. */
  @Override
  int portFrom(String host, int port) {
    return port;
  }

  @Override
  List<Integer> sentinelPorts() {
    return sentinelPorts;
  }

  @Override
  List<FaultyProxy.Direction> links(int primary, boolean outgoing) {
    assertEquals(0, primary, "the primary has changed before the fault");
    return List.of(outgoing ? fromPrimary : toPrimary);
  }
}
