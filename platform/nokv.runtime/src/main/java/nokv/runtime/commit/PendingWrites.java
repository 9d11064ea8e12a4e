package nokv.runtime.commit;

import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;

/** A transaction that shows the {@link TransactionRetry} what its commit would write. Found with {@code unwrap}. */
public interface PendingWrites {
  /** Returns the writes; null = the transaction has ended, or its commit has begun. */
  @Nullable
  WriteSet pendingWrites();
}
