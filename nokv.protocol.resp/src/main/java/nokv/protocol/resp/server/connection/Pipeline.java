package nokv.protocol.resp.server.connection;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.MultiState;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.storage.data.Preparation;
import nokv.protocol.resp.server.statistics.RequestTimes;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;

/**
 * A pipeline: the requests that one connection has sent together, and the buffer for their replies, in the same order.
 * Built by the event loop, executed by one thread at a time, then handed back.
 */
public final class Pipeline {
  /** Maximum number of requests whose keys are read together. */
  public static final int MAX_PREFETCH = 64;
  /** Maximum number of requests in a prompt pipeline that read elements of collections. */
  private static final int MAX_SHORT_REQUESTS = 16;

  /** Replaces the replies between two marks; equal marks insert. */
  private record Edit(long start, long end, Consumer<ReplyWriter> content) {}

  /** The reply between two marks holds only if a stage succeeds. */
  private record Outcome(long start, long end, CompletableFuture<?> stage) {
    Edit failure() {
      String text = stage.exceptionNow() instanceof RedisError error ? error.text() : "ERR " + stage.exceptionNow();
      return new Edit(start, end, reply -> reply.error(text));
    }
  }

  public final Connection connection;
  public final List<Request> requests = new ArrayList<>();
  /** Replaced when a part of the replies is sent ahead. */
  public ReplyWriter reply;
  final long startNanos;
  public final RequestTimes times;
  /** The strongest access of any request. */
  private Access access = Access.NONE;
  private boolean prompt = true;
  /** True if a request may wait for other gateways, or for the script of another batch. */
  private boolean waitsOnCluster;
  private int shortRequests;
  private long bytes;
  /** Number of requests whose keys are read together next time. */
  public int prefetchCount = MAX_PREFETCH;
  /** Index of the next request to execute. */
  public int next;
  /** Has run for the next request; null = nothing has. */
  public @Nullable Preparation prepared;
  /** The replies exceed the output limit: execution stops and the connection is closed. */
  public boolean outputOverflowed;
  /**
   * Memory that was missing for the reply to the next request, which is executed again when it is available; 0 = none.
   */
  public long missingReplyBytes;
  /** When the request {@link #memoryWaitRequest} began to wait for memory. */
  long memoryWaitStartNanos;
  int memoryWaitRequest = -1;
  /** The wait for memory timed out: a reply that does not fit is now an error. */
  boolean memoryWaitTimedOut;
  /** The connection is closed after these replies. */
  public boolean closesConnection;
  /** True while it may write, and CLIENT PAUSE has to wait for it. */
  public boolean delaysPause;
  /** Start of the reply to the command that is being executed. */
  private long commandMark;
  private @Nullable Request command;
  /** The place of that command; null = it has caused no messages so far. */
  private @Nullable ReplyPlace place;
  /** Messages to the connection itself; null = none. */
  private @Nullable List<ReplyPlace.Message> messages;
  /**
   * Other connections whose messages are sent before these replies: for each event loop the last one, since a loop
   * sends in order. Null = none.
   */
  private @Nullable Map<EventLoop, Connection> awaited;
  /** Completes before these replies are sent; null = none. */
  private @Nullable CompletionStage<?> awaitedStage;
  /** Those of the replies that are not sent yet; null = none. */
  private @Nullable List<Outcome> outcomes;
  /** The replies are dropped, and the connection is closed after the execution. */
  boolean unanswered;
  /** The transactions with watches whose EXEC is among the requests; null = none. */
  private @Nullable List<MultiState> watchers;

  Pipeline(Connection connection, ReplyWriter reply, long startNanos) {
    this.connection = connection;
    this.reply = reply;
    this.startNanos = startNanos;
    this.times = new RequestTimes(startNanos);
  }

  void add(Request request) {
    requests.add(request);
    bytes += request.bytes();
    if (request.access().compareTo(access) > 0) access = request.access();
    if (request.isShort()) shortRequests++;
    prompt &= request.isPrompt() && shortRequests <= MAX_SHORT_REQUESTS;
    waitsOnCluster |= request.isTracked() || prompt && request.isShort() && request.runsScript();
  }

  void addWatcher(MultiState transaction) {
    if (watchers == null) watchers = new ArrayList<>();
    watchers.add(transaction);
  }

  /** Call it when no further request of the pipeline will be executed. */
  void endWatches(ConnectionListener listener) {
    if (watchers != null) watchers.forEach(listener::onDiscarded);
  }

  /**
   * Makes the next request a write, because it has to block. The rest runs with it.
   *
   * @param changed its arguments from now on; null = the same
   */
  public void continueAsWrite(byte @Nullable [][] changed) {
    Request write = requests.get(next).asWrite();
    requests.set(next, changed == null ? write : write.withArguments(changed));
    access = Access.UPDATE;
  }

  // Messages that the commands cause

  public void beginCommand(Request request) {
    commandMark = reply.mark();
    command = request;
  }

  public void endCommand() {
    if (place == null) return;
    place.end(reply.mark());
    place = null;
  }

  /** Returns the place of the command that is being executed. */
  public ReplyPlace place() {
    if (place == null) place = new ReplyPlace(this, commandMark, Objects.requireNonNull(command));
    return place;
  }

  void add(ReplyPlace.Message message) {
    if (messages == null) messages = new ArrayList<>();
    messages.add(message);
  }

  void awaitMessages(Connection other) {
    if (awaited == null) awaited = new HashMap<>();
    awaited.put(other.eventLoop(), other);
  }

  /** Delays the replies until a stage, which must not depend on the client, has completed. */
  public void await(CompletionStage<?> stage) {
    awaitedStage = awaitedStage == null ? stage : awaitedStage.thenCombine(stage, (first, second) -> second);
  }

  /** See {@link Session#replyOutcome}. */
  Consumer<CompletionStage<?>> outcomeAt(long start, long end) {
    if (Objects.requireNonNull(command).isMuted()) return this::await;
    return stage -> {
      if (outcomes == null) outcomes = new ArrayList<>();
      var outcome = new Outcome(start, end, stage.toCompletableFuture());
      outcomes.add(outcome);
      await(outcome.stage);
    };
  }

  /** Returns true if a reply may still turn into an error. */
  boolean hasOpenOutcome() {
    return outcomes != null && outcomes.stream().anyMatch(each -> !each.stage.isDone());
  }

  /** Returns true if the replies are delayed by {@link #await}. */
  public boolean isAwaiting() {
    return awaitedStage != null;
  }

  /**
   * Inserts the messages to the connection itself into the replies, and the errors of failed outcomes.
   *
   * @param replies creates an empty buffer for replies
   */
  void insertMessages(Supplier<ReplyWriter> replies) {
    if (messages == null && outcomes == null) return;
    var edits = new ArrayList<Edit>();
    if (messages != null) for (var each : messages) edits.add(new Edit(each.mark(), each.mark(), each::writeTo));
    if (outcomes != null) {
      for (Outcome each : outcomes) if (each.stage.isCompletedExceptionally()) edits.add(each.failure());
    }
    messages = null;
    outcomes = null;
    edits.sort(Comparator.comparingLong(Edit::start));
    ReplyWriter complete = replies.get();
    var pieces = new ArrayList<ByteBuf>();
    reply.handOver(pieces::add);
    ByteBuf before = Unpooled.wrappedBuffer(pieces.toArray(ByteBuf[]::new));
    reply = complete;
    try {
      for (Edit edit : edits) {
        copy(before, edit.start);
        edit.content.accept(complete);
        before.skipBytes((int) (edit.end - edit.start));
      }
      copy(before, before.writerIndex());
    } catch (ReplyWriter.OutputLimitException e) {
      outputOverflowed = true;
    } finally {
      before.release();
    }
  }

  private void copy(ByteBuf from, long end) {
    var bytes = new byte[Math.clamp(end - from.readerIndex(), 0, from.readableBytes())];
    from.readBytes(bytes);
    reply.encoded(bytes);
  }

  /**
   * Runs an action when the messages to other connections have left. Returns false if there are none; the action is
   * then left to the caller.
   */
  boolean afterMessages(Runnable action) {
    CompletionStage<?> stage = awaitedStage;
    if (stage != null) {
      awaitedStage = null;
      stage.whenComplete((done, failure) -> action.run());
      return true;
    }
    Map<EventLoop, Connection> others = awaited;
    if (others == null) return false;
    awaited = null;
    var left = new AtomicInteger(others.size());
    Runnable sent = () -> {
      if (left.decrementAndGet() == 0) action.run();
    };
    for (Connection other : others.values()) other.pushes.afterMessages(sent);
    return true;
  }

  public Access access() {
    return access;
  }

  /** Returns true if an event loop may execute all requests, see {@link Request#isPrompt}. */
  public boolean isPrompt() {
    return prompt;
  }

  /** Like {@link #isPrompt}, for a gateway. */
  public boolean isPromptOnCluster() {
    return prompt && !waitsOnCluster;
  }

  /** Returns true if a prompt pipeline may read elements of collections. */
  public boolean readsElements() {
    return shortRequests > 0;
  }

  /** Approximate memory usage of the requests. */
  public long bytes() {
    return bytes;
  }

  /** Makes the next request wait for memory. Returns false if it has already waited too long, or can never fit. */
  public boolean awaitMemory(long bytes) {
    if (memoryWaitTimedOut) {
      memoryWaitTimedOut = false;
      return false;
    }
    if (!connection.memoryUsage.canFitReply(bytes)) return false;
    missingReplyBytes = bytes;
    return true;
  }

  /** Drops the remaining requests and closes the connection. Called by the thread that owns the pipeline. */
  public void abandon() {
    prepared = null;
    next = requests.size();
    unanswered = true;
    connection.closeNow();
    connection.onExecuted(this);
  }

  public boolean isFinished() {
    return outputOverflowed || next == requests.size();
  }

  /** Returns true if the replies must be sent before the execution continues: the client may not be reading. */
  public boolean isReplyFull() {
    return reply.mark() >= ReplyWriter.PIECE_BYTES;
  }

  /** Returns true if the execution stops here and the pipeline is handed back. */
  public boolean isStopped() {
    return isFinished() || isReplyFull() || missingReplyBytes > 0;
  }

  public Access nextAccess() {
    return requests.get(next).access();
  }
}
