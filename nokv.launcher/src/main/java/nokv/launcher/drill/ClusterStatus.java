package nokv.launcher.drill;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.config.HoconTopologyReader;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.spi.Command;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;

/** Reads the state of the cluster through the commands for operators. */
final class ClusterStatus implements AutoCloseable {
  /** A replica may lag behind by the writes that are in progress. */
  private static final int MAX_LAG_ENTRIES = 8;

  private final Environment.Owned environment;
  private final PluginRegistry plugins;
  private final NodeConfig node;

  /** @param config the config file of the cluster */
  ClusterStatus(Path config, PluginRegistry plugins) {
    // A key in the environment is meant for another store, and no node opens beside a key that it does not use.
    node = new HoconTopologyReader().read(config, Map.of(), plugins).with("encrypted", "master_key", "")
        .with("encrypted", "key_file", "").with("encrypted", "key_command", "");
    this.plugins = plugins;
    environment = ProcessEnvironment.ofCommand(node, plugins);
  }

  /** Returns the rows of the table that a command without options prints. */
  @SuppressWarnings("unchecked")
  private List<Map<String, Object>> run(String name) {
    Command command = plugins.all().stream().flatMap(plugin -> plugin.commands().stream())
        .filter(each -> each.name().equals(name)).findFirst().orElseThrow();
    var context = new Command.Context(node, environment.environment(), plugins,
        Options.parse(name, command.options(), Map.of()), (bytes, total) -> {});
    return (List<Map<String, Object>>) command.action().run(context).getOrDefault(name, List.of());
  }

  /** Returns the store that leads the region, or 0 if there is none at the moment. */
  int leader() {
    var regions = run("regions");
    return ScratchCluster.STORES.stream()
        .filter(store -> !regions.isEmpty() && ("store " + store).equals(regions.getFirst().get("leader")))
        .findFirst().orElse(0);
  }

  /** Returns true if all stores answer, can write, and have a replica that is up to date. */
  boolean isHealthy() {
    var stores = run("processes");
    return stores.size() == ScratchCluster.STORES.size() && stores.stream()
        .allMatch(row -> Boolean.TRUE.equals(row.get("writable")) && row.get("lagging") instanceof List<?> regions
            && regions.stream().noneMatch(ClusterStatus::lagsFar));
  }

  private static boolean lagsFar(Object region) {
    return region instanceof Map<?, ?> row && row.get("entries") instanceof Number entries
        && entries.longValue() > MAX_LAG_ENTRIES;
  }

  @Override
  public void close() {
    environment.close();
  }
}
