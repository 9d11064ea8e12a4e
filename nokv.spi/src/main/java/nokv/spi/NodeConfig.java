package nokv.spi;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Complete configuration of one node: the content of the config file with all overrides. Immutable.
 *
 * @param source name of the configuration for messages, such as the file's name
 * @param directory the node's data directory
 * @param plugins the selected plugins
 * @param topology the cluster
 * @param blocks raw options by block name, see {@link Provider#block}
 * @param storeId ID of this process's store in the topology; null = no store (embedded, or a client)
 * @param readOnly true = open without changing any file
 */
public record NodeConfig(String source, String directory, Plugins plugins, Topology topology,
    Map<String, Map<String, Object>> blocks, @Nullable Long storeId,
    boolean readOnly) {

  /**
   * Names of the selected providers, one for each kind of plugin.
   *
   * @param vfs the file system
   * @param valueStore the value store
   * @param engine the storage engine
   * @param replicator the replicator
   * @param oracle the timestamp oracle
   * @param frontends the protocol frontends to start
   */
  public record Plugins(String vfs, String valueStore, String engine, String replicator, String oracle,
      List<String> frontends) {
    /** The plugins of an embedded store. */
    public static final Plugins EMBEDDED = new Plugins("os", "vlog", "lsm", "local", "local", List.of());
  }

  /**
   * Returns the configuration of an embedded node with all defaults.
   *
   * @param directory the data directory
   * @return the configuration
   */
  public static NodeConfig embedded(String directory) {
    return new NodeConfig("options", directory, Plugins.EMBEDDED, Topology.EMBEDDED, Map.of(), null, false);
  }

  /**
   * Returns a copy with other plugins.
   *
   * @param changed the selected plugins
   * @return the copy
   */
  public NodeConfig withPlugins(Plugins changed) {
    return new NodeConfig(source, directory, changed, topology, blocks, storeId, readOnly);
  }

  /**
   * Returns a copy with another data directory.
   *
   * @param changed the data directory
   * @return the copy
   */
  public NodeConfig withDirectory(String changed) {
    return new NodeConfig(source, changed, plugins, topology, blocks, storeId, readOnly);
  }

  /**
   * Returns a copy with another topology.
   *
   * @param changed the cluster
   * @return the copy
   */
  public NodeConfig withTopology(Topology changed) {
    return new NodeConfig(source, directory, plugins, changed, blocks, storeId, readOnly);
  }

  /**
   * Returns a copy with another store ID.
   *
   * @param changed ID of this process's store; null = no store
   * @return the copy
   */
  public NodeConfig withStoreId(@Nullable Long changed) {
    return new NodeConfig(source, directory, plugins, topology, blocks, changed, readOnly);
  }

  /**
   * Returns a copy with another access mode.
   *
   * @param changed true = open without changing any file
   * @return the copy
   */
  public NodeConfig withReadOnly(boolean changed) {
    return new NodeConfig(source, directory, plugins, topology, blocks, storeId, changed);
  }

  /**
   * Returns a copy with one option set, such as {@code with("engine", "sync", "none")}. {@link #options} validates it.
   *
   * @param block the block in the config file
   * @param name the option's name
   * @param value the raw value
   * @return the copy
   */
  public NodeConfig with(String block, String name, Object value) {
    var changed = new LinkedHashMap<>(blocks);
    var options = new LinkedHashMap<>(changed.getOrDefault(block, Map.of()));
    options.put(name, value);
    changed.put(block, options);
    return new NodeConfig(source, directory, plugins, topology, changed, storeId, readOnly);
  }

  /**
   * Returns the validated options of a provider.
   *
   * @param provider the provider, whose block is read
   * @return the options with all defaults
   * @throws nokv.api.ConfigException if an option is unknown or has an invalid value
   */
  public Options options(Provider provider) {
    return Options.parse(
        source + ": " + provider.block(), provider.options(), blocks.getOrDefault(provider.block(), Map.of()));
  }

  /**
   * Returns the services that {@code plugins.services} names, which is kept in {@link #blocks}. Preview.
   *
   * @return the names, in the order of their start
   */
  public List<String> services() {
    return blocks.getOrDefault("plugins", Map.of()).get("services") instanceof List<?> names
        ? names.stream().map(String::valueOf).toList()
        : List.of();
  }

  /** Returns the configuration without the values of options, which may be secrets. */
  @Override
  public String toString() {
    return "NodeConfig[source=" + source + ", directory=" + directory + ", plugins=" + plugins + ", topology="
        + topology + ", blocks=" + blocks.keySet() + ", storeId=" + storeId + ", readOnly=" + readOnly + "]";
  }
}
