package nokv.raftstore.net;

import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.LongConsumer;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.SnapshotChunk;

/**
 * Sends requests, raft messages and snapshots to stores, addressed by their ids. Thread-safe; never blocks the caller.
 * The queue for an unreachable store is bounded in bytes.
 *
 * <p>gRPC implements it, and the simulated network of the tests; {@link LocalNetwork} wraps either.
 */
public interface Network extends AutoCloseable {
  /** Requests above this size are sent with {@link #callAlone}, so that they do not delay others. */
  int LARGE_BYTES = 256 << 10;

  /**
   * Sends a request to a store. Fails with {@link nokv.api.UnavailableException} if the store certainly did not receive
   * it, and with {@link nokv.api.OutcomeUnknownException} if it may have: the stream broke, or {@code timeout} has
   * passed.
   */
  CompletionStage<Response> call(long storeId, Request request, Duration timeout);

  /**
   * As {@link #call}, over a connection that small messages do not use. For requests that are large or may have a large
   * answer; {@code timeout} includes their transfer.
   */
  default CompletionStage<Response> callAlone(long storeId, Request request, Duration timeout) {
    return call(storeId, request, timeout);
  }

  /**
   * Sends a raft message. Messages may be lost; detected losses are reported, see {@link #onUnreachable}.
   * Messages to one store keep their order while the stream is open.
   */
  void send(long storeId, RaftMessage message);

  /**
   * Sets the listener that receives the id of a store when raft messages to it are being lost. It is not a constructor
   * argument, because the store that listens is created with its network.
   */
  void onUnreachable(LongConsumer listener);

  /**
   * Streams a snapshot at the receiver's speed. Completes when the receiver has made it durable; fails otherwise.
   *
   * @param chunks read by I/O tasks, one chunk at a time; always closed at the end
   */
  CompletionStage<Void> sendSnapshot(long storeId, Chunks chunks);

  /** Runs short work on the thread that sends, so that the requests of several such calls leave together. */
  default void runOnNetwork(Runnable work) {
    work.run();
  }

  /** The chunks of a snapshot, in order. */
  interface Chunks extends AutoCloseable {
    /** Returns the next chunk, or null at the end. May block on file reads. */
    @org.jspecify.annotations.Nullable
    SnapshotChunk next();

    @Override
    void close();
  }

  /** Closes all streams; operations in progress fail. */
  @Override
  void close();

  /**
   * Says that a store has stopped sending heartbeats. Calls to it then fail until it answers again, so that their
   * senders find its successor before the connection times out.
   */
  default void suspect(long storeId) {}
}
