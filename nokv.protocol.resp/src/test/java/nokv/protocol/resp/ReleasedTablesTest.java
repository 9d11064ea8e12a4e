package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.spi.txn.KeyGroups;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: tables without runs of Redis keys lose no key, and get runs by themselves. Method: a store that commit c290f6b
 * has written, with the keys k0 to k2999 in database 0, and k1500x and the set z in database 1.
 */
final class ReleasedTablesTest {
  @TempDir
  Path directory;

  private KvStore open() throws IOException {
    try (var zip = new ZipInputStream(getClass().getResourceAsStream("c290f6b-tables.zip"))) {
      for (ZipEntry entry; (entry = zip.getNextEntry()) != null;) {
        if (entry.isDirectory()) Files.createDirectories(directory.resolve(entry.getName()));
        else Files.copy(zip, directory.resolve(entry.getName()));
      }
    }
    return NoKV.open(directory);
  }

  private static void assertKeys(TestServer server) throws IOException {
    try (RawClient client = server.client()) {
      assertEquals(":3000\r\n", client.call("DBSIZE"));
      client.call("SELECT 1");
      assertEquals("*2\r\n$6\r\nk1500x\r\n$1\r\nz\r\n", client.call("KEYS *"));
    }
  }

  @Test
  void everyKeyIsFoundAndCounted() throws IOException {
    try (var server = TestServer.on(open())) {
      assertNull(server.store().unwrap(KeyGroups.Sampler.class).orElseThrow().sampleKeys());
      assertKeys(server);
    }
  }

  @Test
  @Tag("long")
  void theTablesAreRewrittenOnceTheirRunsAreMissed() throws IOException {
    try (var server = TestServer.on(open())) {
      KeyGroups.Sampler sampler = server.store().unwrap(KeyGroups.Sampler.class).orElseThrow();
      Await.until("the store has samples", () -> sampler.sampleKeys() != null);
      assertKeys(server);
    }
  }
}
