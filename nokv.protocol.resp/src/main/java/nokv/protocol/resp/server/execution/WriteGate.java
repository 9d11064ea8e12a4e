package nokv.protocol.resp.server.execution;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import nokv.protocol.resp.server.connection.Pipeline;
import org.jspecify.annotations.Nullable;

/**
 * Counts the pipelines that have entered the {@link WriteExecutor} before a pause. Its queue does not show them all: a
 * pipeline leaves it to wait for a fetch, and joins it again for each further commit. Thread-safe.
 */
final class WriteGate {
  private final AtomicInteger inside = new AtomicInteger();
  private final AtomicReference<@Nullable Runnable> onEmpty = new AtomicReference<>();
  private volatile boolean closed;

  /** Counts a pipeline until {@link #leave}. Returns false instead if the gate is closed. */
  boolean enter(Pipeline pipeline) {
    if (closed) return false;
    pipeline.delaysPause = true;
    inside.incrementAndGet();
    // Either this thread sees the closed gate, or the closing thread sees the count.
    if (!closed) return true;
    leave(pipeline);
    return false;
  }

  void leave(Pipeline pipeline) {
    if (!pipeline.delaysPause) return;
    pipeline.delaysPause = false;
    if (inside.decrementAndGet() == 0 && closed) reportIfEmpty();
  }

  /** Closes the gate, and runs an action when all counted pipelines have left. */
  void close(Runnable action) {
    closed = true;
    onEmpty.set(action);
    reportIfEmpty();
  }

  private void reportIfEmpty() {
    if (onEmpty.get() instanceof Runnable action && inside.get() == 0 && onEmpty.compareAndSet(action, null))
      action.run();
  }

  void open() {
    onEmpty.set(null);
    closed = false;
  }

  boolean isClosed() {
    return closed;
  }
}
