package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: the admin endpoint lists checkpoints, and counts a file once, however many hard links it has. */
@Tag("extended")
final class CheckpointUsageTest {
  @TempDir
  Path directory;

  private static Config usage(RunningNode node) throws Exception {
    return ConfigFactory.parseString(node.ask("/checkpoints").substring("200 ".length()));
  }

  /** Returns the bytes of all checkpoints, and those that deleting each one frees. */
  private static String sizes(RunningNode node) throws Exception {
    Config usage = usage(node);
    return usage.getLong("bytes") + " " + usage.getConfigList("checkpoints").stream()
        .map(each -> each.getString("name") + "=" + each.getLong("own_bytes")).toList();
  }

  @Test
  void aFileCountsOnceAndOnlyAfterTheStoreHasDeletedIt() throws Exception {
    try (var node = new RunningNode(directory)) {
      assertEquals("0 []", sizes(node));
      Path table = Files.write(directory.resolve("table"), new byte[1000]);
      for (String name : List.of("a", "b")) {
        Path checkpoint = Files.createDirectories(directory.resolve("checkpoints/" + name));
        Files.createLink(checkpoint.resolve("table"), table);
        Files.write(checkpoint.resolve("CURRENT"), new byte[10]);
      }
      assertEquals("20 [a=10, b=10]", sizes(node));
      Files.delete(table);
      assertEquals("1020 [a=10, b=10]", sizes(node));
      node.ask("/checkpoint/delete?name=a", "{}");
      assertEquals("1010 [b=1010]", sizes(node));
    }
  }

  @Test
  void aMissingOrInvalidNameIsTheCallersMistake() throws Exception {
    try (var node = new RunningNode(directory)) {
      assertEquals("404 there is no checkpoint a\n", node.ask("/checkpoint/delete?name=a", "{}"));
      assertTrue(node.ask("/checkpoint?name=.a", "{}").contains("begin with a letter or digit"));
    }
  }

  @Test
  void theCheckpointOfAReaderIsMarkedAsTemporary() throws Exception {
    try (var node = new RunningNode(directory)) {
      for (String name : List.of("daily", "read-1-0123456789abcdef")) node.ask("/checkpoint?name=" + name, "{}");
      assertEquals(List.of(false, true),
          usage(node).getConfigList("checkpoints").stream().map(each -> each.getBoolean("temporary")).toList());
    }
  }
}
