package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.LongRun;
import nokv.testkit.RawClient;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Goal: no reply, and no replica, depends on the layout of a list, set, sorted set or string. Method: random commands
 * let values grow and shrink across all limits, with items of mixed lengths. Twice on the way, the values get the
 * {@link OldLayouts}. At the end all keys are deleted, which must leave no record.
 */
@Tag("extended")
final class LayoutModelTest {
  /** Each @ becomes a key's number, # an index, % a count, $ an item, ! a score; a group in brackets is repeated. */
  private static final List<String> LISTS = List.of("RPUSH l@[ $]", "LPUSH l@[ $]", "RPUSH l@ $", "LPUSH l@ $",
      "LPOP l@", "RPOP l@", "LPOP l@ %", "RPOP l@ %", "LTRIM l@ % -1", "LTRIM l@ 1 -%", "LSET l@ # $", "LINDEX l@ #",
      "LRANGE l@ # #", "LREM l@ 0 $", "LREM l@ 1 $", "LREM l@ -2 $", "LINSERT l@ BEFORE $ $", "LINSERT l@ AFTER $ $",
      "LPOS l@ $ RANK -1 COUNT 3", "LMOVE l@ l@ LEFT RIGHT", "LMOVE l@ l@ RIGHT LEFT", "RPUSH l@[ $]", "LLEN l@",
      "COPY l0 l1 REPLACE", "PEXPIREAT l@ 9999999999999", "SORT l@ BY nosort DESC LIMIT 0 %");
  private static final List<String> SETS = List.of("SADD s@[ $]", "SADD s@ $", "SREM s@[ $]", "SREM s@ $",
      "SMISMEMBER s@ $ $", "SMOVE s@ s@ $", "SINTERSTORE s@ s0 s1", "SDIFFSTORE s@ s0 s1", "SORT s@ ALPHA LIMIT % 9",
      "ZADD z@[ ! $]", "ZADD z@[ ! $]", "ZADD z@ ! $", "ZINCRBY z@ ! $", "ZREM z@[ $]", "ZPOPMIN z@ %", "ZPOPMAX z@",
      "ZREMRANGEBYRANK z@ # #", "ZREMRANGEBYSCORE z@ ! !", "ZRANK z@ $", "ZREVRANK z@ $", "ZCOUNT z@ ! !",
      "ZCOUNT z@ (! +inf", "ZRANGE z@ # # WITHSCORES", "ZREVRANGE z@ # #", "ZRANGEBYSCORE z@ ! +inf LIMIT % 3",
      "ZREVRANGEBYSCORE z@ ! -inf LIMIT % 3", "ZMSCORE z@ $ $", "ZUNIONSTORE z@ 2 z@ s@", "COPY z0 z1 REPLACE",
      "PEXPIREAT z@ 9999999999999");
  /** Each ~ becomes a text of one of {@link #TEXT_LENGTHS}. */
  private static final List<String> STRINGS = List.of("SET t@ ~", "SET t@ ~ GET KEEPTTL", "MSET t@ ~ t@ ~",
      "APPEND t@ $", "SETRANGE t@ % $", "GETRANGE t@ % %", "STRLEN t@", "GETDEL t@", "COPY t0 t1 REPLACE",
      "RENAME t1 t0", "PEXPIREAT t@ 9999999999999", "PERSIST t@", "PEXPIRETIME t@");
  /** The key x changes its type, often several times within one transaction or script. */
  private static final List<String> TYPES = List.of("SADD x[ $]", "ZADD x[ ! $]", "RPUSH x[ $]", "HSET x[ $ $]",
      "APPEND x ~", "XADD x MAXLEN 9 %-1 f $", "HPEXPIREAT x 9999999999999 FIELDS 1 $", "PEXPIREAT x 9999999999998",
      "SET x ~", "SET x $ PXAT 1", "SET x $ KEEPTTL", "MSET x $ t0 $", "PEXPIREAT x 1", "DEL x", "UNLINK x",
      "SADD s0[ $]", "SUNIONSTORE x s0", "ZUNIONSTORE x 1 s0", "SORT s0 ALPHA STORE x", "COPY s0 x REPLACE",
      "COPY x t1 REPLACE", "COPY t1 x REPLACE", "BITOP NOT x t0");
  private static final List<String> TYPE_READS = List.of("TYPE x", "PEXPIRETIME x", "GET x", "SORT_RO x ALPHA",
      "HLEN x",
      "XRANGE x - +");
  /** A script that runs the commands between semicolons. */
  private static final String RUN_ALL = "local words = {} for _, word in ipairs(ARGV) do "
      + "if word == ';' then redis.pcall(unpack(words)) words = {} else words[#words + 1] = word end end";
  private static final int[] TEXT_LENGTHS = {10, 4096, 128 << 10, (128 << 10) + 1, 140_000};
  private static final List<String> READS = Stream
      .of("LRANGE l@ 0 -1", "ZRANGE z@ 0 -1 WITHSCORES", "SORT_RO s@ ALPHA", "GET t@")
      .flatMap(read -> Stream.of(read.replace("@", "0"), read.replace("@", "1"))).toList();
  /** Packed; records; a tree of one level and of two; and back. */
  private static final int[] SIZES = {100, 150, 700, 5000, 300, 100, 30};
  private static final int PHASES = LongRun.choose(7, 20);
  private static final int STEPS = 50;

  @TempDir
  Path directory;
  private Random random;
  /** The usual number of elements in a command, and how many in a hundred are long. */
  private int scale;
  private int longShare;

  @ParameterizedTest
  @CsvSource({"true, false", "false, true"})
  void repliesAndReplicasAreThoseOfAServerWithoutOldLayouts(boolean lists, boolean gateway) {
    LongRun.forSeeds(LongRun.choose(1, 200), seed -> {
      try (var other = TestServer.inMemory(); var model = other.client()) {
        compare(model, lists ? LISTS : SETS, gateway, seed);
      }
    });
  }

  @Test
  void repliesAndReplicasAreThoseOfRedis() throws Throwable {
    withRedis(model -> LongRun.forSeeds(LongRun.choose(2, 200), seed -> {
      for (List<String> commands : List.of(LISTS, SETS, STRINGS)) compare(model, commands, seed % 2 == 0, -seed);
    }));
  }

  @Test
  void aKeyThatChangesItsTypeWithinTransactionsAndScriptsMatchesRedis() throws Throwable {
    withRedis(model -> LongRun.forSeeds(LongRun.choose(2, 200), seed -> {
      random = new Random(new SplittableRandom(seed).nextLong());
      model.call("FLUSHALL");
      try (var server = TestServer.inMemory(seed % 2 == 0); var client = server.client()) {
        for (int step = 0; step < 4 * STEPS; step++) {
          scale = random.nextBoolean() ? 8 : 400;
          List<String> commands = Stream.generate(() -> fill(TYPES.get(random.nextInt(TYPES.size())))).limit(12)
              .toList();
          if (step % 3 == 0) server.ageValues();
          if (random.nextBoolean()) {
            same(model, client, "MULTI");
            for (String command : commands) same(model, client, command);
            same(model, client, "EXEC");
          } else {
            same(model, client, "EVAL " + RUN_ALL.replace(' ', '\t') + " 0 " + String.join(" ; ", commands) + " ;");
          }
          for (String read : TYPE_READS) same(model, client, read);
          assertEquals(call(model, "DEBUG DIGEST-VALUE x"), call(client, "DEBUG DIGEST-VALUE x"));
        }
      }
    }));
  }

  /**
   * Method: with tiny memtables and commits, one value of each type is taken through all layouts and back, between
   * random commands. The node is killed within each of these steps, and must have all of it or nothing.
   */
  @Test
  void aNodeWithTinyLimitsMatchesRedisThroughKillsAtEveryChangeOfLayout() throws Throwable {
    withRedis(model -> LongRun.forSeeds(LongRun.choose(1, 50), seed -> {
      random = new Random(new SplittableRandom(seed).nextLong());
      scale = 20;
      model.call("FLUSHALL");
      try (var server = new NodeOnMemory(
          config -> config.with("engine", "memtable_size", "256KiB").with("txn", "max_transaction_size", "512KiB"))) {
        var layouts = new ArrayList<String>();
        for (int step = 0; step < SIZES.length; step++) {
          killWithin(resize(step), model, server);
          layouts.add(Stream.of("l0", "s0", "z0", "t0").map(key -> "" + server.node.store().get(ColumnFamily.REDIS,
              RedisKey.metadata(key.getBytes(StandardCharsets.UTF_8), 0))[Metadata.VERSION_OFFSET])
              .collect(Collectors.joining()));
          try (RawClient client = server.client()) {
            for (int i = 0; i < STEPS; i++) request(model, client, i % 2 == 0 ? LISTS : SETS);
          }
        }
        assertEquals(List.of("7771", "8119", "7771"), List.of(layouts.getFirst(), layouts.get(3), layouts.getLast()));
      }
    }));
  }

  /** Returns a transaction that gives the keys with the number 0 the size of a step. */
  private static List<String> resize(int step) {
    int size = SIZES[step];
    String members = IntStream.range(0, size).mapToObj(i -> " m" + i).collect(Collectors.joining());
    String trimSet = "for _, m in ipairs(redis.call('sort', 's0', 'alpha', 'limit', ARGV[1], -1)) do "
        + "redis.call('srem', 's0', m) end";
    return List.of("MULTI", "RPUSH l0" + members, "LTRIM l0 -" + size + " -1", "SADD s0" + members,
        "EVAL " + trimSet.replace(' ', '\t') + " 0 " + size, "ZADD z0" + members.replaceAll(" m(\\d+)", " $1$0"),
        "ZREMRANGEBYRANK z0 " + size + " -1",
        step == 2 || step == 4 ? "APPEND t0 a" : "SET t0 " + "t".repeat(step % 2 == 0 ? 10 : 140_000), "EXEC");
  }

  private void killWithin(List<String> transaction, RawClient model, NodeOnMemory server) throws IOException {
    List<String> before = contents(model);
    var disks = new CopyOnWriteArrayList<MemVfs>();
    try (RawClient client = server.client()) {
      var writesLeft = new AtomicInteger(1 << random.nextInt(6));
      server.onWrite = () -> {
        if (writesLeft.decrementAndGet() == 0) disks.add(server.disk.afterProcessCrash());
      };
      for (String command : transaction) same(model, client, command);
      server.onWrite = () -> {};
    }
    boolean acknowledged = disks.isEmpty();
    server.restartOn(acknowledged ? server.disk.afterProcessCrash() : disks.getFirst());
    try (RawClient client = server.client()) {
      if (!acknowledged && contents(client).equals(before)) for (String command : transaction) call(client, command);
      for (String read : READS) same(model, client, read);
    }
  }

  private static List<String> contents(RawClient client) throws IOException {
    return client.pipeline(READS.size(), READS::get);
  }

  private void withRedis(ThrowingConsumer<RawClient> test) throws Throwable {
    String program = System.getenv().getOrDefault("NOKV_REDIS_SERVER", "");
    assumeTrue(!program.isEmpty(), "needs redis-server 8.8 in NOKV_REDIS_SERVER");
    int port = FreePorts.free();
    Path log = directory.resolve("log");
    Process redis = new ProcessBuilder(program, "--port", "" + port, "--bind", "127.0.0.1", "--save", "", "--dir",
        directory.toString(), "--enable-debug-command", "yes").redirectErrorStream(true).redirectOutput(log.toFile())
        .start();
    try {
      Await.until("Redis starts", () -> Files.readString(log).contains("Ready to accept"));
      try (var model = new RawClient(new InetSocketAddress("127.0.0.1", port))) {
        test.accept(model);
      }
    } finally {
      redis.destroyForcibly().waitFor();
    }
  }

  private void compare(RawClient model, List<String> commands, boolean gateway, long seed) throws IOException {
    random = new Random(new SplittableRandom(seed + (gateway ? 1L << 40 : 0)).nextLong());
    KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
    try (var server = gateway ? TestServer.gateway(store) : TestServer.on(store);
        var client = server.client();
        var follower = TestServer.inMemory();
        var replica = follower.client()) {
      String stream = "";
      for (int phase = 0; phase < PHASES; phase++) {
        if (phase <= 2) {
          replica.call("REPLICAOF NO ONE");
          server.ageValues();
          replica.call("REPLICAOF 127.0.0.1 " + client.socket().getPort());
          Await.until("it follows", () -> replica.call("INFO replication").contains("master_link_status:up"));
          stream = replicationId(client);
        }
        scale = new int[] {4, 40, 150, 700, 4000}[phase == 1 ? 4 : random.nextInt(5)];
        longShare = new int[] {0, 0, 5, 50}[random.nextInt(scale > 1000 ? 3 : 4)];
        if (phase > 2 && random.nextBoolean()) same(model, client, "DEL l0 s0 z0");
        for (int step = 0; step < STEPS; step++) request(model, client, commands);
        for (String read : READS) same(model, client, read);
        Await.result("the replica has the data", () -> replica.call("DEBUG DIGEST"),
            client.call("DEBUG DIGEST")::equals);
      }
      assertEquals(stream, replicationId(client), "the replica has needed no new copy");
      same(model, client, "DEL l0 l1 s0 s1 z0 z1 t0 t1");
      if (commands.equals(STRINGS)) return; // what SET replaces is left to the garbage collector
      Await.until("no record is left", () -> !store.entries(ColumnFamily.REDIS, KeyRange.ALL).iterator().hasNext());
    }
  }

  private static String replicationId(RawClient client) throws IOException {
    return client.call("INFO replication").lines().filter(line -> line.startsWith("master_replid:")).findFirst()
        .orElseThrow();
  }

  private void request(RawClient model, RawClient client, List<String> commands) throws IOException {
    int count = random.nextInt(4) == 0 ? 2 + random.nextInt(4) : 1;
    if (count > 1) same(model, client, "MULTI");
    for (int i = 0; i < count; i++) same(model, client, fill(commands.get(random.nextInt(commands.size()))));
    if (count > 1) same(model, client, "EXEC");
  }

  private static void same(RawClient model, RawClient client, String command) throws IOException {
    assertEquals(call(model, command), call(client, command), command.substring(0, Math.min(100, command.length())));
  }

  private static String call(RawClient client, String command) throws IOException {
    client.command(Stream.of(command.split(" ")).map(word -> word.getBytes(StandardCharsets.UTF_8)).toList());
    return client.reply();
  }

  private String fill(String form) {
    String repeated = Pattern.compile("\\[(.*)]").matcher(form)
        .replaceAll(group -> "$1".repeat(1 + random.nextInt(scale)));
    return Pattern.compile("[@#%$!~]").matcher(repeated).replaceAll(sign -> switch (sign.group()) {
      case "@" -> "" + random.nextInt(2);
      case "#" -> "" + random.nextInt(-scale, scale);
      case "%" -> "" + (1 + random.nextInt(1 + random.nextInt(scale)));
      case "~" -> ("" + random.nextInt(10)).repeat(TEXT_LENGTHS[random.nextInt(TEXT_LENGTHS.length)]);
      case "!" -> "" + random.nextInt(-scale, scale) / 4.0;
      default -> item(random.nextInt(4) == 0 ? random.nextInt(3) : random.nextInt(2 * scale));
    });
  }

  private String item(int number) {
    return "x".repeat(number * 37 % 100 < longShare ? number * 131 % 2500 : number % 20) + number;
  }
}
