package nokv.protocol.resp.server.execution;

import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.server.connection.Pipeline;
import org.jspecify.annotations.Nullable;

/**
 * Executes GET, the most frequent read, for one event loop of a gateway. When the loop has read from all its sockets,
 * it asks the cluster for all their keys at once, and replies as the records arrive. No thread waits for them. While
 * many keys are on their way, the next ones gather, for a millisecond at most. Confined to the event loop.
 */
final class GetBatcher {
  /** After a smaller fetch the loop is not busy, so that waiting would only delay the next keys. */
  private static final int MIN_BUSY_KEYS = 4;
  private static final long GATHER_MICROS = 1_000;
  /** A longer key may exceed the limit when it is encoded, for which the command has its own error. */
  private static final int MAX_KEY_BYTES = 1024;

  private final ReadExecutor reads;
  private final Call call;
  private final Consumer<Pipeline> fallback;
  private final Runnable guardedFetch;
  private List<Pipeline> waiting = new ArrayList<>();
  /** The requests of the last fetch, as long as the next one waits for their first record; otherwise null. */
  private @Nullable List<Pipeline> awaited;
  private @Nullable Future<?> endOfWait;

  /** @param fallback executes a GET that needs more than one record */
  GetBatcher(ReadExecutor reads, Call call, Consumer<Pipeline> fallback) {
    this.reads = reads;
    this.call = call;
    this.fallback = fallback;
    this.guardedFetch = reads.guard(this::fetch);
  }

  static boolean accepts(Pipeline pipeline) {
    Request first = pipeline.requests.getFirst();
    return pipeline.requests.size() == 1 && first.command() != null && first.command().has(Flag.ONE_RECORD)
        && !first.isTracked() && first.args()[1].length <= MAX_KEY_BYTES;
  }

  void add(Pipeline pipeline) {
    waiting.add(pipeline);
    if (waiting.size() > 1) return;
    EventLoop loop = pipeline.connection.eventLoop();
    if (awaited == null) loop.execute(guardedFetch);
    else endOfWait = loop.schedule(guardedFetch, GATHER_MICROS, TimeUnit.MICROSECONDS);
  }

  @SuppressWarnings("ReferenceEquality")
  private void onRecord(List<Pipeline> fetched) {
    if (fetched != awaited) return;
    awaited = null;
    if (endOfWait != null && endOfWait.cancel(false)) fetch();
  }

  private void fetch() {
    List<Pipeline> pipelines = waiting;
    waiting = new ArrayList<>();
    awaited = pipelines.size() < MIN_BUSY_KEYS ? null : pipelines;
    endOfWait = null;
    var keys = new ArrayList<byte[]>(pipelines.size());
    for (Pipeline pipeline : pipelines) {
      Request get = pipeline.requests.getFirst();
      keys.add(RedisKey.metadata(get.args()[1], get.db()));
    }
    List<CompletionStage<byte @Nullable []>> records;
    try {
      records = call.keys.fetch(keys);
    } catch (RuntimeException e) { // each GET finds out its own error
      pipelines.forEach(fallback);
      return;
    }
    for (int i = 0; i < pipelines.size(); i++) replyWhenDone(pipelines, i, records.get(i).toCompletableFuture());
  }

  private void replyWhenDone(List<Pipeline> fetched, int index, CompletableFuture<byte @Nullable []> record) {
    Pipeline pipeline = fetched.get(index);
    var _ = record.whenComplete((found, failure) -> {
      try {
        pipeline.connection.eventLoop().execute(reads.guard(() -> {
          onRecord(fetched);
          if (call.keys.useFetched(record)) reads.execute(pipeline, call);
          else fallback.accept(pipeline);
          call.keys.useStore();
        }));
      } catch (RejectedExecutionException e) { // the server has stopped
        pipeline.connection.onExecuted(pipeline);
      }
    });
  }
}
