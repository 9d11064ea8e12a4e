/** Reads the config file. */
@SuppressWarnings("requires-automatic")
module nokv.config {
  requires nokv.runtime;
  requires nokv.spi;
  requires org.slf4j;
  requires typesafe.config;

  exports nokv.config to nokv.launcher;

  provides nokv.spi.TopologyReader with nokv.config.HoconTopologyReader;
}
