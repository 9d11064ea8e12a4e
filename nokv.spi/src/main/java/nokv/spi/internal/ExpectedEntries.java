package nokv.spi.internal;

import java.util.function.Supplier;
import nokv.api.Cursor;

/**
 * Tells a cursor that is being opened how many entries its caller will read, with their values. A cursor of a cluster
 * then asks for them in one request. It is a scope, so that it passes every wrapper of a reader.
 */
public final class ExpectedEntries {
  private static final ScopedValue<Integer> CURRENT = ScopedValue.newInstance();

  private ExpectedEntries() {}

  /** Opens a cursor from which the caller will read at most so many entries. */
  public static Cursor open(int entries, Supplier<Cursor> scan) {
    return ScopedValue.where(CURRENT, entries).call(scan::get);
  }

  /** Returns the number of entries; 0 = unknown. */
  public static int current() {
    return CURRENT.orElse(0);
  }
}
