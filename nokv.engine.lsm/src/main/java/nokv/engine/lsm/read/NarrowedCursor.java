package nokv.engine.lsm.read;

import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NavigableSet;
import java.util.function.Function;
import nokv.api.KeyRange;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.IteratorEntry;
import nokv.engine.lsm.table.KeyRuns;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.EngineCursor;
import nokv.spi.Kind;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;

/*
 * How a scan skips other groups of keys
 *
 * Each memtable and each level names the ranges in which it has values of the groups. The cursor returns the entries
 * within these ranges and seeks from one to the next. It still merges all sources there, so deletes and versions count
 * as in any scan. The ranges come from the cursor's own super version: they cover every value that it can see.
 *
 * A memtable lists the keys of small groups only. For the others it is searched, a bounded number of entries at a time.
 */
final class NarrowedCursor implements EngineCursor {
  private static final int SEARCHED_ENTRIES = 1024;

  /** The ranges of one source. {@code finder} returns the first one that a key has not passed, or null. */
  private static final class Source {
    final Function<byte[], @Nullable KeyRange> finder;
    @Nullable
    KeyRange range;

    Source(Function<byte[], @Nullable KeyRange> finder) {
      this.finder = finder;
    }
  }

  private final AbstractCursor all;
  private final int groups;
  private final boolean forward;
  private final List<Source> sources = new ArrayList<>();
  /** The last key for which the sources were asked; null = they have to be opened. */
  private byte @Nullable [] asked;
  private boolean exhausted;

  NarrowedCursor(AbstractCursor all, int groups) {
    this.all = all;
    this.groups = groups;
    forward = !(all instanceof ReverseCursor);
  }

  @Override
  public boolean next() {
    while (!exhausted && all.next()) {
      byte[] key = all.key();
      if (asked == null || compare(key, asked) < 0) openSources(key);
      asked = key;
      byte[] nearest = null;
      for (int i = sources.size() - 1; i >= 0; i--) {
        Source source = sources.get(i);
        KeyRange range = source.range == null || hasPassed(key, source.range) ? source.finder.apply(key) : source.range;
        source.range = range;
        if (range == null) {
          sources.remove(i);
          continue;
        }
        byte[] begin = forward ? range.start() : range.end();
        if (begin == null || compare(key, begin) >= 0) return true;
        if (nearest == null || compare(begin, nearest) < 0) nearest = begin;
      }
      if (nearest == null) exhausted = true;
      else all.seek(nearest);
    }
    return false;
  }

  /** Compares in the direction of the scan. */
  private int compare(byte[] a, byte[] b) {
    return forward ? Arrays.compareUnsigned(a, b) : Arrays.compareUnsigned(b, a);
  }

  private boolean hasPassed(byte[] key, KeyRange range) {
    return !range.contains(key) && compare(key, range.start()) > 0;
  }

  private void openSources(byte[] key) {
    sources.clear();
    SuperVersion state = all.pin.superVersion;
    Span rest = forward
        ? new Span(new KeyBound(all.family, key), KeyBound.endOf(all.family, all.range.end()))
        : new Span(new KeyBound(all.family, all.range.start()),
            new KeyBound(all.family, Arrays.copyOf(key, key.length + 1)));
    addMemtable(state.active);
    state.sealed.forEach(this::addMemtable);
    for (int group = 0; group <= KeyGroups.COUNT; group++) {
      if ((groups & 1 << group) == 0) continue;
      for (TableFile table : state.levels.overlapping(0, rest)) addTables(List.of(table), group);
      for (int level = 1; level < LevelLayout.LEVELS; level++) addTables(state.levels.overlapping(level, rest), group);
    }
  }

  /** @param tables in ascending order; each is decoded when the scan needs its ranges */
  private void addTables(List<TableFile> tables, int group) {
    Iterator<TableFile> unread = (forward ? tables : tables.reversed()).iterator();
    sources.add(new Source(new Function<byte[], @Nullable KeyRange>() {
      private Iterator<KeyRange> ranges = Collections.emptyIterator();

      @Override
      public @Nullable KeyRange apply(byte[] key) {
        while (ranges.hasNext() || unread.hasNext()) {
          if (!ranges.hasNext()) ranges = ranges(unread.next(), group).iterator();
          else if (ranges.next() instanceof KeyRange range && !hasPassed(key, range)) return range;
        }
        return null;
      }
    }));
  }

  private List<KeyRange> ranges(TableFile table, int group) {
    KeyRuns runs = table.keyRuns();
    if (runs == null) {
      Span span = table.meta.span();
      // The keys of an item that expires may continue in the next table.
      return List.of(new KeyRange(span.start().family() < all.family ? AbstractCursor.NOTHING : span.start().key(),
          span.end().family() > all.family ? null : afterItem(span.end())));
    }
    List<KeyRange> ranges = runs.of(group).stream()
        .map(run -> new KeyRange(run.first(), KeyRange.prefixEnd(run.last()))).toList();
    return forward ? ranges : ranges.reversed();
  }

  private static byte @Nullable [] afterItem(KeyBound bound) {
    byte[] key = AbstractCursor.beforeKey(bound);
    int end = KeyRuns.prefixEnd(key, key.length);
    return end == 0 ? bound.key() : KeyRange.prefixEnd(Arrays.copyOf(bound.key(), end - 1));
  }

  private void addMemtable(FlushableMemtable memtable) {
    boolean searched = false;
    for (int group = 0; group <= KeyGroups.COUNT; group++) {
      if ((groups & 1 << group) == 0) continue;
      NavigableSet<byte[]> prefixes = memtable.writtenKeys().prefixes(group);
      if (prefixes == null) searched = true;
      else if (!prefixes.isEmpty()) sources.add(new Source(key -> find(prefixes, key)));
    }
    if (searched) sources.add(new Source(key -> search(memtable, key)));
  }

  private @Nullable KeyRange find(NavigableSet<byte[]> prefixes, byte[] key) {
    byte[] prefix = prefixes.floor(key);
    if (forward && (prefix == null || !KeyRange.prefix(prefix).contains(key))) prefix = prefixes.higher(key);
    return prefix == null ? null : KeyRange.prefix(prefix);
  }

  /** Returns the next item of the groups, or the one at which the search stops. */
  private @Nullable KeyRange search(FlushableMemtable memtable, byte[] key) {
    var header = new ValueHeader();
    try (InternalIterator entries = memtable.iterator()) {
      boolean valid = forward ? entries.seek(all.beforeKey(key)) : entries.seekForPrev(all.afterKey(key));
      for (int left = SEARCHED_ENTRIES; valid; valid = forward ? entries.next() : entries.prev()) {
        IteratorEntry entry = entries.entry();
        if (entry.family() != all.family) break;
        int end = KeyRuns.prefixEnd(entry.key(), entry.keyLength());
        if (end > 0 && (--left == 0 || (groups & 1 << entry.key()[end - 1]) != 0
            || (groups & KeyGroups.EXPIRING) != 0 && entry.header(header).expiryMillis() != 0)) {
          return KeyRange.prefix(Arrays.copyOf(entry.userKey(), end - 1));
        }
      }
    }
    return null;
  }

  @Override
  public void seek(byte[] key) {
    exhausted = false;
    all.seek(key);
  }

  @Override
  public byte[] key() {
    return all.key();
  }

  @Override
  public byte[] value() {
    return all.value();
  }

  @Override
  public MemorySegment valueView() {
    return all.valueView();
  }

  @Override
  public long version() {
    return all.version();
  }

  @Override
  public Kind kind() {
    return all.kind();
  }

  @Override
  public long startTimestamp() {
    return all.startTimestamp();
  }

  @Override
  public long expiryMillis() {
    return all.expiryMillis();
  }

  @Override
  public void close() {
    all.close();
  }
}
