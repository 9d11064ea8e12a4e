/** The LSM storage engine, and the transactional store of one process with its oracle. */
@SuppressWarnings("requires-automatic")
module nokv.engine.lsm {
  requires aircompressor.v3;
  requires nokv.runtime;
  requires nokv.spi;
  requires org.slf4j;

  provides nokv.spi.ReplicatorProvider with nokv.txn.local.LocalReplicatorProvider;
  provides nokv.spi.OracleProvider with nokv.txn.local.LocalOracleProvider;
  provides nokv.spi.StorageEngineProvider with nokv.engine.lsm.LsmEngineProvider;
}
