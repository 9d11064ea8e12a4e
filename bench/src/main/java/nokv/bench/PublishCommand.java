package nokv.bench;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Runs the benchmark of each table in a process of its own, so that none inherits the threads or code of another. */
@Command(name = "publish", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Measures the tables of docs/internals/benchmarks.md, and writes them there and into README.md "
        + "and its chart. Needs redis-server, redis-benchmark, etcd and kvrocks on the PATH.")
final class PublishCommand implements Callable<Integer> {
  /** A benchmark counts as hung after this multiple of its planned duration. */
  private static final long TIMEOUT_FACTOR = 4;

  @Parameters(paramLabel = "TABLE", completionCandidates = Names.class,
      description = "${COMPLETION-CANDIDATES}; default: those of the page. The others are only printed")
  private List<String> names = new ArrayList<>();

  @Option(names = "--trial", description = "check the setup: measure at tiny sizes, and write to copies of the pages")
  private boolean trial;

  @Option(names = "--home", description = "the distribution to start, built from this commit")
  private @Nullable Path home;

  @Option(names = "--baseline", paramLabel = "DIR",
      description = "another distribution, for the tables that can compare with an earlier release")
  private @Nullable Path baseline;

  @Option(names = "--with", paramLabel = "OPTION=VALUE",
      description = "sets an option of the chosen benchmarks, as in --with runs=1; the page shows it in the command")
  private Map<String, String> overrides = new LinkedHashMap<>();

  /** The names of the tables, for the help. */
  static final class Names implements Iterable<String> {
    @Override
    public Iterator<String> iterator() {
      return PublishedTable.ALL.stream().map(PublishedTable::name).iterator();
    }
  }

  @Override
  public Integer call() throws IOException, InterruptedException {
    try {
      var chosen = names.isEmpty() ? PublishedTable.MANUAL : names.stream().map(PublishCommand::table).toList();
      var publication = new Publication(new Page(output("docs/internals/benchmarks.md")),
          new Page(Path.of("docs/internals/testing.md")), new Page(output("README.md")),
          output(Publication.CHART), PublishedTable.MANUAL, Headline.ALL);
      List<String> failed = publication.publish(chosen, Versions.commitAndMachine(), this::measure);
      if (failed.isEmpty()) return 0;
      System.err.println("Failed tables are unchanged. Repeat with ./nokv-bench publish " + String.join(" ", failed));
    } catch (IllegalStateException e) {
      System.err.println(e.getMessage());
    }
    return 1;
  }

  private static PublishedTable table(String name) {
    for (PublishedTable table : PublishedTable.ALL) if (table.name().equals(name)) return table;
    throw new IllegalStateException(
        "no table named " + name + "; available: " + PublishedTable.ALL.stream().map(PublishedTable::name).toList());
  }

  private Path output(String name) throws IOException {
    if (!trial) return Path.of(name);
    Path copy = Files.writeString(Files.createTempFile("nokv-trial", "-" + Path.of(name).getFileName()),
        Files.readString(Path.of(name)));
    System.out.println("The copy of " + name + " is " + copy);
    return copy;
  }

  private String measure(PublishedTable table) throws IOException, InterruptedException {
    String arguments = table.arguments(trial, overrides);
    System.out.println("== " + table.name() + ": " + arguments);
    Path work = Files.createTempDirectory("nokv-bench");
    Path result = work.resolve("tables.md");
    var command = new ArrayList<>(List.of(Path.of(System.getProperty("java.home"), "bin", "java").toString()));
    command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), Bench.class.getName()));
    command.addAll(List.of(arguments.split(" ")));
    command.addAll(List.of("--directory", work.toString(), "--markdown", result.toString()));
    if (home != null && table.startsServers()) command.addAll(List.of("--home", home.toString()));
    if (baseline != null && table.hasBaseline()) {
      command.addAll(List.of("--baseline", baseline.toString()));
      arguments += " --baseline DIR";
    }
    long began = System.nanoTime();
    long limit = TIMEOUT_FACTOR * table.seconds();
    Process process = new ProcessBuilder(command).inheritIO().start();
    try {
      if (!process.waitFor(limit, TimeUnit.SECONDS)) throw new IllegalStateException("no result in " + limit + " s");
      if (process.exitValue() != 0) throw new IllegalStateException("ended with code " + process.exitValue());
      return Files.readString(result) + "\n`./nokv-bench " + arguments + "`";
    } finally {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.destroyForcibly().waitFor();
      Bench.delete(work);
      System.out.printf(Locale.ROOT, "== %s took %.0f s%n", table.name(), Figures.secondsSince(began));
    }
  }
}
