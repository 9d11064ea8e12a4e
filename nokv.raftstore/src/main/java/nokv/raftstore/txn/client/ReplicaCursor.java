package nokv.raftstore.txn.client;

import java.lang.foreign.MemorySegment;
import java.util.function.Supplier;
import nokv.api.ClosedException;
import nokv.api.Cursor;
import nokv.raftstore.txn.server.LocalReader;
import nokv.spi.EngineCursor;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.Limits;
import org.jspecify.annotations.Nullable;

/**
 * Cursor over a replica in this process. If the replica ends, fails or is too slow, it continues with pages from the
 * leader, at the same version and position.
 */
final class ReplicaCursor implements Cursor, KeyGroups.Narrowable {
  /** A count reads no keys, so the cursor copies few. The leader passes up to so many entries again. */
  private static final int ENTRIES_PER_POSITION = 64;

  private final AbstractAsyncReader reader;
  private final LocalReader.Scan scan;
  private final Supplier<PagedCursor> openRemote;
  private final Runnable onClose;
  private EngineCursor entries;
  /** Null while the replica is read. */
  private @Nullable PagedCursor remote;
  private int groups;
  /** The key of a recent entry or of the last seek; null = the start of the range. */
  private byte @Nullable [] position;
  /** The entries from that key up to the current one, inclusive. */
  private int passed;
  private boolean atEntry;
  private boolean exhausted;
  private boolean closed;

  ReplicaCursor(AbstractAsyncReader reader, LocalReader.Scan scan, Supplier<PagedCursor> openRemote, Runnable onClose) {
    this.reader = reader;
    this.scan = scan;
    this.openRemote = openRemote;
    this.onClose = onClose;
    entries = scan.entries();
  }

  @Override
  public boolean next() {
    check();
    if (remote != null) return remote.next();
    if (exhausted) return false;
    Boolean moved = scan.next(entries);
    if (moved == null || !scan.isUsable()) return continueRemotely().next();
    // A narrowed cursor may return further entries, and others at the leader.
    if (moved && (groups != 0 || passed == ENTRIES_PER_POSITION)) {
      byte[] found = scan.read(entries, EngineCursor::key);
      if (found == null) return continueRemotely().next();
      position = found;
      passed = 0;
    }
    passed++;
    atEntry = moved;
    exhausted = !moved;
    return atEntry;
  }

  /** Returns a cursor at the same position. It reports the error if the leader fails too, or the store was closed. */
  private PagedCursor continueRemotely() {
    check();
    PagedCursor opened = openRemote.get();
    if (position != null) opened.seek(position);
    for (int i = 0; i < passed; i++) opened.next();
    opened.narrow(groups);
    scan.entries().close();
    remote = opened;
    return opened;
  }

  @Override
  public void seek(byte[] key) {
    check();
    Limits.checkKey(key);
    position = key.clone();
    passed = 0;
    atEntry = false;
    exhausted = false;
    if (remote != null) remote.seek(key);
    else entries.seek(key);
  }

  @Override
  public void narrow(int wanted) {
    groups = wanted;
    if (remote != null) remote.narrow(wanted);
    else entries = scan.entries().narrow(wanted);
  }

  @Override
  public byte[] key() {
    if (remote != null) return remote.key();
    byte[] key = scan.read(current(), EngineCursor::key);
    return key != null ? key : continueRemotely().key();
  }

  @Override
  public byte[] value() {
    if (remote != null) return remote.value();
    byte[] value = scan.read(current(), EngineCursor::value);
    return value != null ? value : continueRemotely().value();
  }

  @Override
  public MemorySegment valueView() {
    if (remote != null) return remote.valueView();
    MemorySegment value = scan.read(current(), EngineCursor::valueView);
    return value != null ? value : continueRemotely().valueView();
  }

  @Override
  public long version() {
    return remote != null ? remote.version() : current().version();
  }

  @Override
  public long expiryMillis() {
    return remote != null ? remote.expiryMillis() : current().expiryMillis();
  }

  private EngineCursor current() {
    check();
    if (!atEntry) throw new IllegalStateException("the cursor has no current entry: next() has not returned true");
    return entries;
  }

  private void check() {
    if (closed) throw new ClosedException("the cursor was closed");
    reader.check();
  }

  @Override
  public void close() {
    if (closed) return;
    closed = true;
    onClose.run();
    if (remote != null) remote.close();
    else scan.entries().close();
  }
}
