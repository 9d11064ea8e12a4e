package nokv.launcher.standby;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.TransactionOptions;
import nokv.api.TransactionTooLargeException;
import nokv.api.WriteBatch;
import nokv.spi.standby.StandbyRecord.Phase;
import nokv.spi.standby.StandbyRecord;
import nokv.spi.standby.StandbyStore;
import nokv.spi.txn.Stages;

/*
 * How a standby stays a state of its source
 *
 * A round of changes is one commit, together with the new position. Until its last page has arrived, the pages are only
 * stored aside ("staged"), so a source that dies in the middle of a backlog leaves the old state untouched.
 *
 * A round that is too large for a commit is staged completely. Then the record gets the new position and the phase
 * APPLYING, in which clients cannot read, and the pages are applied and deleted one by one. This needs no source: after
 * a crash, the next start or a promotion completes it.
 *
 * A page that is itself too large for a commit is written in parts, in order, with the bookkeeping last. Writing a page
 * again after a crash gives the same result.
 */

/** Stores the pages of a source in a standby. Thread-safe. */
final class Applier {
  /** A round of so many pages is still held in memory for one commit. */
  private static final int MAX_PAGES_OF_COMMIT = 4;
  /** A page can be larger than the largest value, so it is staged in pieces. */
  private static final int PIECE_BYTES = 1 << 20;
  private static final byte STAGED = 2;
  private static final KeyRange ALL_STAGED = KeyRange.prefix(new byte[] {STAGED});

  private final StandbyStore standby;
  private final KvStore store;
  private final String source;
  /** Pages of the current round that are staged. */
  private int pages;
  /** False if no pages are staged, not even those of an earlier round. */
  private boolean mayHaveStaged = true;

  /** @param source the name that is stored for it */
  Applier(StandbyStore standby, String source) {
    this.standby = standby;
    this.store = standby.unguarded();
    this.source = source;
  }

  /** Returns the number of pages of the current round that have arrived. */
  synchronized int pages() {
    return pages;
  }

  /** Forgets the current round, and completes one that is partly applied. Call it first, and after each failure. */
  synchronized void recover() {
    pages = 0;
    if (standby.record().phase() == Phase.APPLYING) applyStaged();
  }

  /** Stores the answer to a request with the present record and {@link #pages}. */
  synchronized void apply(Page page) {
    StandbyRecord before = standby.record();
    var next = new StandbyRecord(Phase.FOLLOWING, before.id(), source, page.position());
    switch (before.phase()) {
      case COPYING -> commitInParts(page.writes(), page.kind() == Page.Kind.PART ? next.in(Phase.COPYING) : next);
      case FOLLOWING -> applyChanges(page, next);
      case APPLYING -> throw new IllegalStateException("the last round is not applied yet");
      case PROMOTED -> throw new ClosedException("the standby was promoted");
    }
  }

  private void applyChanges(Page page, StandbyRecord next) {
    if (pages == 0 && mayHaveStaged) {
      if (firstStagedPage() >= 0) store.deleteRange(ColumnFamily.STANDBY, ALL_STAGED);
      mayHaveStaged = false;
    }
    if (page.kind() == Page.Kind.PART) {
      stage(page);
      return;
    }
    if (pages >= MAX_PAGES_OF_COMMIT || !tryCommit(page, next)) {
      stage(page);
      commitInParts(List.of(), next.in(Phase.APPLYING));
      applyStaged();
    }
    pages = 0;
  }

  /** Commits the round that this page ends. Returns false if it is too large. */
  private boolean tryCommit(Page last, StandbyRecord next) {
    var writes = new ArrayList<WriteBatch.Write>();
    for (int number = 0; number < pages; number++) {
      writes.addAll(staged(number).writes());
      writes.add(new WriteBatch.DeleteRange(ColumnFamily.STANDBY, stagedRange(number)));
    }
    writes.addAll(last.writes());
    writes.add(put(next));
    try {
      store.write(batch(writes));
    } catch (TransactionTooLargeException e) {
      return false;
    }
    standby.committed(writes, next);
    return true;
  }

  private void stage(Page page) {
    mayHaveStaged = true;
    byte[] encoded = page.encode();
    var pieces = new ArrayList<WriteBatch.Write>();
    for (int from = 0; from < encoded.length; from += PIECE_BYTES) {
      byte[] key = ByteBuffer.allocate(1 + 2 * Integer.BYTES).put(STAGED).putInt(pages).putInt(from).array();
      byte[] piece = Arrays.copyOfRange(encoded, from, Math.min(from + PIECE_BYTES, encoded.length));
      pieces.add(new WriteBatch.Put(ColumnFamily.STANDBY, key, piece, 0));
    }
    writeInParts(pieces);
    pages++;
  }

  private static KeyRange stagedRange(int number) {
    return KeyRange.prefix(ByteBuffer.allocate(1 + Integer.BYTES).put(STAGED).putInt(number).array());
  }

  /** Returns the lowest number of a staged page; -1 = there is none. */
  private int firstStagedPage() {
    try (Cursor cursor = store.scan(ColumnFamily.STANDBY, ALL_STAGED, Direction.FORWARD)) {
      return cursor.next() ? ByteBuffer.wrap(cursor.key()).getInt(1) : -1;
    }
  }

  private Page staged(int number) {
    var encoded = new ByteArrayOutputStream();
    for (Entry piece : store.entries(ColumnFamily.STANDBY, stagedRange(number))) encoded.writeBytes(piece.value());
    return Page.decode(encoded.toByteArray());
  }

  private void applyStaged() {
    boolean more = firstStagedPage() >= 0;
    for (int number = firstStagedPage(); more; number++) {
      Page page = staged(number);
      var writes = new ArrayList<>(page.writes());
      writes.add(new WriteBatch.DeleteRange(ColumnFamily.STANDBY, stagedRange(number)));
      writeInParts(writes);
      more = page.kind() == Page.Kind.PART;
    }
    commitInParts(List.of(), standby.record().in(Phase.FOLLOWING));
  }

  private static WriteBatch.Write put(StandbyRecord record) {
    return new WriteBatch.Put(ColumnFamily.STANDBY, StandbyRecord.key(), record.encode(), 0);
  }

  private void commitInParts(List<WriteBatch.Write> changes, StandbyRecord next) {
    var writes = new ArrayList<>(changes);
    writes.add(put(next));
    writeInParts(writes);
    standby.committed(writes, next);
  }

  /** A single write is never too large. */
  private void writeInParts(List<WriteBatch.Write> writes) {
    try {
      store.write(batch(writes));
    } catch (TransactionTooLargeException e) {
      if (writes.size() == 1) throw e;
      writeInParts(writes.subList(0, writes.size() / 2));
      writeInParts(writes.subList(writes.size() / 2, writes.size()));
    }
  }

  private static WriteBatch batch(List<WriteBatch.Write> writes) {
    var batch = new WriteBatch();
    for (WriteBatch.Write write : writes) {
      switch (write) {
        case WriteBatch.Put put -> batch.put(put.family(), put.key(), put.value(), put.expiryMillis());
        case WriteBatch.Delete delete -> batch.delete(delete.family(), delete.key());
        case WriteBatch.DeleteRange delete -> batch.deleteRange(delete.family(), delete.range());
      }
    }
    return batch;
  }

  /** @throws InvalidArgumentException if the standby has never had a state of its source */
  void checkPromotable() {
    if (standby.record().phase() != Phase.COPYING) return;
    throw new InvalidArgumentException("this standby has only a part of its first copy of " + standby.record().source()
        + ", so it is not promoted; let it run until /health says ok");
  }

  /**
   * Makes the last complete state of the source the store's own. Does nothing the second time.
   *
   * @param sync makes all commits durable
   */
  synchronized void promote(Runnable sync) {
    if (standby.record().phase() == Phase.PROMOTED) return;
    checkPromotable();
    recover();
    if (firstStagedPage() >= 0) store.deleteRange(ColumnFamily.STANDBY, ALL_STAGED);
    StandbyRecord promoted = standby.record().in(Phase.PROMOTED);
    // Values can contain versions of the source, which must not be given again: those of Redis collections do.
    long last = promoted.position().version();
    boolean isBehind;
    try (var present = store.snapshot()) {
      isBehind = present.timestamp() <= last;
    }
    try (var transaction = store.begin(isBehind ? TransactionOptions.managed(last) : TransactionOptions.READ_WRITE)) {
      transaction.put(ColumnFamily.STANDBY, StandbyRecord.key(), promoted.encode());
      Stages.await(isBehind ? transaction.commitAt(last + 1) : transaction.commitAsync());
    }
    try {
      sync.run();
    } finally {
      standby.committed(List.of(), promoted);
    }
  }
}
