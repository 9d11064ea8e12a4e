package nokv.protocol.resp.server.execution;

import java.util.Objects;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.server.connection.ReplyPlace;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;

/** A request of a batch, and where a {@link Lane} keeps its reply and its events. */
final class LaneRequest implements Call.Origin {
  final PipelineSlice slice;
  final Request request;
  /** The next request of the same group; null = there is none. */
  @Nullable
  LaneRequest next;
  private @Nullable Lane lane;
  private int replyStart;
  private int replyEnd;
  /** Marks of the lane's {@link ChangeSet}. */
  private long effectsStart;
  private long effectsEnd;
  /** Null = the request has caused no messages. */
  private @Nullable ReplyPlace place;

  LaneRequest(PipelineSlice slice, Request request) {
    this.slice = slice;
    this.request = request;
  }

  @Override
  public ReplyPlace place() {
    if (place == null) place = new ReplyPlace(slice.pipeline, 0, request);
    return place;
  }

  void onExecuted(Lane executor, int replyFrom, int replyTo, long effectsFrom) {
    lane = executor;
    replyStart = replyFrom;
    replyEnd = replyTo;
    effectsStart = effectsFrom;
    effectsEnd = executor.changes.mark();
  }

  /** Appends the reply to those of the pipeline. */
  void copyReply() {
    ReplyWriter replies = slice.pipeline.reply;
    long start = replies.mark();
    replies.encoded(Objects.requireNonNull(lane).reply(replyStart, replyEnd));
    if (place != null) place.moveTo(start, replies.mark());
  }

  /** Counts the request as executed by its batch. */
  void addTo(ChangeSet batch) {
    batch.addEffectsOf(Objects.requireNonNull(lane).changes, effectsStart, effectsEnd);
    slice.to++;
  }
}
