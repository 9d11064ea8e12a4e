package nokv.raftstore.net;

import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.ToIntFunction;
import nokv.spi.FailStop;
import nokv.spi.txn.LoopScope;

/*
 * How messages are batched into frames
 *
 * A sender adds its message to the queue. If no drain is scheduled, it schedules one on the stream's event loop. The
 * drain writes all queued messages as one frame. An idle loop drains immediately, so a single message is not delayed. A
 * busy loop drains later, and therefore writes larger frames. Batching thus needs no linger time and no timer, and one
 * wake-up of the loop per frame. A sender in a LoopScope schedules the drain at the end of its scope.
 *
 * While the stream is not ready (its flow-control window is full, or it is not connected yet), nothing is written. The
 * queue is drained when the stream becomes ready.
 *
 * The size limit covers messages from {@code offer} to {@code release}, which the owner calls. Requests are released
 * when their response arrives, so the limit includes requests in flight.
 */
/**
 * Bounded queue of messages to be written to one stream. {@link #offer} and {@link #release} may be called from any
 * thread, the other methods only on the event loop.
 */
final class StreamWriteQueue<T> {
  /** Size at which a frame is closed. A larger message forms a frame of its own. */
  static final int FRAME_BYTES = 256 << 10;

  private final FailStop failStop;
  private final EventLoop loop;
  private final long limitBytes;
  private final ToIntFunction<T> size;
  private final Stream<T> stream;
  private final Queue<T> queue = new ConcurrentLinkedQueue<>();
  private final AtomicLong heldBytes = new AtomicLong();
  private final AtomicBoolean scheduled = new AtomicBoolean();
  private final Runnable drain = this::drain;
  private final Runnable writeFrames = this::writeFrames;
  private final Runnable wakeLoop = this::wakeLoop;

  /** Writes frames. Called on the event loop. */
  interface Stream<T> {
    boolean isReady();

    void write(List<T> frame, long frameBytes);

    /** Called from any thread for a queued message that cannot be written, because the event loop has ended. */
    default void onLoopEnded(T message) {}
  }

  StreamWriteQueue(FailStop failStop, EventLoop loop, long limitBytes, ToIntFunction<T> size, Stream<T> stream) {
    this.failStop = failStop;
    this.loop = loop;
    this.limitBytes = limitBytes;
    this.size = size;
    this.stream = stream;
  }

  /**
   * Queues a message.
   *
   * @return false if the message was not queued, because the limit is reached
   */
  boolean offer(T message) {
    int bytes = size.applyAsInt(message);
    long held = heldBytes.addAndGet(bytes);
    if (held > limitBytes && held > bytes) {
      release(bytes);
      return false;
    }
    queue.add(message);
    // Only the first message after a drain wakes the loop.
    if (scheduled.compareAndSet(false, true)) LoopScope.defer(wakeLoop);
    return true;
  }

  private void wakeLoop() {
    try {
      loop.execute(drain);
    } catch (RejectedExecutionException e) {
      scheduled.set(false); // before the queue is emptied, so that no later message relies on this drain
      removeAll(stream::onLoopEnded);
    }
  }

  void release(long bytes) {
    heldBytes.addAndGet(-bytes);
  }

  long heldBytes() {
    return heldBytes.get();
  }

  /** Writes queued messages as long as the stream is ready. */
  void drain() {
    failStop.run("a stream between processes", writeFrames);
  }

  private void writeFrames() {
    // Reset before reading the queue: a message added later schedules another drain.
    scheduled.set(false);
    while (!queue.isEmpty() && stream.isReady()) {
      var frame = new ArrayList<T>();
      long bytes = 0;
      while (bytes < FRAME_BYTES) {
        var message = queue.peek();
        if (message == null) break;
        int more = size.applyAsInt(message);
        if (!frame.isEmpty() && bytes + more > FRAME_BYTES) break;
        queue.poll();
        frame.add(message);
        bytes += more;
      }
      stream.write(frame, bytes);
    }
  }

  /** Visits the queued messages without removing them. */
  void forEach(Consumer<T> consumer) {
    queue.forEach(consumer);
  }

  /** Removes all queued messages. */
  void removeAll(Consumer<T> consumer) {
    for (var message = queue.poll(); message != null; message = queue.poll()) consumer.accept(message);
  }
}
