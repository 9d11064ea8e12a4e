package nokv.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.stream.Collectors;

/**
 * Writes tables into the manual. The README's block and chart are made from the manual's blocks, so they agree even
 * if only some tables are measured.
 *
 * @param tests the page with the block {@link Headline#FAULTS}
 * @param tables those that the manual has; any other is only measured
 */
record Publication(Page manual, Page tests, Page readme, Path chart, List<PublishedTable> tables,
    List<Headline> headlines) {
  /** Relative to the README. */
  static final String CHART = "docs/guide/images/results.svg";
  private static final String SUMMARY = "summary";
  /** The manual's block with the commit and the machine. */
  private static final String ORIGINS = "origins";

  /** What the README shows. */
  record Summary(String markdown, String svg) {}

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
    Map<String, String> origins = origins();
    for (PublishedTable table : tables) manual.read(table.name());
    var failed = new ArrayList<String>();
    for (PublishedTable table : chosen) {
      try {
        String results = measurement.run(table);
        if (!tables.contains(table)) continue;
        manual.write(table.name(), results);
        origins.put(table.name(), "Commit " + commitAndMachine + ".");
        manual.write(ORIGINS, Origins.format(origins));
      } catch (IOException | IllegalStateException e) {
        System.err.println(table.name() + ": " + e.getMessage());
        failed.add(table.name());
        continue;
      }
      Summary summary = summary();
      readme.write(SUMMARY, summary.markdown);
      Files.writeString(chart, summary.svg);
    }
    return failed;
  }

  private Map<String, String> origins() throws IOException {
    return Origins.parse(manual.read(ORIGINS), tables.stream().map(PublishedTable::name).toList());
  }

  Summary summary() throws IOException {
    var alternativeText = new StringJoiner("\n");
    var drawing = new Chart();
    Map<String, String> origins = origins();
    var machines = new LinkedHashMap<String, String>();
    for (Headline headline : headlines) {
      String block = (headline.block().equals(Headline.FAULTS) ? tests : manual).read(headline.block());
      Table table = Table.first(block).orElse(null);
      if (table == null) continue;
      List<Headline.Bar> bars = headline.bars().apply(table);
      String conditions = headline.conditions() + (block.contains(ServerWarmUp.NOT_QUIET) ? " (JVM not warm)" : "");
      drawing.add(headline.question(), conditions, bars);
      alternativeText.add(headline.question() + " " + conditions + ". " + bars.stream()
          .map(bar -> bar.label() + ": " + Table.figure(bar.value())).collect(Collectors.joining("; ", "", ".")));
      String origin = origins.get(headline.block());
      if (origin != null) machines.put(headline.block(), origin.replaceFirst(".*?; ", "Machine: "));
    }
    return new Summary("![" + alternativeText + "](" + CHART + ")\n\n" + Origins.format(machines), drawing.svg());
  }
}
