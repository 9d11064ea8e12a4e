/** The launcher: reads the topology file, assembles a node and runs it. */
module nokv.launcher {
  requires nokv.admin;
  requires nokv.backup;
  requires nokv.changes;
  requires nokv.config;
  requires nokv.maps;
  requires nokv.metrics;
  requires nokv.service;
  requires nokv.runtime;
  requires nokv.spi;
  requires nokv.net;
  requires info.picocli;
  requires java.logging;
  requires java.management;
  requires jdk.management;
  requires org.jline.reader;
  requires org.slf4j;

  opens nokv.launcher to info.picocli;
  opens nokv.launcher.cli to info.picocli;
  opens nokv.launcher.data to info.picocli;
  opens nokv.launcher.help to info.picocli;

  uses nokv.spi.TopologyReader;
}
