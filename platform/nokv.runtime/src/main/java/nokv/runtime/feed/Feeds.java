package nokv.runtime.feed;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.Feed;
import nokv.api.FeedEndedException;
import nokv.api.FeedStatus;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.runtime.text.Keys;
import nokv.spi.Environment;
import nokv.spi.txn.Limits;
import org.jspecify.annotations.Nullable;

/**
 * The change streams and feeds of a store, for the methods of {@link KvStore} with the same names. Thread-safe.
 *
 * @param store the store, which also has the records of the feeds
 * @param source reads the changes
 * @param environment measures time and waits
 */
public record Feeds(KvStore store, ChangeSource source, Environment environment) {
  /**
   * Opens a stream without a name.
   *
   * @see KvStore#changes
   */
  public ChangeStream changes(ColumnFamily family, KeyRange range, long after, ChangeOption... options) {
    checkRange(family, range);
    Set<ChangeOption> chosen = setOf(options);
    if (after < 0) throw new InvalidArgumentException("version " + after + "; it is 0 or above");
    Snapshot held = chosen.contains(ChangeOption.ONLY_NEW)
        ? store.snapshot()
        : after == 0 ? null : source.snapshotAt(after);
    return new ChangeReader(this, family, range, chosen, held == null ? null : Position.at(range, held.timestamp()),
        held);
  }

  /**
   * Opens a feed, or creates it.
   *
   * @see KvStore#feed
   */
  public Feed open(String name, ColumnFamily family, KeyRange range, ChangeOption... options) {
    checkRange(family, range);
    byte[] key = FeedRecord.key(name);
    Set<ChangeOption> chosen = setOf(options);
    FeedRecord record = store.compute(transaction -> {
      FeedRecord stored = find(transaction, key);
      if (stored == null) {
        long begin = transaction.startTimestamp();
        stored = new FeedRecord(family.id(), range, 0, 0, chosen.contains(ChangeOption.ONLY_NEW)
            ? Position.at(range, begin)
            : Position.before(range, begin));
      } else if (stored.family() != family.id() || !stored.range().equals(range)) {
        throw new InvalidArgumentException("feed \"" + name + "\" " + describe(stored)
            + "; use another name, or drop it first");
      }
      if (stored.oldest() != 0) throw endedException(name, stored);
      FeedRecord opened = stored.opened();
      transaction.put(ColumnFamily.FEED, key, opened.encode());
      return opened;
    });
    return new FeedReader(this, name, record, family, chosen);
  }

  private static Set<ChangeOption> setOf(ChangeOption... options) {
    Set<ChangeOption> set = EnumSet.noneOf(ChangeOption.class);
    set.addAll(List.of(options));
    return set;
  }

  private static void checkRange(ColumnFamily family, KeyRange range) {
    Limits.checkFamily(family.id());
    Limits.checkRange(range);
    if (range.isEmpty()) throw new InvalidArgumentException("the range contains no key, so it has no changes");
  }

  private String describe(FeedRecord feed) {
    if (feed.family() != ColumnFamily.MAPS.id()) {
      return "has column family " + feed.family() + " and keys " + describe(feed.range());
    }
    return store.maps().stream().filter(map -> map.range().contains(feed.range().start())).findFirst()
        .map(map -> "follows map \"" + map.name() + "\"").orElse("follows other maps");
  }

  private static String describe(KeyRange range) {
    byte[] end = range.end();
    String first = range.start().length == 0 ? "the beginning" : Keys.format(range.start());
    return "from " + first + " to " + (end == null ? "the end" : Keys.format(end));
  }

  /** Returns the record of a feed, or null. */
  static @Nullable FeedRecord find(Reader reader, byte[] key) {
    byte[] stored = reader.get(ColumnFamily.FEED, key);
    return stored == null ? null : FeedRecord.decode(stored);
  }

  static FeedEndedException endedException(String name, FeedRecord record) {
    return new FeedEndedException("feed \"" + name + "\" has ended: changes up to version " + record.oldest()
        + " may be lost, because it was not read within the limits feed_history and feed_history_size, "
        + "or because the store was restored from a backup. Drop the feed and begin anew", record.oldest());
  }

  /**
   * Lists all feeds.
   *
   * @return the feeds by name
   */
  public List<FeedStatus> list() {
    var feeds = new ArrayList<FeedStatus>();
    for (Entry entry : store.entries(ColumnFamily.FEED, KeyRange.ALL)) {
      feeds.add(FeedRecord.decode(entry.value()).status(FeedRecord.name(entry.key())));
    }
    return feeds;
  }

  /**
   * Deletes a feed.
   *
   * @param name its name
   * @return false if there is none
   */
  public boolean drop(String name) {
    byte[] key = FeedRecord.key(name);
    return store.compute(transaction -> {
      if (transaction.get(ColumnFamily.FEED, key) == null) return false;
      transaction.delete(ColumnFamily.FEED, key);
      return true;
    });
  }

  /**
   * Ends a feed that has exceeded its limits, so that the versions it holds can be dropped.
   *
   * @param name its name
   * @param oldest the oldest version that will be left
   */
  public void end(String name, long oldest) {
    byte[] key = FeedRecord.key(name);
    store.transact(transaction -> end(transaction, key, transaction.get(ColumnFamily.FEED, key), oldest));
  }

  /** Returns false if the feed does not hold older versions. */
  private static boolean end(Transaction transaction, byte[] key, byte @Nullable [] value, long oldest) {
    FeedRecord stored = value == null ? null : FeedRecord.decode(value);
    if (stored == null || stored.held() == 0 || stored.held() >= oldest) return false;
    transaction.put(ColumnFamily.FEED, key, stored.ended(oldest).encode());
    return true;
  }

  /**
   * Like {@link #end}, without blocking, and without a second attempt after a conflict.
   *
   * @param name its name
   * @param oldest the oldest version that will be left
   * @return completes with false if the feed does not hold older versions; fails with
   *     {@link nokv.api.ConflictException} if it was acknowledged at the same time
   */
  public CompletionStage<Boolean> endAsync(String name, long oldest) {
    byte[] key = FeedRecord.key(name);
    return store.beginAsync(TransactionOptions.READ_WRITE)
        .thenCompose(transaction -> transaction.getAsync(ColumnFamily.FEED, key).thenCompose(value -> {
          boolean ended = end(transaction, key, value, oldest);
          return transaction.commitAsync().thenApply(version -> ended);
        }).whenComplete((ended, error) -> transaction.close()));
  }

  /**
   * Lists what the feeds hold, without blocking.
   *
   * @return for each feed, the version above which all must be kept; 0 = it has ended
   */
  public CompletionStage<Map<String, Long>> heldAsync() {
    return store.scanAsync(ColumnFamily.FEED, KeyRange.ALL, Direction.FORWARD, Integer.MAX_VALUE).thenApply(entries -> {
      var held = new HashMap<String, Long>();
      for (Entry entry : entries) {
        try {
          held.put(FeedRecord.name(entry.key()), FeedRecord.decode(entry.value()).held());
        } catch (CorruptException e) {
          // Of an application that used this column family before it was reserved.
        }
      }
      return held;
    });
  }
}
