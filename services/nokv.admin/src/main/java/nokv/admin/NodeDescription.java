package nokv.launcher;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import nokv.launcher.cli.BuildVersion;
import nokv.spi.Node;
import nokv.spi.Topology;

/** What a process is, for the head of the admin page: {@code GET /node}. */
final class NodeDescription {
  private NodeDescription() {}

  /** @param addresses listen addresses of the frontends, by name */
  static Map<String, Object> of(Node node, Map<String, String> addresses) {
    var config = node.config();
    boolean embedded = config.topology().embedded();
    var tree = process(embedded ? "single server" : config.storeId() == null ? "gateway" : "store " + config.storeId());
    tree.put("embedded", embedded);
    tree.put("frontends", addresses);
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

  /** Describes a process without a node. */
  static Map<String, Object> process(String role) {
    var tree = new LinkedHashMap<String, Object>();
    tree.put("role", role);
    tree.put("version", BuildVersion.TEXT);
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
