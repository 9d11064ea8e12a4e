package nokv.launcher;

import java.util.List;
import java.util.concurrent.Callable;
import nokv.launcher.cli.Logging;
import nokv.launcher.cli.NodeOptions;
import nokv.spi.PluginRegistry;
import nokv.spi.Role;
import picocli.CommandLine.Model.CommandSpec;

/**
 * A role of a plugin ({@code store}, {@code tso} …) as a command: starts it and runs it until the process is stopped.
 */
final class RoleCommand {
  private RoleCommand() {}

  static CommandSpec spec(Role role, PluginRegistry plugins) {
    var node = new NodeOptions();
    Callable<Integer> run = () -> run(role, node, plugins);
    CommandSpec spec = CommandSpec.wrapWithoutInspection(run).name(role.name());
    spec.usageMessage().description(role.doc());
    return spec.addMixin("node", CommandSpec.forAnnotatedObject(node))
        .addMixin("network", CommandSpec.forAnnotatedObject(new TrustedNetwork(node)));
  }

  private static int run(Role role, NodeOptions options, PluginRegistry plugins) {
    Logging.toStandardOutput();
    var config = options.read(plugins);
    HostNames.awaitOwn(config, List.of(role.name()));
    return ServiceLifecycle.run(process -> NodeServices.openRole(process, config, plugins, role));
  }
}
