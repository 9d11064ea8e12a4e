package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import nokv.spi.PluginRegistry;
import org.jline.reader.impl.DefaultParser;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The commands of {@code docs/guide/operations.md}: all of them are parsed by the real command line, and those with a
 * prompt run on a directory, one after the other. Where the page shows an output, it must be the real one.
 */
@Tag("extended")
final class OperationsPageTest {
  private static final Pattern COMMAND = Pattern.compile("(?m)^(?:\\$ )?nokv-launcher (.*?)(?: +# .*)?$");
  private static final Pattern EXAMPLE = Pattern
      .compile("(?m)^\\$ (?:(\\w+)=.*|nokv-launcher (.*))\n((?:(?!\\$ |```).*\n)*)");
  private static final Pattern VERSION = Pattern.compile("version (\\d{18})");

  private final String page;
  @TempDir
  Path directory;

  OperationsPageTest() throws IOException {
    page = Files.readString(Path.of("../docs/guide/operations.md"));
  }

  private static String[] words(String line) {
    return new DefaultParser().parse(line, 0).words().toArray(String[]::new);
  }

  @Test
  void everyCommandIsOneOfTheCommandLine() {
    var silent = new PrintWriter(PrintWriter.nullWriter());
    int commands = 0;
    for (var command = COMMAND.matcher(page); command.find(); commands++) {
      String[] words = words(command.group(1).strip());
      Cli.create(PluginRegistry.installed(), silent, silent, words).parseArgs(words);
    }
    assertTrue(commands > 20, commands + " commands");
  }

  /** The variables of the page stand for the version of the first write. */
  @Test
  void theExamplesPrintWhatThePageShows() {
    Map<String, String> variables = new HashMap<>();
    String first = null;
    int examples = 0;
    for (var example = EXAMPLE.matcher(page); example.find(); examples++) {
      if (example.group(1) != null) {
        variables.put("$" + example.group(1), first);
        continue;
      }
      String line = example.group(2).replace("/backups", directory.resolve("backups").toString())
          .replace("/var/tmp", directory.toString());
      for (var variable : variables.entrySet()) line = line.replace(variable.getKey(), variable.getValue());
      List<String> arguments = new ArrayList<>(List.of(words(line)));
      if (!line.contains("--workdir")) arguments.addAll(List.of("--workdir", directory.resolve("data").toString()));
      arguments.add("-Dtxn.keep_versions=1h");
      String output = InProcessLauncher.run(arguments.toArray(String[]::new));
      var version = VERSION.matcher(output);
      if (first == null && version.find()) first = version.group(1);
      if (!example.group(3).isEmpty()) {
        assertEquals(example.group(3).replaceAll("\\d{18}", ""), output.replaceAll("\\d{18}", ""), line);
      }
    }
    assertTrue(examples >= 5, examples + " examples");
  }
}
