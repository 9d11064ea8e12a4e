package nokv.bench;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * A result that the README shows.
 *
 * @param conditions what was measured, with the unit
 * @param block of the manual, or {@link #FAULTS}
 * @param bars reads the figures from the block's first table
 */
record Headline(String question, String conditions, String block, Function<Table, List<Bar>> bars) {
  /** The block of the page about tests, which {@code FaultMatrixIT} measures. */
  static final String FAULTS = "faults";

  static final List<Headline> ALL = List.of(
      new Headline("What does a failover lose?",
          "Acknowledged jobs lost when a partition cuts off the primary; fewer is better", FAULTS,
          table -> column(table, "cannot send", "lost").stream().filter(bar -> bar.label.endsWith("Sentinel"))
              .toList()),
      new Headline("How fast is a durable node for strings?", "SETs a second, 50 clients, every write fsynced", "redis",
          table -> rates(table, "set:1 always")),
      new Headline("How fast is it for collections?",
          "Requests a second, geometric mean of 19 workloads, every write fsynced", "applications",
          table -> rates(table, "(?!strings|load by|whole collection).*")),
      new Headline("What happens beyond memory?", "GETs a second from disk, 50 clients; Redis needs all data in memory",
          "cold-gets", table -> rates(table, "cold-get:50")),
      new Headline("What is the p99 under load?",
          "Milliseconds for a durable SET beside a bulk load; lower is better", "steady-node",
          table -> column(table, "during the bulk load", "SET p99, ms")),
      new Headline("What do more machines give?", "GETs a second from simulated slow disks, one for each store",
          "scale-out", table -> rates(table, "get").reversed()));

  /** One figure, and the server that it belongs to. */
  record Bar(String label, double value) {}

  /** Returns the rate of each server, as the geometric mean of the rows whose names match. */
  static List<Bar> rates(Table table, String rows) {
    var bars = new ArrayList<Bar>();
    for (String title : table.header()) {
      if (!title.endsWith(Report.RATE_UNIT)) continue;
      double log = column(table, rows, title).stream().mapToDouble(bar -> Math.log(bar.value)).average().orElseThrow();
      bars.add(new Bar(title.replace(Report.RATE_UNIT, ""), Table.rounded(Math.exp(log))));
    }
    return bars;
  }

  /** Returns a figure of each row whose name matches, labelled by the row's second cell. */
  private static List<Bar> column(Table table, String rows, String title) {
    int at = table.header().indexOf(title);
    var matching = table.rows().stream().filter(row -> row.getFirst().matches(rows)).toList();
    if (at < 0 || matching.isEmpty()) {
      throw new IllegalStateException("the README needs the column \"" + title + "\" of the row " + rows);
    }
    return matching.stream().map(row -> new Bar(row.get(1), Table.parse(row.get(at)))).toList();
  }
}
