package nokv.standby;

import java.nio.charset.StandardCharsets;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.runtime.feed.FeedRecord;
import nokv.runtime.version.PreviousRelease;
import org.jspecify.annotations.Nullable;

/**
 * A named, durable hold on the old versions of all column families, for a reader that stores its position itself. The
 * store treats it as a feed: {@link KvStore#feeds} lists it, {@link KvStore#dropFeed} releases it, and it ends at the
 * limits of feeds. It must not be opened as one.
 *
 * @param name among the names of the feeds
 */
record HistoryHold(String name) {
  /**
   * A stored hold.
   *
   * @param held every version above this one is kept; 0 = the hold has ended
   * @param oldest not 0 = the hold has ended, and changes up to this version may have been dropped
   * @param written the version of the commit that wrote the hold last
   */
  record State(long held, long oldest, long written) {}

  /** Returns the stored hold, or null if there is none. */
  @Nullable
  State read(Reader reader) {
    Entry entry = reader.getEntry(ColumnFamily.FEED, key());
    if (entry == null) return null;
    FeedRecord record = FeedRecord.decode(entry.value());
    return new State(record.held(), record.oldest(), entry.version());
  }

  /**
   * Keeps every version above a given one from the commit on, and releases the others.
   *
   * @param version the start of the transaction, or at least what {@link #read} returns in it as held
   */
  void keep(Transaction transaction, long version) {
    var hold = FeedRecord.keeping(ColumnFamily.DEFAULT, KeyRange.ALL, version);
    transaction.put(ColumnFamily.FEED, key(),
        new FeedRecord(hold.family(), hold.range(), PreviousRelease.NEWEST_FORMAT_LEVEL, 0, hold.position()).encode());
  }

  private byte[] key() {
    return name.getBytes(StandardCharsets.UTF_8);
  }
}
