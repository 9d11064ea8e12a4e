package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.ConfigUtil;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import nokv.config.HoconTopologyReader;
import nokv.launcher.InProcessLauncher.Ended;
import nokv.launcher.cli.CommandErrors;
import nokv.launcher.cli.NodeOptions;
import nokv.protocol.resp.settings.RespOptions;
import nokv.runtime.access.Security;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.standby.StandbyOptions;
import nokv.testkit.AwkwardText;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/** What the command line answers to files and arguments as people write them. */
@Tag("extended")
final class UserInputTest {
  private static final String CLUSTER = "stores = [{ store_id = 1, listen_addr = \"127.0.0.1:20170\" }], "
      + "regions = [{ id = 1, peers = [{ store_id = 1, peer_id = 1 }] }]\n";

  @TempDir
  Path directory;

  private String file(String text) throws IOException {
    return Files.writeString(directory.resolve("f.conf"), text).toString();
  }

  private static void assertHidden(Object output) {
    assertFalse(output.toString().contains("hunter"), output::toString);
  }

  @ParameterizedTest
  @ValueSource(strings = {"resp.requirepass = hunter2", "resp.masterauth = hunter2", "metrics.password = hunter2",
      "standby.password = hunter2", "resp.users = [\"a on >hunter2,hunter3 <hunter4 +@all\"]",
      "resp.users = \"a on >hunter2\"", "resp.users { a = hunter2 }", "resp.users = [{ a = hunter2 }]",
      "resp.users = [{ name = a, password = hunter2 }]", "resp.users = [\"a on hunter2\"]",
      "resp.requirepass = [hunter2]", "resp.requirepass = hunter2[1]", "resp.requirepass = a:hunter2",
      "resp.requirepass = a,hunter2", "resp.requirepass = \"hunter2", "resp.requirepass = \"a\\hunter2\"",
      "resp.requirepass hunter2\nworkdir = d", "requirepass hunter2", "resp.requirpass = hunter2=",
      "resp.users = [\n a on >hunter2 +@all\n]", "a = [1], resp.requirepass = hunter2 ${a}",
      "standby.source = \"http://me:hunter2@host:9100\"", "metrics.listen_addr = \"me:hunter2@host:9100\""})
  void noCommandShowsASecretOfTheFile(String text) throws IOException {
    for (String command : List.of("show", "validate")) {
      assertHidden(InProcessLauncher.call("config", command, file(text)));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"-Dresp.requirepass=[hunter2", "-Dresp.users=[a on >hunter2 +@all]", "--requirepass=hunter2",
      "-Dresp.requirepass:hunter2", "-Dresp.requirepass hunter2", "-Dresp.requirepass|hunter2",
      "-Dresp.requirepass=a|hunter2", "-Dresp={requirepass = hunter2:}", "--requirepass|hunter2", "-ahunter2",
      "metrics.password=hunter2", "NOKV_METRICS_PASSWORD=hunter2"})
  void noCommandShowsASecretOfTheCommandLine(String words) throws IOException {
    var arguments = new ArrayList<>(List.of("config", "show", file("workdir = d")));
    arguments.addAll(List.of(words.split("\\|")));
    assertHidden(InProcessLauncher.call(arguments.toArray(String[]::new)));
  }

  @Test
  void theParserDoesNotWarnOfAQuotationMarkInAPassword() throws IOException {
    assertHidden(InProcessLauncher.call("config", "show", file("workdir = d"), "-Dresp.requirepass=a\"hunter2"));
    assertFalse(picocli.CommandLine.tracer().isWarn(), "its warnings go to System.err and quote the argument");
  }

  @Test
  void noRecordShowsASecret() {
    var plugins = PluginRegistry.installed();
    var config = new HoconTopologyReader().defaults(Map.of("resp.requirepass", "hunter1", "resp.masterauth", "hunter2",
        "resp.users", "a on >hunter3", "standby.password", "hunter4"), plugins);
    var resp = config.options(plugins.get(ProtocolFrontendProvider.class, "resp"));
    assertEquals("hunter1", resp.text("requirepass"));
    assertHidden(List.of(config, resp.asMap(), RespOptions.of(resp), StandbyOptions.of(config),
        new Security(null, null, directory, false, "hunter5")));
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', value = {"engine.compression = [gzip] | engine.compression",
      "engine.level0_slowdown_trigger = 5 | level0_slowdown_trigger",
      "engine { memory_budget = 64MiB, memtable_size = 64MiB } | memory budget",
      "resp.max_bulk = 1GiB | resp.max_bulk", "resp.notify_keyspace_events = Q | notify_keyspace_events",
      "resp.tls_cert = cert.pem | tls_key", "resp.users = [\"a on +nonsense\"] | resp.users",
      "resp { requirepass = a, users = [\"default on\"] } | exclude each other",
      "resp.listen_addr = \"127.0.0.1:9100\" | another port", "standby.source = nowhere | standby.source",
      "resp.sentinel_addr = \"127.0.0.1:6380\" | another port",
      "plugins.replicator = raft | needs stores", "plugins.oracle = tso | timestamp server",
      "plugins.vfs = fault, fault.rules = [{ op = sync, nth = 0, action = fail }] | nth",
      "workdir = pom.xml/data | is a file", "metrics.csv_dir = pom.xml | is a file",
      "metrics.reporters = [{ class = com.codahale.metrics.CsvReporter }] | no method build",
      "metrics.reporters = [{ class = com.codahale.metrics.CsvReporter, build = d, comma = x }] | no method comma",
      "CLUSTER engine.sync = none | engine.sync", "CLUSTER raft.election_ticks = 4 | election_ticks",
      "CLUSTER raft.attempt_timeout = 1m | attempt_timeout", "CLUSTER raft.region_max_size = 1KiB | region_max_size",
      "CLUSTER txn.max_snapshot_age = 1s | max_snapshot_age",
      "CLUSTER raft.keep_versions = 1h | raft.keep_versions is not an option",
      "resp.write_lanes = 1 | resp.write_lanes is not an option",
      "CLUSTER raft.mailbox_size = 1TiB | memory budget",
      "CLUSTER tso.standby_port_offset = 60000 | standby_port_offset", "CLUSTER security.tls_cert = c | together",
      "CLUSTER security { tls_cert = c, tls_key = k } | security.tls_"})
  void validateRefusesWhatAServerRefuses(String text, String expected) throws IOException {
    String message = InProcessLauncher.fail(2, "config", "validate", file(text.replace("CLUSTER", CLUSTER)));
    assertTrue(message.contains(expected), message);
  }

  @ParameterizedTest
  @ValueSource(strings = {"# Redis\nbind 127.0.0.1 -::1\nport 6379\nsave \"\"\n", "bind 127.0.0.1 ::1", "port 6379",
      "maxmemory 1gb\r\nappendonly yes\r\n", "user app on >pw ~* +@all"})
  void aRedisConfLeadsToThePageOnMoving(String text) throws IOException {
    String message = InProcessLauncher.fail(2, "config", "validate", file(text));
    assertTrue(message.contains("redis.conf") && message.contains("docs/guide/move-from-redis.md"), message);
  }

  @ParameterizedTest
  @ValueSource(strings = {"count|--workdir|", "count|-Dworkdir=", "count|--config|", "backup|--to|", "export|--to|",
      "ingest|--from|", "import|--rdb|"})
  void anEmptyPathIsRefused(String words) {
    String message = InProcessLauncher.fail(2, words.split("\\|", -1));
    assertTrue(message.contains("is empty"), message);
  }

  /** Method: a seeded generator writes files and overrides from pieces that mean something to a parser. */
  @Test
  void noTextIsADefect() throws IOException {
    var texts = new AwkwardText(1);
    List<String> keys = List.of("workdir", "max_retries", "stores", "plugins.frontends", "plugins.vfs", "engine",
        "engine.compression", "engine.sync", "engine.table_size", "vlog.space_amplification", "resp.users",
        "resp.listen_addr", "resp.tls_ca", "standby.source", "metrics.csv_dir", "tso.listen_addr", "fault.rules");
    for (int i = 0; i < 200; i++) {
      String key = i % 7 == 0 ? texts.next() : keys.get(i % keys.size());
      String text = texts.next();
      String command = i % 5 == 0 ? "show" : "validate";
      Ended ended = switch (i % 4) {
        case 0 -> InProcessLauncher.call("config", command, file(key + " = " + text));
        case 1 -> InProcessLauncher.call("config", command, file(key + " = " + ConfigUtil.quoteString(text)));
        case 2 ->
          InProcessLauncher.call("config", command, file("include " + ConfigUtil.quoteString(text) + "\n" + key));
        default -> InProcessLauncher.call("config", command, file("{}"), "-D" + key + "=" + text);
      };
      assertTrue(ended.code() == 0 || ended.code() == 2 && !ended.errors().contains("defect"),
          "case " + i + ": " + ended.errors());
    }
  }

  @Test
  void theCommandLinePassesAnyValueAsItIs() {
    var texts = new AwkwardText(2);
    for (int i = 0; i < 100; i++) {
      String text = texts.next();
      var options = new NodeOptions();
      var line = new CommandLine(options);
      CommandErrors.prepare(line, line.getOut(), line.getErr());
      line.parseArgs("-Dresp.requirepass=" + text);
      assertEquals(Map.of("resp.requirepass", text), options.overrides(), "case " + i);
    }
  }
}
