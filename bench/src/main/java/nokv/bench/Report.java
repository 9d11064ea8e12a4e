package nokv.bench;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.HdrHistogram.Histogram;

/** Metrics of all rounds, as text, tables, JSON and an HTML page. Compares the first engine with each other one. */
final class Report {
  static final String RATE = "opsPerSecond";
  /** Ends of the headings of an engine's columns. */
  static final String RATE_UNIT = ", ops/s";
  private static final String LATENCY_UNIT = ", ms";
  /** Start of the heading of a column that compares with a peer. */
  static final String RATIO = "relative to ";
  static final String CPU = "cpuMicrosPerOp";
  private static final String P50 = "p50Micros";
  private static final String P99 = "p99Micros";

  /**
   * Column of the page or of a table.
   *
   * @param unit divisor for display
   * @param worst true = shows the greatest value of all rounds, false = their median
   */
  record Column(String title, String metric, double unit, boolean worst) {
    Column(String title, String metric, double unit) {
      this(title, metric, unit, false);
    }

    /** For stalls and errors, which a median would hide. */
    static Column ofWorstRun(String title, String metric, double unit) {
      return new Column(title, metric, unit, true);
    }
  }

  private static final List<Column> COLUMNS = List.of(new Column("operations / s", RATE, 1),
      new Column("p50, µs", "p50Micros", 1),
      new Column("p99, µs", P99, 1),
      new Column("p99.9, µs", "p999Micros", 1), new Column("processor, µs", CPU, 1),
      new Column("written per user byte", "writtenPerUserByte", 1),
      new Column("disk per live byte", "diskPerLiveByte", 1), new Column("memory, MB", "peakRssBytes", 1e6),
      new Column("opened in, ms", "reopenMillis", 1));

  private final List<String> engines;
  /** Values by row, engine and metric; one value for each round. */
  private final Map<String, Map<String, Map<String, List<Double>>>> metricsByRow = new LinkedHashMap<>();
  private final Map<String, String> titles = new HashMap<>(Map.of("nokv", "NoKV"));
  private final List<Table> appended = new ArrayList<>();
  /** The least complete warm-up of each engine. */
  private final Map<String, ServerWarmUp.Outcome> warmUps = new LinkedHashMap<>();
  private boolean requiresWarmUp;

  Report(List<String> engines) {
    this.engines = engines;
  }

  /** Returns the latency metrics of a round. */
  static Map<String, Double> percentiles(Histogram micros) {
    if (micros.getTotalCount() == 0) return Map.of();
    return Map.of(P50, (double) micros.getValueAtPercentile(50), P99, (double) micros.getValueAtPercentile(99));
  }

  void warmedUp(String engine, ServerWarmUp.Outcome outcome) {
    warmUps.merge(engine, outcome, (one, other) -> one.compilerShare() > other.compilerShare() ? one : other);
  }

  /** Makes the tables say so if no server was warmed up. */
  void requireWarmUp() {
    requiresWarmUp = true;
  }

  void add(String row, String engine, Map<String, Double> measured) {
    var ofEngine = metricsByRow.computeIfAbsent(row, r -> new LinkedHashMap<>())
        .computeIfAbsent(engine, e -> new TreeMap<>());
    measured.forEach((name, value) -> ofEngine.computeIfAbsent(name, n -> new ArrayList<>()).add(value));
  }

  /** Sets the heading of an engine's column, which names its version or form. */
  void title(String engine, String title) {
    titles.put(engine, title);
  }

  String titleOf(String engine) {
    return titles.getOrDefault(engine, engine);
  }

  void titleOfCluster(String engine, long regions) {
    title(engine, titles.getOrDefault(engine, "NoKV") + " with " + regions + (regions == 1 ? " region" : " regions"));
  }

  /** Adds a table below that of the rates. */
  void append(Table table) {
    appended.add(table);
  }

  private List<Double> values(String row, String engine, String figure) {
    return metricsByRow.getOrDefault(row, Map.of()).getOrDefault(engine, Map.of()).getOrDefault(figure, List.of());
  }

  double median(String row, String engine, String figure) {
    double[] sorted = values(row, engine, figure).stream().mapToDouble(Double::doubleValue).sorted().toArray();
    if (sorted.length == 0) return Double.NaN;
    return (sorted[(sorted.length - 1) / 2] + sorted[sorted.length / 2]) / 2;
  }

  private double ratio(String row, String peer) {
    return paired(row, peer).median();
  }

  private PairedRatio paired(String row, String peer) {
    return PairedRatio.of(values(row, engines.getFirst(), RATE), values(row, peer, RATE));
  }

  String markdown() {
    return Stream.concat(Stream.of(rates(), latencies()), appended.stream()).filter(table -> !table.rows().isEmpty())
        .map(Table::markdown).collect(Collectors.joining("\n")) + warmUpNote();
  }

  private String warmUpNote() {
    if (warmUps.isEmpty()) return requiresWarmUp ? "\nThis benchmark does not wait for the JIT compilers.\n" : "";
    var note = new StringBuilder("\n");
    warmUps.forEach((engine, outcome) -> note.append(titleOf(engine) + ": " + outcome.text() + ".\n"));
    return note.toString();
  }

  /** Returns a line for each row and engine that has the metric of the first column. */
  Table table(String rowTitle, List<Column> columns) {
    var table = new Table(Stream.concat(Stream.of(rowTitle, "server"), columns.stream().map(Column::title)).toList());
    for (String row : metricsByRow.keySet()) {
      for (String engine : engines) {
        if (values(row, engine, columns.getFirst().metric).isEmpty()) continue;
        var cells = new ArrayList<>(List.of(row, titleOf(engine)));
        for (Column column : columns) {
          double value = column.worst
              ? values(row, engine, column.metric).stream().max(Double::compare).orElse(Double.NaN)
              : median(row, engine, column.metric);
          cells.add(Table.figure(value / column.unit));
        }
        table.rows().add(cells);
      }
    }
    return table;
  }

  /** Returns the rates with their processor time, and their ratios. */
  Table rates() {
    var header = new ArrayList<>(List.of("workload"));
    for (String engine : engines) header.add(titleOf(engine) + RATE_UNIT);
    for (String peer : peers()) header.add(RATIO + titleOf(peer));
    var table = new Table(header);
    for (String row : comparedRows()) {
      var cells = new ArrayList<>(List.of(row));
      for (String engine : engines) cells.add(rateAndProcessorTime(row, engine));
      for (String peer : peers()) cells.add(paired(row, peer).text());
      table.rows().add(cells);
    }
    return table;
  }

  private Table latencies() {
    var table = new Table(new ArrayList<>(List.of("latency, p50 / p99")));
    for (String engine : engines) table.header().add(titleOf(engine) + LATENCY_UNIT);
    for (String row : comparedRows()) {
      if (engines.stream().allMatch(engine -> values(row, engine, P99).isEmpty())) continue;
      var cells = new ArrayList<>(List.of(row));
      for (String engine : engines) cells.add(latencyMillis(row, engine));
      table.rows().add(cells);
    }
    return table;
  }

  /** Returns the rows in which a peer has a rate. */
  private List<String> comparedRows() {
    return metricsByRow.keySet().stream()
        .filter(row -> peers().stream().anyMatch(peer -> !values(row, peer, RATE).isEmpty())).toList();
  }

  private String latencyMillis(String row, String engine) {
    return Table.figure(median(row, engine, P50) / 1000) + " / " + Table.figure(median(row, engine, P99) / 1000);
  }

  private String rateAndProcessorTime(String row, String engine) {
    double micros = median(row, engine, CPU);
    return Table.figure(median(row, engine, RATE)) + (Double.isNaN(micros) ? "" : " (" + Table.figure(micros) + " µs)");
  }

  private List<String> peers() {
    return engines.subList(1, engines.size());
  }

  /** Returns the engines with results for a row. */
  private Set<String> measured(String row) {
    return metricsByRow.getOrDefault(row, Map.of()).keySet();
  }

  String text(String row) {
    var text = new StringBuilder();
    text.append(String.format(Locale.ROOT, "%-17s", row));
    for (String engine : measured(row)) {
      text.append(
          String.format(
              Locale.ROOT, "  %s %s/s (p50 %.1f p99 %.1f%s us%s%s%s%s)", engine, amount(median(row, engine, RATE)),
              median(row, engine, "p50Micros"), median(row, engine, P99),
              optional(" p99.9 %.0f", median(row, engine, "p999Micros")),
              optional(", cpu %.2f us", median(row, engine, CPU)),
              optional(", rss %.0f MB", median(row, engine, "peakRssBytes") / 1e6),
              optional(", written %.2f", median(row, engine, "writtenPerUserByte")),
              optional(", disk %.2f", median(row, engine, "diskPerLiveByte"))));
    }
    for (String peer : peers())
      text.append(optional("  | " + engines.getFirst() + "/" + peer + " %.2f", ratio(row, peer)));
    if (row.equals(Row.REOPEN.label))
      for (String engine : measured(row))
        text.append(
            String.format(Locale.ROOT, "  %s reopened in %.0f ms", engine, median(row, engine, "reopenMillis")));
    return text.toString();
  }

  private static String optional(String format, double value) {
    return Double.isNaN(value) ? "" : String.format(Locale.ROOT, format, value);
  }

  /** Returns all metrics as JSON; null = the metric does not apply. */
  String json() {
    var ratios = new ArrayList<String>();
    var metrics = new ArrayList<String>();
    for (String row : metricsByRow.keySet()) {
      var peers = peers().stream().map(peer -> quoted(peer) + ": " + number(ratio(row, peer))).toList();
      ratios.add("    " + quoted(row) + ": {" + String.join(", ", peers) + "}");
      var ofEngines = new ArrayList<String>();
      var names = new TreeSet<String>();
      metricsByRow.get(row).values().forEach(ofEngine -> names.addAll(ofEngine.keySet()));
      for (String engine : engines) {
        ofEngines.add(
            quoted(engine) + ": {"
                + String.join(", ", names.stream().map(name -> quoted(name) + ": " + number(median(row, engine, name)))
                    .toList())
                + "}");
      }
      metrics.add("    " + quoted(row) + ": {" + String.join(",\n      ", ofEngines) + "}");
    }
    return "{\n  \"ratios\": {\n" + String.join(",\n", ratios) + "\n  },\n  \"metrics\": {\n"
        + String.join(",\n", metrics) + "\n  }\n}\n";
  }

  private static String quoted(String text) {
    return '"' + text + '"';
  }

  private static String number(double value) {
    return Double.isNaN(value) ? "null" : String.format(Locale.ROOT, "%.4f", value);
  }

  /** Returns a page with a bar for each engine's rate in each row, followed by a table of all metrics. */
  String html() {
    var page = new StringBuilder("<!doctype html><meta charset=utf-8><title>NoKV benchmarks</title>"
        + "<style>body{font:14px sans-serif;max-width:75em;margin:2em auto}"
        + ".bar{background:#4a7ebb;color:#fff;padding:2px 6px;white-space:nowrap;overflow:visible}"
        + ".peer{background:#999}table{margin-top:4px}th{font-weight:normal;color:#666}"
        + "th,td{padding:1px 8px;text-align:right}</style><h1>NoKV compared with other engines</h1>"
        + "<p>Bars show operations per second. Each value is the median of all rounds.</p>");
    for (String row : metricsByRow.keySet()) {
      page.append("<h3>").append(row).append("</h3>");
      double most = measured(row).stream().mapToDouble(engine -> median(row, engine, RATE)).max().orElse(1);
      for (String engine : measured(row)) {
        double rate = median(row, engine, RATE);
        String style = engine.equals(engines.getFirst()) ? "bar" : "bar peer";
        page.append(
            String.format(Locale.ROOT, "<div class='%s' style='width:%.0f%%'>%s %s/s</div>", style,
                Math.max(2, 100 * rate / most), engine, amount(rate)));
      }
      page.append("<table><tr><th>");
      for (Column column : COLUMNS) page.append("<th>").append(column.title);
      page.append("<th>").append(engines.getFirst()).append(" / peer");
      for (String engine : measured(row)) {
        page.append("<tr><th>").append(engine);
        for (Column column : COLUMNS)
          page.append("<td>").append(amount(median(row, engine, column.metric) / column.unit));
        page.append("<td>").append(engine.equals(engines.getFirst()) ? "" : amount(ratio(row, engine)));
      }
      page.append("</table>\n");
    }
    return page.toString();
  }

  /** Formats a number; a dash stands for a missing value. */
  private static String amount(double value) {
    return Double.isNaN(value) ? "–" : String.format(Locale.ROOT, value < 100 ? "%.2f" : "%,.0f", value);
  }
}
