package nokv.spi.txn;

import java.util.ArrayDeque;

/**
 * Work that an event loop does with a store across a network. The messages that the work causes leave together at
 * its end, or before it waits. Confined to one thread.
 *
 * <p>Preview.
 */
public final class LoopScope {
  private static final ScopedValue<LoopScope> CURRENT = ScopedValue.newInstance();

  private final ArrayDeque<Runnable> deferred = new ArrayDeque<>();

  /**
   * Runs work in this scope, and then what it has deferred.
   *
   * @param work may block only through {@link Stages#await}
   */
  public void run(Runnable work) {
    try {
      ScopedValue.where(CURRENT, this).run(work);
    } finally {
      runDeferred();
    }
  }

  /**
   * Returns whether this thread works in a scope.
   *
   * @return true on an event loop, where short work costs less than a change of thread
   */
  public static boolean isActive() {
    return CURRENT.isBound();
  }

  /**
   * Starts the sending of queued messages: at the end of the current scope, or at once if there is none.
   *
   * @param send must neither block nor throw
   */
  public static void defer(Runnable send) {
    if (CURRENT.isBound()) CURRENT.get().deferred.add(send);
    else send.run();
  }

  /** Called before a thread waits for a result. */
  static void beforeWait() {
    if (CURRENT.isBound()) CURRENT.get().runDeferred();
  }

  private void runDeferred() {
    try {
      for (Runnable send; (send = deferred.poll()) != null;) send.run();
    } finally {
      // After an exception: the others are sends for other requests, which would wait for the next scope.
      if (!deferred.isEmpty()) runDeferred();
    }
  }
}
