package nokv.launcher.cli;

import java.io.PrintWriter;
import java.util.Locale;
import java.util.function.LongConsumer;
import nokv.backup.Steps;
import nokv.spi.Command;

/**
 * Reports the progress of a long operation on standard error. On a terminal it updates one line; otherwise it prints a
 * new line from time to time. A short operation prints nothing.
 */
public final class ProgressPrinter implements LongConsumer, Command.Progress, AutoCloseable {
  private static final long TERMINAL_NANOS = 500_000_000L;
  private static final long LINE_NANOS = 10_000_000_000L;

  private final PrintWriter err;
  private final String what;
  private final long total;
  /** Since Java 25 there is no console again if the output is not a terminal. */
  @SuppressWarnings("SystemConsoleNull")
  private final boolean terminal = System.console() != null && System.console().isTerminal();
  private final long startNanos = System.nanoTime();
  private long lastPrintedNanos = startNanos;
  private boolean open;
  /** Of the longest line, which a shorter one has to overwrite. */
  private int width;

  /** @param total approximate number of expected bytes; 0 = unknown */
  public ProgressPrinter(PrintWriter err, String what, long total) {
    this.err = err;
    this.what = what;
    this.total = total;
  }

  /** Returns steps that each have a printer. */
  public static Steps steps(PrintWriter err) {
    return (name, bytes, step) -> {
      try (var progress = new ProgressPrinter(err, name, bytes)) {
        step.accept(progress);
      }
    };
  }

  @Override
  public void accept(long bytes) {
    report(bytes, total);
  }

  @Override
  public void report(long bytes, long expected) {
    long now = System.nanoTime();
    if (now - lastPrintedNanos < (terminal ? TERMINAL_NANOS : LINE_NANOS)) return;
    lastPrintedNanos = now;
    String of = expected == 0
        ? " MiB"
        : String.format(Locale.ROOT, " of about %d MiB, %d %%", expected >> 20, Math.min(99, 100 * bytes / expected));
    String line = String.format(Locale.ROOT, "%s: %d%s, %.0f s", what, bytes >> 20, of, (now - startNanos) / 1e9);
    if (bytes > 0 && bytes < expected) {
      line += String.format(Locale.ROOT, ", about %.0f s left", (now - startNanos) / 1e9 * (expected - bytes) / bytes);
    }
    width = Math.max(width, line.length());
    err.print(terminal ? "\r" + line + " ".repeat(width - line.length()) : line + "\n");
    err.flush();
    open = terminal;
  }

  @Override
  public void close() {
    if (open) err.println();
    err.flush();
  }
}
