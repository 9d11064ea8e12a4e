package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import nokv.testkit.Await;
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
    Files.writeString(bin.resolve("nokv-launcher"), STAND_IN);
    for (String script : List.of("make-aot-cache", "nokv-launcher")) {
      assertTrue(bin.resolve(script).toFile().setExecutable(true));
    }
    return bin.getParent();
  }

  private static void make(Path home, Path workingDirectory, String script) throws Exception {
    var builder = new ProcessBuilder("/bin/sh", script, home.resolve("nokv.aot").toString(), "the key");
    builder.directory(workingDirectory.toFile()).redirectErrorStream(true);
    // A shell's "cd" searches these directories for relative names.
    builder.environment().put("CDPATH", "/usr:/");
    assertEquals("", Program.run(builder).successfulOutput());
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
    make(home, directory, home.resolve("bin/make-aot-cache").toString());
    assertEquals(Set.of("bin", "nokv.aot", "nokv.aot.key"), names(home));
    assertEquals("the key\n", Files.readString(home.resolve("nokv.aot.key")));
    assertEquals(Set.of(name), names(directory));
  }

  @Test
  void theCacheIsMadeWhenTheScriptIsCalledByARelativePath() throws Exception {
    Path home = distribution("nokv");
    make(home, home, "bin/make-aot-cache");
    assertTrue(Files.exists(home.resolve("nokv.aot")));
  }

  /** Runs the start script with a stand-in for the JVM, which prints its options and exits at the end of its input. */
  private static Process startServer(Path home) throws IOException {
    Path script = Files.copy(Path.of("src/main/dist/bin/nokv-launcher"), home.resolve("bin/start"));
    Files.writeString(home.resolve("built"), "1\n");
    Files.writeString(home.resolve("bin/find-jdk.sh"), "JAVA_HOME=$home");
    Path java = Files.writeString(home.resolve("bin/java"), "#!/bin/sh\necho \"$@\"; read -r line");
    assertTrue(java.toFile().setExecutable(true));
    var server = new ProcessBuilder("/bin/sh", script.toString(), "serve");
    server.environment().keySet().retainAll(List.of("PATH"));
    return server.start();
  }

  /** The stand-in hangs in one step of the training. */
  @ParameterizedTest
  @ValueSource(strings = {"TieredStopAtLevel", "AOTMode=record", "AOTMode=create"})
  void theTrainingDoesNotOutliveAKilledServer(String step) throws Exception {
    Path home = distribution("nokv").toRealPath();
    Files.writeString(home.resolve("bin/nokv-launcher"),
        STAND_IN + "case $NOKV_OPTS in *" + step + "*) touch hangs; exec sleep 600 ;; esac\n");
    Process server = startServer(home);
    List<ProcessHandle> started;
    try {
      Await.until("the step", () -> Files.exists(home.resolve("nokv.aot.new/hangs")));
      started = server.descendants().toList();
    } finally {
      server.destroyForcibly();
    }
    assertTrue(started.size() >= 2, started.toString());
    // An orphan that has exited counts as alive until it is reaped, but has no command.
    Await.until("the end of the training", () -> started.stream().allMatch(each -> each.info().command().isEmpty()));
    assertEquals(Set.of("bin", "built"), names(home));
  }

  @Test
  void aShortCacheIsUsedUntilTheFirstServerHasReplacedIt() throws Exception {
    Path home = distribution("nokv").toRealPath();
    Path key = home.resolve("nokv.aot.key");
    String fitting = home + " " + home + " 1\n";
    Program.run(new ProcessBuilder(home + "/bin/make-aot-cache", home + "/nokv.aot", fitting.strip(), "short"))
        .successfulOutput();
    assertEquals(fitting + "short\n", Files.readString(key));
    Process server = startServer(home);
    try {
      assertTrue(server.inputReader().readLine().contains("-XX:AOTCache=" + home + "/nokv.aot"));
      Await.until("the full cache",
          () -> key.toFile().length() == fitting.length() && !Files.exists(home.resolve("nokv.aot.new")));
    } finally {
      server.destroyForcibly();
    }
    assertEquals(fitting, Files.readString(key));
  }

  @Test
  void aRunWhoseDirectoryANewBuildHasTakenLeavesItAlone() throws Exception {
    Path home = distribution("nokv");
    Files.writeString(home.resolve("bin/nokv-launcher"), STAND_IN + "echo 1 >owner\n");
    var builder = new ProcessBuilder(home + "/bin/make-aot-cache", home + "/nokv.aot", "the key");
    Program.Result result = Program.run(builder);
    assertEquals(1, result.code());
    assertTrue(result.errors().contains("another build"), result.errors());
    assertEquals(Set.of("bin", "nokv.aot.new"), names(home));
  }

  /** In a container the process ids of a killed run soon belong to others. */
  @Test
  void aKilledRunDoesNotPreventTheNextOne() throws Exception {
    Path home = distribution("nokv");
    Path left = Files.createDirectory(home.resolve("nokv.aot.new"));
    Files.writeString(left.resolve("owner"), ProcessHandle.current().pid() + "\n");
    make(home, home, "bin/make-aot-cache");
    assertEquals(Set.of("bin", "nokv.aot.new"), names(home), "its owner seems to run");
    assertTrue(left.toFile().setLastModified(System.currentTimeMillis() - 3_600_000));
    make(home, home, "bin/make-aot-cache");
    assertEquals(Set.of("bin", "nokv.aot", "nokv.aot.key"), names(home));
  }
}
