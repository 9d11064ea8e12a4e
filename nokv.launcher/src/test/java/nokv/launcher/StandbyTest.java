package nokv.launcher;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import nokv.admin.client.AdminClient;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.api.ReadOnlyException;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.config.HoconTopologyReader;
import nokv.launcher.cli.StoreAccess.Used;
import nokv.launcher.cli.StoreSource;
import nokv.runtime.Node;
import nokv.runtime.commit.BatchWriter;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.standby.StandbyRecord;
import nokv.service.host.ClusterProbe;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.txn.BatchReader;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import nokv.testkit.Await;
import nokv.testkit.FaultyProxy;
import nokv.testkit.FreePorts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: an operator's mistakes lose no data, and each one has a message that says what to do. */
@Tag("extended")
final class StandbyTest {
  private static final byte[] KEY = "key".getBytes(UTF_8);

  @TempDir
  Path directory;

  private NodeConfig node(String name) {
    return NodeConfig.embedded(path(name)).with("metrics", "listen_addr", "127.0.0.1:0");
  }

  private String path(String name) {
    return directory.resolve(name).toString();
  }

  private NodeConfig standbyOf(RunningNode source) {
    return node("standby").with("standby", "source", source.address());
  }

  private static void assertContains(String expected, Object actual) {
    assertTrue(String.valueOf(actual).contains(expected), String.valueOf(actual));
  }

  private static void await(RunningNode node, String page, String expected) throws Exception {
    Await.result(expected, () -> node.ask(page), answer -> answer.contains(expected));
  }

  /** Leaves a stopped standby that has the key. */
  private void copy(RunningNode source) throws Exception {
    source.store().put(KEY, KEY);
    try (var standby = new RunningNode(standbyOf(source))) {
      await(standby, "/health", "\"ok\"");
    }
  }

  /** A source that takes long for its first answer is refused after the start. */
  private static void assertRefused(NodeConfig config, String expected) throws Exception {
    try (var standby = new RunningNode(config)) {
      await(standby, "/health", expected);
    } catch (ConfigException e) {
      assertContains(expected, e.getMessage());
    }
  }

  @Test
  void aStandbyStartsNeitherOnOtherDataNorFromAnotherSource() throws Exception {
    try (var source = new RunningNode(node("source")); var other = new RunningNode(node("other"))) {
      InProcessLauncher.run("put", "--workdir", path("own"), "--family", "200", "k", "v");
      assertContains("has data of its own", assertThrows(ConfigException.class,
          () -> new RunningNode(standbyOf(source).withDirectory(path("own")))));
      InProcessLauncher.run("put", "--workdir", path("own"), "k", "still writable");
      assertContains("expected HOST:PORT", assertThrows(ConfigException.class,
          () -> new RunningNode(node("standby").with("standby", "source", path("no such file")))));
      copy(source);
      assertRefused(standbyOf(other), "not the store of which this standby is a copy");
      assertEquals(List.of(), other.store().feeds());
      try (var standby = new RunningNode(standbyOf(source))) {
        assertRefused(standbyOf(standby).withDirectory(path("second")), "it is a standby itself");
      }
    }
  }

  /** Method: its connection stays open without an answer, as after a NAT has forgotten it. Takes 10 s. */
  @Test
  void aStandbyReplacesASilentConnection() throws Exception {
    try (var source = new RunningNode(node("source"));
        var link = new FaultyProxy(Integer.parseInt(source.address().replaceFirst(".*:", "")));
        var standby = new RunningNode(node("standby").with("standby", "source", link.address()))) {
      await(standby, "/health", "\"ok\"");
      link.silence();
      source.store().put(KEY, KEY);
      Await.until("the standby has the key", () -> standby.store().get(KEY) != null);
    }
  }

  @Test
  void onATerminalAStaleStateIsPromotedOnlyAfterAYes() throws Exception {
    NodeConfig config;
    try (var source = new RunningNode(node("source"))) {
      copy(source);
      config = standbyOf(source);
    }
    try (var standby = new RunningNode(config)) {
      var client = AdminClient.of(standby.address(), "", Duration.ofMinutes(1));
      Function<Boolean, Used<Map<String, Object>>> attempt = lossy -> new Used<>(
          client.runCommand("standby promote", Map.of(lossy ? "as-is" : "if-current", true)),
          new StoreSource(StoreSource.Kind.NODE, standby.address()));
      var questions = new ArrayList<String>();
      assertContains("not promoted",
          assertThrows(NoKVException.class, () -> PromoteCommand.promote(attempt, text -> !questions.add(text))));
      assertContains("has the state of 20", questions);
      assertThrows(ReadOnlyException.class, () -> standby.store().delete(KEY));
      assertEquals(false, PromoteCommand.promote(attempt, text -> true).answer().get("caught_up"));
      standby.store().delete(KEY);
    }
  }

  /** Method: the source first refuses the standby's password, then it is down, and then it has dropped the feed. */
  @Test
  void aPromotionThatCannotFetchTheLastWritesIsRefusedUnlessTheirLossIsAccepted() throws Exception {
    NodeConfig from = node("source").with("metrics", "listen_addr", "127.0.0.1:" + FreePorts.free());
    NodeConfig config;
    try (var source = new RunningNode(from)) {
      copy(source);
      config = standbyOf(source);
    }
    try (var source = new RunningNode(from.with("metrics", "password", "secret"))) {
      source.store().delete(KEY);
      assertNotPromoted("password", "--workdir", path("standby"));
      try (var standby = new RunningNode(config)) {
        assertNotPromoted("password", "-Dmetrics.listen_addr=" + standby.address());
        assertContains("would be lost", standby.ask("/commands/standby/promote", "{}"));
        assertThrows(ReadOnlyException.class, () -> standby.store().delete(KEY));
      }
      assertEquals(1, source.store().feeds().size());
    }
    assertNotPromoted("no admin endpoint responds", "--workdir", path("standby"));
    try (var source = new RunningNode(from)) {
      source.store().dropFeed(source.store().feeds().getFirst().name());
      assertNotPromoted("was dropped", "--workdir", path("standby"));
    }
    assertContains("\"caught_up\": false",
        InProcessLauncher.run("standby", "promote", "--workdir", path("standby"), "--as-is", "--json"));
  }

  private static void assertNotPromoted(String reason, String... standby) {
    String errors = InProcessLauncher.fail(1,
        Stream.concat(Stream.of("standby", "promote"), Stream.of(standby)).toArray(String[]::new));
    for (String expected : List.of("not promoted", reason, "--as-is")) assertContains(expected, errors);
  }

  @Test
  void aStandbyRefusesWritesUntilItIsPromotedAndThenNeverFollowsAgain() throws Exception {
    try (var source = new RunningNode(node("source"))) {
      copy(source);
      assertContains("standby promote", InProcessLauncher.fail(1, "put", "--workdir", path("standby"), "k", "v"));
      assertContains("standby promote",
          InProcessLauncher.fail(1, "ingest", "--workdir", path("standby"), "--from", path("tables")));
      try (KvStore embedded = NoKV.open(Path.of(path("standby")))) {
        assertThrows(ReadOnlyException.class, () -> embedded.delete(KEY));
      }
      try (var standby = new RunningNode(node("standby"))) {
        assertContains("standby.source is not set", standby.ask("/health"));
        assertContains("standby promote",
            InProcessLauncher.call("put", "-Dmetrics.listen_addr=" + standby.address(), "k", "v").errors());
      }
      source.store().delete(KEY);
      assertContains("\"caught_up\": false",
          InProcessLauncher.run("standby", "promote", "--workdir", path("standby"), "--as-is", "--json"));
      assertContains("promoted already",
          InProcessLauncher.call("standby", "promote", "--workdir", path("standby")).errors());
      Await.until("the feed is dropped", () -> source.store().feeds().isEmpty());
      try (var promoted = new RunningNode(standbyOf(source))) {
        assertEquals("key", new String(promoted.store().get(KEY), UTF_8));
        promoted.store().delete(KEY);
        assertEquals(List.of(), source.store().feeds());
      }
    }
  }

  @Test
  void aPromotionGetsTheLastChangesAlsoWithoutTheOptionAndEndsTheChainOfBackups() throws Exception {
    String keep = "-Dtxn.keep_versions=25h";
    try (var source = new RunningNode(node("source"))) {
      source.store().put(new byte[] {1}, KEY);
      source.store().backup(Path.of(path("full")), 0, bytes -> {});
      copy(source);
      source.store().delete(KEY);
      try (var standby = new RunningNode(node("standby").with("txn", "keep_versions", "25h"))) {
        assertContains("\"caught_up\": true",
            InProcessLauncher.run("standby", "promote", "-Dmetrics.listen_addr=" + standby.address(), "--json"));
        assertNull(standby.store().get(KEY));
      }
    }
    InProcessLauncher.run("put", "--workdir", path("other"), keep, "k", "v");
    assertContains("another store", InProcessLauncher
        .call("backup", "--workdir", path("other"), keep, "--after", path("full"), "--to", path("next")).errors());
    try (var other = new RunningNode(node("other").with("txn", "keep_versions", "25h"))) {
      assertContains("another store",
          other.ask("/commands/backup", "{\"after\": \"" + path("full") + "\", \"to\": \"" + path("next") + "\"}"));
    }
    assertContains("full backup", InProcessLauncher
        .call("backup", "--workdir", path("standby"), keep, "--after", path("full"), "--to", path("next")).errors());
  }

  @Test
  void aRestoredBackupOfAStandbyIsAStoreOfItsOwn() throws Exception {
    try (var source = new RunningNode(node("source"))) {
      copy(source);
      InProcessLauncher.run("backup", "--workdir", path("standby"), "--to", path("backup"));
      InProcessLauncher.run("restore", "--workdir", path("restored"), path("backup"));
      try (var restored = new RunningNode(standbyOf(source).withDirectory(path("restored")))) {
        assertEquals("key", new String(restored.store().get(KEY), UTF_8));
        restored.store().delete(KEY);
      }
      assertEquals(1, source.store().feeds().size());
    }
  }

  /** Lets the test read the admin endpoint of a standby whose source has a password. */
  private static NodeConfig trusting(NodeConfig standby) {
    return standby.with("security", "trusted_network", true);
  }

  private static NodeConfig encrypted(NodeConfig config) {
    return config.with("encrypted", "master_key", "5a".repeat(32))
        .withPlugins(new NodeConfig.Plugins("encrypted", "vlog", "lsm", "local", "local", List.of()));
  }

  /** Neither the gateway of the source nor the file that the standby reads says that the stores encrypt. */
  @Test
  void aPlainStandbyIsRefusedByWhatTheStoresOfItsSourceSay() throws Exception {
    String settings = "plugins.vfs = encrypted\nencrypted { inner = mem, master_key = \"" + "5a".repeat(32) + "\" }";
    try (var cluster = new ThreeMembers(directory, settings)) {
      Path file = Files.writeString(directory.resolve("client.conf"),
          "members = \"" + cluster.members + "\"\nmetrics.listen_addr = \"127.0.0.1:0\"\n");
      assertRefused(node("standby").with("standby", "source", file.toString()), "standby.plain_copy");
      try (var gateway = new RunningNode(new HoconTopologyReader().read(file, Map.of(), PluginRegistry.installed()))) {
        assertRefused(node("other").with("standby", "source", gateway.address()), "standby.plain_copy");
      }
    }
  }

  @Test
  void aStandbyDropsTheEncryptionOfItsSourceOnlyIfItIsToldTo() throws Exception {
    try (var source = new RunningNode(encrypted(node("source")))) {
      source.store().put(KEY, KEY);
      assertRefused(standbyOf(source), "standby.plain_copy");
      for (NodeConfig config : List.of(standbyOf(source).with("standby", "plain_copy", "true"),
          encrypted(node("encrypted").with("standby", "source", source.address())))) {
        try (var standby = new RunningNode(config)) {
          await(standby, "/health", "\"ok\"");
          assertArrayEquals(KEY, standby.store().get(KEY));
        }
      }
    }
  }

  @Test
  void anOpenStandbyRefusesReadsOnceItsSourceDemandsAPassword() throws Exception {
    NodeConfig plain = node("source").with("metrics", "listen_addr", "127.0.0.1:" + FreePorts.free());
    NodeConfig config;
    try (var source = new RunningNode(plain)) {
      copy(source);
      config = standbyOf(source);
    }
    try (var _ = new RunningNode(plain.with("metrics", "password", "secret"));
        var standby = new RunningNode(config)) {
      await(standby, "/health", "set standby.password");
      assertContains("requires credentials", assertThrows(UnavailableException.class, () -> standby.store().get(KEY)));
    }
    try (var standby = new RunningNode(config)) {
      assertThrows(UnavailableException.class, () -> standby.store().get(KEY), "after a restart without the source");
      assertContains("requires credentials",
          InProcessLauncher.fail(1, "standby", "promote", "--as-is", "-Dmetrics.listen_addr=" + standby.address()));
    }
    try (var standby = new RunningNode(trusting(config))) {
      InProcessLauncher.run("standby", "promote", "--as-is", "-Dmetrics.listen_addr=" + standby.address());
      assertArrayEquals(KEY, standby.store().get(KEY));
    }
  }

  @Test
  void aWrongPasswordAndADroppedFeedShowInHealthEventsAndMetrics() throws Exception {
    try (var source = new RunningNode(node("source").with("metrics", "password", "secret"))) {
      try (var standby = new RunningNode(trusting(standbyOf(source).with("standby", "password", "wrong")))) {
        await(standby, "/health", "set standby.password");
        await(standby, "/events", "standby-refused");
        assertContains("nokv_standby_link_down 1", standby.ask("/metrics"));
        assertContains("only a part of its first copy",
            InProcessLauncher.call("standby", "promote", "-Dmetrics.listen_addr=" + standby.address()).errors());
      }
      Path file = Files.writeString(directory.resolve("source.conf"),
          "metrics { listen_addr = \"" + source.address() + "\", password = secret }");
      try (var standby = new RunningNode(trusting(node("standby").with("standby", "source", file.toString())))) {
        await(standby, "/health", "\"ok\"");
        source.store().dropFeed(source.store().feeds().getFirst().name());
        await(standby, "/health", "was dropped");
        await(standby, "/events", "standby-feed-ended");
        assertContains("nokv_standby_feed_ended 1", standby.ask("/metrics"));
      }
    }
  }

  @Test
  void aClientThatOpensBeforeItsClusterWritesToNoStandbyAndNoPartialRestore() throws Exception {
    NodeConfig config = read(clusterFile("late"));
    try (var threads = Environment.system(2, 1 << 28, new MetricRegistry());
        var node = Node.assemble(config, threads.environment(), PluginRegistry.installed())) {
      KvStore early = node.store();
      var batch = new WriteBatch().put(KEY, KEY);
      List<Runnable> writes = List.of(() -> early.put(KEY, KEY), () -> early.transact(t -> t.put(KEY, KEY)),
          () -> Stages.await(early.writeAsync(batch)), () -> {
            Clock clock = threads.environment().clock();
            var commit = new BatchWriter.Commit(batch, RequestDeadline.since(clock, clock.nanos()));
            Stages.await(((BatchWriter) early).writeEach(List.of(commit)).getFirst());
          });
      try (var cluster = new RunningNode(config.withStoreId(1L))) {
        var record = new StandbyRecord(StandbyRecord.Phase.COPYING, 1, "elsewhere", StandbyRecord.Position.NONE);
        cluster.store().put(ColumnFamily.STANDBY, StandbyRecord.key(), record.encode());
        for (Runnable write : writes) assertContains("elsewhere", assertThrows(ReadOnlyException.class, write::run));
        cluster.store().write(new WriteBatch().delete(ColumnFamily.STANDBY, StandbyRecord.key())
            .put(ColumnFamily.STANDBY, UnfinishedMark.clusterKey(), new byte[0]));
        assertContains("`restore` has not", assertThrows(NoKVException.class, () -> early.put(KEY, KEY)));
        assertContains("`restore` has not", assertThrows(NoKVException.class, () -> early.get(KEY)));
        cluster.store().delete(ColumnFamily.STANDBY, UnfinishedMark.clusterKey());
        for (Runnable write : writes) {
          cluster.store().delete(KEY);
          write.run();
          assertArrayEquals(KEY,
              Stages.await(((BatchReader) early).getEach(ColumnFamily.DEFAULT, List.of(KEY)).getFirst()));
        }
      }
    }
  }

  /** Writes the file of a cluster with one store, which also issues the timestamps. */
  private Path clusterFile(String name) throws IOException {
    return Files.writeString(directory.resolve(name + ".conf"),
        """
            workdir: "%s"
            metrics.listen_addr: "127.0.0.1:0"
            tso { standby_port_offset: 1, lease: 300ms }
            stores: [{ store_id: 1, listen_addr: "127.0.0.1:%d", addr: "127.0.0.1:%2$d" }]
            regions: [{ id: 1, end_key: m, epoch: { version: 1, conf_version: 1 },
                        peers: [{ store_id: 1, peer_id: 11 }] },
                      { id: 2, start_key: m, epoch: { version: 1, conf_version: 1 },
                        peers: [{ store_id: 1, peer_id: 21 }] }]
            """
            .formatted(path(name), FreePorts.free(1)));
  }

  private static NodeConfig read(Path file) {
    return new HoconTopologyReader().read(file, Map.of(), PluginRegistry.installed());
  }

  @Test
  void aClusterFollowsAnotherThroughAnyOfItsGatewaysUntilItIsPromoted() throws Exception {
    Path from = clusterFile("source");
    Path to = clusterFile("standby");
    NodeConfig following = read(to).with("standby", "source", from.toString());
    var family = ColumnFamily.of(200, "late");
    try (var source = new RunningNode(read(from).withStoreId(1L)); var _ = new RunningNode(following.withStoreId(1L))) {
      source.store().put(KEY, KEY);
      assertContains("has data of its own", assertThrows(ConfigException.class,
          () -> new RunningNode(read(from).with("standby", "source", to.toString()))));
      try (KvStore early = NoKV.fromConfig(to); var first = new RunningNode(following)) {
        await(first, "/health", "\"ok\"");
        assertContains("did not know", assertThrows(NoKVException.class, () -> ClusterProbe.check(early)));
      }
      try (var second = new RunningNode(following)) {
        source.store().write(new WriteBatch().put(family, KEY, KEY).put(family, new byte[] {'z'}, KEY).delete(KEY));
        Await.until("the second gateway follows", () -> second.store().count(family, KeyRange.ALL) == 2);
        assertNull(second.store().get(KEY));
        assertThrows(ReadOnlyException.class, () -> second.store().put(KEY, KEY));
        source.store().delete(family, KEY);
        assertNotPromoted("no admin endpoint responds", "--config", to.toString(),
            "-Dstandby.source=127.0.0.1:" + FreePorts.free());
        assertContains("\"caught_up\": true",
            InProcessLauncher.run("standby", "promote", "--config", to.toString(), "--json"));
        assertNull(second.store().get(family, KEY));
        second.store().put(KEY, KEY);
        Await.until("the feed is dropped", () -> source.store().feeds().isEmpty());
        Await.result("its end", () -> second.ask("/metrics"), metrics -> !metrics.contains("nokv_standby"));
      }
      assertContains("promoted already",
          InProcessLauncher.call("standby", "promote", "--config", to.toString()).errors());
    }
  }
}
