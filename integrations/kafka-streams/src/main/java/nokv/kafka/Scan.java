package nokv.kafka;

import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.spi.EngineCursor;
import org.jspecify.annotations.Nullable;

/** Selects the entries that an iterator returns: all of a range, unless a subclass skips some. */
class Scan {
  static final Scan EMPTY = new Scan(new KeyRange(new byte[0], new byte[0]), Direction.FORWARD);

  final KeyRange range;
  final Direction direction;

  Scan(KeyRange range, Direction direction) {
    this.range = range;
    this.direction = direction;
  }

  /** Moves a cursor over the range to the next selected entry. Returns its key, or null at the end. */
  byte @Nullable [] nextKey(EngineCursor cursor) {
    return cursor.next() ? cursor.key() : null;
  }
}
