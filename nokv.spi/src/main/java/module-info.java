/**
 * The API for applications, and the interfaces for plugins. An application begins at {@link nokv.api.NoKV}. A plugin
 * fills one of five slots: {@link nokv.spi.Vfs}, {@link nokv.spi.ValueStore}, {@link nokv.spi.Replicator},
 * {@link nokv.spi.Oracle} or {@link nokv.spi.ProtocolFrontend}. It can also replace the {@link nokv.spi.StorageEngine}
 * between them.
 *
 * <p>Data of all earlier releases open. What the manual and the examples of the last release use keeps working, unless
 * users gain by a change. All else that is exported can change in any release, above all what is marked as a
 * <em>preview</em>.
 */
@SuppressWarnings("module") // the modules that some packages are exported to are built later
module nokv.spi {
  requires transitive com.codahale.metrics;
  requires transitive org.jspecify;
  requires jdk.management;
  requires org.slf4j;

  exports nokv.api;
  exports nokv.spi;
  exports nokv.spi.feed;
  exports nokv.spi.metrics;
  exports nokv.spi.standby;
  exports nokv.spi.txn;

  exports nokv.spi.internal.access to nokv.launcher, nokv.protocol.resp, nokv.service, nokv.standby;
  exports nokv.spi.internal.assembly to nokv.config, nokv.engine.lsm, nokv.launcher, nokv.service,
      nokv.vfs.encrypted;
  exports nokv.spi.internal.commit to nokv.engine.lsm, nokv.protocol.resp, nokv.raftstore;
  exports nokv.spi.internal.fence to nokv.backup, nokv.raftstore, nokv.standby;
  exports nokv.spi.internal.fetch to nokv.engine.lsm, nokv.protocol.resp, nokv.raftstore, nokv.vlog;
  exports nokv.spi.internal.health to nokv.engine.lsm, nokv.launcher, nokv.protocol.resp, nokv.raftstore,
      nokv.standby;
  exports nokv.spi.internal.history to nokv.launcher, nokv.protocol.resp, nokv.service;
  exports nokv.spi.internal.lease to nokv.raftstore, nokv.service, nokv.tso;
  exports nokv.spi.internal.memory to nokv.admin, nokv.engine.lsm, nokv.launcher, nokv.protocol.resp,
      nokv.raftstore;
  exports nokv.spi.internal.output to nokv.backup, nokv.engine.lsm, nokv.metrics, nokv.protocol.resp, nokv.raftstore,
      nokv.vfs.encrypted;
  exports nokv.spi.internal.text to nokv.backup, nokv.config, nokv.engine.lsm, nokv.launcher, nokv.metrics, nokv.net,
      nokv.protocol.resp, nokv.raftstore, nokv.service, nokv.standby, nokv.vfs.encrypted;
  exports nokv.spi.internal.version to nokv.admin, nokv.backup, nokv.engine.lsm, nokv.launcher, nokv.protocol.resp,
      nokv.raftstore, nokv.service, nokv.standby, nokv.tso;

  uses nokv.api.MapProvider;
  uses nokv.spi.VfsProvider;
  uses nokv.spi.ValueStoreProvider;
  uses nokv.spi.StorageEngineProvider;
  uses nokv.spi.ReplicatorProvider;
  uses nokv.spi.OracleProvider;
  uses nokv.spi.ProtocolFrontendProvider;
  uses nokv.spi.RegionHookProvider;
  uses nokv.spi.TopologyReader;
  uses nokv.spi.internal.assembly.InstalledServices;
}
