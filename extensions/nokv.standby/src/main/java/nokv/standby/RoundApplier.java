package nokv.standby;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.TransactionTooLargeException;
import nokv.api.WriteBatch;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.standby.StandbyRecord.Phase;
import nokv.runtime.standby.StandbyStore;

/*
 * How a standby stays a state of its source
 *
 * A round of changes is one commit, together with the new position. Until its last page has arrived, the pages are only
 * stored aside ("staged"), so a source that dies in the middle of a backlog leaves the old state untouched.
 *
 * A round that is too large for a commit is staged completely. Then the record gets the new position and the phase
 * APPLYING, in which clients cannot read, and the pages are applied and deleted one by one. This needs no source: after
 * a crash, the next start, another gateway or a promotion completes it.
 *
 * A page that is itself too large for a commit is written in parts, in order, with the bookkeeping last. Writing a page
 * again after a crash gives the same result.
 */

/** Stores the pages of a source in a standby. Thread-safe. */
final class RoundApplier {
  /** A page can be larger than the largest value, so it is staged in pieces. */
  private static final int PIECE_BYTES = 1 << 20;
  private static final byte STAGED = 2;
  private static final KeyRange ALL_STAGED = KeyRange.prefix(new byte[] {STAGED});

  private final StandbyStore standby;
  private final KvStore store;
  private final Destination destination;
  private final String source;
  /** Pages of the current round that are staged. */
  private int pages;
  /** False if no pages are staged, not even those of an earlier round or another process. */
  private boolean mayHaveStaged = true;

  /** @param source the name that is stored for it */
  RoundApplier(StandbyStore standby, Destination destination, String source) {
    this.standby = standby;
    this.store = standby.unguarded();
    this.destination = destination;
    this.source = source;
  }

  /** Returns the number of pages of the current round that have arrived. */
  synchronized int pages() {
    return pages;
  }

  /**
   * Forgets the current round, and completes one that is partly applied. Call it first, and after each failure.
   *
   * @param displaces true to take over from another process
   * @return false if another process applies the changes
   */
  synchronized boolean recover(boolean displaces) {
    pages = 0;
    mayHaveStaged = true;
    if (displaces) destination.seize();
    else if (!destination.claim()) return false;
    if (standby.record().phase() == Phase.APPLYING) applyStaged();
    return true;
  }

  /** Stores the answer to a request with the present record and {@link #pages}. */
  synchronized void apply(Page page) {
    StandbyRecord before = standby.record();
    var next = new StandbyRecord(Phase.FOLLOWING, before.id(), source, page.position());
    switch (before.phase()) {
      case COPYING -> {
        checkSizes(page);
        commitInParts(page.writes(), page.kind() == Page.Kind.PART ? next.in(Phase.COPYING) : next);
      }
      case FOLLOWING -> applyChanges(page, next);
      case APPLYING -> throw new ConflictException("another process applies a backlog");
      case PROMOTED -> throw new ClosedException("the standby was promoted");
    }
  }

  private void applyChanges(Page page, StandbyRecord next) {
    if (pages == 0 && mayHaveStaged) deleteStaged();
    if (page.kind() == Page.Kind.PART) {
      stage(page);
      return;
    }
    if (pages >= destination.maxPagesOfCommit() || !tryCommit(page, next)) {
      stage(page);
      commitInParts(List.of(), next.in(Phase.APPLYING));
      applyStaged();
    }
    pages = 0;
  }

  private void checkSizes(Page page) {
    for (WriteBatch.Write write : page.writes()) if (write instanceof WriteBatch.Put put) destination.checkSize(put);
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
    long version;
    try {
      version = destination.write(writes);
    } catch (TransactionTooLargeException | InvalidArgumentException e) {
      return false;
    }
    standby.committed(writes, next, version);
    return true;
  }

  private void stage(Page page) {
    // Once the round is being applied, there is no way back to a complete state.
    checkSizes(page);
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

  private void deleteStaged() {
    for (int number; (number = firstStagedPage()) >= 0;) {
      destination.write(List.of(new WriteBatch.DeleteRange(ColumnFamily.STANDBY, stagedRange(number))));
    }
    mayHaveStaged = false;
  }

  private Page staged(int number) {
    var encoded = new ByteArrayOutputStream();
    for (Entry piece : store.entries(ColumnFamily.STANDBY, stagedRange(number))) encoded.writeBytes(piece.value());
    if (encoded.size() == 0) throw new ConflictException("another process has applied the staged pages");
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

  /** Stores a record of the standby's own. Only the process that applies the changes may call it. */
  synchronized void put(byte[] key, byte[] value) {
    if (standby.record().phase() == Phase.PROMOTED) return;
    destination.write(List.of(new WriteBatch.Put(ColumnFamily.STANDBY, key, value, 0)));
  }

  static WriteBatch.Write put(StandbyRecord record) {
    return new WriteBatch.Put(ColumnFamily.STANDBY, StandbyRecord.key(), record.encode(), 0);
  }

  private void commitInParts(List<WriteBatch.Write> changes, StandbyRecord next) {
    var writes = new ArrayList<>(changes);
    writes.add(put(next));
    standby.committed(writes, next, writeInParts(writes));
  }

  /** Returns the version of the last part. */
  private long writeInParts(List<WriteBatch.Write> writes) {
    try {
      return destination.write(writes);
    } catch (TransactionTooLargeException | InvalidArgumentException e) {
      // The second is a request that a store of a cluster cannot hold.
      if (writes.size() == 1) throw e;
      writeInParts(writes.subList(0, writes.size() / 2));
      return writeInParts(writes.subList(writes.size() / 2, writes.size()));
    }
  }

  /** @throws InvalidArgumentException if the standby has never had a state of its source */
  void checkPromotable() {
    if (standby.record().phase() != Phase.COPYING) return;
    throw new InvalidArgumentException("this standby has only a part of its first copy of " + standby.record().source()
        + ", so it is not promoted; let it run until /health says ok");
  }

  /** Makes the last complete state of the source the store's own. Returns false if that was done before. */
  synchronized boolean promote() {
    try {
      recover(true);
      checkPromotable();
      if (standby.record().phase() == Phase.PROMOTED) return false;
      deleteStaged();
      destination.promote(standby.record().in(Phase.PROMOTED));
      return true;
    } finally {
      // A page that was requested before this call may not fit any longer.
      destination.release();
    }
  }
}
