package nokv.launcher.data;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import nokv.admin.client.AdminClient;
import nokv.admin.client.AdminStore;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.SnapshotTooOldException;
import nokv.launcher.RunningNode;
import nokv.spi.NodeConfig;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Changes and feeds through the admin endpoint: the routes themselves, and the store that uses them. */
@Timeout(100)
@Tag("extended")
final class ChangeRoutesTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;

  @TempDir
  Path directory;
  private RunningNode node;
  private KvStore store;

  @BeforeEach
  void open() {
    node = new RunningNode(directory);
    store = new AdminStore(new AdminClient(NodeConfig.embedded("none").with("metrics", "listen_addr", node.address())));
  }

  @AfterEach
  void close() {
    node.close();
  }

  private Config ask(String page, String... body) throws Exception {
    String answer = node.ask(page, body);
    assertTrue(answer.startsWith("200 "), answer);
    return ConfigFactory.parseString(answer.substring(4));
  }

  private static List<Change> read(ChangeStream stream, int count) {
    var changes = new ArrayList<Change>();
    while (changes.size() < count) changes.addAll(stream.next().changes());
    assertEquals(count, changes.size());
    return changes;
  }

  @Test
  void aProgramReadsTheChangesAfterAVersion() throws Exception {
    long version = node.store().put("a".getBytes(), "1".getBytes());
    node.store().put("b".getBytes(), "2".getBytes());
    String next = ask("/data/changes?prefix=b&previous=1&from=" + version, "").getString("next");
    Config answer = ask("/data/changes?next=" + next);
    Config change = answer.getConfigList("changes").getFirst();
    assertEquals("put b 2", change.getString("op") + " " + change.getString("key") + " " + change.getString("after"));
    assertTrue(answer.getLong("resolved") >= change.getLong("version"));
    assertEquals(answer, ask("/data/changes?next=" + next), "a request whose response was lost is repeated");
    String first = next;
    next = answer.getString("next");
    node.store().delete("b".getBytes());
    change = ask("/data/changes?next=" + next).getConfigList("changes").getFirst();
    assertEquals("delete 2", change.getString("op") + " " + change.getString("before"));
    assertTrue(node.ask("/data/changes?next=" + first).startsWith("410 these changes were returned already"));
    ask("/data/changes/close?next=" + next, "");
    assertTrue(node.ask("/data/changes?next=" + next).startsWith("409 the node has ended this stream"));
  }

  @Test
  void invalidRequestsSayWhatIsExpected() throws Exception {
    assertTrue(node.ask("/data/changes").startsWith("400 next is \"\", expected that of an earlier response"));
    assertTrue(node.ask("/data/changes?from=x", "").startsWith("400 \"x\" is no version"));
    assertTrue(node.ask("/data/changes?family=2", "").startsWith("400 column family 2 is reserved"));
    assertTrue(node.ask("/data/changes?feed=", "").startsWith("400 a feed's name has 1 to 256 bytes"));
    assertTrue(node.ask("/data/changes?feed=f&from=7", "").startsWith("400 a new feed begins from 0 or now"));
    assertEquals("404 there is no feed f\n", node.ask("/data/feeds/drop?name=f", ""));
    String next = ask("/data/changes", "").getString("next");
    assertTrue(node.ask("/data/changes/acknowledge?next=" + next, "{}").startsWith("400 only the changes of a feed"));
  }

  /** Two long values in a transaction exceed a response, so that the client reads them in parts. */
  @Test
  void theStoreOfANodeReturnsCompleteChanges() {
    byte[] old = new byte[3 << 20];
    byte[] changed = new byte[5 << 20];
    changed[changed.length - 1] = 1;
    node.store().put("long".getBytes(), old);
    try (ChangeStream stored = store.changes(FAMILY, KeyRange.ALL, 0);
        ChangeStream changes = store.changes(FAMILY, KeyRange.ALL, 0, ChangeOption.ONLY_NEW,
            ChangeOption.PREVIOUS_VALUES)) {
      node.store().put("long".getBytes(), changed);
      Change change = read(changes, 1).getFirst();
      assertArrayEquals(changed, change.value());
      assertArrayEquals(old, change.previous());
      assertArrayEquals(changed, read(stored, 1).getFirst().value());
    }
  }

  @Test
  void aFeedContinuesWhereItWasAcknowledgedAndItsOlderReaderEnds() {
    node.store().put("a".getBytes(), "1".getBytes());
    Feed older = store.feed("f", FAMILY, KeyRange.ALL);
    ChangeBatch batch = older.next();
    assertEquals(1, batch.changes().size());
    older.acknowledge(batch);
    long version = node.store().put("b".getBytes(), "2".getBytes());
    batch = older.next();
    assertEquals(version, batch.changes().getFirst().version());
    try (Feed newer = store.feed("f", FAMILY, KeyRange.ALL)) {
      assertEquals(version, read(newer, 1).getFirst().version());
      ChangeBatch late = batch;
      String message = assertThrows(ClosedException.class, () -> older.acknowledge(late)).getMessage();
      assertTrue(message.contains("was opened by another reader"), message);
    }
    assertEquals(node.store().feeds().getFirst().acknowledged(), store.feeds().getFirst().acknowledged());
    assertNotEquals(0, store.feeds().getFirst().held());
    assertThrows(InvalidArgumentException.class, () -> store.feed("f", FAMILY, KeyRange.prefix("a".getBytes())));
    assertTrue(store.dropFeed("f"));
    assertEquals(List.of(), store.feeds());
  }

  @Test
  void aVersionThatIsTooOldIsReported() {
    long version = node.store().put("a".getBytes(), "1".getBytes());
    node.store().put("a".getBytes(), "2".getBytes());
    // After some megabytes, versions without a reader are given up.
    for (int i = 0; i < 3; i++) node.store().put("b".getBytes(), new byte[3 << 20]);
    assertThrows(SnapshotTooOldException.class, () -> store.changes(FAMILY, KeyRange.ALL, version));
  }

  /** A waiting reader would otherwise delay the end of the node, or be left waiting. */
  @Test
  void aNodeThatClosesEndsTheStreams() throws Exception {
    try (ChangeStream changes = store.changes(FAMILY, KeyRange.ALL, 0, ChangeOption.ONLY_NEW)) {
      var failure = new Throwable[1];
      Thread reader = Thread.ofPlatform().start(() -> {
        try {
          while (true) changes.next();
        } catch (NoKVException e) {
          failure[0] = e;
        }
      });
      node.store().put("a".getBytes(), new byte[1]);
      node.close();
      reader.join(10_000);
      assertTrue(failure[0] != null && !reader.isAlive(), () -> "still reading: " + failure[0]);
    }
  }
}
