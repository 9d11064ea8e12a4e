/** The launcher: reads the topology file, assembles a node and runs it. */
module nokv.launcher {
  requires nokv.config;
  requires nokv.spi;
  requires com.codahale.metrics.jmx;
  requires info.picocli;
  requires java.logging;
  requires java.management;
  requires jdk.httpserver;
  requires org.jline.reader;
  requires org.slf4j;
  requires typesafe.config;

  opens nokv.launcher to info.picocli;
  opens nokv.launcher.cli to info.picocli;
  opens nokv.launcher.data to info.picocli;
  opens nokv.launcher.help to info.picocli;
  opens nokv.launcher.standby to info.picocli;

  uses nokv.spi.TopologyReader;
}
