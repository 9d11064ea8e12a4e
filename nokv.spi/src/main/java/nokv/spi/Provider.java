package nokv.spi;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Common part of all plugin providers. {@link java.util.ServiceLoader} finds them, so a provider has a public
 * constructor without parameters that does no work. A provider has no state, because a process may open several
 * instances of its part.
 */
public interface Provider {
  /**
   * Returns the name that selects this provider in the config file.
   *
   * @return lower-case letters, digits and hyphens; unique among providers of the same kind
   */
  String name();

  /**
   * Returns the block of the config file that contains the options. Providers of one kind may share a block.
   *
   * @return the block's name; by default {@link #name}
   */
  default String block() {
    return name();
  }

  /**
   * Returns all options of this provider, in the order of the documentation. Other keys in the block are rejected.
   *
   * @return the declared options
   */
  default List<Option> options() {
    return List.of();
  }

  /**
   * Makes the checks that opening the part makes beyond the types and limits of its options, for
   * {@code config validate}. Implementers may read files that the options name, but open no data and no port. Preview.
   *
   * @param options the part's options
   * @param config the node's configuration; in a cluster, that of its first store
   * @param memory a budget for the checks alone, from which to claim the least that the part needs
   * @throws nokv.api.ConfigException if opening would fail
   */
  default void validate(Options options, NodeConfig config, MemoryBudget memory) {}

  /**
   * Returns the ports that a frontend or service opens with these options. Implement it if the plugin authenticates its
   * clients, or listens on another option than {@code listen_addr}. Opens nothing. Preview.
   *
   * @param options the part's options
   * @return by default the option {@code listen_addr}, if it is an address, as a port that admits every client
   */
  default List<Port> ports(Options options) {
    String name = "listen_addr";
    boolean listens = options().stream()
        .anyMatch(each -> each.name().equals(name) && each.type() == Option.Type.ADDRESS)
        && options.has(name);
    return listens
        ? List.of(new Port(block() + "." + name, options.text(name), false, name() + " requires no login"))
        : List.of();
  }

  /**
   * Returns the setting without which this plugin does not run, for the warning that its options have no effect.
   * Implement it in a kind of plugin of your own, or for a plugin that needs more than its name in the block
   * {@code plugins}. Preview.
   *
   * @param config the node's configuration
   * @return a line of the config file, such as {@code metrics.reporters = [graphite]}; null = nothing is missing
   */
  default @Nullable String missingSetting(NodeConfig config) {
    return null;
  }

  /**
   * Returns the options that protect the data, such as a key or the target of backups. If one is set and the plugin
   * does not run, an embedded store does not open, and {@code /health} of a server warns. If the plugin is a file
   * system, no process starts. Preview.
   *
   * @return names of declared options; by default none
   */
  default List<String> protectingOptions() {
    return List.of();
  }

  /**
   * Returns the operator commands, which the launcher offers under their names.
   *
   * @return the commands
   */
  default List<Command> commands() {
    return List.of();
  }

  /**
   * Returns the long-running services that a process can run as, instead of or in addition to a store.
   *
   * @return the roles
   */
  default List<Role> roles() {
    return List.of();
  }

  /**
   * Returns the provider that a registry offers in place of this one. A provider that has plugins of its own, as the
   * Redis front has modules, finds them here by {@link PluginRegistry#all(Class)}; their options and commands then
   * count like those of any plugin. Called once by each registry. Preview.
   *
   * @param plugins the registry
   * @return a provider of the same kind and name; by default this one
   */
  default Provider withPlugins(PluginRegistry plugins) {
    return this;
  }
}
