package nokv.protocol.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsProvider;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: SAVE and BGSAVE report success only if the file that CONFIG GET names has the keys. */
@Tag("extended")
final class SaveTest {
  private static final String OK = "+OK\r\n";

  @TempDir
  Path folder;
  private final List<AutoCloseable> open = new ArrayList<>();
  private volatile Runnable beforeRename = () -> {};

  @AfterEach
  void close() throws Exception {
    for (AutoCloseable each : open.reversed()) each.close();
  }

  private RawClient start(UnaryOperator<NodeConfig> settings) throws IOException {
    NodeConfig config = settings
        .apply(NodeConfig.embedded(folder.toString()).with("resp", "listen_addr", "127.0.0.1:0"));
    var threads = Environment.system(2, 64 << 20, new MetricRegistry());
    var plugins = PluginRegistry.installed();
    var os = plugins.get(VfsProvider.class, "os");
    Vfs files = new ForwardingVfs(os.open(threads.environment(), config.options(os), plugins)) {
      @Override
      public void rename(String from, String to) {
        beforeRename.run();
        super.rename(from, to);
      }
    };
    KvStore store = NoKV.options().vfs("mem").open();
    var resp = new RespFrontendProvider();
    var server = new TestServer(store, threads,
        resp.open(threads.environment(), config.options(resp), config, store, Map::of, () -> files), true);
    RawClient client = server.client();
    open.addAll(List.of(files, server, client));
    return client;
  }

  private static NodeConfig asStore(NodeConfig config) {
    return new NodeConfig(config.source(), config.directory(), config.plugins(), TestServer.SINGLE_STORE_CONFIG,
        config.blocks(), 1L, false);
  }

  private String saved() throws IOException {
    return Files.readString(folder.resolve("dump.rdb"), ISO_8859_1);
  }

  private List<String> files() throws IOException {
    try (var files = Files.list(folder)) {
      return files.map(file -> file.getFileName().toString()).toList();
    }
  }

  /** Method: change the keys in the same pipeline, before and after the command. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theFileHasTheKeysAsTheyWereAtTheCommand(boolean cluster) throws IOException {
    Files.writeString(folder.resolve("dump.rdb.part-1"), "of a crash");
    RawClient client = start(config -> cluster ? asStore(config) : config);
    assertEquals(List.of(), files());
    assertTrue(client.call("CONFIG GET dir").endsWith(folder + "\r\n"));
    for (String command : List.of("SAVE", "BGSAVE")) {
      client.send("SET before-" + command + " v\r\n" + command + "\r\nFLUSHALL\r\nSET after v\r\nDEL after\r\n");
      assertEquals(OK, client.reply());
      assertEquals(command.equals("SAVE") ? OK : "+Background saving started\r\n", client.reply());
      for (int i = 0; i < 3; i++) client.reply();
      Await.until("the save has ended", () -> client.info("rdb_bgsave_in_progress") == 0);
      assertTrue(saved().contains("before-" + command) && !saved().contains("after"), saved());
    }
    assertEquals(List.of("dump.rdb"), files());
    assertTrue(client.info("rdb_changes_since_last_save") > 0);

    client.send("MULTI\r\nSET queued v\r\nBGSAVE\r\nEXEC\r\n");
    for (int i = 0; i < 3; i++) client.reply();
    assertEquals("*2\r\n" + OK + "+Background saving scheduled\r\n", client.reply());
    Await.until("the save has ended", () -> client.info("rdb_saves") == 3);
    assertTrue(saved().contains("queued"));
    assertEquals(0, client.info("rdb_changes_since_last_save"));
  }

  @Test
  void aSavePointSavesAfterEnoughWritesUnlessOtherGatewaysCouldWrite() throws IOException {
    assertTrue(start(SaveTest::asStore).call("CONFIG SET save '1 3'").contains("only a single node"));
    RawClient client = start(config -> config);
    assertTrue(client.call("CONFIG SET save '1 3 5'").contains("Invalid save parameters"));
    assertEquals(OK, client.call("CONFIG SET save '3600 1 1 3'"));
    client.call("MSET a 1 b 1");
    assertEquals(2, client.info("rdb_changes_since_last_save"));
    client.call("SET third 1");
    Await.until("the file is saved", () -> client.info("rdb_saves") == 1);
    assertTrue(saved().contains("third"));
  }

  @Test
  void aRunningSaveHoldsNoClientAndIsReported() throws IOException {
    RawClient client = start(config -> config);
    var released = new CompletableFuture<Boolean>();
    beforeRename = released::join;
    try {
      client.call("BGSAVE");
      assertEquals(OK, client.call("SET k v"));
      assertEquals(1, client.info("rdb_bgsave_in_progress"));
      assertEquals("-ERR Background save already in progress\r\n", client.call("SAVE"));
      assertFalse(files().contains("dump.rdb"));
    } finally {
      released.complete(true);
    }
  }

  @Test
  void aFailedSaveIsReportedAndLeavesThePreviousFileAndTheServer() throws IOException {
    RawClient client = start(config -> config);
    assertEquals(OK, client.call("SAVE"));
    String previous = saved();
    String time = client.call("LASTSAVE");
    beforeRename = () -> {
      throw new VfsException(VfsException.Cause.NO_SPACE, "the disk is full", null);
    };
    for (String command : List.of("SAVE", "SHUTDOWN SAVE")) {
      String reply = client.call(command);
      assertTrue(reply.startsWith("-ERR the RDB file was not saved") && reply.contains("disk is full"), reply);
      assertEquals(OK, client.call("SET k v"));
    }
    assertTrue(client.call("INFO persistence").contains("rdb_last_bgsave_status:err"));
    assertEquals(time, client.call("LASTSAVE"));
    assertEquals(previous, saved());
    assertEquals(List.of("dump.rdb"), files());
  }

  @Test
  void failingSavePointsStopWritesUntilASaveSucceeds() throws IOException {
    RawClient client = start(config -> config);
    assertEquals(OK, client.call("CONFIG SET save '3600 1'"));
    beforeRename = () -> {
      throw new VfsException(VfsException.Cause.NO_SPACE, "the disk is full", null);
    };
    assertTrue(client.call("SAVE").startsWith("-ERR"));
    assertTrue(client.call("SET k v").startsWith("-MISCONF"));
    assertEquals(OK, client.call("CONFIG SET stop-writes-on-bgsave-error no"));
    assertEquals(OK, client.call("SET k v"));
    assertEquals(OK, client.call("CONFIG SET stop-writes-on-bgsave-error yes"));
    beforeRename = () -> {};
    assertEquals(OK, client.call("SAVE"));
    assertEquals(OK, client.call("SET k v"));
  }

  @Test
  void noPlainFileIsWrittenWhereTheDataMayBeEncrypted() throws IOException {
    var encrypted = new NodeConfig.Plugins("encrypted", "vlog", "lsm", "local", "local", List.of("resp"));
    for (RawClient client : List.of(start(config -> config.withPlugins(encrypted)),
        start(config -> config.withTopology(TestServer.SINGLE_STORE_CONFIG)))) {
      for (String command : List.of("SAVE", "BGSAVE", "SHUTDOWN SAVE")) {
        assertTrue(client.call(command).contains("--rdb"), command);
      }
    }
    assertEquals(List.of(), files());
  }
}
