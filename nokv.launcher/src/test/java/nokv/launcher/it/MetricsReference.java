package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * Compares the tables in {@code docs/reference/metrics.md} with the metrics that a process reports: each metric must
 * have a row, and each row a metric.
 */
final class MetricsReference {
  private static final Path PAGE = Path.of("..", "docs", "reference", "metrics.md");
  private static final Pattern ROW = ofKind("counter|gauge|timer|histogram");
  private static final Pattern REPORTED = Pattern.compile("(?m)^# HELP \\S+ (\\S+)$");

  private MetricsReference() {}

  /** Matches each of the names in a row of this kind. */
  private static Pattern ofKind(String kind) {
    return Pattern.compile("`(\\w+\\.\\w+)`(?=(?:, `[\\w.]+`)* \\| (?:" + kind + ") \\| )");
  }

  static Set<String> ofSingleNodes() throws IOException {
    Set<String> names = names(ROW, Files.readString(PAGE));
    names.removeAll(ofClusters());
    names.removeAll(ofStandbys());
    names.removeAll(ofSection("In an application"));
    return names;
  }

  static Set<String> ofClusters() throws IOException {
    return ofSection("Clusters");
  }

  static Set<String> ofStandbys() throws IOException {
    return ofSection("Standbys");
  }

  private static Set<String> ofSection(String title) throws IOException {
    String page = Files.readString(PAGE);
    int from = page.indexOf("\n## " + title + "\n");
    return names(ROW, page.substring(from, page.indexOf("\n## ", from + 1)));
  }

  /** @param metrics response of {@code /metrics} */
  static Set<String> reported(String metrics) {
    return names(REPORTED, metrics);
  }

  /** Checks that the metrics exported as counters are those that the page calls counters, and the same for timers. */
  static void checkKinds(String metrics) throws IOException {
    String page = Files.readString(PAGE);
    for (var kind : Map.of("counter", "counter", "timer", "histogram").entrySet()) {
      var documented = names(ofKind(kind.getKey()), page);
      var exported = names(Pattern.compile("(?m)^# HELP (?:\\S+) (\\S+)\n# TYPE \\S+ " + kind.getValue() + "$"),
          metrics);
      documented.retainAll(reported(metrics));
      assertEquals(documented, exported, "docs/reference/metrics.md has other " + kind.getKey() + "s");
    }
  }

  private static Set<String> names(Pattern pattern, String text) {
    var names = new TreeSet<String>();
    pattern.matcher(text).results().forEach(result -> names.add(result.group(1)));
    return names;
  }
}
