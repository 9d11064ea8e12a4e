package nokv.launcher.data;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import nokv.admin.text.KeyValueText;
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
  void aWriteWithAnEmptyOrImpossibleConditionOrMapIsRefused() throws Exception {
    for (String field : List.of("'read_version': 0", "'read_version': ''", "'read_version': null",
        "'read_version': '9000000000000000000'", "'map': ''")) {
      String body = ("{" + field + ", 'operations': [{'put': 'unset', 'value': '1'}]}").replace('\'', '"');
      assertTrue(node.ask("/data", body).startsWith("400 "), field);
    }
    assertEquals("404 there is no key unset\n", node.ask("/data/entry?key=unset"));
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
    assertTrue(node.ask("/data", "{").startsWith("400 the request is not a JSON object"));
    assertTrue(node.ask("/data", "{}").startsWith("400 expected {\"family\": 0, "));
    assertTrue(node.ask("/data", "{\"family\": 1, \"operations\": [{\"delete\": \"a\"}]}")
        .startsWith("400 family 1 (redis) can only be read here"));
    assertTrue(node.ask("/data?at=x").startsWith("400 \"x\" is no version"));
  }

  @Test
  void noPartOfAWriteIsIgnored() throws Exception {
    for (String operation : List.of("'put': 'a', 'value': '1', 'delete': 'b'", "'put': 'a', 'value': '1', 'tll': '1s'",
        "'put': 'a', 'value': '1', 'read_version': 1", "'put': 'a', 'value': '1', 'ttl': '1s', 'expires': 5",
        "'put': 'a', 'value': '1', 'value': '2'", "'delete': 'a', 'value': '1'", "'delete': 'a', 'ttl': '1h'",
        "'delete': 'a', 'expires': 5", "'put': '\\ud800', 'value': '1'")) {
      String answer = write("/data", "{'operations': [{'put': 'first', 'value': '1'}, {" + operation + "}]}");
      assertTrue(answer.startsWith("400 "), operation + ": " + answer);
    }
    String operations = "'operations': [{'put': 'a', 'value': '1'}]}";
    assertEquals("400 POST /data has no JSON field \"readVersion\"; it takes family, map, read_version, operations\n",
        write("/data", "{'readVersion': 1, " + operations));
    assertEquals("400 POST /data has no URL parameter \"family\"; it takes none\n",
        write("/data?family=17", "{" + operations));
    assertEquals(0, get("/data/count").getInt("count"));

    String structs = "{'put': 'a', 'value': '1', 'delete': ''}, {'delete': 'b', 'value': '', 'expires': 0}";
    assertTrue(write("/data", "{'operations': [" + structs + "]}").startsWith("200 "));
  }

  private String write(String page, String json) throws Exception {
    return node.ask(page, json.replace('\'', '"'));
  }

  /** Also those of services and commands, so a new route cannot forget the check. */
  @Test
  void everyRouteRefusesAnUnknownParameterOrField() throws Exception {
    for (String route : get("/routes").getStringList("routes")) {
      String path = route.substring(route.indexOf('/'));
      boolean posts = route.startsWith("POST");
      String answer = posts ? node.ask(path + "?unknown=1", "{}") : node.ask(path + "?unknown=1");
      assertTrue(answer.startsWith("400 " + route + " has no URL parameter"), route + ": " + answer);
      if (!posts) continue;
      answer = write(path, "{'unknown': 1}");
      assertTrue(answer.startsWith("400 " + route + " has no JSON field"), route + ": " + answer);
    }
  }

  @Test
  void aParameterThatCouldBeMisreadIsRefused() throws Exception {
    for (String page : List.of("/data?prefix=a&prefix=b", "/data?prefix=a&%70refix=a", "/data?reverse=no",
        "/data?reverse", "/data/entry?key=%FF", "/data/count?limit=1", "/tso?batch=1&batch=2")) {
      assertTrue(node.ask(page).startsWith("400 "), page);
    }
  }

  @Test
  void aKeyIsItsTextAndIsReturnedSoThatItReadsBack() throws Exception {
    node.store().put("a".getBytes(), "kept".getBytes());
    write("/data", "{'operations': [{'delete': 'YQ=='}, {'put': 'Yg==', 'value': 'b'}, {'put': 'é', 'value': 'e'}]}");
    assertEquals("kept", get("/data/entry?key=a").getString("value"));
    String returned = get("/data/entry?key=Yg==").getString("key");
    assertArrayEquals("Yg==".getBytes(), KeyValueText.parseKey(returned));
    // As curl sends it: without percent-encoding.
    var server = URI.create("http://" + node.address());
    try (var client = new Socket(server.getHost(), server.getPort())) {
      client.getOutputStream().write("GET /data/entry?key=é HTTP/1.0\r\nHost: localhost\r\n\r\n".getBytes(UTF_8));
      assertTrue(new String(client.getInputStream().readAllBytes(), UTF_8).contains("\"key\": \"é\""));
    }
  }
}
