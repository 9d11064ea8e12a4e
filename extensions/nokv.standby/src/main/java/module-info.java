/** The service {@code standby}: a read-only copy of another store, and the routes by which others copy this one. */
module nokv.standby {
  requires nokv.admin;
  requires nokv.metrics;
  requires nokv.runtime;
  requires nokv.service;
  requires org.slf4j;

  uses nokv.spi.TopologyReader;

  provides nokv.service.ServiceProvider with nokv.standby.StandbyProvider;
}
