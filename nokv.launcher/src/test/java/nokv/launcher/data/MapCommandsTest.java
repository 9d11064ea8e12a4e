package nokv.launcher.data;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import nokv.api.ClosedException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.ReadOnlyException;
import nokv.api.Tuple;
import nokv.launcher.InProcessLauncher;
import nokv.launcher.RunningNode;
import nokv.spi.NodeConfig;
import nokv.testkit.Await;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: an operator sees a program's maps by name and in their types, and writes only what the program can read. */
@Tag("extended")
final class MapCommandsTest {
  private record User(String name, int age) {}

  @TempDir
  Path directory;
  private String address = "127.0.0.1:1";

  private String[] arguments(String... command) {
    return Stream.concat(Arrays.stream(command),
        Stream.of("--workdir", directory + "/data", "-Dmetrics.listen_addr=" + address)).toArray(String[]::new);
  }

  private String run(String... command) {
    return InProcessLauncher.run(arguments(command));
  }

  private void assertFails(int code, String reason, String... command) {
    String message = InProcessLauncher.fail(code, arguments(command));
    assertTrue(message.contains(reason), message);
  }

  private static void fill(KvStore store) {
    store.map("用户", Codec.LONG, Codec.record(User.class)).put(7L, new User("Ada", 36));
    var orders = store.map("orders", Codec.TUPLE, Codec.DOUBLE);
    orders.put(Tuple.of("ada", 1), 2.5);
    orders.put(Tuple.of("bob", 1), 1.0);
  }

  @Test
  void theMapsOfADirectoryAreShown() {
    assertFails(2, "does not exist", "put", "--map", "orders", "k", "v");
    assertFalse(Files.exists(directory.resolve("data")));
    try (KvStore store = NoKV.open(directory.resolve("data"))) {
      fill(store);
    }
    assertEquals("7  {\"age\":36,\"name\":\"Ada\"}\n", run("scan", "--map", "用户"));
    assertTrue(run("watch", "--map", "orders", "--from", "0").contains("put     (\"bob\", 1)  1.0\n"));
    assertEquals("dropped orders\n", run("map", "drop", "orders"));
  }

  @Test
  void theMapsOfARunningNodeAreShownAndChanged() {
    try (var node = new RunningNode(directory.resolve("data"))) {
      address = node.address();
      KvStore store = node.store();
      fill(store);
      assertEquals("""
          maps
            name    keys   values
            orders  tuple  double
            用户      long   record(age: integer, name: text)
          """, run("map", "list"));
      run("put", "--map", "orders", "(\"ada\", -2)", "4");
      assertEquals("(\"ada\", -2)  4.0\n(\"ada\", 1)   2.5\n", run("scan", "--map", "orders", "--prefix", "(\"ada\")"));
      run("delete", "--map", "orders", "(\"bob\",1)");
      assertEquals("2\n", run("count", "--map", "orders"));
      run("put", "--map", "用户", "-8", "{\"name\": \"Bob\"}");
      assertEquals(new User("Bob", 0), store.map("用户", Codec.LONG, Codec.record(User.class)).get(-8L));
      assertTrue(run("get", "--map", "用户", "7", "--json").startsWith("{\"key\": \"7\", \"value\": \"{"));

      assertFails(1, "there is no key 9;", "get", "--map", "用户", "9");
      assertFails(2, "expected a whole number", "put", "--map", "用户", "ada", "{}");
      assertFails(2, "expected a whole number", "put", "--map", "用户", "hex:01", "{}");
      assertFails(2, "expected a record", "put", "--map", "用户", "1", "Ada");
      assertFails(2, "there is no map \"users\"", "put", "--map", "users", "k", "v");
      assertFails(2, "exclude each other", "scan", "--map", "orders", "--family", "16");
      assertFails(2, "--map", "put", "--family", "maps", "k", "v");

      assertEquals("dropped 用户\n", run("map", "drop", "用户"));
      assertFails(1, "there is no map 用户", "map", "drop", "用户");
      assertEquals(2, store.count(ColumnFamily.MAPS, KeyRange.ALL));
    }
  }

  private static Config ask(RunningNode node, String page, String... body) throws Exception {
    String answer = node.ask(page, body);
    assertTrue(answer.startsWith("200 "), answer);
    return ConfigFactory.parseString(answer.substring(4));
  }

  @Test
  void routesTakeAMapInsteadOfAFamily() throws Exception {
    try (var node = new RunningNode(directory)) {
      fill(node.store());
      var stock = node.store().map("stock", Codec.TEXT, Codec.LONG);
      String changes = ask(node, "/data/changes?map=stock", "").getString("next");
      ask(node, "/data", """
          {"map": "stock", "operations": [{"put": "", "value": "1"}, {"put": "abc=", "value": "-2"},
            {"family": 0, "put": "k", "value": "v"}]}""");
      assertEquals(Map.of("", 1L, "abc=", -2L), stock.asMap());
      String next = ask(node, "/data?map=stock&limit=1").getString("next");
      Config second = ask(node, "/data?map=stock&after=" + next).getConfigList("entries").getFirst();
      assertEquals(List.of("abc=", "-2"), List.of(second.getString("key"), second.getString("value")));
      assertEquals("-2", ask(node, "/data/entry?map=stock&key=abc%3D").getString("value"));
      assertEquals("-2", ask(node, "/data/changes?next=" + changes).getConfigList("changes").get(1).getString("after"));

      assertTrue(ask(node, "/data/maps?limit=2").getBoolean("more"));
      assertEquals("long", ask(node, "/data/maps?prefix=st").getConfigList("maps").getFirst().getString("values"));
      assertTrue(node.ask("/data?map=none").startsWith("400 there is no map"));
      assertTrue(node.ask("/data", "{\"family\": 10, \"operations\": [{\"delete\": \"nstock\"}]}").startsWith("400 "));
    }
  }

  @Test
  void aStandbyFollowsMapsAndTheirDrops() throws Exception {
    try (var source = new RunningNode(directory.resolve("source"));
        var standby = new RunningNode(NodeConfig.embedded(directory + "/standby")
            .with("metrics", "listen_addr", "127.0.0.1:0").with("standby", "source", source.address()))) {
      source.store().map("stock", Codec.TEXT, Codec.LONG).put("apples", 10L);
      Await.result("the copy", () -> standby.ask("/data/entry?map=stock&key=apples"), text -> text.startsWith("200"));
      var copy = standby.store().map("stock", Codec.TEXT, Codec.LONG);
      assertEquals(10, copy.get("apples"));
      assertThrows(ReadOnlyException.class, () -> copy.put("apples", 0L));
      assertThrows(ReadOnlyException.class, () -> standby.store().map("new", Codec.TEXT, Codec.LONG));
      assertThrows(ReadOnlyException.class, () -> standby.store().dropMap("stock"));
      source.store().dropMap("stock");
      Await.result("the handle ends", () -> {
        try {
          return String.valueOf(copy.get("apples"));
        } catch (ClosedException e) {
          return e.getMessage();
        }
      }, text -> text.contains("was dropped"));
    }
  }

  @Test
  void recordsAreWrittenAsTheProgramWritesThem() {
    Codec<User> users = Codec.record(User.class);
    try (KvStore store = NoKV.open(directory.resolve("data"))) {
      store.map("m", users, users).put(new User("Ada", 1), new User("Ada", 36));
      store.map("two\nlines\33", Codec.TEXT, Codec.TEXT);
    }
    assertEquals("{\"age\":36,\"name\":\"Ada\"}\n", run("get", "--map", "m", "{\"name\": \"Ada\", \"age\": 1}"));
    run("put", "--map", "m", "{\"name\": \"Bob\", \"age\": 2}", "{\"age\": 7}");
    assertEquals("1\n", run("count", "--map", "m", "--prefix", "{\"age\":2,"));
    assertFails(2, "the field age is missing", "put", "--map", "m", "{\"name\":\"Eve\"}", "{}");
    assertFails(2, "could not find this key", "put", "--map", "m", "hex:7b7d", "{}");
    assertFails(2, "no field nmae", "put", "--map", "m", "{\"name\":\"Eve\",\"age\":3}", "{\"nmae\":\"x\"}");
    assertFails(2, "the field age does not fit", "put", "--map", "m", "{\"name\":\"Eve\",\"age\":3}",
        "{\"age\":\"x\"}");
    assertTrue(run("map", "list").contains("two\\u000alines\\u001b"));
    try (KvStore store = NoKV.open(directory.resolve("data"))) {
      assertEquals(new User(null, 7), store.map("m", users, users).get(new User("Bob", 2)));
    }
  }

  private record Team(String name, List<User> members) {}

  @Test
  void aScriptThatOmitsFieldsDoesNotEraseThem() throws Exception {
    var ada = new User("Ada", 36);
    var bob = new User("Bob", 7);
    try (var node = new RunningNode(directory.resolve("data"))) {
      address = node.address();
      var teams = node.store().map("teams", Codec.TEXT, Codec.record(Team.class));
      teams.put("a", new Team("old", List.of(ada, bob)));
      run("put", "--map", "teams", "a", "{\"members\": [{\"name\": \"Bob\"}, {\"name\": \"Ada\"}]}");
      assertEquals(new Team("old", List.of(bob, ada)), teams.get("a"));
      assertFails(2, "changed, moved or replaced", "put", "--map", "teams", "a",
          "{\"members\": [{\"name\": \"Eve\"}]}");
      node.ask("/data", """
          {"map": "teams", "operations": [{"put": "a", "value": "{\\"name\\": \\"new\\"}"}]}""");
      assertEquals(new Team("new", List.of(bob, ada)), teams.get("a"));
    }
    run("put", "--map", "teams", "a", "{\"name\": null}");
    try (KvStore store = NoKV.open(directory.resolve("data"))) {
      assertEquals(new Team(null, List.of(bob, ada)),
          store.map("teams", Codec.TEXT, Codec.record(Team.class)).get("a"));
    }
  }
}
