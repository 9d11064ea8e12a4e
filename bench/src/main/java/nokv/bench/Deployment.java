package nokv.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** One server or three equal stores that sync every write, and the incidents that a benchmark puts them through. */
final class Deployment implements AutoCloseable {
  private static final String HEAP = "-Xmx2g";

  final ServerProcesses servers;
  private final @Nullable EqualStores stores;
  private final int port;
  private final boolean isNoKv;

  private Deployment(ServerProcesses servers, @Nullable EqualStores stores, int port, boolean isNoKv) {
    this.servers = servers;
    this.stores = stores;
    this.port = port;
    this.isNoKv = isNoKv;
  }

  static Deployment ofStores(Path home, Path work, int port) throws IOException, InterruptedException {
    var stores = new EqualStores(home, work, port, false, HEAP);
    return new Deployment(stores.servers, stores, port, true);
  }

  static Deployment ofNode(String engine, Path home, String redis, Path work, int port)
      throws IOException, InterruptedException {
    var command = ServerProcesses.withJvmOption(RedisServers.command(engine, "always", home, redis, port, work), HEAP);
    return new Deployment(RedisServers.start(engine, command, work), null, port, RedisServers.isNoKv(engine));
  }

  boolean isCluster() {
    return stores != null;
  }

  /** Waits until the server or the primary accepts a write, and returns its port. */
  int awaitPrimary() throws Exception {
    var found = new int[1];
    Figures.await("a server that accepts writes", () -> {
      servers.checkRunning();
      try {
        found[0] = stores == null ? port : stores.primaryPort();
        try (var client = new RespClient(found[0])) {
          client.sendNow("SET", "up", 1);
          return client.receive() == null;
        }
      } catch (IOException | IllegalStateException e) {
        return false;
      }
    }, Duration.ofMillis(20));
    return found[0];
  }

  /** Returns the most bytes that a process has flushed but not compacted; NaN for other servers than NoKV. */
  double backlogBytes() throws IOException {
    return isNoKv ? servers.largest(name -> servers.counter(name, "nokv_lsm_level0_bytes")) : Double.NaN;
  }

  void failOver() throws Exception {
    int old = awaitPrimary();
    try (var client = new RespClient(old)) {
      client.send("FAILOVER");
      client.await();
    }
    Figures.await("another primary", () -> awaitPrimary() != old);
  }

  /** Kills a follower, deletes its data, and waits until the primary misses it. Returns the follower's name. */
  String loseDisk() throws Exception {
    int primary = awaitPrimary() - port + 1;
    int follower = primary % NoKvCluster.STORES + 1;
    servers.kill("store-" + follower);
    Bench.delete(Objects.requireNonNull(stores).data(follower));
    Figures.await("the primary's warning", () -> !servers.isHealthy("store-" + primary));
    return "store-" + follower;
  }

  /** Starts an empty store, and waits until it has received a snapshot and no store warns any more. */
  void rebuild(String store) throws Exception {
    servers.startAgain(store);
    servers.await(store, "admin on");
    Figures.await("the rebuild of " + store, () -> {
      servers.checkRunning();
      for (String name : servers.names()) if (!servers.isHealthy(name)) return false;
      return servers.counter(store, "nokv_transport_snapshots_total") > 0;
    });
  }

  /** Kills all processes. Returns the seconds from their start to the first write. */
  double restartSeconds() throws Exception {
    List<String> names = servers.names();
    names.forEach(servers::kill);
    long began = System.nanoTime();
    for (String name : names) servers.startAgain(name);
    awaitPrimary();
    return Figures.secondsSince(began);
  }

  @Override
  public void close() throws IOException {
    if (stores == null) servers.close();
    else stores.close();
  }
}
