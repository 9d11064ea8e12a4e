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
  exports nokv.spi.txn;

  exports nokv.spi.internal to nokv.config, nokv.engine.lsm, nokv.launcher, nokv.maps, nokv.net,
      nokv.protocol.resp, nokv.raftstore, nokv.runtime, nokv.service, nokv.spring;

  uses nokv.api.MapProvider;
  uses nokv.spi.VfsProvider;
  uses nokv.spi.ValueStoreProvider;
  uses nokv.spi.StorageEngineProvider;
  uses nokv.spi.ReplicatorProvider;
  uses nokv.spi.OracleProvider;
  uses nokv.spi.ProtocolFrontendProvider;
  uses nokv.spi.RegionHookProvider;
  uses nokv.spi.internal.StoreRuntime;
  uses nokv.spi.internal.InstalledServices;
}
