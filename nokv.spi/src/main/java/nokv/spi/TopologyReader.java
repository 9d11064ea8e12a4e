package nokv.spi;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * Reads topology files. The launcher provides the implementation; tools and applications use it through
 * {@link nokv.api.NoKV#fromConfig}.
 */
public interface TopologyReader {
  /**
   * Reads and validates a file.
   *
   * @param file the topology file
   * @param overrides values by key, such as {@code engine.sync}, which take precedence over the file
   * @param plugins the installed plugins, which declare the valid options
   * @return the configuration
   * @throws nokv.api.ConfigException for the first problem; the message is one line with the file, the key and the
   *     expected value
   */
  NodeConfig read(Path file, Map<String, String> overrides, PluginRegistry plugins);

  /**
   * Returns the default configuration with overrides.
   *
   * @param overrides values by key, such as {@code engine.sync}
   * @param plugins the installed plugins, which declare the valid options
   * @return the configuration
   * @throws nokv.api.ConfigException for the first invalid override
   */
  NodeConfig defaults(Map<String, String> overrides, PluginRegistry plugins);

  /**
   * Returns all problems in a file.
   *
   * @param file the topology file
   * @param overrides values by key, which take precedence over the file
   * @param plugins the installed plugins, which declare the valid options
   * @return one line for each problem; empty = the file is valid
   */
  List<String> validate(Path file, Map<String, String> overrides, PluginRegistry plugins);

  /**
   * Returns a reader for the files of other nodes, to which this process's properties and variables do not apply.
   * Preview.
   *
   * @return by default this reader
   */
  default TopologyReader ofOtherNodes() {
    return this;
  }
}
