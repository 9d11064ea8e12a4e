package nokv.bench;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Common options of the benchmarks that start servers. */
final class ServerBenchOptions {
  @Option(
      names = "--home", defaultValue = "nokv.launcher/target/nokv",
      description = "the distribution to start (default: ${DEFAULT-VALUE})")
  Path home = Path.of("");

  @Option(
      names = "--redis", defaultValue = "redis-server",
      description = "the server to compare with, such as another release's redis-server or valkey-server (default: "
          + "${DEFAULT-VALUE})")
  String redis = "";

  @Option(names = "--directory", description = "directory for the servers' data; default: a temporary directory")
  private @Nullable Path directory;

  @Mixin
  private final ReportOptions output = new ReportOptions();

  /** Measures all rows, with a working directory. */
  @FunctionalInterface
  interface RowMeasurement {
    void measure(Path work, Report report) throws Exception;
  }

  /** Runs the measurement. Returns the exit code: 1 if a row could not be measured or a result was wrong. */
  int run(List<String> engines, RowMeasurement rows) throws Exception {
    Path work = directory == null
        ? Files.createTempDirectory("nokv-bench")
        : Files.createTempDirectory(Files.createDirectories(directory), "nokv-bench");
    var report = new Report(engines);
    try {
      if (engines.contains("redis")) report.title("redis", Versions.program(redis));
      if (engines.contains("kvrocks")) report.title("kvrocks", Versions.program("kvrocks"));
      rows.measure(work, report);
    } catch (IllegalStateException e) {
      System.err.println(e.getMessage());
      return 1;
    } finally {
      Bench.delete(work);
    }
    report.requireWarmUp();
    output.write(report);
    return 0;
  }
}
