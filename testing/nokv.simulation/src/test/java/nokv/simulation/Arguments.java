package nokv.simulation;

import java.util.Iterator;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The command line of {@link Simulate}. */
record Arguments(long seed, long seeds, long nanos, long processorNanos, int threads, List<Focus> focuses,
    boolean traces, boolean keepsGoing, boolean needsProbes, boolean repeats) {
  static final String USAGE = """
      simulate [OPTION…]
        --seconds N   begins no history after this time; default: 60, or none with --seed or another limit
        --processor-seconds N
                      the same for the processor time of all threads
        --seed N      the first seed, and without a limit the only one; default: a fresh one
        --seeds N     the number of histories
        --threads N   default: one for each processor
        --focus A,B   the seeds take turns in these; default: all of
                      %s
        --twice       runs each seed again, and fails if its events differ
        --trace       prints every event, on one thread
        --keep-going  continues after a failure
        --all-probes  lists all probes, and fails if no history has reached one of them"""
      .formatted(names());

  /** @throws IllegalArgumentException if the command line is wrong */
  static Arguments parse(List<String> words) {
    long seed = -1;
    long seeds = -1;
    long seconds = -1;
    long processorSeconds = -1;
    long threads = Runtime.getRuntime().availableProcessors();
    List<Focus> focuses = List.of();
    for (Iterator<String> rest = words.iterator(); rest.hasNext();) {
      String word = rest.next();
      switch (word) {
        case "--seed" -> seed = number(word, rest, 0);
        case "--seeds" -> seeds = number(word, rest, 1);
        case "--seconds" -> seconds = number(word, rest, 1);
        case "--processor-seconds" -> processorSeconds = number(word, rest, 1);
        case "--threads" -> threads = number(word, rest, 1);
        case "--focus" -> focuses = Stream.of(value(rest).split(",", -1)).map(Arguments::focus).toList();
        case "--trace", "--keep-going", "--all-probes", "--twice" -> {}
        default -> throw new IllegalArgumentException("unexpected " + word);
      }
    }
    if (seconds < 0 && processorSeconds < 0 && seeds < 0) {
      if (seed < 0) seconds = 60;
      else seeds = 1;
    }
    boolean traces = words.contains("--trace");
    return new Arguments(seed < 0 ? ThreadLocalRandom.current().nextLong(1L << 40) : seed,
        seeds < 0 ? Long.MAX_VALUE : seeds, toLimit(seconds), toLimit(processorSeconds),
        traces ? 1 : (int) Math.min(threads, 1024), focuses, traces, words.contains("--keep-going"),
        words.contains("--all-probes"), words.contains("--twice"));
  }

  private static long toLimit(long seconds) {
    return seconds < 0 ? Long.MAX_VALUE : TimeUnit.SECONDS.toNanos(seconds);
  }

  Focus focusOf(long seed) {
    return focuses.isEmpty() ? Focus.of(seed) : focuses.get((int) (seed % focuses.size()));
  }

  private static String names() {
    return Stream.of(Focus.values()).map(Focus::toString).collect(Collectors.joining(","));
  }

  private static Focus focus(String name) {
    return Stream.of(Focus.values()).filter(focus -> focus.toString().equals(name)).findFirst()
        .orElseThrow(() -> new IllegalArgumentException("--focus is \"" + name + "\", expected some of " + names()));
  }

  private static String value(Iterator<String> rest) {
    return rest.hasNext() ? rest.next() : "";
  }

  private static long number(String option, Iterator<String> rest, long least) {
    String text = value(rest);
    if (text.matches("[0-9]{1,18}") && Long.parseLong(text) >= least) return Long.parseLong(text);
    throw new IllegalArgumentException(option + " is \"" + text + "\", expected a number of at least " + least);
  }
}
