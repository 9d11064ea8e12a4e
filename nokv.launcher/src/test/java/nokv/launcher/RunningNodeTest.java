package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.api.ColumnFamily;
import nokv.launcher.cli.TableFormatter;
import nokv.runtime.history.UnfinishedImports;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Commands that change nothing work while the node runs. */
@Tag("extended")
final class RunningNodeTest {
  @Test
  void filesAreReadFromACheckpointThatIsDeletedAfterwards(@TempDir Path directory) throws IOException {
    Path data = directory.resolve("data");
    try (var node = new RunningNode(data)) {
      node.store().put("a".getBytes(), new byte[10_000]);
      for (List<String> command : List.of(List.of("manifest"), List.of("vlog"), List.of("check"), List.of("regions"),
          List.of("export", "--to", directory + "/tables"), List.of("export", "--rdb", directory + "/dump.rdb"))) {
        var arguments = new java.util.ArrayList<>(command);
        arguments.addAll(List.of("--workdir", data.toString(), "-Dmetrics.listen_addr=" + node.address()));
        InProcessLauncher.run(arguments.toArray(String[]::new));
      }
      try (var left = Files.list(data.resolve("checkpoints"))) {
        assertEquals(List.of(), left.toList());
      }
      String top = InProcessLauncher.run("top", "--interval", "1ms", "-Dmetrics.listen_addr=" + node.address());
      assertTrue(top.startsWith("operations\n  writes/s"), top);
    }
    try (var tables = Files.list(directory.resolve("tables"))) {
      assertTrue(tables.anyMatch(file -> file.toString().endsWith(".sst")));
    }
    assertTrue(Files.readString(directory.resolve("dump.rdb"), StandardCharsets.ISO_8859_1).startsWith("REDIS0010"));
  }

  @Test
  void aNodeWithAnUnfinishedImportIsHealthyAndWarns(@TempDir Path directory) throws Exception {
    try (var node = new RunningNode(directory)) {
      node.store().put(ColumnFamily.STANDBY, UnfinishedImports.key(),
          "1\n1 dump.rdb\n".getBytes(StandardCharsets.UTF_8));
      String health = node.ask("/health");
      assertTrue(health.startsWith("200") && health.contains("`import` of dump.rdb has not finished"), health);
    }
    assertTrue(InProcessLauncher.run("import", "--accept", "--workdir", directory.toString()).contains("dump.rdb"));
    try (var node = new RunningNode(directory)) {
      assertEquals(-1, node.ask("/health").indexOf("warning"));
    }
  }

  @Test
  void ratesAreDifferencesByTime() {
    var before = Map.<String, Object>of("resp", Map.of("commands", 100, "connections", 7));
    var now = Map.<String, Object>of("resp", Map.of("commands", 300, "connections", 5), "hot_keys",
        Map.of("reads", List.of(Map.of("family", 1, "key", "k", "per_second", 38)), "writes", List.of()));
    assertEquals("""
        operations
          commands/s  100
        clients
          connections  5
        most read keys
          times/s  family  key
          38       1       k
        """, TableFormatter.write(TopCommand.frame(before, now, 2)));
    assertEquals(Map.of("commands/s", 0L), TopCommand.frame(now, before, 2).get("operations"), "after a restart");
  }
}
