package nokv.launcher;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import nokv.api.ConfigException;
import nokv.launcher.cli.CommandErrors;
import nokv.launcher.cli.ExitCode;
import nokv.launcher.cli.Logging;
import nokv.launcher.cli.ProcessSupervisor;
import nokv.spi.PluginRegistry;

/** Entry point of the process. */
public final class Main {
  /** A child process whose parent has ended is halted after this time if it has not shut down by then. */
  private static final int MAX_STOP_SECONDS = 20;
  /** A script or a long command occupies a carrier of virtual threads. Timers and leases need others meanwhile. */
  private static final int MIN_CARRIERS = 4;

  private Main() {}

  public static void main(String[] arguments) {
    Logging.toStandardError();
    System.getProperties().putIfAbsent("jdk.virtualThreadScheduler.parallelism",
        Integer.toString(Math.max(MIN_CARRIERS, Runtime.getRuntime().availableProcessors())));
    if (!System.getenv().getOrDefault(ProcessSupervisor.EXIT_WITH_PARENT_VARIABLE, "").isEmpty()) {
      Thread.ofPlatform().name("nokv-parent").daemon().start(Main::exitWithParent);
    }
    HostNames.cacheBriefly();
    var out = new PrintWriter(System.out, true, StandardCharsets.UTF_8);
    var err = new PrintWriter(System.err, true, StandardCharsets.UTF_8);
    int code;
    try {
      var folders = PluginLoader.configuredFolders(System.getenv().getOrDefault("NOKV_PLUGINS", ""), err);
      code = run(PluginLoader.load(folders), out, err, arguments);
    } catch (Throwable e) {
      // also reports an Error, such as a class missing from a plugin, as one line
      code = CommandErrors.fail(err, e);
    }
    System.exit(code);
  }

  /** Runs a command. */
  static int run(PluginRegistry plugins, PrintWriter out, PrintWriter err, String... arguments) {
    // The JVM has replaced invalid bytes, so different keys would become the same.
    for (String word : arguments) {
      if (word.indexOf('\uFFFD') < 0) continue;
      return CommandErrors.fail(err, new ConfigException(
          "the command line has bytes that are not UTF-8; write such a key or value as hex:…"));
    }
    return Cli.run(plugins, out, err, arguments);
  }

  /**
   * Ends this child process of a local cluster when its standard input closes. The parent holds the other end of the
   * pipe and never writes to it.
   */
  private static void exitWithParent() {
    try {
      while (System.in.read() >= 0) {
        // ignore input
      }
    } catch (IOException e) {
      // the parent has ended too
    }
    Thread.ofPlatform().name("nokv-exit").start(() -> System.exit(ExitCode.FAILED));
    try {
      TimeUnit.SECONDS.sleep(MAX_STOP_SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    Runtime.getRuntime().halt(ExitCode.FAILED);
  }
}
