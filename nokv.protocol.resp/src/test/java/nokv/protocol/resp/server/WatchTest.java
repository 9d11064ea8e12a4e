package nokv.protocol.resp.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.WriteBatch;
import nokv.protocol.resp.ManualTime;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Goal: watched transactions share commits, and EXEC still notices every change. Method: the test holds the commit of a
 * SET, so that it decides which requests form the next batch.
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class WatchTest {
  private static final String ABORTED = "*-1";
  private static final String EXECUTED = "*1 :1";
  private static final String TRANSACTION = "MULTI;INCR done;EXEC";

  private final ManualTime time = new ManualTime();
  private final KvStore store = time.store();
  private final CompletableFuture<Boolean> held = new CompletableFuture<>();
  private final CompletableFuture<Boolean> released = new CompletableFuture<>();
  private volatile boolean holds;
  private final TestServer server = time.serve(new ForwardingKvStore(store) {
    @Override
    public CompletionStage<Long> writeAsync(WriteBatch batch) {
      if (!holds) return inner.writeAsync(batch);
      held.complete(true);
      return released.thenCompose(_ -> inner.writeAsync(batch));
    }
  });
  private final List<RawClient> clients = new ArrayList<>();

  @AfterEach
  void close() throws IOException {
    released.complete(true);
    for (RawClient client : clients) client.close();
    server.close();
    time.close();
  }

  @ParameterizedTest
  @CsvSource({"GET k", "SET k old"})
  void anExecWithoutMultiKeepsTheWatches(String before) throws IOException {
    try (var watcher = server.client(); var other = server.client()) {
      other.call(before);
      watcher.call("WATCH k");
      assertEquals("-ERR EXEC without MULTI\r\n", watcher.call("EXEC"));
      other.call("SET k theirs");
      watcher.call("MULTI");
      watcher.call("SET k mine");
      assertEquals(ABORTED, watcher.call("EXEC").strip());
    }
  }

  private RawClient client() throws IOException {
    clients.add(server.client());
    return clients.getLast();
  }

  private static void send(RawClient client, String commands) throws IOException {
    client.send(commands.replace(";", "\r\n") + "\r\n");
  }

  private static String lastReply(RawClient client, String commands) throws IOException {
    String last = "";
    for (int i = 0; i < commands.split(";", -1).length; i++) last = client.reply();
    return last.replace("\r\n", " ").strip();
  }

  private static String call(RawClient client, String commands) throws IOException {
    send(client, commands);
    return lastReply(client, commands);
  }

  private RawClient hold(String write) throws IOException {
    holds = true;
    RawClient writer = client();
    send(writer, write);
    held.join();
    return writer;
  }

  /** Sends requests that wait behind the held commit and behind those of the last call. */
  private void enqueue(RawClient client, String commands) throws IOException, InterruptedException {
    var writes = ((RespFrontend) server.frontend()).components().writes();
    int before = writes.waiting();
    send(client, commands);
    Await.until("the requests wait", () -> writes.waiting() > before);
  }

  @Test
  void transactionsShareACommitAndOneThatFailsDisturbsNoOther() throws Exception {
    var watchers = new ArrayList<RawClient>();
    for (int i = 0; i < 8; i++) {
      watchers.add(client());
      call(watchers.getLast(), "SET k" + i + " 0;WATCH k" + i + " absent" + i);
    }
    hold("SET k3 changed");
    for (int i = 0; i < 8; i++) enqueue(watchers.get(i), "MULTI;SET k" + i + " 1;INCR shared;EXEC");
    released.complete(true);
    var versions = new HashSet<Long>();
    for (int i = 0; i < 8; i++) {
      assertEquals(i == 3 ? ABORTED : "*2 +OK :" + (i < 3 ? i + 1 : i), lastReply(watchers.get(i), ";;;"));
      byte[] key = RedisKey.metadata(("k" + i).getBytes(UTF_8), 0);
      if (i != 3) versions.add(store.getEntry(ColumnFamily.REDIS, key).version());
    }
    assertEquals(1, versions.size());
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      SET k 1   | INCR k                              | true
      SET k 1   | SET k 1                             | true
      SET k 1   | DEL k                               | true
      SET k 1   | EXPIRE k 100                        | true
      SADD k a  | SADD k b                            | true
      PING      | INCR k                              | true
      PING      | INCR k;DEL k                        | true
      PING      | RPUSH k a;LPOP k                    | true
      PING      | INCR j;RENAME j k;RENAME k j        | true
      PING      | EVAL "redis.call('set','k',1)" 0    | true
      PING      | DEL k;INCR j                        | false
      SADD k a  | SADD k a;INCR j                     | false
      SET k 1   | SELECT 1;INCR k                     | false
      """)
  void execSeesAnEarlierWriteOfItsBatch(String before, String write, boolean changes) throws Exception {
    RawClient watcher = client();
    call(watcher, before + ";WATCH k");
    hold("SET other 1");
    enqueue(client(), write);
    enqueue(watcher, TRANSACTION);
    released.complete(true);
    assertEquals(changes ? ABORTED : EXECUTED, lastReply(watcher, TRANSACTION));
  }

  @Test
  void aLaterWriteOfTheBatchDoesNotAbortExec() throws Exception {
    RawClient watcher = client();
    call(watcher, "WATCH k");
    hold("SET other 1");
    enqueue(watcher, TRANSACTION);
    enqueue(client(), "INCR k");
    released.complete(true);
    assertEquals(EXECUTED, lastReply(watcher, TRANSACTION));
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      SET k 1;WATCH k             | false
      INCR k;WATCH k;GET k        | false
      INCR k;DEL k;WATCH k        | false
      WATCH j;INCR k;WATCH k      | false
      WATCH k;UNWATCH;INCR k      | false
      WATCH k;INCR k              | true
      WATCH k;INCR k;DEL k        | true
      INCR k;WATCH k;INCR k       | true
      WATCH k;INCR k;WATCH k      | true
      SET k 1;WATCH k;FLUSHALL    | true
      WATCH k;INCR k;FLUSHALL     | true
      WATCH k;FLUSHALL            | false
      """)
  void watchDividesTheWritesOfItsOwnPipeline(String commands, boolean changes) throws IOException {
    assertEquals(changes ? ABORTED : EXECUTED, call(client(), commands + ";" + TRANSACTION));
  }

  /** The creation was executed before any key was watched, and the expiry is no write. */
  @Test
  void watchWaitsForNoCommitAndStillNoticesIt() throws IOException {
    RawClient writer = hold("SET k 1 PX 1000");
    RawClient watcher = client();
    assertEquals("+OK", call(watcher, "WATCH k"));
    released.complete(true);
    assertEquals("+OK\r\n", writer.reply());
    time.pass(Duration.ofSeconds(5));
    assertEquals(":0", call(watcher, "EXISTS k"));
    assertEquals(ABORTED, call(watcher, TRANSACTION));
  }
}
