package nokv.launcher;

import static nokv.launcher.ThirdPartyPlugins.ALL;
import static nokv.launcher.ThirdPartyPlugins.BUNDLED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.LockedException;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.config.HoconTopologyReader;
import nokv.launcher.InProcessLauncher.Ended;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.Oracle;
import nokv.spi.OracleProvider;
import nokv.spi.PluginRegistry;
import nokv.spi.Replicator;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;
import nokv.testkit.FreePorts;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: no selection of plugins destroys data, and every harmless change of the selection works. Method: write with
 * one selection, run commands with another, and compare all files. Without its record, a directory is one of 0.3.0.
 */
@Tag("extended")
final class PluginRecordTest {
  private static final String LARGE = "v".repeat(5000);
  private static final byte[] KEY = {'k'};
  private static final String OF_BUNDLED = "PLUGINS-1,os,vlog,lsm,,ecb5fc8b";
  private static final String OF_BLOBS = "PLUGINS-1,os,blobs,lsm,,2bea1991";
  private static final String BLOBS = " -Dplugins.value_store=blobs";

  @TempDir
  private Path folder;
  private final Environment.Owned threads = Environment.system(2, 64 << 20, new MetricRegistry());

  @AfterEach
  void close() {
    threads.close();
  }

  private Path db() {
    return folder.resolve("db");
  }

  /** Runs a command on {@code db}, unless it has a directory. {@code @} stands for the folder of the test. */
  private Ended call(PluginRegistry plugins, String line) {
    String whole = line + (line.contains("--workdir") ? "" : " --workdir @db")
        + " -Dengine.wal_segment_size=64KiB -Dmetrics.listen_addr=127.0.0.1:0";
    var out = new StringWriter();
    var err = new StringWriter();
    int code = Cli.run(plugins, new PrintWriter(out), new PrintWriter(err),
        Stream.of(whole.split(" ", -1)).map(word -> word.replace("@", folder + "/")).toArray(String[]::new));
    return new Ended(code, out.toString(), err.toString());
  }

  private String run(String line) {
    Ended ended = call(ALL, line);
    assertEquals(0, ended.code(), ended::toString);
    return ended.out();
  }

  private void assertWhole(String options) {
    assertTrue(run("get k" + options).contains(LARGE));
  }

  private void assertRefused(PluginRegistry plugins, String advice, String... lines) throws IOException {
    var before = files();
    for (String line : lines) {
      Ended ended = call(plugins, line);
      assertTrue(ended.code() != 0 && ended.errors().contains(advice), line + ": " + ended);
      assertFalse(ended.errors().contains("repair"), ended::toString);
      assertEquals(before, files(), line);
    }
  }

  private Map<Path, Integer> files() throws IOException {
    var files = new TreeMap<Path, Integer>();
    try (var paths = Files.walk(db())) {
      for (Path path : paths.toList()) {
        files.put(path, Files.isDirectory(path) ? 0 : Arrays.hashCode(Files.readAllBytes(path)));
      }
    }
    return files;
  }

  private static List<String> records(Path directory) throws IOException {
    try (var paths = Files.list(directory)) {
      return paths.map(path -> path.getFileName().toString()).filter(name -> name.startsWith("PLUGINS")).toList();
    }
  }

  private void setRecords(String... names) throws IOException {
    for (String name : records(db())) Files.delete(db().resolve(name));
    for (String name : names) Files.createFile(db().resolve(name));
  }

  @Test
  void everyCommandAndTheEmbeddedApiRefuseAnotherValueStore() throws IOException {
    run("put k " + LARGE + BLOBS);
    run("export --to @tables" + BLOBS);
    run("backup --to @backup" + BLOBS);
    assertEquals(List.of(OF_BLOBS), records(db()));
    assertRefused(ALL, "Set plugins.value_store = blobs,", "get k", "put a b", "scan", "stats", "check", "manifest",
        "vlog", "repair", "repair --confirm-value-store", "checkpoint", "export --to @other", "ingest --from @tables",
        "backup --to @second", "restore @backup");
    String message = String.valueOf(assertThrows(ConfigException.class, () -> NoKV.open(db())).getMessage());
    assertTrue(message.contains("plugins.value_store = blobs (install it first)"), message);
    assertWhole(BLOBS);
  }

  @ParameterizedTest
  @CsvSource({"vfs, inverted, os", "vfs, os, inverted", "value_store, inverted, vlog", "value_store, vlog, inverted",
      "value_store, vlog, blobs", "engine, nested, lsm", "engine, lsm, nested"})
  void aPluginThatReadsOtherDataIsRefused(String slot, String written, String other) throws IOException {
    String option = " -Dplugins." + slot + "=";
    run("put k " + LARGE + option + written);
    assertRefused(ALL, "plugins." + slot + " = " + written, "put a b" + option + other, "repair" + option + other);
    assertWhole(option + written);
  }

  @ParameterizedTest
  @ValueSource(strings = {"vfs=plain", "vfs=inverted"})
  void theBackupOfAClusterUsesThePluginsOfItsProcess(String setting) throws IOException {
    Path file = Files.writeString(folder.resolve("cluster.conf"), """
        engine { wal_segment_size = 64KiB, reserve_size = 0 }
        metrics.listen_addr = "127.0.0.1:0"
        stores = [{ store_id = 1, listen_addr = "127.0.0.1:%d" }]
        regions = [{ id = 1, epoch { version = 1, conf_version = 1 }, peers = [{ store_id = 1, peer_id = 101 }] }]
        """.formatted(FreePorts.free(FreePorts.STANDBY_OFFSET)));
    NodeConfig config = new HoconTopologyReader().read(file, Map.of(), ALL);
    try (var store = new RunningNode(config.withStoreId(1L).withDirectory(folder + "/store"))) {
      store.store().put(KEY, LARGE.getBytes(StandardCharsets.UTF_8));
      var output = new StringWriter();
      assertEquals(0, Cli.run(ALL, new PrintWriter(output), new PrintWriter(output), "backup", "--config",
          file.toString(), "--to", folder + "/backup", "-Dplugins." + setting), output::toString);
    }
    run("restore @backup -Dplugins." + setting);
    assertWhole(" -Dplugins." + setting);
  }

  /** @param perMilli its timestamps in a millisecond */
  private record ScaledTime(String name, long perMilli) implements OracleProvider {
    @Override
    public Oracle open(Environment environment, Options options, NodeConfig config, Replicator replicator) {
      var last = new AtomicLong(environment.clock().millis() * perMilli);
      return new Oracle() {
        @Override
        public long tryNext() {
          return last.incrementAndGet();
        }

        @Override
        public CompletionStage<Long> next() {
          return CompletableFuture.completedFuture(tryNext());
        }

        @Override
        public Map<String, Object> stats() {
          return Map.of();
        }

        @Override
        public void close() {}
      };
    }
  }

  @ParameterizedTest
  @CsvSource({"1, true", "262144, false", "1000000, true"})
  void anOracleWithAnotherUnitIsWarnedOf(long perMilli, boolean warned) {
    var config = NodeConfig.embedded("db").with("engine", "wal_segment_size", "64KiB")
        .withPlugins(new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "scaled", List.of()));
    var plugins = ALL.with(OracleProvider.class, new ScaledTime("scaled", perMilli));
    try (Node node = Node.assemble(config, threads.environment(), plugins)) {
      node.store();
      assertEquals(warned, node.environment().events().after(0).toString().contains("Timestamp.of"));
    }
  }

  @Test
  void anEngineNeedsNoOptions() {
    run("put k " + LARGE + " -Dplugins.engine=bare");
    assertWhole(" -Dplugins.engine=bare");
    var config = NodeConfig.embedded("db")
        .withPlugins(new NodeConfig.Plugins("os", "vlog", "bare", "local", "local", List.of()));
    assertTrue(ProcessEnvironment.serverBudget(config, ALL) > 0);
  }

  /** A compressing store leaves many values as they are. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void oneChangedValueAmongManyNeedsItsValueStore(boolean expires) {
    var disk = MemVfs.plain();
    try (Node node = node(disk, "partial", "always")) {
      for (byte key = 0; key < 60; key++) {
        byte[] value = new byte[key == 30 ? 5001 : 5000];
        if (expires) node.store().put(ColumnFamily.DEFAULT, new byte[] {key}, value, Duration.ofDays(1));
        else node.store().put(new byte[] {key}, value);
      }
    }
    try (Node wrong = node(disk, "vlog", "always"); Node right = node(disk, "partial", "always")) {
      assertThrows(ConfigException.class, wrong::store);
      assertArrayEquals(new byte[5001], right.store().get(new byte[] {30}));
    }
  }

  @Test
  void aWrappedFileSystemIsRecorded() throws IOException {
    run("put k " + LARGE + " -Dplugins.vfs=fault -Dfault.inner=inverted");
    assertRefused(ALL, "plugins.vfs = inverted", "repair -Dplugins.vfs=fault");
    assertWhole(" -Dplugins.vfs=inverted");
  }

  @Test
  void theLogOfAnotherReplicatorIsKept() throws IOException {
    run("put k v -Dplugins.replicator=logging");
    run("check");
    assertRefused(ALL, "plugins.replicator = logging", "put a b");
  }

  @ParameterizedTest
  @ValueSource(strings = {"value_store=inline", "value_store=plain", "vfs=fault", "vfs=plain", "engine=plain",
      "replicator=plain"})
  void aPluginThatReadsTheSameDataCanComeAndGo(String setting) throws IOException {
    run("put k " + LARGE);
    run("put a " + LARGE + " -Dplugins." + setting);
    assertEquals(setting.endsWith("plain"), records(db()).getFirst().contains("plain"));
    run("put b c");
    assertEquals(List.of(OF_BUNDLED), records(db()));
    assertWhole("");
  }

  @Test
  void aValueStoreWithoutValuesCanBeReplaced() throws IOException {
    run("put a b" + BLOBS);
    assertEquals(0, call(BUNDLED, "put c d").code());
    run("put k " + LARGE + BLOBS);
    assertEquals(List.of(OF_BLOBS), records(db()));
  }

  @Test
  void aCheckpointKeepsThePluginsAndABackupNeedsNone() throws IOException {
    run("put k " + LARGE + BLOBS);
    run("checkpoint --name copy" + BLOBS);
    assertEquals(List.of(OF_BLOBS), records(db().resolve("checkpoints/copy")));
    run("backup --to @backup" + BLOBS);
    run("restore @backup --workdir @restored");
    assertEquals(List.of(OF_BUNDLED), records(folder.resolve("restored")));
    assertWhole(" --workdir @restored");
  }

  @Test
  void theRecordSurvivesEncryptionAndItsRemoval() throws IOException {
    String key = " -Dplugins.vfs=encrypted -Dencrypted.master_key=" + "0123456789abcdef".repeat(4);
    run("put k " + LARGE + BLOBS);
    run("encryption convert" + key + BLOBS);
    assertFalse(run("encryption status" + key).contains("PLUGINS"));
    assertRefused(ALL, "plugins.value_store = blobs", "repair" + key);
    run("encryption remove" + key + BLOBS);
    assertWhole(BLOBS);
  }

  @ParameterizedTest
  @CsvSource({"blobs, false", "blobs, true", "remote, false", "remote, true"})
  void theValuesOfAnEarlierReleaseAreNotTakenForLost(String store, boolean flushed) throws IOException {
    String option = " -Dplugins.value_store=" + store;
    run("put k " + LARGE + option);
    if (flushed) run("checkpoint" + option);
    setRecords();
    assertRefused(ALL, "plugins.value_store = " + store, "put a b", "check", "repair --confirm-value-store");
    assertRefused(BUNDLED, "plugins.value_store", "put a b", "repair");
    Files.delete(db().resolve("CURRENT"));
    assertRefused(BUNDLED, "plugins.value_store", "repair");
    run("repair" + option);
    assertWhole(option);
    assertEquals(List.of(), records(db()), "a reader records nothing");
    run("put a b" + option);
    assertTrue(records(db()).getFirst().contains(store));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void lostValuesAreRepairedWithARecordOrAConfirmation(boolean recorded) throws IOException {
    run("put lost " + LARGE);
    run("put k " + LARGE + " -Dplugins.value_store=inline");
    Files.delete(db().resolve("vlog/bucket-000/000001.vlog"));
    if (!recorded) {
      setRecords();
      assertRefused(ALL, "--confirm-value-store", "repair");
    }
    assertTrue(call(ALL, recorded ? "repair" : "repair --confirm-value-store").out().contains("tables_kept"));
    assertWhole("");
  }

  @Test
  void aDamagedValueOfAnEarlierReleaseIsRepairedWithoutAConfirmation() throws IOException {
    run("put k " + LARGE);
    run("put lost " + LARGE);
    run("checkpoint");
    setRecords();
    Path segment = db().resolve("vlog/bucket-000/000001.vlog");
    Files.write(segment, Arrays.copyOf(Files.readAllBytes(segment), 7000));
    assertTrue(call(ALL, "repair").out().contains("tables_kept"));
    assertWhole("");
  }

  /** A record is outdated if the selection was changed during a rollback to 0.3.0. */
  @ParameterizedTest
  @ValueSource(strings = {"PLUGINS-1,os,vlog,lsm,,00000000", "PLUGINS-", OF_BUNDLED, OF_BUNDLED + " " + OF_BLOBS})
  void aDamagedOrOutdatedRecordIsReplaced(String names) throws IOException {
    run("put k " + LARGE + BLOBS);
    setRecords(names.split(" ", -1));
    assertRefused(BUNDLED, "plugins.value_store", "check", "repair");
    run("put a b" + BLOBS);
    assertEquals(List.of(OF_BLOBS), records(db()));
    assertWhole(BLOBS);
  }

  @Test
  void anOutdatedRecordDoesNotLetARepairDropTheValuesOfAStoreThatIsNotInstalled() throws IOException {
    String remote = " -Dplugins.value_store=remote";
    run("put k " + LARGE + remote);
    run("checkpoint" + remote);
    setRecords(OF_BUNDLED);
    for (String command : List.of("put a b", "check")) {
      Ended ended = call(BUNDLED, command);
      assertTrue((ended.out() + ended.errors()).contains("plugins.value_store"), ended::toString);
    }
    Files.createFile(db().resolve("remote.dat"));
    assertRefused(BUNDLED, "--confirm-value-store", "repair");
    assertWhole(remote);
  }

  @Test
  void theRecordOfALaterReleaseIsRefused() throws IOException {
    run("put a b");
    setRecords("PLUGINS-2,os,fed637ca");
    assertRefused(ALL, "use a newer build", "put a b", "repair");
  }

  private record GivenDisk(String name, MemVfs disk) implements VfsProvider {
    @Override
    public Vfs open(Environment environment, Options options, PluginRegistry registry) {
      return disk;
    }
  }

  private Node node(MemVfs disk, String valueStore, String sync) {
    var config = NodeConfig.embedded("db").with("engine", "wal_segment_size", "64KiB").with("engine", "sync", sync)
        .withPlugins(new NodeConfig.Plugins("os", valueStore, "lsm", "local", "local", List.of()));
    return Node.assemble(config, threads.environment(), ALL.with(VfsProvider.class, new GivenDisk("os", disk)));
  }

  /** With the wrong value store, replay would take these writes for a torn tail and remove them. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void unsyncedWritesSurviveAKillAndTheWrongValueStore(boolean recorded) {
    var disk = MemVfs.strict(1);
    Node killed = node(disk, "blobs", "none");
    killed.store().put(KEY, new byte[5000]);
    MemVfs left = disk.afterProcessCrash();
    untilPowerLoss(killed::close);
    if (!recorded) left.delete("db/" + OF_BLOBS);
    try (Node wrong = node(left, "vlog", "always"); Node right = node(left, "blobs", "always")) {
      assertThrows(ConfigException.class, wrong::store);
      assertArrayEquals(new byte[5000], right.store().get(KEY));
      assertThrows(LockedException.class, wrong::store, "so that a command turns to the running node");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aPowerLossAtAnyOperationLeavesTheOldRecordOrTheNew(boolean recorded) {
    for (int at = 1;; at++) {
      var disk = MemVfs.strict(at);
      try (Node node = node(disk, "vlog", "always")) {
        node.store().put(KEY, new byte[5000]);
      }
      if (!recorded) disk.delete("db/" + OF_BUNDLED);
      disk.cutPowerAt(disk.operations() + at);
      untilPowerLoss(() -> {
        try (Node node = node(disk, "plain", "always")) {
          node.engine();
        }
      });
      boolean finished = !disk.poweredOff();
      MemVfs left = disk.afterPowerLoss(finished ? 0 : 0.5);
      var records = left.list("db").stream().filter(name -> name.startsWith("PLUGINS")).toList();
      if (recorded) assertEquals(1, records.size(), "operation " + at);
      try (Node wrong = node(left, "blobs", "always"); Node right = node(left, "plain", "always")) {
        assertThrows(ConfigException.class, wrong::store, "operation " + at);
        assertArrayEquals(new byte[5000], right.store().get(KEY), "operation " + at);
      }
      if (!finished) continue;
      assertTrue(records.getFirst().contains("plain"));
      return;
    }
  }

  private static void untilPowerLoss(Runnable work) {
    try {
      work.run();
    } catch (NoKVException e) {
      if (!MemVfs.isPowerOff(e)) throw e;
    }
  }

  @Test
  void aStoreOpensOnADiskWithoutSpaceForTheRecord() throws IOException {
    var rule = Map.of("op", "create", "path", "PLUGINS-*", "action", "full");
    NoKV.options().directory(db()).vfs("fault").set("fault.rules", List.of(rule)).open().close();
    assertEquals(List.of(), records(db()));
  }

  @ParameterizedTest
  @CsvSource({"oracle, tso", "replicator, raft"})
  void aClusterWithAPluginForOneProcessIsRefused(String slot, String right) {
    String file = "../raft_config.example.json";
    String advice = "set plugins." + slot + " = " + right;
    for (String command : List.of("config validate " + file, "count --config " + file)) {
      assertTrue(InProcessLauncher.fail(2, (command + " -Dplugins." + slot + "=local").split(" ")).contains(advice));
    }
    assertFalse(InProcessLauncher.run("config", "validate", file).contains(advice));
  }
}
