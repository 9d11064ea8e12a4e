package nokv.launcher.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

final class NodeOptionsTest {
  /** Goal: a server started without picocli has the same options. Method: parse with both and compare. */
  @Test
  void plainArgumentsHaveTheSameMeaningAsWithPicocli() {
    for (String line : new String[] {
        "", "--workdir d", "--workdir=d=e", "--config a.json --store-id 2 --addr-scope docker", "--store-id=007",
        "--addr-scope local",
        "-Dengine.sync=none -Da=b=c -Dworkdir=${x}", "--workdir @d -Dresp.listen_addr=127.0.0.1:0 --config=../f"}) {
      var arguments = line.isEmpty() ? List.<String>of() : List.of(line.split(" "));
      var expected = new NodeOptions();
      new CommandLine(expected).setExpandAtFiles(false).parseArgs(arguments.toArray(String[]::new));
      assertEquals(describe(expected), describe(NodeOptions.parsePlain(arguments)), line);
    }
  }

  @Test
  void allOtherArgumentsAreLeftToPicocli() {
    for (String line : new String[] {"--help", "--workdir", "--workdir=", "--workdir --config",
        "--workdir a --workdir b",
        "--store-id x", "--addr-scope moon", "-D a=b", "-Dflag", "-Dflag d", "-D=b", "-Da=", "-Da=1 -Da=2",
        "-D\"a=b\"=c", "--work d", "extra", "extra d", "--", "-- d"}) {
      assertNull(NodeOptions.parsePlain(List.of(line.split(" "))), line);
    }
  }

  private static List<Object> describe(NodeOptions options) {
    return List.of(String.valueOf(options.config), String.valueOf(options.workdir), options.overrides,
        String.valueOf(options.storeId), options.addrScope);
  }

  @Test
  void childProcessesGetTheOverridesInTheirEnvironment() {
    var options = NodeOptions.parsePlain(List.of("-Dresp.requirepass=a=b c"));
    assertEquals(Map.of("NOKV_PARENT_OPTION_0", "resp.requirepass=a=b c"), options.variablesForChildren());
  }
}
