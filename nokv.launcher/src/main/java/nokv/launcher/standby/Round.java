package nokv.launcher.standby;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedDeque;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.spi.txn.Stages;

/**
 * The changes of all column families between two versions, in pages. A stream of changes has one family and ends at a
 * present of its own, so a round reads each family's stream until it has passed the common end, and leaves out what is
 * later. One call at a time; {@link #close} may come from any thread.
 */
final class Round implements AutoCloseable {
  /** Memory of a change besides its key and value. */
  static final int CHANGE_BYTES = 100;
  /** Families that are read at once, because in a cluster each takes a request. Each may hold a batch in memory. */
  private static final int OPEN_STREAMS = 16;

  private record Reading(ChangeStream stream, CompletionStage<ChangeBatch> batch) {
    Reading(ChangeStream stream) {
      this(stream, stream.nextAsync(Duration.ZERO));
    }
  }

  final long after;
  private final long present;
  private final KvStore store;
  private final long pageBytes;
  private final Iterator<ColumnFamily> unopened;
  private final Deque<Reading> open = new ConcurrentLinkedDeque<>();
  private long until;
  private int pages;

  /**
   * @param families those that may have changes
   * @param present timestamp of a snapshot; the round ends there, or earlier if it then fits into a page
   */
  Round(KvStore store, List<ColumnFamily> families, long after, long present, long pageBytes) {
    unopened = families.iterator();
    this.store = store;
    this.after = after;
    this.present = present;
    this.pageBytes = pageBytes;
    until = present;
  }

  /** The version at which the round ends. Fixed after the first page. */
  long until() {
    return until;
  }

  /** The number of pages that were returned. */
  int pages() {
    return pages;
  }

  /** What follows the page that was returned last. */
  Page.Kind kind() {
    if (unopened.hasNext() || !open.isEmpty()) return Page.Kind.PART;
    return until == present ? Page.Kind.CURRENT : Page.Kind.LAST;
  }

  /** Returns the next page. Blocks. */
  List<Change> next() {
    var changes = new ArrayList<Change>();
    long bytes = 0;
    while (bytes < pageBytes && kind() == Page.Kind.PART) {
      while (unopened.hasNext() && open.size() < OPEN_STREAMS) {
        open.add(new Reading(store.changes(unopened.next(), KeyRange.ALL, after)));
      }
      Reading reading = open.getFirst();
      ChangeBatch batch = Stages.await(reading.batch);
      for (Change change : batch.changes()) {
        if (change.version() > until || !CopiedData.contains(change.family(), change.key())) continue;
        changes.add(change);
        bytes += bytes(change);
      }
      if (pages == 0 && bytes >= pageBytes / 2 && batch.resolved() > after && batch.resolved() < until) {
        until = batch.resolved();
        changes.removeIf(change -> change.version() > until);
        bytes = changes.stream().mapToLong(Round::bytes).sum();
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
