package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertTrue;

import nokv.testkit.Program;

/** Finds out whether a repeated action leaves objects in a Java process. */
final class LiveHeap {
  /** Less than the smallest object for each of 50,000 repetitions. */
  private static final long MAX_GROWTH_BYTES = 12L * 50_000;

  /** Repeats the action once for each number of a range. */
  @FunctionalInterface
  interface Repetitions {
    void run(int from, int to) throws Exception;
  }

  private LiveHeap() {}

  /** A leak shows in both halves of the repetitions. A buffer or a bounded table grows only in one. */
  static void assertNoLeak(String action, long pid, int repeats, Repetitions repetitions) throws Exception {
    long before = bytes(pid);
    repetitions.run(0, repeats / 2);
    long between = bytes(pid);
    repetitions.run(repeats / 2, repeats);
    long growth = Math.min(between - before, bytes(pid) - between);
    assertTrue(growth < MAX_GROWTH_BYTES, action + " leaves " + growth + " bytes in " + repeats / 2 + " times");
  }

  /** The last line of a histogram is "Total", the number of objects, and their bytes. */
  private static long bytes(long pid) throws Exception {
    String histogram = Program.run(Program.jdkTool("jcmd"), Long.toString(pid), "GC.class_histogram").successfulOutput()
        .strip();
    return Long.parseLong(histogram.substring(histogram.lastIndexOf(' ') + 1));
  }
}
