package nokv.simulation;

import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import nokv.simulation.world.Trace;
import nokv.simulation.world.World;

/** Runs histories of consecutive seeds on several threads, and prints their failures and a summary. */
public final class Campaign implements BooleanSupplier {
  private static final int RAREST_PROBES = 10;
  private static final int CAUSE_FRAMES = 12;

  private final Arguments arguments;
  private final PrintStream out;
  private final AtomicLong started = new AtomicLong();
  private final long startNanos = System.nanoTime();
  // Guarded by this monitor.
  private final long[] historiesByProbe = new long[Probe.ALL.size()];
  private final long[] faults = new long[Fault.values().length];
  private long histories;
  private long operations;
  private long simulatedNanos;
  private volatile int failures;

  public Campaign(List<String> arguments, PrintStream out) {
    this.arguments = Arguments.parse(arguments);
    this.out = out;
  }

  /** Returns true if all histories have passed. */
  @Override
  public boolean getAsBoolean() {
    var threads = new ArrayList<Thread>();
    for (int i = 0; i < arguments.threads(); i++) threads.add(Thread.ofPlatform().daemon().start(this::work));
    try {
      for (Thread thread : threads) thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
    return summarize();
  }

  private void work() {
    while ((failures == 0 || arguments.keepsGoing()) && System.nanoTime() - startNanos < arguments.nanos()) {
      long number = started.getAndIncrement();
      if (number >= arguments.seeds()) return;
      long seed = arguments.seed() + number;
      History history = null;
      try {
        history = History.of(seed, new Trace(arguments.traces() ? out : null));
        history.run();
      } catch (RuntimeException | Error e) {
        onFailure(seed, history, e);
      }
      if (history != null) add(seed, history);
    }
  }

  private synchronized void onFailure(long seed, History history, Throwable failure) {
    failures++;
    out.println("FAILED seed " + seed + ": " + (failure instanceof AssertionError ? failure.getMessage() : failure));
    Throwable first = failure instanceof AssertionError ? failure.getCause() : failure;
    for (Throwable cause = first; cause != null; cause = cause.getCause()) {
      out.println("  caused by " + cause);
      Arrays.stream(cause.getStackTrace()).limit(CAUSE_FRAMES).forEach(frame -> out.println("    at " + frame));
    }
    if (history != null) {
      out.println(history.settings.toString().indent(2).stripTrailing());
      history.world.trace.lastEvents().forEach(out::println);
    }
    out.println("Repeat it, with all events: testing/nokv.simulation/simulate --seed " + seed + " --trace");
  }

  private synchronized void add(long seed, History history) {
    if (arguments.traces()) out.println("seed " + seed + " has the fingerprint " + history.world.fingerprint());
    histories++;
    operations += history.tally.operations;
    simulatedNanos += history.world.now();
    for (int i = 0; i < faults.length; i++) faults[i] += history.tally.faults[i];
    for (Probe probe : Probe.ALL) if (history.tally.count(probe) > 0) historiesByProbe[probe.ordinal()]++;
  }

  private synchronized boolean summarize() {
    List<Probe> rarest = Probe.ALL.stream().sorted(Comparator.comparingLong(this::reached)).toList();
    out.printf(Locale.ROOT, "%,d histories from seed %d, %d failed: %,d operations and %,d faults in %,d simulated s%n",
        histories, arguments.seed(), failures, operations, Arrays.stream(faults).sum(), simulatedNanos / World.SECOND);
    out.println("Histories that reach the rarest probes: "
        + rarest.stream().limit(arguments.needsProbes() ? rarest.size() : RAREST_PROBES)
            .map(probe -> probe + " " + reached(probe)).collect(Collectors.joining(", ")));
    if (!arguments.traces()) printSpeed();
    List<Probe> missed = rarest.stream().filter(probe -> reached(probe) == 0).toList();
    if (!arguments.needsProbes() || missed.isEmpty()) return failures == 0;
    out.println("FAILED: no history has reached " + missed + "; run for longer, or adapt Probe to a renamed method");
    return false;
  }

  private long reached(Probe probe) {
    return historiesByProbe[probe.ordinal()];
  }

  private void printSpeed() {
    double processor = ProcessHandle.current().info().totalCpuDuration().orElseThrow().toMillis() / 1e3;
    out.printf(Locale.ROOT, "%.0f s, with %.0f s of processor time: %,.0f operations in each%n",
        (System.nanoTime() - startNanos) / 1e9, processor, operations / processor);
  }
}
