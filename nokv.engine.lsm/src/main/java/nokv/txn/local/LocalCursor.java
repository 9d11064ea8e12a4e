package nokv.txn.local;

import java.lang.foreign.MemorySegment;
import nokv.api.ClosedException;
import nokv.api.Cursor;
import nokv.api.NoKVException;
import nokv.spi.EngineCursor;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.Limits;
import org.jspecify.annotations.Nullable;

/** A cursor over the engine's live entries. Valid as long as its reader is. */
final class LocalCursor implements Cursor, KeyGroups.Narrowable {
  private final AbstractLocalReader reader;
  private final EngineCursor all;
  private EngineCursor entries;
  private boolean valid;
  private boolean exhausted;
  private boolean closed;
  /** The failure of a move, after which the position of the engine is unknown until a seek. */
  private @Nullable RuntimeException brokenBy;

  LocalCursor(AbstractLocalReader reader, EngineCursor entries) {
    this.reader = reader;
    this.all = entries;
    this.entries = entries;
  }

  @Override
  public boolean next() {
    check();
    if (brokenBy != null) throw brokenBy;
    try {
      valid = !exhausted && entries.next();
    } catch (RuntimeException e) {
      valid = false;
      brokenBy = e;
      throw failure(e);
    }
    exhausted = !valid;
    return valid;
  }

  @Override
  public void seek(byte[] key) {
    check();
    Limits.checkKey(key);
    valid = false;
    exhausted = false;
    brokenBy = null;
    entries.seek(key);
  }

  @Override
  public void narrow(int groups) {
    entries = all.narrow(groups);
  }

  @Override
  public byte[] key() {
    return current().key();
  }

  @Override
  public byte[] value() {
    try {
      return current().value();
    } catch (IllegalStateException | NoKVException e) {
      throw failure(e);
    }
  }

  @Override
  public MemorySegment valueView() {
    try {
      return current().valueView();
    } catch (IllegalStateException | NoKVException e) {
      throw failure(e);
    }
  }

  @Override
  public long version() {
    return current().version();
  }

  @Override
  public long expiryMillis() {
    return current().expiryMillis();
  }

  private EngineCursor current() {
    check();
    if (!valid) throw new IllegalStateException("the cursor is at no entry: the last next() was not true");
    return entries;
  }

  /** Closing the store frees the memory and files that a running call reads, which then fails with {@code cause}. */
  private RuntimeException failure(RuntimeException cause) {
    check();
    return cause;
  }

  private void check() {
    if (closed) throw new ClosedException("the cursor was closed");
    reader.check();
  }

  @Override
  public void close() {
    if (closed) return;
    closed = true;
    entries.close();
  }
}
