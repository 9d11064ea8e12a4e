package nokv.launcher.data;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import nokv.api.Codec;
import nokv.launcher.InProcessLauncher;
import nokv.launcher.RunningNode;
import org.jline.reader.impl.DefaultParser;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the examples of {@code docs/reference/shell.md} on a running node. */
@Tag("extended")
final class ShellPageTest {
  private static final Pattern BLOCK = Pattern.compile("(?s)```console\n(.*?)```");
  /** A command, the lines that it reads, and its output. */
  private static final Pattern EXAMPLE = Pattern
      .compile("(?m)^\\$ nokv-launcher (.*?)(?: <<END\n((?s:.*?))^END)?$\n((?:(?!\\$ ).*\n)*)");

  @Test
  void theExamplesPrintWhatThePageShows(@TempDir Path directory) throws IOException {
    String page = Files.readString(Path.of("../docs/reference/shell.md"));
    int examples = 0;
    InputStream standardInput = System.in;
    try (var node = new RunningNode(directory)) {
      node.store().map("orders", Codec.TUPLE, Codec.LONG);
      for (var block = BLOCK.matcher(page); block.find();) {
        for (var example = EXAMPLE.matcher(block.group(1)); example.find(); examples++) {
          List<String> words = new ArrayList<>(new DefaultParser().parse(example.group(1), 0).words());
          words.addAll(List.of("--workdir", directory.toString(), "-Dmetrics.listen_addr=" + node.address()));
          String lines = example.group(2) == null ? "" : example.group(2);
          System.setIn(new ByteArrayInputStream(lines.getBytes(StandardCharsets.UTF_8)));
          assertEquals(withoutVersionsAndSource(example.group(3)),
              withoutVersionsAndSource(InProcessLauncher.run(words.toArray(String[]::new))), example.group(1));
        }
      }
    } finally {
      System.setIn(standardInput);
    }
    assertTrue(examples >= 9, examples + " examples");
  }

  private static String withoutVersionsAndSource(String text) {
    return text.replaceAll("\\d{18}", "VERSION").replaceAll("\"source\": \\{.*?}", "SOURCE");
  }
}
