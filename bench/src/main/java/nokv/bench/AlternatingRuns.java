package nokv.bench;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Runs a scenario on new servers, one at a time. The engines alternate, so a slow hour of the machine hits all. */
final class AlternatingRuns {
  /** Names as on the command line. */
  enum Form { node, stores }

  @Option(names = "--runs", defaultValue = "3", description = "runs of each server (default: ${DEFAULT-VALUE})")
  private int runs;

  @Option(names = "--port", defaultValue = "21500",
      description = "the first of ten ports to use (default: ${DEFAULT-VALUE})")
  private int port;

  @Mixin
  private final Baseline baseline = new Baseline();

  @Mixin
  private final ServerBenchOptions options = new ServerBenchOptions();

  /** What a benchmark does with its servers. */
  interface Scenario {
    void run(String engine, Deployment deployment, Report report) throws Exception;

    /**
     * Runs the client's code before the first run, which would otherwise share the processors with its compilation.
     *
     * @param spare starts a server that is not measured; the caller closes it
     */
    default void warmUpClient(Callable<Deployment> spare) throws Exception {}

    /** Returns the results of all runs. */
    List<Table> tables(Report report);
  }

  /** Returns the exit code. */
  int run(Form form, List<String> chosen, Scenario scenario) throws Exception {
    List<String> available = form == Form.node ? List.of("nokv", "redis", "kvrocks") : List.of("nokv");
    if (!available.containsAll(chosen)) {
      System.err.println("--engines: the form " + form + " has only " + String.join(", ", available));
      return 2;
    }
    List<String> engines = baseline.after(chosen);
    return options.run(engines, (work, report) -> {
      baseline.addTitle(report);
      scenario.warmUpClient(
          () -> Deployment.ofNode(chosen.getFirst(), options.home, options.redis, work.resolve("spare"), port));
      for (int run = 0; run < runs; run++) {
        for (String engine : run % 2 == 0 ? engines : engines.reversed()) {
          Path home = baseline.home(engine, options.home);
          Path directory = work.resolve(engine);
          try (var deployment = form == Form.node
              ? Deployment.ofNode(engine, home, options.redis, directory, port)
              : Deployment.ofStores(home, directory, port)) {
            scenario.run(engine, deployment, report);
          } finally {
            // A run takes minutes, so a later failure must not hide its results.
            System.out.println("After run " + (run + 1) + " of " + engine + ":");
            for (Table table : scenario.tables(report)) System.out.println(table.markdown());
          }
          Bench.delete(directory);
        }
      }
      scenario.tables(report).forEach(report::append);
    });
  }
}
