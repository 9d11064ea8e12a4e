package nokv.bench;

import java.util.List;
import java.util.function.Function;
import java.util.stream.IntStream;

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
      new Headline("How fast is the embedded store?", "Random puts a second, one thread, without fsync", "rocksdb",
          table -> rates(table, "fillrandom:large")),
      new Headline("How fast is a cluster for Java clients?", "Durable puts a second, 64 in flight", "etcd",
          table -> rates(table, "put:64")),
      new Headline("What does a failover lose?",
          "Acknowledged jobs lost when the primary cannot replicate; fewer is better", FAULTS,
          table -> column(table, "cannot send", "lost").stream().filter(bar -> bar.label.endsWith("Sentinel"))
              .toList()),
      new Headline("How fast is a durable node for strings?", "SETs a second, 50 clients, every write fsynced", "redis",
          table -> rates(table, "set:1 always")),
      new Headline("How fast is it for collections?",
          "Relative throughput, median of 19 workloads, every write fsynced", "applications",
          table -> relativeRates(table, "(?!strings|load by|whole collection).*", 0)),
      new Headline("What happens beyond memory?",
          "GETs a second from 100 million keys on disk, with equal memory",
          "cold-gets", table -> rates(table, "cold-get:50")),
      new Headline("What is the p99 during a bulk load?",
          "Milliseconds for a durable SET, in one run; lower is better", "steady-node",
          table -> column(table, "during the bulk load", "SET p99, ms")),
      new Headline("What do more machines give?", "Relative GET throughput; each store has a simulated slow disk",
          "scale-out", table -> relativeRates(table, "get", 1).reversed()));

  /** One figure, and the server that it belongs to. */
  record Bar(String label, double value) {}

  /** Returns the rate of each server in one row. */
  static List<Bar> rates(Table table, String row) {
    return servers(table).stream()
        .map(server -> new Bar(server, column(table, row, server + Report.RATE_UNIT).getFirst().value)).toList();
  }

  /**
   * Returns each server's throughput relative to that of one of them, as the median of the rows whose names match. A
   * mean would follow the few commands that one server executes a thousand times faster.
   *
   * @param unit the place of that server among the columns
   */
  static List<Bar> relativeRates(Table table, String rows, int unit) {
    List<String> servers = servers(table);
    double[] relative = new double[servers.size()];
    relative[0] = 1;
    for (int i = 1; i < relative.length; i++) {
      double[] sorted = column(table, rows, Report.RATIO + servers.get(i)).stream().mapToDouble(Bar::value).sorted()
          .toArray();
      relative[i] = 2 / (sorted[(sorted.length - 1) / 2] + sorted[sorted.length / 2]);
    }
    return IntStream.range(0, relative.length)
        .mapToObj(i -> new Bar(servers.get(i), Math.round(100 * relative[i] / relative[unit]) / 100.0)).toList();
  }

  private static List<String> servers(Table table) {
    return table.header().stream().filter(title -> title.endsWith(Report.RATE_UNIT))
        .map(title -> title.replace(Report.RATE_UNIT, "")).toList();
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
