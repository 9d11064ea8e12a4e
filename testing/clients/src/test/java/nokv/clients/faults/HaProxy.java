package nokv.clients.faults;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import nokv.testkit.FreePorts;

/** A round-robin HAProxy in front of the stores, with the settings of {@code three-machines.md}. */
final class HaProxy implements AutoCloseable {
  static final String PROGRAM = "/usr/sbin/haproxy";

  final int port = FreePorts.free();
  private final Machine machine;

  HaProxy(NoKVServers servers, Path logs) throws IOException {
    var config = new StringBuilder("""
        listen redis
          bind %s:%d
          balance roundrobin
          option redispatch 1
          option httpchk GET /readyz
          timeout connect 1s
          timeout client 1h
          timeout server 1h
        """.formatted(Servers.HOST, port));
    for (int i = 0; i < Servers.COUNT; i++) {
      config.append("  server store%d %s:%d check port %d%n".formatted(i + 1, Servers.HOST, servers.ports.get(i),
          servers.adminPorts.get(i)));
    }
    machine = new Machine(logs.resolve("haproxy"), false);
    Path file = Files.writeString(machine.directory.resolve("haproxy.cfg"), config);
    machine.start(new ProcessBuilder(PROGRAM, "-db", "-n", "400", "-f", file.toString()));
  }

  /** Waits until new connections reach the store with this port. */
  void awaitUseOf(int storePort) {
    Servers.awaitReply(port, "INFO server", "tcp_port:" + storePort + "\r");
  }

  @Override
  public void close() {
    machine.kill();
  }
}
