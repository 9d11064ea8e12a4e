package nokv.bench;

import java.util.Locale;
import java.util.function.DoubleSupplier;
import picocli.CommandLine.Option;

/**
 * Loads servers until their JIT compilers are quiet, and notes in the report whether they were. A JVM gets faster for
 * minutes, and on a small machine its compilers take the CPU from the requests.
 */
final class ServerWarmUp {
  static final String NOT_QUIET = "**still compiling**";
  /** The compilers of all processes of a server are quiet below this share of one processor. */
  private static final double QUIET_SHARE = 0.05;
  /** A shorter time could fall between two compilations. */
  private static final double WINDOW_SECONDS = 5;

  @Option(names = "--settle",
      description = "most seconds of warm-up until the JIT compilers are quiet (default: ${DEFAULT-VALUE})")
  private int mostSeconds;

  /** A piece of the work that will be measured. */
  @FunctionalInterface
  interface Round {
    void run() throws Exception;
  }

  /** @param compilerShare of one processor, during the last rounds */
  record Outcome(double seconds, double compilerShare) {
    String text() {
      return String.format(Locale.ROOT, "%s after %.0f s (the JIT compilers used %.0f %% of a processor)",
          compilerShare <= QUIET_SHARE ? "warm" : NOT_QUIET, seconds, 100 * compilerShare);
    }
  }

  ServerWarmUp(int defaultSeconds) {
    mostSeconds = defaultSeconds;
  }

  /** Runs at least one round; for a server that is no JVM, exactly one. */
  void run(String engine, ServerProcesses servers, Report report, Round round) throws Exception {
    if (servers.compilerSeconds() == 0) round.run();
    else report.warmedUp(engine, run(() -> System.nanoTime() / 1e9, servers::compilerSeconds, round));
  }

  Outcome run(DoubleSupplier clockSeconds, DoubleSupplier compilerSeconds, Round round) throws Exception {
    double began = clockSeconds.getAsDouble();
    while (true) {
      double from = clockSeconds.getAsDouble();
      double compiled = compilerSeconds.getAsDouble();
      double now;
      do {
        round.run();
        now = clockSeconds.getAsDouble();
      } while (now - from < Math.min(WINDOW_SECONDS, mostSeconds));
      double share = (compilerSeconds.getAsDouble() - compiled) / (now - from);
      if (share <= QUIET_SHARE || now - began >= mostSeconds) return new Outcome(now - began, share);
    }
  }
}
