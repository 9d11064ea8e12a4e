package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertIterableEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Phaser;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.protocol.resp.commands.module.NotesModule;
import nokv.protocol.resp.server.InterceptedStore;
import nokv.protocol.resp.server.execution.Lanes;
import nokv.redis.CommandBinder;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a batch that runs in lanes has the replies, messages and data of one that runs in order. Method: a server with
 * one lane is the model. The clock of the other advances with each reading outside lanes, so that lanes seem to pay.
 */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("extended")
final class LanesTest {
  private static final int LANES = 8;
  private static final int PIPELINE = 200;
  private static final String FAR = "9999999999000";
  /** @ is a key, # a number. Each type has a few keys of its own, and all share those that begin with k. */
  private static final List<String> FITTING = List.of("SET k@ #", "SET k@ # PXAT " + FAR, "SET k@ # PXAT 1", "GET k@",
      "INCR k@", "DEL k@ k@", "SADD k@ #", "RENAME k@ k@", "COPY s@ k@ REPLACE", "MOVE k@ 1", "MSETNX k@ # k@ #",
      "HSET h@ f# #", "HINCRBY h@ f# #", "HDEL h@ f#", "HPEXPIREAT h@ " + FAR + " FIELDS 1 f#", "HLEN h@",
      "RPUSH l@ # # #", "LMOVE l@ l@ LEFT RIGHT", "LPOP l@", "LRANGE l@ 0 3", "SADD s@ # # # #", "SMOVE s@ s@ #",
      "SUNIONSTORE s@ s@ s@", "SINTERSTORE u@ s@ s0", "SCARD s0", "ZUNIONSTORE u@ 2 z@ s@",
      "ZINCRBY z@ # m#", "ZADD z@ # m# # m# # m#", "ZPOPMIN z@", "ZRANK z@ m#",
      "XADD x@ #-# f #", "XTRIM x@ MAXLEN 2", "XGROUP CREATE x@ g 0 MKSTREAM",
      "XREADGROUP GROUP g c COUNT 1 NOACK STREAMS x@ >", "PFADD p@ #", "PFCOUNT p@", "PEXPIREAT h@ " + FAR,
      "PERSIST h@",
      "note.put n@ a# #", "note.show n@", "PING", "PUBLISH channel #", "NOTHING", "INCR", "SELECT 0", "SELECT 1",
      "MULTI;INCR k@;RPUSH l@ #;PUBLISH channel #;EXEC", "CLIENT REPLY SKIP;INCR k@",
      "EVAL \"redis.call('incr',KEYS[1]) return redis.call('hincrby',KEYS[2],'n',1)\" 2 c@ h@",
      "EVAL \"redis.call('select',2) redis.call('publish','channel',redis.call('incr',KEYS[1]))\" 1 c@",
      "EVAL \"redis.call('rpush',KEYS[1],1) error('late')\" 1 l@");
  /** Each makes the batch execute its requests itself, at once or after the lanes have begun. */
  private static final List<String> OBSTACLES = List.of("EVAL \"return redis.call('incr',ARGV[1])\" 0 c@",
      "EVAL \"return redis.call('dbsize')\" 0", "SORT s@ BY c* GET c* ALPHA LIMIT 0 2 STORE sorted",
      "EVAL \"return #string.rep('x',3e7)\" 0", "EVAL \"return string.rep('x',3e5)\" 0",
      "SETRANGE big@ 70000 x", "EVAL \"for i=1,5000 do redis.call('sadd',KEYS[1],i) end\" 1 large@",
      "RPUSH l@ 1;BLPOP l@ l0 l1 l2 l3 0.001", "WATCH k@;MULTI;INCR k@;EXEC", "FLUSHDB", "SCRIPT FLUSH");

  /** Also delays some of the threads that read it. */
  private static final class CountingClock implements Clock {
    private static final StackWalker STACK = StackWalker.getInstance(StackWalker.Option.DROP_METHOD_INFO);
    /** Enough to get from the start and end of a command to its lane. */
    private static final int CALLERS = 5;

    final AtomicLong nanos = new AtomicLong();
    private final AtomicLong readings = new AtomicLong();

    @Override
    public long millis() {
      return System.currentTimeMillis();
    }

    @Override
    public long nanos() {
      if (readings.incrementAndGet() % 97 == 0) LockSupport.parkNanos(1);
      boolean inLane = STACK.walk(
          frames -> frames.limit(CALLERS).anyMatch(frame -> frame.getClassName().startsWith(Lanes.class.getName())));
      return nanos.addAndGet(inLane ? 0 : 3_000);
    }
  }

  /** Has a command that takes a millisecond, and waits for the other parties of the meeting. */
  private final class SlowModule extends NotesModule {
    @Override
    public String commandTable() {
      return super.commandTable() + "note.wait key source: Waits\n  1.0.0 3 SERIAL write | 1 RW update, 2 RO access\n";
    }

    @Override
    public void bind(CommandBinder commands, Options options, Environment environment) {
      super.bind(commands, options, environment);
      commands.bind("note.wait", call -> {
        clock.nanos.addAndGet(1_000_000);
        meeting.arriveAndAwaitAdvance();
        call.reply().ok();
      });
    }
  }

  private final CountingClock clock = new CountingClock();
  private final List<NodeOnMemory> nodes = new ArrayList<>();
  private volatile Phaser meeting = new Phaser(1);

  private TestServer serve(KvStore store, int lanes) {
    return TestServer.withClock(store, lanes == 1 ? Clock.SYSTEM : clock, new SlowModule(),
        NodeConfig.embedded("unused").with("resp", "write_lanes", Integer.toString(lanes)));
  }

  private KvStore newStore() {
    nodes.add(new NodeOnMemory(config -> config));
    return nodes.getLast().node.store();
  }

  @AfterEach
  void close() {
    nodes.forEach(NodeOnMemory::close);
  }

  private static long parallelBatches(TestServer server) {
    return server.threads().environment().metrics().counter("resp.parallel_batches").getCount();
  }

  private static String command(List<String> forms, Random random) {
    return Pattern.compile("@|#(?![a-z])").matcher(forms.get(random.nextInt(forms.size())))
        .replaceAll(found -> Integer.toString(random.nextInt(found.group().equals("@") ? 40 : 300)));
  }

  private static List<String> pipeline(Random random, boolean hasObstacle) {
    var commands = new ArrayList<String>();
    for (int i = 0; i < PIPELINE; i++) commands.add(command(FITTING, random));
    if (hasObstacle) commands.set(random.nextInt(PIPELINE), command(OBSTACLES, random));
    return commands;
  }

  /** Returns all that the connection receives for the commands, messages too. */
  private static List<String> converse(RawClient client, List<String> commands) throws IOException {
    client.send(String.join(";", commands).replace(";", "\r\n") + "\r\nECHO end\r\n");
    var received = new ArrayList<String>();
    while (received.isEmpty() || !received.getLast().equals("$3\r\nend\r\n")) received.add(client.reply());
    return received;
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "events", "tracking", "first level", "misses"})
  void repliesMessagesAndDataAreThoseOfOneLane(String form) throws IOException {
    UnaryOperator<KvStore> level = store -> form.equals("first level") ? TestServer.keepFirstLevel(store) : store;
    KvStore store = level.apply(newStore());
    try (TestServer model = serve(level.apply(newStore()), 1);
        TestServer server = serve(form.equals("misses") ? RandomMisses.wrap(store, 1, 4000) : store, LANES);
        RawClient expected = model.client();
        RawClient actual = server.client()) {
      for (RawClient each : List.of(expected, actual)) {
        each.call("HELLO 3");
        if (form.equals("events")) each.call("CONFIG SET notify-keyspace-events Kg$lshztdnm");
        if (form.equals("tracking")) each.call("CLIENT TRACKING ON");
        each.call("PSUBSCRIBE *");
      }
      var random = new Random(form.hashCode());
      for (int round = 0; round < 60; round++) {
        List<String> commands = pipeline(random, round % 3 == 2);
        // A timer reports the expiry.
        if (form.equals("tracking")) commands.removeIf(command -> command.endsWith("PXAT 1"));
        assertIterableEquals(converse(expected, commands), converse(actual, commands), "round " + round);
      }
      assertEquals(expected.call("DEBUG DIGEST"), actual.call("DEBUG DIGEST"));
      assertTrue(parallelBatches(server) >= 3, () -> parallelBatches(server) + " batches have run in lanes");
      assertEquals(0, parallelBatches(model));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"math.randomseed(7)", "cjson.encode_number_precision(3)"})
  void scriptsSeeTheSettingsOfEarlierOnes(String setting) throws IOException {
    String use = setting.startsWith("math") ? "math.random(1e6)" : "cjson.encode(1/3)";
    String script = "EVAL \"if ARGV[1]=='set' then " + setting + " end return ARGV[1]=='use' and " + use + "\" 1 k";
    try (TestServer model = serve(newStore(), 1);
        TestServer server = serve(newStore(), LANES);
        RawClient expected = model.client();
        RawClient actual = server.client()) {
      IntFunction<String> idle = i -> script + i + " idle";
      Await.until("scripts run in lanes",
          () -> !actual.pipeline(PIPELINE, idle).isEmpty() && parallelBatches(server) > 2);
      IntFunction<String> commands = i -> script + i + (i < 50 ? " idle" : i == 50 ? " set" : " use");
      assertEquals(expected.pipeline(PIPELINE, commands), actual.pipeline(PIPELINE, commands));
      for (int round = 0; round < 4; round++) {
        assertEquals(expected.pipeline(PIPELINE, i -> script + i + " use"),
            actual.pipeline(PIPELINE, i -> script + i + " use"));
      }
    }
  }

  @Test
  void requestsThatWriteDifferentKeysOverlap() throws IOException {
    try (TestServer server = serve(newStore(), LANES); RawClient client = server.client()) {
      for (int i = 0; i < 4; i++) client.call("note.wait warm read");
      meeting = new Phaser(LANES);
      assertEquals(Collections.nCopies(LANES, "+OK\r\n"), client.pipeline(LANES, i -> "note.wait k" + i + " read"));
    }
  }

  @Test
  void aFullDiskTakesTheRemovalsOfLanesAndRefusesTheirOtherWrites() throws IOException {
    try (TestServer server = serve(newStore(), 1); RawClient client = server.client()) {
      client.pipeline(PIPELINE, i -> "RPUSH l" + i + " a b c d");
    }
    nodes.getLast().restartWithoutReserve();
    try (TestServer server = serve(nodes.getLast().node.store(), LANES); RawClient client = server.client()) {
      for (String item : List.of("a", "b", "c")) {
        assertEquals(Set.of("$1\r\n" + item + "\r\n"), Set.copyOf(client.pipeline(PIPELINE, i -> "LPOP l" + i)));
      }
      assertTrue(parallelBatches(server) > 0);
      List<String> replies = client.pipeline(PIPELINE, i -> i == 7 ? "RPUSH l7 e" : "LPOP l" + i);
      assertTrue(replies.remove(7).startsWith("-MISCONF"));
      assertEquals(Set.of("$1\r\nd\r\n"), Set.copyOf(replies));
    }
  }

  @Test
  void aRefusalInAScriptIsLoggedOnce() throws IOException {
    try (TestServer server = serve(newStore(), LANES); RawClient client = server.client()) {
      String script = "EVAL \"return redis.call(ARGV[1], ARGV[2])\" 1 ";
      client.call("ACL SETUSER default -decr");
      for (int round = 0; round < 5; round++) {
        // Ends the pause that the last obstacle has caused, so that lanes attempt the next batch.
        long before = parallelBatches(server);
        Await.until("scripts run in lanes", () -> !client.pipeline(PIPELINE, i -> script + "k" + i + " incr k" + i)
            .isEmpty() && parallelBatches(server) > before);
        client.pipeline(PIPELINE, i -> script + "k" + i + (i < 100 ? " decr k" + i : " incr undeclared"));
      }
      assertTrue(client.call("ACL LOG 1").contains("count\r\n:500\r\n"));
      assertTrue(client.call("INFO commandstats").contains("rejected_calls=500,"));
    }
  }

  @Test
  void theStatisticsLeaveOutDroppedWork() throws IOException {
    try (TestServer server = serve(newStore(), LANES); RawClient client = server.client()) {
      String script = "EVAL \"redis.call('get', ARGV[1]) return redis.pcall('incrby', ARGV[1], 'x')\" 1 ";
      for (int round = 0; round < 10; round++) {
        String last = round % 4 != 3 ? "k199" : "undeclared";
        client.pipeline(PIPELINE, i -> script + "k" + i + " " + (i < PIPELINE - 1 ? "k" + i : last));
      }
      assertTrue(parallelBatches(server) > 0);
      assertEquals(10 * PIPELINE, client.info("keyspace_misses"));
      assertEquals(10 * PIPELINE, client.info("total_error_replies"));
      assertTrue(client.call("INFO commandstats").contains("cmdstat_get:calls=" + 10 * PIPELINE + ","));
    }
  }

  @Test
  void moreScriptsThanEachStateKeepsRunOnOneThread() throws IOException {
    try (TestServer server = serve(newStore(), LANES); RawClient client = server.client()) {
      var digests = new ArrayList<String>();
      for (int i = 0; i < 100; i++) {
        digests
            .add(client.call("SCRIPT LOAD \"return " + i + " --" + "x".repeat(16 << 10) + "\"").split("\r\n", -1)[1]);
      }
      for (int round = 0; round < 5; round++)
        client.pipeline(PIPELINE, i -> "EVALSHA " + digests.get(i % 50) + " 1 k" + i);
      long before = parallelBatches(server);
      assertTrue(before > 0);
      assertEquals(":99\r\n",
          client.pipeline(PIPELINE, i -> "EVALSHA " + digests.get(99 - i % 2) + " 1 k" + i).getFirst());
      assertEquals(before, parallelBatches(server));
    }
  }

  @Test
  void theWrapperOfAStoreSeesAllWritesOfItsCommits() throws IOException {
    Map<Reader, Integer> puts = new ConcurrentHashMap<>();
    var committed = new AtomicLong();
    var store = new InterceptedStore(newStore(), (target, method, family, key) -> {
      if (method.equals("put") && ColumnFamily.REDIS.equals(family)) puts.merge(target, 1, Integer::sum);
      if (method.startsWith("commit")) committed.addAndGet(puts.getOrDefault(target, 0));
    });
    try (TestServer server = serve(store, LANES); RawClient client = server.client()) {
      for (int round = 0; round < 5; round++) client.pipeline(PIPELINE, i -> "INCR k" + i);
      assertEquals(5 * PIPELINE, committed.get());
    }
  }

  @Test
  void aBlockedClientGetsItsItemBeforeLaterCommandsOfTheBatch() throws IOException {
    try (TestServer server = serve(newStore(), LANES);
        RawClient client = server.client();
        RawClient blocked = server.client()) {
      blocked.send("BLPOP queue 0\r\n");
      Await.until("it is blocked", () -> client.info("blocked_clients") == 1);
      Await.until("other keys run in lanes",
          () -> !client.pipeline(PIPELINE, i -> "INCR k" + i).isEmpty() && parallelBatches(server) > 2);
      List<String> replies = client.pipeline(PIPELINE,
          i -> i == 5 ? "RPUSH queue a" : i == 9 ? "LPOP queue" : "INCR k" + i);
      assertEquals("$-1\r\n", replies.get(9));
      assertEquals("*2\r\n$5\r\nqueue\r\n$1\r\na\r\n", blocked.reply());
    }
  }

  @Test
  void aReplicaAndATrackingClientFollowConcurrentClients() throws Exception {
    try (TestServer server = serve(newStore(), LANES);
        TestServer replica = serve(newStore(), 1);
        RawClient client = server.client();
        RawClient follower = replica.client();
        RawClient tracking = server.client();
        var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      follower.call("REPLICAOF 127.0.0.1 " + ((InetSocketAddress) server.address()).getPort());
      Await.until("it follows", () -> follower.call("INFO replication").contains("master_link_status:up"));
      tracking.call("HELLO 3");
      tracking.call("CLIENT TRACKING ON BCAST PREFIX once");
      var forms = new ArrayList<>(FITTING);
      forms.addAll(List.of("PEXPIRE k@ 2", "PEXPIRE l@ 5"));
      var clients = new ArrayList<Future<?>>();
      for (int seed = 0; seed < 4; seed++) {
        var random = new Random(seed);
        String once = "SELECT 0;INCR once" + seed + ":";
        clients.add(threads.submit(() -> {
          try (RawClient own = server.client()) {
            for (int round = 0; round < 20; round++) {
              var commands = new ArrayList<>(Stream.generate(() -> command(forms, random)).limit(100).toList());
              commands.add(random.nextInt(100), once + round);
              converse(own, commands);
            }
          }
          return true;
        }));
      }
      for (Future<?> each : clients) each.get();
      assertTrue(parallelBatches(server) >= 3, () -> parallelBatches(server) + " batches have run in lanes");
      Await.until("the replica is equal", () -> client.call("DEBUG DIGEST").equals(follower.call("DEBUG DIGEST")));
      var invalidated = new HashSet<String>();
      while (invalidated.size() < 4 * 20) {
        tracking.reply().lines().filter(line -> line.startsWith("once")).forEach(invalidated::add);
      }
    }
  }
}
