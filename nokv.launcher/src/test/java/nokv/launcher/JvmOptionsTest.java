package nokv.launcher;

import static java.nio.file.StandardOpenOption.APPEND;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import nokv.testkit.Program;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Method: runs the start script with a stand-in for {@code java} that prints its arguments, and asks a real JVM what it
 * makes of them.
 */
@Tag("extended")
final class JvmOptionsTest {
  @TempDir
  Path home;
  private String jdk = "25.0.1";
  private int processors = 2;

  @BeforeEach
  void copyTheScriptsAndOptions() throws Exception {
    Program.run("cp", "-R", "src/main/dist/bin", "src/main/dist/conf", home.toString()).successfulOutput();
  }

  @ParameterizedTest
  @CsvSource({"serve, NOKV_OPTS, '', G1", "serve, NOKV_OPTS, -XX:ActiveProcessorCount=1, G1",
      "check, NOKV_OPTS, -XX:MaxGCPauseMillis=9, Serial", "serve, NOKV_OPTS, -XX:+UseZGC, Z",
      "check, JAVA_OPTS, -Xmx1g -XX:+UseG1GC, G1", "serve, JAVA_TOOL_OPTIONS, -XX:+UseSerialGC, Serial",
      "check, JDK_JAVA_OPTIONS, -XX:+UseParallelGC, Parallel"})
  void theUsersCollectorReplacesTheDefaultAndNoMachineCodeIsCached(String command, String variable, String value,
      String collector) throws Exception {
    Map<String, String> flags = flags(command, variable, value);
    assertEquals("true", flags.get("Use" + collector + "GC"));
    assertEquals("false", flags.get("AOTAdapterCaching"));
    assertEquals("4", flags.get("TieredStopAtLevel"));
    assertEquals("default", flags.get("CompilationMode"));
  }

  @Test
  void anEditedFileOverridesTheTuningAndAVariableOverridesTheFile() throws Exception {
    Files.writeString(home.resolve("conf/jvm.options"), "# mine\n-XX:+UseParallelGC -XX:GCTimeRatio=7 -Xmx1g\n",
        APPEND);
    Map<String, String> flags = flags("serve", "NOKV_OPTS", "-Xmx2g");
    assertEquals("true", flags.get("UseParallelGC"));
    assertEquals("7", flags.get("GCTimeRatio"));
    assertEquals(Long.toString(2L << 30), flags.get("MaxHeapSize"));
  }

  @ParameterizedTest
  @CsvSource({"25.0.1, true", "26, false", "27-ea, false"})
  void onlyAJdkOnWhichTheTuningWasMeasuredGetsIt(String version, boolean tuned) throws Exception {
    jdk = version;
    Map<String, String> flags = flags("serve", "NOKV_OPTS", "-Xmx2g");
    assertEquals(tuned, "2".equals(flags.get("GCTimeRatio")));
    assertEquals(tuned, Long.toString(96 << 20).equals(flags.get("MaxNewSize")));
    assertEquals("true", flags.get("ExitOnOutOfMemoryError"));
  }

  @ParameterizedTest
  @CsvSource({"2, serve, '', 96", "4, serve, '', 192", "16, serve, '', 600", "2, check, '', 24",
      "2, serve, -Xmn500m, 500", "2, serve, -XX:MaxNewSize=200m, 200"})
  void aSmallMachineLimitsTheYoungGenerationUnlessTheUserHasSizedIt(int count, String command, String value,
      long mebibytes) throws Exception {
    processors = count;
    assertEquals(Long.toString(mebibytes << 20), flags(command, "NOKV_OPTS", "-Xmx1000m " + value).get("MaxNewSize"));
  }

  @ParameterizedTest
  @CsvSource({"OMP_NUM_THREADS", "OMP_THREAD_LIMIT"})
  void theVariablesOfOpenMpDoNotSizeTheYoungGeneration(String variable) throws Exception {
    assertTrue(options("serve", variable, "1").contains("-XX:MaxNewSize=96m"));
  }

  @Test
  void onlyTheAotCacheOfThisBuildIsUsed() throws Exception {
    Path file = home.toRealPath().resolve("nokv.aot");
    String option = "-XX:AOTCache=" + file;
    Files.writeString(home.resolve("built"), "1.0 1\n");
    Files.writeString(home.resolve("nokv.aot.key"), home.toRealPath() + " 1.0 1\n");
    assertTrue(options("serve", "NOKV_OPTS", "").contains(option));
    assertFalse(options("serve", "NOKV_AOT", "").contains(option));
    Files.writeString(home.resolve("built"), "1.0 2\n");
    assertFalse(options("serve", "NOKV_AOT", file.toString()).contains(option));
  }

  @Test
  void aBurstOfGarbageGrowsTheHeapByLessThanATenth() throws Exception {
    var command = new ArrayList<>(List.of(Program.jdkTool("java")));
    command.addAll(options("serve", "NOKV_OPTS", ""));
    command.addAll(List.of("-Xms128m", "-Xmx8g", "-Xmn16m", "-XX:G1HeapRegionSize=1m",
        "-cp", System.getProperty("java.class.path"), Burst.class.getName()));
    double growth = Double.parseDouble(Program.run(new ProcessBuilder(command)).successfulOutput().strip());
    assertTrue(growth < 1.1, () -> "the heap has grown by a factor of " + growth);
  }

  private Map<String, String> flags(String command, String variable, String value) throws Exception {
    var builder = new ProcessBuilder(Program.jdkTool("java"));
    builder.command().addAll(options(command, variable, value));
    builder.command().addAll(List.of("-XX:+PrintFlagsFinal", "-version"));
    builder.environment().put(variable, value);
    return Pattern.compile("(\\w+) += (\\S*)").matcher(Program.run(builder).successfulOutput()).results()
        .collect(Collectors.toMap(match -> match.group(1), match -> match.group(2)));
  }

  /** Returns the JVM's options before the module path. */
  private List<String> options(String command, String variable, String value) throws Exception {
    Path bin = home.resolve("bin");
    String java = "#!/bin/sh\n[ \"$1\" = -fullversion ] && echo 'full version \"" + jdk
        + "\"' || printf '%s\\n' \"$@\"";
    assertTrue(Files.writeString(bin.resolve("java"), java).toFile().setExecutable(true));
    String nproc = "#!/bin/sh\necho ${OMP_NUM_THREADS:-${OMP_THREAD_LIMIT:-" + processors + "}}";
    assertTrue(Files.writeString(bin.resolve("nproc"), nproc).toFile().setExecutable(true));
    var builder = new ProcessBuilder("/bin/sh", "bin/nokv-launcher", command).directory(home.toFile());
    builder.environment().clear();
    builder.environment().put("PATH", bin + ":" + System.getenv("PATH"));
    builder.environment().put(variable, value);
    return Program.run(builder).successfulOutput().lines().takeWhile(each -> !each.equals("--module-path")).toList();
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
