package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: a gateway stops in order before it is ready. Method: its cluster never starts. */
@Tag("extended")
final class GatewayStopIT {
  @Test
  void sigtermStopsAStartingGatewayInOrder(@TempDir Path directory) throws Exception {
    Path log = directory.resolve("log");
    String members = "127.0.0.1:%s,127.0.0.1:%s,127.0.0.1:%s".formatted(FreePorts.free(), FreePorts.free(),
        FreePorts.free());
    var arguments = List.of("gateway", "--members", members, "--addr", "127.0.0.1:0", "--metrics-addr", "127.0.0.1:0",
        "-Draft.request_deadline=3s");
    Process gateway = ServerProcess.process(ServerProcess.DISTRIBUTION, Map.of(), arguments).redirectErrorStream(true)
        .redirectOutput(log.toFile()).start();
    try {
      Await.result("the gateway waits", () -> Files.readString(log), text -> text.contains("waiting for the cluster"));
      gateway.destroy();
      assertTrue(gateway.waitFor(30, TimeUnit.SECONDS));
      String output = Files.readString(log);
      assertEquals(0, gateway.exitValue(), output);
      assertTrue(output.contains("nokv: stopped") && !output.contains("\tat "), output);
    } finally {
      gateway.destroyForcibly().waitFor();
    }
  }
}
