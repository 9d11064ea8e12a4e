package nokv.raftstore.txn.client;

import java.lang.foreign.MemorySegment;
import java.util.Objects;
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
  private final AbstractAsyncReader reader;
  private final LocalReader.Scan scan;
  private final Supplier<PagedCursor> openRemote;
  private final Runnable onClose;
  private EngineCursor entries;
  /** Null while the replica is read. */
  private @Nullable PagedCursor remote;
  private int groups;
  /** The key of the last entry or seek; null = the cursor is at its start. */
  private byte @Nullable [] position;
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
    Boolean moved = scan.read(entries, EngineCursor::next);
    if (moved == null || !scan.isUsable()) return continueRemotely().next();
    byte[] found = moved ? scan.read(entries, EngineCursor::key) : null;
    if (moved && found == null) return continueRemotely().next();
    position = found;
    atEntry = moved;
    exhausted = !moved;
    return atEntry;
  }

  /** Returns a cursor at the same position. It reports the error if the leader fails too, or the store was closed. */
  private PagedCursor continueRemotely() {
    check();
    PagedCursor opened = openRemote.get();
    if (position != null) opened.seek(position);
    if (atEntry) opened.next();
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
    current();
    return Objects.requireNonNull(position).clone();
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
