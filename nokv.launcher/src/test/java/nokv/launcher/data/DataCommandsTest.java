package nokv.launcher.data;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.launcher.InProcessLauncher;
import nokv.launcher.RunningNode;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The commands do the same on a directory and on a running node. */
@Tag("extended")
final class DataCommandsTest {
  @TempDir
  Path directory;
  private String address = "127.0.0.1:1";

  private String[] arguments(String... command) {
    return Stream.concat(Arrays.stream(command),
        Stream.of("--workdir", directory + "/data", "-Dmetrics.listen_addr=" + address)).toArray(String[]::new);
  }

  private String run(String... command) {
    return InProcessLauncher.run(arguments(command));
  }

  private String fail(int code, String... command) {
    return InProcessLauncher.fail(code, arguments(command));
  }

  @Test
  void aDirectoryIsReadAndChanged() throws IOException {
    assertTrue(fail(2, "get", "a").contains("does not exist; set it with --workdir DIR"));
    run("put", "a", "1");
    assertEquals("a  1\n", run("scan"));
    run("delete", "a");
    assertEquals("nokv: there is no key a; used the store in " + directory + "/data", fail(1, "get", "a"));
  }

  @Test
  void aRunningNodeIsReadAndChanged() throws IOException {
    try (var node = new RunningNode(directory.resolve("data"))) {
      address = node.address();
      checkCommands();
      // longer than one page and than one response
      byte[] value = new byte[5 << 20];
      Arrays.fill(value, (byte) 0xff);
      node.store().put("long".getBytes(), value);
      for (int i = 0; i < 150; i++) node.store().put(ColumnFamily.of(20, "many"), new byte[] {(byte) i}, new byte[1]);
      assertEquals("hex:" + "ff".repeat(value.length) + "\n", run("get", "long"));
      assertEquals(150, run("scan", "--family", "20", "--keys-only").lines().count());
      assertEquals("hex:95\n", run("scan", "--family=20", "--keys-only", "--reverse", "--limit=1"));
      assertEquals("150\n", run("count", "--family", "20"));
    }
  }

  private void checkCommands() throws IOException {
    assertTrue(run("put", "user:1", "Ada").matches("version \\d+\n"));
    Path file = Files.write(directory.resolve("file"), new byte[] {0, 1});
    run("put", "user:2", "@" + file);
    run("put", "hex:ff", "dG9rZW4=", "--ttl", "1h");
    assertEquals("Ada\n", run("get", "user:1"));
    assertEquals("dG9rZW4=\n", run("get", "base64:/w=="));
    assertEquals("""
        user:1  Ada
        user:2  hex:0001
        hex:ff  dG9rZW4=
        """, run("scan"));
    assertEquals("user:2\nuser:1\n", run("scan", "--prefix", "user:", "--reverse", "--keys-only"));
    assertEquals("user:2  hex:0001\n", run("scan", "--start", "user:2", "--limit", "1"));
    assertEquals("1\n", run("count", "--end", "user:2"));
    var json = ConfigFactory.parseString(run("scan", "--json")).getConfigList("entries");
    assertEquals(3, json.size());
    assertEquals("hex:0001", json.get(1).getString("value"));
    assertTrue(json.get(2).getLong("expires") > System.currentTimeMillis());
    assertEquals("{\"key\": \"user:1\", \"value\": \"Ada\", \"bytes\": 3, \"version\": \""
        + json.getFirst().getString("version") + "\", \"expires\": null, \"source\": {\"node\": \"" + address
        + "\"}}\n", run("get", "user:1", "--json"));

    run("delete", "user:1", "user:2");
    assertEquals("nokv: there is no key user:1; used the running node on " + address, fail(1, "get", "user:1"));
    assertTrue(fail(2, "put", "--family", "redis", "k", "v").startsWith("nokv: family 1 (redis) can only be read"));
    assertTrue(fail(2, "scan", "--family", "rdis").startsWith("nokv: family \"rdis\" does not exist; use 0"));
    assertTrue(fail(2, "get", "hex:f").startsWith("nokv: \"hex:f\" is neither text, hex:… nor base64:…"));
    assertTrue(fail(2, "put", "k", "v", "--ttl", "0s").startsWith("nokv: \"0s\" is no time to live"));
    run("delete", "hex:ff");
  }
}
