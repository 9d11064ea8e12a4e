package nokv.standby;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import nokv.api.ColumnFamily;
import nokv.api.FeedEndedException;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.standby.StandbyRecord.Position;
import nokv.runtime.standby.StandbyStore;

/**
 * The records of a source for one standby: the source's ID, and a feed. The feed is only a hold on old versions; the
 * standby has the position.
 */
record SourceFeed(KvStore store, StandbyRecord standby) {
  private static final byte[] SOURCE_ID = {1};

  private HistoryHold hold() {
    return new HistoryHold(standby.feed());
  }

  /**
   * Returns the position at which the first copy begins, in two calls. The first creates the feed and offers a position
   * that is not confirmed. The second confirms the offer, or makes a new one if the feed has ended in between.
   *
   * <p>A new feed holds the start of its transaction. If this process stalls before the commit, the safe point of a
   * cluster passes that version, and the cluster ends the feed. So the offer is the version of the commit, which the
   * safe point cannot pass while the feed exists. The feed moves there only in the second call, because another gateway
   * of the standby may have stored an earlier offer.
   *
   * @param random becomes the ID of a store that has none
   */
  Position begin(long random) {
    byte[] own = store.unwrap(StandbyStore.class).map(StandbyStore::unguarded).orElse(store)
        .get(ColumnFamily.STANDBY, StandbyRecord.key());
    if (StandbyRecord.unpromoted(own) instanceof StandbyRecord record) {
      throw new InvalidArgumentException("it is a standby itself; follow its source, " + record.source());
    }
    byte[] id = encode(random);
    byte[] existing = store.putIfAbsent(ColumnFamily.STANDBY, SOURCE_ID, id);
    long sourceId = decode(existing == null ? id : existing);
    try (var transaction = store.begin()) {
      long held = hold().read(transaction) instanceof HistoryHold.State feed ? feed.held() : 0;
      long offered = standby.position().version();
      if (held != 0 && held <= offered) {
        hold().keep(transaction, offered);
        return atFirstKey(sourceId, offered, transaction.commit());
      }
      hold().keep(transaction, held == 0 ? transaction.startTimestamp() : held);
      return atFirstKey(sourceId, transaction.commit(), 0);
    }
  }

  private static Position atFirstKey(long sourceId, long version, long confirmed) {
    return new Position(sourceId, version, confirmed, CopiedData.FAMILIES.getFirst().id(), new byte[0]);
  }

  private static byte[] encode(long id) {
    return ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN).putLong(id).array();
  }

  private static long decode(byte[] id) {
    return ByteBuffer.wrap(id).order(ByteOrder.LITTLE_ENDIAN).getLong();
  }

  private void checkSource() {
    byte[] id = store.get(ColumnFamily.STANDBY, SOURCE_ID);
    if (id != null && decode(id) == standby.position().sourceId()) return;
    throw new InvalidArgumentException("it is not the store of which this standby is a copy; name that one in "
        + "standby.source. If that store is lost, run nokv-launcher standby promote --as-is");
  }

  /** Checks that the standby is a copy of this store and can continue. Returns its feed. */
  HistoryHold.State check() {
    checkSource();
    return checkedFeed(store);
  }

  private HistoryHold.State checkedFeed(Reader reader) {
    HistoryHold.State feed = hold().read(reader);
    if (feed == null) throw ended("was dropped", 0);
    if (feed.oldest() != 0) {
      throw ended("has ended, because it exceeded feed_history or feed_history_size, or the source was restored from "
          + "a backup", feed.oldest());
    }
    if (feed.held() > standby.position().version()) throw ended("is ahead of this copy of its data", feed.held());
    if (feed.written() < standby.position().confirmed()) {
      throw ended("is older than this standby, so the source may have lost writes that the standby has", 0);
    }
    return feed;
  }

  FeedEndedException ended(String reason, long oldest) {
    return new FeedEndedException("feed " + standby.feed() + " " + reason
        + ". If the standby has data that the source has lost, run nokv-launcher standby promote --as-is; otherwise "
        + "begin anew with an empty directory, and drop the feed if the source still lists it", oldest);
  }

  /**
   * Writes the feed's record, and releases the versions up to the acknowledged one.
   *
   * @return the version of this write
   */
  long confirm(long acknowledged) {
    try (var transaction = store.begin()) {
      hold().keep(transaction, Math.max(checkedFeed(transaction).held(), acknowledged));
      return transaction.commit();
    }
  }

  void drop() {
    if (standby.position().version() != 0) checkSource();
    if (hold().read(store) instanceof HistoryHold.State feed && feed.held() > standby.position().version()) {
      throw new InvalidArgumentException("another copy of this standby has read the feed further");
    }
    store.dropFeed(standby.feed());
  }
}
