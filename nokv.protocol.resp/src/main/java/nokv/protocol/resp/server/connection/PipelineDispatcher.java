package nokv.protocol.resp.server.connection;

import java.util.concurrent.TimeUnit;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.server.statistics.RequestTimes.Stage;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;

/**
 * Has the pipelines of one connection executed, one at a time, so that replies are sent in order. A pipeline pauses
 * while it waits for the client to read, or for the memory of a reply. Confined to the event loop, except methods
 * marked thread-safe.
 */
final class PipelineDispatcher {
  private final Connection connection;
  private final ConnectionContext server;
  private @Nullable Pipeline executing;
  /** The executing pipeline, if it is paused. */
  private @Nullable Pipeline paused;
  /** True if the paused pipeline has asked for the memory of a reply. */
  private boolean replyAwaited;

  PipelineDispatcher(Connection connection, ConnectionContext server) {
    this.connection = connection;
    this.server = server;
  }

  /** Returns true if a pipeline is executing, paused or not. */
  boolean isExecuting() {
    return executing != null;
  }

  boolean isPaused() {
    return paused != null;
  }

  long executingBytes() {
    return executing == null ? 0 : executing.bytes();
  }

  /** Starts the pending pipeline, unless one is executing or the client must read first. */
  void dispatch() {
    Pipeline pipeline = connection.reader.pending;
    if (pipeline == null || executing != null || connection.sender().mustWaitForClient()) return;
    // The client may have learnt of a change from elsewhere and ask about it: send its invalidations first.
    if (connection.pushes.hasIncoming()) connection.pushes.take();
    connection.reader.pending = null;
    executing = pipeline;
    if (connection.isDraining()) pipeline.closesConnection = true;
    server.executor().accept(pipeline);
  }

  /** Completes a pipeline that its executor has handed back, or pauses it. */
  void handleExecuted(Pipeline pipeline) {
    try {
      completeOrPause(pipeline);
    } catch (RuntimeException | Error e) {
      connection.closeAfterDefect(e);
    }
  }

  private void completeOrPause(Pipeline pipeline) {
    long now = server.clock().nanos();
    pipeline.times.enter(pipeline.missingReplyBytes > 0 ? Stage.QUEUE : Stage.CLIENT, now);
    if (!pipeline.isFinished() && !(connection.isClosed() && pipeline.access().compareTo(Access.READ) <= 0)) {
      sendAndPause(pipeline);
      return;
    }
    executing = null;
    pipeline.endWatches(server.listener());
    connection.session().lastActiveNanos = now;
    connection.session().lastReplyBytes = pipeline.reply.mark();
    server.listener().onExecuted();
    server.metrics().latency.update(now - pipeline.startNanos, TimeUnit.NANOSECONDS);
    server.metrics().slowRequests.record(pipeline.times);
    if (connection.reader.pending instanceof Pipeline next) next.times.follow(pipeline.times);
    connection.completePipeline(pipeline);
    connection.updateMemoryUsage();
  }

  /** Sends a part of the replies. The remaining requests are executed when the client has read most of them. */
  private void sendAndPause(Pipeline pipeline) {
    boolean wasGone = connection.isClosed();
    ReplyWriter replies = pipeline.reply;
    pipeline.reply = connection.newReply();
    if (!connection.sender().send(replies, false) && !wasGone) pipeline.outputOverflowed = true;
    paused = pipeline;
    resumeExecution();
  }

  void resumeExecution() {
    Pipeline pipeline = paused;
    if (pipeline == null || !connection.isClosed() && connection.sender().mustWaitForClient()) return;
    if (pipeline.missingReplyBytes > 0 && !connection.isClosed()) {
      if (pipeline.memoryWaitRequest != pipeline.next) pipeline.memoryWaitStartNanos = server.clock().nanos();
      pipeline.memoryWaitRequest = pipeline.next;
      if (!replyAwaited) {
        server.memory().awaitReply(connection, pipeline.missingReplyBytes, pipeline.memoryWaitStartNanos);
      }
      replyAwaited = true;
      return;
    }
    pipeline.missingReplyBytes = 0;
    paused = null;
    if (pipeline.outputOverflowed || connection.isClosed() && pipeline.access().compareTo(Access.READ) <= 0)
      handleExecuted(pipeline);
    else
      connection.eventLoop().execute(() -> server.executor().accept(pipeline));
  }

  /**
   * Continues after a wait for memory. Thread-safe.
   *
   * @param room false = the wait timed out
   */
  void onReplyDecided(boolean room) {
    connection.eventLoop().execute(connection.guard(() -> {
      replyAwaited = false;
      Pipeline pipeline = paused;
      if (pipeline == null || pipeline.missingReplyBytes == 0) return;
      pipeline.missingReplyBytes = 0;
      pipeline.memoryWaitTimedOut = !room;
      resumeExecution();
    }));
  }
}
