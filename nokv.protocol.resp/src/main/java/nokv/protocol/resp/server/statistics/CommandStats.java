package nokv.protocol.resp.server.statistics;

import com.codahale.metrics.Metric;
import com.codahale.metrics.MetricRegistry;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.spi.CumulativeGauge;
import nokv.spi.LatencyHistogram;
import nokv.spi.OwnMetrics;
import org.jspecify.annotations.Nullable;

/**
 * Call counts, durations and errors by command: the source of INFO's commandstats and errorstats and of LATENCY
 * HISTOGRAM. A command that is executed again after a conflict counts each time. Thread-safe.
 */
public final class CommandStats implements AutoCloseable {
  private static final int MAX_ERROR_CODES = 128;
  private static final int MAX_ERROR_CODE_LENGTH = 128;

  /** The counters of one command. */
  public static final class CommandCounters {
    /** Durations of the calls. */
    public final LatencyHistogram latencies = new LatencyHistogram();
    public final LongAdder rejected = new LongAdder();
    public final LongAdder failed = new LongAdder();

    /**
     * Cumulative histogram: upper bound in microseconds to the number of calls that took no longer. Empty buckets are
     * left out.
     */
    Map<Long, Long> histogram() {
      var found = new LinkedHashMap<Long, Long>();
      long sum = 0;
      for (int i = 0; i < LatencyHistogram.BUCKETS; i++) {
        long n = latencies.count(i);
        if (n == 0) continue;
        sum += n;
        found.put((1L << i) - (i == 0 ? 0 : 1), sum);
      }
      return found;
    }

    /** Duration in microseconds that this percentage of the calls did not exceed. */
    public double percentile(double percent) {
      long all = latencies.count();
      long sum = 0;
      for (int i = 0; i < LatencyHistogram.BUCKETS; i++) {
        sum += latencies.count(i);
        if (sum > 0 && sum >= all * percent / 100) return (1L << i) + 0.003;
      }
      return 0;
    }
  }

  private final OwnMetrics metrics;
  private final Map<RedisCommand, CommandCounters> commands = new ConcurrentHashMap<>();
  private final Map<String, LongAdder> errors = new ConcurrentHashMap<>();

  /** Creates empty statistics, which are also published as metrics with the label {@code command}. */
  public CommandStats(MetricRegistry registry) {
    metrics = new OwnMetrics(registry);
    publish("resp.command_calls", row -> (CumulativeGauge<Long>) row.latencies::count);
    publish("resp.command_failures", row -> (CumulativeGauge<Long>) row.failed::sum);
    publish("resp.command_rejections", row -> (CumulativeGauge<Long>) row.rejected::sum);
    publish("resp.command_latency", row -> row.latencies);
  }

  private void publish(String name, Function<CommandCounters, Metric> metric) {
    metrics.family(name, "command", () -> {
      var byName = new TreeMap<String, Metric>();
      commands.forEach((command, row) -> byName.put(command.name(), metric.apply(row)));
      return byName;
    });
  }

  /** Counts an executed command. */
  public void countExecuted(RedisCommand command, long nanos, boolean failed) {
    CommandCounters row = countersOf(command);
    row.latencies.record(nanos);
    if (failed) row.failed.increment();
  }

  /**
   * Counts a command that was refused before its execution.
   *
   * @param command null = unknown command
   */
  public void countRejected(@Nullable RedisCommand command, String error) {
    if (command != null) countersOf(command).rejected.increment();
    countError(error);
  }

  /** Counts an error reply by its code. */
  public void countError(String error) {
    int blank = error.indexOf(' ');
    int end = blank < 0 ? error.length() : blank;
    String code = end > MAX_ERROR_CODE_LENGTH ? "ERR" : error.substring(0, end);
    LongAdder counter = errors.get(code);
    if (counter == null) {
      counter = errors.computeIfAbsent(errors.size() < MAX_ERROR_CODES ? code : "ERR", none -> new LongAdder());
    }
    counter.increment();
  }

  private CommandCounters countersOf(RedisCommand command) {
    CommandCounters row = commands.get(command);
    return row != null ? row : commands.computeIfAbsent(command, none -> new CommandCounters());
  }

  public Map<RedisCommand, CommandCounters> commands() {
    return commands;
  }

  public Map<String, LongAdder> errors() {
    return errors;
  }

  public void reset() {
    commands.clear();
    errors.clear();
  }

  /** Unregisters the metrics. */
  @Override
  public void close() {
    metrics.close();
  }
}
