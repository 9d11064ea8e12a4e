package nokv.protocol.resp.commands.storage.collection;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.function.IntUnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.NoKV;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.server.InterceptedStore;
import nokv.spi.ForwardingKvStore;
import nokv.spi.ForwardingTransaction;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Goal: a command on many elements reads nothing in vain, and not one record at a time. */
@Tag("extended")
final class ManyElementsTest {
  /** Of transactions: the records that they read by key, and the requests that a cluster would need for them. */
  private final AtomicInteger lookups = new AtomicInteger();
  private final AtomicInteger requests = new AtomicInteger();
  private TestServer server;
  private RawClient client;

  private final class Counting extends ForwardingTransaction {
    private final Set<ByteBuffer> announced = new HashSet<>();

    Counting(Transaction inner) {
      super(inner);
    }

    @Override
    public void prefetch(ColumnFamily family, List<byte[]> keys) {
      requests.incrementAndGet();
      announced.clear();
      for (byte[] key : keys) announced.add(ByteBuffer.wrap(key));
    }

    @Override
    public Entry getEntry(ColumnFamily family, byte[] key) {
      lookups.incrementAndGet();
      if (!announced.contains(ByteBuffer.wrap(key))) requests.incrementAndGet();
      return inner.getEntry(family, key);
    }
  }

  @BeforeEach
  void start() throws IOException {
    server = TestServer.gateway(new ForwardingKvStore(
        NoKV.options().vfs("mem").set("engine.sync", "none").set("txn.max_transaction_size", "1MiB").open()) {
      @Override
      public Transaction begin(TransactionOptions options) {
        return new Counting(inner.begin(options));
      }
    });
    client = server.client();
  }

  @AfterEach
  void stop() throws IOException {
    client.close();
    server.close();
  }

  private String call(String command) throws IOException {
    lookups.set(0);
    requests.set(0);
    client.command(Stream.of(command.split(" ")).map(word -> word.getBytes(StandardCharsets.UTF_8)).toList());
    return client.reply();
  }

  private static String each(int count, IntFunction<String> text) {
    return IntStream.range(0, count).mapToObj(text).collect(Collectors.joining());
  }

  /** The names are in no order, and some are repeated or absent. A gap ends the first scan. */
  @Tag("slow")
  @Test
  void neighboursAreScannedWithTheirExpiries() throws IOException {
    call("HSET h" + each(20_000, i -> " " + (100_000 + 2 * i) + " " + i));
    call("HPEXPIREAT h 9999999999999 FIELDS 10000" + each(10_000, i -> " " + (100_000 + 4 * i)));
    assertTrue(lookups.get() < 100, lookups + " lookups");
    int[] named = new Random(1).ints(60_000, -100, 40_100).filter(i -> i < 3000 || i > 9000).toArray();
    String fields = each(named.length, i -> " " + (100_000 + named[i]));
    assertEquals("*" + named.length + "\r\n" + each(named.length, i -> {
      if (named[i] < 0 || named[i] >= 40_000 || named[i] % 2 == 1) return ":-2\r\n";
      return named[i] % 4 == 0 ? ":9999999999999\r\n" : ":-1\r\n";
    }), call("HPEXPIRETIME h FIELDS " + named.length + fields));
    long present = IntStream.of(named).filter(i -> i >= 0 && i < 40_000 && i % 2 == 0).distinct().count();
    assertEquals(":" + present + "\r\n", call("HDEL h" + fields));
    assertTrue(lookups.get() > 8000 && lookups.get() < 9000, lookups + " lookups");
    assertTrue(requests.get() < 100, requests + " requests");
    assertTrue(call("HKEYS h").startsWith("*" + (20_000 - present) + "\r\n"));
  }

  @Tag("slow")
  @Test
  void largeSortedSetsAreCombinedByScansAndKeepTheirRanks() throws IOException {
    call("ZADD a" + each(17_000, i -> " " + i + " m" + i));
    call("ZADD b" + each(17_000, i -> " 1 m" + 2 * i));
    assertEquals(":8500\r\n", call("ZDIFFSTORE t 2 a b"));
    assertEquals(":8500\r\n", call("ZINTERSTORE t 2 a b"));
    assertTrue(lookups.get() < 1000, lookups + " lookups");
    assertEquals("$4\r\n9001\r\n", call("ZSCORE t m9000"));
    call("ZREM a" + each(8000, i -> " m" + (i < 4000 ? i : 2 * i)));
    assertEquals(":6000\r\n", call("ZRANK a m12001"));
    assertEquals(":8999\r\n", call("ZRANK a m16999"));
  }

  @Test
  void sortReadsTheKeysOfItsPatternsInGroups() throws IOException {
    call("RPUSH l" + each(600, i -> " " + i));
    call("MSET" + each(600, i -> " w" + i + " " + -i));
    client.pipeline(600, i -> "HSET h" + i + " f " + i % 10 + (i % 2 == 0 ? "" : " long " + "x".repeat(3000)));
    assertEquals(":600\r\n", call("SORT l BY w* GET h*->f STORE t"));
    assertTrue(requests.get() < 50, requests + " requests");
    assertEquals("*600\r\n" + each(600, i -> "$1\r\n" + (599 - i) % 10 + "\r\n"), call("LRANGE t 0 -1"));
  }

  @Test
  void sortFindsNothingAtANameThatIsTooLongForAKey() throws IOException {
    call("RPUSH l " + "x".repeat(70_000) + each(1100, i -> " a"));
    call("SET sa 1");
    assertEquals(":1101\r\n", call("SORT l BY s* GET s* STORE t"));
    assertEquals("*2\r\n$0\r\n\r\n$1\r\n1\r\n", call("LRANGE t 0 1"));
  }

  @Test
  void placesAreReadTogether() throws IOException {
    call("GEOADD g" + each(100, i -> " 1 1 m" + i));
    server.ageValues();
    for (String command : List.of("GEOPOS", "GEOHASH")) {
      try (TestServer uncached = server.startAnother(); RawClient other = uncached.client()) {
        lookups.set(0);
        requests.set(0);
        List<String> commands = List.of("MULTI", "INCR n", command + " g" + each(100, i -> " m" + i), "EXEC");
        other.pipeline(commands.size(), commands::get);
        assertTrue(lookups.get() >= 100 && requests.get() < 50, lookups + " lookups, " + requests + " requests");
      }
    }
  }

  @Test
  void aSortWhoseKeysExceedTheTransactionReadsNone() throws IOException {
    call("RPUSH l" + each(2000, i -> " " + i));
    assertTrue(call("SORT l BY " + "w".repeat(600) + "* STORE t").startsWith("-ERR Too many"));
    assertTrue(lookups.get() < 50, lookups + " lookups");
  }

  /** Method: the metadata records claim a billion elements, so a command that reads first finds only one. */
  @Test
  void changesThatCannotFitIntoTheHeapAreRefusedByTheirNumber() throws IOException {
    for (String command : List.of("SADD s 1", "ZADD z 1 1", "RPUSH l 1")) {
      call(command);
      server.ageValues();
      byte[] key = RedisKey.metadata(command.split(" ", 3)[1].getBytes(StandardCharsets.UTF_8), 0);
      byte[] record = server.store().get(Keyspace.REDIS, key);
      ByteBuffer.wrap(record).putLong(Metadata.SIZE_OFFSET, 1_000_000_000);
      server.store().write(new WriteBatch().put(Keyspace.REDIS, key, record));
    }
    for (String command : List.of("SUNIONSTORE t none s", "SDIFFSTORE t s none",
        "EVAL redis.call('copy','l','t') 0", "EVAL redis.call('rename','z','t') 0", "EVAL redis.call('move','s',1) 0",
        "SORT l STORE t", "ZUNIONSTORE t 2 z s", "ZDIFFSTORE t 2 z none",
        "ZRANGESTORE t z 5 -5")) {
      String reply = call(command);
      assertTrue(reply.startsWith("-OOM the changed elements exceed"), command + ": " + reply);
    }
    assertEquals(":0\r\n", call("EXISTS t"));
    for (String small : List.of("SDIFFSTORE t s s", "ZDIFFSTORE t 2 z s", "ZINTERSTORE t 2 z s", "ZRANGESTORE t z 0 0",
        "SORT s LIMIT 0 1 STORE t")) {
      assertTrue(call(small).startsWith(":"), small);
    }
    assertTrue(call("SORT l LIMIT 0 1 STORE t").contains("lacks a record"));
  }

  @Test
  void manyNewMembersReadEachLevelOfTheRanksTogether() throws IOException {
    try (var other = server.startAnother(); var loader = other.client()) {
      loader.pipeline(20, part -> "SADD s" + each(1000, i -> " " + (100_000 + 1000 * part + i)));
    }
    assertEquals(":50\r\n", call("SADD s" + each(50, i -> " " + (100_000 + 390 * i) + "x")));
    assertTrue(requests.get() < 12, requests + " requests");
  }

  @Test
  void aLoadInOrderLooksUpNoMember() throws IOException {
    var reads = new AtomicInteger();
    try (var node = TestServer.on(new InterceptedStore(NoKV.options().vfs("mem").open(), (_, method, _, _) -> {
      if (method.equals("multiGet")) reads.incrementAndGet();
    })); var loader = node.client()) {
      loader.pipeline(3, part -> "SADD s" + each(500, i -> " " + (10_000 + 500 * part + i)));
      assertEquals(0, reads.get());
      assertEquals(":499\r\n", loader.call("SADD s" + each(500, i -> " " + (11_499 + i))));
    }
  }

  @Test
  void aStagedUnionAndARemovalFromItsMiddleKeepScoresAndRanks() throws IOException {
    IntUnaryOperator score = i -> i * 31 % 997 + (i % 3 == 0 ? 500 : 0);
    call("ZADD a" + each(9000, i -> " " + i * 31 % 997 + " " + (10_000 + i)));
    call("SADD b" + each(3000, i -> " " + (10_000 + 3 * i)));
    var ranked = new ArrayList<>(IntStream.range(0, 9000).boxed().toList());
    ranked.sort(Comparator.comparingInt(score::applyAsInt));
    ranked.subList(1000, 8000).clear();

    assertEquals(":9000\r\n", call("ZUNIONSTORE t 3 b a b WEIGHTS 200 1 300"));
    assertEquals(":7000\r\n", call("ZREMRANGEBYRANK t 1000 7999"));

    assertEquals("*2000\r\n" + each(2000, i -> "$5\r\n" + (10_000 + ranked.get(i)) + "\r\n"), call("ZRANGE t 0 -1"));
    for (int i = 0; i < 9000; i += 37) {
      assertEquals(ranked.contains(i) ? ":" + ranked.indexOf(i) + "\r\n" : "$-1\r\n", call("ZRANK t " + (10_000 + i)));
    }
  }
}
