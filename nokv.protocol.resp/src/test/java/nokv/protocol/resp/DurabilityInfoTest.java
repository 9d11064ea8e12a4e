package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.List;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.protocol.resp.settings.Durability;
import nokv.spi.NodeConfig;
import nokv.spi.VfsException;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Goal: programs that ask INFO and CONFIG GET whether their writes are safe get true answers. */
@Tag("extended")
final class DurabilityInfoTest {
  private static String field(RawClient client, String name) throws IOException {
    return client.call("INFO persistence").lines().filter(line -> line.startsWith(name + ":")).findFirst()
        .orElseThrow().substring(name.length() + 1);
  }

  private static String parameter(RawClient client, String name) throws IOException {
    return client.call("CONFIG GET " + name).lines().toList().getLast();
  }

  @ParameterizedTest
  @CsvSource({"always,,always", "interval,,everysec", "interval,1s,everysec", "interval,5s,no", "none,,no"})
  void appendfsyncIsThePromiseThatTheEngineKeeps(String sync, String interval, String expected) throws IOException {
    try (var server = new NodeOnMemory(config -> (interval == null
        ? config
        : config.with("engine", "sync_interval", interval)).with("engine", "sync", sync));
        RawClient client = server.client()) {
      assertEquals("1", field(client, "aof_enabled"));
      assertEquals("yes", parameter(client, "appendonly"));
      assertEquals(expected, parameter(client, "appendfsync"));
      assertEquals(sync.equals("always"), client.call("WAITAOF 1 0 0").startsWith("*2\r\n:1"));
    }
  }

  @Test
  void configSetAcceptsOnlyPromisesThatTheStoreKeeps() throws IOException {
    try (var server = new NodeOnMemory(config -> config.with("engine", "sync", "interval"));
        RawClient client = server.client()) {
      assertTrue(client.call("CONFIG SET appendfsync always").contains("set engine.sync"));
      assertEquals("+OK\r\n", client.call("CONFIG SET appendonly no appendfsync no timeout 900"));
      assertEquals("yes", parameter(client, "appendonly"));
      assertEquals("everysec", parameter(client, "appendfsync"));
      assertEquals("900", parameter(client, "timeout"));
    }
  }

  @Test
  void aGatewayReportsTheSyncsOfItsCluster() throws IOException {
    try (var served = TestServer.inMemory(true); RawClient client = served.client()) {
      assertEquals("1", field(client, "aof_enabled"));
      assertEquals("always", parameter(client, "appendfsync"));
      assertEquals("0", field(client, "aof_current_size"));
    }
  }

  @Test
  void aNodeInMemoryClaimsNoAppendOnlyFile() {
    var plugins = new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of("resp"));
    assertFalse(isAppendOnly(NodeConfig.embedded("db").withPlugins(plugins)));
  }

  @Test
  void aWrappedFileSystemIsAsDurableAsTheInnermost() {
    var plugins = new NodeConfig.Plugins("fault", "vlog", "lsm", "local", "local", List.of("resp"));
    NodeConfig config = NodeConfig.embedded("db").withPlugins(plugins).with("fault", "inner", "encrypted");
    assertTrue(isAppendOnly(config));
    assertFalse(isAppendOnly(config.with("encrypted", "inner", "mem")));
  }

  private static boolean isAppendOnly(NodeConfig config) {
    try (KvStore store = NoKV.options().vfs("mem").open()) {
      return Durability.of(config, store).appendOnly();
    }
  }

  @Test
  void anEngineThatPromisesNothingIsNotReportedAsSyncing() throws IOException {
    try (var served = TestServer.on(new StoreWithoutCapabilities(NoKV.options().vfs("mem").open()));
        RawClient client = served.client()) {
      assertEquals("no", parameter(client, "appendfsync"));
    }
  }

  @Test
  void theWriteStatusIsAnErrorWhileTheDiskIsFull() throws IOException {
    try (var server = new NodeOnMemory(config -> config)) {
      MemVfs disk = MemVfs.plain();
      server.restartOn(disk);
      try (RawClient client = server.client()) {
        client.call("SET k v");
        assertEquals("ok", field(client, "aof_last_write_status"));
        assertTrue(Long.parseLong(field(client, "aof_current_size")) > 0);
        disk.capacity(1);
        Await.until("refused writes show", () -> client.call("SET k " + "v".repeat(60_000)).startsWith("-MISCONF")
            && field(client, "aof_last_write_status").equals("err"));
        disk.capacity(1L << 40);
        Await.until("the status is ok again",
            () -> client.call("SET k v").startsWith("+") && field(client, "aof_last_write_status").equals("ok"));
      }
    }
  }

  @Test
  void theWriteStatusIsAnErrorAfterTheDiskHasFailed() throws IOException {
    try (var server = new NodeOnMemory(config -> config); RawClient client = server.client()) {
      server.onWrite = () -> {
        throw new VfsException(VfsException.Cause.IO, "the disk has failed", null);
      };
      assertTrue(client.call("SET k v").startsWith("-"));
      assertEquals("err", field(client, "aof_last_write_status"));
      server.onWrite = () -> {};
    }
  }
}
