package nokv.standby;

import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.function.Predicate;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.runtime.feed.WrittenFamilies;
import nokv.spi.txn.Stages;

/**
 * The changes of several column families from one version up to a common, resolved one, in pages. A stream of changes
 * has one family and ends at a present of its own, so a round reads each family's stream until it has passed the common
 * end, and leaves out what is later. The caller keeps the versions in between, by a snapshot or a {@link HistoryHold}.
 * One call at a time; {@link #close} may come from any thread.
 */
final class ChangeRound implements AutoCloseable {
  /** Memory of a change besides its key and value, by which pages are measured. */
  static final int CHANGE_BYTES = 100;
  /** Families that are read at once, because in a cluster each takes a request. Each may hold a batch in memory. */
  private static final int OPEN_STREAMS = 16;

  private record Reading(ChangeStream stream, CompletionStage<ChangeBatch> batch) {
    Reading(ChangeStream stream) {
      this(stream, stream.nextAsync(Duration.ZERO));
    }
  }

  private final long after;
  private final long present;
  private final KvStore store;
  private final Predicate<Change> wanted;
  private final long pageBytes;
  private final Iterator<ColumnFamily> unopened;
  private final Deque<Reading> open = new ConcurrentLinkedDeque<>();
  private long until;
  private int pages;

  /**
   * Begins a round. Blocks.
   *
   * @param wanted selects the changes that the pages have
   * @param after the round has the changes above this version
   * @param present the round ends at this snapshot, or earlier if it then fits into a page; it may be closed afterwards
   */
  ChangeRound(KvStore store, List<ColumnFamily> families, Predicate<Change> wanted, long after, Snapshot present,
      long pageBytes) {
    unopened = written(families, after, present).iterator();
    this.store = store;
    this.wanted = wanted;
    this.after = after;
    this.present = Math.max(after, present.timestamp());
    this.pageBytes = pageBytes;
    until = this.present;
  }

  private static List<ColumnFamily> written(List<ColumnFamily> families, long after, Snapshot present) {
    WrittenFamilies cluster = present.unwrap(WrittenFamilies.class).orElse(null);
    if (cluster == null || after >= present.timestamp()) return families;
    BitSet written = Stages.await(cluster.familiesWrittenAfter(after));
    return families.stream().filter(family -> written.get(family.id())).toList();
  }

  /** Returns the version after which the round begins. */
  long after() {
    return after;
  }

  /** Returns the version at which the round ends. Fixed after the first page. */
  long until() {
    return until;
  }

  /** Returns true if the round ends at its snapshot, and not earlier. Fixed after the first page. */
  boolean reachesPresent() {
    return until == present;
  }

  /** Returns the number of pages that were read. */
  int pages() {
    return pages;
  }

  /** Returns false if all changes up to {@link #until} were returned. */
  boolean hasNext() {
    return unopened.hasNext() || !open.isEmpty();
  }

  /** Returns the next page, with each key's changes in the order of their versions. Blocks. */
  List<Change> next() {
    var changes = new ArrayList<Change>();
    long bytes = 0;
    while (bytes < pageBytes && hasNext()) {
      while (unopened.hasNext() && open.size() < OPEN_STREAMS) {
        open.add(new Reading(store.changes(unopened.next(), KeyRange.ALL, after)));
      }
      Reading reading = open.getFirst();
      ChangeBatch batch = Stages.await(reading.batch);
      for (Change change : batch.changes()) {
        if (change.version() > until || !wanted.test(change)) continue;
        changes.add(change);
        bytes += bytes(change);
      }
      if (pages == 0 && bytes >= pageBytes / 2 && batch.resolved() > after && batch.resolved() < until) {
        until = batch.resolved();
        changes.removeIf(change -> change.version() > until);
        bytes = changes.stream().mapToLong(ChangeRound::bytes).sum();
      }
      open.removeFirst();
      if (batch.resolved() >= until) reading.stream.close();
      else open.addFirst(new Reading(reading.stream));
    }
    pages++;
    return changes;
  }

  private static long bytes(Change change) {
    byte[] value = change.value();
    return CHANGE_BYTES + change.key().length + (value == null ? 0L : value.length);
  }

  @Override
  public void close() {
    for (Reading reading : open) reading.stream.close();
  }
}
