package nokv.launcher.cli;

import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.logging.Formatter;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogManager;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import nokv.runtime.history.UnfinishedImports;
import nokv.service.Failures;
import org.jspecify.annotations.Nullable;

/**
 * The process's log, one line per event: {@code 2026-11-24T13:00:00.123Z INFO engine.wal: …}. The messages of an
 * exception and its causes are on the same line. Stack traces are printed only if the environment variable
 * {@code NOKV_TRACE} is set.
 */
public final class Logging {
  public static final boolean TRACE = !System.getenv().getOrDefault("NOKV_TRACE", "").isEmpty();
  /** A strong reference, because java.util.logging drops the level of an unreferenced logger. */
  private static final Logger ROOT = Logger.getLogger("");
  private static final Logger IMPORTS = Logger.getLogger(UnfinishedImports.LOGGER);

  private Logging() {}

  /** Logs to standard output, for a running node. */
  public static void toStandardOutput() {
    to(System.out, Level.INFO);
  }

  /** Logs only errors and incomplete data, to standard error, for a command: its standard output is the result. */
  public static void toStandardError() {
    to(System.err, Level.SEVERE);
    IMPORTS.setLevel(Level.WARNING);
  }

  private static void to(PrintStream stream, Level level) {
    LogManager.getLogManager().reset();
    ROOT.setLevel(level);
    ROOT.addHandler(new LineHandler(stream));
  }

  private static final class LineHandler extends Handler {
    private final PrintStream stream;

    LineHandler(PrintStream stream) {
      this.stream = stream;
      setFormatter(new LineFormatter());
      // gRPC warns at each attempt to connect. The event store-unreachable says the same once.
      setFilter(record -> !(String.valueOf(record.getLoggerName()).startsWith("io.grpc.")
          && String.valueOf(record.getMessage()).contains("Failed to resolve name")));
    }

    @Override
    public void publish(@Nullable LogRecord record) {
      if (record == null || !isLoggable(record)) return;
      stream.print(getFormatter().format(record));
      stream.flush();
    }

    @Override
    public void flush() {
      stream.flush();
    }

    @Override
    public void close() {}
  }

  private static final class LineFormatter extends Formatter {
    @Override
    public String format(LogRecord record) {
      var line = new StringBuilder(160).append(Instant.ofEpochMilli(record.getMillis()).truncatedTo(ChronoUnit.MILLIS))
          .append(' ')
          .append(record.getLevel().equals(Level.SEVERE)
              ? "ERROR"
              : record.getLevel().equals(Level.WARNING)
                  ? "WARN"
                  : record.getLevel().getName())
          .append(' ');
      String logger = record.getLoggerName();
      if (logger != null && !logger.isEmpty()) {
        line.append(logger.startsWith("nokv.") ? logger.substring(5) : logger).append(": ");
      }
      line.append(formatMessage(record));
      Throwable thrown = record.getThrown();
      if (thrown != null) line.append(": ").append(Failures.describe(thrown));
      line.append('\n');
      if (thrown != null && TRACE) {
        var trace = new StringWriter();
        thrown.printStackTrace(new PrintWriter(trace, true));
        line.append(trace);
      }
      return line.toString();
    }
  }
}
