package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.ColumnFamily;
import nokv.api.Snapshot;
import nokv.protocol.resp.TestServer;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.testkit.Await;
import nokv.testkit.ManualClock;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a request that only reads waits for no commit, and still sees one state. Method: a store in which the test
 * holds a commit, or writes between two reads.
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class ReadsBesideWritesTest {
  private static final String BOTH = "return {redis.call('get', 'a'), redis.call('get', 'b')}";
  private static final List<String> DATA = List.of("MSET a 1 b 1", "XADD x 1-1 f 1", "PFADD p a b",
      "FUNCTION LOAD \"#!lua name=l\\nredis.register_function{function_name='f', flags={'no-writes'}, "
          + "callback=function() " + BOTH + " end}\"");
  private static final List<String> READS_OF_BOTH = List.of("MULTI;GET a;GET b;EXEC", "EVAL_RO \"" + BOTH + "\" 0",
      "FCALL_RO f 0", "EVAL \"#!lua flags=no-writes\\n" + BOTH + "\" 0");
  private static final List<String> OTHER_READS = List.of("PFCOUNT p absent", "XREAD BLOCK 0 STREAMS x 0",
      "MULTI;DBSIZE;SELECT 0;KEYS a;EXEC", "MULTI;EVAL_RO \"" + BOTH + "\" 0;EXEC");

  private final TestServer direct = TestServer.inMemory();
  private final CompletableFuture<Boolean> released = new CompletableFuture<>();
  private final AtomicInteger abandonedSnapshots = new AtomicInteger();
  private volatile boolean snapshotsMiss;
  private volatile InterceptedStore.Interceptor interceptor = (target, method, family, key) -> {};

  @AfterEach
  void close() {
    released.complete(true);
    direct.close();
  }

  /** Also shows the reads of snapshots. */
  private final class WithSnapshots extends InterceptedStore {
    WithSnapshots() {
      super(direct.store(), (target, method, family, key) -> interceptor.before(target, method, family, key));
    }

    @Override
    public Snapshot snapshot() {
      // As at a follower, which asks the primary for each.
      if (snapshotsMiss && MemoryOnly.isActive()) {
        abandonedSnapshots.incrementAndGet();
        throw new RerunException(RerunException.Reason.REMOTE_MISS);
      }
      return new InterceptedSnapshot(inner.snapshot());
    }

    private final class InterceptedSnapshot extends Reads<Snapshot> implements Snapshot {
      InterceptedSnapshot(Snapshot taken) {
        super(taken);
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
  }

  private TestServer serve(boolean shared) throws IOException {
    var store = new WithSnapshots();
    TestServer server = shared ? TestServer.gateway(store, "io_threads", "1") : TestServer.on(store, "io_threads", "1");
    try (RawClient client = server.client()) {
      for (String write : DATA) assertFalse(client.call(write).startsWith("-"), write);
    }
    return server;
  }

  private static String lastReply(RawClient client, String commands) throws IOException {
    String last = "";
    for (String each : commands.split(";", -1)) last = client.call(each);
    return last;
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void readsAnswerWhileACommitHoldsAllWriters(boolean shared) throws IOException {
    try (TestServer server = serve(shared); RawClient reader = server.client(); RawClient writer = server.client()) {
      var reads = new ArrayList<>(READS_OF_BOTH);
      reads.addAll(OTHER_READS);
      // A gateway runs scripts in batches.
      if (shared) reads.removeIf(read -> read.contains("EVAL") || read.contains("FCALL"));
      var expected = new ArrayList<String>();
      for (String read : reads) expected.add(lastReply(reader, read));
      assertTrue(expected.stream().noneMatch(reply -> reply.contains("ERR")), expected::toString);
      lastReply(writer, "SELECT 3;SET c 1");
      var held = new CompletableFuture<Boolean>();
      interceptor = (target, method, family, key) -> {
        if (method.startsWith("write") && held.complete(true)) released.join();
      };
      writer.send("FLUSHDB\r\n");
      held.join();
      for (int i = 0; i < reads.size(); i++) assertEquals(expected.get(i), lastReply(reader, reads.get(i)));
      released.complete(true);
      assertEquals("+OK\r\n", writer.reply());
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theCommandsOfARequestSeeOneStateAlsoAfterAMiss(boolean shared) throws IOException {
    try (TestServer server = serve(shared); RawClient reader = server.client(); RawClient writer = direct.client()) {
      for (String read : READS_OF_BOTH) {
        lastReply(reader, read);
        var reads = new AtomicInteger();
        interceptor = (target, method, family, key) -> {
          if (!ColumnFamily.REDIS.equals(family) || !Set.of("get", "getEntry").contains(method)) return;
          try {
            // On a slow machine, the garbage collector reads too.
            synchronized (writer) {
              lastReply(writer, "MULTI;INCR a;INCR b;EXEC");
            }
          } catch (IOException e) {
            throw new AssertionError(e);
          }
          if (reads.incrementAndGet() == 2 && MemoryOnly.isActive()) {
            throw RerunException.miss(CompletableFuture.completedFuture(true));
          }
        };
        String[] lines = lastReply(reader, read).split("\r\n", -1);
        assertEquals("*2", lines[0], read);
        assertEquals(lines[2], lines[4], read);
        assertTrue(reads.get() >= 2, read);
      }
    }
  }

  @Test
  void aScriptWaitsForItsSnapshotOnce() throws IOException {
    try (TestServer server = serve(false); RawClient reader = server.client()) {
      snapshotsMiss = true;
      assertEquals(":1\r\n", reader.call("EVAL_RO \"return 1\" 0"));
      assertTrue(abandonedSnapshots.get() <= 1, "only an event loop gives one up");
    }
  }

  @Test
  void aScriptThatWaitsForACommitHoldsNoOtherScript() throws IOException {
    // The time stands still: a script whose repetitions take long, as on a busy machine, keeps the Lua state.
    var time = new ManualClock();
    try (TestServer server = TestServer.withTime(new WithSnapshots(), time, time);
        RawClient reader = server.client();
        RawClient other = server.client()) {
      var waits = new AtomicInteger();
      var held = new CompletableFuture<Boolean>();
      interceptor = (target, method, family, key) -> {
        if (key.length == 0 || key[0] != 'w' || released.isDone()) return;
        CompletableFuture<Boolean> wait = waits.incrementAndGet() < 70
            ? CompletableFuture.completedFuture(true)
            : released;
        if (!wait.isDone()) held.complete(true);
        if (MemoryOnly.isActive()) throw new RerunException(RerunException.Reason.PENDING_COMMIT, wait);
        held.complete(true);
        released.join();
      };
      reader.send("EVAL_RO \"return redis.call('get', 'w')\" 0\r\n");
      held.join();
      assertEquals(":1\r\n", other.call("EVAL_RO \"return 1\" 0"));
      released.complete(true);
      assertEquals("$-1\r\n", reader.reply());
    }
  }

  @Test
  void aWriteAfterTheSnapshotReachesATrackingClient() throws IOException {
    try (TestServer server = serve(false); RawClient reader = server.client(); RawClient writer = server.client()) {
      lastReply(reader, "HELLO 3;CLIENT TRACKING ON");
      var held = new CompletableFuture<Boolean>();
      interceptor = (target, method, family, key) -> {
        if (method.equals("scan") && held.complete(true)) released.join();
      };
      reader.send("MULTI\r\nKEYS nothing\r\nGET b\r\nEXEC\r\n");
      held.join();
      writer.call("SET b 2");
      released.complete(true);
      var replies = new ArrayList<String>();
      for (int i = 0; i < 5; i++) replies.add(reader.reply());
      assertTrue(replies.stream().anyMatch(reply -> reply.contains("invalidate")), replies::toString);
    }
  }

  @Test
  void aReadOnlyScriptThatReadsNothingTracksNoKey() throws IOException {
    try (TestServer server = serve(false); RawClient reader = server.client(); RawClient writer = server.client()) {
      lastReply(reader,
          "HELLO 3;CLIENT TRACKING ON;EVAL_RO \"return 1\" 1 a;EVAL_RO \"return redis.call('get', 'b')\" 1 b");
      lastReply(writer, "SET a 2;SET b 2");
      assertEquals(">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nb\r\n", reader.reply());
    }
  }

  @Test
  void aBlockingReadGetsTheEntriesThatCameBeforeItBlocked() throws IOException {
    try (TestServer server = serve(false); RawClient reader = server.client(); RawClient writer = direct.client()) {
      var added = new CompletableFuture<Boolean>();
      interceptor = (target, method, family, key) -> {
        try {
          if (method.equals("begin") && added.complete(true)) writer.call("XADD x 2-2 f 1");
        } catch (IOException e) {
          throw new AssertionError(e);
        }
      };
      assertTrue(reader.call("XREAD BLOCK 0 STREAMS x absent $ 0").contains("2-2"));
    }
  }

  @Test
  void aLongReadOnlyScriptHoldsNoEventLoop() throws IOException {
    String count = "EVAL \"return redis.call('incr', 'n')\" 0";
    try (TestServer server = serve(false);
        RawClient reader = server.client();
        RawClient writer = server.client();
        RawClient other = server.client()) {
      writer.pipeline(200, i -> count);
      var held = new CompletableFuture<Boolean>();
      interceptor = (target, method, family, key) -> {
        if (method.equals("scan") && held.complete(true)) released.join();
      };
      reader.send("EVAL_RO \"return #redis.call('keys', 'a')\" 0\r\n");
      held.join();
      long received = other.info("total_commands_processed");
      writer.send(count + "\r\n");
      var polls = new AtomicInteger();
      Await.until("the script has arrived",
          () -> other.info("total_commands_processed") > received + polls.incrementAndGet());
      assertEquals("$1\r\n1\r\n", other.call("GET a"));
      released.complete(true);
      assertEquals(":1\r\n", reader.reply());
      assertEquals(":201\r\n", writer.reply());
    }
  }
}
