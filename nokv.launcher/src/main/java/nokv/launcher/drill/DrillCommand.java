package nokv.launcher.drill;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.ConfigException;
import nokv.api.NoKVException;
import nokv.launcher.cli.ExitCode;
import nokv.spi.PluginRegistry;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** {@code nokv-launcher drill}: shows on this machine which failures a cluster survives. */
public final class DrillCommand {
  private static final String WORKDIR = "--workdir";
  private static final String UPGRADE_FROM = "--upgrade-from";
  private static final String IN_STORES = "--in-stores";
  private static final String JOBS = "--jobs";
  private static final String COUNT = "--count";
  /** The drill keeps all jobs in memory. */
  private static final int MAX_COUNT = 100;

  private DrillCommand() {}

  /** Returns the command. */
  public static CommandSpec spec(PluginRegistry plugins) {
    var holder = new CommandSpec[1];
    Callable<Integer> run = () -> run(holder[0], plugins);
    CommandSpec spec = CommandSpec.wrapWithoutInspection(run).name("drill");
    holder[0] = spec;
    spec.usageMessage()
        .description("Tests failover: starts a temporary cluster, injects failures while clients write, and reports "
            + "the downtime. Exits with 1 if an acknowledged write was lost. Takes a minute or two and 2 GiB of "
            + "memory, and removes everything afterwards.");
    spec.addOption(OptionSpec.builder(WORKDIR).type(Path.class).paramLabel("DIR")
        .description("Data directory; must not exist. Default: a new temporary directory.").build());
    spec.addOption(OptionSpec.builder(UPGRADE_FROM).type(Path.class).paramLabel("DIR")
        .description("Tests a rolling upgrade from the release in this directory to this release, instead of "
            + "injecting failures.")
        .build());
    spec.addOption(OptionSpec.builder(IN_STORES).type(boolean.class).arity("0")
        .description("Uses three equal stores that serve Redis, with their leaders together. An upgrade begins with a "
            + "timestamp service and a gateway, and ends without them.")
        .build());
    spec.addOption(OptionSpec.builder(JOBS).type(boolean.class).arity("0")
        .description("Runs a job queue on three equal stores, kills the primary, and shows the pause and the counts of "
            + "jobs. Exit code 1 if a job was lost or run twice.")
        .build());
    spec.addOption(OptionSpec.builder(COUNT).type(Integer.class).paramLabel("N")
        .description(
            "With " + JOBS + ": kills the primary N times, at most " + MAX_COUNT + ", and fails over as often "
                + "by FAILOVER and by SIGTERM. Takes about 20 s times N.")
        .build());
    return spec;
  }

  private static int run(CommandSpec spec, PluginRegistry plugins) throws InterruptedException {
    PrintWriter out = spec.commandLine().getOut();
    Path release = spec.findOption(UPGRADE_FROM).getValue();
    boolean jobs = Boolean.TRUE.equals(spec.findOption(JOBS).getValue());
    Integer count = spec.findOption(COUNT).getValue();
    checkOptions(jobs, count, release);
    String home = System.getProperty("nokv.home");
    Path program = program(home == null ? null : Path.of(home), "drill only runs from a distribution; start it with "
        + "bin/nokv-launcher");
    Path earlier = release == null
        ? null
        : program(release,
            UPGRADE_FROM + " " + release + " has no bin/nokv-launcher; expected the directory of a release");
    Path directory = create(spec.findOption(WORKDIR).getValue());
    boolean inStores = jobs || Boolean.TRUE.equals(spec.findOption(IN_STORES).getValue());
    var cluster = new ScratchCluster(program, earlier, directory, inStores);
    var stopped = new AtomicBoolean();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      stopped.set(true);
      cluster.close();
    }, "nokv-stop-drill"));
    try (cluster) {
      out.println("Starting three stores" + (cluster.hasGateway ? ", a timestamp service and a gateway" : "") + " in "
          + directory);
      if (jobs) return runJobs(cluster, count, plugins, out);
      cluster.addLinks();
      cluster.start();
      try (var status = new ClusterStatus(cluster.config(), plugins); var drill = new Drill(cluster, status, out)) {
        int lost = release == null ? drill.fail() : drill.upgrade();
        out.println(lost == 0 ? "No acknowledged write was lost." : lost + " acknowledged writes were lost.");
        return lost == 0 ? 0 : ExitCode.FAILED;
      }
    } catch (IOException | NoKVException e) {
      // Ctrl-C has ended the cluster, and this process is about to exit
      if (stopped.get()) return ExitCode.FAILED;
      throw new NoKVException("the drill failed: " + e.getMessage(), e);
    }
  }

  private static void checkOptions(boolean jobs, @Nullable Integer count, @Nullable Path release) {
    if (jobs && release != null)
      throw new ConfigException(UPGRADE_FROM + " does not apply to " + JOBS + "; remove one");
    if (count == null) return;
    if (!jobs) throw new ConfigException(COUNT + " applies only to " + JOBS + "; add that, or remove it");
    if (count < 1 || count > MAX_COUNT)
      throw new ConfigException(COUNT + " is " + count + ", expected 1 to " + MAX_COUNT);
  }

  private static int runJobs(ScratchCluster cluster, @Nullable Integer count, PluginRegistry plugins, PrintWriter out)
      throws IOException, InterruptedException {
    cluster.start();
    try (var status = new ClusterStatus(cluster.config(), plugins); var queue = new JobQueue(cluster.ports)) {
      var drill = new SwitchDrill(cluster, status, queue, out);
      if (count == null) drill.killOnce();
      else drill.repeatAll(count);
      JobCounts counts = queue.finish();
      out.println(counts.summary());
      return counts.lost() == 0 && counts.runTwice() == 0 ? 0 : ExitCode.FAILED;
    }
  }

  private static Path program(@Nullable Path distribution, String problem) {
    Path program = distribution == null ? null : distribution.resolve("bin").resolve("nokv-launcher").toAbsolutePath();
    if (program == null || !Files.isExecutable(program)) throw new ConfigException(problem);
    return program;
  }

  private static Path create(@Nullable Path given) {
    try {
      return given == null ? Files.createTempDirectory("nokv-drill-") : Files.createDirectory(given.toAbsolutePath());
    } catch (FileAlreadyExistsException e) {
      throw new ConfigException(WORKDIR + " " + given + " exists; choose a new directory, because it is deleted "
          + "afterwards");
    } catch (IOException e) {
      throw new ConfigException("the directory for the drill cannot be created: " + e, e);
    }
  }
}
