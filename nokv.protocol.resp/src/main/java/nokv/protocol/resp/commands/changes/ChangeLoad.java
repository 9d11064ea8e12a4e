package nokv.protocol.resp.commands.changes;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.PriorityQueue;
import nokv.api.ChangeBatch;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.protocol.resp.commands.data.ChangeIds;
import nokv.protocol.resp.commands.data.ChangesName;
import nokv.protocol.resp.commands.data.RedisStream.StreamEntry;
import nokv.protocol.resp.commands.data.StreamId;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Reads the entries after an ID from the store. A long backlog arrives in the order of the keys, so all of it is read
 * and the oldest changes are kept. The next load continues behind them.
 */
final class ChangeLoad {
  private static final long MAX_BYTES = 8 << 20;

  private final StreamId after;
  private final PriorityQueue<KeyChange> oldest = new PriorityQueue<>(KeyChange.ORDER.reversed());
  private long bytes;
  /** Number of changes that are left out because they belong to the transaction of {@link #after}, but not after it. */
  private long skipped;
  /** The oldest change without room. No later one is kept, even if it is small enough: that would leave a gap. */
  private @Nullable KeyChange firstDropped;

  /**
   * The oldest entries after an ID.
   *
   * @param upTo there are no others up to this version
   */
  record Loaded(List<StreamEntry> entries, long upTo) {}

  private ChangeLoad(StreamId after) {
    this.after = after;
  }

  /**
   * Reads entries. Blocks.
   *
   * @param known there are none up to this version
   * @param present reads at least up to this version, unless there are too many
   * @throws nokv.api.SnapshotTooOldException if the store may have dropped some
   */
  static Loaded read(KvStore store, ChangesName name, StreamId after, long known, long present) {
    var load = new ChangeLoad(after);
    try (ChangeStream stream = store.changes(ColumnFamily.REDIS, name.range(), known)) {
      ChangeBatch batch;
      do {
        batch = Stages.await(stream.nextAsync(Duration.ZERO));
        load.add(KeyChange.of(store, batch.changes(), change -> change.matches(name)));
      } while (batch.resolved() == 0 || batch.resolved() < present && load.bytes < MAX_BYTES / 2);
      return load.result(batch.resolved());
    }
  }

  /** @param changes in the order of their IDs; those of one transaction also arrive in this order */
  private void add(List<KeyChange> changes) {
    for (KeyChange change : changes) {
      if (change.version() == ChangeIds.version(after) && skipped < ChangeIds.place(after)) {
        skipped++;
        continue;
      }
      if (firstDropped != null && KeyChange.ORDER.compare(change, firstDropped) > 0) continue;
      oldest.add(change);
      bytes += change.bytes();
      while (bytes > MAX_BYTES && oldest.size() > 1) {
        firstDropped = oldest.remove();
        bytes -= firstDropped.bytes();
      }
    }
  }

  private Loaded result(long resolved) {
    List<KeyChange> changes = new ArrayList<>(oldest);
    changes.sort(KeyChange.ORDER);
    var entries = new ArrayList<StreamEntry>(changes.size());
    long version = ChangeIds.version(after);
    long place = skipped;
    for (KeyChange change : changes) {
      place = change.version() == version ? place + 1 : 1;
      version = change.version();
      entries.add(change.entry(ChangeIds.of(version, place)));
    }
    return new Loaded(entries, firstDropped != null ? version - 1 : resolved);
  }
}
