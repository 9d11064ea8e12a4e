package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigSyntax;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Goal: the alerts and the dashboard agree with {@code docs/reference/metrics.md}. */
final class MonitoringExamplesTest {
  private static final Path TOP = Path.of("..");
  private static final Path EXAMPLES = TOP.resolve("examples/monitoring");
  private static final Pattern METRIC = Pattern
      .compile("`(\\w+\\.\\w+)`(?=(?:, `[\\w.]+`)* \\| (gauge|counter|timer|histogram)(?:,| \\|))");
  private static final Pattern SERIES = Pattern.compile("\\bnokv_\\w+");
  private static final Pattern ALERT = Pattern.compile("- alert: \\w+\n +expr: .+\n(?: {12}.+\n)*"
      + "(?: +for: \\d+[mh]\n)? +labels:\n +severity: (?:critical|warning)\n"
      + " +annotations:\n +summary: \".+\"\n +description: >-\n(?: {12}.+\n)+");

  private final String page = Files.readString(TOP.resolve("docs/reference/metrics.md"));

  MonitoringExamplesTest() throws IOException {}

  private void checkSeries(String text) {
    var known = new HashSet<String>();
    for (Matcher row = METRIC.matcher(page); row.find();) {
      String name = "nokv_" + row.group(1).replace('.', '_');
      switch (row.group(2)) {
        case "counter" -> known.add(name.endsWith("_total") ? name : name + "_total");
        case "timer" -> known.add(name + "_distribution_seconds_bucket");
        default -> known.add(name);
      }
    }
    Set<String> used = new HashSet<>();
    SERIES.matcher(text).results().forEach(series -> used.add(series.group()));
    assertFalse(used.isEmpty());
    used.removeAll(known);
    assertEquals(Set.of(), used, "not in docs/reference/metrics.md");
  }

  @Test
  void everyAlertHasASeverityASummaryAndAdvice() throws IOException {
    String rules = Files.readString(EXAMPLES.resolve("nokv-alerts.yml"));
    checkSeries(rules);
    assertEquals(ALERT.matcher(rules).results().count(), rules.split("- alert: ", -1).length - 1,
        "an alert lacks a part");
  }

  @Test
  void thePageListsEveryAlert() throws IOException {
    Pattern.compile("- alert: (\\w+)").matcher(Files.readString(EXAMPLES.resolve("nokv-alerts.yml"))).results()
        .forEach(alert -> assertTrue(page.contains("`" + alert.group(1) + "`"), alert.group(1)));
  }

  @Test
  void theDashboardShowsKnownMetricsOfAnyDataSource() throws IOException {
    String json = Files.readString(EXAMPLES.resolve("nokv-dashboard.json"));
    checkSeries(json);
    Config dashboard = ConfigFactory.parseString(json, ConfigParseOptions.defaults().setSyntax(ConfigSyntax.JSON));
    assertEquals("datasource", dashboard.getConfigList("templating.list").getFirst().getString("type"));
    for (Config panel : dashboard.getConfigList("panels")) {
      if (panel.getString("type").equals("row")) continue;
      assertEquals("${datasource}", panel.getString("datasource.uid"));
      assertTrue(panel.getConfigList("targets").stream().allMatch(target -> target.hasPath("expr")));
    }
  }
}
