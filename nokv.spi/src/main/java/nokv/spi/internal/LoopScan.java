package nokv.spi.internal;

import java.util.function.Supplier;
import nokv.api.Cursor;
import org.jspecify.annotations.Nullable;

/**
 * Tells a store that the cursor which is being opened serves a loop, and may never be closed. The store then builds it
 * on a {@link LoopCursor}. It is a scope, so that it passes every wrapper of a reader.
 */
public final class LoopScan {
  private static final ScopedValue<LoopScan> CURRENT = ScopedValue.newInstance();

  private boolean accepted;

  private LoopScan() {}

  /** Opens a cursor that need not be closed. Returns null if the store of a plugin has no such cursors. */
  public static @Nullable Cursor open(Supplier<Cursor> scan) {
    var request = new LoopScan();
    Cursor cursor = ScopedValue.where(CURRENT, request).call(scan::get);
    if (request.accepted) return cursor;
    cursor.close();
    return null;
  }

  /** Returns true if the caller must return a cursor that need not be closed. */
  public static boolean accept() {
    if (!CURRENT.isBound()) return false;
    CURRENT.get().accepted = true;
    return true;
  }
}
