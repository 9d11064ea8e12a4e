package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.StringJoiner;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.history.HotKeyWorkload;
import nokv.protocol.resp.TestServer;
import nokv.runtime.commit.BatchWriter;
import nokv.runtime.fetch.FollowerReplica;
import nokv.spi.ForwardingKvStore;
import nokv.spi.ForwardingTransaction;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.BatchReader;
import nokv.spi.txn.RegionLookup;
import nokv.testkit.Await;
import nokv.testkit.LongRun;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: the connections of a gateway share commits, and still get their own results. Method: a store that holds the
 * transactions that write a key beginning with {@code s}, until the test releases them.
 */
@Tag("extended")
final class GatewayBatchTest {
  private final KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
  private final CountDownLatch held = new CountDownLatch(1);
  private final CountDownLatch released = new CountDownLatch(1);
  private final Set<Object> writers = ConcurrentHashMap.newKeySet();
  private final List<RawClient> clients = new ArrayList<>();
  private TestServer gateway = TestServer.gatewayOn(InterceptedStore.withRegions(store, this::holdWriters));

  private void holdWriters(Reader target, String method, ColumnFamily family, byte[] key) throws InterruptedException {
    if (!method.equals("put") || !family.equals(ColumnFamily.REDIS)) return;
    if (key[0] == 's' && key[1] == '!') throw new UnavailableException("no answer for this key");
    writers.add(target);
    if (key[0] != 's' || key[1] == '2') return;
    held.countDown();
    released.await();
  }

  @AfterEach
  void close() throws IOException {
    released.countDown();
    for (RawClient client : clients) client.close();
    gateway.close();
    store.close();
  }

  /** Sends a command from a new client, and returns when the gateway has queued it. */
  private RawClient send(String command) throws IOException {
    RawClient client = gateway.client();
    clients.add(client);
    client.send(command + "\r\n");
    Await.until("the command waits", () -> ((RespFrontend) gateway.frontend()).waitingWrites() == clients.size() - 1);
    return client;
  }

  /** Waits until the store holds a command. If none comes, tells whether the gateway has received or refused it. */
  private void awaitHeld() throws IOException, InterruptedException {
    if (held.await(1, TimeUnit.MINUTES)) return;
    throw new AssertionError("no command has reached the store: " + call("CLIENT LIST") + call("INFO errorstats"));
  }

  private String call(String command) throws IOException {
    try (RawClient client = gateway.client()) {
      return client.call(command);
    }
  }

  @Test
  void commandsThatWaitForAKeyShareTheNextCommit() throws Exception {
    send("INCR s");
    awaitHeld();
    for (int i = 0; i < 20; i++) send("INCR s");
    released.countDown();
    var replies = new HashSet<String>();
    for (RawClient client : clients) replies.add(client.reply());
    assertEquals(21, replies.size());
    assertEquals("$2\r\n21\r\n", call("GET s"));
    assertEquals(2, writers.size());
  }

  @Test
  void aBulkLoadKeepsItsCommitsSmallEnoughForOnePhase() throws Exception {
    var written = new ConcurrentHashMap<Reader, Set<ByteBuffer>>();
    gateway.close();
    gateway = TestServer.gatewayOn(InterceptedStore.withRegions(store, (target, method, family, key) -> {
      holdWriters(target, method, family, key);
      if (method.equals("put")) written.computeIfAbsent(target, _ -> new HashSet<>()).add(ByteBuffer.wrap(key));
    }));
    send("EVAL \"redis.call('zadd', KEYS[1], 0, 'first')\" 1 s");
    awaitHeld();
    var load = new StringJoiner("\r\n");
    for (int from = 0; from < 30_000; from += 500) {
      load.add(
          IntStream.range(from, from + 500).mapToObj(i -> " 1 " + i).collect(Collectors.joining("", "ZADD s", "")));
    }
    RawClient loader = send(load.toString());
    released.countDown();
    for (int i = 0; i < 60; i++) assertEquals(":500\r\n", loader.reply());
    int largest = written.values().stream().mapToInt(Set::size).max().orElseThrow();
    assertTrue(largest <= BatchWriter.ONE_PHASE_KEYS, largest + " records in one commit");
  }

  /** A FLUSHALL holds the writes until all of them wait. The store refuses the one with three keys. */
  @Test
  void blindWritesOverDifferentRegionsShareOneCallAndHaveTheirOwnOutcomes() throws Exception {
    var sizes = new ConcurrentLinkedQueue<Integer>();
    final class Cluster extends InterceptedStore implements BatchReader, BatchWriter, RegionLookup {
      Cluster() {
        super(store, GatewayBatchTest.this::holdWriters);
      }

      @Override
      public long regionOf(byte[] key) {
        return key[0];
      }

      @Override
      public List<CompletionStage<byte[]>> getEach(ColumnFamily family, List<byte[]> keys) {
        return keys.stream().map(key -> getAsync(family, key)).toList();
      }

      @Override
      public List<CompletionStage<Long>> writeEach(List<BatchWriter.Commit> commits) {
        sizes.add(commits.size());
        return commits.stream().map(each -> each.writes().size() == 3
            ? CompletableFuture.<Long>failedStage(new UnavailableException("a region has no leader"))
            : writeAsync(each.writes())).toList();
      }
    }
    gateway.close();
    gateway = TestServer.gatewayOn(new Cluster());
    send("EVAL \"redis.call('incr', KEYS[1])\" 1 s");
    awaitHeld();
    send("FLUSHALL");
    var writes = List.of(send("MSET a 1 b 1"), send("MSET c 1 d 1"));
    RawClient refused = send("MSET e 1 f 1 g 1");
    released.countDown();
    for (RawClient write : writes) assertEquals("+OK\r\n", write.reply());
    assertTrue(refused.reply().startsWith("-CLUSTERDOWN"));
    assertEquals(":4\r\n", call("EXISTS a b c d e f g"));
    assertEquals(List.of(3), List.copyOf(sizes));
  }

  @Test
  void aScriptRunsAgainIfItsLateReadFindsTheTransactionRolledBack() throws Exception {
    var rolledBack = new CompletableFuture<Boolean>();
    final class Late extends ForwardingKvStore implements BatchReader {
      Late() {
        super(store);
      }

      @Override
      public List<CompletionStage<byte[]>> getEach(ColumnFamily family, List<byte[]> keys) {
        return keys.stream().map(key -> getAsync(family, key)).toList();
      }

      @Override
      public Transaction begin(TransactionOptions options) {
        return new ForwardingTransaction(inner.begin(options)) {
          private boolean hasRead;

          @Override
          public CompletionStage<Entry> getEntryAsync(ColumnFamily family, byte[] key) {
            hasRead = true;
            return rolledBack.thenCompose(_ -> inner.getEntryAsync(family, key));
          }

          @Override
          public void rollback() {
            inner.rollback();
            if (hasRead) rolledBack.complete(true);
          }
        };
      }
    }
    gateway.close();
    gateway = TestServer.gatewayOn(new Late());
    assertEquals(":1\r\n", call("EVAL \"return redis.call('incr', KEYS[1])\" 1 k"));
    assertTrue(rolledBack.isDone());
  }

  @ParameterizedTest
  @ValueSource(strings = {"INCR k", "EVAL \"return redis.call('incr', ARGV[1])\" 0 k"})
  void aWriteSoonWaitsForTheLeaderOfAKeyThatItsReplicaCannotAnswer(String command) throws Exception {
    var misses = new AtomicInteger();
    final class Follower extends InterceptedStore implements BatchReader, FollowerReplica {
      Follower() {
        super(store, (target, method, family, key) -> {
          if (!List.of("get", "getEntry").contains(method) || key[0] != 'k' || !MemoryOnly.isActive()) return;
          misses.incrementAndGet();
          throw new RerunException(RerunException.Reason.REMOTE_MISS);
        });
      }

      @Override
      public boolean isReadable() {
        return true;
      }

      @Override
      public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
        return CompletableFuture.completedStage(begin(options));
      }

      @Override
      public List<CompletionStage<byte[]>> getEach(ColumnFamily family, List<byte[]> keys) {
        return keys.stream().map(key -> getAsync(family, key)).toList();
      }
    }
    gateway.close();
    gateway = TestServer.gatewayOn(new Follower());

    assertEquals(":1\r\n", call(command));

    assertEquals(2, misses.get());
  }

  @Test
  void aCommitThatHangsStallsOnlyItsKeys() throws Exception {
    send("INCR s");
    awaitHeld();
    send("MSETNX s 1 a 1");
    assertEquals(":1\r\n", call("INCR other-region"));
    assertEquals(":1\r\n", call("INCR s2-in-the-same-region"));
  }

  @Test
  void aScriptThatWaitsForItsKeysStallsNoOtherScript() throws Exception {
    KvStore slow = InterceptedStore.withRegions(store, (target, method, family, key) -> {
      if (!method.startsWith("get") || !family.equals(ColumnFamily.REDIS) || key[0] != 's') return;
      held.countDown();
      released.await();
    });
    String script = "EVAL \"return redis.call('incr', KEYS[1])\" 1 ";
    try (var server = TestServer.gatewayOn(slow); var waiting = server.client(); var other = server.client()) {
      try {
        waiting.send(script + "s\r\n");
        awaitHeld();
        assertEquals(":1\r\n", other.call(script + "other-region"));
      } finally {
        released.countDown();
      }
      assertEquals(":1\r\n", waiting.reply());
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aScriptThatWaitsForAnUndeclaredKeyStallsNoOtherScript(boolean answered) throws Exception {
    var leader = new CompletableFuture<Boolean>();
    final class Remote extends ForwardingKvStore implements BatchReader {
      Remote() {
        super(store);
      }

      @Override
      public List<CompletionStage<byte[]>> getEach(ColumnFamily family, List<byte[]> keys) {
        return keys.stream().map(key -> getAsync(family, key)).toList();
      }

      @Override
      public Transaction begin(TransactionOptions options) {
        return new ForwardingTransaction(super.begin(options)) {
          @Override
          public CompletionStage<Entry> getEntryAsync(ColumnFamily family, byte[] key) {
            if (key[0] != 's') return CompletableFuture.completedFuture(getEntry(family, key));
            held.countDown();
            return leader.thenApply(elected -> null);
          }
        };
      }
    }
    KvStore slow = new Remote();
    String script = "EVAL \"redis.call('incr', 'runs') return redis.pcall('incr', ARGV[1])\" 0 ";
    try (var server = TestServer.gatewayOn(slow); var waiting = server.client(); var other = server.client()) {
      try {
        waiting.send(script + "s\r\n");
        awaitHeld();
        assertEquals(":1\r\n", other.call(script + "other"));
      } finally {
        if (answered) leader.complete(true);
        else leader.completeExceptionally(new UnavailableException("no leader"));
      }
      assertEquals(answered ? ":1\r\n" : "-CLUSTERDOWN no leader\r\n", waiting.reply());
      assertEquals(answered ? ":3\r\n" : ":2\r\n", other.call("INCR runs"));
    }
  }

  @Test
  void aCommandOnSeveralKeysIsNotOvertaken() throws Exception {
    send("INCR s");
    awaitHeld();
    RawClient both = send("MSET s 10 a 10");
    RawClient later = send("INCR a");
    released.countDown();
    assertEquals("+OK\r\n", both.reply());
    assertEquals(":11\r\n", later.reply());
  }

  @Test
  void theFailureOfOneCommandDoesNotFailTheOthersOfItsBatch() throws Exception {
    send("INCR s");
    awaitHeld();
    RawClient before = send("INCR s");
    RawClient failing = send("RENAME s s!");
    RawClient after = send("INCR s");
    released.countDown();
    assertEquals(":2\r\n", before.reply());
    String error = failing.reply();
    assertTrue(error.startsWith("-CLUSTERDOWN "), error);
    assertEquals(":3\r\n", after.reply());
  }

  @Test
  void aBlockingCommandDoesNotInheritTheWaitOfAnOlderOneInItsBatch() throws Exception {
    send("INCR s");
    awaitHeld();
    send("DEL s");
    Thread.sleep(400);
    long start = System.nanoTime();
    RawClient blocking = send("BLPOP s 0.4");
    released.countDown();
    assertEquals("*-1\r\n", blocking.reply());
    assertTrue(System.nanoTime() - start >= Duration.ofMillis(399).toNanos());
  }

  @Test
  void theWaitersOfAKeyQueueOneTaskHoweverOftenTheyAreWoken() throws Exception {
    var frontend = (RespFrontend) gateway.frontend();
    frontend.ready().toCompletableFuture().join();
    try (RawClient waiting = gateway.client(); RawClient writer = gateway.client()) {
      waiting.send("BLPOP s 0\r\n");
      Await.until("the client is blocked", () -> frontend.blocked().count() == 1);
      writer.send("RPUSH s item\r\n");
      awaitHeld();
      for (int i = 0; i < 100; i++) frontend.blocked().retryAll();
      assertEquals(1, frontend.waitingWrites());
      released.countDown();
      assertEquals("*2\r\n$1\r\ns\r\n$4\r\nitem\r\n", waiting.reply());
    }
  }

  @Test
  void aFailureAfterTheCommitIsRepliedAndStallsNoLaterCommand() throws Exception {
    var failing = new AtomicBoolean();
    KvStore unreadable = InterceptedStore.withRegions(store, (target, method, family, key) -> {
      boolean readsUsers = target instanceof KvStore && method.equals("scan")
          && family.equals(ColumnFamily.REDIS_SYSTEM);
      if (readsUsers && failing.get()) throw new UnavailableException("no answer");
    });
    try (var server = TestServer.gatewayOn(unreadable); var client = server.client()) {
      server.frontend().ready().toCompletableFuture().join();
      failing.set(true);
      String reply = client.call("ACL SETUSER app on nopass");
      assertTrue(reply.startsWith("-ERR Outcome unknown"), reply);
      failing.set(false);
      assertEquals("+OK\r\n", client.call("FLUSHALL"));
      assertEquals(":1\r\n", client.call("INCR a"));
    }
  }

  @Test
  void aFlushWaitsForTheCommitsUnderWay() throws Exception {
    send("INCR s");
    awaitHeld();
    RawClient flush = send("FLUSHALL");
    RawClient later = send("INCR a");
    released.countDown();
    assertEquals("+OK\r\n", flush.reply());
    assertEquals(":1\r\n", later.reply());
    assertEquals(List.of(":0\r\n", ":1\r\n"), List.of(call("EXISTS s"), call("EXISTS a")));
  }

  @Test
  void aSingleGetHasTheRepliesOfAnyOtherRead() throws Exception {
    try (var client = gateway.client()) {
      client.call("SET whole value");
      client.call("RPUSH list item");
      client.call("SETRANGE pieces 300000 end");
      client.call("SETRANGE pieces 0 start");
      for (String key : List.of("whole", "list", "pieces", "absent", "k".repeat(2000))) {
        assertEquals(client.pipeline(2, i -> "GET " + key).getFirst(),
            client.pipeline(1, i -> "GET " + key).getFirst());
      }
    }
  }

  @Test
  void getsOfManyConnectionsHaveTheirOwnReplies() throws Exception {
    List<String> keys = List.of("whole", "list", "absent", "pieces", "whole", "other");
    try (var client = gateway.client()) {
      client.call("MSET whole value other another");
      client.call("RPUSH list item");
      client.call("SETRANGE pieces 300000 end");
      for (int i = 0; i < 5 * keys.size(); i++) clients.add(gateway.client());
      for (int round = 0; round < 10; round++) {
        for (int i = 0; i < clients.size(); i++) clients.get(i).send("GET " + keys.get(i % keys.size()) + "\r\n");
        for (int i = 0; i < clients.size(); i++) {
          assertEquals(client.call("GET " + keys.get(i % keys.size())), clients.get(i).reply());
        }
      }
    }
  }

  /** The script conflicts with every INCR that is committed between its read and its commit. */
  @ParameterizedTest
  @CsvSource({"1 hot, true", "0, true", "0, false"})
  void aLongScriptSucceedsBesideABusyWriter(String declared, boolean atAnotherGateway) throws Exception {
    KvStore slow = InterceptedStore.withRegions(store, (target, method, family, key) -> {
      if (method.equals("put") && key[0] == 'w') Thread.sleep(200);
    });
    var done = new AtomicBoolean();
    try (var one = TestServer.gatewayOn(slow);
        var other = one.startAnother();
        var client = one.client();
        var writer = (atAnotherGateway ? other : one).client();
        var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var increments = threads.submit(() -> {
        int count = 0;
        for (; !done.get(); count++) assertTrue(writer.call("INCR hot").startsWith(":"));
        return count;
      });
      String reply;
      try {
        Await.until("the writer has begun", () -> store.scanAsync(ColumnFamily.REDIS, KeyRange.ALL,
            Direction.FORWARD, 1).toCompletableFuture().join().size() == 1);
        reply = client
            .call("EVAL \"redis.call('incrby', 'hot', 1000000) return redis.call('incr', 'wait')\" " + declared);
      } finally {
        done.set(true);
      }
      assertEquals(":1\r\n", reply);
      assertEquals(":" + (1_000_001 + increments.get()) + "\r\n", client.call("INCR hot"));
    }
  }

  @Test
  void fiftyClientsOfTwoGatewaysSeeOneServer() throws Exception {
    long seed = LongRun.seed();
    KvStore slow = InterceptedStore.withRegions(store, (target, method, family, key) -> {
      boolean remote = method.equals("begin") || method.equals("commitAsync") || method.equals("writeAsync");
      if (remote) Thread.sleep(Duration.ofNanos(ThreadLocalRandom.current().nextInt(1_000_000)));
    });
    try (var one = TestServer.gatewayOn(slow);
        var other = one.startAnother();
        var checker = one.client();
        var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var workload = new HotKeyWorkload(checker::call);
      var number = new AtomicInteger();
      Callable<Void> steps = () -> {
        int own = number.incrementAndGet();
        var random = new SplittableRandom(seed + own);
        try (var client = (own % 2 == 0 ? one : other).client()) {
          for (int i = 0; i < LongRun.choose(24, 60); i++) workload.step(client::call, random);
        }
        return null;
      };
      for (var done : threads.invokeAll(Collections.nCopies(50, steps))) done.get();
      assertNull(workload.violation(checker::call), "seed " + seed);
      assertTrue(workload.least() > LongRun.choose(50, 200), "seed " + seed);
    }
  }
}
