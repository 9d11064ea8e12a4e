package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import nokv.testkit.Program;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Method: runs the start script with a stand-in for {@code java} that prints its arguments. */
@Tag("extended")
final class JvmOptionsTest {
  @TempDir
  Path home;
  private String jdk = "25.0.1";
  private int processors = 2;

  @ParameterizedTest
  @CsvSource({"serve, NOKV_OPTS, '', -XX:+UseG1GC", "serve, NOKV_OPTS, -XX:MaxGCPauseMillis=9, -XX:+UseG1GC",
      "check, NOKV_OPTS, -XX:MaxGCPauseMillis=9, -XX:+UseSerialGC", "serve, NOKV_OPTS, -XX:+UseZGC, -XX:+UseZGC",
      "check, JAVA_OPTS, -Xmx1g -XX:+UseG1GC, -XX:+UseG1GC", "serve, JAVA_TOOL_OPTIONS, -XX:+UseSerialGC, ''",
      "check, JDK_JAVA_OPTIONS, -XX:+UseParallelGC, ''", "serve, NOKV_OPTS, @options, ''"})
  void theJvmGetsOneCollectorAndCachesNoMachineCode(String command, String variable, String value, String collector)
      throws Exception {
    List<String> options = options(command, variable, value);
    assertEquals(collector, String.join(" ", options.stream().filter(each -> each.matches("-XX:.Use\\w+GC")).toList()));
    assertTrue(options.contains("-XX:-AOTAdapterCaching"));
  }

  @ParameterizedTest
  @CsvSource({"25.0.1, true", "26, false", "27-ea, false"})
  void onlyAJdkOnWhichTheTuningWasMeasuredGetsIt(String version, boolean tuned) throws Exception {
    jdk = version;
    List<String> options = options("serve", "NOKV_OPTS", "");
    assertEquals(tuned, options.stream().anyMatch(each -> each.matches("-XX:-?(G1|MaxNew|GCTime|Initiating|Trim).*")));
    assertTrue(options.contains("-XX:+ExitOnOutOfMemoryError"));
  }

  @ParameterizedTest
  @CsvSource({"2, serve, -Xmx1g, -XX:MaxNewSize=96m", "4, serve, '', -XX:MaxNewSize=192m", "16, serve, '', ''",
      "2, check, '', ''", "2, serve, -XX:+UseZGC, ''", "2, serve, -Xmn1g, ''", "2, serve, -XX:NewRatio=1, ''",
      "2, serve, -XX:G1MaxNewSizePercent=30, ''"})
  void aSmallMachineLimitsTheYoungGenerationUnlessTheUserHasSizedIt(int count, String command, String value,
      String limit) throws Exception {
    processors = count;
    List<String> options = options(command, "NOKV_OPTS", value);
    assertEquals(limit, String.join(" ", options.stream().filter(each -> each.startsWith("-XX:MaxNew")).toList()));
  }

  @ParameterizedTest
  @CsvSource({"OMP_NUM_THREADS", "OMP_THREAD_LIMIT"})
  void theVariablesOfOpenMpDoNotSizeTheYoungGeneration(String variable) throws Exception {
    assertTrue(options("serve", variable, "1").contains("-XX:MaxNewSize=96m"));
  }

  @ParameterizedTest
  @CsvSource({"64, 0::/, cpu.max, 150000 100000, 96", "64, 0::/a/b, a/cpu.max, 50000 100000, 48",
      "4, 0::/a, a/cpu.max, max 100000, 192", "2, 0::/, cpu.max, 400000 100000, 96",
      "64, '3:cpu,cpuacct:/docker/a', cpu/cpu.cfs_quota_us, 300000, 144", "2, 3:cpu:/, cpu/cpu.cfs_quota_us, -1, 96"})
  void aCpuQuotaCountsAsASmallMachine(int count, String membership, String file, String quota, int mebibytes)
      throws Exception {
    processors = count;
    Files.writeString(home.resolve("membership"), membership + "\n");
    Files.createDirectories(home.resolve("cgroups/a"));
    Files.writeString(Files.createDirectories(home.resolve("cgroups/cpu")).resolve("cpu.cfs_period_us"), "100000\n");
    Files.writeString(home.resolve("cgroups").resolve(file), quota + "\n");
    assertTrue(options("serve", "NOKV_OPTS", "").contains("-XX:MaxNewSize=" + mebibytes + "m"));
  }

  @Test
  void aBurstOfGarbageGrowsTheHeapByLessThanATenth() throws Exception {
    var command = new ArrayList<>(List.of(Program.jdkTool("java")));
    options("serve", "NOKV_OPTS", "").stream().filter(each -> each.startsWith("-XX:")).forEach(command::add);
    command.addAll(List.of("-Xms128m", "-Xmx8g", "-Xmn16m", "-XX:G1HeapRegionSize=1m",
        "-cp", System.getProperty("java.class.path"), Burst.class.getName()));
    double growth = Double.parseDouble(Program.run(new ProcessBuilder(command)).successfulOutput().strip());
    assertTrue(growth < 1.1, () -> "the heap has grown by a factor of " + growth);
  }

  private List<String> options(String command, String variable, String value) throws Exception {
    Path bin = Files.createDirectories(home.resolve("bin"));
    Files.writeString(bin.resolve("nokv-launcher"), Files.readString(Path.of("src/main/dist/bin/nokv-launcher"))
        .replace("/proc/self/cgroup", "membership").replace("/sys/fs/cgroup", "cgroups"));
    Files.copy(Path.of("../.mvn/find-jdk.sh"), bin.resolve("find-jdk.sh"));
    Files.writeString(home.resolve("release"), "JAVA_VERSION=\"" + jdk + "\"\n");
    assertTrue(Files.writeString(bin.resolve("java"), "#!/bin/sh\nprintf '%s\\n' \"$@\"").toFile().setExecutable(true));
    String nproc = "#!/bin/sh\necho ${OMP_NUM_THREADS:-${OMP_THREAD_LIMIT:-" + processors + "}}";
    assertTrue(Files.writeString(bin.resolve("nproc"), nproc).toFile().setExecutable(true));
    Files.writeString(home.resolve("options"), "# mine\n-XX:+UseZGC\n");
    var builder = new ProcessBuilder("/bin/sh", "bin/nokv-launcher", command).directory(home.toFile());
    builder.environment().clear();
    builder.environment().put("PATH", bin + ":" + System.getenv("PATH"));
    builder.environment().put("JAVA_HOME", home.toString());
    builder.environment().put("NOKV_AOT", "");
    builder.environment().put(variable, value);
    return Program.run(builder).successfulOutput().lines().toList();
  }

  /** Allocates 200 MB, of which the last one is live, and prints by which factor the heap has grown. */
  static final class Burst {
    static final byte[][] RECENT = new byte[10_000][];

    void main() {
      double before = (double) Runtime.getRuntime().totalMemory();
      for (int i = 0; i < 2_000_000; i++) RECENT[i % RECENT.length] = new byte[88];
      System.out.println(Runtime.getRuntime().totalMemory() / before);
    }
  }
}
