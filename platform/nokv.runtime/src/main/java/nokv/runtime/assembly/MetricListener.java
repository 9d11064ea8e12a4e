package nokv.runtime.assembly;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.Histogram;
import com.codahale.metrics.Meter;
import com.codahale.metrics.Metric;
import com.codahale.metrics.MetricRegistryListener;
import com.codahale.metrics.Timer;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** A listener that treats all kinds of metrics alike. */
record MetricListener(BiConsumer<String, Metric> added, Consumer<String> removed) implements MetricRegistryListener {
  @Override
  public void onGaugeAdded(String name, Gauge<?> metric) {
    added.accept(name, metric);
  }

  @Override
  public void onGaugeRemoved(String name) {
    removed.accept(name);
  }

  @Override
  public void onCounterAdded(String name, Counter metric) {
    added.accept(name, metric);
  }

  @Override
  public void onCounterRemoved(String name) {
    removed.accept(name);
  }

  @Override
  public void onHistogramAdded(String name, Histogram metric) {
    added.accept(name, metric);
  }

  @Override
  public void onHistogramRemoved(String name) {
    removed.accept(name);
  }

  @Override
  public void onMeterAdded(String name, Meter metric) {
    added.accept(name, metric);
  }

  @Override
  public void onMeterRemoved(String name) {
    removed.accept(name);
  }

  @Override
  public void onTimerAdded(String name, Timer metric) {
    added.accept(name, metric);
  }

  @Override
  public void onTimerRemoved(String name) {
    removed.accept(name);
  }
}
