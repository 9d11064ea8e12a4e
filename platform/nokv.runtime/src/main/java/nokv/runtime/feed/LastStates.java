package nokv.runtime.feed;

import java.util.Arrays;
import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import nokv.api.Change;
import nokv.api.KeyRange;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.WriteBatch;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;

/** The last state of each changed key, in the order of the keys, for {@link Snapshot#changesSince}. Not thread-safe. */
public final class LastStates implements Iterator<WriteBatch.Write> {
  private final long timestamp;
  private final BiFunction<KeyRange, ChangeSource.Detail, ChangeSource.Page> pages;
  private final TreeMap<byte[], Change> page = new TreeMap<>(Arrays::compareUnsigned);
  /** The unread part of the range; null = there is none. */
  private @Nullable KeyRange rest;
  private ChangeSource.Detail detail = ChangeSource.Detail.LAST_VERSION;

  /**
   * Creates an iterator that has read nothing yet.
   *
   * @param range the keys
   * @param timestamp that of the later snapshot; an entry that has expired by then is a delete
   * @param pages reads the first page of a range with {@link ChangeSource.Detail#LAST_VERSION}; may block
   */
  public LastStates(KeyRange range, long timestamp, Function<KeyRange, ChangeSource.Page> pages) {
    this(range, timestamp, (rest, _) -> pages.apply(rest));
  }

  /** Like the other constructor, for a source that gains from {@link #skipDeletedTails}. Preview. */
  public LastStates(KeyRange range, long timestamp,
      BiFunction<KeyRange, ChangeSource.Detail, ChangeSource.Page> pages) {
    this.rest = range;
    this.timestamp = timestamp;
    this.pages = pages;
  }

  @Override
  public boolean hasNext() {
    while (page.isEmpty() && rest instanceof KeyRange unread && !unread.isEmpty()) {
      ChangeSource.Page read = pages.apply(unread, detail);
      for (Change change : read.changes()) page.put(change.key(), change);
      byte[] end = read.range().end();
      rest = end == null ? null : new KeyRange(end, unread.end());
    }
    return !page.isEmpty();
  }

  /**
   * Lets the source leave out the keys of each range delete that {@link KeyGroups#isWithinTail}. Such a delete removes
   * any number of elements that no longer count. Preview.
   */
  public void skipDeletedTails() {
    detail = ChangeSource.Detail.LAST_VERSION_WITHOUT_DELETED_TAILS;
  }

  /** Leaves out the keys below one. It keeps the rest of its page, and reads no further page below the key. Preview. */
  public void skipTo(byte[] key) {
    page.headMap(key).clear();
    if (rest != null && Arrays.compareUnsigned(rest.start(), key) < 0) {
      rest = rest.contains(key) ? new KeyRange(key, rest.end()) : null;
    }
  }

  @Override
  public WriteBatch.Write next() {
    if (!hasNext()) throw new NoSuchElementException();
    Change last = page.pollFirstEntry().getValue();
    byte[] value = last.value();
    return value == null || Timestamp.expired(last.expiryMillis(), timestamp)
        ? new WriteBatch.Delete(last.family(), last.key())
        : new WriteBatch.Put(last.family(), last.key(), value, last.expiryMillis());
  }
}
