package nokv.runtime.assembly;

import java.util.List;
import java.util.Map;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.runtime.Node;
import nokv.spi.NodeConfig;
import nokv.spi.ProtocolFrontend;
import nokv.spi.internal.InstalledServices;
import nokv.spi.internal.KnownPlugin;
import nokv.spi.internal.Nearest;

/** Starts the services of a node. */
public interface ServiceStarter extends InstalledServices {
  /**
   * A node with its services.
   *
   * @param store the store within the services' wrappers
   * @param frontends the frontends by name
   * @param stop closes frontends, services and node
   */
  record Started(KvStore store, Map<String, ProtocolFrontend> frontends, Runnable stop) {}

  /**
   * Opens the store, the services that the configuration names, and frontends.
   *
   * @param node the node
   * @param frontends names of the frontends
   * @return the open parts
   */
  Started start(Node node, List<String> frontends);

  /** Returns the error for a service that is named but not among the installed ones. It says how to get the service. */
  static ConfigException notInstalled(NodeConfig config, String name, List<String> installed) {
    String remedy = KnownPlugin.find(InstalledServices.class, name) instanceof KnownPlugin own
        ? own.remedy()
        : Nearest.to(name, installed) != null
            ? Nearest.hint(name, installed)
            : "; put its jar into plugins/, or for an application on the module path or class path";
    return new ConfigException(
        config.source() + ": plugins.services names \"" + name + "\", which is not installed" + remedy);
  }
}
