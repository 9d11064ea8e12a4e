package nokv.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.xpath.XPathFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Goal: a reader can check each published figure, and no text is lost. Method: invented results, small pages. */
final class PublicationTest {
  private static final List<PublishedTable> TABLES = Stream.of("a", "b", "c")
      .map(name -> new PublishedTable(name, 1, "", "", "")).toList();
  private static final List<Headline> HEADLINES = TABLES.stream()
      .map(each -> new Headline("Fast?", "Writes < 1 KB", each.name(), table -> Headline.rates(table, "set"))).toList();

  @TempDir
  Path directory;

  /** Returns the report of rounds, each given by two rates. */
  private static Report report(double... rates) {
    var engines = List.of("nokv", "peer");
    var report = new Report(engines);
    for (int i = 0; i < rates.length; i++) report.add("set", engines.get(i % 2), Map.of(Report.RATE, rates[i]));
    return report;
  }

  private static String block(String name) {
    return "<!--bench:" + name + "-->\n<!--/bench:" + name + "-->\n";
  }

  private Publication publication(String readme) throws IOException {
    var manual = new Page(
        Files.writeString(directory.resolve("m"), block("origins") + block("a") + block("b") + block("c")));
    return new Publication(manual, manual, new Page(Files.writeString(directory.resolve("r"), readme)),
        directory.resolve("chart"), TABLES, HEADLINES);
  }

  /** The ratio of the medians would be 3.1. */
  @Test
  void aRatioIsTheMedianOfTheRoundsAndShowsTheirRange() {
    assertEquals(List.of(List.of("set", "310,000", "100,000", "4.00 (3.09–4.00)")),
        report(309_900, 100_400, 200_000, 50_000, 480_000, 120_000).rates().rows());
  }

  @Test
  void aRatioIsATieUnlessOneServerWinsEveryRound() {
    Table rates = report(90, 100, 240, 200, 36, 30).rates();
    assertEquals("tie: 1.20 (0.90–1.20)", rates.rows().getFirst().getLast());
    assertEquals(0.83, Headline.relativeRates(rates, "set", 0).getLast().value());
    assertEquals("0.85 (0.80–0.90)", report(90, 100, 8, 10).rates().rows().getFirst().getLast());
  }

  @Test
  void theProcessorTimeOfARequestFollowsItsRate() {
    Report report = report(3000, 1000);
    report.add("set", "nokv", Map.of(Report.CPU, 1234.0));
    assertEquals(List.of(List.of("set", "3,000 (1,230 µs)", "1,000", "3.00")), report.rates().rows());
    assertEquals(3000, Headline.rates(report.rates(), "set").getFirst().value());
  }

  @Test
  void oneRoundClaimsNoSpreadAndNoRateGivesNoRatio() {
    assertEquals(List.of(List.of("set", "1.23", "0", "–")), report(1.234, 0).rates().rows());
  }

  @Test
  void aFailedTableKeepsItsFiguresAndCommitWhileTheOthersAreWrittenAtOnce() throws Exception {
    var pages = publication("before\n" + block("summary") + "after\n");
    pages.publish(TABLES, "1; old", _ -> report(1, 2).markdown());
    String old = pages.manual().read("b");
    assertEquals(List.of("b"), pages.publish(TABLES, "2; new", table -> {
      if (!table.name().equals("b")) return report(3, 2).markdown() + "\n" + report(9, 9).markdown();
      assertEquals("`a`: Commit 2; new.\n`b`, `c`: Commit 1; old.", pages.manual().read("origins"));
      throw new IOException("no server");
    }));
    assertEquals(old, pages.manual().read("b"));
    assertEquals("`a`, `c`: Commit 2; new.\n`b`: Commit 1; old.", pages.manual().read("origins"));
    assertEquals("""
        before
        <!--bench:summary-->

        ![Fast? Writes < 1 KB. NoKV: 3; peer: 2.
        Fast? Writes < 1 KB. NoKV: 1; peer: 2.
        Fast? Writes < 1 KB. NoKV: 3; peer: 2.](docs/guide/images/results.svg)

        `a`, `c`: Machine: new.
        `b`: Machine: old.

        <!--/bench:summary-->
        after
        """, Files.readString(pages.readme().file()));
  }

  @Test
  void theManualNamesACommitOnceWhenAllTablesHaveIt() throws Exception {
    var pages = publication(block("summary"));
    pages.publish(TABLES, "1; small", _ -> report(1, 2).markdown());
    pages.publish(TABLES.subList(0, 1), "2; small", _ -> report(1, 2).markdown());
    pages.publish(TABLES.subList(1, 3), "2; small", _ -> report(1, 2).markdown());
    assertEquals(List.of("Commit 2; small."),
        Files.readAllLines(pages.manual().file()).stream().filter(line -> line.contains("Commit")).toList());
  }

  @Test
  void theReadmeNamesOneMachineOnceWhateverTheCommits() throws Exception {
    var pages = publication(block("summary"));
    pages.publish(TABLES, "1; small", _ -> report(1, 2).markdown());
    pages.publish(TABLES.subList(0, 1), "2; small", _ -> report(1, 2).markdown());
    assertTrue(pages.readme().read("summary").endsWith(".svg)\n\nMachine: small."));
  }

  @Test
  void measuredLatenciesReachTheManual() throws Exception {
    Report report = report(3, 1);
    report.add("set", "nokv", Map.of("p50Micros", 700.0, "p99Micros", 2500.0));
    report.add("set", "peer", Map.of("p50Micros", 9.0, "p99Micros", 12.0));
    var pages = publication(block("summary"));
    pages.publish(TABLES, "new", _ -> report.markdown());
    assertTrue(pages.manual().read("a").contains("| set | 0.7 / 2.5 | 0.009 / 0.012 |"));
  }

  @Test
  void oneUnfinishedWarmUpShowsOnBothPages() throws Exception {
    Report report = report(3, 1);
    for (double share : List.of(0.01, 0.4, 0.02)) report.warmedUp("nokv", new ServerWarmUp.Outcome(60, share));
    var pages = publication(block("summary"));
    pages.publish(TABLES, "new", _ -> report.markdown());
    assertTrue(pages.manual().read("a").contains("NoKV: **still compiling** after 60 s (the JIT compilers used 40 %"));
    assertTrue(pages.readme().read("summary").contains("JVM not warm"));
    assertTrue(Files.readString(pages.chart()).contains("JVM not warm"));
  }

  @Test
  void aMedianDoesNotHideTheErrorsOfOneRun() {
    Report report = report();
    for (double value : List.of(0.0, 7.0, 0.0)) report.add("load", "nokv", Map.of("x", value));
    var columns = List.of(new Report.Column("", "x", 1), Report.Column.ofWorstRun("", "x", 1));
    assertEquals(List.of(List.of("load", "NoKV", "0", "7")), report.table("phase", columns).rows());
  }

  @Test
  void anOverrideReplacesOrAddsItsOption() {
    var table = new PublishedTable("a", 1, "steady", "--runs 3", "");
    assertEquals("steady --runs 1 --rate 5", table.arguments(false, Map.of("runs", "1", "rate", "5")));
  }

  @Test
  void theReadmeAgreesWithTheManual() throws IOException {
    var pages = new Publication(new Page(Path.of("../docs/internals/benchmarks.md")),
        new Page(Path.of("../docs/internals/testing.md")), new Page(Path.of("../README.md")),
        Path.of("../docs/guide/images/results.svg"), PublishedTable.MANUAL, Headline.ALL);
    assertEquals(pages.summary().markdown().strip(), pages.readme().read("summary"));
    assertEquals(pages.summary().svg(), Files.readString(pages.chart()));
  }

  @Test
  void wrongMarkersFailBeforeAnyMeasurement() throws IOException {
    for (String readme : List.of("", "<!--bench:summary-->", "<!--/bench:summary--><!--bench:summary-->",
        block("summary").repeat(2))) {
      var pages = publication(readme);
      assertThrows(IllegalStateException.class, () -> pages.publish(TABLES, "", _ -> fail("measured")), readme);
    }
  }

  @Test
  void theBenchmarksAcceptThePublishedCommands() {
    for (PublishedTable table : PublishedTable.ALL) {
      for (boolean trial : List.of(false, true)) {
        String arguments = table.arguments(trial, Map.of()) + (table.hasBaseline() ? " --baseline x" : "");
        var parsed = new CommandLine(new Bench()).parseArgs((arguments + " --markdown x").split(" "));
        assertEquals(table.startsServers(), parsed.hasSubcommand(), table.name());
      }
    }
  }

  @Test
  void theBarsOfTheChartAreInProportionToTheFigures() throws Exception {
    var pages = publication(block("summary"));
    pages.publish(TABLES.subList(0, 1), "new", _ -> report(1000, 4000).markdown());
    var chart = DocumentBuilderFactory.newInstance().newDocumentBuilder().parse(pages.chart().toFile());
    assertEquals("4",
        XPathFactory.newInstance().newXPath().evaluate("//g/rect[2]/@width div //g/rect[1]/@width", chart));
  }

  @Test
  void oneOutlierDoesNotMoveTheResultOfSeveralRows() {
    Report report = report(1000, 500);
    Map.of("get", 0.02, "let", 30.0).forEach((row, peer) -> {
      report.add(row, "nokv", Map.of(Report.RATE, 100.0));
      report.add(row, "peer", Map.of(Report.RATE, peer));
    });
    assertEquals(List.of(new Headline.Bar("NoKV", 1), new Headline.Bar("peer", 0.3)),
        Headline.relativeRates(report.rates(), ".et", 0));
  }

  @Test
  void aTableThatTheManualLacksChangesNoPage() throws Exception {
    var pages = publication(block("summary"));
    assertEquals(List.of(), pages.publish(List.of(new PublishedTable("d", 1, "", "", "")), "", _ -> "figures"));
    assertEquals("", pages.readme().read("summary"));
  }
}
