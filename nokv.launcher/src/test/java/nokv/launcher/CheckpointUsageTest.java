package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.spi.NodeConfig;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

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
  void anInterruptedCheckpointIsMarkedAsUnfinished() throws Exception {
    try (var node = new RunningNode(directory)) {
      for (String name : List.of("a", "b")) node.ask("/checkpoint?name=" + name, "{}");
      Files.createFile(directory.resolve("checkpoints/b/UNFINISHED-checkpoint"));
      Files.createDirectory(directory.resolve("checkpoints/c"));
      assertEquals(List.of(false, true, true),
          usage(node).getConfigList("checkpoints").stream().map(each -> each.getBoolean("unfinished")).toList());
    }
  }

  private RunningNode withFault(Map<String, Object> rule) {
    return new RunningNode(NodeConfig.embedded(directory.toString()).with("metrics", "listen_addr", "127.0.0.1:0")
        .withPlugins(new NodeConfig.Plugins("fault", "vlog", "lsm", "local", "local", List.of()))
        .with("fault", "rules", List.of(rule)));
  }

  @ParameterizedTest
  @ValueSource(strings = {"a/CURRENT", "a/sst", "a/wal", "a"})
  void anInterruptedDeletionIsMarkedAsUnfinishedAndCanBeRepeated(String file) throws Exception {
    try (var node = withFault(Map.of("op", "delete", "path", "checkpoints/" + file, "nth", 1, "action", "fail"))) {
      assertTrue(node.ask("/checkpoint?name=a", "{}").startsWith("200"));
      assertTrue(node.ask("/checkpoint/delete?name=a", "{}").startsWith("503"));
      assertTrue(usage(node).getConfigList("checkpoints").getFirst().getBoolean("unfinished"));
      assertTrue(node.ask("/checkpoint/delete?name=a", "{}").startsWith("200"));
      assertEquals("0 []", sizes(node));
    }
  }

  @Test
  void aCheckpointCanBeDeletedWithoutRoomForItsMark() throws Exception {
    try (var node = withFault(Map.of("op", "create", "path", "UNFINISHED-*", "after", 1, "action", "full"))) {
      assertTrue(node.ask("/checkpoint?name=a", "{}").startsWith("200"));
      assertTrue(node.ask("/checkpoint/delete?name=a", "{}").startsWith("200"));
      assertEquals("0 []", sizes(node));
    }
  }

  @Test
  void aCheckpointThatIsOpenAsAStoreIsKeptOnRequest() throws Exception {
    try (var node = new RunningNode(directory)) {
      for (String name : List.of("a", "b")) node.ask("/checkpoint?name=" + name, "{}");
      try (KvStore _ = NoKV.open(directory.resolve("checkpoints/a"));
          KvStore _ = NoKV.options().directory(directory.resolve("checkpoints/b")).readOnly().open()) {
        assertTrue(node.ask("/checkpoint/delete?name=a&unless_open=true", "{}").contains("is in use"));
        assertTrue(node.ask("/checkpoint/delete?name=b", "{}").startsWith("200"));
      }
      assertTrue(node.ask("/checkpoint/delete?name=a&unless_open=true", "{}").startsWith("200"));
    }
  }

  @Test
  void aDeletionKeepsTheTargetsOfLinksAndFilesThatAreNoCheckpoints(@TempDir Path outside) throws Exception {
    Path kept = Files.createFile(outside.resolve("kept"));
    try (var node = new RunningNode(directory)) {
      node.ask("/checkpoint?name=a", "{}");
      Files.createSymbolicLink(directory.resolve("checkpoints/a/nested"), outside);
      Files.createSymbolicLink(directory.resolve("checkpoints/latest"), outside);
      Files.createSymbolicLink(directory.resolve("checkpoints/dangling"), outside.resolve("missing"));
      Path notes = Files.createFile(directory.resolve("checkpoints/notes.txt"));
      for (String name : List.of("a", "latest", "dangling")) {
        assertTrue(node.ask("/checkpoint/delete?name=" + name, "{}").startsWith("200"), name);
      }
      assertTrue(node.ask("/checkpoint/delete?name=notes.txt", "{}").startsWith("404"));
      assertEquals("0 []", sizes(node));
      assertTrue(Files.exists(kept) && Files.exists(notes));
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
