package nokv.standby;

import java.util.List;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.standby.StandbyStore;
import nokv.spi.txn.Stages;

/**
 * An embedded store, which no other process writes.
 *
 * @param sync makes all commits durable
 */
record NodeDestination(StandbyStore standby, Runnable sync) implements Destination {
  @Override
  public int maxPagesOfCommit() {
    return 5;
  }

  @Override
  public boolean claim() {
    return true;
  }

  @Override
  public void seize() {}

  @Override
  public void release() {}

  /** A single write is never too large. */
  @Override
  public void checkSize(WriteBatch.Put put) {}

  @Override
  public long write(List<WriteBatch.Write> writes) {
    var batch = new WriteBatch();
    for (WriteBatch.Write write : writes) {
      switch (write) {
        case WriteBatch.Put put -> batch.put(put.family(), put.key(), put.value(), put.expiryMillis());
        case WriteBatch.Delete delete -> batch.delete(delete.family(), delete.key());
        case WriteBatch.DeleteRange delete -> batch.deleteRange(delete.family(), delete.range());
      }
    }
    return standby.unguarded().write(batch);
  }

  @Override
  public void promote(StandbyRecord promoted) {
    KvStore store = standby.unguarded();
    long last = promoted.position().version();
    boolean isBehind;
    try (var present = store.snapshot()) {
      isBehind = present.timestamp() <= last;
    }
    long version;
    try (var transaction = store.begin(isBehind ? TransactionOptions.managed(last) : TransactionOptions.READ_WRITE)) {
      transaction.put(ColumnFamily.STANDBY, StandbyRecord.key(), promoted.encode());
      version = Stages.await(isBehind ? transaction.commitAt(last + 1) : transaction.commitAsync());
    }
    try {
      sync.run();
    } finally {
      standby.committed(List.of(), promoted, version);
    }
  }
}
