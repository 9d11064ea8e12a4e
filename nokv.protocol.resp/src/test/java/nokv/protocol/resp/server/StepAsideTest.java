package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Predicate;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.protocol.resp.ManualTime;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.runtime.fetch.FetchWaits;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a command that waits for a read, or takes long, holds no command on other keys, and takes effect once. Method:
 * a store in which the test decides which reads miss the memory, and when their data come.
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("extended")
@Isolated("each miss waits for a carrier of virtual threads, and other classes can occupy all of them")
final class StepAsideTest {
  /** So long that each has a record, and few make a command long. */
  private static final String ITEM = "x".repeat(200);

  /** A script that seems to have run for long would wait for its reads. */
  private final ManualTime time = new ManualTime();
  private final KvStore store = time.store();
  private final CompletableFuture<Boolean> reached = new CompletableFuture<>();
  private final CompletableFuture<Boolean> released = new CompletableFuture<>();
  /** Gets the name of each key that is read; empty for a scan. */
  private volatile Consumer<String> onRead = key -> {};
  private final TestServer server = time.serve(new InterceptedStore(store, (target, method, family, key) -> {
    assertFalse(method.equals("write") && MemoryOnly.isActive());
    if (ColumnFamily.REDIS.equals(family) && List.of("get", "getEntry", "multiGet", "scan").contains(method)) {
      onRead.accept(key.length == 0 ? "" : new String(RedisKey.userKey(key), StandardCharsets.UTF_8));
    }
  }), "io_threads", "1");

  @AfterEach
  void close() {
    released.complete(true);
    server.close();
    time.close();
  }

  private void holdReads(Predicate<String> keys) {
    onRead = key -> {
      if (!keys.test(key)) return;
      reached.complete(true);
      FetchWaits.await(released); // misses where the thread must not wait
    };
  }

  private static String lastReply(RawClient client, String commands) throws IOException {
    String last = "";
    for (int i = 0; i < commands.split(";", -1).length; i++) last = client.reply();
    return last.replace("\r\n", " ").strip();
  }

  private static void send(RawClient client, String commands) throws IOException {
    client.send(commands.replace(";", "\r\n") + "\r\n");
  }

  private static void assertWorks(RawClient other) throws IOException {
    assertEquals(":1\r\n", other.call("INCR hot"));
    assertEquals("$1\r\n1\r\n", other.call("GET hot"));
    assertEquals(":2\r\n", other.call("EVAL \"return redis.call('incr', 'hot')\" 0"));
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', quoteCharacter = '~', textBlock = """
      GET cold                                                                | $-1
      TTL cold                                                                | :-2
      INCR cold                                                               | :1
      SINTERSTORE to cold                                                     | :0
      INCR own;INCR cold;INCR own                                             | :2
      MULTI;INCR own;INCR cold;EXEC                                           | *2 :1 :1
      WATCH cold;MULTI;INCR own;EXEC                                          | *1 :1
      RPUSH own a;LMOVE own cold LEFT LEFT                                    | $1 a
      EVAL "return {redis.call('incr', 'own'), redis.pcall('incr', 'cold')}" 0 | *2 :1 :1
      """)
  void aCommandThatWaitsForTheDiskHoldsNoOther(String commands, String reply) throws IOException {
    try (RawClient waiting = server.client(); RawClient other = server.client()) {
      waiting.call("EVAL \"redis.call('incr', 'warm') redis.pcall('incr', 'warm')\" 0");
      holdReads("cold"::equals);
      send(waiting, commands);
      reached.join();
      assertWorks(other);
      released.complete(true);
      assertEquals(reply, lastReply(waiting, commands));
    }
  }

  private long slow(String what) {
    return ((RespFrontend) server.frontend()).components().context().environment().metrics()
        .counter("resp.slow_" + what).getCount();
  }

  @ParameterizedTest
  @ValueSource(strings = {"GET cold", "GET hot;GET cold", "SORT cold BY w* STORE to"})
  void aTaskThatWaitsForAReadCountsAsFetching(String commands) throws IOException {
    onRead = key -> {
      if (!key.equals("cold") || reached.isDone()) return;
      if (MemoryOnly.isActive()) throw RerunException.miss(CompletableFuture.completedFuture(true));
      FetchWaits.await(() -> reached.complete(true) && released.join());
    };
    try (RawClient client = server.client()) {
      send(client, commands);
      reached.join();
      time.pass(Duration.ofMillis(40));
      released.complete(true);
      lastReply(client, commands);
      assertEquals(1, slow("requests"));
      assertEquals(40, slow("fetch_micros") / 1000);
      assertEquals(0, slow("execute_micros") / 1000);
    }
  }

  @Test
  void aBlockedCommandIsNoSlowRequest() throws IOException {
    try (RawClient waiting = server.client(); RawClient other = server.client()) {
      send(waiting, "BLPOP jobs 0");
      var connections = ((RespFrontend) server.frontend()).components().connections();
      Await.until("it blocks", () -> connections.all().stream().anyMatch(each -> each.blockedRequest != null));
      time.pass(Duration.ofMillis(40));
      other.call("RPUSH jobs a");
      waiting.reply();
      assertEquals(0, slow("requests"));
    }
  }

  @Test
  void aReadThatMissesACacheNeedsNoTask() throws IOException {
    onRead = key -> {
      if (!key.equals("cold")) return;
      assertFalse(Thread.currentThread().isVirtual());
      if (reached.complete(true)) throw RerunException.miss(released);
    };
    try (RawClient waiting = server.client(); RawClient other = server.client()) {
      send(waiting, "GET cold");
      reached.join();
      assertWorks(other);
      time.pass(Duration.ofMillis(40));
      released.complete(true);
      assertEquals("$-1\r\n", waiting.reply());
      assertEquals(40, slow("fetch_micros") / 1000);
    }
  }

  /** Starts a command on a list of 5,000 records, and stops it where it runs alone. */
  private void startLong(RawClient client, String commands) throws IOException {
    for (int i = 0; i < 10; i++) client.call("RPUSH big" + (" " + ITEM).repeat(500));
    holdReads(key -> key.equals("big") && !MemoryOnly.isActive());
    send(client, commands);
    reached.join();
    onRead = key -> {};
  }

  @Test
  void aLongCommandHoldsOnlyTheWritersOfItsKey() throws IOException {
    try (RawClient slow = server.client(); RawClient same = server.client(); RawClient other = server.client()) {
      startLong(slow, "LREM big 0 " + ITEM);
      send(same, "RPUSH big last");
      assertWorks(other);
      assertEquals(":5000\r\n", other.call("LLEN big"));
      released.complete(true);
      assertEquals(":5000\r\n", slow.reply());
      assertEquals(":1\r\n", same.reply());
    }
  }

  private void sendToQueue(RawClient client, String commands) throws IOException {
    var frontend = (RespFrontend) server.frontend();
    int before = frontend.waitingWrites();
    send(client, commands);
    Await.until("the command waits", () -> frontend.waitingWrites() > before);
  }

  @ParameterizedTest
  @ValueSource(strings = {"LMOVE big to LEFT LEFT", "MULTI;LPOP big;RPUSH to x;EXEC",
      "EVAL \"redis.call('rpoplpush', KEYS[1], KEYS[2])\" 2 big to"})
  void aLongCommandDoesNotOvertakeAWriterThatWaitsForAnotherKey(String move) throws IOException {
    try (RawClient slow = server.client(); RawClient mover = server.client(); RawClient loader = server.client()) {
      startLong(slow, "LREM big 0 absent");
      sendToQueue(mover, move);
      sendToQueue(loader, "RPUSH to" + " x".repeat(9000));
      released.complete(true);
      assertEquals(":9001\r\n", loader.reply());
    }
  }

  @Test
  void scriptsThatTheirBatchHasNoTimeForDoNotOvertakeAnEarlierWriter() throws IOException {
    String script = "EVAL \"return redis.call('incr', 'n')\" 0";
    try (RawClient first = server.client(); RawClient second = server.client(); RawClient third = server.client()) {
      ((RespFrontend) server.frontend()).components().writes().runAlone(released::join);
      onRead = key -> {
        if (key.equals("n") && reached.complete(true)) time.pass(Duration.ofMillis(20));
      };
      sendToQueue(first, script);
      sendToQueue(second, "INCR n");
      sendToQueue(third, script);
      released.complete(true);
      assertEquals(":2\r\n", second.reply());
    }
  }

  @Test
  void aLongCommandRunsAgainIfAScriptWritesItsKeyWithoutDeclaringIt() throws IOException {
    try (RawClient slow = server.client(); RawClient other = server.client()) {
      startLong(slow, "LREM big 0 " + ITEM);
      assertEquals(":5001\r\n", other.call("EVAL \"return redis.call('rpush', 'big', ARGV[1])\" 0 " + ITEM));
      released.complete(true);
      assertEquals(":5001\r\n", slow.reply());
    }
  }

  @Test
  void aLongCommandThatFindsTheHeapFullBesideAnotherRunsAfterIt() throws IOException {
    try (RawClient slow = server.client(); RawClient second = server.client()) {
      for (int i = 0; i < 10; i++) second.call("RPUSH other" + (" " + ITEM).repeat(500));
      startLong(slow, "LREM big 0 " + ITEM);
      var refused = new AtomicBoolean();
      onRead = key -> {
        if (key.equals("other") && !MemoryOnly.isActive() && !refused.getAndSet(true)) {
          throw new HeapGuard.ExhaustedException("full");
        }
      };
      send(second, "LREM other 0 " + ITEM);
      Await.until("it waits", () -> refused.get() && ((RespFrontend) server.frontend()).waitingWrites() == 1);
      released.complete(true);
      assertEquals(":5000\r\n", slow.reply());
      assertEquals(":5000\r\n", second.reply());
    }
  }

  @Test
  void aFlushWaitsForALongCommandButHoldsNoOther() throws IOException {
    try (RawClient slow = server.client(); RawClient flush = server.client(); RawClient other = server.client()) {
      startLong(slow, "SORT big ALPHA STORE sorted");
      send(flush, "FLUSHALL");
      Await.until("the flush waits", () -> ((RespFrontend) server.frontend()).waitingWrites() == 1);
      assertWorks(other);
      released.complete(true);
      assertEquals(":5000\r\n", slow.reply());
      assertEquals("+OK\r\n", flush.reply());
      assertEquals(":0\r\n", other.call("EXISTS big sorted hot"));
    }
  }

  @Test
  void aClientThatBeginsToTrackDuringALongCommandGetsItsInvalidation() throws IOException {
    try (RawClient slow = server.client(); RawClient tracking = server.client()) {
      startLong(slow, "LREM big 0 " + ITEM);
      tracking.call("HELLO 3");
      tracking.call("CLIENT TRACKING ON");
      assertEquals(":5000\r\n", tracking.call("LLEN big"));
      released.complete(true);
      assertTrue(tracking.reply().contains("invalidate"));
    }
  }

  /** The blocking write of a cluster would throw there, after it has begun. */
  @Test
  void aScriptDoesNotWriteThePiecesOfALargeStringWhereItMustNotWait() throws IOException {
    try (RawClient client = server.client()) {
      client.call("EVAL \"redis.call('set', 'k', string.rep('x', 9000000))\" 0");
      assertEquals(":9000001\r\n", client.call("EVAL \"return redis.call('append', 'k', 'y')\" 0"));
    }
  }

  /** At 100 %, no fetch ever helps, as with a cache that is too small for one block. */
  @ParameterizedTest
  @ValueSource(ints = {5, 40, 100})
  void commandsTakeEffectOnceAndInOrderHoweverOftenTheyMiss(int percent) throws Exception {
    int clients = 8;
    int rounds = 10;
    var random = new Random(percent);
    Set<String> popped = ConcurrentHashMap.newKeySet();
    try (var threads = Executors.newVirtualThreadPerTaskExecutor(); RawClient subscriber = server.client()) {
      subscriber.call("SUBSCRIBE news");
      onRead = key -> {
        if (MemoryOnly.isActive() && random.nextInt(100) < percent) {
          throw RerunException.miss(CompletableFuture.runAsync(() -> LockSupport.parkNanos(50_000), threads));
        }
      };
      var running = new ArrayList<Future<?>>();
      for (int i = 0; i < clients; i++) {
        String own = "own" + i;
        String queues = i % 2 == 0 ? "RPUSH a %s;BLMOVE b done LEFT LEFT 0" : "RPUSH b %s;BLMOVE a done LEFT LEFT 0";
        running.add(threads.submit(() -> {
          try (RawClient client = server.client()) {
            for (int round = 1; round <= rounds; round++) {
              String counts = "INCR %1$s;MULTI;PUBLISH news m;INCR %1$s;INCR sum;EXEC;".formatted(own)
                  + "EVAL \"redis.call('incr', 'sum') return redis.call('incr', KEYS[1])\" 1 " + own;
              send(client, counts + ";" + queues.formatted(own + ITEM + round));
              assertEquals(":" + 3 * round, lastReply(client, counts));
              assertTrue(popped.add(lastReply(client, queues)));
            }
          }
          return null;
        }));
      }
      for (Future<?> client : running) client.get();
      for (int i = 0; i < clients * rounds; i++) subscriber.reply();
      assertTrue(subscriber.call("UNSUBSCRIBE").contains("unsubscribe"));
      assertEquals(":" + 2 * clients * rounds + "\r\n", subscriber.call("INCRBY sum 0"));
      assertEquals(":" + clients * rounds + "\r\n", subscriber.call("LLEN done"));
    }
  }
}
