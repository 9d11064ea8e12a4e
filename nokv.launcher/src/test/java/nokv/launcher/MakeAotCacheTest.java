package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import nokv.testkit.Program;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: the AOT cache is made next to the program, wherever that is, and nothing else is left. Method: run the script
 * with a stand-in for the program that splits {@code NOKV_OPTS} as the start script does.
 */
@Tag("extended")
final class MakeAotCacheTest {
  private static final String STAND_IN = """
      #!/bin/sh
      for option in $NOKV_OPTS; do
        case $option in -XX:AOTCache=*) echo cache >"${option#*=}" ;; esac
      done
      mkdir -p "$2"
      """;

  @TempDir
  Path directory;

  private Path distribution(String name) throws IOException {
    Path bin = Files.createDirectories(directory.resolve(name).resolve("bin"));
    Files.copy(Path.of("src/main/dist/bin/make-aot-cache"), bin.resolve("make-aot-cache"));
    Files.copy(Path.of("src/main/dist/bin/java.sh"), bin.resolve("java.sh"));
    Files.writeString(bin.resolve("nokv-launcher"), STAND_IN);
    Files.writeString(bin.resolveSibling("built"), "1.0 1\n");
    for (String script : List.of("make-aot-cache", "nokv-launcher")) {
      assertTrue(bin.resolve(script).toFile().setExecutable(true));
    }
    return bin.getParent();
  }

  private static ProcessBuilder make(Path workingDirectory, String script) {
    var builder = new ProcessBuilder("/bin/sh", script).directory(workingDirectory.toFile()).redirectErrorStream(true);
    builder.environment().remove("NOKV_AOT");
    builder.environment().put("JAVA_HOME", System.getProperty("java.home"));
    // A shell's "cd" searches these directories for relative names.
    builder.environment().put("CDPATH", "/usr:/");
    return builder;
  }

  private static Set<String> names(Path folder) throws IOException {
    try (var files = Files.list(folder)) {
      return new TreeSet<>(files.map(each -> each.getFileName().toString()).toList());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"My Apps", "it's", "a \"b\" $HOME", "*", "-x", "back\\slash"})
  void theCacheIsMadeInAnyFolder(String name) throws Exception {
    Path home = distribution(name);
    assertEquals("", Program.run(make(directory, home + "/bin/make-aot-cache")).successfulOutput());
    assertEquals(Set.of("bin", "built", "nokv.aot", "nokv.aot.key"), names(home));
    assertEquals(home.toRealPath() + " 1.0 1\n", Files.readString(home.resolve("nokv.aot.key")));
    assertEquals(Set.of(name), names(directory));
  }

  @Test
  void theCacheIsMadeWhenTheScriptIsCalledByARelativePath() throws Exception {
    Path home = distribution("nokv");
    assertEquals("", Program.run(make(home, "bin/make-aot-cache")).successfulOutput());
    assertTrue(Files.exists(home.resolve("nokv.aot")));
  }

  @Test
  void theVariableNamesTheFileAndNoOtherReachesTheTraining() throws Exception {
    Path home = distribution("nokv");
    Files.writeString(home.resolve("bin/nokv-launcher"), STAND_IN + "[ -z \"$NOKV_RESP_REQUIREPASS\" ]\n");
    var builder = make(directory, "nokv/bin/make-aot-cache");
    builder.environment().putAll(Map.of("NOKV_AOT", "mine.aot", "NOKV_RESP_REQUIREPASS", "secret"));
    assertEquals("", Program.run(builder).successfulOutput());
    assertEquals(Set.of("nokv", "mine.aot", "mine.aot.key"), names(directory));
  }

  @Test
  void aFailedTrainingIsOneLineAndLeavesNothing() throws Exception {
    Path home = distribution("nokv");
    Files.writeString(home.resolve("bin/nokv-launcher"), STAND_IN + "echo no space; exit 1\n");
    Program.Result result = Program.run(make(home, "bin/make-aot-cache"));
    assertEquals(1, result.code());
    assertEquals("nokv: no AOT cache was made, so starts are slower: the training ended with: no space\n",
        result.out());
    assertEquals(Set.of("bin", "built"), names(home));
  }
}
