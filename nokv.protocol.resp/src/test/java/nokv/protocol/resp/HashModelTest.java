package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.NoKV;
import nokv.api.WriteBatch;
import nokv.testkit.LongRun;
import nokv.testkit.RawClient;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;

/**
 * Goal: a hash behaves like a map; it returns its fields in insertion order while it is small, and in byte order once
 * it has been large. Method: apply random commands from printed seeds to a few hashes, one of them stored by an older
 * build, and compare the complete state after each. Restart once.
 */
final class HashModelTest {
  private static final int STARTS = 2;
  private static final int COMMANDS = LongRun.choose(100, 200);
  private static final List<String> KEYS = List.of("old", "b", "c");
  /** More fields, and a longer value, than a small hash can have. */
  private static final int MANY = 129;
  private static final String LONG_VALUE = "v".repeat(40_000);

  /** Fields in the expected order; those of a hash that has been large are in a TreeMap. */
  private final Map<String, Map<String, String>> model = new TreeMap<>();
  @TempDir
  Path directory;

  @ParameterizedTest
  @Seeds({1, 2})
  void aHashBehavesAsAMapInInsertionOrder(long seed) throws IOException {
    var random = new Random(seed);
    writeAsOlderBuild("old", "c", "a", "b");
    for (int start = 0; start < STARTS; start++) {
      var store = NoKV.options().directory(directory).set("engine.sync", "none").open();
      try (var served = TestServer.on(start % 2 == 0 ? store : RandomMisses.wrap(store, seed));
          var client = served.client()) {
        for (int round = 0; round < COMMANDS; round++) {
          String key = KEYS.get(random.nextInt(KEYS.size()));
          String step = step(client, random, key);
          compare(client, key, "seed " + seed + ", round " + round + ", " + step);
        }
        for (String key : KEYS) compare(client, key, "seed " + seed + ", start " + start);
      }
    }
  }

  /** Writes a metadata record of version 1 and a record for each field, as all builds did before version 3. */
  private void writeAsOlderBuild(String key, String... fields) {
    var batch = new WriteBatch();
    String start = HexFormat.of().formatHex(key.getBytes(StandardCharsets.US_ASCII)) + "000100";
    String version = "0000000000000007";
    batch.put(ColumnFamily.REDIS, hex(start + "00"), hex("0105" + version + "000000000000000" + fields.length), 0);
    model.put(key, new TreeMap<>());
    for (String field : fields) {
      String encoded = HexFormat.of().formatHex(field.getBytes(StandardCharsets.US_ASCII));
      batch.put(ColumnFamily.REDIS, hex(start + "01" + version + encoded), hex(encoded), 0);
      hash(key).put(field, field);
    }
    try (var store = NoKV.open(directory)) {
      store.write(batch);
    }
  }

  private static byte[] hex(String digits) {
    return HexFormat.of().parseHex(digits);
  }

  private Map<String, String> hash(String key) {
    return model.computeIfAbsent(key, _ -> new LinkedHashMap<>());
  }

  private String step(RawClient client, Random random, String key) throws IOException {
    String field = "f" + random.nextInt(12);
    String value = "v".repeat(random.nextInt(20)) + random.nextInt(10);
    String other = KEYS.get(random.nextInt(KEYS.size()));
    int command = random.nextInt(28);
    switch (command) {
      case 0 -> {
        return large(client, key, "HSET " + key + many("m"));
      }
      case 1 -> {
        return large(client, key, "HSET " + key + " long " + LONG_VALUE);
      }
      case 2 -> {
        client.call("DEL " + key);
        model.remove(key);
        return "DEL " + key;
      }
      case 3 -> {
        if (hash(key).isEmpty() || key.equals(other)) return "nothing";
        client.call("RENAME " + key + " " + other);
        model.put(other, hash(key));
        model.remove(key);
        return "RENAME " + key + " " + other;
      }
      case 4 -> {
        if (hash(key).isEmpty() || key.equals(other)) return "nothing";
        client.call("COPY " + key + " " + other + " REPLACE");
        model.put(other, hash(key) instanceof TreeMap<String, String> tree
            ? new TreeMap<>(tree)
            : new LinkedHashMap<>(hash(key)));
        return "COPY " + key + " " + other;
      }
      case 5 -> {
        if (hash(key).isEmpty()) return "nothing";
        dumpAndRestore(client, key);
        if (isSmall(hash(key))) model.put(key, new LinkedHashMap<>(hash(key)));
        return "RESTORE " + key;
      }
      case 6 -> {
        // Both large hashes have the element version of this transaction. The first command fails, since a field of
        // its own record can have at most 64 KiB.
        transact(client, "HSET " + key + " " + LONG_VALUE + LONG_VALUE + " 1", "HSET " + key + many("m"), "DEL " + key,
            "HSET " + key + " z 1 y 2", "HSET " + key + many("n"),
            "SET " + key + " string", "DEL " + key, "HSET " + key + " z 1 " + field + " 2");
        model.put(key, new LinkedHashMap<>(Map.of("z", "1")));
        hash(key).put(field, "2");
        return "MULTI " + key;
      }
      case 7, 8, 9, 10, 11, 12, 13 -> {
        String second = "f" + random.nextInt(12);
        long found = List.of(field, second).stream().distinct().filter(hash(key)::containsKey).count();
        assertEquals(":" + found + "\r\n", client.call("HDEL " + key + " " + field + " " + second));
        hash(key).keySet().removeAll(List.of(field, second));
        if (hash(key).isEmpty()) model.remove(key);
        return "HDEL " + key + " " + field + " " + second;
      }
      case 14, 15, 16 -> {
        client.call("HINCRBY " + key + " n 7");
        hash(key).merge("n", "7", (a, b) -> Long.toString(Long.parseLong(a) + Long.parseLong(b)));
        return "HINCRBY " + key;
      }
      default -> {
        String second = "f" + random.nextInt(12);
        client.call("HSET " + key + " " + field + " " + value + " " + second + " 2");
        hash(key).put(field, value);
        hash(key).put(second, "2");
        return "HSET " + key + " " + field + " " + second;
      }
    }
  }

  private static String many(String prefix) {
    return IntStream.range(0, MANY).mapToObj(i -> " " + prefix + i + " " + i).collect(Collectors.joining());
  }

  private String large(RawClient client, String key, String hset) throws IOException {
    client.call(hset);
    String[] words = hset.split(" ");
    model.put(key, new TreeMap<>(hash(key)));
    for (int i = 2; i < words.length; i += 2) hash(key).put(words[i], words[i + 1]);
    return "HSET " + key + " of a large hash";
  }

  private static boolean isSmall(Map<String, String> hash) {
    return hash.size() < MANY && !hash.containsKey("long");
  }

  private static void transact(RawClient client, String... commands) throws IOException {
    client.call("MULTI");
    for (String command : commands) client.call(command);
    assertEquals("*" + commands.length, client.call("EXEC").lines().findFirst().orElse(""));
  }

  static void dumpAndRestore(RawClient client, String key) throws IOException {
    String reply = client.call("DUMP " + key);
    byte[] dump = reply.substring(reply.indexOf('\n') + 1, reply.length() - 2).getBytes(StandardCharsets.ISO_8859_1);
    client.command(List.of("RESTORE".getBytes(StandardCharsets.US_ASCII), key.getBytes(StandardCharsets.US_ASCII),
        new byte[] {'0'}, dump, "REPLACE".getBytes(StandardCharsets.US_ASCII)));
    assertEquals("+OK\r\n", client.reply());
  }

  private void compare(RawClient client, String key, String where) throws IOException {
    Map<String, String> expected = model.getOrDefault(key, Map.of());
    var all = new ArrayList<String>();
    expected.forEach((field, value) -> all.addAll(List.of(field, value)));
    assertEquals(all, bulks(client.call("HGETALL " + key)), where);
    assertEquals(":" + expected.size() + "\r\n", client.call("HLEN " + key), where);
    if (expected.size() > MANY) return;
    var scanned = new ArrayList<String>();
    String cursor = "0";
    do {
      List<String> page = bulks(client.call("HSCAN " + key + " " + cursor + " COUNT 100"));
      cursor = page.removeFirst();
      scanned.addAll(page);
    } while (!cursor.equals("0"));
    assertEquals(all, scanned, where);
  }

  /** Returns the bulk strings of a reply. */
  private static List<String> bulks(String reply) {
    var found = new ArrayList<String>();
    String[] lines = reply.split("\r\n", -1);
    for (int i = 0; i < lines.length; i++) if (lines[i].startsWith("$")) found.add(lines[++i]);
    return found;
  }
}
