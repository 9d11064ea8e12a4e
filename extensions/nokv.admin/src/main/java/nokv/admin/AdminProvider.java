package nokv.admin;

import java.util.List;
import nokv.metrics.MetricsOptions;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.Port;

/** The service {@code admin}. It opens first, so that it can report the recovery of the store. */
public final class AdminProvider implements ServiceProvider {
  @Override
  public String name() {
    return "admin";
  }

  @Override
  public String block() {
    return MetricsOptions.BLOCK;
  }

  @Override
  public List<Option> options() {
    return MetricsOptions.ALL;
  }

  @Override
  public void validate(Options options, NodeConfig config, MemoryBudget memory) {
    var _ = AdminListener.certificate(options);
  }

  @Override
  public List<Port> ports(Options options) {
    return List.of(MetricsOptions.port(options));
  }

  @Override
  public Stage stage() {
    return Stage.PROCESS;
  }

  @Override
  public boolean runsIn(NodeConfig config) {
    return true;
  }

  @Override
  public int priority() {
    return 1;
  }

  @Override
  public Service open(ServiceContext context) {
    return new AdminService(context);
  }
}
