package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.testkit.LongRun;
import nokv.testkit.ManualClock;
import nokv.testkit.RawClient;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;

/**
 * Goal: a field of a hash is gone for every command from the millisecond of its expiry on, and the hash with its last
 * field. Method: apply random commands from printed seeds to a few hashes and to maps, with a clock that only the test
 * moves, and compare the complete state after each.
 */
@Tag("extended")
final class FieldExpiryModelTest {
  private static final List<String> KEYS = List.of("a", "b", "c");
  private static final int COMMANDS = LongRun.choose(150, 300);
  /** More fields than a small hash can have. */
  private static final int MANY = 140;

  /** @param expiry 0 = none */
  private record Field(String value, long expiry) {}

  private static final class Hash {
    final Map<String, Field> fields = new TreeMap<>();
    long expiry;
  }

  private final ManualClock clock = new ManualClock();
  private final Map<String, Hash> model = new HashMap<>();
  private Environment.Owned threads;
  private Node node;
  private RawClient client;

  @BeforeEach
  void open() throws IOException {
    threads = Environment.system(2, 64 << 20, new MetricRegistry());
    var plugins = new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of());
    var config = NodeConfig.embedded("unused").withPlugins(plugins).with("engine", "sync", "none")
        .with("resp", "listen_addr", "127.0.0.1:0");
    node = Node.assemble(config, clock.in(threads.environment()), PluginRegistry.installed());
    client = new RawClient(node.frontend("resp").address());
  }

  @AfterEach
  void close() throws Exception {
    client.close();
    node.close();
    threads.close();
  }

  @ParameterizedTest
  @Seeds({1, 2})
  void fieldsDisappearForEveryCommandAtTheirExpiry(long seed) throws IOException {
    var random = new Random(seed);
    for (int round = 0; round < COMMANDS; round++) {
      String key = KEYS.get(random.nextInt(KEYS.size()));
      String step = step(random, key);
      for (String each : KEYS) compare(each, "seed " + seed + ", round " + round + ", " + step + ", key " + each);
    }
  }

  private Hash hash(String key) {
    return model.computeIfAbsent(key, _ -> new Hash());
  }

  /** Applies one command to the server and to the model, and returns it. */
  private String step(Random random, String key) throws IOException {
    String field = "f" + random.nextInt(8);
    String other = "f" + random.nextInt(8);
    long ttl = 1L + random.nextInt(60);
    long expiry = clock.millis() + ttl;
    Hash hash = hash(key);
    String command;
    switch (random.nextInt(21)) {
      case 0, 1, 2, 3 -> {
        clock.advance(Duration.ofMillis(1 + random.nextInt(25)));
        model.values().forEach(this::expire);
        return "time";
      }
      case 4 -> {
        command = "HSET " + key + IntStream.range(0, MANY).mapToObj(i -> " m" + i + " " + i)
            .collect(Collectors.joining());
        for (int i = 0; i < MANY; i++) hash.fields.put("m" + i, new Field("" + i, 0));
      }
      case 5 -> {
        command = "HPEXPIRE " + key + " " + ttl + " FIELDS " + MANY + IntStream.range(0, MANY).mapToObj(i -> " m" + i)
            .collect(Collectors.joining());
        for (int i = 0; i < MANY; i++) hash.fields.computeIfPresent("m" + i, (_, old) -> new Field(old.value, expiry));
      }
      case 6 -> {
        command = "HPERSIST " + key + " FIELDS 2 " + field + " " + other;
        for (String each : List.of(field, other)) {
          hash.fields.computeIfPresent(each, (_, old) -> new Field(old.value, 0));
        }
      }
      case 7 -> {
        command = "HSETEX " + key + " PX " + ttl + " FIELDS 2 " + field + " x " + other + " y";
        hash.fields.put(field, new Field("x", expiry));
        hash.fields.put(other, new Field("y", expiry));
      }
      case 8 -> {
        command = "HSETEX " + key + " KEEPTTL FIELDS 1 " + field + " z";
        hash.fields.merge(field, new Field("z", 0), (old, given) -> new Field("z", old.expiry));
      }
      case 9 -> {
        command = "HGETEX " + key + " PX " + ttl + " FIELDS 1 " + field;
        hash.fields.computeIfPresent(field, (_, old) -> new Field(old.value, expiry));
      }
      case 10 -> {
        command = random.nextBoolean() ? "HDEL " + key + " " + field : "HGETDEL " + key + " FIELDS 1 " + field;
        hash.fields.remove(field);
      }
      case 11 -> {
        command = "HINCRBY " + key + " n 1";
        hash.fields.merge("n", new Field("1", 0),
            (old, _) -> new Field("" + (Long.parseLong(old.value) + 1), old.expiry));
      }
      case 12 -> {
        command = "HPEXPIRE " + key + " " + ttl + " FIELDS 1 n";
        hash.fields.computeIfPresent("n", (_, old) -> new Field(old.value, expiry));
      }
      case 13 -> {
        command = "PEXPIRE " + key + " " + 3 * ttl;
        if (!hash.fields.isEmpty()) hash.expiry = clock.millis() + 3 * ttl;
      }
      case 14 -> {
        command = "PERSIST " + key;
        hash.expiry = 0;
      }
      case 15 -> {
        String target = KEYS.get(random.nextInt(KEYS.size()));
        if (hash.fields.isEmpty() || target.equals(key)) return "nothing";
        boolean rename = random.nextBoolean();
        command = (rename ? "RENAME " : "COPY ") + key + " " + target + (rename ? "" : " REPLACE");
        var copy = new Hash();
        copy.fields.putAll(hash.fields);
        copy.expiry = hash.expiry;
        model.put(target, copy);
        if (rename) model.remove(key);
      }
      case 17 -> {
        if (hash.fields.isEmpty()) return "nothing";
        HashModelTest.dumpAndRestore(client, key);
        hash.expiry = 0;
        return "RESTORE " + key;
      }
      case 16 -> {
        command = "HPEXPIRE " + key + " " + ttl + " GT FIELDS 2 " + field + " " + other;
        for (String each : List.of(field, other)) {
          hash.fields.computeIfPresent(each,
              (_, old) -> old.expiry != 0 && old.expiry < expiry ? new Field(old.value, expiry) : old);
        }
      }
      default -> {
        command = "HSET " + key + " " + field + " 1 " + other + " 2";
        hash.fields.put(field, new Field("1", 0));
        hash.fields.put(other, new Field("2", 0));
      }
    }
    String reply = client.call(command);
    assertEquals(false, reply.startsWith("-"), command + ": " + reply);
    if (hash(key).fields.isEmpty()) model.remove(key);
    return command;
  }

  private void expire(Hash hash) {
    long now = clock.millis();
    hash.fields.values().removeIf(field -> field.expiry != 0 && field.expiry <= now);
    if (hash.expiry != 0 && hash.expiry <= now) hash.fields.clear();
    if (hash.fields.isEmpty()) hash.expiry = 0;
  }

  private void compare(String key, String where) throws IOException {
    Hash hash = model.getOrDefault(key, new Hash());
    int size = hash.fields.size();
    assertEquals(":" + size + "\r\n", client.call("HLEN " + key), where);
    assertEquals(":" + (size == 0 ? 0 : 1) + "\r\n", client.call("EXISTS " + key), where);
    assertEquals(":" + (size == 0 ? -2 : hash.expiry == 0 ? -1 : hash.expiry - clock.millis()) + "\r\n",
        client.call("PTTL " + key), where);
    List<String> all = bulks(client.call("HGETALL " + key));
    var found = new TreeMap<String, String>();
    for (int i = 0; i < all.size(); i += 2) found.put(all.get(i), all.get(i + 1));
    var expected = new TreeMap<String, String>();
    hash.fields.forEach((field, value) -> expected.put(field, value.value));
    assertEquals(expected, found, where);
    assertEquals(size, all.size() / 2, where);
    if (size == 0) return;
    assertEquals(expected.keySet(), new TreeSet<>(bulks(client.call("HRANDFIELD " + key + " 1000"))), where);
    String names = String.join(" ", hash.fields.keySet());
    String ttls = hash.fields.values().stream()
        .map(field -> ":" + (field.expiry == 0 ? -1 : field.expiry - clock.millis()) + "\r\n")
        .collect(Collectors.joining());
    assertEquals("*" + size + "\r\n" + ttls, client.call("HPTTL " + key + " FIELDS " + size + " " + names), where);
  }

  /** Returns the bulk strings of a reply. */
  private static List<String> bulks(String reply) {
    var found = new ArrayList<String>();
    String[] lines = reply.split("\r\n", -1);
    for (int i = 0; i < lines.length; i++) if (lines[i].startsWith("$")) found.add(lines[++i]);
    return found;
  }

  /** More fields expire at once than a single change removes, in a hash with a rank index. */
  @Test
  void aLargeHashCountsAndDrawsOnlyLiveFields() throws IOException {
    int size = 6000;
    int lasting = 4500;
    String all = IntStream.range(0, size).mapToObj(i -> "f" + i + " 1").collect(Collectors.joining(" "));
    client.call("HSET h " + all);
    String expiring = IntStream.range(lasting, size).mapToObj(i -> "f" + i).collect(Collectors.joining(" "));
    client.call("HPEXPIRE h 100 FIELDS " + (size - lasting) + " " + expiring);
    assertEquals(":" + size + "\r\n", client.call("HLEN h"));
    clock.advance(Duration.ofMillis(100));
    for (int i = 0; i < 20; i++) {
      assertEquals(":" + (lasting + i) + "\r\n", client.call("HLEN h"));
      for (int draw = 0; draw < 20; draw++) {
        String field = bulks(client.call("HRANDFIELD h")).getFirst();
        assertEquals(true, field.startsWith("new") || Integer.parseInt(field.substring(1)) < lasting, field);
      }
      assertEquals(":1\r\n", client.call("HSET h new" + i + " 1"));
    }
    assertEquals(lasting + 20, bulks(client.call("HKEYS h")).size());
    assertEquals("$1\r\n1\r\n", client.call("HGET h f" + (lasting - 1)));
    assertEquals("$-1\r\n", client.call("HGET h f" + lasting));
  }
}
