package nokv.protocol.resp.commands.data;

import java.util.Arrays;
import java.util.Objects;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.spi.txn.ReadSet;
import org.jspecify.annotations.Nullable;

/** Cursor over stored elements and the {@link PackedWrites} that replace them. Not thread-safe. */
final class OverlayCursor implements Cursor {
  private final Cursor stored;
  private final PackedWrites.View writes;
  private final KeyRange range;
  private final byte[] end;
  private final boolean forward;
  private final long startTimestamp;
  /** The next key of each source; null = it has ended. */
  private byte @Nullable [] storedKey;
  private byte @Nullable [] writtenKey;
  /** Which of the two was passed last: negative = the stored key, positive = the written one, 0 = both. */
  private int order;
  /** Null = the current entry is a stored one. */
  private @Nullable Entry written;

  /**
   * @param stored covers the range in this direction; closed with this cursor
   * @param range must have an end
   * @param startTimestamp decides which writes have expired
   */
  OverlayCursor(Cursor stored, PackedWrites writes, KeyRange range, Direction direction, long startTimestamp) {
    this.stored = stored;
    this.writes = writes.view(direction);
    this.range = range;
    this.end = Objects.requireNonNull(range.end());
    this.forward = direction == Direction.FORWARD;
    this.startTimestamp = startTimestamp;
    this.writes.seek(forward ? range.start() : end);
  }

  @Override
  public boolean next() {
    for (written = null; written == null;) {
      if (order <= 0) storedKey = stored.next() ? stored.key() : null;
      if (order >= 0) writtenKey = writes.next() instanceof byte[] key && range.contains(key) ? key : null;
      if (writtenKey == null) {
        order = -1;
        return storedKey != null;
      }
      order = storedKey == null ? 1 : compare(storedKey, writtenKey);
      if (order < 0) return true;
      written = writes.write().read(writtenKey, startTimestamp);
    }
    return true;
  }

  private int compare(byte[] a, byte[] b) {
    return forward ? Arrays.compareUnsigned(a, b) : Arrays.compareUnsigned(b, a);
  }

  @Override
  public void seek(byte[] key) {
    stored.seek(key);
    byte[] first = forward ? range.start() : end;
    byte[] sought = forward ? key : ReadSet.behind(key);
    writes.seek(compare(sought, first) < 0 ? first : sought);
    order = 0;
    written = null;
  }

  @Override
  public byte[] key() {
    return written == null ? stored.key() : written.key().clone();
  }

  @Override
  public byte[] value() {
    return written == null ? stored.value() : written.value().clone();
  }

  @Override
  public long version() {
    return written == null ? stored.version() : written.version();
  }

  @Override
  public long expiryMillis() {
    return written == null ? stored.expiryMillis() : written.expiryMillis();
  }

  @Override
  public void close() {
    writes.close();
    stored.close();
  }
}
