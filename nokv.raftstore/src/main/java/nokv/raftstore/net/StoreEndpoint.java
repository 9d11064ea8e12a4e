package nokv.raftstore.net;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.SnapshotChunk;

/**
 * A store's endpoint for requests, raft messages and snapshots from the network. Thread-safe; never blocks the caller.
 */
public interface StoreEndpoint {
  /** Handles a request. The stage never fails: errors are part of the response. */
  CompletionStage<Response> handle(Request request);

  void handleRaftMessage(RaftMessage message);

  /**
   * Returns the size of the log entries that this store has received from leaders on other stores and not yet stored
   * and applied. Includes those of all messages passed to {@link #handleRaftMessage} before.
   */
  default CompletionStage<Long> pendingEntryBytes() {
    return CompletableFuture.completedFuture(0L);
  }

  /** Starts to receive a snapshot. */
  SnapshotSink receiveSnapshot();

  /**
   * Receives the chunks of one snapshot, in order. The next chunk follows when the stage of the previous one has
   * completed.
   */
  interface SnapshotSink {
    /**
     * Processes a chunk.
     *
     * @return a stage that fails if the snapshot is refused, which ends the transfer
     */
    CompletionStage<Void> chunk(SnapshotChunk chunk);

    /** The stream broke before the end of the snapshot. Another stream may resume it. */
    void aborted();
  }

  /** Returns the id of the store, by which a caller notices that it has reached another one; 0 = not stated. */
  default long storeId() {
    return 0;
  }
}
