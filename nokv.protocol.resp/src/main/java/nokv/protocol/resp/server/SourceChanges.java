package nokv.protocol.resp.server;

import java.util.ArrayList;
import java.util.List;
import nokv.api.ColumnFamily;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.PrimaryExpiry;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.runtime.standby.StandbyRecord.Phase;
import nokv.runtime.standby.StandbyStore;

/**
 * Keeps the server of a standby in step with the changes of its source, which are like those of another gateway. In a
 * cluster, the gateway that applies them reports them to the others.
 *
 * @param takeOver starts the parts that write to the store, after the promotion
 */
record SourceChanges(RemoteChanges remote, Runnable takeOver) implements StandbyStore.Listener {
  @Override
  public void onApplied(List<WriteBatch.Write> writes) {
    if (remote.server().context().settings().isLoadingItself()) return; // the users are read when the data are whole
    // Not in the background: a user's new rights must apply before later data can be read.
    if (writes.stream().anyMatch(write -> write.family().id() == ColumnFamily.REDIS_SYSTEM.id())) {
      remote.server().replication().onSourceChanged();
      remote.acl().reloadFromSource();
      remote.server().links().reportUsers();
    }
    var changes = new ArrayList<ChangeSet.Change>();
    for (WriteBatch.Write write : writes) {
      if (write.family().id() != ColumnFamily.REDIS.id()) continue;
      if (write instanceof WriteBatch.Put put && isMetadata(put.key())) {
        changes.add(change(put.key(), PrimaryExpiry.of(put.expiryMillis()),
            PrimaryExpiry.of(Metadata.nextFieldExpiryMillis(put.value()))));
      } else if (write instanceof WriteBatch.Delete delete && isMetadata(delete.key())) {
        changes.add(change(delete.key(), 0, 0));
      }
    }
    if (changes.isEmpty()) return;
    long now = remote.server().writingKeyspaces().get().view.now();
    remote.onChanged(changes, now);
    remote.server().links().reportChanges(changes, now);
  }

  private static boolean isMetadata(byte[] encoded) {
    return RedisKey.kind(encoded, RedisKey.terminator(encoded)) == RedisKey.KIND_METADATA;
  }

  private static ChangeSet.Change change(byte[] encoded, long expiryMillis, long fieldExpiryMillis) {
    int terminator = RedisKey.terminator(encoded);
    return new ChangeSet.Change(RedisKey.db(encoded, terminator), RedisKey.userKey(encoded, terminator), expiryMillis,
        fieldExpiryMillis);
  }

  @Override
  public void onPhase(Phase phase) {
    var settings = remote.server().context().settings();
    if (phase == Phase.COPYING || phase == Phase.APPLYING) {
      settings.setLoading(true);
      return;
    }
    remote.acl().reloadFromSource();
    remote.server().replication().onSourceChanged();
    remote.server().keyCounts().forget();
    remote.server().context().counter().forget(-1);
    settings.setLoading(false);
    if (phase == Phase.PROMOTED) {
      takeOver.run();
      settings.setStandby(null);
    }
    onMissed();
    remote.server().expiries().scanStore();
  }

  @Override
  public void onMissed() {
    remote.onInterrupted();
    remote.server().links().reportMissed();
  }
}
