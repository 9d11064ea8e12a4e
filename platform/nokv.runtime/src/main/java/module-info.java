/**
 * Assembles the plugins of a node, and holds the parts that NoKV's own plugins share. {@link nokv.api.NoKV} finds it
 * as a service. Its classes may change in any release.
 */
@SuppressWarnings("module") // the modules that some packages are exported to are built later
module nokv.runtime {
  requires transitive nokv.spi;
  requires org.slf4j;

  exports nokv.runtime;
  exports nokv.runtime.feed;

  exports nokv.runtime.access to nokv.admin, nokv.launcher, nokv.net, nokv.protocol.resp, nokv.raftstore, nokv.service,
      nokv.standby, nokv.tso;
  exports nokv.runtime.assembly to nokv.config, nokv.engine.lsm, nokv.launcher, nokv.service;
  exports nokv.runtime.backup to nokv.backup, nokv.engine.lsm, nokv.protocol.resp, nokv.raftstore;
  exports nokv.runtime.commit to nokv.engine.lsm, nokv.protocol.resp, nokv.raftstore;
  exports nokv.runtime.fence to nokv.admin, nokv.backup, nokv.engine.lsm, nokv.protocol.resp, nokv.raftstore,
      nokv.service, nokv.standby, nokv.vfs.encrypted;
  exports nokv.runtime.fetch to nokv.engine.lsm, nokv.protocol.resp, nokv.raftstore;
  exports nokv.runtime.health to nokv.engine.lsm, nokv.launcher, nokv.protocol.resp, nokv.raftstore, nokv.standby;
  exports nokv.runtime.history to nokv.launcher, nokv.protocol.resp, nokv.service;
  exports nokv.runtime.lease to nokv.raftstore, nokv.service, nokv.tso;
  exports nokv.runtime.memory to nokv.admin, nokv.engine.lsm, nokv.launcher, nokv.protocol.resp, nokv.raftstore,
      nokv.vlog;
  exports nokv.runtime.metrics to nokv.admin, nokv.micrometer, nokv.spring;
  exports nokv.runtime.output to nokv.backup, nokv.engine.lsm, nokv.metrics, nokv.protocol.resp, nokv.raftstore,
      nokv.vfs.encrypted;
  exports nokv.runtime.plugins to nokv.engine.lsm, nokv.launcher, nokv.service, nokv.vfs.encrypted;
  exports nokv.runtime.standby to nokv.admin, nokv.backup, nokv.launcher, nokv.protocol.resp, nokv.raftstore,
      nokv.service, nokv.standby;
  exports nokv.runtime.text to nokv.admin, nokv.backup, nokv.config, nokv.engine.lsm, nokv.launcher, nokv.metrics,
      nokv.protocol.resp, nokv.raftstore, nokv.service, nokv.standby, nokv.vfs.encrypted;
  exports nokv.runtime.version to nokv.admin, nokv.backup, nokv.launcher, nokv.protocol.resp, nokv.raftstore,
      nokv.service, nokv.standby, nokv.tso;

  uses nokv.spi.TopologyReader;

  provides nokv.spi.internal.StoreRuntime with nokv.runtime.assembly.InstalledRuntime;
}
