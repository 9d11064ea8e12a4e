package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.api.ConfigException;
import nokv.api.NoKV;
import nokv.config.HoconTopologyReader;
import nokv.redis.CommandBinder;
import nokv.redis.RedisModule;
import nokv.runtime.Node;
import nokv.runtime.plugins.UnusedOptions;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.service.host.ServiceHost;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.RegionHook;
import nokv.spi.RegionHookProvider;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStore;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;
import nokv.testkit.ManualClock;
import nokv.testkit.Program;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Goal: a setting takes effect, or the user hears of it. Method: set options of each kind of plugin without it. */
@Tag("extended")
final class UnusedOptionsTest {
  private static final String KEY = "5a".repeat(32);
  private static final String CLUSTER = """
      stores = [{ store_id = 1, listen_addr = "127.0.0.1:1" }, { store_id = 2, listen_addr = "127.0.0.1:2" },
        { store_id = 3, listen_addr = "127.0.0.1:3" }]
      """;
  private static final List<Option> OPTIONS = List.of(Option.of("key", Option.Type.TEXT, "", ""));
  private static final PluginRegistry PLUGINS = PluginRegistry.installed().with(VfsProvider.class, new Vault())
      .with(ServiceProvider.class, new Job()).with(ValueStoreProvider.class, new Blobs())
      .with(StorageEngineProvider.class, new ProbeEngineProvider()).with(RegionHookProvider.class, new Audit())
      .with(RedisModule.class, new Counter());

  /** The encrypting file system of a third party. */
  private record Vault(String name, List<Option> options, List<String> protectingOptions) implements VfsProvider {
    Vault() {
      this("vault", OPTIONS, List.of("key"));
    }

    @Override
    public Vfs open(Environment environment, Options given, PluginRegistry registry) {
      throw new AssertionError("it is not selected");
    }
  }

  private record Job(String name, List<Option> options) implements ServiceProvider {
    Job() {
      this("job", OPTIONS);
    }

    @Override
    public Service open(ServiceContext context) {
      throw new AssertionError("it is not named");
    }
  }

  private record Blobs(String name, List<Option> options) implements ValueStoreProvider {
    Blobs() {
      this("blobs", OPTIONS);
    }

    @Override
    public ValueStore open(Environment environment, Options given, Vfs vfs, String directory, boolean readOnly) {
      throw new AssertionError("it does not run");
    }
  }

  private record Audit(String name, List<Option> options) implements RegionHookProvider {
    Audit() {
      this("audit", OPTIONS);
    }

    @Override
    public RegionHook open(Environment environment, Options given, NodeConfig config) {
      throw new AssertionError("it does not run");
    }
  }

  private record Counter(String name, List<Option> options, String commandTable) implements RedisModule {
    Counter() {
      this("counter", OPTIONS, "");
    }

    @Override
    public void bind(CommandBinder commands, Options given, Environment environment) {
      throw new AssertionError("it does not run");
    }
  }

  @TempDir
  Path folder;

  private Path file(String text) throws IOException {
    return Files.writeString(folder.resolve("nokv.conf"), text.replace("CLUSTER", CLUSTER).replace(";", "\n"));
  }

  private List<UnusedOptions> unused(String text) throws IOException {
    NodeConfig config = new HoconTopologyReader().read(file(text), Map.of(), PLUGINS);
    return UnusedOptions.of(config, PLUGINS, ServiceHost.servicesOfServer(config, PLUGINS));
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      encrypted.key_file = k          | plugins.vfs = encrypted       | true
      encrypted.key_command = k       | plugins.vfs = encrypted       | true
      encrypted.master_key = k        | plugins.vfs = encrypted       | true
      encrypted.inner = os            | plugins.vfs = encrypted       | false
      vault.key = k                   | plugins.vfs = vault           | true
      fault.seed = 1                  | plugins.vfs = fault           | false
      raft.replicas = 3               | plugins.replicator = raft     | false
      blobs.key = k                   | plugins.value_store = blobs   | false
      plugins.value_store = blobs; vlog.threshold = 1KiB | plugins.value_store = vlog | false
      probe.background_threads = 2    | plugins.engine = probe        | false
      plugins.engine = probe; engine.sync = none | plugins.engine = lsm | false
      audit.key = k                   | stores = [...]                | false
      plugins.frontends = []; counter.key = k | plugins.frontends = [resp] | false
      tso.lease = 2s                  | plugins.oracle = tso          | false
      CLUSTER oracle.window = 1s      | plugins.oracle = local        | false
      plugins.frontends = []; resp.requirepass = p | plugins.frontends = [resp] | false
      job.key = k                     | plugins.services = [job]      | false
      backup_series.keep = 14d        | backup_series.directory = DIR | false
      graphite.prefix = p             | metrics.reporters = [graphite] | false
      """)
  void anUnusedOptionIsNamedWithTheLineThatStartsItsPlugin(String text, String line, boolean protectsData)
      throws IOException {
    List<UnusedOptions> found = unused(text);
    assertEquals(List.of(line + protectsData),
        found.stream().map(each -> each.message().replaceFirst(".*to start it, set ", "") + each.protectsData())
            .toList());
    assertTrue(text.contains(found.getFirst().keys().getFirst()), found::toString);
    assertEquals(List.of(), unused(text + "\n" + line.replace("stores = [...]", "CLUSTER")));
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      CLUSTER engine.key_write_limit = 9 | a cluster; remove it           | engine.key_write_limit = 9
      engine.sync_interval = 1s          | sync is not interval | engine { sync_interval = 1s, sync = interval }
      standby.password = p               | standby.source is not set      | standby { password = p, source = s }
      metrics.csv_interval = 1s          | metrics.csv_dir is not set     | metrics { csv_interval = 1s, csv_dir = d }
      metrics.report_interval = 1s | reporters is not set | metrics { report_interval = 1s, reporters = [graphite] }
      """)
  void anOptionThatDependsOnAnotherSettingIsNamedWithIt(String text, String advice, String mended) throws IOException {
    List<UnusedOptions> found = unused(text);
    assertTrue(found.size() == 1 && found.getFirst().message().endsWith(advice), found::toString);
    assertEquals(List.of(), unused(mended));
  }

  @ParameterizedTest
  @CsvSource({"gs://a/b, gs", "s3:/a/b, two slashes"})
  void aLocationThatWouldGetNoBackupIsNamed(String location, String named) throws IOException {
    String message = unused("backup_series.directory = \"" + location + "\"").getFirst().message();
    assertTrue(message.contains(named), message);
  }

  @Test
  void optionsThatSomeProcessReadsAreNotNamed() throws IOException {
    for (String text : List.of("plugins.vfs = fault; fault.inner = encrypted; encrypted.key_file = k",
        "encrypted.key_file = \"\"", "plugins.value_store = inline; vlog.threshold = 1KiB; engine.sync = none",
        "backup_series.directory = b; backup_s3.region = r; backup_upload.staging_directory = s; standby.source = s",
        "CLUSTER resp.requirepass = p; backup_series.directory = b; security.tls_ca = c; metrics.jmx = true")) {
      assertEquals(List.of(), unused(text), text);
    }
  }

  @Test
  void validationNamesThemAndAcceptsTheFileUnlessAKeyIsAmongThem() throws IOException {
    String output = InProcessLauncher.run("config", "validate", file("security.tls_ca = ca.pem").toString());
    assertTrue(output.contains("security.tls_ca has no effect"), output);
    var ended = InProcessLauncher.call("config", "validate", file("encrypted.master_key = \"" + KEY + "\"").toString());
    output = ended.toString();
    assertTrue(ended.code() != 0 && output.contains("plugins.vfs = encrypted") && !output.contains(KEY), output);
  }

  @Test
  void aServerNamesThemInItsEventsAndStatisticsButStaysHealthy() throws Exception {
    var config = NodeConfig.embedded(folder.toString()).with("metrics", "listen_addr", "127.0.0.1:0")
        .with("fault", "seed", 1);
    try (var node = new RunningNode(config)) {
      String health = node.ask("/health");
      assertTrue(health.startsWith("200") && !health.contains("fault.seed"), health);
      for (String page : List.of("/events", "/stats")) {
        String text = node.ask(page);
        assertTrue(text.contains("fault.seed has no effect"), text);
      }
    }
  }

  @Test
  void noPlainDataComeFromAnExistingStoreOrAGatewayBesideAKey() throws IOException {
    String old = folder.resolve("old").toString();
    String key = "-Dencrypted.master_key=" + KEY;
    InProcessLauncher.run("put", "k", "v", "--workdir", old);
    for (String line : List.of("put k w", "backup --to @/copy", "export --to @/copy", "checkpoint", "repair")) {
      String errors = InProcessLauncher.fail(2, (line.replace("@", folder.toString()) + " --workdir " + old + " " + key)
          .split(" "));
      assertTrue(errors.contains("encryption convert") && !errors.contains(KEY), errors);
    }
    assertFalse(Files.exists(folder.resolve("copy")));
    assertThrows(ConfigException.class, NoKV.options().directory(Path.of(old)).set("encrypted.master_key", KEY)::open);
    assertThrows(ConfigException.class,
        NoKV.options().members("127.0.0.1:1,127.0.0.1:2,127.0.0.1:3").set("encrypted.master_key", KEY)::open);

    String plugin = "-Dplugins.vfs=encrypted";
    InProcessLauncher.run("encryption", "convert", "--workdir", old, key, plugin);
    assertEquals("v", InProcessLauncher.run("get", "k", "--workdir", old, key, plugin).strip());
  }

  @Test
  void noNewStoreIsCreatedUnencryptedBesideAKey() throws IOException {
    String old = folder.resolve("old").toString();
    String key = "-Dencrypted.master_key=" + KEY;
    InProcessLauncher.run("put", "k", "v", "--workdir", old);
    InProcessLauncher.run("backup", "--to", folder + "/backup", "--workdir", old);
    Path target = folder.resolve("new");
    Path rdb = Files.writeString(folder.resolve("dump.rdb"), "REDIS0010");
    for (String line : List.of("put k v", "restore @/backup", "ingest --from @/backup", "import --rdb " + rdb)) {
      String[] words = (line.replace("@", folder.toString()) + " --workdir " + target + " " + key).split(" ");
      assertTrue(InProcessLauncher.fail(2, words).contains("plugins.vfs = encrypted"), line);
    }
    assertThrows(ConfigException.class, NoKV.options().directory(target).set("encrypted.key_file", "k")::open);
    var config = NodeConfig.embedded(target.toString()).with("metrics", "listen_addr", "127.0.0.1:0");
    assertThrows(ConfigException.class, () -> new RunningNode(config.with("encrypted", "key_command", "k")));
    var refusal = assertThrows(ConfigException.class,
        () -> Node.assemble(config.with("vault", "key", "k"), new ManualClock().environment(), PLUGINS));
    assertTrue(refusal.getMessage().contains("plugins.vfs = vault"));
    assertFalse(Files.exists(target));
    NoKV.options().vfs("mem").set("encrypted.master_key", KEY).open().close();
  }

  @Test
  void theLimitsOfTransactionsApplyInACluster() throws IOException {
    assertEquals(List.of(), unused("CLUSTER txn.keep_versions = 1h"));
  }

  static final class ClientProgram {
    public static void main(String[] args) {
      var options = NoKV.options().members("127.0.0.1:1,127.0.0.1:2,127.0.0.1:3");
      options.set("txn.max_transaction_size", "1MiB").set("engine.key_write_limit", 9).open().close();
    }
  }

  @Test
  void aClientOfAClusterWarnsOfAnOptionOfTheEmbeddedStore() throws Exception {
    String output = Program.run(Program.java(ClientProgram.class)).errors();
    assertTrue(output.contains("engine.key_write_limit has no effect") && !output.contains("txn."), output);
  }

  @ParameterizedTest
  @CsvSource({"backup_series.directory, keep = 1d", "metrics.csv_dir, csv_interval = 0s"})
  void anEmptyDirectoryCountsAsUnset(String key, String dependent) throws IOException {
    Path file = file(key + " = d;" + key.substring(0, key.indexOf('.') + 1) + dependent);
    String output = InProcessLauncher.run("config", "validate", file.toString(), "-D" + key + "=");
    assertTrue(output.contains("has no effect"), output);
  }

  @Test
  void anEmptyNameOfAFileTurnsOffNoProtection() throws IOException {
    for (String text : List.of("resp { tls_cert = '', tls_key = '' }", "CLUSTER security.token_file = ''",
        "CLUSTER security { tls_cert = '', tls_key = '', tls_ca = '' }")) {
      InProcessLauncher.fail(2, "config", "validate", file(text.replace('\'', '"')).toString());
    }
  }

  @ParameterizedTest
  @CsvSource({"--match=u*, --match", "--db=3, --db", "--rdb=dump.rdb, --rdb"})
  void aCommandNamesTheOptionThatItIgnores(String option, String named, @TempDir Path work) {
    String store = work.resolve("db").toString();
    InProcessLauncher.run("put", "k", "v", "--workdir", store);
    var ended = InProcessLauncher.call("export", "--workdir", store, "--to", work.resolve("out").toString(), option);
    assertTrue(ended.code() == 0 && ended.errors().contains(named + " has no effect"), ended::toString);
  }
}
