package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import nokv.spi.Command;
import nokv.spi.PluginRegistry;
import org.junit.jupiter.api.Test;

/** The commands of the distribution as a whole. */
final class CommandListTest {
  private static final List<String> OF_TEST_PLUGINS = List.of("probe", "probe-group", "mend", "watcher", "job");

  private final PluginRegistry plugins = PluginRegistry.installed();

  @Test
  void theReferenceListsEveryCommand() throws IOException {
    String page = Files.readString(Path.of("../docs/reference/commands.md"));
    var silent = new PrintWriter(PrintWriter.nullWriter());
    Cli.create(plugins, silent, silent).getSubcommands().forEach((name, command) -> {
      if (command.getCommandSpec().usageMessage().hidden() || OF_TEST_PLUGINS.contains(name)) return;
      var children = command.getSubcommands().keySet().stream().map(child -> name + " " + child).toList();
      for (String each : children.isEmpty() ? List.of(name) : children)
        assertTrue(page.contains("`" + each + "`"), each);
    });
  }

  /** The engine and the Redis frontend each have an export. */
  @Test
  void commandsThatOpenTheDirectoryDeclareIt() {
    assertEquals(List.of("check", "encryption convert", "encryption rekey", "encryption remove", "encryption status",
        "export", "export", "ingest", "manifest", "promote", "recover", "repair", "vlog"),
        plugins.all().stream().flatMap(provider -> provider.commands().stream()).filter(Command::needsStoppedNode)
            .map(Command::name).sorted().toList());
  }
}
