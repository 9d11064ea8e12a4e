package nokv.raftstore.txn.client;

import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.raftstore.txn.client.ClusterReader.Page;
import nokv.spi.txn.FamilyKey;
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
 */

/** Reads single keys at one version, and their neighbours if that pays. Thread-safe; never blocks the caller. */
final class ReadAhead {
  /** Shorter transactions gain too little. */
  private static final int PLAIN_READS = 2;
  private static final int REMEMBERED = 8;
  private static final int FIRST_CREDITS = 2;
  private static final int WINDOW_ENTRIES = 48;
  private static final int WINDOW_BYTES = 16 << 10;

  /** All entries of a range. */
  private record Window(int family, KeyRange keys, List<Entry> entries) {
    boolean contains(FamilyKey key) {
      return family == key.family() && keys.contains(key.key());
    }

    @Nullable
    Entry find(byte[] key) {
      for (Entry entry : entries) if (Arrays.equals(entry.key(), key)) return PrefetchedReads.copy(entry);
      return null;
    }
  }

  private final ClusterReader reader;
  private final long version;
  /** The last keys that no window had, and the last windows. */
  private final ArrayDeque<FamilyKey> misses = new ArrayDeque<>();
  private final ArrayDeque<Window> windows = new ArrayDeque<>();
  private int credits = FIRST_CREDITS;

  ReadAhead(ClusterReader reader, long version) {
    this.reader = reader;
    this.version = version;
  }

  CompletionStage<@Nullable Entry> get(FamilyKey key) {
    if (windowWith(key) instanceof Window known) return CompletableFuture.completedFuture(known.find(key.key()));
    KeyRange ahead = onMiss(key);
    if (ahead == null) return reader.get(key.family(), key.key(), version);
    return reader.peek(key.family(), ahead, WINDOW_ENTRIES, WINDOW_BYTES, version)
        .thenCompose(RequestDeadline.inherit(page -> answer(key, ahead, page)));
  }

  private CompletionStage<@Nullable Entry> answer(FamilyKey key, KeyRange asked, Page<Entry> page) {
    KeyRange read = page.rest() instanceof KeyRange rest ? new KeyRange(asked.start(), rest.start()) : asked;
    var window = new Window(key.family(), read, page.entries());
    if (!window.contains(key)) return reader.get(key.family(), key.key(), version);
    // The last entry of a page may have any size.
    if (page.entries().isEmpty() || page.entries().getLast().value().length <= WINDOW_BYTES) keep(window);
    return CompletableFuture.completedFuture(window.find(key.key()));
  }

  private synchronized @Nullable Window windowWith(FamilyKey key) {
    for (Window window : windows) {
      if (!window.contains(key)) continue;
      credits = Math.min(credits + 1, REMEMBERED);
      return window;
    }
    return null;
  }

  /** Returns the range to read for a key, or null for the key alone. */
  private synchronized @Nullable KeyRange onMiss(FamilyKey key) {
    int shared = 0;
    for (FamilyKey earlier : misses) {
      if (earlier.family() == key.family()) shared = Math.max(shared, Arrays.mismatch(earlier.key(), key.key()));
    }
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
