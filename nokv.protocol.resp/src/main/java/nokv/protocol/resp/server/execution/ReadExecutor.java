package nokv.protocol.resp.server.execution;

import nokv.api.NoKVException;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.limit.TimeSlice;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.server.connection.ClientMemoryException;
import nokv.protocol.resp.server.connection.ClientMemoryLimiter;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.server.statistics.RequestTimes.Stage;
import nokv.runtime.fetch.FetchWaits;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;

/**
 * Executes pipelines that write nothing, and hands them back to their connection. It stops where the client has to read
 * its replies first, or where a request turns out to need a batch of writes. Thread-safe; a {@link Call} belongs to one
 * thread.
 */
public record ReadExecutor(CommandRunner runner, ClientMemoryLimiter memory) {
  /**
   * Executes a pipeline and hands it back.
   *
   * @return false if the next request misses the memory or is too long for an event loop; the caller continues then
   */
  boolean execute(Pipeline pipeline, Call call) {
    return attempt(pipeline, call, false) == null;
  }

  /** Executes a pipeline on a task, which waits for its reads, and hands it back. */
  void executeWaiting(Pipeline pipeline, Call call, boolean prefetches) {
    new FetchWaits(() -> enter(pipeline, Stage.FETCH), () -> enter(pipeline, Stage.EXECUTE))
        .observe(() -> proceed(pipeline, call, prefetches));
    pipeline.connection.onExecuted(pipeline);
  }

  /**
   * Like {@link #execute}.
   *
   * @param prefetches true = looks up the keys of several requests together
   * @return why the next request must run again; null = handed back
   */
  @Nullable
  RerunException attempt(Pipeline pipeline, Call call, boolean prefetches) {
    RerunException obstacle = proceed(pipeline, call, prefetches);
    if (obstacle == null) pipeline.connection.onExecuted(pipeline);
    else enter(pipeline, obstacle.isMiss() ? Stage.FETCH : Stage.QUEUE);
    return obstacle;
  }

  /** Returns a step for an event loop that stops the node if it throws, because the reads of others wait for it. */
  Runnable guard(Runnable step) {
    return () -> runner.context().environment().failStop().run("the reads of Redis clients", step);
  }

  void enter(Pipeline pipeline, Stage stage) {
    pipeline.times.enter(stage, runner.context().clock().nanos());
  }

  private @Nullable RerunException proceed(Pipeline pipeline, Call call, boolean prefetches) {
    ClientMemoryLimiter.ReadReservation values = memory.threadReservation();
    values.begin();
    try {
      enter(pipeline, Stage.EXECUTE);
      call.keys.heap.begin(memory.headroomBytes());
      return executeRequests(pipeline, call, prefetches, values);
    } catch (RuntimeException | Error e) {
      // The connection drops the remaining requests when it gets the pipeline back.
      pipeline.connection.closeAfterDefect(e);
      return null;
    } finally {
      values.end();
      call.clear();
    }
  }

  private @Nullable RerunException executeRequests(Pipeline pipeline, Call call, boolean prefetches,
      ClientMemoryLimiter.ReadReservation values) {
    int first = pipeline.next;
    RerunException obstacle = null;
    int together = first;
    TimeSlice slice = Thread.currentThread().isVirtual() ? new TimeSlice() : null;
    while (obstacle == null && !pipeline.isStopped() && pipeline.access().compareTo(Access.READ) <= 0) {
      if (slice != null) slice.check();
      if (prefetches && pipeline.next >= together) {
        together = Math.min(pipeline.next + pipeline.prefetchCount, pipeline.requests.size());
        call.prefetch(pipeline.requests.subList(pipeline.next, together));
      }
      obstacle = executeNext(pipeline, call, values);
    }
    // Replies may be so long that only a few of them are made at a time.
    if (prefetches) pipeline.prefetchCount = Math.clamp(2L * (pipeline.next - first), 1, Pipeline.MAX_PREFETCH);
    return obstacle;
  }

  /**
   * For a store across a network: all requests of the pipeline read from one snapshot, so that their keys take one
   * round trip instead of one each.
   */
  void executeRemotely(Pipeline pipeline, Call call) {
    enter(pipeline, Stage.FETCH);
    executeWaiting(pipeline, call, takeSnapshot(call.keys, pipeline));
    call.view.releaseSnapshot();
  }

  /**
   * Returns true if the pipeline now reads from a snapshot. Not used for a tracking client: its keys must be remembered
   * before they are read.
   */
  private static boolean takeSnapshot(Keyspace keys, Pipeline pipeline) {
    if (pipeline.requests.size() == 1 || pipeline.requests.stream().anyMatch(Request::isTracked)) return false;
    try {
      keys.view.holdSnapshot();
      return true;
    } catch (NoKVException e) {
      RequestDeadline.onFailure(e);
      return false; // no timestamps: single keys can still be read, other commands report the failure themselves
    }
  }

  private @Nullable RerunException executeNext(Pipeline pipeline, Call call,
      ClientMemoryLimiter.ReadReservation values) {
    Request request = pipeline.requests.get(pipeline.next);
    long mark = pipeline.reply.mark();
    try {
      runner.execute(call, pipeline, pipeline.next);
    } catch (RerunException e) {
      pipeline.reply.rewind(mark);
      return e;
    } catch (NoKVException e) {
      long replied = pipeline.reply.mark() - mark;
      pipeline.reply.rewind(mark);
      if (!(e instanceof ClientMemoryException shortage && pipeline.awaitMemory(replied + shortage.missingBytes))) {
        runner.replyFailure(request, pipeline.reply, e);
        RequestDeadline.onFailure(e);
      }
    } catch (RuntimeException | Error e) {
      pipeline.reply.rewind(mark);
      runner.replyFailure(request, pipeline.reply, runner.toFailure(e));
    }
    values.endRequest();
    if (call.takeWait() instanceof Call.Wait wish) pipeline.continueAsWrite(wish.retryArguments());
    else if (pipeline.missingReplyBytes == 0) pipeline.next++;
    return null;
  }
}
