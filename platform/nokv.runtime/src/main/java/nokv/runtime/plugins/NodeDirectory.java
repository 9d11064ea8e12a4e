package nokv.runtime.plugins;

import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;

/** The data directory of a node whose engine is not open yet, with all that the checks of its plugins need. */
public record NodeDirectory(NodeConfig config, Environment environment, PluginRegistry plugins, Vfs vfs) {}
