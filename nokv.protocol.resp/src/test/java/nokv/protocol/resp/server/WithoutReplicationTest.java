package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import nokv.api.NoKV;
import nokv.protocol.resp.RespFrontendProvider;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.storage.data.Modules;
import nokv.protocol.resp.server.admin.AllCommands;
import nokv.protocol.resp.settings.RespOptions;
import nokv.spi.Command;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import org.junit.jupiter.api.Test;

/** A server works without replication: then it has no replicas, and refuses to be one. */
final class WithoutReplicationTest {
  @Test
  void clientsAreServedAndReplicaofIsRefused() throws IOException {
    var provider = new RespFrontendProvider();
    var config = NodeConfig.embedded("unused").with("resp", "listen_addr", "127.0.0.1:0");
    var threads = Environment.system(2, 64 << 20, new MetricRegistry());
    var store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
    try (var served = new TestServer(store, threads, new RespFrontend(threads.environment(),
        RespOptions.of(config.options(provider)), config, store, Modules.NONE, AllCommands::table, Map::of, true,
        ReplicationProvider.NONE), true);
        var client = served.client()) {
      assertEquals("+OK\r\n", client.call("SET k 1 PX 1"));
      assertEquals(":0\r\n", client.call("PUBLISH channel message"));
      assertEquals(":1\r\n", client.call("HSET h f 1"));
      assertEquals("$1\r\n1\r\n", client.call("HGET h f"));
      assertEquals("*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n", client.call("ROLE"));
      assertTrue(client.call("INFO replication").contains("role:master\r\nconnected_slaves:0\r\n"));
      for (String command : List.of("REPLICAOF 127.0.0.1 6379", "PSYNC ? -1", "WAIT 0 0"))
        assertEquals("-ERR this server was built without replication\r\n", client.call(command));
      assertEquals(List.of(), served.frontend().operatorCommands().stream().map(Command::name).toList());
    }
  }
}
