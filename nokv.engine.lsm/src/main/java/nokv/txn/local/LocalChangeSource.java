package nokv.txn.local;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import nokv.api.Change;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Snapshot;
import nokv.runtime.feed.ChangeSource;
import nokv.spi.EngineBatch;
import nokv.spi.EngineCursor;
import nokv.spi.Kind;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** Reads changes from the engine. The version of a commit also identifies its transaction. */
record LocalChangeSource(LocalStore store) implements ChangeSource {
  private static final long PAGE_BYTES = 1 << 20;
  /** Memory of a change besides its key and value. */
  private static final long CHANGE_BYTES = 100;

  @Override
  public Snapshot snapshotAt(long version) {
    store.check();
    store.checkHistory(version);
    return new LocalSnapshot(store, store.snapshots.openLimitedAt(version));
  }

  @Override
  public CompletionStage<?> checkHistory(long version, boolean issued) {
    return Stages.on(Runnable::run, () -> {
      store.lost.check(version, issued);
      return true;
    });
  }

  @Override
  public CompletionStage<Long> lastGoingBack() {
    return CompletableFuture.completedFuture(store.lost.lastGoingBack());
  }

  /** Far less than a memtable lasts: changes that were flushed are slower to read. */
  @Override
  public Duration maxInterval() {
    return Duration.ofMillis(32);
  }

  /** The interval grows above 50,000 changes a second. */
  @Override
  public Duration intervalPerChange() {
    return Duration.ofNanos(20_000);
  }

  @Override
  public CompletionStage<Page> read(ColumnFamily family, KeyRange range, long after, Snapshot until, Detail detail) {
    return Stages.on(store.io, () -> {
      // A reader on a virtual thread and this task wake each other, which would keep the processor from commits.
      Thread.yield();
      store.check();
      if (after == 0) return readStored(family, range, until);
      Page page = changes(family, range, after, until.timestamp(), detail);
      // Checked last: until here, no version that the page needs was dropped.
      store.snapshots.checkRetained(after);
      return page;
    });
  }

  /** Reads a page of the versions above {@code after}. Blocks. The caller checks that none of them was dropped. */
  Page changes(ColumnFamily family, KeyRange range, long after, long until, Detail detail) {
    Page recent = readRecent(family, range, after, until, detail == Detail.PREVIOUS_VALUES);
    return recent != null && (recent.version() == until || detail != Detail.LAST_VERSION)
        ? recent
        : readChanges(family, range, after, until, detail);
  }

  private static Page readStored(ColumnFamily family, KeyRange range, Snapshot until) {
    var changes = new ArrayList<Change>();
    long bytes = 0;
    try (Cursor cursor = until.scan(family, range, Direction.FORWARD)) {
      while (cursor.next()) {
        byte[] key = cursor.key();
        if (bytes >= PAGE_BYTES) return new Page(changes, new KeyRange(range.start(), key), until.timestamp());
        byte[] value = cursor.value();
        changes.add(new Change(family, key, value, cursor.expiryMillis(), null, cursor.version(), cursor.version()));
        bytes += CHANGE_BYTES + key.length + value.length;
      }
    }
    return new Page(changes, range, until.timestamp());
  }

  /** Reads whole transactions from memory. Returns null if they are not all there, or if the first is too large. */
  private @Nullable Page readRecent(ColumnFamily family, KeyRange range, long after, long until, boolean previous) {
    var recent = new Recent(family, until, previous);
    if (!store.engine.visitRecent(after, family.id(), range, recent)) return null;
    if (!recent.full) return new Page(recent.changes, range, until);
    return recent.changes.isEmpty() ? null : new Page(recent.changes, range, recent.changes.getLast().version());
  }

  /** Collects versions in their order until a page is full. */
  private final class Recent implements Predicate<EngineBatch.Entry> {
    private final ColumnFamily family;
    private final long until;
    private final boolean previous;
    final List<Change> changes = new ArrayList<>();
    private long bytes;
    boolean full;

    Recent(ColumnFamily family, long until, boolean previous) {
      this.family = family;
      this.until = until;
      this.previous = previous;
    }

    @Override
    public boolean test(EngineBatch.Entry entry) {
      if (entry.version() > until) return false;
      if (bytes >= PAGE_BYTES && (entry.version() != changes.getLast().version() || bytes >= 2 * PAGE_BYTES)) {
        // A large transaction is read in the order of the keys, where it can be interrupted.
        changes.removeIf(change -> change.version() == entry.version());
        full = true;
        return false;
      }
      byte[] value = entry.kind() == Kind.PUT ? entry.value() : null;
      changes.add(change(family, entry.key(), value, entry.expiryMillis(), entry.version(), previous));
      bytes += bytes(changes.getLast());
      return true;
    }
  }

  private static long bytes(Change change) {
    byte[] value = change.value();
    byte[] previous = change.previous();
    return CHANGE_BYTES + change.key().length + (value == null ? 0 : value.length)
        + (previous == null ? 0 : previous.length);
  }

  private Change change(ColumnFamily family, byte[] key, byte @Nullable [] value, long expiryMillis, long version,
      boolean previous) {
    byte[] before = previous ? store.engine.get(family.id(), key, version - 1) : null;
    return new Change(family, key, value, expiryMillis, before, version, version);
  }

  private Page readChanges(ColumnFamily family, KeyRange range, long after, long until, Detail detail) {
    var changes = new ArrayList<Change>();
    long bytes = 0;
    try (EngineCursor cursor = store.engine.versionsAfter(after, family.id(), range, null)) {
      boolean found = cursor.next();
      while (found) {
        byte[] key = cursor.key();
        if (bytes >= PAGE_BYTES) return new Page(changes, new KeyRange(range.start(), key), until);
        var versions = new Versions(family, key, detail);
        do {
          if (cursor.version() > after && cursor.version() <= until) versions.addOlder(cursor);
          found = cursor.next();
        } while (found && Arrays.equals(cursor.key(), key));
        if (versions.oldestFirst.isEmpty()) continue;
        if (versions.incomplete) {
          // The key has so many versions that it gets pages of its own.
          if (!changes.isEmpty()) return new Page(changes, new KeyRange(range.start(), key), until);
          if (!Arrays.equals(range.start(), key)) return new Page(List.of(), new KeyRange(range.start(), key), until);
          return new Page(versions.inOrder(), new KeyRange(key, ReadSet.behind(key)), versions.newest());
        }
        changes.addAll(versions.inOrder());
        bytes += versions.bytes;
      }
    }
    if (changes.size() > 1) changes.sort((a, b) -> Long.compare(a.version(), b.version()));
    return new Page(changes, range, until);
  }

  /** The oldest unread versions of one key, which the cursor returns from new to old. */
  private final class Versions {
    private final ColumnFamily family;
    private final byte[] key;
    private final Detail detail;
    private final Deque<Change> oldestFirst = new ArrayDeque<>();
    private long bytes;
    private boolean incomplete;

    Versions(ColumnFamily family, byte[] key, Detail detail) {
      this.family = family;
      this.key = key;
      this.detail = detail;
    }

    void addOlder(EngineCursor cursor) {
      if (detail == Detail.LAST_VERSION && !oldestFirst.isEmpty()) return;
      byte[] value = cursor.kind() == Kind.PUT ? cursor.value() : null;
      Change change = change(family, key, value, cursor.expiryMillis(), cursor.version(),
          detail == Detail.PREVIOUS_VALUES);
      oldestFirst.addFirst(change);
      bytes += bytes(change);
      while (bytes > PAGE_BYTES && oldestFirst.size() > 1) {
        bytes -= bytes(oldestFirst.removeLast());
        incomplete = true;
      }
    }

    long newest() {
      return oldestFirst.getLast().version();
    }

    List<Change> inOrder() {
      return List.copyOf(oldestFirst);
    }
  }
}
