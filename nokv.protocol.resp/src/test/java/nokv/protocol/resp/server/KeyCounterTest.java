package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.api.TransactionOptions;
import nokv.protocol.resp.ManualTime;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.runtime.feed.ChangeSource;
import nokv.spi.Clock;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: DBSIZE is exact, reads only what has changed, and holds no other client. Method: compare it with KEYS after
 * all kinds of changes, on a store that counts, and can hold up, the records that a count reads.
 */
@Tag("extended")
final class KeyCounterTest {
  private final ManualTime time = new ManualTime();
  private final AtomicLong records = new AtomicLong();
  private final Map<Integer, Object> openSnapshots = new ConcurrentHashMap<>();
  private volatile CompletableFuture<Boolean> released = CompletableFuture.completedFuture(true);
  private final KvStore store = new ForwardingKvStore(time.store()) {
    @Override
    public <T> Optional<T> unwrap(Class<T> type) {
      return super.unwrap(type).map(found -> type == ChangeSource.class ? observed(found, type) : found);
    }
  };

  @AfterEach
  void stop() {
    released.complete(true);
    time.close();
  }

  private <T> T observed(T target, Class<T> type) {
    Class<?>[] types = {type};
    return type.cast(Proxy.newProxyInstance(getClass().getClassLoader(), types, (proxy, method, args) -> {
      if (method.getName().equals("changesSince")) args[0] = openSnapshots.get(System.identityHashCode(args[0]));
      if (method.getName().equals("close")) openSnapshots.remove(System.identityHashCode(proxy));
      if (method.getName().equals("next") && records.incrementAndGet() > 0) released.join();
      try {
        Object result = method.invoke(target, args);
        if (result instanceof Cursor cursor) return observed(cursor, Cursor.class);
        if (!(result instanceof Snapshot snapshot)) return result;
        Snapshot shown = observed(snapshot, Snapshot.class);
        openSnapshots.put(System.identityHashCode(shown), snapshot);
        return shown;
      } catch (InvocationTargetException e) {
        throw e.getCause();
      }
    }));
  }

  private static String scanned(RawClient client) throws IOException {
    String keys = client.call("KEYS *");
    return ":" + keys.substring(1, keys.indexOf('\n') + 1);
  }

  private static String change(Random random) {
    String key = "key:" + random.nextInt(4000);
    return switch (random.nextInt(9)) {
      case 0, 1 -> "DEL " + key;
      case 2 -> "SET " + key + " v PX " + (1 + random.nextInt(5000));
      case 3 -> "PEXPIRE " + key + " " + (1 + random.nextInt(5000));
      case 4 -> "PERSIST " + key;
      case 5 -> "MOVE " + key + " 1";
      case 6 -> "HSETEX h" + key + " PX " + (1 + random.nextInt(5000)) + " FIELDS 1 f " + "v".repeat(5000);
      default -> "SET " + key + " v";
    };
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theCountEqualsAScanWhoeverWritesAndWhateverExpires(boolean shared) throws IOException {
    var random = new Random(1);
    try (var counting = shared ? time.serveGateway(time.store()) : time.serve();
        var other = shared ? time.serveGateway(time.store()) : null;
        var client = counting.client();
        var writer = (other == null ? counting : other).client()) {
      writer.call("DEBUG POPULATE 3000");
      for (int round = 0; round < 40; round++) {
        writer.pipeline(round % 10 == 9 ? 3000 : random.nextInt(30), _ -> change(random));
        if (round == 20) writer.call("SWAPDB 0 1");
        if (round == 30) writer.call("FLUSHALL");
        time.pass(Duration.ofMillis(random.nextInt(1000)));
        String read = List.of("DBSIZE", "EVAL_RO \"return redis.call('DBSIZE')\" 0").get(round % 2);
        assertEquals(scanned(client), client.call(read), "round " + round);
        client.call("MULTI");
        client.pipeline(5, _ -> change(random));
        client.call("DBSIZE");
        String replies = client.call("EXEC");
        assertTrue(replies.endsWith(scanned(client)), "round " + round);
      }
    }
  }

  @Test
  void onlyWhatWasWrittenOrHasExpiredIsCountedAgain() throws IOException {
    try (var served = time.serve(store); var client = served.client()) {
      client.call("DEBUG POPULATE 20000");
      client.call("SET key:5x v PX 1000");
      assertEquals(":20001\r\n", client.call("DBSIZE"));
      records.set(0);
      assertEquals(":20001\r\n", client.call("DBSIZE"));
      assertEquals(0, records.get());
      client.call("DEL key:1 key:9999");
      client.call("SET z 1");
      time.pass(Duration.ofSeconds(2));
      assertEquals(":19999\r\n", client.call("DBSIZE"));
      assertTrue(records.get() < 1000, records + " records");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {
      "DBSIZE", "EVAL \"redis.call('SET', 'key:1', 1) return redis.call('DBSIZE')\" 0",
      "EVAL_RO \"return redis.call('DBSIZE')\" 0"})
  void otherClientsWriteAndRunScriptsDuringALongCount(String command) throws Exception {
    try (var served = time.serve(store); var client = served.client(); var other = served.client()) {
      client.call("DEBUG POPULATE 5000");
      released = new CompletableFuture<>();
      client.send(command + "\r\n");
      Await.until("the count has begun", () -> records.get() > 0);
      assertEquals("+OK\r\n", other.call("SET key:2 1"));
      assertEquals("+OK\r\n", other.call("EVAL \"return redis.call('SET', 'key:3', 1)\" 0"));
      released.complete(true);
      assertEquals(":5000\r\n", client.reply());
    }
  }

  @Test
  void aTransactionThatHasCountedConflictsWithANewKeyAnywhere() throws IOException {
    try (var served = time.serve(); var client = served.client()) {
      client.call("DEBUG POPULATE 5000");
      var keys = new Keyspace(time.store(), Clock.SYSTEM);
      try (var transaction = time.store().begin(TransactionOptions.SERIALIZABLE)) {
        keys.useTransaction(transaction);
        client.call("SET z 1");
        assertEquals(":5001\r\n", client.call("DBSIZE"));
        assertEquals(5000, ((RespFrontend) served.frontend()).components().context().counter().size(keys));
      }
      try (var transaction = time.store().begin(TransactionOptions.SERIALIZABLE)) {
        keys.useTransaction(transaction);
        assertEquals(5001, ((RespFrontend) served.frontend()).components().context().counter().size(keys));
        keys.put(new byte[] {'a'}, Metadata.string(0), 0);
        client.call("SET key:3x 1");
        assertThrows(ConflictException.class, transaction::commit);
      }
    }
  }

  @Test
  void noSnapshotStaysOpenForASmallOrFlushedDatabase() throws IOException {
    try (var served = time.serve(store); var client = served.client()) {
      client.call("DEBUG POPULATE 100");
      assertEquals(":100\r\n", client.call("DBSIZE"));
      assertEquals(0, openSnapshots.size());
      client.call("DEBUG POPULATE 5000");
      client.pipeline(3, _ -> "DBSIZE");
      assertEquals(1, openSnapshots.size());
      client.call("FLUSHDB");
      assertEquals(":0\r\n", client.call("DBSIZE"));
      assertEquals(0, openSnapshots.size());
    }
  }
}
