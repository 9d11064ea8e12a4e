package nokv.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Another distribution of NoKV, which takes turns with the measured one. */
final class Baseline {
  static final String ENGINE = "baseline";

  @Option(names = "--baseline", paramLabel = "DIR",
      description = "another distribution to compare with, such as the last release")
  private @Nullable Path home;

  boolean isGiven() {
    return home != null;
  }

  /** Returns the engines, followed by the baseline if there is one. */
  List<String> after(List<String> engines) {
    return isGiven() ? Stream.concat(engines.stream(), Stream.of(ENGINE)).toList() : engines;
  }

  /** Returns the distribution that runs an engine. */
  Path home(String engine, Path measured) {
    return (home != null && engine.equals(ENGINE) ? home : measured).toAbsolutePath();
  }

  void addTitle(Report report) throws IOException {
    if (home == null) return;
    if (!Files.exists(home.resolve("built"))) {
      throw new IllegalStateException("--baseline " + home + " is no distribution; name the folder with bin and lib");
    }
    report.title(ENGINE, "baseline " + Files.readString(home.resolve("built")).split(" ", -1)[0]);
  }
}
