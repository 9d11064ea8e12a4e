package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import nokv.api.ColumnFamily;
import nokv.runtime.backup.RestoredRecords;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: half the snapshot of a followed Redis passes for whole nowhere. Method: write the follower's record. */
@Tag("extended")
final class LoadingSourceTest {
  private static void follow(RunningNode node, boolean complete) {
    byte[] record = ByteBuffer.allocate(43).put((byte) 1).put((byte) (complete ? 1 : 0)).putInt(0).putLong(0)
        .putInt(6379).putInt(1).put((byte) 'h').array();
    node.store().put(ColumnFamily.REDIS_SYSTEM, RestoredRecords.replicaKey(), record);
  }

  @Test
  void aStandbyAnswersLoadingAndAnExportIsRefused(@TempDir Path directory) throws IOException {
    int port = FreePorts.free();
    var standby = new ServiceLifecycle();
    try (var source = new RunningNode(directory.resolve("source"))) {
      NodeServices.openNode(standby, NodeConfig.embedded(directory.resolve("standby").toString())
          .with("metrics", "listen_addr", "127.0.0.1:0").with("resp", "listen_addr", "127.0.0.1:" + port)
          .with("standby", "source", source.address()), PluginRegistry.installed(), List.of("resp"), store -> {});
      try (var client = new RawClient(new InetSocketAddress("127.0.0.1", port))) {
        Await.until("the standby serves", () -> client.call("DBSIZE").equals(":0\r\n"));
        follow(source, false);
        Await.until("the standby refuses", () -> client.call("DBSIZE").startsWith("-LOADING"));
        String refusal = InProcessLauncher.fail(1, "export", "--rdb", directory + "/dump.rdb", "--workdir",
            directory + "/source", "-Dmetrics.listen_addr=" + source.address());
        assertTrue(refusal.contains("the Redis at h:6379 is not loaded yet"), refusal);
        assertTrue(client.call("DBSIZE").startsWith("-LOADING"));
        follow(source, true);
        Await.until("the standby serves again", () -> client.call("DBSIZE").equals(":0\r\n"));
      }
    } finally {
      standby.close();
    }
  }
}
