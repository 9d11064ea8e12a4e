package nokv.protocol.resp.replication.replica;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.rdb.RdbFileReader;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.replication.RedisReplication;
import nokv.protocol.resp.replication.primary.TestReplica;
import nokv.runtime.backup.RestoredRecords;
import nokv.runtime.history.UnfinishedImports;
import nokv.spi.ForwardingKvStore;
import nokv.spi.Options;
import nokv.testkit.Await;
import nokv.testkit.LongRun;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
final class PrimaryFollowerTest {
  private static final long DEADLINE_NANOS = Duration.ofSeconds(30).toNanos();
  /** A value that gives the fields of its hash records of their own. */
  private static final String LARGE = "v".repeat(3000);

  /** A file with the string {@code new} = {@code 1}, without a checksum. */
  private static byte[] snapshot() {
    return "REDIS0010\u0000\u0003new\u00011\u00ff\0\0\0\0\0\0\0\0".getBytes(StandardCharsets.ISO_8859_1);
  }

  private static void await(RawClient client, String command, String expected) throws IOException {
    long start = System.nanoTime();
    for (String reply = ""; !reply.contains(expected); LockSupport.parkNanos(2_000_000)) {
      reply = client.call(command);
      assertTrue(System.nanoTime() - start < DEADLINE_NANOS, command + " still replies " + reply);
    }
  }

  private static void follow(RawClient client, MockPrimary primary) throws IOException {
    assertEquals("+OK\r\n", client.call("REPLICAOF 127.0.0.1 " + primary.port()));
    await(client, "INFO replication", "master_link_status:up");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aReplicaHasThePrimarysDataUntilItTakesOver(boolean diskless) throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      if (diskless) primary.sendSnapshotsWithoutLength();
      client.call("SET old 1");
      follow(client, primary);
      assertEquals("$-1\r\n", client.call("GET old"));
      assertEquals("$1\r\n1\r\n", client.call("GET new"));
      primary.execute("SELECT 3", "RPUSH list a b", "SELECT 0", "MULTI", "INCR new", "INCR new", "EXEC",
          "NEWCOMMAND x");
      await(client, "GET new", "\n3\r");
      assertTrue(client.call("SET new 7").startsWith("-READONLY"));
      assertTrue(client.call("EVAL \"return redis.call('set','new','7')\" 0").contains("READONLY"));
      await(client, "INFO replication", "1 commands NEWCOMMAND, which are not supported");
      assertTrue(client.call("ROLE").contains("slave"));
      client.call("REPLICAOF NO ONE");
      assertEquals(":4\r\n", client.call("INCR new"));
      assertTrue(client.call("ROLE").contains("master"));
      primary.execute("SET new 100");
      client.call("SELECT 3");
      assertEquals(":2\r\n", client.call("LLEN list"));
      client.call("SELECT 0");
      assertEquals("$1\r\n4\r\n", client.call("GET new"));
    }
  }

  /** Each of these makes the server look at every command, and a replayed one has no connection. */
  @ParameterizedTest
  @ValueSource(strings = {"CONFIG SET maxmemory-policy allkeys-lru", "CONFIG SET maxmemory-policy allkeys-lfu",
      "CONFIG SET maxmemory-policy volatile-lru", "CONFIG SET maxmemory-policy volatile-lfu",
      "CONFIG SET slowlog-log-slower-than 0", "CONFIG SET commandlog-request-larger-than 0",
      "CONFIG SET latency-monitor-threshold 1", "CONFIG SET notify-keyspace-events KEA", "HOTKEYS START METRICS 1 CPU",
      "CLIENT TRACKING ON BCAST", "MONITOR"})
  void aReplicaFollowsWhileCommandsAreObserved(String observation) throws Exception {
    try (var primary = new MockPrimary(snapshot());
        var served = TestServer.inMemory();
        var client = served.client();
        var observer = served.client()) {
      assertEquals("+OK\r\n", client.call("CONFIG SET maxmemory 1gb"));
      assertEquals("+OK\r\n", observer.call(observation));
      follow(client, primary);
      primary.execute("HSET h f 1", "PUBLISH channel message", "INCR new");
      await(client, "GET new", "\n2\r");
    }
  }

  @Test
  void formsThatOnlyAPrimaryMaySendAreApplied() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      primary.execute("XADD x 1-1 a 1", "XADD x 2-1 a 1", "XADD x 3-1 a 1", "XADD x MAXLEN = 2 LIMIT 1 4-1 a 1",
          "XTRIM x MINID = 4-1 LIMIT 2", "RPUSH list a b", "LSET list 4294967297 z", "SET done 1");
      await(client, "GET done", "\n1\r");
      assertEquals(":1\r\n", client.call("XLEN x"));
      assertEquals("$1\r\nz\r\n", client.call("LINDEX list 1"));
      assertTrue(client.call("INFO replication").contains("master_link_status:up"));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"SET new 2 NX", "SET absent 1 XX", "MSETNX new 2 other 2", "PEXPIREAT absent 9000000000000",
      "HPEXPIREAT absent 9000000000000 FIELDS 1 f", "LPOP absent", "RPUSHX absent a", "LMOVE absent l LEFT LEFT",
      "SMOVE absent s a", "ZADD absent CH XX 1 a", "ZPOPMIN absent", "ZUNIONSTORE z 1 absent", "COPY absent c",
      "XADD absent NOMKSTREAM 1-1 a 1", "HPERSIST absent FIELDS 1 f", "PERSIST absent"})
  void aWriteThatHasNoEffectHereIsALoss(String command) throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      primary.execute(command);
      String loss = command.substring(0, command.indexOf(' ')) + ", which had no effect";
      await(client, "INFO replication", "1 commands " + loss);
      String info = client.call("INFO replication");
      assertTrue(info.contains("master_link_status:down") && info.contains("the primary sent " + loss), info);
    }
  }

  /** The primary has executed the commands before the expiry at 1000, which has long passed here. */
  @ParameterizedTest
  @ValueSource(strings = {"HPERSIST h FIELDS 1 f", "HPEXPIREAT h 9000000000000 FIELDS 1 f",
      "RENAME h other;RENAME other h;HPERSIST h FIELDS 1 f", "PEXPIREAT h 9000000000000;HPERSIST h FIELDS 1 f",
      "HSET h g 1;HPEXPIREAT h 1000 FIELDS 1 g;HPERSIST h FIELDS 2 f absent"})
  void aFieldStaysUntilThePrimaryDeletesIt(String commands) throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      for (String value : List.of("v", LARGE)) {
        primary.execute("DEL h", "HSETEX h PXAT 1000 FIELDS 1 f " + value, "SET done 1");
        await(client, "GET done", "\n1\r");
        assertEquals(":0\r\n", client.call("EXISTS h"));
        primary.execute((commands + ";SET done 2").split(";", -1));
        await(client, "GET done", "\n2\r");
        assertEquals("*2\r\n$1\r\nf\r\n$" + value.length() + "\r\n" + value + "\r\n", client.call("HGETALL h"));
        assertEquals(":1\r\n", client.call("HLEN h"));
        assertTrue(client.call("INFO replication").contains("master_link_status:up"));
      }
    }
  }

  /** Method: the record of the replication loses its last byte, which releases up to 0.5.0 do not write. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theCopyOfAnEarlierReleaseIsReplacedOnlyIfItMayLackFields(boolean large) throws Exception {
    try (KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
        var primary = new MockPrimary(snapshot())) {
      for (int start = 0; start < 3; start++) {
        try (var served = TestServer.on(store, false); var client = served.client()) {
          if (start == 0) follow(client, primary);
          boolean full = start == 0 || start == 1 && large;
          assertEquals(full, primary.awaitRequest("PSYNC").equals("PSYNC ? -1"), "start " + start);
          await(client, "INFO replication", "master_link_status:up");
          primary.execute("HSETEX h PXAT 4000000000000 FIELDS 1 f " + (large ? LARGE : "v"), "SET start " + start);
          await(client, "GET start", "\n" + start + "\r");
        }
        if (start > 0) continue;
        byte[] record = store.get(ColumnFamily.REDIS_SYSTEM, RestoredRecords.replicaKey());
        store.put(ColumnFamily.REDIS_SYSTEM, RestoredRecords.replicaKey(), Arrays.copyOf(record, record.length - 1));
      }
    }
  }

  @Test
  void aHashThatOutgrowsItsRecordDoesNotCountFieldsThatHaveExpired() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      for (int i = 0; i < 150; i++)
        primary.execute("HSETEX h PXAT 1000 FIELDS 1 old" + i + " v", "HSET h f" + i + " v");
      primary.execute("HDEL h old0 old149", "SET done 1");
      await(client, "GET done", "\n1\r");
      await(client, "HLEN h", ":150\r");
      assertTrue(client.call("HKEYS h").startsWith("*150\r"));
    }
  }

  /** Some release of Redis or NoKV sends each of these, although it leaves the data as they are. */
  @Test
  void aWriteWhoseResultIsAlreadyThereIsNoLoss() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      for (String command : List.of("DEL absent", "UNLINK absent", "SET n 0", "INCRBY n 0", "DECRBY n 0", "PERSIST n",
          "HSET h f 0", "HINCRBY h f 0", "HPEXPIREAT h 9000000000000 FIELDS 1 f", "HPERSIST h FIELDS 1 f", "HDEL h g",
          "SADD s a", "SREM s b", "ZADD z 1 XX 2 NX", "ZREM z b", "ZINCRBY z 0 XX", "SETBIT b 1 0",
          "BITFIELD b SET u1 0 0",
          "PFADD p a", "PFCOUNT p", "PEXPIREAT s 9000000000000", "RPUSH l a", "LTRIM l 0 -1", "LSET l 0 a",
          "SUNIONSTORE u absent", "BITOP OR u absent", "XADD x * a 1", "XTRIM x MINID 0", "XDEL x 0-1",
          "XGROUP DESTROY x g", "PUBLISH c m", "EVAL return 0", "SWAPDB 1 2")) {
        primary.execute(command, command);
      }
      primary.execute("SET done 1");
      await(client, "GET done", "\n1\r");
      String info = client.call("INFO replication");
      assertTrue(info.contains("master_link_status:up") && info.contains("replica_left_out:0"), info);
    }
  }

  @Test
  void aReadOfSeveralKeysSeesEachCommandOfThePrimaryWholly() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      String read = "MGET first " + "absent ".repeat(2_000) + "last";
      for (int i = 100; i < LongRun.choose(150, 300); i++) {
        primary.execute("MSET first " + i + " last " + i);
        List<String> reply = client.call(read).lines().toList();
        assertEquals(reply.get(reply.get(1).equals("$-1") ? 1 : 2), reply.getLast());
      }
    }
  }

  /** A file with the strings {@code a} and {@code b}, and something wrong with it. */
  private static byte[] unreadable(String fault) {
    String magic = fault.equals("newer") ? "REDIS0079" : fault.equals("newer Valkey") ? "VALKEY999" : "REDIS0010";
    String end = switch (fault) {
      case "wrong checksum" -> "\u00ff\0\0\0\0\0\0\0\u0001";
      case "no end" -> "";
      case "unknown value" -> "\u00c8\u0001x\u0001y\u00ff\0\0\0\0\0\0\0\0";
      default -> "\u00ff\0\0\0\0\0\0\0\0";
    };
    return (magic + "\u0000\u0001a\u00011\u0000\u0001b\u00012" + end).getBytes(StandardCharsets.ISO_8859_1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"newer", "newer Valkey", "wrong checksum", "no end", "unknown value", "no snapshot at all"})
  void aSnapshotThatCannotBeReadReplacesNothing(String fault) throws Exception {
    byte[] file = fault.startsWith("no snapshot") ? new byte[0] : unreadable(fault);
    try (var primary = new MockPrimary(file); var served = TestServer.inMemory(); var client = served.client()) {
      client.call("MSET old 1 older 2");
      client.call("REPLICAOF 127.0.0.1 " + primary.port());
      await(client, "INFO replication", "The keys here stay as they were");
      assertEquals("*3\r\n$1\r\n1\r\n$1\r\n2\r\n$-1\r\n", client.call("MGET old older a"));
      assertTrue(client.call("INFO replication").contains("master_link_status:down"));
      client.call("REPLICAOF NO ONE");
      assertEquals(":2\r\n", client.call("INCR old"));
    }
  }

  /** Method: the first snapshots are damaged, as on a bad connection. */
  @Test
  void aDamagedSnapshotIsRequestedAgainButNotOneOfANewerVersion() throws Exception {
    try (var primary = new MockPrimary(unreadable("wrong checksum"));
        var served = TestServer.inMemory();
        var client = served.client()) {
      client.call("REPLICAOF 127.0.0.1 " + primary.port());
      await(client, "INFO replication", "The next attempt follows in 4 s");
      primary.replaceSnapshot(unreadable("newer"));
      await(client, "INFO replication", "The next attempt follows in 4096 s");
      primary.replaceSnapshot(snapshot());
      client.call("REPLICAOF NO ONE");
      follow(client, primary);
      assertEquals("$1\r\n1\r\n", client.call("GET new"));
    }
  }

  /** Fails every commit after the deletion of all keys, until it is repaired. */
  private static KvStore failingAfterFlush(KvStore store, AtomicBoolean broken) {
    var flushed = new AtomicBoolean();
    return new ForwardingKvStore(store) {
      @Override
      public Transaction begin(TransactionOptions options) {
        if (flushed.get() && broken.get()) throw new UnavailableException("broken");
        return inner.begin(options);
      }

      @Override
      public long write(WriteBatch batch) {
        long version = inner.write(batch);
        if (batch.writes().stream().anyMatch(WriteBatch.DeleteRange.class::isInstance)) flushed.set(true);
        return version;
      }
    };
  }

  /** Method: the store fails in the middle of the load, the primary disappears for good, and the server restarts. */
  @Test
  void anInterruptedLoadIsCompletedWithoutThePrimary(@TempDir Path directory) throws Exception {
    try (KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open()) {
      var broken = new AtomicBoolean(true);
      try (var primary = new MockPrimary(snapshot());
          var served = TestServer.on(failingAfterFlush(store, broken), directory);
          var client = served.client()) {
        client.call("SET old 1");
        client.call("REPLICAOF 127.0.0.1 " + primary.port());
        await(client, "INFO replication", "master_link_error:broken");
        assertTrue(client.call("GET old").startsWith("-LOADING"));
      }
      try (var served = TestServer.on(store, directory); var client = served.client()) {
        await(client, "GET new", "$1\r\n1\r\n");
        assertTrue(client.call("INFO replication").contains("master_link_status:down"));
        client.call("REPLICAOF NO ONE");
        assertEquals("*2\r\n$-1\r\n$1\r\n1\r\n", client.call("MGET old new"));
      }
      try (var left = Files.list(directory)) {
        assertEquals(List.of(), left.toList());
      }
    }
  }

  @Test
  void halfASnapshotReachesNoReplicaAndIsMarked(@TempDir Path directory) throws Exception {
    var broken = new AtomicBoolean(true);
    try (KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
        var primary = new MockPrimary(snapshot());
        var served = TestServer.on(failingAfterFlush(store, broken), directory);
        var client = served.client();
        var replica = new TestReplica(served)) {
      replica.synchronize();
      client.call("REPLICAOF 127.0.0.1 " + primary.port());
      await(client, "INFO replication", "master_link_error:broken");
      await(client, "INFO replication", "connected_slaves:0");
      assertTrue(client.call("PSYNC ? -1").startsWith("-LOADING"));
      var keys = RedisReplication.of(served.frontend()).context().keyspaces();
      assertEquals("127.0.0.1:" + primary.port(), PrimaryFollower.loadedSource(keys.get()));
      assertEquals(1, ImportMark.read(store).size());
      broken.set(false);
      await(client, "GET new", "$1\r\n1\r\n");
      assertEquals(0, ImportMark.read(store).size());
    }
  }

  @Test
  void aRestoredReplicaDoesNotReplayWhatFollowedItsBackup(@TempDir Path directory) throws Exception {
    try (var primary = new MockPrimary(snapshot())) {
      try (KvStore store = NoKV.open(directory.resolve("data"));
          var served = TestServer.on(store, false);
          var client = served.client()) {
        follow(client, primary);
        primary.execute("SET timed 1 PXAT 4000000000000");
        await(client, "EXISTS timed", ":1");
        store.backup(directory.resolve("backup"), 0, bytes -> {});
      }
      primary.execute("FLUSHALL");
      NoKV.restore(directory.resolve("restored"), List.of(directory.resolve("backup")));
      try (KvStore store = NoKV.open(directory.resolve("restored"));
          var served = TestServer.on(store, false);
          var client = served.client()) {
        assertTrue(client.call("ROLE").contains("master"));
        Await.until("the expiries are converted",
            () -> store.get(ColumnFamily.REDIS_SYSTEM, RestoredRecords.replicaKey()) == null);
        assertEquals(":2\r\n:4000000000000\r\n", client.call("INCR new") + client.call("PEXPIRETIME timed"));
      }
    }
  }

  /** Method: the server's own records are slow to read, which delays the end of LOADING. */
  @Test
  void aReplicaWhoseLinkIsUpIsNotLoading() throws Exception {
    var slow = new ForwardingKvStore(NoKV.options().vfs("mem").set("engine.sync", "none").open()) {
      @Override
      public byte[] get(ColumnFamily family, byte[] key) {
        if (Arrays.equals(key, RestoredRecords.replicaKey())) LockSupport.parkNanos(50_000_000);
        return inner.get(family, key);
      }
    };
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.on(slow); var client = served.client()) {
      follow(client, primary);
      assertEquals(":0\r\n", client.call("EXISTS missing"));
    }
  }

  /** Such keys cannot be written through this server, but a Redis has them. */
  @Test
  void keysThatAreTooLongAreLeftOutAndTheOthersLoaded() throws Exception {
    String size = "\u0080\u0000\u0001\u0011\u0070"; // 70,000
    String longName = size + "x".repeat(70_000);
    String file = "REDIS0010\u0000" + longName + "\u00011\u0002\u0003set\u0003\u0001a" + longName + "\u0001b"
        + "\u0004\u0004hash\u0002" + longName + "\u0001v\u0001f\u0001v\u0001\u0004list\u0001" + longName
        + "\u00ff\0\0\0\0\0\0\0\0";
    try (var primary = new MockPrimary(file.getBytes(StandardCharsets.ISO_8859_1));
        var served = TestServer.inMemory();
        var client = served.client()) {
      client.call("REPLICAOF 127.0.0.1 " + primary.port());
      await(client, "INFO replication", "master_link_error:the copy lacks 1 keys longer");
      assertEquals(":3\r\n", client.call("DBSIZE"));
      assertEquals(":3\r\n", client.call("SCARD set"));
      assertEquals(":2\r\n", client.call("HLEN hash"));
      assertEquals(":1\r\n", client.call("LLEN list"));
      String state = client.call("INFO replication");
      assertTrue(state.contains("1 keys longer than 65536 bytes"), state);
    }
  }

  private static String warning(KvStore store) {
    return String.valueOf(UnfinishedImports.warning(store.get(ColumnFamily.STANDBY, UnfinishedImports.key())));
  }

  /** Method: restart the server before and after the operator accepts the omission. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aCopyThatLacksKeysOfTheSnapshotIsDownUntilThatIsAccepted(boolean cluster) throws Exception {
    String file = "REDIS0010\u00fe\u0020\u0000\u0001k\u0001v\u00ff\0\0\0\0\0\0\0\0"; // a key in database 32
    try (KvStore store = NoKV.options().vfs("mem").open();
        var primary = new MockPrimary(file.getBytes(StandardCharsets.ISO_8859_1))) {
      for (int start = 0; start < 3; start++) {
        try (var served = cluster ? TestServer.gatewayOn(store) : TestServer.on(store, false);
            var client = served.client()) {
          if (start == 0) client.call("REPLICAOF 127.0.0.1 " + primary.port());
          await(client, "INFO replication", start < 2 ? "master_link_error:the copy lacks 1 " : "link_status:up");
          primary.execute("SET start " + start);
          await(client, "GET start", "\n" + start + "\r");
          assertEquals(1, client.info("replica_left_out"));
          if (start != 1) continue;
          primary.acknowledged = -1;
          primary.execute("REPLCONF GETACK *");
          assertEquals(0, Await.result("an acknowledgement", () -> primary.acknowledged, offset -> offset >= 0));
          assertTrue(warning(store).startsWith("data are missing"), warning(store));
          RedisReplication.of(served.frontend()).importJob().run(
              Options.parse("import", ImportJob.command(_ -> Map.of()).options(), Map.of("accept", "true")),
              (_, _) -> {});
          primary.execute("PING");
          await(client, "INFO replication", "master_link_status:up");
          Await.until("WAIT counts the copy", () -> primary.acknowledged > 0);
        }
      }
    }
  }

  @Test
  void aLostCommandIsStillReportedAfterTheTakeover() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      primary.execute("NEWCOMMAND x");
      Await.until("the warning", () -> warning(served.store()).startsWith("data are missing"));
      client.call("REPLICAOF NO ONE");
      assertTrue(warning(served.store()).contains("import --accept"));
    }
  }

  @Test
  void theWarningOfAnUnfinishedSnapshotNamesNoOptionsOfAnImport() {
    String listed = UnfinishedImports.HEADER + "\n1 the Redis at h:1" + UnfinishedImports.FOLLOWED + "\n";
    assertFalse(UnfinishedImports.warning(listed.getBytes(StandardCharsets.UTF_8)).contains("--skip"));
  }

  /** The first is Redis 2.6, which has no acknowledgements either; the others are 2.8 up to its last releases. */
  @ParameterizedTest
  @ValueSource(strings = {"REPLCONF,PSYNC", "REPLCONF capa,REPLCONF version", "REPLCONF version"})
  void aPrimaryOfAnyVersionIsFollowed(String unknown) throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      primary.refuse(unknown.split(","));
      follow(client, primary);
      primary.execute("INCR new");
      await(client, "GET new", "\n2\r");
      // longer than the interval of acknowledgements
      LockSupport.parkNanos(Duration.ofMillis(1200).toNanos());
      primary.execute("INCR new");
      await(client, "GET new", "\n3\r");
      primary.disconnect();
      primary.execute("SET after 1");
      if (!unknown.contains("PSYNC")) await(client, "GET after", "\n1\r");
      else await(client, "GET new", "\n1\r"); // from a new snapshot
    }
  }

  @Test
  void aValkeyCanChooseTheFormatByTheVersionThatItsReplicaReads() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      assertEquals("REPLCONF version " + RdbFileReader.NEWEST_VALKEY, primary.awaitRequest("REPLCONF version"));
      assertTrue(primary.awaitRequest("PSYNC").startsWith("PSYNC ?"));
    }
  }

  /** The last two are known, but not with these arguments. */
  @ParameterizedTest
  @ValueSource(strings = {"NEWCOMMAND x", "VADD v VALUES 1 1 e", "SELECT 16,SET k v", "RESTORE k 0 other-format",
      "SET k v NEWOPTION"})
  void aLinkIsNotUpWhileAChangeIsMissing(String lost) throws Exception {
    KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
    try (var primary = new MockPrimary(snapshot())) {
      try (var served = TestServer.on(store, false); var client = served.client()) {
        follow(client, primary);
        assertNull(RedisReplication.of(served.frontend()).follower().problem());
        primary.execute(lost.split(","));
        primary.execute("SELECT 0", "INCR new");
        await(client, "GET new", "\n2\r");
        await(client, "INFO replication", "master_link_status:down");
        String command = lost.substring(lost.indexOf(',') + 1).split(" ")[0];
        assertTrue(String.valueOf(RedisReplication.of(served.frontend()).follower().problem())
            .contains(command.equals("SET") && lost.contains(",") ? "database 16" : command));
        primary.disconnect();
        primary.execute("INCR new");
        await(client, "GET new", "\n3\r");
        assertTrue(client.call("INFO replication").contains("master_link_status:down"));
      }
      assertEquals("PSYNC ? -1", primary.awaitRequest("PSYNC"));
      assertTrue(primary.awaitRequest("PSYNC").startsWith("PSYNC " + MockPrimary.ID));
      try (var served = TestServer.on(store); var client = served.client()) {
        await(client, "INFO replication", "master_link_status:up");
        assertEquals("PSYNC ? -1", primary.awaitRequest("PSYNC"), "a new build may understand it");
        assertNull(RedisReplication.of(served.frontend()).follower().problem());
      }
    }
  }

  /** Method: the primary was upgraded, so that this server knows neither its new command nor its snapshots. */
  @Test
  void anIncompleteCopyIsKeptUpToDateIfThereIsNoOther() throws Exception {
    KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
    try (var primary = new MockPrimary(snapshot())) {
      try (var served = TestServer.on(store, false); var client = served.client()) {
        follow(client, primary);
        primary.execute("NEWCOMMAND x");
        await(client, "INFO replication", "master_link_status:down");
      }
      primary.replaceSnapshot(unreadable("newer"));
      primary.execute("INCR new");
      try (var served = TestServer.on(store); var client = served.client()) {
        await(client, "GET new", "\n2\r");
        String state = client.call("INFO replication");
        assertTrue(state.contains("master_link_status:down") && state.contains("NEWCOMMAND"), state);
      }
    }
  }

  /** As a Redis 8.6 writes them: with the ID that it gave to the entry, and once more for the repeated request. */
  @Test
  void entriesOfIdempotentProducersArriveOnce() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      primary.execute("XADD s IDMP p r 5-1 a 1", "XADD s IDMP p r * a 1", "XADD s IDMPAUTO p 6-1 b 1",
          "XCFGSET s IDMP-DURATION 200", "SET done 1");
      await(client, "GET done", "\n1\r");
      assertEquals(":2\r\n", client.call("XLEN s"));
      assertTrue(client.call("XRANGE s 5-1 5-1").contains("5-1"));
      assertTrue(client.call("INFO replication").contains("master_link_status:up"));
    }
  }

  @Test
  void theProgressIsTheSnapshotAndWhatWasFollowedAfterIt() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      String earlier = "SET earlier 1";
      primary.execute(earlier);
      follow(client, primary);
      var follower = RedisReplication.of(served.frontend()).follower();
      assertEquals(snapshot().length, follower.progressBytes());
      int followed = 0;
      for (int i = 0; i < 2; i++) {
        String next = "SET round " + i;
        primary.execute(next);
        followed += MockPrimary.encode(next).length();
        await(client, "INFO replication", "slave_repl_offset:" + (MockPrimary.encode(earlier).length() + followed));
        assertEquals(snapshot().length + followed, follower.progressBytes());
        primary.disconnect();
      }
    }
  }

  /** Goal: no command is lost or repeated. Method: break the connection and restart the server between INCRs. */
  @Test
  void everyCommandIsAppliedOnceAcrossBrokenLinksAndRestarts() throws Exception {
    KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
    try (var primary = new MockPrimary(snapshot())) {
      var served = TestServer.on(store);
      var client = served.client();
      follow(client, primary);
      for (int i = 1; i <= 6; i++) {
        primary.execute("INCR n", "MULTI", "INCR n");
        // the transaction is open while the link breaks
        if (i % 2 == 0) {
          primary.disconnect();
        } else {
          client.close();
          served.frontend().close();
          served.threads().close();
          served = TestServer.on(store);
          client = served.client();
        }
        primary.execute("INCR n", "EXEC", "SET round " + i);
        await(client, "GET round", "\n" + i + "\r");
        assertEquals("$" + String.valueOf(3 * i).length() + "\r\n" + 3 * i + "\r\n", client.call("GET n"));
      }
      assertEquals("PSYNC ? -1", primary.awaitRequest("PSYNC"));
      assertTrue(primary.awaitRequest("PSYNC").startsWith("PSYNC " + MockPrimary.ID));
      client.close();
      served.close();
    }
  }

  /** Method: stop the server after the first command of the transaction, which may be in the middle of it. */
  @Test
  void ofATransactionThatIsTooLargeForACommitNoPartRemains() throws Exception {
    KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").set("txn.max_transaction_size", "1MiB").open();
    try (var primary = new MockPrimary(snapshot())) {
      try (var served = TestServer.on(store, false); var client = served.client()) {
        follow(client, primary);
        primary.execute("MULTI");
        for (int i = 0; i < 1000; i++) primary.execute("SET k" + i + " " + "v".repeat(3000));
        primary.execute("EXEC");
        await(client, "EXISTS k0", ":1");
      }
      try (var served = TestServer.on(store); var client = served.client()) {
        await(client, "INFO replication", "master_link_status:up");
        primary.execute("SET done 1");
        await(client, "GET done", "\n1\r");
        assertEquals(client.call("EXISTS k0"), client.call("EXISTS k999"));
      }
    }
  }

  /** A command that extends the life of a key can arrive after its expiry: the primary decides, by its own time. */
  @Test
  void aKeyEndsWhenThePrimarySaysSo() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      long past = System.currentTimeMillis() - 10_000;
      long future = System.currentTimeMillis() + 100_000;
      primary.execute("SET kept v PXAT " + past, "SET ended v PXAT " + past, "HSET hash f v", "PEXPIREAT hash " + past,
          "SET done 1");
      await(client, "GET done", "\n1\r");
      assertEquals("*3\r\n$-1\r\n$-1\r\n$1\r\n1\r\n", client.call("MGET kept ended new"));
      assertEquals(":0\r\n", client.call("EXISTS kept hash"));
      assertTrue(!client.call("KEYS *").contains("kept"));
      primary.execute("PEXPIREAT kept " + future, "HSET hash g w", "PERSIST hash", "SET done 2");
      await(client, "GET done", "\n2\r");
      assertEquals("$1\r\nv\r\n", client.call("GET kept"));
      assertEquals(":" + future + "\r\n", client.call("PEXPIRETIME kept"));
      assertEquals(":2\r\n", client.call("HLEN hash"));
      client.call("REPLICAOF NO ONE");
      assertEquals(":0\r\n", client.call("EXISTS ended"));
      assertEquals(":" + future + "\r\n", client.call("PEXPIRETIME kept"));
      assertEquals(":1\r\n", client.call("APPEND ended x"));
    }
  }

  /** Such a server wraps each command, and what it has received from another KeyDB twice. */
  @Test
  void aKeyDbWhoseReplicasAcceptWritesIsFollowed() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      primary.execute(keyDb(1, 3, keyDb(1, 3, "SET twice 1")), keyDb(1, 0, "MULTI"), keyDb(1, 0, "INCR new"),
          keyDb(1, 0, "INCR new"), keyDb(1, 0, "EXEC"), keyDb(1, 2, "SET flushed 1"), keyDb(1, 2, "FLUSHDB"),
          keyDb(1, 2, "SET last 1"));
      client.call("SELECT 2");
      await(client, "GET last", "\n1\r");
      assertEquals(":1\r\n", client.call("DBSIZE"));
      client.call("SELECT 3");
      assertEquals("$1\r\n1\r\n", client.call("GET twice"));
      client.call("SELECT 0");
      assertEquals("$1\r\n3\r\n", client.call("GET new"));
    }
  }

  /** Such a KeyDB sends no DEL, but the time of each command. All arrive long after the expiry. */
  @Test
  void aKeyThatKeyDbDoesNotDeleteEndsBeforeTheNextCommandAfterItsExpiry() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      primary.execute(keyDb(1000, 0, "SET ended 5 PXAT 2000"), keyDb(1000, 0, "SET kept 5 PXAT 2000"),
          keyDb(1999, 0, "PERSIST kept"), keyDb(1999, 0, "RENAME kept renamed"),
          keyDb(2000, 0, "INCR ended"), keyDb(2000, 0, "SET done 1"));
      await(client, "GET done", "\n1\r");
      assertEquals("*2\r\n$1\r\n1\r\n$1\r\n5\r\n", client.call("MGET ended renamed"));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aFieldThatKeyDbDoesNotDeleteEndsBeforeTheNextCommandAfterItsExpiry(boolean large) throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      primary.execute(keyDb(1000, 0, "HSET h ended 5 kept 5 timed 5 other " + (large ? LARGE : "v")),
          keyDb(1000, 0, "PEXPIREMEMBERAT h ended 2000"), keyDb(1000, 0, "PEXPIREMEMBERAT h kept 2000"),
          keyDb(1000, 0, "EXPIREMEMBER h timed 1000 ms"), keyDb(1999, 0, "PEXPIREMEMBERAT h kept 4000000000000"),
          keyDb(2000, 0, "HINCRBY h ended 1"), keyDb(2000, 0, "HSETNX h timed 2"), keyDb(2000, 0, "SET done 1"));
      await(client, "GET done", "\n1\r");
      assertEquals("*3\r\n$1\r\n1\r\n$1\r\n5\r\n$1\r\n2\r\n", client.call("HMGET h ended kept timed"));
      assertEquals(":4\r\n", client.call("HLEN h"));
      assertTrue(client.call("INFO replication").contains("master_link_status:up"));
    }
  }

  @Test
  void aKeyThatKeyDbDoesNotDeleteIsDeletedWithoutACommandToo() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      primary.execute("SET unused 5 PXAT 2000", keyDb(2000, 0, "SET done 1"));
      await(client, "GET done", "\n1\r");
      Keyspace all = RedisReplication.of(served.frontend()).context().keyspaces().get();
      all.showExpired();
      long start = System.nanoTime();
      for (; all.exists("unused".getBytes(StandardCharsets.UTF_8)); LockSupport.parkNanos(2_000_000)) {
        assertTrue(System.nanoTime() - start < DEADLINE_NANOS, "an expired key takes space for ever");
      }
    }
  }

  private static String keyDb(long millis, int database, String command) {
    return "RREPLAY 00000000-0000-0000-0000-000000000001 " + MockPrimary.encode(command) + " " + database + " "
        + (millis << 20);
  }

  /** Members of sets cannot expire here, so that is reported. */
  @Test
  void fieldsOfHashesKeepTheExpiryThatKeyDbGivesToAnyElement() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      follow(client, primary);
      primary.execute("HSET h a 1 b 2 c 3", "PEXPIREMEMBERAT h a 4000000000000", "EXPIREMEMBERAT h b 4000000000",
          "EXPIREMEMBER h c 100000 ms", "SADD s a", "EXPIREMEMBER s a 100", "SET done 1");
      await(client, "GET done", "\n1\r");
      assertEquals("*2\r\n:4000000000000\r\n:4000000000000\r\n", client.call("HPEXPIRETIME h FIELDS 2 a b"));
      assertTrue(client.call("HTTL h FIELDS 1 c").matches("(?s)\\*1\r\n:\\d{1,3}\r\n"));
      assertEquals(":1\r\n", client.call("SCARD s"));
      await(client, "INFO replication", "replica_left_out:1\r");
    }
  }

  @Test
  void aSilentPrimaryIsAskedAgainAfterTheTimeout() throws Exception {
    try (var primary = new MockPrimary(snapshot()); var served = TestServer.inMemory(); var client = served.client()) {
      client.call("CONFIG SET repl-timeout 1");
      follow(client, primary);
      await(client, "INFO replication", "master_link_error:nothing was received for 1 s (repl-timeout)");
      primary.execute("INCR new");
      await(client, "GET new", "\n2\r");
    }
  }
}
