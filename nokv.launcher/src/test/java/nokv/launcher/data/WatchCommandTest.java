package nokv.launcher.data;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.Writer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import nokv.admin.client.AdminClient;
import nokv.admin.client.AdminStore;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.launcher.InProcessLauncher;
import nokv.launcher.RunningNode;
import nokv.launcher.cli.StoreSource;
import nokv.spi.NodeConfig;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The commands {@code watch} and {@code feed}, on a running node and on a directory. */
@Timeout(100)
@Tag("extended")
final class WatchCommandTest {
  @TempDir
  Path directory;
  private String address = "127.0.0.1:1";

  private String[] arguments(String... command) {
    return Stream.concat(Arrays.stream(command),
        Stream.of("--workdir", directory + "/data", "-Dmetrics.listen_addr=" + address)).toArray(String[]::new);
  }

  private String run(String... command) {
    return InProcessLauncher.run(arguments(command)).replaceAll("\\d{18}", "V");
  }

  private String fail(int code, String... command) {
    return InProcessLauncher.fail(code, arguments(command));
  }

  private static void put(KvStore store, String key, String value) {
    store.put(key.getBytes(), value.getBytes());
  }

  @Test
  void changesOfARunningNodeAreLines() {
    try (var node = new RunningNode(directory.resolve("data"))) {
      address = node.address();
      long start = node.store().put("user:1".getBytes(), "Ada".getBytes());
      put(node.store(), "user:1", "Bob");
      put(node.store(), "other", "1");
      node.store().delete("user:1".getBytes());
      put(node.store(), "user:2", "x".repeat(300));
      String from = String.valueOf(start);
      assertEquals("V  put     user:1  Bob  (was Ada)\nV  delete  user:1  (was Bob)\n",
          run("watch", "--from", from, "--prefix", "user:", "--previous", "--limit", "2"));
      assertEquals("V  put     other  1\nV  put     user:2  " + "x".repeat(200) + "… (300 bytes)\n",
          run("watch", "--from", "0", "--limit", "2"));
      List<Config> lines = run("watch", "--from", from, "--json", "--start", "user:", "--end", "user:2", "--limit", "2")
          .lines().map(ConfigFactory::parseString).toList();
      assertEquals(List.of("put", "delete"), lines.stream().limit(2).map(line -> line.getString("op")).toList());
      assertEquals("Bob", lines.getFirst().getString("after"));
      assertEquals(0, lines.getFirst().getInt("family"));
    }
  }

  /** The first watcher prints two changes and is killed before it acknowledges the second. */
  @Test
  void aFeedContinuesAfterWhatWasPrinted() {
    try (var node = new RunningNode(directory.resolve("data"))) {
      address = node.address();
      put(node.store(), "a", "1");
      assertEquals("V  put     a  1\n", run("watch", "--feed", "f", "--limit", "1"));
      put(node.store(), "b", "2");
      try (var killed = node.store().feed("f", ColumnFamily.DEFAULT, KeyRange.ALL)) {
        assertEquals(1, killed.next().changes().size());
      }
      assertEquals("V  put     b  2\n", run("watch", "--feed", "f", "--limit", "1"));
      put(node.store(), "c", "3");
      assertEquals("V  put     c  3\n", run("watch", "--feed", "f", "--limit", "1"));
      Config feed = ConfigFactory.parseString(InProcessLauncher.run(arguments("feed", "list", "--json")))
          .getConfigList("feeds").getFirst();
      assertEquals("f", feed.getString("name"));
      assertTrue(feed.getLong("lag_seconds") < 100 && feed.getString("held_since").startsWith("20"), feed::toString);
      assertFalse(feed.getBoolean("ended"));
      assertTrue(run("feed", "list").matches("(?s)feeds\n  name +family .*\n  f +0 +- +- +V +\\d+s +20.*false\n"));
      assertEquals("dropped f\n", run("feed", "drop", "f"));
      assertEquals("nokv: there is no feed f; used the running node on " + address, fail(1, "feed", "drop", "f"));
    }
  }

  /** Nothing can change it while the command has it open. */
  @Test
  void aDirectoryIsReadToItsEnd() {
    run("put", "a", "1");
    assertEquals("V  put     a  1\n", run("watch", "--from", "0"));
    assertEquals("V  put     a  1\n", run("watch", "--feed", "f"));
    run("put", "b", "2");
    assertEquals("V  put     b  2\n", run("watch", "--feed", "f"));
    assertEquals("", run("watch", "--feed", "f"));
    String message = fail(2, "watch");
    assertTrue(message.startsWith("nokv: no node serves " + directory + "/data, so nothing changes there"), message);
    assertEquals("dropped f\n", run("feed", "drop", "f"));
  }

  @Test
  void mistakesAreOneLine() {
    try (var node = new RunningNode(directory.resolve("data"))) {
      address = node.address();
      long old = node.store().put("a".getBytes(), "1".getBytes());
      for (int i = 0; i < 4; i++) node.store().put("a".getBytes(), new byte[3 << 20]);
      assertTrue(fail(1, "watch", "--from", String.valueOf(old)).startsWith("nokv: version " + old + " is below "));
      assertTrue(fail(2, "watch", "--from", "x").startsWith("nokv: --from is \"x\", expected a time"));
      assertTrue(fail(2, "watch", "--limit", "-1").startsWith("nokv: --limit is -1, expected"));
      assertTrue(fail(2, "watch", "--feed", "f", "--from", "7").startsWith("nokv: a feed continues where it ended"));
      for (String name : List.of("", "n".repeat(257))) {
        assertEquals("nokv: a feed's name has 1 to 256 bytes in UTF-8, not " + name.length(),
            fail(2, "watch", "--feed", name));
      }
      assertTrue(fail(2, "watch", "--family", "lock").startsWith("nokv: column family 2 is reserved"));
      assertEquals("nokv: missing command; expected one of list, drop", InProcessLauncher.fail(2, "feed"));
    }
  }

  /** A shell runs the same command until its reader is gone or, here, another watcher continues the feed. */
  @Test
  void theSecondWatcherOfAFeedEndsTheFirst() throws Exception {
    try (var node = new RunningNode(directory.resolve("data"))) {
      address = node.address();
      KvStore remote = new AdminStore(new AdminClient(
          NodeConfig.embedded("none").with("metrics", "listen_addr", address)));
      for (KvStore store : List.of(node.store(), remote)) {
        put(node.store(), "a", "1");
        var first = new Watcher(store, new StringWriter(), "watch", "--feed", "f");
        first.awaitOutput("put     a");
        while (node.store().feeds().getFirst().acknowledged() == 0) Thread.sleep(1);
        put(node.store(), "b", "2");
        first.awaitOutput("put     b");
        store.feed("f", ColumnFamily.DEFAULT, KeyRange.ALL).close();
        put(node.store(), "c", "3");
        assertEquals(1, first.join());
        assertTrue(first.errors.toString().contains("feed \"f\" was opened by another reader"), first.errors::toString);
        run("feed", "drop", "f");
      }
    }
  }

  @Test
  void theCommandEndsWhenTheReaderOfItsOutputIsGone() throws Exception {
    try (var node = new RunningNode(directory.resolve("data"))) {
      put(node.store(), "a", "1");
      var closedPipe = new Writer() {
        @Override
        public void write(char[] text, int offset, int length) throws IOException {
          throw new IOException("Broken pipe");
        }

        @Override
        public void flush() {}

        @Override
        public void close() {}
      };
      var watcher = new Watcher(node.store(), closedPipe, "watch", "--feed", "f");
      assertEquals(1, watcher.join(), "an audit job on a full disk must not end as a success");
      assertEquals(0, node.store().feeds().getFirst().acknowledged(), "no reader has received the change");
    }
  }

  /** A command of a shell in a thread of its own. */
  private static final class Watcher {
    private final StringWriter errors = new StringWriter();
    private final Writer out;
    private final Thread thread;
    private volatile int code = -1;

    Watcher(KvStore store, Writer out, String... words) {
      this.out = out;
      thread = Thread.ofPlatform().start(() -> {
        try (var session = new DataSession(store, new StoreSource(StoreSource.Kind.NODE, "node"))) {
          code = new Shell(session, new PrintWriter(out), new PrintWriter(errors)).execute(List.of(words));
        }
      });
    }

    void awaitOutput(String text) throws InterruptedException {
      while (!out.toString().contains(text)) {
        assertTrue(thread.isAlive(), errors::toString);
        Thread.sleep(1);
      }
    }

    int join() throws InterruptedException {
      thread.join(20_000);
      return code;
    }
  }
}
