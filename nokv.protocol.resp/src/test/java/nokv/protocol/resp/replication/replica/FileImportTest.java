package nokv.protocol.resp.replication.replica;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.replication.RedisReplication;
import nokv.protocol.resp.replication.replica.KeySelection.Existing;
import nokv.protocol.resp.server.RespFrontend;
import nokv.protocol.resp.wire.Glob;
import nokv.runtime.history.UnfinishedImports;
import nokv.spi.Command;
import nokv.spi.Options;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("extended")
final class FileImportTest {
  private static final String STRING = "\0\u0001%s\u00011";
  private static final byte[] REPLICA_STATE = {7};
  private static final String END = "\u00ff\0\0\0\0\0\0\0\0";

  @TempDir
  Path folder;

  private static byte[] text(String bytes) {
    return bytes.getBytes(StandardCharsets.ISO_8859_1);
  }

  private Path file(String name, String content) throws IOException {
    return Files.write(folder.resolve(name), text(content));
  }

  private static KeySelection selection(Existing existing) {
    return new KeySelection(null, Set.of(), existing);
  }

  private static ImportReport load(TestServer served, KeySelection selection, Path path) {
    var run = new FileImport(RedisReplication.of(served.frontend()).context(), selection, false, bytes -> {});
    run.run(FileImport.files(path));
    return run.report();
  }

  @Test
  void aLongStringIsLoadedInPartsWithItsExpiry() throws IOException {
    String expiry = "\u00fc\0\0\0\0\0\4\0\0"; // 2^42 ms
    String value = "a" + "\0".repeat((33 << 20) - 3) + "z\0";
    Path file = file("dump.rdb", "REDIS0010" + expiry + "\0\1k\u0080\2\20\0\0" + value + END);
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.call("SET k " + "old".repeat(100));
      assertEquals(1, load(served, selection(Existing.REPLACE), file).keys());
      assertEquals(":" + value.length() + "\r\n", client.call("STRLEN k"));
      assertEquals("$2\r\na\0\r\n", client.call("GETRANGE k 0 1"));
      assertEquals("$3\r\n\0z\0\r\n", client.call("GETRANGE k -3 -1"));
      assertEquals(":" + (1L << 42) + "\r\n", client.call("PEXPIRETIME k"));
    }
  }

  @Test
  void existingKeysAreRefusedSkippedOrReplaced() throws IOException {
    Path file = file("dump.rdb", "REDIS0010" + STRING.formatted("a") + STRING.formatted("b") + END);
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.call("RPUSH b x");
      assertThrows(InvalidArgumentException.class, () -> load(served, selection(Existing.REFUSE), file));
      assertEquals(":0\r\n", client.call("EXISTS a"));
      ImportReport report = load(served, selection(Existing.SKIP), file);
      assertEquals(1, report.keys());
      assertEquals("{existing keys=1}", report.leftOut().toString());
      assertEquals("+list\r\n", client.call("TYPE b"));
      assertEquals(2, load(served, selection(Existing.REPLACE), file).keys());
      assertEquals("$1\r\n1\r\n", client.call("GET b"));
    }
  }

  /** As a SET over the network stores them. */
  @Test
  void stringsMayBeLargerThanATransaction() throws IOException {
    String value = "v".repeat(100_000);
    String large = "\0\u0001%s\u0080\0\u0001\u0086\u00a0" + value;
    String commands = "*3\r\n$3\r\nSET\r\n$1\r\nd\r\n$100000\r\n" + value + "\r\n";
    Path file = file("appendonly.aof",
        "REDIS0010" + STRING.formatted("a") + large.formatted("b") + STRING.formatted("c") + END + commands);
    KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").set("txn.max_transaction_size", "64KiB")
        .open();
    try (var served = TestServer.on(store); var client = served.client()) {
      assertEquals(3, load(served, selection(Existing.REFUSE), file).keys());
      assertEquals(":4\r\n", client.call("EXISTS a b c d"));
      assertEquals(":100000\r\n:100000\r\n", client.call("STRLEN b") + client.call("STRLEN d"));
    }
  }

  @Test
  void onlySelectedKeysAreImported() throws IOException {
    String keys = STRING.formatted("a") + "\u00fe\u0002" + STRING.formatted("b") + STRING.formatted("c");
    Path file = file("dump.rdb", "REDIS0010" + keys + "\u00fe\u0014" + STRING.formatted("c") + END);
    try (var served = TestServer.inMemory(); var client = served.client()) {
      var selected = new KeySelection(new Glob("[ac]".getBytes(StandardCharsets.ISO_8859_1)), Set.of(2, 20),
          Existing.REFUSE);
      ImportReport report = load(served, selected, file);
      assertEquals("{keys of databases above 15=1}", report.leftOut().toString());
      assertEquals(":0\r\n", client.call("DBSIZE"));
      client.call("SELECT 2");
      assertEquals("*1\r\n$1\r\nc\r\n", client.call("KEYS *"));
    }
  }

  @Test
  void keysAndFieldsKeepTheirExpiry() throws IOException {
    long key = System.currentTimeMillis() + 100_000;
    long field = key - 50_000;
    var record = ByteBuffer.allocate(100).order(ByteOrder.LITTLE_ENDIAN).put(text("REDIS0012\u00fc")).putLong(key)
        .put(text("\u0018\u0001h")).putLong(field).put(text("\u0002\u0001\u0001f\u0001v\0\u0001g\u0001w" + END));
    Path file = Files.write(folder.resolve("dump.rdb"), Arrays.copyOf(record.array(), record.position()));
    try (var served = TestServer.inMemory(); var client = served.client()) {
      assertEquals("{}", load(served, selection(Existing.REFUSE), file).leftOut().toString());
      assertEquals(":" + key + "\r\n", client.call("PEXPIRETIME h"));
      assertEquals("*2\r\n:" + field + "\r\n:-1\r\n", client.call("HPEXPIRETIME h FIELDS 2 f g"));
      assertEquals("*2\r\n$1\r\nv\r\n$1\r\nw\r\n", client.call("HMGET h f g"));
    }
  }

  private enum Importer {
    NODE, GATEWAY, PROCESS_BESIDE_GATEWAYS
  }

  /** When the file is read, the first expiry of each key has passed. Only that of b was not extended. */
  @ParameterizedTest
  @EnumSource
  void aKeyWhoseExpiryWasExtendedSurvivesTheEarlierOne(Importer importer) throws IOException {
    String set = "*5\r\n$3\r\nSET\r\n$1\r\n%s\r\n$1\r\n1\r\n$4\r\nPXAT\r\n$13\r\n1700000000000\r\n";
    String commands = set.formatted("a") + set.formatted("b") + "*2\r\n$7\r\nPERSIST\r\n$1\r\na\r\n"
        + "*3\r\n$9\r\nPEXPIREAT\r\n$1\r\nc\r\n$13\r\n4000000000000\r\n";
    String expired = "\u00fc" + "\1".repeat(Long.BYTES) + STRING.formatted("c");
    file("appendonly.aof", "REDIS0010\u00fa\u0008aof-base\u00c0\u0001" + expired + END + commands);
    try (var served = TestServer.inMemory(importer != Importer.NODE);
        var other = importer == Importer.NODE ? null : served.startAnother();
        var process = importer == Importer.PROCESS_BESIDE_GATEWAYS ? served.startImport() : null;
        var client = (other == null ? served : other).client()) {
      var frontend = (process == null ? served : process).frontend();
      var arguments = Options.parse("import", ImportJob.command(context -> Map.of()).options(),
          Map.of("rdb", folder.resolve("appendonly.aof").toString()));
      RedisReplication.of(frontend).importJob().run(arguments, (done, total) -> {});
      assertEquals("*2\r\n$1\r\na\r\n$1\r\nc\r\n", client.call("KEYS *"));
      assertEquals(":-1\r\n:4000000000000\r\n", client.call("PEXPIRETIME a") + client.call("PEXPIRETIME c"));
      assertEquals("+OK\r\n", client.call("SET b 2 NX"));
      assertNull(served.store().get(ColumnFamily.REDIS_SYSTEM, REPLICA_STATE));
    }
  }

  /** Method: the second import meets the count of a field that has ended after the first, with or without its copy. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anAppendOnlyFileThatIsImportedAgainCountsNoFieldTwice(boolean keepsCopy) throws IOException {
    Path file = file("appendonly.aof", MockPrimary.encode("HSET h ended 1 other " + "v".repeat(3000))
        + MockPrimary.encode("HPEXPIREAT h 1000 FIELDS 1 ended"));
    try (var served = TestServer.inMemory(); var client = served.client()) {
      ((RespFrontend) served.frontend()).collector().close();
      var arguments = Options.parse("import", ImportJob.command(context -> Map.of()).options(),
          Map.of("rdb", file.toString(), "replace", "true"));
      for (int i = 0; i < 2; i++) {
        RedisReplication.of(served.frontend()).importJob().run(arguments, (done, total) -> {});
        assertEquals(":1\r\n", client.call("HLEN h"));
        byte[] copies = RedisKey.metadata(new byte[] {'h'}, 0);
        copies[copies.length - 1] = ElementKind.KEPT_FIELD;
        if (!keepsCopy) served.store().write(new WriteBatch().deleteRange(ColumnFamily.REDIS, KeyRange.prefix(copies)));
      }
      assertEquals(":1\r\n:0\r\n", client.call("HDEL h other") + client.call("EXISTS h"));
    }
  }

  /** The first to end would otherwise let the keys of the other one expire. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void onlyOneAppendOnlyFileIsImportedAtATime(boolean cluster) {
    try (var served = TestServer.inMemory(cluster); var other = cluster ? served.startImport() : served) {
      PrimaryFollower one = RedisReplication.of(served.frontend()).follower();
      PrimaryFollower another = RedisReplication.of(other.frontend()).follower();
      one.runWithExpiredKeys(
          last -> assertThrows(InvalidArgumentException.class, () -> another.runWithExpiredKeys(late -> {})));
      another.runWithExpiredKeys(last -> {});
    }
    assertTrue(FileImport.hasCommands(List.of(), Files::newInputStream), "a manifest may name no files");
  }

  /** Another gateway has let the expired keys end, so this import must not write further ones. */
  @Test
  void anImportThatWasTakenOverWritesNothingMore() throws IOException {
    Path file = file("appendonly.aof", "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n");
    try (var served = TestServer.inMemory(true); var client = served.client()) {
      var replication = RedisReplication.of(served.frontend());
      var run = new FileImport(replication.context(), selection(Existing.REFUSE), false, bytes -> {});
      replication.follower().runWithExpiredKeys(last -> {
        run.showExpired(last);
        served.store().write(new WriteBatch().delete(ColumnFamily.REDIS_SYSTEM, REPLICA_STATE));
        assertThrows(ClosedException.class, () -> run.run(List.of(file)));
      });
      assertEquals(":0\r\n", client.call("EXISTS a"));
    }
  }

  /** The parts are an RDB file and two files of commands, the last of which ends within a transaction. */
  @Test
  void aMultiPartAppendOnlyFileIsReadInOrder() throws IOException {
    file("a.1.base.rdb", "REDIS0010" + STRING.formatted("n") + END);
    file("a.1.incr.aof", "#TS:1700000000\r\n*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n");
    file("a.2.incr.aof",
        "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n*2\r\n$4\r\nIN");
    file("a.manifest", "file a.2.incr.aof seq 2 type i\nfile a.0.incr.aof seq 0 type h\n"
        + "file a.1.incr.aof seq 1 type i\nfile a.1.base.rdb seq 1 type b\n");
    try (var served = TestServer.inMemory(); var client = served.client()) {
      ImportReport report = load(served, selection(Existing.REFUSE), folder);
      assertEquals("$1\r\n3\r\n", client.call("GET n"));
      assertEquals(1, report.leftOut().size(), report.leftOut().toString());
    }
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', quoteCharacter = '`', value = {
      "append only.aof | \"append only.aof\"", "tab\there.aof | \"tab\\there.aof\"",
      "back\\slash.aof | \"back\\\\slash\\x2eaof\"", "say \"x\".aof | \"say \\\"x\\\".aof\"", "plain.aof | plain.aof"})
  void theFilesOfAManifestMayHaveAnyName(String name, String quoted) throws IOException {
    Path part = file(name, "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n");
    file("the manifest.manifest", "file " + quoted + " seq 1 type i\n");
    assertEquals(List.of(part), FileImport.files(folder));
  }

  private static Map<String, Object> run(TestServer server, Command.Progress progress, Map<String, Object> arguments) {
    return RedisReplication.of(server.frontend()).importJob()
        .run(Options.parse("import", ImportJob.command(context -> Map.of()).options(), arguments), progress);
  }

  private static Set<String> marks(TestServer server) {
    return ImportMark.read(server.store()).keySet();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aServingStoreIsMarkedUntilAnImportIsRepeatedOrAccepted(boolean cluster) throws IOException {
    String cut = file("a b.rdb", "REDIS0010" + STRING.formatted("a") + "\0\u0001b\u0009").toString();
    String whole = file("whole.rdb", "REDIS0010" + STRING.formatted("c") + END).toString();
    Command.Progress none = (done, total) -> {};
    try (var served = TestServer.inMemory(cluster); var client = served.client()) {
      assertThrows(NoKVException.class, () -> run(served, none, Map.of("rdb", cut)));
      assertEquals(":1\r\n", client.call("EXISTS a"));
      run(served, (done, total) -> assertEquals(Set.of(cut, whole), marks(served)), Map.of("rdb", whole));
      // Refusals before the first change add no mark, and remove none.
      for (String file : List.of(cut, whole)) {
        assertThrows(NoKVException.class, () -> run(served, none, Map.of("rdb", file)));
      }
      run(served, none, Map.of("rdb", whole, "skip", "true", "match", "nothing"));
      assertEquals(Set.of(cut), marks(served));
      run(served, none, Map.of("rdb", whole, "skip", "true"));
      assertEquals(Set.of(), marks(served));
      client.call("DEL a");
      assertThrows(NoKVException.class, () -> run(served, none, Map.of("rdb", cut)));
      assertEquals(List.of(cut), run(served, none, Map.of("accept", "true")).get("accepted"));
      assertEquals(Set.of(), marks(served));
    }
  }

  /** A file with the key {@code a}, and with something that is left out. */
  private String fileThatLacks(String what) throws IOException {
    String start = "REDIS0014" + STRING.formatted("a");
    return file(what, switch (what) {
      case "database" -> start + "\u00fe\u0014" + STRING.formatted("b") + END;
      case "module" -> start + "\7\1b\u0081unknown!\0" + END;
      case "length" -> start + "\0\u0080\0\1\0\0" + "b".repeat(1 << 16) + "\1v" + END;
      case "function" -> start + "\u00f5\3bad" + END;
      case "command" -> start + END + MockPrimary.encode("NEWCOMMAND b");
      case "failure" -> start + END + MockPrimary.encode("LSET b 0 v");
      default -> start + END + "*2\r\n$3\r\nDEL";
    }).toString();
  }

  @ParameterizedTest
  @CsvSource({"database,false", "database,true", "module,false", "length,true", "function,false", "command,true",
      "failure,false", "tail,false"})
  void anImportThatLeavesSomethingOutFailsUntilThatIsAccepted(String what, boolean cluster) throws IOException {
    String file = fileThatLacks(what);
    Command.Progress none = (done, total) -> {};
    try (var served = TestServer.inMemory(cluster); var client = served.client()) {
      var failure = assertThrows(NoKVException.class, () -> run(served, none, Map.of("rdb", file)));
      assertTrue(String.valueOf(failure.getMessage()).startsWith("the import has left out 1 "), failure.getMessage());
      assertEquals(Set.of(file + UnfinishedImports.LEFT_OUT), marks(served));
      assertThrows(NoKVException.class, () -> run(served, none, Map.of("rdb", file, "skip", "true")));
      assertEquals(Set.of(file + UnfinishedImports.LEFT_OUT), marks(served));
      run(served, none, Map.of("rdb", file, "skip", "true", "match", "nothing", "accept", "true"));
      assertEquals(Set.of(file + UnfinishedImports.LEFT_OUT), marks(served), "a part cannot stand for the whole");
      run(served, none, Map.of("rdb", file, "skip", "true", "accept", "true"));
      assertEquals(Set.of(), marks(served));
      assertEquals(":1\r\n", client.call("EXISTS a"));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"database", "module", "length"})
  void aVerifiedImportWritesNothingIfItWouldLeaveOutASelectedKey(String what) throws IOException {
    String file = fileThatLacks(what);
    try (var served = TestServer.inMemory(); var client = served.client()) {
      assertThrows(NoKVException.class, () -> run(served, (_, _) -> {}, Map.of("rdb", file, "verify", "true")));
      assertEquals(":0\r\n", client.call("EXISTS a"));
      assertEquals(Set.of(), marks(served));
      assertEquals(Map.of(), run(served, (_, _) -> {}, Map.of("rdb", file, "match", "a")).get("left_out"));
    }
  }

  @Test
  void commandsOnOtherDatabasesAreNoOmissionUnlessTheyReachASelectedOne() throws IOException {
    String commands = Stream.of("SET a 1", "SELECT 20", "SET b 1", "SELECT 1", "FLUSHDB", "SET c 1", "NEWCOMMAND c",
        "MOVE c 2", "MOVE c 0", "COPY c d DB 0", "SWAPDB 0 1").map(MockPrimary::encode).collect(Collectors.joining());
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.call("SELECT 1");
      client.call("SET stays 1");
      ImportReport report = load(served, new KeySelection(null, Set.of(0), Existing.REPLACE), file("aof", commands));
      assertEquals("3 commands on selected and other keys", report.omissions());
      assertEquals("*1\r\n$5\r\nstays\r\n", client.call("KEYS *"));
    }
  }

  @Test
  void anImportLeavesTheMarkOfAnotherOneThatIsStillRunning() throws IOException {
    String file = file("dump.rdb", "REDIS0010" + STRING.formatted("a") + END).toString();
    try (var served = TestServer.inMemory(true)) {
      ImportMark.update(served.store(), imports -> imports.putAll(Map.of("running", 1L, "killed", 1L)));
      run(served, (done, total) -> ImportMark.update(served.store(), imports -> imports.put("running", 2L)),
          Map.of("rdb", file, "skip", "true"));
      assertEquals(Set.of("running"), marks(served));
    }
  }

  @Test
  void aDamagedFileReplacesNothing() throws IOException {
    Path file = file("dump.rdb",
        "REDIS0010" + STRING.formatted("a") + STRING.formatted("b") + "\u0002\u0001s\u0005\u0001x");
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.call("MSET a old s old");
      var arguments = Options.parse("import", ImportJob.command(context -> Map.of()).options(),
          Map.of("rdb", file.toString(), "replace", "true"));
      var job = RedisReplication.of(served.frontend()).importJob();
      assertThrows(CorruptException.class, () -> job.run(arguments, (done, total) -> {}));
      assertEquals("*3\r\n$3\r\nold\r\n$3\r\nold\r\n$-1\r\n", client.call("MGET a s b"));
    }
  }

  /** Goal: a value that was only half read is never visible. Method: damage a large list, and interrupt its import. */
  @Test
  void aHalfReadValueDoesNotStay() throws IOException {
    var list = new ByteArrayOutputStream();
    list.writeBytes(("REDIS0010" + STRING.formatted("a") + "\u0001\u0001l\u0080\u0000\u0001\u0000\u0000")
        .getBytes(StandardCharsets.ISO_8859_1));
    for (int i = 0; i < 40_000; i++) list.writeBytes(("\u003c" + "x".repeat(60)).getBytes(StandardCharsets.ISO_8859_1));
    Path damaged = Files.write(folder.resolve("cut.rdb"), list.toByteArray());
    KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
    var served = TestServer.on(store);
    assertThrows(CorruptException.class, () -> load(served, selection(Existing.REFUSE), damaged));
    try (var client = served.client()) {
      assertEquals("*1\r\n$1\r\na\r\n", client.call("KEYS *"));
      client.call("RPUSH l half");
      // as if the process had ended between two commits
      var applier = new ChangeApplier(RedisReplication.of(served.frontend()).context(), false, keys -> {});
      applier.add(0, keys -> PartialImportRecord.put(keys, 0, new byte[] {'l'}));
      applier.commit();
    }
    served.frontend().close();
    served.threads().close();
    try (var restarted = TestServer.on(store); var client = restarted.client()) {
      assertEquals("*1\r\n$1\r\na\r\n", client.call("KEYS *"));
      assertThrows(CorruptException.class, () -> load(restarted, selection(Existing.REPLACE), damaged));
      assertEquals(List.of("*1\r\n$1\r\na\r\n"), List.of(client.call("KEYS *")));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void acceptingDeletesAHalfReadValueAndFailsAnImportThatStillWritesIt(boolean cluster) throws IOException {
    Path file = file("list.rdb", "REDIS0010\1\1l\u0080\0\1\0\0" + ("<" + "x".repeat(60)).repeat(1 << 16) + END);
    try (var served = TestServer.inMemory(cluster); var client = served.client()) {
      var context = RedisReplication.of(served.frontend()).context();
      var accepted = new HashMap<String, Object>();
      var running = new FileImport(context, selection(Existing.REFUSE), false, bytes -> {
        if (!accepted.isEmpty() || !context.keyspaces().get().exists(text("l"))) return;
        accepted.putAll(run(served, (done, all) -> {}, Map.of("accept", "true")));
      });
      assertThrows(InvalidArgumentException.class, () -> running.run(List.of(file)));
      assertEquals("l", accepted.get("deleted_incomplete_key"));
      assertEquals(":0\r\n", client.call("EXISTS l"));
    }
  }

  @Test
  void aMissingFileIsCalledMissing(@TempDir Path empty) {
    Path file = empty.resolve("dump.rdb");
    assertEquals(file + " does not exist",
        assertThrows(InvalidArgumentException.class, () -> FileImport.files(file)).getMessage());
  }
}
