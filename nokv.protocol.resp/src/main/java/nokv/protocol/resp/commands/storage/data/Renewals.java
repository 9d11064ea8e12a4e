package nokv.protocol.resp.commands.storage.data;

import java.util.HashMap;
import java.util.Map;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.txn.CommitDeadline;

/**
 * Makes a transaction commit before the old expiry of each key or field whose life it extends. Other clients may see
 * the expiry while the transaction runs, and the value must not come back for them. A commit that is too late
 * conflicts, and its next attempt finds the value expired. Not thread-safe.
 */
public final class Renewals {
  private final StoreView view;
  /** The expiries as stored. An expiry that the transaction itself has set would be equally close in every attempt. */
  private Map<ByteString, Long> storedExpiries = Map.of();

  Renewals(StoreView view) {
    this.view = view;
  }

  /** Begins a transaction. */
  void begin() {
    storedExpiries = Map.of();
  }

  /**
   * Notes the expiry of a key or field, unless the transaction has seen it before.
   *
   * @param expiryMillis 0 = none
   */
  public void onRead(byte[] encoded, long expiryMillis) {
    if (storedExpiries.isEmpty()) storedExpiries = new HashMap<>();
    storedExpiries.putIfAbsent(new ByteString(encoded), expiryMillis);
  }

  /**
   * Sets the deadline if this write extends a life that was noted.
   *
   * @param expiryMillis 0 = none
   */
  public void onWrite(byte[] encoded, long expiryMillis) {
    if (storedExpiries.isEmpty() || view.transaction == null) return;
    long stored = storedExpiries.getOrDefault(new ByteString(encoded), 0L);
    if (stored <= view.readMillis() || expiryMillis != 0 && expiryMillis <= stored) return;
    view.transaction.unwrap(CommitDeadline.class).ifPresent(commit -> commit.commitBefore(stored));
  }
}
