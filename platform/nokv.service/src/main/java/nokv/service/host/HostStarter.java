package nokv.service.host;

import java.util.List;
import nokv.runtime.Node;
import nokv.runtime.assembly.ServiceStarter;
import nokv.service.ServiceProvider;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;

/** Starts the services of an application. */
public final class HostStarter implements ServiceStarter {
  @Override
  public String name() {
    return NAME;
  }

  /** Loads the services, so that the registry knows their options and commands. */
  @Override
  public Provider withPlugins(PluginRegistry plugins) {
    plugins.all(ServiceProvider.class);
    return this;
  }

  @Override
  public boolean isService(Provider provider) {
    return provider instanceof ServiceProvider;
  }

  @Override
  public Started start(Node node, List<String> frontends) {
    var host = new ServiceHost(node, node.config().services());
    try {
      // Like a client without services, this one does not wait for its cluster.
      host.openNode(frontends, store -> {});
      return new Started(host.store(), host.frontends(), host::close);
    } catch (RuntimeException | Error e) {
      try (host) {
        throw e;
      }
    }
  }
}
