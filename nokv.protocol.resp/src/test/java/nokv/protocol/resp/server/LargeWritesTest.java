package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.DiskFullException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.storage.data.KeyIterator;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.spi.Clock;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.Await;
import nokv.testkit.LongRun;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a command on many elements makes only small commits, and is atomic. Method: a transaction holds some hundred
 * elements, so a large commit fails. Other work runs between the batches. The model is a server with the default
 * limit, which seldom stages. The items of lists are so long that each is one record.
 */
@Tag("extended")
final class LargeWritesTest {
  private static final int SIZE = 2400;
  private static final String PADDING = "0".repeat(200);
  private static final String LIST = fill("'rpush', 'l', string.rep('0', 200) .. i % 50");
  private static final String SET = fill("'sadd', 's', 'm' .. i");
  /** The members, the key, and the three nodes of their ranks. */
  private static final int SET_RECORDS = SIZE + 4;
  private static final String STREAM = fill("'xadd', 'x', '1-*', 'n', i");
  /** Each # becomes a random number. */
  private static final List<String> COMMANDS = List.of(LIST, LIST, SET, STREAM, STREAM,
      fill("'lpush', 'l', i"), fill("'zadd', 'z', (i * #) % 999, i + #"), fill("'hset', 'h', i + #, i"),
      "LTRIM l # -1", "LTRIM l 0 #", "LTRIM l # -#", "LPOP l #", "LMPOP 1 l RIGHT COUNT #", "RPUSH l a b", "LPUSH l c",
      "LREM l 0 " + PADDING + 7, "LINSERT l AFTER " + PADDING + "# new", "SORT l ALPHA STORE c", "COPY l c REPLACE",
      "COPY x c REPLACE", "DEL l",
      "RENAME h c", "SUNIONSTORE c s", "SINTERSTORE s s s", "ZUNIONSTORE z 2 z s", "ZREMRANGEBYRANK z # -#",
      "ZPOPMIN z 99999", "ZRANK z #", "ZRANGESTORE c z # -1", "PEXPIREAT z 9999999999999", "XTRIM x MAXLEN #",
      "XTRIM x MINID 1-#", "XTRIM x MAXLEN 0", "XADD x MAXLEN # 1-* n 0", "XTRIM x MAXLEN ~ #", "XDEL x 1-#", "XLEN x",
      "XGROUP CREATE x g 0", "XREADGROUP GROUP g c COUNT # STREAMS x >", "XAUTOCLAIM x g d 0 0 COUNT # JUSTID",
      "XGROUP DESTROY x g", "XPENDING x g");

  private final List<AutoCloseable> opened = new ArrayList<>();
  private final AtomicInteger batches = new AtomicInteger();
  private volatile Runnable meanwhile = () -> {};
  /** Leaves trimmed records in the store, as a crash does. */
  private volatile boolean collectorFails;
  private volatile long aheadMillis;
  private TestServer server;
  private RawClient client;

  private static String fill(String arguments) {
    return "EVAL \"for i = 1, " + SIZE + " do redis.call(" + arguments + ") end return 1\" 0";
  }

  private <T extends AutoCloseable> T open(T resource) {
    opened.addFirst(resource);
    return resource;
  }

  private void start(boolean shared) throws IOException {
    KvStore store = new ForwardingKvStore(
        NoKV.options().vfs("mem").set("engine.sync", "none").set("txn.max_transaction_size", "100KiB").open()) {
      @Override
      public long write(WriteBatch batch) {
        long version = inner.write(batch);
        if (batch.size() > 100 && batches.incrementAndGet() == 1) meanwhile.run();
        return version;
      }

      @Override
      public long now() {
        return inner.now() + aheadMillis;
      }

      @Override
      public Transaction begin(TransactionOptions options) {
        if (collectorFails && StackWalker.getInstance()
            .walk(frames -> frames.anyMatch(frame -> frame.getClassName().endsWith("GarbageSweep")))) {
          throw new ConflictException("not now");
        }
        return inner.begin(options);
      }
    };
    server = open(shared ? TestServer.gateway(store) : TestServer.on(store));
    client = open(server.client());
  }

  @AfterEach
  void stop() throws Exception {
    while (!opened.isEmpty()) opened.removeFirst().close();
  }

  private long records() {
    try (var all = server.store().stream(ColumnFamily.REDIS, KeyRange.ALL)) {
      return all.count();
    }
  }

  private void collect() {
    while (((RespFrontend) server.frontend()).collector().step()) {}
  }

  private void afterFirstBatch(Runnable action) {
    batches.set(0);
    meanwhile = action;
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void repliesDataAndReplicasAreThoseOfOneCommit(boolean shared) {
    LongRun.forSeeds(LongRun.choose(1, 20), seed -> {
      start(shared);
      TestServer inPlace = open(TestServer.inMemory());
      RawClient model = open(inPlace.client());
      RawClient replica = open(open(TestServer.inMemory()).client());
      replica.call("REPLICAOF 127.0.0.1 " + ((InetSocketAddress) server.address()).getPort());
      Await.until("the replica follows", () -> replica.call("INFO replication").contains("master_link_status:up"));
      String stream = replicationId();
      var random = new Random(seed);
      for (int step = 1; step <= 100; step++) {
        collectorFails = random.nextBoolean();
        for (String command : randomRequest(random)) assertEquals(model.call(command), client.call(command), command);
        if (step % 10 != 0) continue;
        collect();
        String digest = model.call("DEBUG DIGEST");
        assertEquals(digest, client.call("DEBUG DIGEST"));
        Await.until("the replica has the same data", () -> replica.call("DEBUG DIGEST").equals(digest));
      }
      assertEquals(stream, replicationId(), "the replica has needed no new copy");
      stop();
    });
  }

  private String replicationId() throws IOException {
    return client.call("INFO replication").lines().filter(line -> line.startsWith("master_replid:")).toList()
        .getFirst();
  }

  private static List<String> randomRequest(Random random) {
    var commands = new ArrayList<String>();
    random.ints(1 + random.nextInt(3), 0, COMMANDS.size()).forEach(i -> commands
        .add(Pattern.compile("#").matcher(COMMANDS.get(i)).replaceAll(_ -> "" + (1 + random.nextInt(SIZE)))));
    if (commands.size() > 1) {
      commands.addFirst("MULTI");
      commands.add("EXEC");
    }
    return commands;
  }

  @ParameterizedTest
  @ValueSource(strings = {"LTRIM l 600 -601", "LPOP l 1200", "RPOP l 1200", "XTRIM x MINID 1-1200",
      "XADD x MAXLEN 1200 * n 0"})
  void aTrimMovesABoundAndAPassFindsWhatItHasLeft(String trim) throws IOException {
    start(false);
    client.call(trim.startsWith("X") ? STREAM : LIST);
    collectorFails = true;
    batches.set(0);
    client.call(trim);
    assertEquals(0, batches.get());
    assertTrue(records() >= SIZE);
    String digest = client.call("DEBUG DIGEST");
    client.call("WATCH l x");
    collectorFails = false;
    collect();
    Await.until("the trimmed records are deleted", () -> records() == 1201);
    assertEquals(digest, client.call("DEBUG DIGEST"));
    client.call("MULTI");
    assertEquals("*0\r\n", client.call("EXEC"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"LTRIM l 600 -601", "LPOP l 1200", "RPOP l 1200"})
  void aTrimOfLongItemsMovesABoundInACompactListToo(String trim) throws IOException {
    start(false);
    client.call(fill("'rpush', 'l', string.rep('x', 200) .. i"));
    for (int item : new int[] {100, 1201, 2300}) client.call("LREM l 1 " + "x".repeat(200) + item);
    collectorFails = true;
    client.call(trim);
    assertEquals(SIZE - 2, records());
    for (String push : List.of("LPUSH l ", "RPUSH l ")) client.call(push + "y".repeat(200));
    String digest = client.call("DEBUG DIGEST");
    collectorFails = false;
    collect();
    Await.result("the trimmed records are deleted", this::records, records -> records == 1200);
    assertEquals(digest, client.call("DEBUG DIGEST"));
  }

  @Test
  void itemsThatArePushedIntoTrimmedPositionsStay() throws IOException {
    start(false);
    client.call(LIST);
    client.pipeline(101, i -> i == 0 ? "LTRIM l 0 1199" : "RPUSH l new");
    Await.until("the trimmed records are deleted", () -> {
      collect();
      return records() <= 1301;
    });
    assertEquals("*100\r\n" + "$3\r\nnew\r\n".repeat(100), client.call("LRANGE l 1200 -1"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"LTRIM l -1200 -1", "LTRIM l 0 1199", "XTRIM x MAXLEN 1200"})
  void aCappedCollectionIsStagedWithoutWhatWasTrimmed(String trim) throws IOException {
    start(false);
    collectorFails = true;
    for (int round = 0; round < 4; round++) {
      for (String each : List.of("MULTI", trim.startsWith("X") ? STREAM : LIST, trim, "EXEC")) client.call(each);
      Await.result("only the new copy is stored", this::records, records -> records == 1201);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"CONFIG SET maxmemory-policy allkeys-lru maxmemory 1000", "PEXPIRE l 1"})
  void aStagedCollectionThatEndsWithoutACommandNeedsNoPass(String end) throws IOException {
    start(false);
    ((RespFrontend) server.frontend()).collector().start(() -> false);
    client.call(LIST);
    client.call(end);
    Await.result("the elements are deleted", this::records, records -> records == 0);
  }

  @Test
  void aPassFindsAStagedCollectionThatWasJustOverwritten() throws IOException {
    start(false);
    client.call(LIST);
    client.call("SET l v");
    collect();
    collect();
    assertEquals(1, records());
  }

  /** The key exists, so its metadata record cannot stand in for the end record. */
  @Test
  void aWriterThatOutlastsItsLeaseBeginsAgain() throws IOException {
    start(false);
    client.call(SET);
    client.call("SET c old");
    var left = new AtomicLong();
    afterFirstBatch(() -> {
      aheadMillis = 120_000;
      collect();
      collect();
      left.set(records());
    });
    assertEquals(":" + SIZE + "\r\n", client.call("SUNIONSTORE c s"));
    assertEquals(SET_RECORDS + 1, left.get(), "the staged elements were taken for those of a crash");
    assertEquals(client.call("SMEMBERS s"), client.call("SMEMBERS c"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"LTRIM l 1200 -1", "SET l v", "PEXPIRE l 1"})
  void theCollectorIsNoConflictForAScanOfKeys(String end) throws IOException {
    start(false);
    client.call(LIST);
    collectorFails = true;
    client.call(end);
    Await.until("an expiry has passed", () -> client.call("PTTL l").startsWith(":-"));
    Transaction besideCollector = scanKeysAndWrite();
    collectorFails = false;
    collect();
    collect();
    assertTrue(records() < SIZE);
    besideCollector.commit();

    for (String change : List.of("SADD new a", "SADD new b", "DEL new")) {
      Transaction besideCommand = scanKeysAndWrite();
      client.call(change);
      assertThrows(ConflictException.class, besideCommand::commit, change);
    }
  }

  private Transaction scanKeysAndWrite() {
    var keys = new Keyspace(server.store(), Clock.SYSTEM);
    Transaction transaction = open(server.store().begin(TransactionOptions.SERIALIZABLE));
    keys.useTransaction(transaction);
    try (KeyIterator all = keys.allKeys(KeyRange.ALL)) {
      while (all.next()) {}
    }
    keys.put(new byte[] {'k'}, Metadata.string(0), 0);
    return transaction;
  }

  @Test
  void fieldsThatExpireTogetherAreRemovedWithoutAWriteOrAPass() throws IOException {
    start(false);
    ((RespFrontend) server.frontend()).collector().start(() -> false);
    client.call("HSET h lasting 1");
    client.call(fill("'hsetex', 'h', 'px', 1, 'fields', 2, i, 1, -i, 1"));
    Await.result("only the last field is stored", this::records, records -> records <= 2);
    assertEquals("*2\r\n$7\r\nlasting\r\n$1\r\n1\r\n", client.call("HGETALL h"));
  }

  @Test
  void trimmedEntriesDoNotComeBack() throws IOException {
    start(false);
    client.call(STREAM);
    collectorFails = true;
    client.call("XTRIM x MAXLEN 0");
    assertEquals(":0\r\n", client.call("XDEL x 1-7"));
    assertEquals("+OK\r\n", client.call("XSETID x 1-1"));
    client.call("XADD x 1-2 n 0");
    assertTrue(client.call("XRANGE x - +").startsWith("*1\r\n"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"FLUSHALL", "FLUSHDB", "SADD s m1", "EXISTS s"})
  void neitherAnotherGatewayNorTheCollectorDamagesStagedElements(String command) throws IOException {
    start(true);
    RawClient other = open(open(server.startAnother()).client());
    afterFirstBatch(() -> {
      try {
        assertEquals(":0\r\n", other.call("SCARD s"));
        assertFalse(other.call(command).startsWith("-"));
        collect();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    });
    assertEquals(":1\r\n", client.call(SET));
    assertTrue(other.call("SMEMBERS s").startsWith("*" + SIZE + "\r\n"));
    Await.until("the elements of a failed attempt are deleted", () -> records() == SET_RECORDS);
  }

  @ParameterizedTest
  @ValueSource(strings = {"FLUSHDB", "MULTI;FLUSHALL;EXEC", "MULTI;SADD s new;FLUSHDB;SADD s m1;DEL s;EXEC",
      "EVAL return(redis.call('flushall')) 0"})
  void aFlushDeletesLargeCollectionsAsRanges(String commands) throws IOException {
    start(true);
    for (String command : List.of(LIST, SET, "SET m 1", "SADD t a", "COPY s s DB 1")) client.call(command);
    batches.set(0);
    for (String command : commands.split(";", -1)) {
      client.command(Stream.of(command.split(" ")).map(word -> word.getBytes(StandardCharsets.UTF_8)).toList());
      assertFalse(client.reply().contains("-"), command);
    }
    assertEquals(0, batches.get());
    assertEquals(":0\r\n", client.call("EXISTS l m s t"));
    Await.until("the elements are deleted", () -> records() == (commands.contains("FLUSHDB") ? SET_RECORDS : 0));
  }

  @Test
  void aSourceThatChangesMeanwhileIsReadAgain() throws IOException {
    start(true);
    client.call(SET);
    RawClient other = open(open(server.startAnother()).client());
    afterFirstBatch(() -> {
      try {
        // A command that declared the key would wait for the claim of the long one.
        other.call("EVAL \"redis.call('srem', 's', 'm1')\" 0");
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    });
    assertEquals(":" + (SIZE - 1) + "\r\n", client.call("SUNIONSTORE c s"));
  }

  @Test
  void aBatchThatFailsChangesNothing() throws IOException {
    start(false);
    client.call(LIST);
    String digest = client.call("DEBUG DIGEST");
    afterFirstBatch(() -> {
      throw new DiskFullException("no space");
    });
    assertTrue(client.call("SORT l ALPHA STORE l").startsWith("-MISCONF"));
    assertEquals(digest, client.call("DEBUG DIGEST"));
    Await.until("the staged elements are deleted", () -> records() == SIZE + 1);
  }

  @Test
  void aScriptThatScansKeysDoesNotConflictWithItself() throws IOException {
    start(false);
    assertEquals(":1\r\n",
        client.call("EVAL \"for i = 1, 900 do redis.call('sadd', 's', i) end return #redis.call('keys', '*')\" 0"));
    assertEquals(":900\r\n", client.call("SCARD s"));
    assertEquals(902, records(), "the members, their ranks and the key");
  }
}
