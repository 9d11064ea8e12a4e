package nokv.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import nokv.testkit.FaultyProxy;

/** Three stores that serve Redis clients themselves and keep their leaders together. */
final class EqualStores implements AutoCloseable {
  /** The number of ports that it takes. */
  static final int PORTS = 5 * NoKvCluster.STORES;

  final ServerProcesses servers;
  /** The direction of all data between the stores, if they have proxies. */
  final FaultyProxy.Direction links = new FaultyProxy.Direction();
  private final List<FaultyProxy> proxies = new ArrayList<>();
  private final Path home;
  private final Path directory;
  private final int firstPort;
  private final String heap;

  /** @param proxied true = the stores reach each other through proxies, which {@link #links} can delay */
  EqualStores(Path home, Path directory, int firstPort, boolean proxied) throws IOException, InterruptedException {
    this(home, directory, firstPort, proxied, "-Xmx1g");
  }

  EqualStores(Path home, Path directory, int firstPort, boolean proxied, String heap)
      throws IOException, InterruptedException {
    this.heap = heap;
    this.home = home;
    this.directory = directory;
    this.firstPort = firstPort;
    servers = new ServerProcesses(directory);
    int count = NoKvCluster.STORES;
    var config = new StringBuilder(
        "resp.in_stores = true\nraft.leaders = together\nmetrics.listen_addr = \"127.0.0.1:0\"\n"
            + "tso.standby_port_offset = " + count + "\nstores = [\n");
    try {
      for (int i = 0; i < count; i++) {
        int own = firstPort + count + i;
        int proxy = own + 2 * count;
        config.append("{store_id = %s, listen_addr = \"127.0.0.1:%s\", addr = \"127.0.0.1:%s\"}\n".formatted(i + 1, own,
            proxied ? proxy : own));
        if (!proxied) continue;
        proxies.add(new FaultyProxy(proxy, own, links, links));
        proxies.add(new FaultyProxy(proxy + count, own + count, links, links));
      }
      Files.writeString(Files.createDirectories(directory).resolve("cluster.conf"), config + "]\n");
      for (int id = 1; id <= count; id++) start(id);
      for (int id = 1; id <= count; id++) servers.await("store-" + id, "nokv: ready");
    } catch (Throwable e) {
      close();
      throw e;
    }
  }

  /** Starts the server {@code store-ID}, without waiting for it. */
  void start(int id) throws IOException {
    var store = new ProcessBuilder(home.resolve("bin/nokv-launcher").toAbsolutePath().toString(), "serve", "--config",
        directory.resolve("cluster.conf").toString(), "--store-id", Integer.toString(id), "--workdir",
        data(id).toString(), "-Dresp.listen_addr=127.0.0.1:" + port(id));
    servers.start("store-" + id, ServerProcesses.withJvmOption(store, heap));
  }

  Path data(int id) {
    return directory.resolve("store-" + id);
  }

  /** Returns the Redis port of a store. */
  int port(int id) {
    return firstPort + id - 1;
  }

  /** Returns the Redis port of the primary. */
  int primaryPort() throws IOException {
    return primaryPort(List.of(port(1), port(2), port(3)));
  }

  /** Asks the first of these Redis ports that answers, because a benchmark may have killed any store. */
  static int primaryPort(List<Integer> ports) throws IOException {
    var failure = new IOException("no store answers at the ports " + ports);
    for (int port : ports) {
      try (var client = new RespClient(port)) {
        return Integer.parseInt(client.strings("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster").getLast());
      } catch (IOException e) {
        failure.addSuppressed(e);
      }
    }
    throw failure;
  }

  @Override
  public void close() throws IOException {
    servers.close();
    for (FaultyProxy proxy : proxies) proxy.close();
  }
}
