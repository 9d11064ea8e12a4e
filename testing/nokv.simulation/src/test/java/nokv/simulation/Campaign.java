package nokv.simulation;

import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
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
  private final Duration startProcessorTime = processorTime();
  // Guarded by this monitor.
  private final long[] historiesByProbe = new long[Probe.ALL.size()];
  private final long[] faults = new long[Fault.values().length];
  private final Map<Focus, Long> nanosByFocus = new EnumMap<>(Focus.class);
  private long histories;
  private long regionChanges;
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
    while ((failures == 0 || arguments.keepsGoing()) && System.nanoTime() - startNanos < arguments.nanos()
        && spentSeconds() * 1e9 < arguments.processorNanos()) {
      long number = started.getAndIncrement();
      if (number >= arguments.seeds()) return;
      long seed = arguments.seed() + number;
      long beganNanos = System.nanoTime();
      History history = null;
      try {
        history = History.of(seed, arguments.focusOf(seed), new Trace(arguments.traces() ? out : null));
        history.run();
        if (arguments.repeats()) repeat(seed, history);
      } catch (RuntimeException | Error e) {
        onFailure(seed, history, e);
      }
      if (history != null) add(seed, history, System.nanoTime() - beganNanos);
    }
  }

  /** The objects of the second run have other identity hashes, and other code is compiled by then. */
  private void repeat(long seed, History first) {
    History second = History.of(seed, arguments.focusOf(seed), new Trace(null));
    second.run();
    if (second.world.fingerprint() != first.world.fingerprint()) {
      throw new AssertionError("a second run has other events; compare the traces of two processes");
    }
  }

  private synchronized void onFailure(long seed, History history, Throwable failure) {
    failures++;
    out.printf(Locale.ROOT, "FAILED seed %d after %.1f s of processor time: %s%n", seed, spentSeconds(),
        failure instanceof AssertionError ? failure.getMessage() : failure);
    Throwable first = failure instanceof AssertionError ? failure.getCause() : failure;
    for (Throwable cause = first; cause != null; cause = cause.getCause()) {
      out.println("  caused by " + cause);
      Arrays.stream(cause.getStackTrace()).limit(CAUSE_FRAMES).forEach(frame -> out.println("    at " + frame));
    }
    if (history != null) {
      out.println(history.settings.toString().indent(2).stripTrailing());
      history.world.trace.lastEvents().forEach(out::println);
    }
    out.println("Repeat it, with all events: testing/nokv.simulation/simulate --seed " + seed + " --focus "
        + arguments.focusOf(seed) + " --trace");
  }

  private synchronized void add(long seed, History history, long nanos) {
    if (arguments.traces()) out.println("seed " + seed + " has the fingerprint " + history.world.fingerprint());
    histories++;
    nanosByFocus.merge(history.settings.focus, nanos, Long::sum);
    regionChanges += history.tally.count(Probe.CHANGE_CONFIRMED);
    operations += history.tally.operations;
    simulatedNanos += history.world.now();
    for (int i = 0; i < faults.length; i++) faults[i] += history.tally.faults[i];
    for (Probe probe : Probe.ALL) if (history.tally.count(probe) > 0) historiesByProbe[probe.ordinal()]++;
  }

  private synchronized boolean summarize() {
    List<Probe> rarest = Probe.ALL.stream().sorted(Comparator.comparingLong(this::reached)).toList();
    out.printf(Locale.ROOT,
        "%,d histories from seed %d, %d failed: %,d operations, %,d changes of regions and %,d faults in %,d "
            + "simulated s%n",
        histories, arguments.seed(), failures, operations, regionChanges, Arrays.stream(faults).sum(),
        simulatedNanos / World.SECOND);
    out.println("Histories that reach the rarest probes: "
        + rarest.stream().limit(arguments.needsProbes() ? rarest.size() : RAREST_PROBES)
            .map(probe -> probe + " " + reached(probe)).collect(Collectors.joining(", ")));
    if (!arguments.traces()) printSpeed();
    List<Probe> missed = rarest.stream().filter(probe -> reached(probe) == 0).toList();
    if (!arguments.needsProbes() || missed.isEmpty()) return failures == 0;
    out.println("FAILED: no history has reached " + missed + "; run for longer, or adapt Probe");
    return false;
  }

  private long reached(Probe probe) {
    return historiesByProbe[probe.ordinal()];
  }

  private static Duration processorTime() {
    return ProcessHandle.current().info().totalCpuDuration().orElseThrow();
  }

  /** Returns the processor time of all threads, also those of the compiler and the collector. */
  private double spentSeconds() {
    return processorTime().minus(startProcessorTime).toMillis() / 1e3;
  }

  private void printSpeed() {
    double processor = spentSeconds();
    out.printf(Locale.ROOT, "%.0f s, with %.0f s of processor time: %,.0f operations in each%n",
        (System.nanoTime() - startNanos) / 1e9, processor, operations / processor);
    long all = nanosByFocus.values().stream().mapToLong(Long::longValue).sum();
    out.println("Time by focus: " + nanosByFocus.entrySet().stream()
        .map(each -> each.getKey() + " " + Math.round(100.0 * each.getValue() / all) + " %")
        .collect(Collectors.joining(", ")));
  }
}
