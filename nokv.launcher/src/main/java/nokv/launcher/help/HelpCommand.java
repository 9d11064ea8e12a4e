package nokv.launcher.help;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import nokv.api.InvalidArgumentException;
import nokv.spi.internal.Nearest;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Lists the commands beside it, or describes one of them. */
@Command(name = "help", description = "Describes a command, or lists all.")
public final class HelpCommand implements Callable<Integer> {
  @Parameters(arity = "0..*", paramLabel = "COMMAND", description = "The command, such as scan or region split.")
  private List<String> names = new ArrayList<>();
  @Spec
  private CommandSpec spec;

  @SuppressWarnings("NullAway.Init")
  public HelpCommand() {}

  @Override
  public Integer call() {
    CommandLine command = spec.parent().commandLine();
    for (String name : names) {
      CommandLine child = command.getSubcommands().get(name);
      if (child == null) {
        throw new InvalidArgumentException("\"" + name + "\" is not a command"
            + Nearest.hint(name, command.getSubcommands().keySet()));
      }
      command = child;
    }
    command.usage(spec.commandLine().getOut());
    return 0;
  }
}
