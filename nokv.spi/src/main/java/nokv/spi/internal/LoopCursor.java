package nokv.spi.internal;

import java.util.ArrayDeque;
import java.util.Arrays;
import nokv.api.ClosedException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.spi.txn.ReadSet;
import org.jspecify.annotations.Nullable;

/**
 * A cursor that need not be closed: it copies a range page by page, and pins no file or memory between two pages. After
 * a failure, the next move continues where it was. Not thread-safe.
 */
public final class LoopCursor implements Cursor {
  /** Size of the first page; each further one is twice as large, so that a short loop reads little. */
  private static final int FIRST_ENTRIES = 16;
  private static final int MAX_ENTRIES = 1024;
  private static final int MAX_BYTES = 1 << 20;

  /** Opens the cursors of the pages, all at one version. */
  @FunctionalInterface
  public interface Pages {
    /** Opens a cursor, of which no more than {@code entries} are read. */
    Cursor open(KeyRange rest, int entries);
  }

  private final KeyRange range;
  private final Direction direction;
  private final Pages pages;
  private final Runnable check;
  private final ArrayDeque<Entry> page = new ArrayDeque<>();
  /** What follows the page; null = nothing. */
  private @Nullable KeyRange rest;
  private int pageEntries = FIRST_ENTRIES;
  private @Nullable Entry current;
  private Runnable keepVersion = () -> {};
  private boolean closed;

  /** @param check throws if the reader has ended */
  public LoopCursor(KeyRange range, Direction direction, Pages pages, Runnable check) {
    byte[] end = range.end();
    this.range = new KeyRange(range.start().clone(), end == null ? null : end.clone());
    this.direction = direction;
    this.pages = pages;
    this.check = check;
    rest = this.range;
  }

  /**
   * Reads the first page, while the caller pins the version.
   *
   * @param keep keeps the version for a while; runs now and at each move, as long as further pages follow
   */
  public LoopCursor beginUnpinned(Runnable keep) {
    readPage(range);
    keepVersion = keep;
    if (rest != null) keep.run();
    return this;
  }

  @Override
  public boolean next() {
    checkOpen();
    current = null;
    if (rest instanceof KeyRange unread) {
      keepVersion.run();
      if (page.isEmpty()) readPage(unread);
    }
    current = page.poll();
    return current != null;
  }

  private void readPage(KeyRange unread) {
    long bytes = 0;
    try (Cursor cursor = pages.open(unread, pageEntries)) {
      while (page.size() < pageEntries && bytes < MAX_BYTES) {
        if (!cursor.next()) {
          rest = null;
          return;
        }
        Entry entry = cursor.entry();
        bytes += entry.key().length + entry.value().length;
        page.add(entry);
      }
    } catch (RuntimeException e) {
      page.clear();
      rest = unread;
      throw e;
    }
    rest = behind(unread, direction, page.getLast().key().clone());
    // The next page aims at three quarters of the limit, because a cluster would send entries beyond it in vain.
    long fitting = page.size() * (MAX_BYTES * 3L / 4) / Math.max(1, bytes);
    pageEntries = Math.clamp(fitting, 1, Math.min(MAX_ENTRIES, 2 * pageEntries));
  }

  /** Returns the part of a range that a scan reads after a key. */
  private static KeyRange behind(KeyRange range, Direction direction, byte[] key) {
    return direction == Direction.FORWARD ? range.after(key) : range.before(key);
  }

  @Override
  public void seek(byte[] key) {
    checkOpen();
    current = null;
    page.clear();
    if (direction == Direction.REVERSE) rest = range.before(ReadSet.behind(key));
    else if (range.contains(key)) rest = new KeyRange(key.clone(), range.end());
    else rest = Arrays.compareUnsigned(key, range.start()) < 0 ? range : null;
  }

  @Override
  public byte[] key() {
    return entry().key().clone();
  }

  @Override
  public byte[] value() {
    return entry().value().clone();
  }

  @Override
  public long version() {
    return entry().version();
  }

  @Override
  public long expiryMillis() {
    return entry().expiryMillis();
  }

  /** Returns the same arrays until the next move, since a loop asks once. */
  @Override
  public Entry entry() {
    if (current == null) throw new IllegalStateException("the cursor is at no entry: the last next() was not true");
    return current;
  }

  private void checkOpen() {
    if (closed) throw new ClosedException("the cursor was closed");
    check.run();
  }

  @Override
  public void close() {
    closed = true;
    page.clear();
  }
}
