package nokv.launcher.data;

import java.io.PrintWriter;
import java.util.concurrent.Callable;
import nokv.launcher.cli.NodeOptions;
import nokv.spi.PluginRegistry;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

@Command(name = "shell",
    description = "Opens an interactive shell, or reads a script from standard input. Commands: get, put, delete, "
        + "scan, count, watch, feed, and begin, commit and rollback for transactions.")
final class ShellCommand implements Callable<Integer> {
  private final PluginRegistry plugins;
  @Mixin
  private final NodeOptions options = new NodeOptions();
  @Option(names = "--json", description = "Prints JSON.")
  private boolean json;
  @Option(names = "--read-only", description = "Changes no file, and needs no permission to write them.")
  private boolean readOnly;
  @Spec
  private CommandSpec spec;

  @SuppressWarnings("NullAway.Init")
  ShellCommand(PluginRegistry plugins) {
    this.plugins = plugins;
  }

  @Override
  public Integer call() throws Exception {
    PrintWriter out = spec.commandLine().getOut();
    var use = readOnly ? SessionSource.Use.READ : SessionSource.Use.CREATE;
    try (var session = DataSession.open(options, plugins, use)) {
      session.json = json;
      var shell = new Shell(session, out, spec.commandLine().getErr());
      if (System.console() != null && System.console().isTerminal()) return ShellPrompt.run(shell);
      return shell.run(System.in);
    }
  }
}
