package nokv.protocol.resp.replication.replica;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import nokv.protocol.resp.replication.RedisReplication;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import nokv.vfs.OsVfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: an encrypted node writes no data of a Redis to a plain file. Method: read each file when it is deleted. */
final class SpillFilesTest {
  private static final byte[] SNAPSHOT = "REDIS0010\0\u0001k\u0006secret\u00ff\0\0\0\0\0\0\0\0".getBytes(ISO_8859_1);

  @TempDir
  private Path directory;
  private final Environment.Owned threads = Environment.system(2, 64 << 20, new MetricRegistry());
  private final Map<String, String> deleted = new ConcurrentHashMap<>();
  private Node node;

  private final class Recording implements VfsProvider {
    @Override
    public String name() {
      return "recording";
    }

    @Override
    public Vfs open(Environment environment, Options options, PluginRegistry registry) {
      return new ForwardingVfs(new OsVfs()) {
        @Override
        public void delete(String path) {
          try {
            deleted.put(Path.of(path).getFileName().toString(), Files.readString(Path.of(path), ISO_8859_1));
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
          inner.delete(path);
        }
      };
    }
  }

  @BeforeEach
  void open() {
    var config = NodeConfig.embedded(directory.toString())
        .withPlugins(new NodeConfig.Plugins("encrypted", "vlog", "lsm", "local", "local", List.of("resp")))
        .with("encrypted", "master_key", "5a".repeat(32)).with("encrypted", "inner", "recording")
        .with("resp", "listen_addr", "127.0.0.1:0");
    node = Node.assemble(config, threads.environment(),
        PluginRegistry.installed().with(VfsProvider.class, new Recording()));
  }

  @AfterEach
  void close() {
    node.close();
    threads.close();
  }

  private void assertWasEncrypted(String name) {
    assertTrue(deleted.getOrDefault(name, "").startsWith("nokv-enc"), deleted.keySet().toString());
    assertFalse(deleted.get(name).contains("secret"));
  }

  @Test
  void theSnapshotsOfAnImportAndOfAReplicaAreEncrypted() throws IOException {
    var server = node.frontend("resp");
    try (var primary = new MockPrimary(SNAPSHOT); var client = new RawClient(server.address())) {
      var arguments = Options.parse("import", ImportJob.command(context -> Map.of()).options(),
          Map.of("from", "redis://127.0.0.1:" + primary.port(), "verify", true));
      RedisReplication.of(server).importJob().run(arguments, (bytes, total) -> {});
      assertEquals("$6\r\nsecret\r\n", client.call("GET k"));
      assertWasEncrypted("import-snapshot.tmp");

      client.call("REPLICAOF 127.0.0.1 " + primary.port());
      Await.until("the link is up", () -> client.call("INFO replication").contains("master_link_status:up"));
      assertEquals("$6\r\nsecret\r\n", client.call("GET k"));
      assertWasEncrypted("replica-snapshot.rdb");
      assertTrue(deleted.keySet().stream().anyMatch(name -> name.matches("replica-.*\\.tmp")), "the stream's buffer");
    }
  }

  @Test
  void aStreamThatExceedsTheMemoryComesBackWhole() throws IOException {
    var sent = new byte[(4 << 20) + 200_001];
    new SplittableRandom(1).nextBytes(sent);
    try (var buffer = new StreamBuffer(new SpillFiles(node::vfs).temporary(directory))) {
      for (int round = 0; round < 2; round++) {
        buffer.fill(new ByteArrayInputStream(sent));
        var taken = new ByteArrayOutputStream();
        while (buffer.size() > 0) taken.write(buffer.take());
        assertArrayEquals(sent, taken.toByteArray());
      }
    }
    assertEquals(List.of(), node.vfs().list(directory.toString()));
  }
}
