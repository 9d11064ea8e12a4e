package nokv.raftstore.txn.client;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletionStage;
import nokv.api.ClosedException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.runtime.fetch.FetchWaits;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.Limits;
import nokv.spi.txn.ReadSet;
import org.jspecify.annotations.Nullable;

/**
 * Cursor that reads a range in pages and fetches the next page while the current one is read. A separated value costs
 * the store a disk read, so pages come without values once the caller has passed many entries without asking for one.
 * If the number of entries is expected, it asks for just these, and fetches nothing in advance.
 */
final class PagedCursor implements Cursor, KeyGroups.Narrowable {
  private static final int FIRST_PAGE_ENTRIES = 32;
  private static final int LARGEST_PAGE_ENTRIES = 1024;

  private final AbstractAsyncReader reader;
  private final RangeScan scan;
  private final KeyRange range;
  private final Direction direction;
  private final Runnable onClose;
  /** 0 = unknown. */
  private final int expected;
  private int pageEntries = FIRST_PAGE_ENTRIES;
  /** The rest of the range, if its next page is not requested yet. */
  private @Nullable KeyRange unrequested;
  private @Nullable CompletionStage<ClusterReader.Page<Entry>> nextPage;
  private List<Entry> page = List.of();
  private int position = -1;
  /** True after a seek within the page, until the next move. */
  private boolean sought;
  private boolean closed;
  private long moves;
  private long received;
  private boolean needsValues;
  private boolean pageLacksValues;
  private boolean nextPageLacksValues;

  PagedCursor(AbstractAsyncReader reader, int family, KeyRange range, Direction direction, long version,
      int expected, Runnable onClose) {
    this.expected = expected;
    this.reader = reader;
    scan = new RangeScan(reader.clusterReader, family, range, direction, version);
    this.range = range;
    this.direction = direction;
    this.onClose = onClose;
    nextPage = fetchPage(range);
  }

  private CompletionStage<ClusterReader.Page<Entry>> fetchPage(KeyRange rest) {
    unrequested = null;
    if (expected != 0) return scan.page(rest, received < expected ? expected - (int) received : expected, false);
    nextPageLacksValues = !needsValues && moves >= FIRST_PAGE_ENTRIES;
    var requested = scan.page(rest, pageEntries, nextPageLacksValues);
    pageEntries = Math.min(LARGEST_PAGE_ENTRIES, pageEntries * 2);
    return requested;
  }

  @Override
  public boolean next() {
    check();
    sought = false;
    position++;
    moves++;
    while (position >= page.size()) {
      if (unrequested instanceof KeyRange unread) nextPage = fetchPage(unread);
      var awaited = nextPage;
      if (awaited == null) {
        position = page.size();
        return false;
      }
      ClusterReader.Page<Entry> taken = FetchWaits.await(awaited);
      page = taken.entries();
      received += page.size();
      pageLacksValues = nextPageLacksValues;
      position = 0;
      KeyRange rest = taken.rest();
      unrequested = expected == 0 ? null : rest;
      nextPage = rest == null || expected != 0 ? null : fetchPage(rest);
    }
    return true;
  }

  @Override
  public void seek(byte[] key) {
    check();
    Limits.checkKey(key);
    if (!seekInPage(key)) restartAt(key);
  }

  private void restartAt(byte[] key) {
    page = List.of();
    position = -1;
    pageEntries = FIRST_PAGE_ENTRIES;
    unrequested = null;
    KeyRange rest = rangeFrom(key);
    nextPage = rest == null ? null : fetchPage(rest);
  }

  /** Returns false if the key is not between the current entry and the last one of the page. */
  private boolean seekInPage(byte[] key) {
    if (position < 0 || position >= page.size() || !isBefore(page.get(position), key)
        || isBefore(page.getLast(), key)) {
      return false;
    }
    while (isBefore(page.get(position + 1), key)) position++;
    sought = true;
    return true;
  }

  private boolean isBefore(Entry entry, byte[] key) {
    int order = Arrays.compareUnsigned(entry.key(), key);
    return direction == Direction.FORWARD ? order < 0 : order > 0;
  }

  @Override
  public void narrow(int groups) {
    scan.groups = groups;
  }

  private @Nullable KeyRange rangeFrom(byte[] key) {
    if (direction == Direction.FORWARD) {
      if (Arrays.compareUnsigned(key, range.start()) <= 0) return range;
      return ClusterReader.isAtOrAbove(key, range.end()) ? null : new KeyRange(key.clone(), range.end());
    }
    if (ClusterReader.isAtOrAbove(key, range.end())) return range;
    return Arrays.compareUnsigned(key, range.start()) < 0 ? null : new KeyRange(range.start(), ReadSet.behind(key));
  }

  private Entry current() {
    check();
    if (sought || position < 0 || position >= page.size())
      throw new IllegalStateException("the cursor has no current entry: next() has not returned true");
    return page.get(position);
  }

  private byte[] currentValue() {
    needsValues = true;
    if (pageLacksValues) {
      byte[] key = current().key();
      // The version is the same, so the entry is found again, unless the groups were narrowed since.
      int groups = scan.groups;
      scan.groups = 0;
      restartAt(key);
      next();
      scan.groups = groups;
    }
    return current().value();
  }

  @Override
  public byte[] key() {
    return current().key().clone();
  }

  @Override
  public byte[] value() {
    return currentValue().clone();
  }

  @Override
  public MemorySegment valueView() {
    return MemorySegment.ofArray(currentValue()).asReadOnly();
  }

  @Override
  public long version() {
    return current().version();
  }

  @Override
  public long expiryMillis() {
    return current().expiryMillis();
  }

  private void check() {
    if (closed) throw new ClosedException("the cursor was closed");
    reader.check();
  }

  @Override
  public void close() {
    if (closed) return;
    closed = true;
    onClose.run();
    page = List.of();
    nextPage = null;
  }
}
