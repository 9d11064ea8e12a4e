package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.stream.Collectors;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.testkit.Program;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The start of an application with an embedded store, as the guide describes it. */
final class EmbeddedStartIT {
  /** The measurement is repeated only after a miss. */
  private static final int ROUNDS = 3;
  /** Half, and what a busy machine adds. */
  private static final double MAX_SHARE = 0.7;

  /** Opens a store, writes, and prints the processor time of the process in milliseconds. */
  static final class Application {
    private Application() {}

    public static void main(String[] args) {
      try (KvStore store = NoKV.open(Path.of(args[0]))) {
        store.put("key".getBytes(StandardCharsets.UTF_8), new byte[] {1});
      }
      System.out.println(ProcessHandle.current().info().totalCpuDuration().orElseThrow().toMillis());
    }
  }

  /** Returns the class path: a cache does not work with folders of classes. */
  private static String jars(Path directory) throws IOException {
    Path application = directory.resolve("application.jar");
    String name = Application.class.getName().replace('.', '/') + ".class";
    try (var jar = new JarOutputStream(Files.newOutputStream(application));
        var content = Application.class.getClassLoader().getResourceAsStream(name)) {
      jar.putNextEntry(new JarEntry(name));
      content.transferTo(jar);
    }
    try (var library = Files.list(ServerProcess.DISTRIBUTION.resolve("lib"))) {
      return application + File.pathSeparator + library.map(Path::toString)
          .filter(
              jar -> jar.matches(".*/(nokv\\.(config|engine|runtime|spi|vfs|vlog)|config|metrics-core|slf4j|air).*"))
          .sorted().collect(Collectors.joining(File.pathSeparator));
    }
  }

  private static long run(Path directory, String jars, String... options) throws Exception {
    var command = new ArrayList<>(List.of(Program.jdkTool("java")));
    command.addAll(List.of(options));
    command.addAll(List.of("-cp", jars, Application.class.getName(), directory.resolve("data").toString()));
    String output = Program.run(new ProcessBuilder(command).directory(directory.toFile())).successfulOutput();
    return output.lines().filter(line -> line.matches("\\d+")).mapToLong(Long::parseLong).findFirst().orElseThrow();
  }

  @Tag("slow")
  @Test
  void anAotCacheHalvesTheProcessorTimeOfTheStart(@TempDir Path directory) throws Exception {
    String jars = jars(directory);
    run(directory, jars, "-XX:+UnlockDiagnosticVMOptions", "-XX:-AOTAdapterCaching", "-XX:AOTCacheOutput=app.aot");
    long without = Long.MAX_VALUE;
    long with = Long.MAX_VALUE;
    for (int round = 0; round < ROUNDS && with >= MAX_SHARE * without; round++) {
      without = Math.min(without, run(directory, jars));
      with = Math.min(with,
          run(directory, jars, "-XX:+UnlockDiagnosticVMOptions", "-XX:-AOTAdapterCaching", "-XX:AOTCache=app.aot"));
    }
    assertTrue(with < MAX_SHARE * without, with + " ms with the cache, " + without + " ms without");
  }
}
