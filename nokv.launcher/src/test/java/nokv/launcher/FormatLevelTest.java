package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import nokv.api.ColumnFamily;
import nokv.api.NoKV;
import nokv.api.TooNewException;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.version.FormatLevel;
import nokv.spi.NodeConfig;
import nokv.testkit.Await;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: a Redis server raises the level when it starts, and every copy of a store has it. */
@Tag("extended")
final class FormatLevelTest {
  private static final byte[] KEY = {1};

  @TempDir
  Path directory;

  private String path(String name) {
    return directory.resolve(name).toString();
  }

  private NodeConfig node(String name) {
    return NodeConfig.embedded(path(name)).with("metrics", "listen_addr", "127.0.0.1:0");
  }

  private String run(String store, String... command) {
    var line = new ArrayList<>(List.of(command));
    line.addAll(List.of("--workdir", path(store)));
    return InProcessLauncher.run(line.toArray(String[]::new));
  }

  /** Starts and stops a Redis server, and returns its level. */
  private int serve(String name) {
    try (var server = NoKV.options().directory(directory.resolve(name)).serve("resp", 0)) {
      return FormatLevel.read(server.store());
    }
  }

  private static void assertContains(String expected, Object actual) {
    assertTrue(String.valueOf(actual).contains(expected), String.valueOf(actual));
  }

  @Test
  void theFirstWritingServerRaisesTheLevel() {
    run("old", "put", "k", "v");
    try (var reading = NoKV.options().directory(directory.resolve("old")).readOnly().serve("resp", 0)) {
      assertEquals(1, FormatLevel.read(reading.store()));
    }
    assertEquals(2, serve("old"));
  }

  @Test
  void backupsCheckpointsAndRepairsKeepTheLevel() throws Exception {
    assertEquals(2, serve("new"));
    run("new", "put", "k", "v");
    run("new", "backup", "--to", path("backup"));
    run("restored", "restore", path("backup"));
    run("new", "checkpoint", "--name", "copy");
    Files.move(directory.resolve("new/checkpoints/copy"), directory.resolve("checkpoint"));
    Files.delete(directory.resolve("new/CURRENT"));
    run("new", "repair");
    for (String copy : List.of("restored", "checkpoint", "new")) assertEquals(2, serve(copy), copy);
  }

  @Test
  void anOldBackupIsRestoredEvenWhereAServerHasOnlyStarted() {
    run("old", "put", "k", "kept");
    run("old", "backup", "--to", path("backup"));
    for (int start = 0; start < 2; start++) assertEquals(2, serve("started"));
    for (String target : List.of("empty", "started")) {
      run(target, "restore", path("backup"));
      assertEquals(2, serve(target));
      assertContains("kept", run(target, "get", "k"));
    }
    assertEquals(2, serve("old"));
    assertContains("was written to",
        InProcessLauncher.call("restore", path("backup"), "--workdir", path("old")));
  }

  @Test
  void anImportIntoANewDirectoryHasTheNewestLevel() throws Exception {
    Files.writeString(directory.resolve("dump.rdb"), "REDIS0003\0\1k\1v\377", StandardCharsets.ISO_8859_1);
    run("new", "import", "--rdb", path("dump.rdb"));
    assertEquals(2, serve("new"));
  }

  @Test
  void aLaterLevelIsRefused() {
    try (var later = new RunningNode(node("later"))) {
      later.store().put(ColumnFamily.STANDBY, StandbyRecord.key(), new byte[] {FormatLevel.CURRENT + 1});
    }
    assertContains("has format level 3", assertThrows(TooNewException.class, () -> serve("later")));
  }

  @Test
  void aStandbyGetsTheLevelWithTheDataAndKeepsIt() throws Exception {
    try (var source = new RunningNode(node("source"));
        var standby = new RunningNode(node("standby").with("standby", "source", source.address()))) {
      Await.result("the copy", () -> standby.ask("/health"), answer -> answer.contains("\"ok\""));
      source.store().put(KEY, KEY);
      Await.result("the key", () -> standby.store().get(KEY) != null, found -> found);
      assertEquals(2, FormatLevel.read(standby.store()));
    }
    run("standby", "backup", "--to", path("backup"));
    run("restored", "restore", path("backup"));
    run("standby", "standby", "promote", "--as-is");
    assertEquals(2, serve("standby"));
    assertEquals(2, serve("restored"));
  }

  @Test
  void aServerThatHasOnlyStartedCanBecomeAStandby() throws Exception {
    serve("standby");
    try (var source = new RunningNode(node("source"));
        var standby = new RunningNode(node("standby").with("standby", "source", source.address()))) {
      Await.result("the copy", () -> standby.ask("/health"), answer -> answer.contains("\"ok\""));
      assertEquals(1, source.store().feeds().size());
    }
  }

  @Test
  void aStandbyThatNamesNoLevelIsRefused() throws Exception {
    var old = new StandbyRecord(StandbyRecord.Phase.COPYING, 7, "", StandbyRecord.Position.NONE);
    String request = "{\"standby\": \"" + Base64.getEncoder().encodeToString(old.encode())
        + "\", \"follower\": 1, \"page\": 0, \"acknowledged\": 0, \"waits\": false}";
    try (var source = new RunningNode(node("source"))) {
      assertContains("400 the standby runs a release before 0.6.0", source.ask("/standby/read", request));
      assertEquals(List.of(), source.store().feeds());
    }
  }
}
