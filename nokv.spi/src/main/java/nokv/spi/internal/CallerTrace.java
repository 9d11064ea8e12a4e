package nokv.spi.internal;

import java.util.Arrays;
import nokv.api.NoKVException;

/**
 * The stack of a thread that has waited for a failed operation. The failure itself has the stack of the thread that
 * found it, such as an event loop. It keeps its type and identity, and gets this one as a suppressed exception.
 */
public final class CallerTrace extends Exception {
  private static final long serialVersionUID = 1L;
  /** One failure may end many calls, or all calls from now on. */
  private static final int MAX_CALLERS = 8;

  private CallerTrace() {
    super("the call that has waited for this operation");
  }

  /** Adds the stack of this thread to a failure of NoKV, unless it has that stack already. Returns the failure. */
  public static RuntimeException addTo(RuntimeException failure) {
    if (!(failure instanceof NoKVException)) return failure;
    Throwable[] known = failure.getSuppressed();
    if (known.length >= MAX_CALLERS) return failure;
    var caller = new CallerTrace();
    for (Throwable other : known) if (Arrays.equals(other.getStackTrace(), caller.getStackTrace())) return failure;
    failure.addSuppressed(caller);
    return failure;
  }
}
