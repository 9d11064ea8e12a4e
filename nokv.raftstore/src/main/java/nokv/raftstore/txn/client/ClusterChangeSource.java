package nokv.raftstore.txn.client;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Change;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.Snapshot;
import nokv.changes.ClusterHistory;
import nokv.raftstore.client.UnchangedRegions;
import nokv.raftstore.store.history.RecentWrites;
import nokv.runtime.feed.ChangeSource;
import nokv.spi.txn.ReadSet;
import org.jspecify.annotations.Nullable;

/*
 * How the changes of many regions are read
 *
 * Few regions have changes, but all must confirm that there are no others up to the version. So the stores are asked
 * first, each once for all its regions (StoreChanges). Many of the remaining regions are then asked at once, each for
 * its share of a page. One that has more is asked again until the page is full. Then the answers of the regions behind
 * it are dropped, which are at most as much as the page.
 *
 * Stored entries are copied from one region at a time: most regions fill pages, so half of the answers would be
 * dropped.
 */

/** Reads changes from the leaders of the regions. The start version of a transaction identifies it. */
public final class ClusterChangeSource implements ChangeSource {
  private static final int MAX_REGIONS = 64;
  private static final int FAMILIES = 256;
  private static final long PAGE_BYTES = 1 << 20;
  /** Memory of a change besides its key and values. */
  private static final long CHANGE_BYTES = 100;

  private final RaftStore store;
  private final ClusterHistory history;

  public ClusterChangeSource(RaftStore store) {
    this.store = store;
    history = new ClusterHistory(name -> new RaftRegister(store.operationParts.router(), name),
        store.environment.clock());
  }

  /** Does not ask the stores: if they may have dropped versions, the first {@link #read} fails. */
  @Override
  public Snapshot snapshotAt(long version) {
    return store.snapshotAt(version);
  }

  @Override
  public CompletionStage<?> checkHistory(long version, boolean issued) {
    return store.checked(() -> history.check(version, issued));
  }

  @Override
  public CompletionStage<Long> lastGoingBack() {
    return store.checked(history::lastGoingBack);
  }

  /** A snapshot, a read and an acknowledgement together cost as much as several puts. */
  @Override
  public Duration maxInterval() {
    return Duration.ofMillis(100);
  }

  @Override
  public CompletionStage<Page> read(ColumnFamily family, KeyRange range, long after, Snapshot until, Detail detail) {
    return store.checked(() -> {
      var reading = new Reading(family, range, after, until.timestamp(), detail);
      return after == 0
          ? store.clusterReader.divide(range, MAX_REGIONS).thenCompose(reading::copy)
          : store.storeChanges.unchanged(family.id(), range, after, until.timestamp())
              .thenCompose(unchanged -> store.clusterReader.divide(range, Integer.MAX_VALUE)
                  .thenCompose(parts -> reading.start(parts, unchanged)));
    });
  }

  /** Returns the column families that may have versions above {@code after} and up to {@code until}. */
  CompletionStage<BitSet> families(long after, long until) {
    return store.storeChanges.unchanged(RecentWrites.EVERY_FAMILY, KeyRange.ALL, after, until)
        .thenCompose(unchanged -> store.clusterReader.divide(KeyRange.ALL, Integer.MAX_VALUE).thenCompose(parts -> {
          List<KeyRange> changed = parts.stream().filter(part -> !unchanged.contains(part)).toList();
          return addFamilies(changed, after, until, new BitSet());
        }));
  }

  private CompletionStage<BitSet> addFamilies(List<KeyRange> parts, long after, long until, BitSet families) {
    if (parts.isEmpty()) return CompletableFuture.completedFuture(families);
    int asked = Math.min(MAX_REGIONS, parts.size());
    CompletionStage<BitSet> all = CompletableFuture.completedFuture(families);
    for (KeyRange part : parts.subList(0, asked)) {
      all = all.thenCombine(store.clusterReader.families(part, after + 1, until), (known, found) -> {
        if (found == null) known.set(0, FAMILIES);
        else known.or(found);
        return known;
      });
    }
    return all.thenCompose(known -> addFamilies(parts.subList(asked, parts.size()), after, until, known));
  }

  private record Answer(KeyRange part, CompletableFuture<ClusterReader.Page<Change>> page) {}

  /** A page in progress. */
  private final class Reading {
    private final ColumnFamily family;
    private final KeyRange range;
    private final long after;
    private final long until;
    private final Detail detail;
    /** In the order of the keys, without gaps. */
    private final Deque<Answer> answers = new ArrayDeque<>();
    /** The parts behind them that are asked in turn, while the page has room. */
    private final Deque<KeyRange> unasked = new ArrayDeque<>();
    private final List<Change> changes = new ArrayList<>();
    private long bytes;

    Reading(ColumnFamily family, KeyRange range, long after, long until, Detail detail) {
      this.family = family;
      this.range = range;
      this.after = after;
      this.until = until;
      this.detail = detail;
    }

    /** @param parts the beginning of the range, divided at the bounds of the regions */
    CompletionStage<Page> copy(List<KeyRange> parts) {
      unasked.addAll(parts);
      answers.add(request(unasked.removeFirst(), PAGE_BYTES));
      return join();
    }

    /** @param parts the range, divided at the bounds of the regions */
    CompletionStage<Page> start(List<KeyRange> parts, UnchangedRegions unchanged) {
      long changed = Math.min(MAX_REGIONS, parts.stream().filter(part -> !unchanged.contains(part)).count());
      var empty = CompletableFuture.completedFuture(new ClusterReader.Page<Change>(List.of(), null, until));
      int requests = 0;
      for (KeyRange part : parts) {
        if (unchanged.contains(part)) answers.add(new Answer(part, empty));
        else if (requests++ < changed) answers.add(request(part, PAGE_BYTES / changed));
        else break;
      }
      return join();
    }

    Answer request(KeyRange part, long size) {
      return new Answer(part,
          store.clusterReader.history(family, part, after, until, detail, size).toCompletableFuture());
    }

    CompletionStage<Page> join() {
      while (true) {
        Answer first = answers.getFirst();
        if (!first.page.isDone()) return first.page.thenCompose(done -> join());
        ClusterReader.Page<Change> page = first.page.join();
        if (page.version() < until) return CompletableFuture.completedFuture(pageOfKey(first.part.start(), page));
        for (Change change : page.entries()) add(change);
        answers.removeFirst();
        KeyRange rest = page.rest() != null ? page.rest() : unasked.poll();
        if (rest != null && bytes < PAGE_BYTES) answers.addFirst(request(rest, PAGE_BYTES - bytes));
        else if (rest != null) return CompletableFuture.completedFuture(pageUntil(rest.start()));
        else if (answers.isEmpty()) return CompletableFuture.completedFuture(pageUntil(first.part.end()));
      }
    }

    private void add(Change change) {
      changes.add(change);
      bytes += CHANGE_BYTES + change.key().length + length(change.value()) + length(change.previous());
    }

    private static int length(byte @Nullable [] value) {
      return value == null ? 0 : value.length;
    }

    private Page pageUntil(byte @Nullable [] end) {
      if (after != 0) changes.sort(Comparator.comparingLong(Change::version));
      return new Page(changes, new KeyRange(range.start(), end), until);
    }

    /** A key with too many versions for a page gets pages of its own. */
    private Page pageOfKey(byte[] key, ClusterReader.Page<Change> versions) {
      return Arrays.equals(key, range.start())
          ? new Page(versions.entries(), new KeyRange(key, ReadSet.behind(key)), versions.version())
          : pageUntil(key);
    }
  }
}
