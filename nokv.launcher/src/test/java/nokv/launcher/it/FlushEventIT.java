package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import nokv.launcher.InProcessLauncher;
import nokv.testkit.RawClient;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: the event of a flush names the version that undoes it. Method: flush in each way, and restore each version. */
@Tag("slow")
final class FlushEventIT {
  private static final List<String> FLUSHES = List.of("FLUSHALL", "MULTI;FLUSHDB;EXEC");

  private static RawClient client(ServerProcess server) throws IOException {
    return new RawClient(new InetSocketAddress("127.0.0.1", server.port("resp")));
  }

  @Test
  void theVersionInTheEventHasTheLastWriteBeforeTheFlush(@TempDir Path directory) throws IOException {
    String full = directory.resolve("full").toString();
    String later = directory.resolve("later").toString();
    List<String> versions;
    try (var server = ServerProcess.start(directory.resolve("node"), "-Dtxn.keep_versions=1h");
        var client = client(server)) {
      String node = "-Dmetrics.listen_addr=127.0.0.1:" + server.port("admin");
      client.call("SET k first");
      InProcessLauncher.run("backup", "--to", full, node);
      for (int i = 0; i < FLUSHES.size(); i++) {
        client.call("SET k " + i);
        for (String command : FLUSHES.get(i).split(";")) client.call(command);
      }
      InProcessLauncher.run("backup", "--after", full, "--to", later, node);
      versions = Pattern.compile("--at (\\d+)").matcher(server.get("/events")).results().map(found -> found.group(1))
          .toList().reversed();
    }
    assertEquals(FLUSHES.size(), versions.size());
    for (int i = 0; i < FLUSHES.size(); i++) {
      Path restored = directory.resolve("restored-" + i);
      InProcessLauncher.run("restore", full, later, "--at", versions.get(i), "--workdir", restored.toString());
      try (var server = ServerProcess.start(restored); var client = client(server)) {
        assertEquals("$1\r\n" + i + "\r\n", client.call("GET k"));
      }
    }
  }
}
