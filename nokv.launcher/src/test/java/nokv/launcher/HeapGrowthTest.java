package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import nokv.testkit.ManualClock;
import nokv.testkit.Program;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnJre;

/**
 * Goal: G1 may grow the heap only for live objects. Method: a JVM that marks only on request prints its ratio after
 * each step. {@code MemoryIT} measures the effect on a server.
 */
@EnabledOnJre(versions = 25)
@Tag("extended")
final class HeapGrowthTest {
  @Test
  void theRatioAppliesOnlyWhileObjectsThatSurvivedAMarkingFillTheHeap() throws Exception {
    assertEquals(List.of("empty 0", "filled 0", "marked 40", "collected 0"), ratios("-XX:+UseG1GC"));
  }

  @Test
  void theUsersRatioAndThatOfAnotherCollectorStay() throws Exception {
    assertEquals(List.of("empty 30", "filled 30", "marked 30", "collected 30"),
        ratios("-XX:+UseG1GC", "-XX:MinHeapFreeRatio=30"));
    assertEquals(List.of("empty 40", "filled 40", "marked 40", "collected 40"), ratios("-XX:+UseSerialGC", "-Xmn8m"));
  }

  private static List<String> ratios(String... options) throws Exception {
    var command = new ArrayList<>(List.of(Program.jdkTool("java"),
        "-XX:InitiatingHeapOccupancyPercent=100", "-XX:-G1UseAdaptiveIHOP", "-XX:+ExplicitGCInvokesConcurrent",
        "-Xms100m", "-Xmx100m", "-cp", System.getProperty("java.class.path")));
    command.addAll(List.of(options));
    command.add(Steps.class.getName());
    return Program.run(new ProcessBuilder(command)).successfulOutput().lines().toList();
  }

  /** Fills its heap with an array that is so large that it is old at once. */
  static final class Steps {
    static byte[] cache = {};
    private final ManualClock clock = new ManualClock();

    void main() {
      HeapGrowth.limit(clock.environment());
      print("empty");
      cache = new byte[70 << 20];
      print("filled");
      System.gc();
      print("marked");
      cache = new byte[0];
      System.gc();
      print("collected");
    }

    private void print(String step) {
      clock.advance(Duration.ofSeconds(2));
      var jvm = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
      System.out.println(step + " " + jvm.getVMOption("MinHeapFreeRatio").getValue());
    }
  }
}
