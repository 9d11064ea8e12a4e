package nokv.protocol.resp.replication.primary;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import nokv.api.ColumnFamily;
import nokv.api.NoKV;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("extended")
final class ReplicationTest {
  /**
   * Lower-case letters in braces stand for one of a few keys; {@code {V}} for a value, {@code {N}} for a small number,
   * {@code {M}} for one to many members, {@code {P}} for one to many members with numbers.
   */
  private static final List<String> COMMANDS = """
      SET {s} {V}
      SET {s} {V} PX 1000000
      SETRANGE {s} {N} {V}
      APPEND {s} {V}
      PERSIST {s}
      INCR {i}
      MSET {s} {V} {s} {V}
      SETBIT {b} {N}0000 1
      SETBIT {b} {N}00000 0
      SETRANGE {b} 40000 {V}
      BITOP XOR {b} {b} {s}
      LPUSH {l} {M}
      RPUSH {l} {M}
      LPOP {l} {N}
      RPOP {l}
      LINSERT {l} AFTER m{N} {V}
      LREM {l} 1 m{N}
      LTRIM {l} 2 {N}0
      LMOVE {l} {l} LEFT RIGHT
      SADD {t} {M}
      SREM {t} {M}
      SPOP {t} {N}
      SUNIONSTORE {t} {t} {t}
      HSET {h} {P}
      HDEL {h} {M}
      HSET {h} {N} {V}
      HPEXPIRE {h} 1000000 FIELDS 3 {N} m{N} m{N}0
      HPERSIST {h} FIELDS 2 {N} m{N}
      HSETEX {h} EX 1000 FIELDS 1 {N} {V}
      HGETEX {h} PERSIST FIELDS 1 {N}
      HINCRBY {h} m{N} 1
      ZADD {z} {Q}
      ZREM {z} {M}
      ZPOPMIN {z} {N}
      ZUNIONSTORE {z} 2 {z} {z}
      XADD {x} * f {V}
      XADD {x} MAXLEN {N} * f {V}
      XGROUP CREATE {x} g 0 MKSTREAM
      XREADGROUP GROUP g c COUNT {N} STREAMS {x} >
      XAUTOCLAIM {x} g d 0 0 COUNT {N}
      XTRIM {x} MAXLEN {N}
      EXPIRE {a} 1000
      DEL {a}
      RENAME {a} {a}
      COPY {a} {a} REPLACE
      MOVE {a} 1
      EVAL "local k,c = KEYS[1],redis.call c('DEL',k) c('SADD',k,1) c('DEL',k) c('RPUSH',k,2,3)" 1 {l}
      MULTI
      EXEC
      SELECT 0
      SELECT 1
      FLUSHDB
      """
      .lines().toList();
  private static final Pattern PLACE = Pattern.compile("\\{(.)}");
  private static final int ROUNDS = 60;

  private TestServer primary;

  @BeforeEach
  void start() {
    primary = TestServer.inMemory();
  }

  @AfterEach
  void stop() {
    primary.close();
  }

  @Test
  void largeCollectionsThatAreCopiedFollow() throws IOException {
    try (var client = primary.client()) {
      assertLargeCopiesFollow(primary, client);
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1L << 50, 1L << 62, Long.MAX_VALUE})
  void aReplicaGetsEveryWriteHoweverLargeTheBacklogMayBe(long bytes) throws IOException {
    try (var client = primary.client(); var replica = new TestReplica(primary)) {
      assertEquals("+OK\r\n", client.call("CONFIG SET repl-backlog-size " + bytes));
      replica.synchronize();
      for (int i = 0; i < 10; i++) {
        assertEquals("+OK\r\n", client.call("SET k " + i));
        while (!TestReplica.text(replica.command()).equals("SET k " + i)) assertEquals(0, i, "only SELECT comes first");
      }
    }
  }

  /** A replica stores an expiry with 2^62 added. A true expiry must not be taken for such a one. */
  @ParameterizedTest
  @ValueSource(strings = {"SET k v", "HSET k f v", "RPUSH k v", "ZADD k 1 v"})
  void aKeyWithAnExpiryJustAbove2To62StaysWhole(String write) throws IOException {
    try (var client = primary.client(); var replica = new TestReplica(primary)) {
      client.call(write);
      String value = client.call("DEBUG DIGEST-VALUE k");
      assertEquals(":1\r\n", client.call("PEXPIRE k " + Long.MAX_VALUE / 2));
      assertTrue(Long.parseLong(client.call("PTTL k").substring(1).strip()) > 1L << 61);
      replica.synchronize();
      assertEquals(":1\r\n", client.call("PERSIST k"));
      assertEquals(value, client.call("DEBUG DIGEST-VALUE k"));
    }
  }

  /** Method: the copy answers PFCOUNT after each change, and so caches an estimate, as a Redis replica does. */
  @ParameterizedTest
  @ValueSource(ints = {1000, 4000})
  void aReplicaDoesNotKeepTheEstimateOfAChangedHyperLogLog(int elements) throws IOException {
    try (var client = primary.client();
        var replica = new TestReplica(primary);
        var copy = TestServer.inMemory();
        var executor = copy.client()) {
      replica.synchronize();
      client.pipeline(elements / 4, i -> "PFADD p a" + i + " b" + i + " c" + i + " d" + i);
      for (int i = 0; i < 30; i++) {
        client.call("PFADD p new" + i);
        client.call("SET end 1");
        client.call("DEL end");
        for (String sent = ""; !sent.equals("DEL end");) {
          List<byte[]> command = replica.command();
          executor.command(command);
          executor.reply();
          sent = TestReplica.text(command);
        }
        // With two keys, the primary caches nothing.
        assertEquals(client.call("PFCOUNT p p"), executor.call("PFCOUNT p"));
      }
    }
  }

  /** The commit of such a copy has no elements, and the replica must not need a new file for it. */
  static void assertLargeCopiesFollow(TestServer server, RawClient client) throws IOException {
    try (var replica = new TestReplica(server); var copy = TestServer.inMemory(); var executor = copy.client()) {
      replica.synchronize();
      String large = "v".repeat(600_000);
      int number = 0;
      for (String write : List.of("RPUSH l " + large + " " + large, "SET m old", "RENAME l m", "COPY m n DB 2",
          "MOVE m 1", "XADD x 1-1 f " + large, "XADD x 2-1 f " + large, "XGROUP CREATE x g 0",
          "XREADGROUP GROUP g c COUNT 1 STREAMS x >", "RENAME x y")) {
        assertFalse(client.call(write).startsWith("-"));
        String end = "SET zend " + number++;
        client.call(end);
        for (boolean ended = false, open = false; !ended || open;) {
          List<byte[]> command = replica.command();
          executor.command(command);
          String reply = executor.reply();
          assertFalse(reply.startsWith("-") || reply.contains("\n-"), reply);
          String text = TestReplica.text(command);
          open = text.equals("MULTI") || open && !text.equals("EXEC");
          ended |= text.equals(end);
        }
        assertEquals(client.call("DEBUG DIGEST"), executor.call("DEBUG DIGEST"), end);
      }
    }
  }

  /** Returns a random command that writes. */
  static String step(Random random) {
    String command = COMMANDS.get(random.nextInt(COMMANDS.size()));
    return PLACE.matcher(command).replaceAll(place -> switch (place.group(1)) {
      case "V" -> (random.nextBoolean() ? "v" : "long").repeat(random.nextInt(1, 200));
      case "N" -> String.valueOf(random.nextInt(1, 10));
      case "M", "P", "Q" -> {
        var words = new ArrayList<String>();
        for (int n = random.nextInt(10) == 0 ? 300 : random.nextInt(1, 5); n > 0; n--) {
          if (place.group(1).equals("Q")) words.add(String.valueOf(random.nextInt(100) / 8.0));
          words.add("m" + random.nextInt(400));
          if (place.group(1).equals("P")) words.add(String.valueOf(random.nextInt()));
        }
        yield String.join(" ", words);
      }
      case "a" -> "silhbtzx".charAt(random.nextInt(8)) + String.valueOf(random.nextInt(4));
      default -> place.group(1) + random.nextInt(4);
    });
  }

  /**
   * Goal: whatever the commands, a server that executes the stream has the same data. Method: random commands of all
   * types in pipelines, while another client takes what it can get from the lists; another server executes the stream.
   * It must accept each command, and both must have the same digest.
   */
  @ParameterizedTest
  @Seeds({1, 2, 3})
  void aServerThatExecutesTheStreamHasTheSameData(long seed) throws IOException {
    var random = new Random(seed);
    try (var replica = new TestReplica(primary);
        var copy = TestServer.inMemory();
        var executor = copy.client();
        var client = primary.client();
        var blocked = primary.client()) {
      replica.synchronize();
      for (int round = 0; round < ROUNDS; round++) {
        blocked.send("BLPOP l0 l1 0.001\r\n");
        int count = random.nextInt(1, 20);
        var pipeline = new StringBuilder();
        for (int i = 0; i < count; i++) pipeline.append(step(random)).append("\r\n");
        client.send(pipeline.toString());
        for (int i = 0; i < count; i++) client.reply();
        blocked.reply();
      }
      client.call("DISCARD");
      client.call("PUBLISH end now");
      for (List<byte[]> command = replica.command(); !TestReplica.text(command).equals(
          "PUBLISH end now"); command = replica.command()) {
        executor.command(command);
        String reply = executor.reply();
        assertFalse(reply.startsWith("-") || reply.contains("\n-"),
            "seed " + seed + ": " + TestReplica.text(command) + " → " + reply);
      }
      assertEquals(client.call("DEBUG DIGEST"), executor.call("DEBUG DIGEST"), "seed " + seed);
    }
  }

  @Test
  void aChangedIdKeepsConnectedReplicasButEndsTheContinuationOfOthers() throws IOException {
    try (var client = primary.client(); var replica = new TestReplica(primary); var later = new TestReplica(primary)) {
      replica.synchronize();
      String position = replica.id + " " + (replica.offset + 1);
      assertEquals("+OK\r\n", client.call("DEBUG CHANGE-REPL-ID"));
      client.call("SET a 1");
      assertEquals("SELECT 0", TestReplica.text(replica.command()));
      assertEquals("SET a 1", TestReplica.text(replica.command()));
      String reply = later.call("PSYNC " + position);
      assertTrue(reply.startsWith("+FULLRESYNC") && !reply.contains(replica.id), reply);
    }
  }

  @Test
  void aReplicaContinuesWhereItWasInterrupted() throws IOException {
    String position;
    try (var client = primary.client(); var later = new TestReplica(primary)) {
      client.call("SET before 1");
      try (var replica = new TestReplica(primary)) {
        assertTrue(new String(replica.synchronize(), StandardCharsets.ISO_8859_1).contains("before"));
        client.call("SET a 1");
        assertEquals("SELECT 0", TestReplica.text(replica.command()));
        assertEquals("SET a 1", TestReplica.text(replica.command()));
        position = replica.id + " " + (replica.offset + 1);
      }
      client.call("INCR a");
      assertEquals("+CONTINUE", later.call("PSYNC " + position));
      assertEquals("SET a 2", TestReplica.text(later.command()));
      try (var stranger = new TestReplica(primary)) {
        assertTrue(stranger.call("PSYNC " + "0".repeat(40) + " 1").startsWith("+FULLRESYNC"), "another stream's ID");
      }
    }
  }

  /** Method: one key expires in each millisecond around the stop. */
  @Test
  void aReplicaDeletesTheKeysThatExpireDuringARestart(@TempDir Path directory) throws IOException {
    var undeleted = new HashSet<String>();
    String position;
    try (var first = TestServer.on(NoKV.open(directory));
        var client = first.client();
        var replica = new TestReplica(first)) {
      replica.synchronize();
      client.call("EVAL \"for i = 1, 500 do redis.call('SET', 'k' .. i, 1, 'PX', i) end\" 0");
      for (int i = 1; i <= 500; i++) undeleted.add("DEL k" + i);
      first.frontend().close();
      assertThrows(IOException.class, () -> {
        while (true) undeleted.remove(TestReplica.text(replica.command()));
      });
      position = replica.id + " " + (replica.offset + 1);
    }
    try (var next = TestServer.on(NoKV.open(directory)); var replica = new TestReplica(next)) {
      assertEquals("+CONTINUE", replica.call("PSYNC " + position));
      while (!undeleted.isEmpty()) undeleted.remove(TestReplica.text(replica.command()));
    }
  }

  @Test
  void aReplicaContinuesAfterARestartUnlessSomethingWasWrittenMeanwhile() throws IOException {
    String position;
    var received = new ArrayList<String>();
    try (var client = primary.client(); var replica = new TestReplica(primary)) {
      replica.synchronize();
      client.call("SET a 1 PX 300");
      primary.frontend().close();
      assertThrows(IOException.class, () -> {
        while (true) received.add(TestReplica.text(replica.command()));
      });
      position = replica.id + " " + (replica.offset + 1);
    }
    var store = primary.store();
    try (var first = TestServer.on(store, false); var client = first.client(); var replica = new TestReplica(first)) {
      assertEquals("+CONTINUE", replica.call("PSYNC " + position), position + " after " + received);
      while (!received.contains("DEL a")) received.add(TestReplica.text(replica.command()));
      client.call("SET b 1");
      while (!received.contains("SET b 1")) received.add(TestReplica.text(replica.command()));
      assertEquals(List.of("DEL a", "SET b 1"), received.stream().filter(each -> !each.startsWith("SELECT")
          && !each.startsWith("SET a")).toList());
    }
    store.put(new byte[] {1}, new byte[] {1});
    try (var second = TestServer.on(store, false); var replica = new TestReplica(second)) {
      assertTrue(replica.call("PSYNC " + position).startsWith("+FULLRESYNC"));
    }
  }

  /** Method: the file is larger than the buffers of the sockets, and the replica reads it during the stop. */
  @Test
  void aStopWaitsForAReplicaThatStillReceivesItsFile() throws IOException {
    primary.close();
    primary = TestServer.inMemory("close_timeout", "1m");
    try (var client = primary.client(); var replica = new TestReplica(primary)) {
      var random = new Random(1);
      for (int i = 0; i < 16; i++) {
        var value = new byte[1 << 20];
        random.nextBytes(value);
        client.command(List.of(new byte[] {'S', 'E', 'T'}, new byte[] {(byte) i}, value));
        client.reply();
      }
      assertTrue(replica.call("PSYNC ? -1").startsWith("+FULLRESYNC"));
      client.call("SET last 1");
      Await.until("the file is being sent", () -> client.call("INFO replication").contains("state=send_bulk"));
      var stopped = CompletableFuture.runAsync(primary.frontend()::close);
      assertEquals("", client.reply(), "the stop closes the connections of clients first");
      replica.file();
      assertEquals("SELECT 0", TestReplica.text(replica.command()));
      assertEquals("SET last 1", TestReplica.text(replica.command()));
      stopped.join();
    }
  }

  /** Method: the key is not reported by a timer, and the next run does not find it. */
  @Test
  void aKeyThatExpiresRightBeforeTheStopIsDeletedAtTheReplica() throws IOException {
    var received = new ArrayList<String>();
    try (var client = primary.client(); var replica = new TestReplica(primary)) {
      replica.synchronize();
      client.call("DEBUG SET-ACTIVE-EXPIRE 0");
      client.call("SET a 1 PX 300");
      while (primary.store().get(ColumnFamily.REDIS, RedisKey.metadata(new byte[] {'a'}, 0)) != null)
        Thread.onSpinWait();
      primary.frontend().close();
      assertThrows(IOException.class, () -> {
        while (true) received.add(TestReplica.text(replica.command()));
      });
    }
    assertTrue(received.contains("DEL a"), received.toString());
  }

  @Test
  void waitReturnsTheReplicasThatHaveTheWriteOrTheirNumberAfterTheTimeout() throws IOException {
    try (var client = primary.client(); var replica = new TestReplica(primary)) {
      assertEquals(":0\r\n", client.call("WAIT 1 10"));
      replica.synchronize();
      client.send("SET a 1\r\nWAIT 1 0\r\nPING\r\n");
      assertEquals("+OK\r\n", client.reply());
      while (!TestReplica.text(replica.command()).equals("REPLCONF GETACK *")) {
        // what was written before the request
      }
      replica.acknowledge();
      assertEquals(":1\r\n+PONG\r\n", client.reply() + client.reply());
      assertEquals(":1\r\n", client.call("WAIT 2 10"));
      assertEquals("*2\r\n:1\r\n:0\r\n", client.call("WAITAOF 0 0 0").replace("*2\r\n:0", "*2\r\n:1"));
      assertTrue(client.call("INFO replication").contains("connected_slaves:1\r\nslave0:ip=127.0.0.1,port=0,"));
    }
  }

  @Test
  void aSilentReplicaIsDisconnectedAfterTheTimeout() throws IOException {
    try (var client = primary.client(); var replica = new TestReplica(primary)) {
      replica.synchronize();
      client.call("CONFIG SET repl-timeout 1");
      Await.until("the replica is gone", () -> client.call("INFO replication").contains("connected_slaves:0"));
    }
  }

  @Test
  void aReplicaThatReadsTooSlowlyIsDisconnected() throws IOException {
    try (var client = primary.client(); var replica = new TestReplica(primary)) {
      client.call("CONFIG SET client-output-buffer-limit \"replica 2mb 0 0\"");
      replica.synchronize();
      String value = "v".repeat(1 << 20);
      for (int i = 0; i < 20; i++) client.call("SET k" + i + " " + value);
      assertTrue(client.call("INFO replication").contains("connected_slaves:0"));
      assertThrows(IOException.class, () -> {
        while (true) replica.command();
      });
    }
  }

  @Test
  void expiredKeysAreDeletedAtTheReplica() throws IOException {
    try (var client = primary.client(); var replica = new TestReplica(primary)) {
      client.call("SET old 1 PX 300");
      replica.synchronize();
      assertEquals("SELECT 0", TestReplica.text(replica.command()));
      assertEquals("DEL old", TestReplica.text(replica.command()));
      client.call("SET new 1 PX 300");
      assertTrue(TestReplica.text(replica.command()).startsWith("SET new 1 PXAT "));
      assertEquals("DEL new", TestReplica.text(replica.command()));
    }
  }

  @Test
  void functionLibrariesFollow() throws IOException {
    String load = "FUNCTION LOAD REPLACE \"#!lua name=%s\\nredis.register_function('%s', function() return 1 end)\"";
    try (var client = primary.client(); var replica = new TestReplica(primary)) {
      client.call(load.formatted("b", "f"));
      replica.synchronize();
      client.call("MULTI");
      client.call(load.formatted("c", "g"));
      client.call("FUNCTION DELETE c");
      client.call("FUNCTION DELETE b");
      client.call(load.formatted("a", "f"));
      client.call("EXEC");
      assertEquals("MULTI", TestReplica.text(replica.command()));
      assertEquals("FUNCTION DELETE b", TestReplica.text(replica.command()), "before its function is loaded again");
      assertTrue(TestReplica.text(replica.command()).startsWith("FUNCTION LOAD REPLACE #!lua name=a"));
      assertEquals("EXEC", TestReplica.text(replica.command()));
    }
  }

  /** Fields of a large hash expire together; one is set again before the replica has heard of all. */
  @Test
  void aFieldThatIsSetAgainAfterItsExpiryStaysAtTheReplica() throws IOException {
    try (var client = primary.client(); var replica = new TestReplica(primary)) {
      var fields = new StringBuilder();
      for (int i = 0; i < 600; i++) fields.append(" f").append(i);
      client.call("DEBUG SET-ACTIVE-EXPIRE 0");
      replica.synchronize();
      client.call("HSET h stays 1");
      client.call("HSETEX h PX 200 FIELDS 600" + fields.toString().replaceAll(" (\\w+)", " $1 v"));
      Await.until("all fields but one have expired", () -> client.call("HLEN h").equals(":1\r\n"));
      client.call("HSET h f550 again");
      for (int i = 0; i < 9; i++) client.call("HSET h stays " + i);
      client.call("DEBUG SET-ACTIVE-EXPIRE 1");
      client.call("PUBLISH end now");
      boolean exists = false;
      for (List<byte[]> command = replica.command(); !TestReplica.text(command)
          .equals("PUBLISH end now"); command = replica.command()) {
        if (!TestReplica.text(command).contains(" f550")) continue;
        exists = !TestReplica.text(command).startsWith("HDEL");
      }
      assertTrue(exists);
    }
  }

  /** Both for a hash in one record and for one with a record for each field. */
  @ParameterizedTest
  @ValueSource(ints = {1, 40_000})
  void expiredFieldsOfAHashAreDeletedAtTheReplica(int bytes) throws IOException {
    try (var client = primary.client(); var replica = new TestReplica(primary)) {
      client.call("HSET h a 1 b 2 c " + "v".repeat(bytes));
      client.call("HPEXPIRE h 300 FIELDS 1 a");
      replica.synchronize();
      assertEquals("SELECT 0", TestReplica.text(replica.command()));
      assertEquals("HDEL h a", TestReplica.text(replica.command()));
      client.call("HPEXPIRE h 1 FIELDS 1 b");
      List<byte[]> command = replica.command();
      while (!TestReplica.text(command).equals("HDEL h b")) command = replica.command();
      assertEquals(":1\r\n", client.call("HLEN h"));
    }
  }

  /** It would first delete its data, then find that it cannot read the file. */
  @Test
  void aKeyDbIsToldThatItCannotFollow() throws Exception {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      assertEquals("+OK\r\n", client.call("REPLCONF capa eof capa psync2 capa activeExpire"));
      assertTrue(client.call("PSYNC ? -1").startsWith("-ERR KeyDB cannot follow this server"));
      assertTrue(client.call("SYNC").startsWith("-ERR KeyDB cannot follow this server"));
    }
  }
}
