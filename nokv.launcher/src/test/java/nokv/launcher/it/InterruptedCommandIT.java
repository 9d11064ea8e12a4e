package nokv.launcher.it;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: a user who interrupts a command learns that the node continues it. Method: an import from a Redis that never
 * replies.
 */
@Tag("extended")
final class InterruptedCommandIT {
  @Test
  void anInterruptedCommandSaysThatTheNodeContinuesIt(@TempDir Path directory) throws IOException {
    try (var server = ServerProcess.start(directory);
        var redis = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      String node = "127.0.0.1:" + server.port("admin");
      var arguments = List.of("import", "--from", "redis://127.0.0.1:" + redis.getLocalPort(),
          "-Dmetrics.listen_addr=" + node);
      redis.setSoTimeout(60_000);
      Process command = ServerProcess.process(ServerProcess.DISTRIBUTION, Map.of(), arguments).start();
      try (var _ = redis.accept()) {
        command.toHandle().destroy();
        String errors = new String(command.getErrorStream().readAllBytes(), UTF_8);
        assertTrue(errors.contains("the running node on " + node + " continues `import`"), errors);
      } finally {
        command.destroyForcibly();
      }
    }
  }
}
