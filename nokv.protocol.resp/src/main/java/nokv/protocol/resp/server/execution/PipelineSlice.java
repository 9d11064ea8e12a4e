package nokv.protocol.resp.server.execution;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.storage.data.Preparation;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.server.connection.Pipeline;
import org.jspecify.annotations.Nullable;

/** The requests {@code from} to {@code end} of a pipeline in one batch, and how far their execution has come. */
final class PipelineSlice {
  final Pipeline pipeline;
  final int from;
  /** Lowered when requests leave the batch. */
  int end;
  /** When its requests began to wait for their execution. */
  final long sinceNanos;
  /** Start of its replies. */
  private final long mark;
  /** End of the executed requests. */
  int to;
  /** Set if request {@code to} is blocked. */
  BlockedClients.@Nullable Waiter waiter;
  /** Set if request {@code to} waits for this work. */
  @Nullable
  Preparation preparation;
  /** The last one of the pipeline, perhaps from an earlier batch. */
  @Nullable
  Deferral deferral;

  PipelineSlice(Pipeline pipeline, int from, int end, long sinceNanos, @Nullable Deferral deferral) {
    this.pipeline = pipeline;
    this.from = from;
    this.end = end;
    this.sinceNanos = sinceNanos;
    this.deferral = deferral;
    this.mark = pipeline.reply.mark();
    this.to = end;
  }

  List<Request> requests() {
    return pipeline.requests.subList(from, end);
  }

  /** Takes a request and those after it out of the batch. */
  void defer(Deferral reason) {
    deferral = reason;
    end = reason.index();
    to = end;
  }

  /** Forgets an execution that had no effect. */
  void rewind() {
    pipeline.reply.rewind(mark);
    pipeline.outputOverflowed = false;
    pipeline.missingReplyBytes = 0;
    to = end;
    preparation = null;
    waiter = null;
  }

  /** Returns true if the requests access one key of one database, and nothing else. */
  boolean hasOneKey() {
    var encoded = new ArrayList<byte[]>(1);
    for (Request request : requests()) {
      if (request.access().compareTo(Access.READ) < 0) continue;
      int before = encoded.size();
      request.forEachKey((key, database) -> encoded.add(RedisKey.metadata(key, database)));
      if (request.transaction() != null || request.runsScript() || encoded.size() != before + 1
          || !Arrays.equals(encoded.getFirst(), encoded.getLast()))
        return false;
    }
    return true;
  }
}
