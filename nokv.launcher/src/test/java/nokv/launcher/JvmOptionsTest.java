package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import nokv.testkit.Program;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Method: runs the start script with a stand-in for {@code java} that prints its arguments. */
final class JvmOptionsTest {
  @TempDir
  Path home;

  @ParameterizedTest
  @CsvSource({"serve, NOKV_OPTS, '', -XX:+UseG1GC", "serve, NOKV_OPTS, -XX:MaxGCPauseMillis=9, -XX:+UseG1GC",
      "check, NOKV_OPTS, -XX:MaxGCPauseMillis=9, -XX:+UseSerialGC", "serve, NOKV_OPTS, -XX:+UseZGC, -XX:+UseZGC",
      "check, JAVA_OPTS, -Xmx1g -XX:+UseG1GC, -XX:+UseG1GC", "serve, JAVA_TOOL_OPTIONS, -XX:+UseSerialGC, ''",
      "check, JDK_JAVA_OPTIONS, -XX:+UseParallelGC, ''", "serve, NOKV_OPTS, @options, ''"})
  void theJvmGetsOneCollectorAndCachesNoMachineCode(String command, String variable, String value, String collector)
      throws Exception {
    Path bin = Files.createDirectories(home.resolve("bin"));
    Files.copy(Path.of("src/main/dist/bin/nokv-launcher"), bin.resolve("nokv-launcher"));
    Files.writeString(bin.resolve("find-jdk.sh"), "JAVA_HOME=$home");
    assertTrue(Files.writeString(bin.resolve("java"), "#!/bin/sh\nprintf '%s\\n' \"$@\"").toFile().setExecutable(true));
    Files.writeString(home.resolve("options"), "# mine\n-XX:+UseZGC\n");
    var builder = new ProcessBuilder("/bin/sh", "bin/nokv-launcher", command).directory(home.toFile());
    builder.environment().keySet().retainAll(List.of("PATH"));
    builder.environment().put("NOKV_AOT", "");
    builder.environment().put(variable, value);
    List<String> options = Program.run(builder).successfulOutput().lines().toList();
    assertEquals(collector, String.join(" ", options.stream().filter(each -> each.matches("-XX:.Use\\w+GC")).toList()));
    assertTrue(options.contains("-XX:-AOTAdapterCaching"));
  }
}
