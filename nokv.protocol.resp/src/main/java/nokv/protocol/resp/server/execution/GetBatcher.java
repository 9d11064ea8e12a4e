package nokv.protocol.resp.server.execution;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.data.RedisKey;
import nokv.protocol.resp.server.connection.Pipeline;
import org.jspecify.annotations.Nullable;

/**
 * Executes GET, the most frequent read, for one event loop of a gateway. When the loop has read from all its sockets,
 * it asks the cluster for all their keys at once, and replies as the records arrive. No thread waits for them. Confined
 * to the event loop.
 */
final class GetBatcher {
  /** A longer key may exceed the limit when it is encoded, for which the command has its own error. */
  private static final int MAX_KEY_BYTES = 1024;

  private final ReadExecutor reads;
  private final Call call;
  private final Consumer<Pipeline> fallback;
  private List<Pipeline> waiting = new ArrayList<>();

  /** @param fallback executes a GET that needs more than one record */
  GetBatcher(ReadExecutor reads, Call call, Consumer<Pipeline> fallback) {
    this.reads = reads;
    this.call = call;
    this.fallback = fallback;
  }

  static boolean accepts(Pipeline pipeline) {
    Request first = pipeline.requests.getFirst();
    return pipeline.requests.size() == 1 && first.command() != null && first.command().name().equals("get")
        && !first.isTracked() && first.args()[1].length <= MAX_KEY_BYTES;
  }

  void add(Pipeline pipeline) {
    if (waiting.isEmpty()) pipeline.connection.eventLoop().execute(this::fetch);
    waiting.add(pipeline);
  }

  private void fetch() {
    List<Pipeline> pipelines = waiting;
    waiting = new ArrayList<>();
    var keys = new ArrayList<byte[]>(pipelines.size());
    for (Pipeline pipeline : pipelines) {
      Request get = pipeline.requests.getFirst();
      keys.add(RedisKey.metadata(get.args()[1], get.db()));
    }
    var records = call.keys.fetch(keys);
    for (int i = 0; i < pipelines.size(); i++) replyWhenDone(pipelines.get(i), records.get(i).toCompletableFuture());
  }

  private void replyWhenDone(Pipeline pipeline, CompletableFuture<byte @Nullable []> record) {
    var _ = record.whenComplete((found, failure) -> {
      try {
        pipeline.connection.eventLoop().execute(() -> {
          if (call.keys.useFetched(record)) reads.execute(pipeline, call);
          else fallback.accept(pipeline);
          call.keys.useStore();
        });
      } catch (RejectedExecutionException e) { // the server has stopped
        pipeline.connection.onExecuted(pipeline);
      }
    });
  }
}
