package nokv.launcher.parity;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.config.HoconTopologyReader;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.PluginRegistry;
import nokv.testkit.FreePorts;

/** One way to run NoKV, in this process and in memory. An application opens each of them with the same call. */
final class Form implements AutoCloseable {
  static final int MAX_TRANSACTION = 1 << 20;
  private static final String PEERS = "peers = [{ store_id = 1, peer_id = #1 }, { store_id = 2, peer_id = #2 }, "
      + "{ store_id = 3, peer_id = #3 }]";

  final String name;
  final Path directory;
  final Path file;
  private final List<Runnable> stops = new CopyOnWriteArrayList<>();

  private Form(String name, Path parent, String config) throws IOException {
    this.name = name;
    directory = Files.createDirectories(parent.resolve(name));
    file = Files.writeString(directory.resolve("nokv.conf"),
        "workdir = \"" + directory.resolve("data") + "\"\nplugins { vfs = mem, frontends = [] }\n" + config);
  }

  static Form embedded(Path parent) throws IOException {
    return new Form("embedded", parent, "txn { keep_versions = 1h, max_transaction_size = 1MiB }");
  }

  static Form withPrimary(Path parent) throws IOException {
    return cluster("primary", parent, "raft.leaders = together");
  }

  /** The keys of the samples are on both sides of the bound between the regions. */
  static Form sharded(Path parent) throws IOException {
    return cluster("sharded", parent, """
        regions = [
          { id = 1, start_key = "", end_key = "m", %s, leader_store_id = 1 }
          { id = 2, start_key = "m", end_key = "", %s, leader_store_id = 2 }
        ]
        """.formatted(PEERS.replace("#", "10"), PEERS.replace("#", "20")));
  }

  private static Form cluster(String name, Path parent, String layout) throws IOException {
    var form = new Form(name, parent, """
        stores = [
          { store_id = 1, listen_addr = "127.0.0.1:%d" }
          { store_id = 2, listen_addr = "127.0.0.1:%d" }
          { store_id = 3, listen_addr = "127.0.0.1:%d" }
        ]
        tso.standby_port_offset = %d
        txn { keep_versions = 1h, max_transaction_size = 1MiB }
        raft.request_deadline = 30s
        """.formatted(FreePorts.free(), FreePorts.free(), FreePorts.free(), FreePorts.STANDBY_OFFSET) + layout);
    var starting = new ArrayList<CompletableFuture<Void>>();
    for (long id = 1; id <= 3; id++) {
      long storeId = id;
      starting.add(CompletableFuture.runAsync(() -> form.startStore(storeId), Thread.ofPlatform()::start));
    }
    starting.forEach(CompletableFuture::join);
    return form;
  }

  private void startStore(long id) {
    var plugins = PluginRegistry.installed();
    var config = new HoconTopologyReader().read(file, Map.of(), plugins).withStoreId(id);
    var threads = Environment.system(2, 64 << 20, new MetricRegistry());
    stops.add(threads::close);
    Node node = Node.assemble(config, threads.environment(), plugins);
    stops.add(node::close);
    var _ = node.store();
  }

  KvStore open() {
    return NoKV.fromConfig(file);
  }

  @Override
  public void close() {
    stops.reversed().forEach(Runnable::run);
  }
}
