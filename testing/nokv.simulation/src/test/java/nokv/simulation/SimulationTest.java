package nokv.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.simulation.world.RewritingLoader;
import nokv.testkit.LongRun;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: NoKV keeps its guarantees under any faults, and a failure can be repeated. Method: {@link History}. */
class SimulationTest {
  private static String run(String arguments) throws ReflectiveOperationException {
    var output = new ByteArrayOutputStream();
    boolean passed = Simulate.run(List.of(arguments.split(" ")), new PrintStream(output, true, UTF_8));
    String text = output.toString(UTF_8);
    assertTrue(passed, () -> text.substring(Math.max(0, text.indexOf("FAILED"))));
    return text;
  }

  /** A cluster and a single node. */
  @Test
  void guaranteesHoldUnderFaults() throws ReflectiveOperationException {
    run("--seed 2 --seeds 2 --focus storm,node --threads 1");
  }

  /** Only thousands of histories are sure to reach the rarest probe. */
  @Tag("long")
  @Test
  void guaranteesHoldForFreshSeeds() throws ReflectiveOperationException {
    long seeds = Long.getLong("nokv.seeds", 20_000);
    System.out.println(run("--seed " + Math.floorMod(LongRun.seed(), 1L << 40) + " --seeds " + seeds
        + (seeds < 5000 ? "" : " --all-probes")));
  }

  /** Another JVM has other identity hashes, and iterates immutable sets in another order. */
  @Tag("slow")
  @Test
  void aSeedHasTheSameTraceInAnotherProcessAndAfterOtherSeeds() throws Exception {
    String other = run("--seed 10 --trace");
    String here = run("--seed 19 --seeds 2 --trace");
    assertNotEquals(other.lines().limit(100).toList(), here.lines().limit(100).toList());
    List<String> expected = here.lines().toList();
    List<String> found = runInNewProcess("--seed", "19", "--seeds", "2", "--trace").lines().toList();
    for (int i = 0; i < Math.min(expected.size(), found.size()); i++) assertEquals(expected.get(i), found.get(i));
    assertEquals(expected.size(), found.size());
  }

  private static String runInNewProcess(String... arguments) throws IOException {
    var command = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-ea",
        "-XX:TieredStopAtLevel=1", "-Dstdout.encoding=UTF-8", "@jvm.options", "-cp",
        System.getProperty("java.class.path"), Simulate.class.getName());
    command.command().addAll(List.of(arguments));
    Process process = command.redirectError(ProcessBuilder.Redirect.DISCARD).start();
    try {
      return new String(process.getInputStream().readAllBytes(), UTF_8);
    } finally {
      process.destroy();
    }
  }

  @Test
  void aProbeOfAMissingMethodIsRefused() {
    for (String site : List.of("nokv.raftstore.raft.RaftNode#renamed", "nokv.raftstore.Moved#campaign")) {
      var error = assertThrows(IllegalArgumentException.class, () -> new RewritingLoader(List.of(site), Map.of()));
      assertTrue(error.getMessage().contains(site), error.getMessage());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"--seed", "--seed -1", "--seeds 0", "--seconds 1m", "--fast", "--focus", "--focus storm,"})
  void aWrongCommandLineIsRefused(String arguments) {
    assertThrows(IllegalArgumentException.class, () -> Arguments.parse(List.of(arguments.split(" "))));
  }
}
