package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import nokv.testkit.Program;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The start scripts choose the Java that the user has set, if it is new enough for what they do. */
final class FindJavaTest {
  private static final Path SCRIPT = Path.of("..", ".mvn", "find-jdk.sh").toAbsolutePath();

  @TempDir
  Path directory;

  private Path home(String version, String... tools) throws IOException {
    Path home = directory.resolve("java-" + version + "-" + tools.length);
    Files.createDirectories(home.resolve("bin"));
    Files.writeString(home.resolve("release"), "IMPLEMENTOR=\"x\"\nJAVA_VERSION=\"" + version + "\"\n");
    for (String tool : tools) {
      assertTrue(Files.createFile(home.resolve("bin").resolve(tool)).toFile().setExecutable(true));
    }
    return home;
  }

  /** Returns the home that the script finds, on a machine without any other Java. */
  private String found(String tool, Path javaHome, Path onPath) throws IOException, InterruptedException {
    // other installations are left out, because this machine has some
    String script = Files.readString(SCRIPT).replaceFirst("for nokv_home in [^\n]*; do", "for nokv_home in; do");
    var builder = new ProcessBuilder("/bin/sh", "-eu", "-c", tool + "\n" + script + "\necho \"$JAVA_HOME\"");
    builder.environment().put("JAVA_HOME", javaHome.toString());
    // a PATH with the tools of the script, but without those of Java
    Path tools = Files.createDirectories(directory.resolve("tools"));
    for (String name : new String[] {"sed", "readlink"}) {
      String real = (Files.exists(Path.of("/bin", name)) ? "/bin/" : "/usr/bin/") + name;
      Path program = Files.writeString(tools.resolve(name), "#!/bin/sh\nexec " + real + " \"$@\"\n");
      assertTrue(program.toFile().setExecutable(true));
    }
    builder.environment().put("PATH", tools + ":" + onPath.resolve("bin"));
    String output = Program.run(builder.redirectErrorStream(true)).out().strip();
    return output.replace(directory.toRealPath() + "/", "").replace(directory + "/", "");
  }

  @Test
  void aRuntimeIsEnoughToRunAndAJdkIsFoundToBuild() throws Exception {
    Path old = home("17.0.15", "java", "javac");
    Path runtime = home("25.0.1", "java");
    Path jdk = home("26", "java", "javac");
    assertEquals("java-25.0.1-1", found("", runtime, jdk));
    assertEquals("java-25.0.1-1", found("", old, runtime));
    assertEquals("java-26-2", found("nokv_tool=javac", runtime, jdk));
    assertEquals("java-26-2", found("nokv_tool=javac", jdk, old));
  }

  @ParameterizedTest
  @ValueSource(strings = {"brew/opt/openjdk@25/libexec/openjdk.jdk/Contents/Home", "brew/opt/openjdk/libexec",
      "user/Library/Java/JavaVirtualMachines/temurin-25/Contents/Home", "user/.jdks/temurin-25"})
  void theJdkOfHomebrewOrIntelliJIsFound(String place) throws Exception {
    Path jdk = directory.resolve(place);
    Files.createDirectories(jdk.getParent());
    Files.move(home("25", "java", "javac"), jdk);
    // Only the folders below the two variables are searched, because this machine has other installations.
    String script = Files.readString(SCRIPT).replaceAll(" /(usr|opt|Library)/\\S*\\*\\S*", "");
    var builder = new ProcessBuilder("/bin/sh", "-eu", "-c",
        "command() { false; }\n" + script + "\necho \"$JAVA_HOME\"");
    builder.environment().putAll(Map.of("JAVA_HOME", "", "HOME", directory + "/user", "HOMEBREW_PREFIX",
        directory + "/brew"));
    assertEquals(jdk.toString(), Program.run(builder.redirectErrorStream(true)).out().strip());
  }

  @Test
  void whatIsMissingIsOneLine() throws Exception {
    Path old = home("17.0.15", "java", "javac");
    Path runtime = home("25.0.1", "java");
    String none = found("", old, old);
    assertTrue(none.startsWith("nokv: no Java 25 or newer found") && none.lines().count() == 1, none);
    String noCompiler = found("nokv_tool=javac", old, runtime);
    assertTrue(noCompiler.startsWith("nokv: building needs a JDK 25 or newer, but java-25.0.1-1 is a runtime"),
        noCompiler);
    assertEquals(1, noCompiler.lines().count(), noCompiler);
  }
}
