package example.statsd;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.Histogram;
import com.codahale.metrics.Meter;
import com.codahale.metrics.MetricFilter;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.ScheduledReporter;
import com.codahale.metrics.Timer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SortedMap;
import java.util.concurrent.TimeUnit;

/** Sends each number as a StatsD gauge. A timer sends its count, and its 99th percentile in milliseconds. */
final class StatsdReporter extends ScheduledReporter {
  private final String prefix;
  private final String host;
  private final int port;

  StatsdReporter(MetricRegistry registry, MetricFilter filter, String prefix, String host, int port) {
    super(registry, "statsd", filter, TimeUnit.SECONDS, TimeUnit.MILLISECONDS);
    this.prefix = prefix;
    this.host = host;
    this.port = port;
  }

  @Override
  @SuppressWarnings("rawtypes") // Dropwizard's signature
  public void report(SortedMap<String, Gauge> gauges, SortedMap<String, Counter> counters,
      SortedMap<String, Histogram> histograms, SortedMap<String, Meter> meters, SortedMap<String, Timer> timers) {
    var values = new LinkedHashMap<String, Number>();
    gauges.forEach((name, gauge) -> {
      if (gauge.getValue() instanceof Number value) values.put(name, value);
    });
    counters.forEach((name, counter) -> values.put(name, counter.getCount()));
    meters.forEach((name, meter) -> values.put(name, meter.getCount()));
    histograms.forEach((name, histogram) -> values.put(name + ".p99", histogram.getSnapshot().get99thPercentile()));
    timers.forEach((name, timer) -> {
      values.put(name + ".count", timer.getCount());
      values.put(name + ".p99", convertDuration(timer.getSnapshot().get99thPercentile()));
    });
    send(values);
  }

  private void send(Map<String, Number> values) {
    var target = new InetSocketAddress(host, port);
    try (var socket = new DatagramSocket()) {
      for (var value : values.entrySet()) {
        String name = prefix + "." + value.getKey();
        // StatsD takes a number with a sign for a change, so the gauge is reset first.
        String reset = value.getValue().doubleValue() < 0 ? name + ":0|g\n" : "";
        byte[] line = (reset + name + ":" + value.getValue() + "|g").getBytes(StandardCharsets.UTF_8);
        socket.send(new DatagramPacket(line, line.length, target));
      }
    } catch (IOException e) {
      // The base class logs it, and reports again after the interval.
      throw new UncheckedIOException("cannot send metrics to StatsD at " + target, e);
    }
  }
}
