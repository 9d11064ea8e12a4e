package example.statsd;

import com.codahale.metrics.MetricFilter;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.ScheduledReporter;
import java.util.List;
import nokv.metrics.ReporterProvider;
import nokv.spi.Option;
import nokv.spi.Options;

/** The reporter {@code statsd}. */
public final class StatsdProvider implements ReporterProvider {
  @Override
  public String name() {
    return "statsd";
  }

  @Override
  public List<Option> options() {
    return List.of(Option.of("address", Option.Type.ADDRESS, "127.0.0.1:8125", "The UDP port of the StatsD daemon."));
  }

  @Override
  public ScheduledReporter create(MetricRegistry registry, MetricFilter filter, Options options, String process) {
    String address = options.text("address");
    int colon = address.lastIndexOf(':');
    return new StatsdReporter(registry, filter, MetricRegistry.name("nokv", process), address.substring(0, colon),
        Integer.parseInt(address.substring(colon + 1)));
  }
}
