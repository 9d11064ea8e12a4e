package nokv.launcher.standby;

import java.util.List;
import java.util.Map;
import nokv.api.KvStore;
import nokv.config.StandbyOptions;
import nokv.service.Route;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.spi.Command;
import nokv.spi.Node;
import nokv.spi.NodeConfig;
import nokv.spi.Option;

/** Follows the source of a standby, and lets other standbys read this store. */
public final class StandbyService implements ServiceProvider {
  @Override
  public String name() {
    return "standby";
  }

  @Override
  public List<Option> options() {
    return StandbyOptions.ALL;
  }

  @Override
  public Stage stage() {
    return Stage.STORE;
  }

  @Override
  public boolean runsIn(NodeConfig config) {
    return true;
  }

  @Override
  public Service open(ServiceContext context) {
    Node node = context.host().node();
    Standby standby = Standby.open(node);
    var routes = new SourceRoutes(node.store(), context.environment());
    return new Service() {
      @Override
      public KvStore wrap(KvStore store) {
        return standby == null ? store : node.store();
      }

      @Override
      public List<Route> routes() {
        return routes.routes();
      }

      @Override
      public List<Command> operatorCommands() {
        return standby == null ? List.of() : List.of(standby.command());
      }

      @Override
      @SuppressWarnings("unchecked")
      public Map<String, Object> stats() {
        return standby == null
            ? Map.of()
            : (Map<String, Object>) standby.addTo(Map.of()).getOrDefault("standby", Map.of());
      }

      @Override
      public void close() {
        routes.close();
        if (standby != null) standby.close();
      }
    };
  }
}
