package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import nokv.spi.Option;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;
import nokv.spi.internal.SecurityOptions;
import org.junit.jupiter.api.Test;

/**
 * Checks that the tables in {@code docs/reference/configuration.md} match the options that the providers declare. If it
 * fails, run this command and review the diff:
 * <pre>
 * mvn -q test -Dtest=ConfigurationPageTest -Dtest.argLine=-Dnokv.rewrite=true
 * </pre>
 */
final class ConfigurationPageTest {
  private static final Path PAGE = Path.of("..", "docs", "reference", "configuration.md");
  private static final String BEGIN = "<!-- options: written by ConfigurationPageTest -->\n";

  @Test
  void thePageListsEveryOptionAsDeclared() throws IOException {
    String page = Files.readString(PAGE);
    String head = page.substring(0, page.indexOf(BEGIN) + BEGIN.length());
    String expected = head + tables();
    if (Boolean.getBoolean("nokv.rewrite")) {
      Files.writeString(PAGE, expected);
    } else {
      assertEquals(expected, page,
          "docs/reference/configuration.md is stale; the comment of this test says how to rewrite it");
    }
  }

  /** Returns the default, and in parentheses what it does not show: type, limits or other choices. */
  private static String defaultAndValues(Option option) {
    String preset = option.defaultText();
    List<String> values = option.values();
    var notes = new ArrayList<String>();
    if (option.secret()) notes.add("secret");
    boolean typeIsEvident = preset.isEmpty()
        ? option.type() == Option.Type.TEXT
        : option.type() == Option.Type.INTEGER || !preset.matches("\\d+");
    if (!typeIsEvident) notes.add(option.type().name().toLowerCase(Locale.ROOT));
    if (option.type() == Option.Type.ENUM) {
      notes.add("or " + String.join(", ", values.stream().filter(value -> !value.equals(preset)).toList()));
    } else if (!values.isEmpty()) {
      notes.add(values.get(1).isEmpty() ? "from " + values.get(0) : values.get(0) + " to " + values.get(1));
    }
    String shown = preset.isEmpty() ? "" : "`" + preset + "`";
    return notes.isEmpty() ? shown : (shown + " (" + String.join(", ", notes) + ")").strip();
  }

  private static String tables() {
    var blocks = new LinkedHashMap<String, List<Option>>();
    var readers = new LinkedHashMap<String, List<String>>();
    blocks.put(SecurityOptions.BLOCK, new ArrayList<>(SecurityOptions.OPTIONS));
    readers.put(SecurityOptions.BLOCK, List.of("every plugin with connections between processes"));
    for (Provider provider : PluginRegistry.installed().all()) {
      if (provider instanceof ProbeEngineProvider) continue;
      var options = blocks.computeIfAbsent(provider.block(), block -> new ArrayList<>());
      for (Option option : provider.options()) if (!options.contains(option)) options.add(option);
      readers.computeIfAbsent(provider.block(), block -> new ArrayList<>()).add("`" + provider.name() + "`");
    }
    readers.get("txn").add("`raft`");
    var text = new StringBuilder();
    for (Map.Entry<String, List<Option>> block : new TreeMap<>(blocks).entrySet()) {
      if (block.getValue().isEmpty()) continue;
      text.append("\n### `").append(block.getKey()).append("`: read by ")
          .append(String.join(", ", readers.get(block.getKey()).stream().distinct().toList()));
      text.append("\n\n| option | default | meaning |\n|---|---|---|\n");
      for (Option option : block.getValue()) {
        text.append("| `").append(option.name()).append("` | ").append(defaultAndValues(option))
            .append(" | ").append(option.doc().replace("|", "\\|")).append(" |\n");
      }
    }
    return text.toString();
  }
}
