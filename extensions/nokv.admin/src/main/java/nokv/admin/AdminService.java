package nokv.admin;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import nokv.api.KvStore;
import nokv.runtime.Node;
import nokv.service.AdminResponse;
import nokv.service.AdminRoute;
import nokv.service.AdminRoute.Access;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.spi.Command;

/** The admin endpoint with the routes that its process can answer. */
public final class AdminService implements Service {
  private final ServiceContext context;
  private final ServiceContext.Host host;
  private final NodeRoutes nodeRoutes;
  private final AdminEndpoint endpoint;
  private final MetricsHistory history;
  /** Each closes what some routes keep open in the store. */
  private final Deque<Runnable> resources = new ArrayDeque<>();

  AdminService(ServiceContext context) {
    this.context = context;
    host = context.host();
    nodeRoutes = new NodeRoutes(host);
    endpoint = AdminEndpoint.open(host, nodeRoutes);
    endpoint.addRoute("GET", "/events", Access.OPERATOR, RouteNeeds.parameters("after"),
        new EventsRoute(context.environment().events())::respond);
    history = new MetricsHistory(context.environment());
    history.start();
    endpoint.addRoute("GET", "/history", Access.OPERATOR, MetricsHistory.NEEDS, history::respond);
  }

  /** Returns the listen address as {@code host:port}, with the actual port. */
  public String address() {
    return endpoint.address();
  }

  /** Returns the URL of the admin page. */
  public String url() {
    return endpoint.url();
  }

  @Override
  public synchronized void started() {
    Supplier<List<AdminRoute>> commands = host.role() == null ? addStoreRoutes(host.node(), context.store()) : List::of;
    endpoint.addRoute("GET", "/node", Access.OPERATOR, request -> AdminResponse.json(200, NodeDescription.of(host)));
    endpoint.addRoute("GET", "/panels", Access.DATA, new PanelsRoute(host)::respond);
    endpoint.addRoutes(() -> {
      var routes = new ArrayList<>(commands.get());
      for (Service service : host.services().values()) routes.addAll(service.routes());
      return routes;
    });
  }

  /** Returns the routes of the commands, which change as services come and go. */
  private Supplier<List<AdminRoute>> addStoreRoutes(Node node, KvStore store) {
    endpoint.readUsersFrom(store);
    boolean embedded = node.config().topology().embedded();
    var own = new ArrayList<Command>();
    if (embedded || node.config().storeId() != null) {
      own.add(Checkpoints.command(node));
      addCheckpointRoutes(node);
    }
    host.frontends().forEach((name, frontend) -> {
      FrontendRoutes.add(endpoint, name, frontend);
      own.addAll(frontend.operatorCommands());
    });
    if (embedded) {
      var imports = new RunningImports(node);
      resources.push(imports::close);
      own.replaceAll(imports::marking);
    }
    resources.push(new DataRoutes(store, node.environment()).register(endpoint)::close);
    resources.push(new ChangeRoutes(store, node.environment()).register(endpoint)::close);
    var commands = new CommandRoutes(node.config(), node.environment(), node.plugins());
    return () -> {
      var running = new ArrayList<>(own);
      for (Service service : host.services().values()) running.addAll(service.operatorCommands());
      return commands.routes(running);
    };
  }

  private void addCheckpointRoutes(Node node) {
    var checkpoints = new ReaderCheckpoints(node);
    resources.push(checkpoints::close);
    nodeRoutes.checkpointMaker = checkpoints::make;
    endpoint.addRoute("GET", "/checkpoints", Access.OPERATOR, _ -> AdminResponse.json(200, CheckpointUsage.of(node)));
    var nameAndCondition = RouteNeeds.parameters("name", "unless_open");
    endpoint.addRoute("POST", "/checkpoint/delete", Access.OPERATOR, nameAndCondition, request -> {
      String name = request.parameters().getOrDefault("name", "");
      // Only on request, because a reader may delete its checkpoint as soon as it has opened the files.
      if (!request.parameters().getOrDefault("unless_open", "false").equals("false")) checkpoints.requireClosed(name);
      return checkpoints.delete(name)
          ? AdminResponse.json(200, Map.of("deleted", name))
          : AdminResponse.text(404, "there is no checkpoint " + name + "\n");
    });
  }

  @Override
  public synchronized void stopping() {
    for (Runnable resource; (resource = resources.poll()) != null;) resource.run();
  }

  @Override
  public void close() {
    stopping();
    history.close();
    endpoint.close();
  }
}
