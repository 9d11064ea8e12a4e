package nokv.api;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.NoSuchElementException;

/**
 * The entries of a range, read in pages. No cursor stays open between pages, so a loop that is left early leaks
 * nothing.
 */
final class PagedEntries implements Iterator<Entry> {
  /** Size of the first page; each further one is twice as large, so that a short loop reads little. */
  private static final int FIRST_ENTRIES = 16;
  private static final int MAX_ENTRIES = 1024;
  private static final int MAX_BYTES = 1 << 20;

  private final Reader reader;
  private final ColumnFamily family;
  private final Direction direction;
  private final Deque<Entry> page = new ArrayDeque<>();
  private KeyRange rest;
  private int pageEntries = FIRST_ENTRIES;
  private boolean exhausted;

  PagedEntries(Reader reader, ColumnFamily family, KeyRange range, Direction direction) {
    this.reader = reader;
    this.family = family;
    this.rest = range;
    this.direction = direction;
  }

  @Override
  public boolean hasNext() {
    if (page.isEmpty() && !exhausted) readPage();
    return !page.isEmpty();
  }

  @Override
  public Entry next() {
    if (!hasNext()) throw new NoSuchElementException();
    return page.remove();
  }

  private void readPage() {
    long bytes = 0;
    try (Cursor cursor = NoKV.Internals.openCursor(pageEntries, () -> reader.scan(family, rest, direction))) {
      while (page.size() < pageEntries && bytes < MAX_BYTES) {
        if (!cursor.next()) {
          exhausted = true;
          return;
        }
        Entry entry = cursor.entry();
        bytes += entry.key().length + entry.value().length;
        page.add(entry);
      }
    }
    byte[] last = page.getLast().key();
    rest = direction == Direction.FORWARD ? rest.after(last) : rest.before(last);
    // The next page aims at three quarters of the limit, because a cluster would send entries beyond it in vain.
    long fitting = page.size() * (MAX_BYTES * 3L / 4) / Math.max(1, bytes);
    pageEntries = Math.clamp(fitting, 1, Math.min(MAX_ENTRIES, 2 * pageEntries));
  }
}
