package nokv.launcher.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

final class NodeOptionsTest {
  @Test
  void childProcessesGetTheOverridesInTheirEnvironment() {
    var options = CommandLine.populateCommand(new NodeOptions(), "-Dresp.requirepass=a=b c");
    assertEquals(Map.of("NOKV_PARENT_OPTION_0", "resp.requirepass=a=b c"), options.variablesForChildren());
  }
}
