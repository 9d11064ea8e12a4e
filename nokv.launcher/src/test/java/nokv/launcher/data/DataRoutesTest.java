package nokv.launcher.data;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import nokv.api.WriteBatch;
import nokv.launcher.RunningNode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("extended")
final class DataRoutesTest {
  @TempDir
  Path directory;
  private RunningNode node;

  @BeforeEach
  void open() {
    node = new RunningNode(directory);
  }

  @AfterEach
  void close() {
    node.close();
  }

  private Config get(String page) throws Exception {
    String answer = node.ask(page);
    assertTrue(answer.startsWith("200 "), answer);
    return ConfigFactory.parseString(answer.substring(4));
  }

  /** Every key is overwritten between two pages, and enough is written that the store gives up old versions. */
  @Test
  void allPagesShowTheStateOfTheFirst() throws Exception {
    var batch = new WriteBatch();
    for (int i = 100; i < 125; i++) batch.put(("k" + i).getBytes(), "old".getBytes());
    node.store().write(batch);
    for (String order : new String[] {"", "&reverse=1"}) {
      var keys = new ArrayList<String>();
      Config page = get("/data?limit=10&prefix=k" + order);
      for (;;) {
        for (Config entry : page.getConfigList("entries")) {
          assertEquals("old", entry.getString("value"));
          keys.add(entry.getString("key"));
        }
        if (!page.hasPath("next")) break;
        var change = new WriteBatch();
        for (int i = 100; i < 125; i++) change.put(("k" + i).getBytes(), "new".getBytes());
        node.store().write(change);
        node.store().put("large".getBytes(), new byte[3 << 20]);
        page = get("/data?limit=10&prefix=k" + order + "&after=" + page.getString("next") + "&at="
            + page.getString("version"));
      }
      assertEquals(25, keys.size());
      assertEquals(order.isEmpty() ? "k100" : "k124", keys.getFirst());
      node.store().write(batch);
    }
    assertEquals(25, get("/data/count?prefix=k").getInt("count"));
  }

  @Test
  void aWriteWithAReadVersionFailsIfAKeyHasChangedSince() throws Exception {
    String first = node.ask("/data", "{\"operations\": [{\"put\": \"a\", \"value\": \"1\"}, "
        + "{\"put\": \"b\", \"value\": \"hex:00\", \"ttl\": \"10s\"}]}");
    String version = ConfigFactory.parseString(first.substring(4)).getString("version");
    String change = "{\"read_version\": " + version + ", \"operations\": [{\"put\": \"a\", \"value\": \"2\"}]}";
    assertTrue(node.ask("/data", change).startsWith("200 "));
    assertTrue(node.ask("/data", change).startsWith("409 key a was changed after version " + version));
    Config entry = get("/data/entry?key=a");
    assertEquals("2", entry.getString("value"));
    assertTrue(get("/data/entry?key=b").getLong("expires") > System.currentTimeMillis());
    assertTrue(node.ask("/data", "{\"operations\": [{\"delete\": \"a\"}]}").startsWith("200 "));
    assertEquals("404 there is no key a\n", node.ask("/data/entry?key=a"));
  }

  @Test
  void valuesAreCutAtTheLimitAndResponsesAreBounded() throws Exception {
    for (int i = 0; i < 7; i++) node.store().put(new byte[] {(byte) ('a' + i)}, "x".repeat(1 << 20).getBytes());
    Config page = get("/data?value_limit=3");
    assertEquals("xxx", page.getConfigList("entries").getFirst().getString("value"));
    assertEquals(1 << 20, page.getConfigList("entries").getFirst().getInt("bytes"));
    assertEquals("d", get("/data").getString("next"));
  }

  @Test
  void invalidRequestsSayWhatIsExpected() throws Exception {
    assertTrue(node.ask("/data?limit=x").startsWith("400 limit is \"x\", expected a number"));
    assertTrue(node.ask("/data?family=300").startsWith("400 family \"300\" does not exist"));
    assertTrue(node.ask("/data/entry").startsWith("400 key is missing"));
    assertTrue(node.ask("/data", "{").startsWith("400 expected {\"family\": 0, "));
    assertTrue(node.ask("/data", "{\"family\": 1, \"operations\": [{\"delete\": \"a\"}]}")
        .startsWith("400 family 1 (redis) can only be read here"));
    assertTrue(node.ask("/data?at=x").startsWith("400 \"x\" is no version"));
  }

  @Test
  void noPartOfAWriteIsIgnoredInSilence() throws Exception {
    String both = node.ask("/data", "{\"operations\": [{\"put\": \"a\", \"value\": \"1\", \"delete\": \"b\"}]}");
    assertTrue(both.startsWith("400 an operation has both"), both);
    assertEquals(0, get("/data/count").getInt("count"));

    String misspelt = node.ask("/data",
        "{\"readVersion\": 1, \"operations\": [{\"put\": \"a\", \"value\": \"1\", \"tll\": \"1s\"}]}");
    assertEquals(List.of("readVersion", "tll"),
        ConfigFactory.parseString(misspelt.substring(4)).getStringList("ignored"));
  }
}
