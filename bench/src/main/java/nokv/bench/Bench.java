package nokv.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Runs rows on several engines in alternating rounds (A B A B …). Each engine has one process per row. Reports medians
 * and their ratios.
 */
@Command(name = "nokv-bench", mixinStandardHelpOptions = true, sortOptions = false,
    subcommands = {ClusterBench.class, RedisBench.class, FirstSecondsBench.class, ChurnBench.class, OpenBench.class,
        FeedBench.class, CommandGrowthBench.class, BeyondMemoryBench.class, SteadyBench.class, RebuildBench.class,
        PauseBench.class, ApplicationsBench.class, ScaleOutBench.class, OltpBench.class, JmhCommand.class,
        PublishCommand.class},
    description = "Compares NoKV with other engines. A miss or a wrong value fails the run.")
public final class Bench implements Callable<Integer> {
  @Option(
      names = "--engines", split = ",", defaultValue = "nokv,rocksdb",
      description = "nokv, nokv-skiplist, nokv-encrypted, nokv-feed = with a reader of all changes, rocksdb, blobdb, "
          + "lmdb, mvstore "
          + "(default: ${DEFAULT-VALUE})")
  private List<String> engines = List.of();

  @Option(names = "--rows", split = ",", description = "rows to run; default: all")
  private List<String> rows = Row.labels();

  @Option(names = "--rounds", defaultValue = "3", description = "rounds (default: ${DEFAULT-VALUE})")
  private int rounds;

  @Option(
      names = "--scale", defaultValue = "1",
      description = "share of the normal data set, 1 = about a million small keys (default: ${DEFAULT-VALUE})")
  private double scale;

  @Option(names = "--unpinned", description = "let rows with one thread use all processors")
  private boolean unpinned;

  @Option(names = "--cold", description = "measure each round in a new process, without a warm-up")
  private boolean cold;

  @Option(names = "--directory", description = "directory for the measured stores; default: a temporary directory")
  private @Nullable Path directory;

  @Mixin
  private final ReportOptions output = new ReportOptions();

  @Option(names = "--html", description = "write a page with charts to this file")
  private @Nullable Path html;

  public static void main(String[] arguments) {
    // A signal would leave the servers of a measurement running.
    Runtime.getRuntime().addShutdownHook(
        new Thread(() -> ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly)));
    System.exit(new CommandLine(new Bench()).execute(arguments));
  }

  @Override
  public Integer call() throws Exception {
    Path work = directory == null ? Files.createTempDirectory("nokv-bench") : Files.createDirectories(directory);
    var report = new Report(engines);
    report.title("rocksdb", Versions.library("rocksdbjni"));
    report.title("mvstore", Versions.library("h2-mvstore"));
    try {
      for (String label : rows) {
        measure(Row.of(label), work, report);
        System.out.println(report.text(label));
      }
    } catch (IllegalStateException e) {
      System.err.println(e.getMessage());
      return 1;
    } finally {
      if (directory == null) delete(work);
    }
    output.write(report);
    if (html != null) Files.writeString(html, report.html());
    return 0;
  }

  private void measure(Row row, Path work, Report report) throws IOException, InterruptedException {
    var runners = new LinkedHashMap<String, RowProcess>();
    try {
      for (int round = 0; round < rounds; round++) {
        for (String engine : engines) {
          if (row == Row.REOPEN && !Engines.SURVIVING_PROCESS_KILL.contains(engine)) continue;
          Path store = store(engine, row, work, round);
          var runner = runners.get(engine);
          if (runner == null) {
            runner = new RowProcess(engine, row, scale, row.pinned() && !unpinned, cold);
            runners.put(engine, runner);
          }
          report.add(row.label, engine, runner.measure(store));
          // REOPEN measures how a newly started process opens the store.
          if (cold || row == Row.REOPEN) {
            runner.close();
            runners.remove(engine);
          }
        }
      }
    } finally {
      runners.values().forEach(RowProcess::close);
      for (String engine : engines) delete(work.resolve(engine));
    }
  }

  /** Returns the directory of the store for a round, loaded with the keys that the row needs. */
  private Path store(String engine, Row row, Path work, int round) throws IOException, InterruptedException {
    Path own = work.resolve(engine);
    // Only the process that has overwritten a key knows which version to expect.
    boolean renew = cold || row.needsNewStore();
    Path store = own.resolve("store-" + (renew ? round : 0));
    if (round > 0 && !renew) return store;
    // The previous store may still be open; the next round deletes it.
    if (round > 1) delete(own.resolve("store-" + (round - 2)));
    Files.createDirectories(own);
    if (row.initialData == Row.InitialData.KEYS) {
      Path loaded = work.resolve(row == Row.REOPEN
          ? "loaded-reopen-" + engine + "-" + scale
          : "loaded-" + engine + "-" + row.valueBytes + "-" + row.keys(scale));
      if (!Files.exists(loaded)) RowProcess.load(engine, row, scale, loaded);
      int copied = new ProcessBuilder("cp", "-r", loaded.toString(), store.toString()).inheritIO().start().waitFor();
      if (copied != 0) throw new IOException("copying " + loaded + " failed");
    }
    return store;
  }

  static void delete(Path directory) throws IOException {
    if (!Files.exists(directory)) return;
    try (var files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) Files.delete(file);
    }
  }
}
