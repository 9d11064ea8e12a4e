package nokv.bench;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;

/**
 * Writes tables into the manual. The README's block is made from the manual's blocks, so the two agree even if only
 * some tables are measured.
 */
record Publication(Page manual, Page readme, List<PublishedTable> tables) {
  private static final String SUMMARY = "summary";
  private static final String ORIGIN = "Commit ";

  @FunctionalInterface
  interface Measurement {
    /** Returns the results and their command, in Markdown. */
    String run(PublishedTable table) throws IOException, InterruptedException;
  }

  /** Writes each chosen table as soon as it is measured. Returns the names of those that failed. */
  List<String> publish(List<PublishedTable> chosen, String commitAndMachine, Measurement measurement)
      throws IOException, InterruptedException {
    // A missing marker must show before the measurements.
    readme.read(SUMMARY);
    for (PublishedTable table : tables) manual.read(table.name());
    var failed = new ArrayList<String>();
    for (PublishedTable table : chosen) {
      try {
        manual.write(table.name(), measurement.run(table) + "\n" + ORIGIN + commitAndMachine + ".");
      } catch (IOException | IllegalStateException e) {
        System.err.println(table.name() + ": " + e.getMessage());
        failed.add(table.name());
        continue;
      }
      readme.write(SUMMARY, summary());
    }
    return failed;
  }

  /** Returns the lowest and the highest ratio, so that the choice of a row hides no loss. */
  private static String ratioRange(Table table) {
    List<String> ratios = table.rows().stream().map(row -> row.get(3)).filter(ratio -> ratio.matches("[0-9.]+"))
        .sorted(Comparator.comparingDouble(Double::parseDouble)).toList();
    return ratios.size() < 2 ? String.join("", ratios) : ratios.getFirst() + " to " + ratios.getLast();
  }

  private static String title(Table table, int engine) {
    return table.header().get(1 + engine).replace(Report.RATE_UNIT, "");
  }

  /** Returns a throughput without its spread, followed by the p99 latency if the table has one. */
  private static String result(Table table, List<String> row, int engine) {
    String rate = row.get(1 + engine).replaceFirst("±.*", "") + "/s";
    int latencies = table.header().indexOf(title(table, engine) + Report.LATENCY_UNIT);
    return latencies < 0 ? rate : rate + ", p99 " + row.get(latencies).split(" / ", -1)[1] + " ms";
  }

  /** Returns the README's block. */
  String summary() throws IOException {
    var summary = new Table(List.of("workload", "NoKV", "compared with", "NoKV's relative throughput",
        "range over all workloads of this setup"));
    var namesByMachine = new LinkedHashMap<String, List<String>>();
    for (PublishedTable published : tables) {
      String block = manual.read(published.name());
      Table table = Table.first(block).orElse(null);
      if (table == null || published.headlines().isEmpty()) continue;
      for (List<String> row : table.rows()) {
        String words = published.headlines().get(row.getFirst());
        if (words == null) continue;
        if (block.contains(ServerWarmUp.NOT_QUIET)) words += " (JVM not fully warm)";
        String other = title(table, 1) + ": " + result(table, row, 1);
        summary.rows().add(List.of(words, result(table, row, 0), other, row.get(3) + "×", ratioRange(table)));
      }
      String machine = block.lines().toList().getLast().replaceFirst("^" + ORIGIN + ".*?; ", "Machine: ");
      namesByMachine.computeIfAbsent(machine, _ -> new ArrayList<>()).add("`" + published.name() + "`");
    }
    var text = new StringBuilder(summary.markdown())
        .append("\nMedians of the rounds of `./nokv-bench publish`. Above 1×, NoKV is faster.\n");
    namesByMachine.forEach((machine, names) -> text
        .append(namesByMachine.size() == 1 ? "" : String.join(", ", names) + ": ").append(machine).append('\n'));
    return text.toString();
  }
}
