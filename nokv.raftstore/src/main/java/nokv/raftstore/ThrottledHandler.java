package nokv.raftstore;

import java.time.Duration;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.net.ByteLimit;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.store.RequestHandler;
import nokv.runtime.commit.WriteThrottle;
import nokv.spi.Timer;

/**
 * Delays the heavy writes of other processes while the engine lags, before they take latches or enter a raft log. A
 * frontend in the store's own process asks the throttle itself, for each client. Thread-safe.
 */
final class ThrottledHandler implements RequestHandler {
  /** A request of a gateway may carry the writes of many light clients. */
  private static final long HEAVY_BYTES = 4 * WriteThrottle.HEAVY_BYTES;

  private final RequestHandler inner;
  private final WriteThrottle throttle;
  private final Timer timer;
  private final long maxWaitingBytes;
  private final ByteLimit waiting = new ByteLimit();

  /** @param maxWaitingBytes beyond this, requests go on at once to {@code inner}, which queues or refuses them */
  ThrottledHandler(RequestHandler inner, WriteThrottle throttle, Timer timer, long maxWaitingBytes) {
    this.inner = inner;
    this.throttle = throttle;
    this.timer = timer;
    this.maxWaitingBytes = maxWaitingBytes;
  }

  @Override
  public CompletionStage<Response> handle(Request request) {
    long bytes = request.hasPrewrite() || request.hasSeries() ? request.getSerializedSize() : 0;
    Duration delay = bytes < HEAVY_BYTES ? Duration.ZERO : throttle.reserve(bytes);
    if (delay.isZero() || !waiting.tryAdd(bytes, maxWaitingBytes)) return inner.handle(request);
    return timer.completeAfter(delay).thenCompose(_ -> {
      waiting.remove(bytes);
      return inner.handle(request);
    });
  }
}
