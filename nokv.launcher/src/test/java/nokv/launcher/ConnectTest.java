package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.config.HoconTopologyReader;
import nokv.spi.PluginRegistry;
import nokv.testkit.Certificates;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An application reaches a cluster by the addresses of {@code --members}, from code or from the stores' file. */
final class ConnectTest {
  private static final byte[] KEY = {1};

  @TempDir
  Path directory;

  @Tag("slow")
  @Test
  void codeAndTheFileOfTheStoresReachTheSameClusterOverTls() throws Exception {
    var tls = new Certificates(directory).issue("store").issue("application");
    var registry = new MetricRegistry();
    try (var cluster = new ThreeMembers(directory, """
        security { tls_ca = "%s", tls_cert = "%s", tls_key = "%s", client_auth = require }
        """.formatted(tls.ca(), tls.cert("store"), tls.key("store")));
        KvStore fromCode = NoKV.options().members(cluster.members.split(",", -1))
            .tls(tls.ca(), tls.cert("application"), tls.key("application")).metrics(registry).open();
        KvStore fromFile = NoKV.fromConfig(cluster.file);
        KvStore withoutTls = NoKV.options().members(cluster.members).set("raft.request_deadline", "300ms")
            .set("raft.attempt_timeout", "300ms").open()) {
      fromCode.transact(transaction -> transaction.put(KEY, KEY));
      assertArrayEquals(KEY, fromFile.get(KEY));
      assertTrue(registry.getNames().contains("client.retries"), registry.getNames().toString());
      assertThrows(NoKVException.class, () -> withoutTls.get(KEY));
    }
  }

  @Test
  void mistakesAreRefusedBeforeAnythingIsOpened() {
    for (String list : List.of("", "a", "a,b", "a,b,a", "a,b,c:0", "a,b,0.0.0.0")) {
      String message = assertThrows(ConfigException.class, () -> NoKV.options().members(list)).getMessage();
      assertTrue(message.startsWith("members has"), message);
    }
    var options = NoKV.options().members("127.0.0.1:1,127.0.0.1:2,127.0.0.1:3");
    assertThrows(ConfigException.class, () -> options.readOnly().open());
  }

  @Test
  void theFileOfTheGuideDescribesItsCluster() throws IOException {
    String guide = Files.readString(Path.of("../docs/guide/three-machines.md"));
    Path file = Files.writeString(directory.resolve("nokv.conf"), guide.split("```hocon", -1)[1].split("```", -1)[0]);
    var config = new HoconTopologyReader().read(file, Map.of(), PluginRegistry.installed());
    assertEquals(3, config.topology().stores().size());
  }
}
