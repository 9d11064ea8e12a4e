package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A command uses the store that its options name, and says which one that was. */
@Tag("extended")
final class StoreAccessTest {
  /** Nothing listens on it. */
  private static final String NOWHERE = "-Dmetrics.listen_addr=127.0.0.1:1";

  @TempDir
  Path directory;

  private String path(String name) {
    return directory.resolve(name).toString();
  }

  /** The commands run in a folder that is not that of the node. None of them may open or create a store there. */
  @Test
  void aNamedNodeAnswersAndNoDirectoryIsUsed() throws IOException {
    try (var node = new RunningNode(directory.resolve("data"))) {
      String address = "-Dmetrics.listen_addr=" + node.address();
      String line = "nokv: used the running node on " + node.address() + "\n";
      assertEquals(line, InProcessLauncher.call("put", "hello", "world", address).errors());
      assertArrayEquals("world".getBytes(), node.store().get("hello".getBytes()));
      for (List<String> command : List.of(List.of("get", "hello"), List.of("scan"), List.of("stats"),
          List.of("feed", "list"), List.of("watch", "--from", "0", "--limit", "1"),
          List.of("manifest"), List.of("checkpoint", "--name", "a"), List.of("backup", "--to", path("backup")),
          List.of("delete", "hello"))) {
        var ended = InProcessLauncher.call(with(command, address));
        assertEquals(0, ended.code(), ended::toString);
        assertEquals(line, ended.errors(), command::toString);
      }
      String message = InProcessLauncher.fail(2, "restore", path("backup"), address);
      assertTrue(message.contains("restore writes to a directory, not to a running node"), message);
      // the options of the file are those of the node, which runs elsewhere
      Path file = Files.writeString(directory.resolve("nokv.conf"), "metrics.listen_addr = \"" + node.address() + "\"");
      assertEquals(line, InProcessLauncher.call("count", "--config", file.toString()).errors());
    }
    assertEquals("world\n", InProcessLauncher.run("get", "hello", "--workdir", restored()));
    assertFalse(Files.exists(Path.of("nokv-data")));
  }

  /** A series is refused in a directory with other files, but only after the node was found. */
  @Test
  void backupFollowFindsTheNodeThatHasTheDirectoryOpen() throws IOException {
    Path file = directory.resolve("node.conf");
    List<String> follow = List.of("backup", "--follow", "--to", directory.toString(), "--config", file.toString());
    try (var node = new RunningNode(directory.resolve("data"))) {
      Files.writeString(file, "workdir = \"" + path("data").replace('\\', '/') + "\"\nmetrics.listen_addr = \""
          + node.address() + "\"");
      for (String[] command : List.of(with(follow), with(follow, "--workdir", path("data")))) {
        String message = InProcessLauncher.fail(2, command);
        assertTrue(message.contains("not from backup --follow"), message);
      }
      String message = InProcessLauncher.fail(2, with(follow, "--workdir", path("other")));
      assertTrue(message.contains("needs a running node"), message);
    }
    String message = InProcessLauncher.fail(2, with(follow));
    assertTrue(message.contains("needs a running node"), message);
  }

  @Test
  void backupNamesAReturnToACheckpointAsAPossibleCause() {
    String keep = "-Dtxn.keep_versions=1h";
    InProcessLauncher.run("put", "k", "old", "--workdir", path("data"), keep);
    InProcessLauncher.run("checkpoint", "--name", "back", "--workdir", path("data"), keep);
    InProcessLauncher.run("put", "k", "lost", "--workdir", path("data"), keep);
    InProcessLauncher.run("backup", "--to", path("full"), "--workdir", path("data"), keep);
    String message = InProcessLauncher.call("backup", "--after", path("full"), "--to", path("next"), "--workdir",
        path("data/checkpoints/back"), keep).errors();
    assertTrue(message.contains("gone back to an earlier state"), message);
  }

  private String restored() {
    InProcessLauncher.run("restore", path("backup"), "--workdir", path("restored"));
    return path("restored");
  }

  private static String[] with(List<String> command, String... more) {
    var all = new java.util.ArrayList<>(command);
    all.addAll(List.of(more));
    return all.toArray(String[]::new);
  }

  @Test
  void aStoppedNodeIsNotReplacedByADirectory() {
    for (List<String> command : List.of(List.of("put", "k", "v"), List.of("get", "k"), List.of("check"),
        List.of("backup", "--to", path("backup")))) {
      String message = InProcessLauncher.fail(1, with(command, NOWHERE));
      assertTrue(message.startsWith("nokv: no node responds on 127.0.0.1:1 ("), message);
    }
    assertFalse(Files.exists(Path.of("nokv-data")));
    // the user has named the directory, too
    InProcessLauncher.run("put", "k", "v", "--workdir", path("data"), NOWHERE);
    assertEquals("v\n", InProcessLauncher.run("get", "k", "--workdir", path("data"), NOWHERE));
  }

  /** A script runs with the variables of the server. A system property ranks like a variable. */
  @Test
  void theDirectoryOfTheFileIsUsedBesideTheAddressOfItsStoppedNode() throws IOException {
    InProcessLauncher.run("put", "k", "v", "--workdir", path("data"));
    System.setProperty("nokv.metrics.listen_addr", "127.0.0.1:1");
    try {
      InProcessLauncher.run("check", "--config", fileFor("data"));
      InProcessLauncher.run("backup", "--to", path("backup"), "--config", fileFor("data"));
      InProcessLauncher.run("restore", path("backup"), "--config", fileFor("one"));
      InProcessLauncher.fail(1, "put", "k", "v", "--config", fileFor("missing"));
    } finally {
      System.clearProperty("nokv.metrics.listen_addr");
    }
    InProcessLauncher.run("restore", path("backup"), "--config", fileFor("two"), NOWHERE);
    for (String name : List.of("one", "two")) {
      assertEquals("v\n", InProcessLauncher.run("get", "k", "--workdir", path(name)));
    }
  }

  private String fileFor(String name) throws IOException {
    return Files.writeString(directory.resolve(name + ".conf"), "workdir = \"" + path(name) + "\"").toString();
  }

  /** The address is wrong in two ways: the directory is in use by another node, or by none. */
  @Test
  void aNodeDoesNotAnswerForTheDirectoryOfAnother() {
    try (var one = new RunningNode(directory.resolve("one")); var two = new RunningNode(directory.resolve("two"))) {
      for (String name : List.of("two", "free")) {
        String message = InProcessLauncher.fail(1, "put", "k", "v", "--workdir", path(name),
            "-Dmetrics.listen_addr=" + one.address());
        assertTrue(message.contains("the node on " + one.address() + " serves " + path("one")), message);
      }
      assertEquals(null, one.store().get("k".getBytes()));
      assertEquals(null, two.store().get("k".getBytes()));
    }
    assertFalse(Files.exists(directory.resolve("free")));
  }

  @Test
  void aCommandThatCreatesAStoreSaysSo() {
    String data = path("data");
    InProcessLauncher.fail(2, "put", "k", "v", "--ttl", "0s", "--workdir", data);
    assertFalse(Files.exists(Path.of(data)), "a wrong argument creates no store");
    assertEquals("nokv: used a new store, created in " + data + "\n",
        InProcessLauncher.call("put", "k", "v", "--workdir", data).errors());
    assertEquals("nokv: used the store in " + data + "\n",
        InProcessLauncher.call("put", "k", "v", "--workdir", data).errors());
    String json = InProcessLauncher.run("put", "k", "v", "--json", "--workdir", path("other"));
    assertTrue(ConfigFactory.parseString(json).getBoolean("source.created"), json);
  }

  /** Programs read standard output only, or mix it with standard error. */
  @Test
  void jsonNamesTheStoreInAFieldAndNowhereElse() {
    String data = path("data");
    InProcessLauncher.run("put", "k", "v", "--workdir", data);
    for (List<String> command : List.of(List.of("get", "k"), List.of("scan"), List.of("count"), List.of("feed", "list"),
        List.of("put", "k", "v"),
        List.of("delete", "k"), List.of("stats"), List.of("check"))) {
      var ended = InProcessLauncher.call(with(command, "--json", "--workdir", data));
      assertEquals("", ended.errors(), command::toString);
      assertEquals(data, ConfigFactory.parseString(ended.out()).getString("source.directory"), command::toString);
    }
  }
}
