package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.Codec;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.resps.Tuple;

/**
 * Redis keys of the sizes whose layout depends on the format level, and what they must contain. The archives of
 * {@link ReleasedLayoutsIT} hold the results of {@link #fill} and {@link #change}, so neither may be altered.
 */
final class RedisLayouts {
  private static final int ITEMS = 2500;
  /** A wrong count shifts all later ranks, so a sample finds it. */
  private static final int STRIDE = 149;
  private static final long YEAR_2100 = 4_102_444_800L;
  private static final String LONG_MEMBER = text("member", 70_000);

  private final String prefix;
  private final int level;
  private final Map<String, Double> scores = new HashMap<>();
  private final Set<String> members = new HashSet<>();
  private final Map<String, String> fields = new HashMap<>();
  private final List<String> items = new ArrayList<>();
  private int changes;

  /** @param level the format level at which the keys begin; at 2, they have members above 64 KiB */
  RedisLayouts(String prefix, int level) {
    this.prefix = prefix;
    this.level = level;
  }

  /** Takes commands, each with its arguments. */
  interface Commands extends Consumer<List<String>> {
    Commands NONE = _ -> {};

    static Commands to(Jedis client) {
      return command -> client.sendCommand(() -> Codec.TEXT.encode(command.getFirst()),
          command.stream().skip(1).toArray(String[]::new));
    }
  }

  /** Returns the keys as they are after some changes, without a server. */
  RedisLayouts after(int rounds) {
    fill(Commands.NONE);
    for (int i = 0; i < rounds; i++) change(Commands.NONE);
    return this;
  }

  void fill(Commands server) {
    // Rank marks begin at 4096 elements, and a tree much earlier.
    int elements = level == 1 ? 4500 : 600;
    // Pairs of equal scores. Then one partition grows until it is split, and another is emptied.
    addScores(server,
        IntStream.range(0, elements).mapToObj(i -> new Tuple("m" + i, (double) Math.floorDiv(i, 2))).toList());
    addScores(server, IntStream.range(0, 1200).mapToObj(i -> new Tuple("dense" + i, 600.5)).toList());
    scores.values().removeIf(score -> score >= 1050 && score <= 1500);
    send(server, "ZREMRANGEBYSCORE", "zset", "1050", "1500");

    var pairs = new ArrayList<String>();
    for (int i = 0; i < elements; i++) {
      members.add("m" + i);
      fields.put("f" + i, "v" + i % 7);
      pairs.addAll(List.of("f" + i, "v" + i % 7));
    }
    send(server, "SADD", "set", members.toArray(String[]::new));
    send(server, "HSET", "hash", pairs.toArray(String[]::new));

    // Level 2 gives long items records of their own, between the packed ones.
    for (int i = 0; i < ITEMS; i++) items.add(i % 100 == 50 ? text("long" + i, 300) : "i" + i);
    send(server, "RPUSH", "list", items.subList(ITEMS / 2, ITEMS).toArray(String[]::new));
    send(server, "LPUSH", "list", items.subList(0, ITEMS / 2).reversed().toArray(String[]::new));

    send(server, "SET", "string", text(prefix, 200_000), "EXAT", "" + YEAR_2100);
    send(server, "SADD", "small set", "a", "b");
    send(server, "ZADD", "small zset", "-1.5", "b", "2", "a");
    send(server, "RPUSH", "small list", "b", "a");
    if (level == 1) return;
    addScores(server, List.of(new Tuple(LONG_MEMBER, 7.0)));
    members.add(LONG_MEMBER);
    send(server, "SADD", "set", LONG_MEMBER);
    fields.put(LONG_MEMBER, "long");
    send(server, "HSET", "hash", LONG_MEMBER, "long");
  }

  /** Changes each key but "string", which keeps the layout of its first level. */
  void change(Commands server) {
    int round = ++changes;
    String added = "new" + round;
    addScores(server, List.of(new Tuple(added, -1.0 * round), new Tuple("m" + round, 1800.25)));
    scores.remove("dense" + round);
    send(server, "ZREM", "zset", "dense" + round);
    members.add(added);
    send(server, "SADD", "set", added);
    members.remove("m" + round);
    send(server, "SREM", "set", "m" + round);
    fields.put(added, "v");
    send(server, "HSET", "hash", added, "v");
    fields.remove("f" + round);
    send(server, "HDEL", "hash", "f" + round);

    items.removeFirst();
    items.removeLast();
    send(server, "LTRIM", "list", "1", "-2");
    items.addLast(added);
    send(server, "RPUSH", "list", added);
    items.set(1000 + round, "set" + round);
    send(server, "LSET", "list", "" + (1000 + round), "set" + round);
    items.add(items.indexOf("i120"), "inserted" + round);
    send(server, "LINSERT", "list", "BEFORE", "i120", "inserted" + round);
    items.remove("i" + (2400 + round));
    send(server, "LREM", "list", "1", "i" + (2400 + round));

    send(server, "SET", "replaced string", text(added, 140_000));
    send(server, "SADD", "small set", added);
    send(server, "ZADD", "small zset", "" + (2 + round), added);
    send(server, "RPUSH", "small list", added);
  }

  private void addScores(Commands server, List<Tuple> added) {
    var pairs = new ArrayList<String>();
    for (Tuple each : added) {
      scores.put(each.getElement(), each.getScore());
      pairs.addAll(List.of("" + each.getScore(), each.getElement()));
    }
    send(server, "ZADD", "zset", pairs.toArray(String[]::new));
  }

  private void send(Commands server, String name, String key, String... arguments) {
    var command = new ArrayList<>(List.of(name, prefix + key));
    command.addAll(List.of(arguments));
    server.accept(command);
  }

  /** Returns a text that compresses well, but in which no two kilobytes are alike. */
  private static String text(String word, int length) {
    return IntStream.rangeClosed(0, length / 1000).mapToObj(i -> "%-1000s".formatted(word + " " + i))
        .collect(Collectors.joining()).substring(0, length);
  }

  /** Reads every element, and searches by rank. */
  void check(Jedis client) {
    checkSortedSet(client, prefix + "zset");
    checkList(client, prefix + "list");
    assertEquals(members.size(), client.scard(prefix + "set"));
    assertEquals(members, client.smembers(prefix + "set"));
    assertEquals(fields.size(), client.hlen(prefix + "hash"));
    assertEquals(fields, client.hgetAll(prefix + "hash"));
    // These two choose by rank.
    assertSample(members, client.srandmember(prefix + "set", 5));
    assertSample(fields.keySet(), client.hrandfield(prefix + "hash", 5));

    String string = text(prefix, 200_000);
    assertEquals(string, client.get(prefix + "string"));
    assertEquals(string.length(), client.strlen(prefix + "string"));
    assertEquals(string.substring(149_990, 150_020), client.getrange(prefix + "string", 149_990, 150_019));
    assertEquals(YEAR_2100, client.expireTime(prefix + "string"));
    assertEquals(text("new" + changes, 140_000), client.get(prefix + "replaced string"));

    var small = new ArrayList<>(List.of("b", "a"));
    for (int round = 1; round <= changes; round++) small.add("new" + round);
    assertEquals(Set.copyOf(small), client.smembers(prefix + "small set"));
    assertEquals(small, client.zrange(prefix + "small zset", 0, -1));
    assertEquals(-1.5, client.zscore(prefix + "small zset", "b"));
    assertEquals(small, client.lrange(prefix + "small list", 0, -1));
  }

  private void checkSortedSet(Jedis client, String key) {
    List<Tuple> sorted = scores.entrySet().stream().map(each -> new Tuple(each.getKey(), each.getValue()))
        .sorted(Comparator.comparingDouble(Tuple::getScore).thenComparing(Tuple::getElement)).toList();
    assertEquals(sorted.size(), client.zcard(key));
    assertEquals(sorted, client.zrangeWithScores(key, 0, -1));
    assertEquals(sorted.stream().map(Tuple::getScore).toList(),
        client.zmscore(key, sorted.stream().map(Tuple::getElement).toArray(String[]::new)));
    for (int rank = sorted.size() - 1; rank >= 0; rank -= STRIDE) {
      Tuple member = sorted.get(rank);
      assertEquals(rank, client.zrank(key, member.getElement()));
      assertEquals(List.of(member), client.zrangeWithScores(key, rank, rank));
    }
    assertEquals(scores.values().stream().filter(score -> score >= 100 && score <= 2000).count(),
        client.zcount(key, 100, 2000));
  }

  private void checkList(Jedis client, String key) {
    assertEquals(items.size(), client.llen(key));
    assertEquals(items, client.lrange(key, 0, -1));
    for (int index = items.size() - 1; index >= 0; index -= STRIDE) {
      assertEquals(items.get(index), client.lindex(key, index));
    }
  }

  private static void assertSample(Set<String> all, List<String> sample) {
    assertEquals(5, Set.copyOf(sample).size());
    assertTrue(all.containsAll(sample), sample::toString);
  }
}
