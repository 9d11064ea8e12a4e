package nokv.protocol.resp.commands.storage.data;

import nokv.spi.txn.Footprint;

/**
 * Tells whether a commit only serves to remove data, so that a full disk accepts it. Its records do not show that: a
 * pop of a packed item is a put. Not thread-safe.
 */
public final class Removals {
  /** What a transaction or script that removes may write besides, such as the lock of the job that it takes. */
  private static final int MAX_OTHER_BYTES = 4096;
  /** The copy of a larger element would take the space that the compaction of the old one needs. */
  private static final int MAX_MOVE_BYTES = 16 << 10;

  private boolean removes;
  private boolean adds;
  private boolean requestRemoves;
  private long requestOtherBytes;
  private boolean commandRemoves;

  void begin() {
    removes = false;
    adds = false;
    commandRemoves = false;
    requestRemoves = false;
    requestOtherBytes = 0;
  }

  /** Declares that the current command has only removed data, although it can also add some. */
  public void onRemoved() {
    commandRemoves = true;
  }

  /** Counts the bytes that a command of the current request has written. */
  public void count(boolean isRemoval, long writtenBytes) {
    if (isRemoval || commandRemoves) requestRemoves |= writtenBytes > 0;
    else requestOtherBytes += writtenBytes;
    commandRemoves = false;
  }

  /** Like {@link #count}, for a command that has moved an element. */
  public void countMove(long writtenBytes) {
    count(writtenBytes <= MAX_MOVE_BYTES, writtenBytes);
  }

  /** Each request is judged by itself, or producers would fill a queue again in the batches of its consumers. */
  void endRequest() {
    removes |= requestRemoves;
    adds |= requestOtherBytes > (requestRemoves ? MAX_OTHER_BYTES : 0);
    requestRemoves = false;
    requestOtherBytes = 0;
  }

  /** Marks the transaction, if it only removes. Call it after the last write. */
  void mark(StoreView view) {
    endRequest();
    if (removes && !adds && view.transaction != null) {
      view.transaction.unwrap(Footprint.class).ifPresent(Footprint::markAsRemoval);
    }
  }
}
