package nokv.raftstore.txn.client;

import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;

/*
 * Why single reads become short scans
 *
 * A reader that learns its keys one by one pays a round trip for each, like the script of a job queue that asks for
 * job:17, job:17:lock and job:18. Such keys are neighbours. So a key that shares most of its bytes with one of the last
 * ones is read together with the next entries that have the shared bytes, and later reads look into these windows.
 * All are read at one version, so they answer as the store would, also for keys that do not exist.
 *
 * Each window costs a credit and each read that it answers earns one, so a reader of scattered keys wastes two windows.
 *
 * A reader that still misses often, like a script that deletes a backlog from its end, gets wide windows on both sides
 * of a key. It goes on with these while they answer enough reads, and otherwise tries them again after as many misses.
 */

/** Reads single keys at one version, and their neighbours if that pays. Thread-safe; never blocks the caller. */
final class ReadAhead {
  /** Shorter transactions gain too little. */
  private static final int PLAIN_READS = 2;
  private static final int REMEMBERED = 8;
  private static final int FIRST_CREDITS = 2;
  private static final int WINDOW_ENTRIES = 48;
  private static final int WINDOW_BYTES = 16 << 10;
  private static final int MISSES_BEFORE_WIDE = 64;
  /** A wide window is so many times larger, and pays from as many reads on. */
  private static final int WIDE = 8;

  /** All entries of a range. */
  private record Window(int family, KeyRange keys, List<Entry> entries) {
    boolean contains(FamilyKey key) {
      return family == key.family() && keys.contains(key.key());
    }

    @Nullable
    Entry find(byte[] key) {
      int at = Collections.binarySearch(entries, new Entry(key, key, 0, 0),
          Comparator.comparing(Entry::key, Arrays::compareUnsigned));
      return at < 0 ? null : PrefetchedReads.copy(entries.get(at));
    }
  }

  private final ClusterReader reader;
  private final long version;
  /** The last keys that no window had, and the last windows. */
  private final ArrayDeque<FamilyKey> misses = new ArrayDeque<>();
  private final ArrayDeque<Window> windows = new ArrayDeque<>();
  private int credits = FIRST_CREDITS;
  private int narrowMisses;
  /** Reads that windows have answered since the last miss, if that has read wide ones; otherwise -1. */
  private int wideHits = -1;

  ReadAhead(ClusterReader reader, long version) {
    this.reader = reader;
    this.version = version;
  }

  CompletionStage<@Nullable Entry> get(FamilyKey key) {
    if (windowWith(key) instanceof Window known) return CompletableFuture.completedFuture(known.find(key.key()));
    if (readsWide(key)) return readAround(key).thenCompose(RequestDeadline.inherit(window -> answer(key, window)));
    KeyRange ahead = onMiss(key);
    if (ahead == null) return reader.get(key.family(), key.key(), version);
    return read(key, ahead, Direction.FORWARD, 1).thenCompose(RequestDeadline.inherit(window -> answer(key, window)));
  }

  private CompletionStage<Window> readAround(FamilyKey key) {
    KeyRange near = KeyRange.prefix(Arrays.copyOf(key.key(), key.key().length / 2));
    return read(key, new KeyRange(near.start(), ReadSet.behind(key.key())), Direction.REVERSE, WIDE)
        .thenCombine(read(key, new KeyRange(key.key(), near.end()), Direction.FORWARD, WIDE), (before, after) -> after);
  }

  /** Reads and keeps a window that begins at a key in this direction. After a lock it may lack even that key. */
  private CompletionStage<Window> read(FamilyKey key, KeyRange asked, Direction direction, int size) {
    return reader.peek(key, asked, direction, size * WINDOW_ENTRIES, size * WINDOW_BYTES, version).thenApply(page -> {
      boolean forward = direction == Direction.FORWARD;
      KeyRange read = asked;
      if (page.rest() instanceof KeyRange rest) {
        read = forward
            ? new KeyRange(asked.start(), rest.start())
            : new KeyRange(Objects.requireNonNull(rest.end()), asked.end());
      }
      var window = new Window(key.family(), read, forward ? page.entries() : List.copyOf(page.entries().reversed()));
      // The last entry of a page may have any size.
      boolean small = page.entries().isEmpty() || page.entries().getLast().value().length <= WINDOW_BYTES;
      if (small && window.contains(key)) keep(window);
      return window;
    });
  }

  private CompletionStage<@Nullable Entry> answer(FamilyKey key, Window window) {
    return window.contains(key)
        ? CompletableFuture.completedFuture(window.find(key.key()))
        : reader.get(key.family(), key.key(), version);
  }

  /** Counts a miss, and returns true if it should read wide windows. */
  private synchronized boolean readsWide(FamilyKey key) {
    boolean wide = wideHits >= WIDE
        || ++narrowMisses % MISSES_BEFORE_WIDE == 0 && 2 * sharedBytes(key) > key.key().length;
    wideHits = wide ? 0 : -1;
    return wide;
  }

  /** Returns the longest prefix that a key shares with one of the last misses. */
  private int sharedBytes(FamilyKey key) {
    int shared = 0;
    for (FamilyKey earlier : misses) {
      if (earlier.family() == key.family()) shared = Math.max(shared, Arrays.mismatch(earlier.key(), key.key()));
    }
    return shared;
  }

  private synchronized @Nullable Window windowWith(FamilyKey key) {
    for (Window window : windows) {
      if (!window.contains(key)) continue;
      credits = Math.min(credits + 1, REMEMBERED);
      if (wideHits >= 0 && wideHits < WIDE) wideHits++;
      return window;
    }
    return null;
  }

  /** Returns the range to read for a key, or null for the key alone. */
  private synchronized @Nullable KeyRange onMiss(FamilyKey key) {
    int shared = sharedBytes(key);
    boolean pays = credits > 0 && misses.size() >= PLAIN_READS && 2 * shared > key.key().length;
    if (misses.size() == REMEMBERED) misses.removeLast();
    misses.addFirst(key);
    if (!pays) return null;
    credits--;
    return new KeyRange(key.key(), KeyRange.prefixEnd(Arrays.copyOf(key.key(), shared)));
  }

  private synchronized void keep(Window window) {
    if (windows.size() == REMEMBERED) windows.removeLast();
    windows.addFirst(window);
  }
}
