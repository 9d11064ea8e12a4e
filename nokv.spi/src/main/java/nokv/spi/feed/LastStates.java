package nokv.spi.feed;

import java.util.Arrays;
import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.TreeMap;
import java.util.function.Function;
import nokv.api.Change;
import nokv.api.KeyRange;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.WriteBatch;
import org.jspecify.annotations.Nullable;

/** The last state of each changed key, in the order of the keys, for {@link Snapshot#changesSince}. Not thread-safe. */
public final class LastStates implements Iterator<WriteBatch.Write> {
  private final long timestamp;
  private final Function<KeyRange, ChangeSource.Page> pages;
  private final TreeMap<byte[], Change> page = new TreeMap<>(Arrays::compareUnsigned);
  /** The unread part of the range; null = there is none. */
  private @Nullable KeyRange rest;

  /**
   * Creates an iterator that has read nothing yet.
   *
   * @param range the keys
   * @param timestamp that of the later snapshot; an entry that has expired by then is a delete
   * @param pages reads the first page of a range with {@link ChangeSource.Detail#LAST_VERSION}; may block
   */
  public LastStates(KeyRange range, long timestamp, Function<KeyRange, ChangeSource.Page> pages) {
    this.rest = range;
    this.timestamp = timestamp;
    this.pages = pages;
  }

  @Override
  public boolean hasNext() {
    while (page.isEmpty() && rest instanceof KeyRange unread && !unread.isEmpty()) {
      ChangeSource.Page read = pages.apply(unread);
      for (Change change : read.changes()) page.put(change.key(), change);
      byte[] end = read.range().end();
      rest = end == null ? null : new KeyRange(end, unread.end());
    }
    return !page.isEmpty();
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
