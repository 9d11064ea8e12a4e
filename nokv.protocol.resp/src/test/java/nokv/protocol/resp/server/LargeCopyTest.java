package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.DiskFullException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: RENAME, MOVE and COPY of a large collection stop no writer of another key, and still take effect at once. Method: the
 * collections exceed a transaction, and another client's commands are executed between two batches of the copy, which
 * waits for their replies. They run in scripts that declare no key, and so do not wait for the copy.
 */
@Tag("extended")
final class LargeCopyTest {
  private static final int SIZE = 4200;

  private final AtomicInteger batches = new AtomicInteger();
  private volatile Runnable meanwhile = () -> {};
  private TestServer server;
  private RawClient client;
  private RawClient other;

  @BeforeEach
  void start() throws IOException {
    KvStore store = new ForwardingKvStore(
        NoKV.options().vfs("mem").set("engine.sync", "none").set("txn.max_transaction_size", "300KiB").open()) {
      @Override
      public long write(WriteBatch batch) {
        if (batch.size() > 1000 && batches.incrementAndGet() == 2) meanwhile.run();
        return inner.write(batch);
      }
    };
    server = TestServer.on(store);
    client = server.client();
    other = server.client();
  }

  @AfterEach
  void stop() throws IOException {
    client.close();
    other.close();
    server.close();
  }

  private void fill(String command, String element) throws IOException {
    for (int from = 0; from < SIZE; from += 600) {
      client.call(command + IntStream.range(from, from + 600).mapToObj(i -> element.replace("#", "" + i))
          .collect(Collectors.joining(" ", " ", "")));
    }
  }

  /** Each of its items has a record. */
  private void fillList() throws IOException {
    fill("RPUSH a", "e#");
    server.ageValues();
  }

  /** Returns the list that gets the replies. */
  private List<String> duringTheCopy(String... commands) {
    var replies = new ArrayList<String>();
    batches.set(0);
    meanwhile = () -> {
      try {
        for (String command : commands) replies.add(other.call(undeclared(command)).strip());
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    };
    return replies;
  }

  /** Returns a script that runs commands, which semicolons divide. */
  private static String undeclared(String commands) {
    return Stream.of(commands.split(";")).map(each -> "r = redis.call('" + each.replace(" ", "','") + "')")
        .collect(Collectors.joining(" ", "EVAL \"local r ", " return r\" 0"));
  }

  private void collectOrphans() {
    while (((RespFrontend) server.frontend()).collector().step()) {}
  }

  @ParameterizedTest
  @ValueSource(strings = {"RPUSH a|e#", "SADD a|e#", "HSET a|f# #", "ZADD a|# e#"})
  void theValueArrivesWholeWithItsExpiry(String type) throws IOException {
    fill(type.substring(0, type.indexOf('|')), type.substring(type.indexOf('|') + 1));
    client.call("PEXPIREAT a 9999999999999");
    String digest = client.call("DEBUG DIGEST-VALUE a");
    client.send("SADD b old\r\nRENAME a b\r\nEXISTS a\r\nCOPY b c\r\nRENAMENX b c\r\nMOVE c 1\r\nSELECT 1\r\n");
    for (String reply : List.of(":1", "+OK", ":0", ":1", ":0", ":1", "+OK"))
      assertEquals(reply, client.reply().strip());
    collectOrphans();
    assertEquals(digest, client.call("DEBUG DIGEST-VALUE c"));
    assertEquals(":9999999999999\r\n", client.call("PEXPIRETIME c"));
    assertEquals(digest, other.call("DEBUG DIGEST-VALUE b"));
    assertEquals(":1\r\n", other.call("DBSIZE"));
  }

  @Test
  void writersGoOnAndTheirChangesOfTheSourceAreMovedToo() throws IOException {
    fill("ZADD a", "# e#");
    List<String> replies = duringTheCopy("SET k 1", "EXISTS b", "ZPOPMIN a 2", "ZADD a 99999 last", "SADD b old");
    assertEquals("+OK\r\n", client.call("RENAME a b"));
    assertEquals(List.of("+OK", ":0"), replies.subList(0, 2));
    assertEquals(":" + (SIZE - 1) + "\r\n", client.call("ZCARD b"));
    assertEquals(":" + (SIZE - 2) + "\r\n", client.call("ZRANK b last"));
    assertEquals("*1\r\n$2\r\ne2\r\n", client.call("ZRANGE b 0 0"));
  }

  @Test
  void aSourceThatIsReplacedOrDeletedMeanwhileCountsAsItIsThen() throws IOException {
    fillList();
    duringTheCopy("DEL a", "RPUSH a new");
    assertEquals("+OK\r\n", client.call("RENAME a b"));
    assertEquals("*1\r\n$3\r\nnew\r\n", client.call("LRANGE b 0 -1"));
    fillList();
    duringTheCopy("FLUSHALL");
    assertEquals("-ERR no such key\r\n", client.call("RENAME a b"));
    Await.until("the staged elements are deleted",
        () -> !server.store().entries(ColumnFamily.REDIS, KeyRange.ALL).iterator().hasNext());
  }

  @Test
  void neitherAFlushOfTheTargetNorTheCollectorLosesStagedElements() throws IOException {
    fill("SADD a", "e#");
    String digest = client.call("DEBUG DIGEST-VALUE a");
    duringTheCopy("SELECT 1;FLUSHDB");
    other.call("SELECT 1");
    assertEquals(":1\r\n", client.call("MOVE a 1"));
    assertEquals(digest, other.call("DEBUG DIGEST-VALUE a"));
    batches.set(0);
    meanwhile = this::collectOrphans;
    assertEquals(":1\r\n", other.call("MOVE a 0"));
    assertEquals(2, batches.get(), "batches of a single attempt");
    assertEquals(digest, client.call("DEBUG DIGEST-VALUE a"));
  }

  @Test
  void aCopyThatFailsChangesNothing() throws IOException {
    fillList();
    client.call("SET b old");
    String digest = client.call("DEBUG DIGEST");
    meanwhile = () -> {
      batches.set(0);
      throw new DiskFullException("no space");
    };
    assertTrue(client.call("RENAME a b").startsWith("-MISCONF"));
    assertTrue(client.call("RENAME a " + "k".repeat(KvStore.MAX_KEY_BYTES - 8)).startsWith("-ERR key is longer"));
    assertEquals(digest, client.call("DEBUG DIGEST"));
  }

  @Test
  void aGatewayLeavesTheCopyToItsTransaction() throws IOException {
    stop();
    server = TestServer.gateway(new ForwardingKvStore(NoKV.options().vfs("mem").open()) {
      @Override
      public long write(WriteBatch batch) {
        if (batch.size() > 1000) batches.incrementAndGet();
        return inner.write(batch);
      }
    });
    client = server.client();
    fill("SADD a", "e#");
    client.send("SET k 1\r\nRENAME a b\r\nSCARD b\r\n");
    for (String reply : List.of("+OK", "+OK", ":" + SIZE)) assertEquals(reply, client.reply().strip());
    assertEquals(0, batches.get());
  }

  @Test
  void aClientThatWaitsForTheTargetIsServed() throws IOException {
    fillList();
    other.send("BLPOP b 0\r\n");
    assertEquals("+OK\r\n", client.call("RENAME a b"));
    assertEquals("*2\r\n$1\r\nb\r\n$2\r\ne0\r\n", other.reply());
  }
}
