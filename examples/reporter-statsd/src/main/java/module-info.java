module example.statsd {
  requires nokv.metrics;

  provides nokv.metrics.ReporterProvider with example.statsd.StatsdProvider;
}
