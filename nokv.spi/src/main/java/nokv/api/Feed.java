package nokv.api;

/**
 * A {@link ChangeStream} with a name, whose position the store keeps. After a crash of the reader or the store, it
 * continues where it was acknowledged:
 *
 * <pre>{@code
 * try (Feed feed = store.feed("search", ColumnFamily.DEFAULT, KeyRange.ALL)) {
 *   while (true) {
 *     ChangeBatch batch = feed.next();
 *     for (Change change : batch.changes()) {
 *       if (change.value() == null) index.delete(change.key());
 *       else index.put(change.key(), change.value(), change.expiryMillis());
 *     }
 *     index.deleteExpired(Timestamp.physicalMillis(batch.resolved()));   // an expiry is no change
 *     feed.acknowledge(batch);
 *   }
 * }
 * }</pre>
 *
 * <p>After a crash, the last batches can arrive a second time. To process each change exactly once, acknowledge in the
 * transaction that writes the results, or keep {@link ChangeBatch#position} beside them and {@link #seek} it.
 *
 * <p>The store keeps all versions since the acknowledged position, up to the limits {@code feed_history} and
 * {@code feed_history_size}. Beyond them the feed ends with {@link FeedEndedException}. Drop feeds that are no longer
 * read, with {@link KvStore#dropFeed}.
 *
 * <p>After the store has gone back to a checkpoint or to a copy of its directory, {@link #next} throws that exception
 * too, because changes that have arrived may be undone. A reader continues if it acknowledges in transactions, or seeks
 * a position that the store has.
 */
public interface Feed extends ChangeStream {
  /**
   * Stores that a batch and all before it were processed. A batch without changes is stored only now and then.
   *
   * @param batch a batch of this feed
   * @throws ClosedException if the feed was opened elsewhere, which ends this reader
   * @throws FeedEndedException if the feed has exceeded its limits
   */
  void acknowledge(ChangeBatch batch);

  /**
   * Adds the acknowledgement to a transaction of the same store. It takes effect with the commit. If the transaction
   * fails or is repeated, add the same batch again.
   *
   * @param batch a batch of this feed
   * @param transaction a transaction that is not committed yet
   * @throws ClosedException if the feed was opened elsewhere, which ends this reader
   * @throws FeedEndedException if the feed has exceeded its limits
   */
  void acknowledge(ChangeBatch batch, Transaction transaction);

  /**
   * Continues after another batch, such as the last one that an application has stored with its results. The position
   * must not be before the acknowledged one, because older versions may be gone.
   *
   * @param position {@link ChangeBatch#position} of a batch of this feed
   * @throws InvalidArgumentException if this is no position, or one of another range
   */
  void seek(byte[] position);
}
