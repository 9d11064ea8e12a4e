package nokv.protocol.resp.server;

import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.commands.storage.data.CommitListener;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.server.events.AbsentKeyWatches;
import nokv.protocol.resp.server.eviction.KeyEvictor;
import nokv.protocol.resp.server.execution.BlockedClients;
import nokv.protocol.resp.server.garbage.GarbageCollector;
import nokv.protocol.resp.server.statistics.ServerMetrics;

/**
 * What follows every commit that changes keys: that of a client's batch, an import, a followed Redis, an eviction or
 * the garbage collector. The events of its commands come last, see {@link ChangeSet#committed}. Not thread-safe.
 *
 * @param replicas belongs to one {@link ChangeSet}
 */
record AfterCommit(CommitListener replicas, ServerMetrics metrics, KeyEvictor evictor, GarbageCollector collector,
    BlockedClients blocked, AbsentKeyWatches watches) implements CommitListener {
  @Override
  public void onBegin(ChangeSet changes) {
    replicas.onBegin(changes);
  }

  @Override
  public void beforeCommit(ChangeSet changes, Keyspace keys) {
    replicas.beforeCommit(changes, keys);
  }

  @Override
  public void onCommitted(ChangeSet changes) {
    watches.onCommitted(changes);
    replicas.onCommitted(changes);
    metrics.keyWrites.inc(changes.writeCount());
    metrics.expiredFields.inc(changes.expiredFields());
    evictor.onCommitted(changes);
    collector.onCommitted(changes);
    if (blocked.count() == 0) return;
    if (changes.hasFlushed()) blocked.retryAll();
    else changes.forEachUnservedKey(blocked::retryOnce);
  }

  @Override
  public void onUnknownOutcome() {
    replicas.onUnknownOutcome();
    blocked.retryAll();
  }
}
