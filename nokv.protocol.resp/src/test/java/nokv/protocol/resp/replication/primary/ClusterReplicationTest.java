package nokv.protocol.resp.replication.primary;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.Change;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.Snapshot;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.replication.RedisReplication;
import nokv.runtime.feed.ChangeSource;
import nokv.runtime.feed.LastStates;
import nokv.spi.ForwardingKvStore;
import nokv.spi.ForwardingReader;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Replicas of one gateway, while others write to the store, too. */
@Tag("extended")
final class ClusterReplicationTest {
  private static final int ROUNDS = 25;

  private TestServer gateway;
  private TestServer other;

  @BeforeEach
  void start() {
    gateway = TestServer.inMemory(true);
    other = gateway.startAnother();
  }

  @AfterEach
  void stop() {
    other.close();
    gateway.close();
  }

  /** Returns the commands of the next transaction, or the next single command. */
  private static List<List<byte[]>> transaction(TestReplica replica) throws IOException {
    var commands = new ArrayList<>(List.of(replica.command()));
    if (TestReplica.text(commands.getFirst()).startsWith("SELECT")) commands.add(replica.command());
    if (!TestReplica.text(commands.getLast()).equals("MULTI")) return commands;
    while (!TestReplica.text(commands.getLast()).equals("EXEC")) commands.add(replica.command());
    return commands;
  }

  @Test
  void theHealthWarnsWhileChangesCannotBeRead() throws IOException {
    var failing = new AtomicBoolean();
    try (var source = gateway.startAnother(store -> new ForwardingKvStore(store) {
      @Override
      public CompletionStage<Snapshot> snapshotAsync() {
        return failing.get() ? CompletableFuture.failedStage(new UnavailableException("slow")) : super.snapshotAsync();
      }
    }); var replica = new TestReplica(source); var client = gateway.client()) {
      replica.synchronize();
      failing.set(true);
      client.call("SET k v");
      Await.until("the warning", () -> source.frontend().stats().toString().contains("replicas lack"));
      failing.set(false);
      Await.until("its end", () -> !source.frontend().stats().toString().contains("replicas lack"));
    }
  }

  /** Method: the feed gets no snapshot until the key has left 20 collections behind. */
  @ParameterizedTest
  @ValueSource(strings = {"ZADD copy 1 last", "DEL copy"})
  void theFeedSkipsAllReplacedCollectionsOfAKeyAtOnce(String last) throws IOException {
    var failing = new AtomicBoolean();
    var listed = new AtomicInteger();
    try (var source = gateway.startAnother(store -> new ForwardingKvStore(store) {
      @Override
      public CompletionStage<Snapshot> snapshotAsync() {
        return failing.get()
            ? CompletableFuture.failedStage(new UnavailableException("slow"))
            : super.snapshotAsync().thenApply(snapshot -> new CountedSnapshot(snapshot, listed));
      }
    });
        var follower = TestServer.inMemory();
        var replica = follower.client();
        var client = source.client();
        var writer = other.client()) {
      writer.pipeline(1100, i -> "ZADD z " + i + " m" + i);
      replica.call("REPLICAOF 127.0.0.1 " + client.socket().getPort());
      Await.until("the replica follows", () -> replica.call("INFO replication").contains("master_link_status:up"));
      failing.set(true);
      for (int i = 0; i < 20; i++) writer.call("ZUNIONSTORE copy 1 z WEIGHTS " + i);
      writer.call(last);
      writer.call("SET later 1");
      failing.set(false);
      Await.result("the replica has the data", () -> replica.call("DEBUG DIGEST"), writer.call("DEBUG DIGEST")::equals);
      // The collections had 44,000 records, of which 2,200 may remain.
      assertTrue(listed.get() > 0 && listed.get() < 2_200 + 5 * CountedSnapshot.PAGE_CHANGES, listed + " changes");
    }
  }

  /** Lists changes in small pages, and counts them. */
  private static final class CountedSnapshot extends ForwardingReader<Snapshot> implements Snapshot {
    static final int PAGE_CHANGES = 200;

    private final AtomicInteger listed;

    CountedSnapshot(Snapshot snapshot, AtomicInteger listed) {
      super(snapshot);
      this.listed = listed;
    }

    @Override
    public Iterable<WriteBatch.Write> changesSince(Snapshot earlier, ColumnFamily family, KeyRange range) {
      return () -> new LastStates(range, timestamp(), rest -> page(((CountedSnapshot) earlier).inner, family, rest));
    }

    private ChangeSource.Page page(Snapshot earlier, ColumnFamily family, KeyRange range) {
      var changes = new ArrayList<Change>();
      for (WriteBatch.Write write : inner.changesSince(earlier, family, range)) {
        Change change = write instanceof WriteBatch.Put put
            ? new Change(family, put.key(), put.value(), put.expiryMillis(), null, timestamp(), 0)
            : new Change(family, ((WriteBatch.Delete) write).key(), null, 0, null, timestamp(), 0);
        if (changes.size() == PAGE_CHANGES) {
          return new ChangeSource.Page(changes, new KeyRange(range.start(), change.key()), timestamp());
        }
        changes.add(change);
        listed.incrementAndGet();
      }
      return new ChangeSource.Page(changes, range, timestamp());
    }

    @Override
    public CompletionStage<Void> awaitWriteAsync(ColumnFamily family, KeyRange range) {
      return inner.awaitWriteAsync(family, range);
    }

    @Override
    public long timestamp() {
      return inner.timestamp();
    }

    @Override
    public void close() {
      inner.close();
    }
  }

  @Test
  void theOffsetCountsEveryAcknowledgedWriteOfAnotherGateway() throws IOException {
    try (var replica = new TestReplica(gateway); var monitor = gateway.client(); var writer = other.client()) {
      replica.synchronize();
      for (int i = 0; i < 10; i++) {
        long before = monitor.info("master_repl_offset");
        writer.call("INCR n");
        assertTrue(monitor.info("master_repl_offset") > before);
      }
    }
  }

  /** Method: the snapshots of the gateway hang, so that there is not even an error. */
  @Test
  void noReplicaLooksCurrentWhileChangesAreUnread() throws IOException {
    var gate = new AtomicReference<>(CompletableFuture.completedFuture(true));
    try (var source = gateway.startAnother(store -> new ForwardingKvStore(store) {
      @Override
      public CompletionStage<Snapshot> snapshotAsync() {
        return gate.get().thenCompose(open -> super.snapshotAsync());
      }
    }); var replica = new TestReplica(source); var monitor = source.client(); var writer = gateway.client()) {
      monitor.call("CONFIG SET repl-ping-replica-period 3600");
      replica.synchronize();
      ReplicationServer server = RedisReplication.of(source.frontend());
      gate.set(new CompletableFuture<>());
      try {
        writer.call("SET k v");
        assertEquals(server.offset() + 1, monitor.info("master_repl_offset"));
        assertTrue(monitor.call("ROLE").contains(":" + (server.offset() + 1) + "\r"));
      } finally {
        gate.get().complete(true);
      }
      Await.until("the offset is that of the stream", () -> monitor.info("master_repl_offset") == server.offset());
    }
  }

  private static String next(TestReplica replica) throws IOException {
    return TestReplica.text(replica.command());
  }

  /**
   * Goal: a server that executes the stream of one gateway has what all gateways have written. Method: random commands
   * of all types at two gateways at the same time; the last one writes a key that marks the end.
   */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void theStreamHasTheWritesOfAllGateways(long seed) throws IOException {
    var random = new Random(seed);
    try (var replica = new TestReplica(gateway);
        var copy = TestServer.inMemory();
        var executor = copy.client();
        var first = gateway.client();
        var second = other.client()) {
      replica.synchronize();
      for (int round = 0; round < ROUNDS; round++) {
        int count = random.nextInt(1, 20);
        for (RawClient client : List.of(first, second)) {
          var pipeline = new StringBuilder();
          for (int i = 0; i < count; i++) pipeline.append(ReplicationTest.step(random)).append("\r\n");
          client.send(pipeline.toString());
        }
        for (int i = 0; i < count; i++) {
          first.reply();
          second.reply();
        }
      }
      first.call("DISCARD");
      second.call("DISCARD");
      second.call("SELECT 0");
      second.call("SET end now");
      for (boolean end = false; !end;) {
        for (List<byte[]> command : transaction(replica)) {
          executor.command(command);
          String reply = executor.reply();
          assertFalse(reply.startsWith("-") || reply.contains("\n-"),
              "seed " + seed + ": " + TestReplica.text(command) + " → " + reply);
          end |= TestReplica.text(command).equals("SET end now");
        }
      }
      assertEquals(first.call("DEBUG DIGEST"), executor.call("DEBUG DIGEST"), "seed " + seed);
    }
  }

  @Test
  void largeCollectionsThatAreCopiedFollow() throws IOException {
    try (var client = other.client()) {
      ReplicationTest.assertLargeCopiesFollow(gateway, client);
    }
  }

  @Test
  void zerosThatReplaceAPartOfALongStringFollow() throws IOException {
    try (var replica = new TestReplica(gateway);
        var copy = TestServer.inMemory();
        var executor = copy.client();
        var client = other.client()) {
      replica.synchronize();
      for (String write : List.of("SETBIT a 1000000 1", "SETBIT a 7 1", "SETBIT a 7 0",
          "SETRANGE b 0 " + "x".repeat(60_000), "SETRANGE b 2048 \"" + "\\x00".repeat(8192) + "\"",
          "SETBIT a 7 1", "BITOP XOR a a a")) {
        client.call(write);
        String end = "SET end " + client.call("INCR writes").substring(1).strip();
        client.call(end);
        for (boolean ended = false; !ended;) {
          for (List<byte[]> command : transaction(replica)) {
            executor.command(command);
            executor.reply();
            ended |= TestReplica.text(command).equals(end);
          }
        }
        assertEquals(client.call("DEBUG DIGEST"), executor.call("DEBUG DIGEST"), write.substring(0, 12));
      }
    }
  }

  /** Method: messages are sent again until one arrives, because the gateways have to find each other first. */
  @Test
  void messagesThatArePublishedAtOtherGatewaysFollow() throws IOException {
    try (var replica = new TestReplica(gateway); var client = other.client()) {
      replica.synchronize();
      for (boolean received = false; !received;) {
        client.call("PUBLISH news hello");
        client.call("INCR sent");
        for (String command = ""; !command.startsWith("SET sent");) {
          command = next(replica);
          received |= command.equals("PUBLISH news hello");
        }
      }
    }
  }

  @Test
  void aReplicaContinuesAtTheSameGatewayAndStartsAgainAtAnother() throws IOException {
    String position;
    try (var client = other.client(); var later = new TestReplica(gateway); var stranger = new TestReplica(other)) {
      client.call("SET before 1");
      try (var replica = new TestReplica(gateway)) {
        assertTrue(new String(replica.synchronize(), StandardCharsets.ISO_8859_1).contains("before"));
        client.call("SET a 1");
        assertEquals("SELECT 0", next(replica));
        assertEquals("SET a 1", next(replica));
        position = replica.id + " " + (replica.offset + 1);
      }
      client.call("INCR a");
      assertEquals("+CONTINUE", later.call("PSYNC " + position));
      assertEquals("SET a 2", next(later));
      assertTrue(stranger.call("PSYNC " + position).startsWith("+FULLRESYNC"));
    }
  }

  /** The first two expire after the replica has received the file, also on a busy machine. */
  @Test
  void expiredKeysAndFieldsAreDeletedAtTheReplica() throws IOException {
    try (var client = other.client(); var replica = new TestReplica(gateway)) {
      client.call("SET old 1 PX 2000");
      client.call("HSET h a 1 b 2");
      client.call("HPEXPIRE h 2000 FIELDS 1 a");
      replica.synchronize();
      assertEquals("SELECT 0", next(replica));
      var commands = new ArrayList<String>();
      while (!commands.contains("DEL old") || !commands.contains("HDEL h a")) commands.add(next(replica));
      client.call("SET new 1 PX 300");
      while (!commands.contains("DEL new")) commands.add(next(replica));
    }
  }

  @Test
  void writesOfApplicationsThatUseTheStoreDirectlyFollow() throws IOException {
    try (var client = other.client(); var replica = new TestReplica(gateway)) {
      client.call("SET a 1");
      client.call("SADD b 1");
      replica.synchronize();
      gateway.store().deleteRange(ColumnFamily.REDIS, KeyRange.ALL);
      assertEquals(List.of("SELECT 0", "MULTI", "DEL a", "DEL b", "EXEC"),
          transaction(replica).stream().map(TestReplica::text).toList());
    }
  }

  @Test
  void afterAFlushTheReplicaDeletesAllKeysAtOnceAndGetsTheNewOnes() throws IOException {
    try (var client = other.client(); var replica = new TestReplica(gateway)) {
      client.call("MSET" + IntStream.range(0, 2000).mapToObj(i -> " k" + i + " v").collect(Collectors.joining()));
      replica.synchronize();
      client.send("FLUSHALL\r\nRPUSH list 1 2\r\nHSETEX hash EX 1000 FIELDS 1 a 1\r\nSET z last\r\n");
      var commands = new ArrayList<String>();
      while (!commands.contains("SET z last")) commands.add(next(replica));
      assertTrue(commands.contains("FLUSHALL") && commands.contains("RPUSH list 1 2"), commands.toString());
      assertFalse(commands.contains("DEL k1"));
    }
  }

  /** The store deletes the keys one by one: short ones with a single write, long ones with several. */
  @ParameterizedTest
  @ValueSource(ints = {1, 400})
  void afterFlushdbTheReplicaDeletesOneDatabaseAtOnceAndKeepsTheOthers(int nameBytes) throws IOException {
    String name = " " + "k".repeat(nameBytes);
    String keys = IntStream.range(0, 6000).mapToObj(i -> name + i + " v").collect(Collectors.joining());
    try (var client = other.client();
        var replica = new TestReplica(gateway);
        var copy = TestServer.inMemory();
        var executor = copy.client()) {
      replica.synchronize();
      client.call("MSET" + keys);
      client.call("SELECT 1");
      client.call("RPUSH list 1 2");
      client.call("SET z 1");
      execute(replica, executor, "SET z 1");
      client.call("SELECT 0");
      client.call("FLUSHDB");
      client.call("RPUSH list a");
      client.call("SELECT 1");
      client.call("RPUSH list 3");
      client.call("SET z 2");
      List<String> commands = execute(replica, executor, "SET z 2");
      assertTrue(commands.contains("FLUSHDB") && commands.contains("RPUSH list 3"), commands.toString());
      assertFalse(commands.stream().anyMatch(each -> each.startsWith("DEL k") || each.equals("FLUSHALL")));
      assertEquals(client.call("DEBUG DIGEST"), executor.call("DEBUG DIGEST"));
    }
  }

  /** Executes the stream up to the transaction with a command. */
  private static List<String> execute(TestReplica replica, RawClient executor, String last) throws IOException {
    var commands = new ArrayList<String>();
    while (!commands.contains(last)) {
      for (List<byte[]> command : transaction(replica)) {
        executor.command(command);
        executor.reply();
        commands.add(TestReplica.text(command));
      }
    }
    return commands;
  }

  @Test
  void functionLibrariesFollow() throws IOException {
    try (var client = other.client(); var replica = new TestReplica(gateway)) {
      replica.synchronize();
      client.call("FUNCTION LOAD \"#!lua name=a\\nredis.register_function('f', function() return 1 end)\"");
      assertTrue(next(replica).startsWith("FUNCTION LOAD REPLACE #!lua name=a"));
      client.call("FUNCTION DELETE a");
      assertEquals("FUNCTION DELETE a", next(replica));
    }
  }

  @Test
  void waitReturnsTheStoresThatHaveTheWrite() throws IOException {
    try (var client = gateway.client(); var replica = new TestReplica(gateway)) {
      replica.synchronize();
      assertEquals(":0\r\n", client.call("WAIT 1 0"));
    }
  }

  @Test
  void aClientThatWantsOnlyTheFileGetsNoStream() throws IOException {
    try (var client = gateway.client(); var replica = new TestReplica(gateway)) {
      client.call("SET a 1");
      assertEquals("+OK", replica.call("REPLCONF rdb-only 1"));
      replica.send("SYNC");
      assertTrue(new String(replica.file(), StandardCharsets.ISO_8859_1).startsWith("REDIS0010"));
      assertTrue(client.call("INFO replication").contains("connected_slaves:0"));
    }
  }
}
