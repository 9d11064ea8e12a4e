package nokv.api;

import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Runs a transaction until it commits. */
final class TransactionRetry {
  /** With random pauses, this many failures in a row mean that the store is overloaded. */
  private static final int MAX_ATTEMPTS = 100;
  /** Most conflicts are over after a commit of the other transaction. */
  private static final int ATTEMPTS_WITHOUT_PAUSE = 3;
  private static final int MAX_PAUSE_MILLIS = 64;

  private TransactionRetry() {}

  static <T extends @Nullable Object> T run(KvStore store,
      Function<? super Transaction, ? extends T> work) {
    for (int attempt = 1;; attempt++) {
      try (Transaction transaction = store.begin()) {
        T result = work.apply(transaction);
        transaction.commit();
        return result;
      } catch (NoKVException e) {
        if (!e.retryable() || attempt == MAX_ATTEMPTS || !pause(attempt - ATTEMPTS_WITHOUT_PAUSE)) throw e;
      }
    }
  }

  /** Returns false if the thread was interrupted. */
  static boolean pause(int doublings) {
    if (doublings <= 0) return true;
    int longest = Math.min(MAX_PAUSE_MILLIS, 1 << Math.min(doublings, Integer.SIZE - 2));
    try {
      Thread.sleep(ThreadLocalRandom.current().nextInt(longest + 1));
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
