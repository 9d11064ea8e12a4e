package nokv.launcher;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import nokv.admin.RunningImports;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.LockedException;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.api.WriteBatch;
import nokv.runtime.Node;
import nokv.runtime.backup.Backup;
import nokv.runtime.backup.BackupChain;
import nokv.runtime.fence.UnfinishedMark;
import nokv.service.Failures;
import nokv.spi.Command;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Topology;
import nokv.spi.Vfs;
import nokv.spi.VfsFiles;
import nokv.spi.VfsProvider;
import nokv.spi.txn.Stages;
import nokv.testkit.StoredFiles;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a directory that an operation has filled halfway does not open, and the advice of the message completes it.
 * Method: cut the power at the file operations of each one; then the directory is as before, complete, or refused.
 */
@Tag("extended")
final class UnfinishedMarkTest {
  private static final String TARGET = "new/db";

  /** Gives each node the disk of the test. */
  public static final class SharedDisk implements VfsProvider {
    private MemVfs disk = MemVfs.strict(1);

    @Override
    public String name() {
      return "shared";
    }

    @Override
    public Vfs open(Environment environment, Options options, PluginRegistry registry) {
      return disk;
    }
  }

  @TempDir
  private Path folder;
  private final Environment.Owned threads = Environment.system(2, 64 << 20, new MetricRegistry());
  private PluginRegistry plugins = PluginRegistry.installed();
  private SharedDisk shared = new SharedDisk();
  private long beforeMistake;

  /** The store {@code source} with its backups and exported tables. */
  @BeforeEach
  void createSource() throws IOException {
    Path services = Files.createDirectories(folder.resolve("META-INF/services"));
    Files.writeString(services.resolve(VfsProvider.class.getName()), SharedDisk.class.getName());
    ClassLoader before = Thread.currentThread().getContextClassLoader();
    try (var loader = new URLClassLoader(new URL[] {folder.toUri().toURL()}, before)) {
      Thread.currentThread().setContextClassLoader(loader);
      plugins = PluginRegistry.installed();
    } finally {
      Thread.currentThread().setContextClassLoader(before);
    }
    shared = (SharedDisk) plugins.get(VfsProvider.class, "shared");
    with(config("source").with("txn", "keep_versions", "1h"), node -> {
      node.store().write(new WriteBatch().put(ColumnFamily.DEFAULT, new byte[] {1}, new byte[5000]));
      long next = node.store().backup(Path.of("full"), 0, bytes -> {});
      beforeMistake = node.store().write(new WriteBatch().put(ColumnFamily.DEFAULT, new byte[] {0}, new byte[1])
          .put(ColumnFamily.DEFAULT, new byte[] {9}, new byte[1]));
      node.store().delete(new byte[] {1});
      node.store().backup(Path.of("later"), next, bytes -> {});
      return Stages.await(node.engine().flush().thenApply(done -> true));
    });
    command("export", config("source"), "to", "tables");
  }

  @AfterEach
  void close() {
    threads.close();
  }

  private static NodeConfig config(String directory) {
    return NodeConfig.embedded(directory)
        .withPlugins(new NodeConfig.Plugins("shared", "vlog", "lsm", "local", "local", List.of()))
        .with("engine", "wal_segment_size", "64KiB").with("engine", "memtable_size", "64KiB")
        .with("vlog", "segment_size", "64KiB");
  }

  private static NodeConfig storeOfCluster(String directory) {
    var store = new Topology.Store(1, "127.0.0.1:1", "127.0.0.1:1", "", "", "");
    var region = new Topology.Region(1, KeyRange.ALL, 1, 1, List.of(new Topology.Peer(1, 101)), 1);
    return config(directory).withTopology(new Topology(1, null, List.of(store), List.of(region))).withStoreId(1L);
  }

  private <T> T with(NodeConfig config, Function<Node, T> action) {
    try (var node = Node.assemble(config, threads.environment(), plugins)) {
      return action.apply(node);
    }
  }

  private Map<String, Object> command(String name, NodeConfig config, String... arguments) {
    var given = new HashMap<String, Object>();
    for (int i = 0; i < arguments.length; i += 2) given.put(arguments[i], arguments[i + 1]);
    Command command = plugins.all().stream().flatMap(provider -> provider.commands().stream())
        .filter(each -> each.name().equals(name) && each.options().stream().map(option -> option.name()).toList()
            .containsAll(given.keySet()))
        .findFirst().orElseThrow();
    return command.action()
        .run(new Command.Context(config.withReadOnly(command.readOnly()), threads.environment(), plugins,
            Options.parse(name, command.options(), given), (bytes, total) -> {}));
  }

  private void restore(String directory, long at, String... backups) {
    with(config(directory), node -> {
      BackupChain.read(node.vfs(), List.of(backups)).restore(node, at, bytes -> {});
      return true;
    });
  }

  private Path rdb(String content) throws IOException {
    return Files.write(folder.resolve("dump.rdb"), ("REDIS0010" + content).getBytes(ISO_8859_1));
  }

  /** The numbers of keys in the families that the operations write, or why the directory is refused. */
  private String state(String directory) {
    try {
      return with(config(directory).withReadOnly(true), node -> {
        var keys = new ArrayList<Integer>();
        for (ColumnFamily family : List.of(ColumnFamily.DEFAULT, ColumnFamily.REDIS, ColumnFamily.LOCAL)) {
          try (var cursor = node.engine().scan(family.id(), KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
            int count = 0;
            while (cursor.next()) count++;
            keys.add(family.equals(ColumnFamily.LOCAL) ? Math.min(count, 1) : count);
          }
        }
        return keys.toString();
      });
    } catch (NoKVException e) {
      return Objects.requireNonNull(e.getMessage());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"restore", "ingest", "repair", "checkpoint", "promote", "recover", "import"})
  void aPowerLossLeavesNoHalfStore(String operation) throws IOException {
    cutPower(operation, 9);
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(strings = {"restore", "ingest", "repair", "checkpoint", "promote", "recover", "import"})
  void aPowerLossAtAnyFileOperationLeavesNoHalfStore(String operation) throws IOException {
    cutPower(operation, 1);
  }

  private void cutPower(String name, int step) throws IOException {
    String file = rdb("\0\u0001a\u00011\0\u0001b\u00012\u00ff\0\0\0\0\0\0\0\0").toString();
    String directory = List.of("repair", "promote", "recover").contains(name) ? "source" : TARGET;
    if (name.equals("repair")) shared.disk.delete("source/CURRENT");
    if (name.equals("repair")) shared.disk.syncDirectory("source");
    if (name.equals("recover")) command("promote", storeOfCluster(directory));
    Runnable operation = switch (name) {
      case "restore" -> () -> restore(directory, beforeMistake, "full", "later");
      case "ingest" -> () -> command(name, config(directory), "from", "tables");
      case "import" -> () -> command(name, config(directory), "rdb", file, "skip", "true");
      case "repair" -> () -> command(name, config(directory));
      case "checkpoint" -> () -> with(config("source"),
          node -> Stages.await(node.engine().checkpoint(directory).thenApply(done -> true)));
      default -> () -> command(name, storeOfCluster(directory));
    };
    MemVfs start = shared.disk;
    String before = state(directory);
    shared.disk = start.afterProcessCrash();
    operation.run();
    String complete = state(directory);
    assertTrue(complete.startsWith("["), complete);
    int refusals = 0;
    for (int at = 1;; at += step) {
      MemVfs disk = start.afterProcessCrash();
      shared.disk = disk;
      disk.cutPowerAt(disk.operations() + at);
      try {
        operation.run();
      } catch (RuntimeException e) {
        if (!disk.poweredOff()) throw e;
      }
      if (!disk.poweredOff()) break;
      shared.disk = disk.afterPowerLoss(at % 3 / 2.0);
      String found = state(directory);
      String where = name + ", power lost at operation " + at + ": " + found;
      if (found.equals(before) || found.equals(complete)) continue;
      refusals++;
      assertTrue(found.contains("`" + name + "` has not finished"), where);
      assertEquals(found, assertThrows(NoKVException.class, () -> command("check", config(directory))).getMessage());
      if (found.contains("delete the directory")) VfsFiles.deleteTree(shared.disk, directory);
      operation.run();
      assertEquals(complete, state(directory), where);
    }
    assertTrue(refusals > 0 || step > 1 && name.equals("promote"), name);
  }

  @Test
  void everyCommandRefusesAMarkedDirectoryAndChangesNothing() {
    new UnfinishedMark(shared.disk, "source", UnfinishedMark.Operation.RESTORE).set();
    List<String> files = shared.disk.list("source");
    for (Runnable use : List.<Runnable>of(() -> with(config("source"), Node::store),
        () -> with(storeOfCluster("source"), Node::engine), () -> command("check", config("source")),
        () -> command("manifest", config("source")), () -> command("vlog", config("source")),
        () -> command("repair", config("source")), () -> command("export", config("source"), "to", "other"),
        () -> command("ingest", config("source"), "from", "tables"),
        () -> command("import", config("source"), "rdb", "none"), () -> command("promote", storeOfCluster("source")),
        () -> command("recover", storeOfCluster("source")))) {
      String message = assertThrows(NoKVException.class, use::run).getMessage();
      assertTrue(message.contains("`restore` has not finished") && message.contains("restore again"), message);
    }
    assertEquals(files, shared.disk.list("source"));
  }

  @Test
  void aStoreOfAHalfRestoredClusterIsNotExported() {
    with(config("source"), node -> node.store().put(ColumnFamily.STANDBY, UnfinishedMark.clusterKey(), new byte[0]));
    String message = assertThrows(NoKVException.class, () -> command("export", config("source"), "to", "half"))
        .getMessage();
    assertTrue(message.contains("`restore` into its cluster has not finished"), message);
  }

  @Test
  void aRefusalLeavesAStoreUsable() {
    restore(TARGET, 0, "full");
    StoredFiles.flipBit(shared.disk, "later/000001.sst", 20);
    StoredFiles.flipBit(shared.disk, "tables/000001.sst", 20);
    String source = state("source");
    String restored = state(TARGET);
    assertThrows(InvalidArgumentException.class, () -> restore("source", 0, "full"));
    assertThrows(CorruptException.class, () -> restore(TARGET, 0, "later"));
    assertThrows(CorruptException.class, () -> command("ingest", config("source"), "from", "tables"));
    assertThrows(InvalidArgumentException.class, () -> command("import", config("source"), "rdb", "none"));
    assertThrows(ConfigException.class, () -> command("recover", storeOfCluster("source")));
    assertEquals(List.of(source, restored), List.of(state("source"), state(TARGET)));
  }

  @Test
  void aFailureLeavesNoEmptyOrPartialStore() throws IOException {
    StoredFiles.flipBit(shared.disk, "full/000001.sst", 20);
    assertThrows(CorruptException.class, () -> restore(TARGET, 0, "full"));
    assertTrue(state(TARGET).contains("`restore` has not finished"));
    String cut = rdb("\0\u0001a\u00011\0\u0001b\u0009").toString();
    assertThrows(NoKVException.class, () -> command("import", config("source"), "rdb", cut));
    assertTrue(state("source").contains("`import` has not finished"));
  }

  @Test
  void neitherABackupNorUnfinishedTablesPassForMore() {
    assertTrue(state("full").contains("is a backup, not a store"), state("full"));
    for (boolean backup : new boolean[] {false, true}) {
      MemVfs start = shared.disk;
      boolean refused = false;
      for (int at = 1;; at++) {
        MemVfs disk = start.afterProcessCrash();
        shared.disk = disk;
        disk.cutPowerAt(disk.operations() + at);
        NodeConfig source = config("source").withReadOnly(true);
        try {
          if (backup) with(source, node -> node.store().backup(Path.of("copy"), 0, bytes -> {}));
          else command("export", source, "to", "copy");
        } catch (NoKVException e) {
          if (!disk.poweredOff()) throw e;
        }
        if (!disk.poweredOff()) break;
        shared.disk = disk.afterPowerLoss(1);
        if (!shared.disk.exists("copy/000001.sst")) continue;
        if (backup && !shared.disk.exists("copy/UNFINISHED-backup")) Backup.read(shared.disk, "copy");
        try {
          command("ingest", config(TARGET), "from", "copy");
          assertEquals(state("source"), state(TARGET));
        } catch (NoKVException e) {
          refused = true;
          assertTrue(e.getMessage().contains("has not finished"), e.getMessage());
          assertFalse(shared.disk.exists(TARGET));
        }
      }
      assertTrue(refused);
      shared.disk = start;
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"tables", "later"})
  void ingestRefusesADirectoryThatLacksAListedTableButTakesTablesWithoutAList(String from) {
    shared.disk.rename(from + "/000001.sst", from + "/000002.sst");
    String message = assertThrows(CorruptException.class, () -> command("ingest", config(TARGET), "from", from))
        .getMessage();
    assertTrue(message.contains("000001.sst is missing") && message.contains("directory of their own"), message);
    assertFalse(shared.disk.exists(TARGET));
    shared.disk.delete(from + (from.equals("tables") ? "/EXPORT" : "/BACKUP"));
    assertEquals(1, command("ingest", config(TARGET), "from", from).get("tables"));
  }

  @Test
  void ingestRefusesAnExportWithAnotherTableOrADamagedList() {
    for (String file : List.of("tables/000001.sst", "tables/EXPORT")) {
      byte[] right = StoredFiles.read(shared.disk, file);
      StoredFiles.replace(shared.disk, file, StoredFiles.read(shared.disk, "full/000001.sst"));
      String message = assertThrows(CorruptException.class, () -> command("ingest", config(TARGET), "from", "tables"))
          .getMessage();
      assertTrue(message.startsWith(file), message);
      StoredFiles.replace(shared.disk, file, right);
    }
  }

  /** Each backup has one entry, so all tables have the same name and size. */
  @Test
  void aTableOfAnotherBackupIsRefused() {
    for (String series : List.of("a", "b")) {
      with(config("source-" + series).with("txn", "keep_versions", "1h"), node -> {
        long next = 0;
        for (byte i = 0; i < 3; i++) {
          node.store().put(new byte[] {i}, new byte[1]);
          next = node.store().backup(Path.of(series + i), next, bytes -> {});
        }
        return next;
      });
    }
    for (List<String> swap : List.of(List.of("b1", "b2"), List.of("b2", "b1"), List.of("b1", "b0"),
        List.of("a0", "b0"))) {
      String table = swap.getLast() + "/000001.sst";
      byte[] right = StoredFiles.read(shared.disk, table);
      StoredFiles.replace(shared.disk, table, StoredFiles.read(shared.disk, swap.getFirst() + "/000001.sst"));
      for (Runnable use : List.<Runnable>of(() -> restore(TARGET, 0, "b0", "b1", "b2"),
          () -> command("ingest", config("source"), "from", swap.getLast()))) {
        String message = assertThrows(CorruptException.class, use::run).getMessage();
        assertTrue(message.contains("of another backup"), message);
      }
      StoredFiles.replace(shared.disk, table, right);
    }
    restore(TARGET, 0, "b0", "b1", "b2");
  }

  @Test
  void theAdviceForADamagedTableOfABackupIsNotThatForAStore() {
    for (String backup : List.of("later", "full")) {
      StoredFiles.flipBit(shared.disk, backup + "/000001.sst", 20);
      String[] chain = backup.equals("full") ? new String[] {"full"} : new String[] {"full", "later"};
      String message = Failures.describe(assertThrows(CorruptException.class, () -> restore(TARGET, 0, chain)));
      assertTrue(message.startsWith(backup) && message.contains("another copy") && !message.contains("Run "), message);
    }
  }

  @Test
  void aRunningNodeKeepsTheMarkOnlyIfItStopsDuringAnImport() {
    for (boolean stops : new boolean[] {false, true}) {
      with(config("source"), node -> {
        node.engine();
        var imports = new RunningImports(node);
        Command failing = imports.marking(new Command("import", "", false, List.of(), context -> {
          assertThrows(LockedException.class, () -> UnfinishedMark.requireNone(shared.disk, "source"));
          if (stops) imports.close();
          throw new CorruptException("damaged");
        }));
        return assertThrows(CorruptException.class, () -> failing.action().run(new Command.Context(node.config(),
            threads.environment(), plugins, Options.parse("import", List.of(), Map.of()), (bytes, total) -> {})));
      });
      assertEquals(stops, state("source").contains("`import` has not finished"));
    }
  }
}
