package nokv.protocol.resp.replication.replica;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.Counter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.replication.RedisReplication;
import nokv.protocol.resp.replication.primary.TestReplica;
import nokv.protocol.resp.server.garbage.GarbageCollector;
import nokv.spi.Environment;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: what a Redis has executed is applied, however far it exceeds a transaction, and no key is ever half changed.
 */
@Tag("extended")
final class LargeCommandsTest {
  private static final byte[] EMPTY_SNAPSHOT = "REDIS0010\u00ff\0\0\0\0\0\0\0\0".getBytes(StandardCharsets.ISO_8859_1);
  private static final int ELEMENTS = 600;
  /** Makes a collection take several steps. */
  private static final String PADDING = "x".repeat(8_000);

  private static final int BATCHES_PER_STEP = 100;

  @TempDir
  Path folder;

  private static KvStore smallStore() {
    return NoKV.options().vfs("mem").set("engine.sync", "none").set("txn.max_transaction_size", "16KiB").open();
  }

  private static String many(String start, IntFunction<String> element) {
    return start + IntStream.range(0, ELEMENTS).mapToObj(i -> " " + element.apply(i)).collect(Collectors.joining());
  }

  /** Each exceeds the limit, but for those that prepare the next. */
  private static List<String> commands() {
    var commands = new ArrayList<>(List.of(many("ZADD z", i -> i + " m" + i), "RENAME z rank",
        "ZUNIONSTORE u 2 rank rank", "ZINTERSTORE u 2 u rank", "ZDIFFSTORE d 1 u", "ZRANGESTORE r u 0 -1",
        "ZREMRANGEBYSCORE rank 5 590", "ZREMRANGEBYRANK u 1 400", "ZPOPMIN d 600", "ZPOPMAX r 300",
        many("SADD s", i -> "m" + i), "SUNIONSTORE s2 s", "SINTERSTORE s3 s s2", "SDIFFSTORE s2 s3",
        many("SREM s3", i -> "m" + 2 * i), "SORT s ALPHA STORE sorted", "MOVE s 1",
        many("HSET h", i -> "f" + i + " v"), many("HPEXPIREAT h 4102444800000 FIELDS 600", i -> "f" + i),
        "PEXPIREAT h 4102444900000", "COPY h h DB 1", many("HDEL h", i -> "f" + 2 * i), "RENAMENX h h2",
        many("RPUSH l", i -> "i" + i % 2), many("LPUSH l", i -> "j" + i), "LINSERT l BEFORE i0 middle", "LREM l 0 i1",
        "LTRIM l 300 -1", "LPOP l 300", "SET string " + "v".repeat(100_000), "RENAME string text",
        "APPEND text " + "w".repeat(100_000), "SETRANGE text 50 " + "y".repeat(50_000), "BITOP NOT bits text",
        many("MSET", i -> "k" + i + " " + i), "SWAPDB 0 1", "SWAPDB 1 0", many("DEL", i -> "k" + 2 * i)));
    for (int i = 1; i <= ELEMENTS; i++) commands.add("XADD x " + i + "-1 f v");
    commands.addAll(List.of("XGROUP CREATE x g 0", "XREADGROUP GROUP g c STREAMS x >", "COPY x y",
        many("XACK y g", i -> 2 * i + "-1"), "XGROUP DELCONSUMER x g c", "XTRIM x MAXLEN 5", "XGROUP DESTROY y g",
        "MULTI", "COPY y y2", "SELECT 1", "FLUSHDB", "SELECT 0", "INCR count", "COPY s2 s4", "EXEC"));
    return commands;
  }

  /** The digest covers values, but neither sizes and ranks nor expiry times and consumer groups. */
  private static List<String> state(RawClient client) throws IOException {
    List<String> reads = List.of("DEBUG DIGEST", "ZCARD rank", "ZRANK u m500", "ZRANGE r 250 251", "SCARD s3", "LLEN l",
        "HLEN h2", "PEXPIRETIME h2", "HPEXPIRETIME h2 FIELDS 1 f1", "XLEN x", "XPENDING x g", "XPENDING y2 g");
    return client.pipeline(reads.size(), reads::get);
  }

  private static void execute(RawClient client, String command) throws IOException {
    String reply = client.call(command);
    assertFalse(reply.startsWith("-"), reply);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aFollowerAppliesEveryCommandWithoutANewSnapshot(boolean gateway) throws Exception {
    try (var primary = new MockPrimary(EMPTY_SNAPSHOT);
        var reference = TestServer.inMemory();
        var expected = reference.client();
        var served = gateway ? TestServer.gateway(smallStore()) : TestServer.on(smallStore());
        var client = served.client()) {
      client.call("REPLICAOF 127.0.0.1 " + primary.port());
      Await.until("the link is up", () -> client.call("INFO replication").contains("master_link_status:up"));
      for (String command : commands()) {
        execute(expected, command);
        primary.execute(command);
      }
      Await.until("the last command is applied", () -> {
        String info = client.call("INFO replication");
        assertTrue(info.contains("master_link_status:up"), info);
        return client.call("EXISTS s4").equals(":1\r\n");
      });
      assertEquals(state(expected), state(client));
    }
  }

  private void load(TestServer served, List<String> commands) throws IOException {
    Path file = Files.writeString(folder.resolve("appendonly.aof"),
        commands.stream().map(MockPrimary::encode).collect(Collectors.joining()), StandardCharsets.ISO_8859_1);
    var run = new FileImport(RedisReplication.of(served.frontend()).context(),
        new KeySelection(null, Set.of(), KeySelection.Existing.REPLACE), false, bytes -> {});
    run.run(List.of(file));
    assertEquals(Map.of(), run.report().leftOut());
  }

  @Test
  void anImportAppliesEveryCommand() throws IOException {
    try (var reference = TestServer.inMemory();
        var expected = reference.client();
        var served = TestServer.on(smallStore());
        var client = served.client()) {
      for (String command : commands()) execute(expected, command);
      load(served, commands());
      assertEquals(state(expected), state(client));
    }
  }

  /** Returns a store that runs an action after each step. */
  private static KvStore observingSteps(KvStore store, AtomicReference<Runnable> action) {
    return new ForwardingKvStore(store) {
      private int batches;

      @Override
      public long write(WriteBatch batch) {
        long version = inner.write(batch);
        if (batch.byteSize() > PADDING.length() && ++batches % BATCHES_PER_STEP == 0) action.get().run();
        return version;
      }
    };
  }

  /** Method: the store fails after each step in turn. In the last run, orphans are collected between the steps. */
  @ParameterizedTest
  @ValueSource(strings = {"RENAME list other", "SORT list ALPHA STORE list", "SWAPDB 0 1"})
  void anInterruptedCommandOnOneKeyHasNoEffect(String command) throws IOException {
    var action = new AtomicReference<Runnable>(() -> {});
    String half = many("RPUSH list", i -> i + (i % 2 == 0 ? PADDING : ""));
    List<String> data = List.of(half, "RPUSH list gone", half);
    KvStore unobserved = smallStore();
    try (var reference = TestServer.inMemory();
        var expected = reference.client();
        var served = TestServer.on(observingSteps(unobserved, action));
        var client = served.client()) {
      load(reference, data);
      load(served, data);
      for (int last = 1; last <= 2; last++) {
        var left = new AtomicInteger(last);
        action.set(() -> {
          if (left.decrementAndGet() == 0) throw new UnavailableException("broken");
        });
        assertThrows(UnavailableException.class, () -> load(served, List.of(command)));
        assertEquals(state(expected), state(client));
      }
      action.set(() -> {
        var counter = new Counter();
        Environment environment = served.threads().environment();
        new GarbageCollector(unobserved, environment, () -> new Keyspace(unobserved, environment.clock()),
            Runnable::run, counter, counter)
            .step();
      });
      load(served, List.of(command));
      execute(expected, command);
      assertEquals(state(expected), state(client));
    }
  }

  /** The writes of the last commit alone do not describe the key. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void replicasOfThisServerStartAgainWithACopy(boolean gateway) throws IOException {
    try (var served = gateway ? TestServer.gateway(smallStore()) : TestServer.on(smallStore());
        var client = served.client();
        var replica = new TestReplica(served)) {
      replica.synchronize();
      load(served, List.of(many("SADD s", i -> "m" + i)));
      Await.until("the replica is disconnected", () -> client.info("connected_slaves") == 0);
    }
  }
}
