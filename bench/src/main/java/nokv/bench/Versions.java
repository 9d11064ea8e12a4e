package nokv.bench;

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/** Names what was measured, and where. */
final class Versions {
  private static final String NUMBER = "(\\d+\\.\\d+\\.\\d+)";
  private static final int TIMEOUT_SECONDS = 30;

  private Versions() {}

  /** Returns the name of a server's program with its version. */
  static String program(String program) throws InterruptedException {
    try {
      return Path.of(program).getFileName() + " " + find(NUMBER, output(program, "--version"), "(unknown version)");
    } catch (IOException e) {
      // Only rows that start the server need it, and they report that it is missing.
      return program;
    }
  }

  /** Returns the name of an artifact on the class path with its version. */
  static String library(String artifact) {
    return artifact + " " + find(artifact + "-" + NUMBER, System.getProperty("java.class.path"), "(unknown version)");
  }

  /** Returns the commit of the working directory and the machine. Changed pages do not count as changes. */
  static String commitAndMachine() throws IOException, InterruptedException {
    boolean changed = !output("git", "status", "--porcelain", "--untracked-files=no", "--", ":!*.md", ":!*.svg")
        .isEmpty();
    var system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    return "%s%s; %s processors (%s), %s GiB, Java %s".formatted(output("git", "rev-parse", "--short=8", "HEAD"),
        changed ? " with changes" : "", system.getAvailableProcessors(),
        find("model name\\s*: (.*)", Files.readString(Path.of("/proc/cpuinfo")), system.getArch()),
        Math.ceilDiv(system.getTotalMemorySize(), 1L << 30), System.getProperty("java.version"));
  }

  private static String find(String regex, String text, String otherwise) {
    var found = Pattern.compile(regex).matcher(text);
    return found.find() ? found.group(1) : otherwise;
  }

  /** The output must fit the buffer of a pipe. */
  private static String output(String... command) throws IOException, InterruptedException {
    Process process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    try (var output = process.getInputStream()) {
      if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS) || process.exitValue() != 0) {
        throw new IllegalStateException(String.join(" ", command) + " failed");
      }
      return new String(output.readAllBytes(), StandardCharsets.UTF_8).strip();
    } finally {
      process.destroyForcibly();
    }
  }
}
