package nokv.admin;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.SocketAddress;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import nokv.runtime.version.BuildVersion;
import nokv.service.ServiceContext;
import nokv.spi.Topology;

/** What a process is, for the head of the admin page: {@code GET /node}. */
public final class NodeDescription {
  private NodeDescription() {}

  static Map<String, Object> of(ServiceContext.Host host) {
    if (host.role() instanceof String role) return process(role, host);
    var config = host.node().config();
    boolean embedded = config.topology().embedded();
    var tree = process(embedded ? "single server" : config.storeId() == null ? "gateway" : "store " + config.storeId(),
        host);
    tree.put("embedded", embedded);
    tree.put("frontends", addresses(host));
    if (embedded || config.storeId() != null) {
      Path directory = Path.of(config.directory()).toAbsolutePath().normalize();
      tree.put("directory", directory.toString());
      tree.putAll(disk(directory));
    }
    if (!embedded) {
      tree.put("stores", config.topology().stores().stream().map(NodeDescription::store).toList());
      Topology.Tso tso = config.topology().tso();
      if (tso != null) tree.put("timestamp_service", tso.advertiseUrl());
    }
    return tree;
  }

  /** Returns the listen addresses of the frontends by name; empty for one that has none. */
  public static Map<String, String> addresses(ServiceContext.Host host) {
    var addresses = new LinkedHashMap<String, String>();
    host.frontends().forEach((name, frontend) -> addresses.put(name,
        frontend.address() instanceof SocketAddress address ? AdminEndpoint.formatAddress(address) : ""));
    return addresses;
  }

  private static Map<String, Object> process(String role, ServiceContext.Host host) {
    var tree = new LinkedHashMap<String, Object>();
    tree.put("role", role);
    tree.put("version", host.version());
    tree.put("commit", BuildVersion.COMMIT);
    tree.put("pid", ProcessHandle.current().pid());
    tree.put("started_millis", ManagementFactory.getRuntimeMXBean().getStartTime());
    return tree;
  }

  private static Map<String, Object> store(Topology.Store store) {
    return Map.of("id", store.storeId(), "address", store.addr());
  }

  /** Returns nothing if the data are not in a directory of this machine, as in tests. */
  private static Map<String, Object> disk(Path directory) {
    try {
      FileStore disk = Files.getFileStore(directory);
      return Map.of("disk_free_bytes", disk.getUsableSpace(), "disk_total_bytes", disk.getTotalSpace());
    } catch (IOException e) {
      return Map.of();
    }
  }
}
