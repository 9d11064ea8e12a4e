/** The service {@code metrics}, which reports a node's metrics. Preview. */
@SuppressWarnings("requires-automatic")
module nokv.metrics {
  requires nokv.runtime;
  requires transitive nokv.service;
  requires com.codahale.metrics.graphite;
  requires com.codahale.metrics.jmx;
  requires java.management;
  requires org.slf4j;

  exports nokv.metrics;

  uses nokv.metrics.ReporterProvider;

  provides nokv.service.ServiceProvider with nokv.metrics.MetricsProvider;
  provides nokv.metrics.ReporterProvider with nokv.metrics.graphite.GraphiteProvider;
}
