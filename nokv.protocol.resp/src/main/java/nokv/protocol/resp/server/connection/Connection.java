package nokv.protocol.resp.server.connection;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.ssl.SslHandler;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import javax.net.ssl.SSLException;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.MultiState;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.settings.OutputBufferLimit;
import nokv.protocol.resp.settings.RespOptions;
import nokv.protocol.resp.wire.ProtocolException;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.protocol.resp.wire.RequestParser;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One client connection. Parses requests and has them executed as a pipeline ({@link Pipeline}), one pipeline at a
 * time, so that replies are sent in order. Requests that arrive meanwhile gather in the next pipeline; beyond a limit
 * the socket is not read until the current one is complete. Confined to the event loop, except methods marked
 * thread-safe.
 */
@SuppressWarnings("FutureReturnValueIgnored") // nothing depends on the result of closing a channel
public final class Connection extends ChannelInboundHandlerAdapter {
  private static final Logger LOG = LoggerFactory.getLogger(Connection.class);
  private static final int FIRST_REPLY_BYTES = 512;
  private static final long LINGER_MILLIS = 1000;
  private static final long MESSAGE_MILLIS = 10;
  private static final byte[] EVICTION_ERROR = ("-OOM client closed: pending requests exceed 'maxmemory-clients' and "
      + "this client holds the most."
      + " Send smaller requests, fewer between MULTI and EXEC, or raise the limit\r\n")
      .getBytes(StandardCharsets.ISO_8859_1);

  /** A connection only moves forward through these states, and may skip some. */
  private enum State {
    OPEN,
    /** Accepts no more requests, but answers the pending ones: after QUIT, a protocol error, or a close. */
    DRAINING,
    /** Has all replies, and waits until the channel has taken them. */
    FLUSHING,
    /** Waits until the channel has sent the last reply. */
    CLOSING,
    /** Has sent all replies, and discards further input until the client closes. */
    LINGERING,
    /** Sends nothing more. */
    CLOSED
  }

  private final ConnectionContext server;
  private final RequestParser parser;
  private @Nullable ChannelHandlerContext channelContext;
  private @Nullable Session session;
  /** Requests that have arrived and are not being executed. */
  private @Nullable Pipeline pendingPipeline;
  private @Nullable Pipeline executingPipeline;
  /** The executing pipeline, if it waits for the client to read its replies or for memory. */
  private @Nullable Pipeline pausedPipeline;
  private @Nullable OutputQueue output;
  private final ClientMemoryLimiter.ClientUsage memoryUsage;
  private final ReplyWriter.Memory replyMemory;
  /** Input received after a large argument that waits for memory. */
  private final Deque<ByteBuf> unparsed = new ArrayDeque<>();
  /** Messages from other threads that the event loop has not taken yet. Thread-safe. */
  private final Queue<Consumer<ReplyWriter>> incomingPushes = new ConcurrentLinkedQueue<>();
  /** Messages to send after the replies of the executing pipeline. */
  private final Queue<ReplyWriter> outgoingPushes = new ArrayDeque<>();
  private long pushedBytes;
  /** Unsent bytes at the last idle check. */
  private long unreadBytes;
  /** True if a callback is pending for the moment when the socket has taken its output. */
  private boolean flushAwaited;
  /** True if the paused pipeline has asked for the memory of a reply. */
  private boolean replyAwaited;
  /** When the client last sent or read something; recorded only while it holds much memory. */
  private volatile long lastActiveNanos;
  /** When the output exceeded the client's soft limit; 0 = it does not. */
  private long softLimitExceededMillis;
  private volatile State state = State.OPEN;
  /** The client has closed its sending side and may still read. */
  private volatile boolean inputClosed;
  /** The server closes the connection; the client may still be sending. */
  private boolean lingersOnClose;
  /** Takes the place of this handler after the current replies; null = none does. */
  private volatile @Nullable ChannelHandler successor;
  /** Takes over the socket after the current request; null = none. */
  private @Nullable ChannelHandler replacement;
  /** The blocked request of this connection. */
  public volatile @Nullable BlockedRequest blockedRequest;

  public Connection(ConnectionContext server) {
    this.server = server;
    this.memoryUsage = server.memory().new ClientUsage();
    this.replyMemory = server.memory()::reserveForReply;
    RespOptions options = server.options();
    this.parser = new RequestParser(options.maxBulkBytes(), options.maxArguments(), options.maxRequestBytes(),
        ClientMemoryLimiter.LARGE_ARGUMENT_BYTES);
  }

  public EventLoop eventLoop() {
    return channelContext().channel().eventLoop();
  }

  /** Returns true if the connection carries a replication stream. */
  public boolean isReplicating() {
    return session != null && session.replicating;
  }

  public boolean isAdmitted() {
    return session != null;
  }

  public Session session() {
    return Objects.requireNonNull(session);
  }

  private ChannelHandlerContext channelContext() {
    return Objects.requireNonNull(channelContext);
  }

  private OutputQueue output() {
    return Objects.requireNonNull(output);
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    channelContext = ctx;
    output = new OutputQueue(ctx, this::onWritable);
    if (!server.connections().register(this)) {
      advanceTo(State.DRAINING);
      byte[] refusal = "-ERR max number of clients reached\r\n".getBytes(StandardCharsets.ISO_8859_1);
      ctx.writeAndFlush(Unpooled.wrappedBuffer(refusal)).addListener(ChannelFutureListener.CLOSE);
      return;
    }
    session = new Session(this, server.connections().nextClientId(), server.acl(), server.clock(),
        addressText(ctx.channel().remoteAddress()), addressText(ctx.channel().localAddress()));
  }

  private static String addressText(SocketAddress address) {
    return address instanceof InetSocketAddress inet
        ? inet.getAddress().getHostAddress() + ":" + inet.getPort()
        : String.valueOf(address);
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    advanceTo(State.CLOSED);
    server.connections().unregister(this);
    unsubscribeAll();
    server.listener().onClosed(this);
    BlockedRequest waiting = blockedRequest;
    if (waiting != null) waiting.end(reply -> {});
    dropPendingRequests();
    if (output != null) output.clear();
    for (ReplyWriter pushed : outgoingPushes) pushed.release();
    outgoingPushes.clear();
    updateMemoryUsage();
    memoryUsage.updateUnread(0);
    memoryUsage.endKeeping();
    resumeExecution();
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    boolean lost = cause instanceof IOException || cause.getCause() instanceof SSLException;
    if (lost) LOG.debug("connection of {} lost: {}", ctx.channel().remoteAddress(), cause.getMessage());
    else LOG.error("connection of {} closed", ctx.channel().remoteAddress(), cause);
    unsubscribeAll();
    ctx.close();
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    var in = (ByteBuf) message;
    server.metrics().bytesIn.inc(in.readableBytes());
    server.metrics().reads.inc();
    if (parser.largeArgumentBytes() > 0) unparsed.add(in);
    else parse(in);
    // The rest of a single read is counted when it is complete
    if (pendingBytes() <= ClientMemoryLimiter.READ_BUFFER_BYTES) return;
    updateMemoryUsage();
    if (server.memory().isCrowded()) ctx.channel().config().setAutoRead(false);
  }

  /** Parses the requests in a buffer, up to a large argument that has to wait for memory. */
  private void parse(ByteBuf in) {
    boolean waits = false;
    try {
      while (!isDraining() && !waits) {
        parser.setAuthenticated(server.acl().isAuthenticated(session()));
        byte[][] args = parser.next(in);
        if (args != null) addRequest(args);
        else if (parser.largeArgumentBytes() > 0) waits = !decideArgument(parser.largeArgumentBytes());
        else break;
      }
    } catch (ProtocolException e) {
      server.metrics().errors.inc();
      pendingPipeline().add(Request.prepared(("-" + e.text() + "\r\n").getBytes(StandardCharsets.ISO_8859_1)));
      closeAfterReplies();
    } finally {
      if (waits) unparsed.addFirst(in);
      else in.release();
    }
  }

  private void addRequest(byte[][] args) {
    Session.ReplyMode before = session().replyMode;
    session().lastRequestBytes = parser.requestBytes();
    Request request = parser.wasRefused()
        ? server.requestFactory().refuseTooLarge(this, args, parser.requestBytes())
        : server.requestFactory().createRequest(this, args);
    boolean muted = session().isMuted(before, request.transaction() != null) && !session().takeAnsweredByPush();
    pendingPipeline().add(muted ? request.asMuted() : request);
  }

  /** Reserves or refuses a large argument. Returns false if the decision comes later, by {@link #onArgumentDecided}. */
  private boolean decideArgument(long bytes) {
    updateMemoryUsage();
    if (!server.memory().canFit(memoryUsage, bytes)) {
      server.metrics().memoryRefusals.inc();
      parser.refuse();
    } else if (server.memory().reserve(this, bytes)) {
      admitArgument(bytes);
    } else {
      return false;
    }
    return true;
  }

  private void admitArgument(long bytes) {
    memoryUsage.addReservation(bytes);
    parser.admit();
    lastActiveNanos = server.clock().nanos();
  }

  /**
   * Continues with a large argument after its wait for memory.
   *
   * @param granted false = the wait timed out
   */
  void onArgumentDecided(long bytes, boolean granted) {
    eventLoop().execute(() -> {
      if (isDraining() || parser.largeArgumentBytes() == 0) {
        if (granted) server.memory().unreserve(bytes);
        return;
      }
      if (granted) admitArgument(bytes);
      else parser.refuse();
      while (parser.largeArgumentBytes() == 0 && !unparsed.isEmpty()) parse(unparsed.remove());
      channelReadComplete(channelContext());
    });
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    // for a whole request this is recorded at its completion
    if (pendingPipeline == null && session != null) session.lastActiveNanos = server.clock().nanos();
    if (memoryUsage.isReserved()) lastActiveNanos = server.clock().nanos();
    if (isDraining()) dropPartialRequest();
    dispatch();
    updateMemoryUsage();
    if (memoryUsage.isCounted()) server.memory().enforceLimit(eventLoop());
    Pipeline rest = pendingPipeline;
    boolean full = rest != null && rest.bytes() > server.options().inFlightBytes()
        || executingPipeline != null && blockedRequest == null && memoryUsage.isCounted()
            && server.memory().isCrowded();
    boolean reads = !full && parser.largeArgumentBytes() == 0 && (state == State.OPEN || state == State.LINGERING);
    if (ctx.channel().config().isAutoRead() != reads) ctx.channel().config().setAutoRead(reads);
  }

  /** Memory usage of all requests that are not being executed, and of the client's names. */
  private long pendingBytes() {
    Pipeline rest = pendingPipeline;
    MultiState queued = session == null ? null : session.transaction;
    return parser.heldBytes() + (rest == null ? 0 : rest.bytes()) + (queued == null ? 0 : queued.bytes())
        + (session == null || isDraining() ? 0 : session.nameBytes());
  }

  /** Updates the shared accounting of client memory. */
  private void updateMemoryUsage() {
    memoryUsage.updateRequests(pendingBytes(), executingPipeline == null ? 0 : executingPipeline.bytes(),
        parser.missingBytes());
  }

  /** Counts the replies the client has not read, now and again once the socket has taken them. */
  private void updateUnreadBytes() {
    long bytes = isClosed() ? 0 : output().heldBytes();
    countUnread(bytes);
    if (bytes <= ClientMemoryLimiter.UNCOUNTED_BYTES || !output().isEmpty() || flushAwaited) return;
    flushAwaited = true;
    channelContext().writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(flushed -> {
      flushAwaited = false;
      lastActiveNanos = server.clock().nanos();
      updateUnreadBytes();
    });
  }

  private void countUnread(long bytes) {
    // the client has something to read from now on
    if (bytes > ClientMemoryLimiter.UNCOUNTED_BYTES && memoryUsage.unreadBytes() == 0)
      lastActiveNanos = server.clock().nanos();
    memoryUsage.updateUnread(bytes);
  }

  /**
   * Counts memory that stays in use after a command, or returns it if negative.
   *
   * @throws RedisError if all clients together would keep too much
   */
  public void keep(long bytes) {
    if (isClosed() || memoryUsage.keep(bytes)) return;
    server.metrics().memoryRefusals.inc();
    throw new RedisError("OOM the subscriptions and tracking prefixes of all clients exceed the memory left for "
        + "them. End some, or raise the heap (-Xmx)");
  }

  /** Returns true if waiting can make room for a reply. Thread-safe. */
  boolean canFitReply(long bytes) {
    return memoryUsage.canFitReply(bytes);
  }

  /** Returns the memory usage of the requests; small ones do not count. Thread-safe. */
  long heldRequestBytes() {
    return memoryUsage.requestBytes(false);
  }

  /** Returns the memory usage of the replies that the client has not read; small ones do not count. Thread-safe. */
  long unreadReplyBytes() {
    return memoryUsage.unreadBytes();
  }

  /** Returns the memory that stays in use until the client acts. Thread-safe. */
  long idleBytes(long idleSince) {
    boolean idle = lastActiveNanos - idleSince < 0;
    return memoryUsage.requestBytes(blockedRequest == null && !(idle && pausedPipeline != null))
        + (idle ? memoryUsage.unreadBytes() : 0);
  }

  /** Returns true if the client is idle while holding memory that others may wait for. Thread-safe. */
  boolean isIdleHoldingMemory(long idleSince) {
    return (memoryUsage.isReserved() || memoryUsage.unreadBytes() > ClientMemoryLimiter.LARGE_ARGUMENT_BYTES)
        && lastActiveNanos - idleSince < 0
        && (executingPipeline == null || blockedRequest != null || pausedPipeline != null);
  }

  /** Drops all requests that are not being executed. */
  private void dropPendingRequests() {
    dropPartialRequest();
    Pipeline rest = pendingPipeline;
    pendingPipeline = null;
    if (rest != null) rest.reply.release();
  }

  /** Drops the partial request and the open transaction, which the client will not complete. */
  private void dropPartialRequest() {
    parser.abandon();
    for (ByteBuf in : unparsed) in.release();
    unparsed.clear();
    if (session == null) return;
    if (session.transaction instanceof MultiState queued) server.listener().onDiscarded(queued);
    session.discardTransaction();
  }

  /** Closes a client that holds too much memory; its pending requests get an error reply instead of being executed. */
  void evict() {
    if (isDraining()) return;
    LOG.warn(
        "client {} closed: all clients together exceed maxmemory-clients or the memory left for them, and this one "
            + "holds {} bytes of pending requests and {} bytes of unread replies",
        session().address, pendingBytes(), output().bytes());
    server.metrics().connectionsEvicted.inc();
    // The client is not reading, so it would not see an error reply
    if (pausedPipeline != null || !output().isKeepingUp()) {
      closeAndDropOutput();
      return;
    }
    dropPendingRequests();
    if (blockedRequest == null) pendingPipeline().add(Request.prepared(EVICTION_ERROR));
    closeAfterReplies();
    dispatch();
    updateMemoryUsage();
    if (blockedRequest != null) closeNow();
  }

  /**
   * The client has closed its sending side and may still wait for replies. The connection is closed after them, or at
   * once if one of them would have to wait. Subscriptions end immediately; otherwise the client would count as a
   * receiver until the socket is closed.
   */
  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (!(event instanceof ChannelInputShutdownEvent)) return;
    advanceTo(State.DRAINING);
    inputClosed = true;
    unsubscribeAll();
    dispatch();
    if (blockedRequest != null || state == State.LINGERING) ctx.close();
    else if (executingPipeline == null && pendingPipeline == null) closeWhenFlushed();
  }

  /** Accepts no further requests; the connection is closed after the replies to the pending ones. */
  public void closeAfterReplies() {
    advanceTo(State.DRAINING);
    lingersOnClose = true;
    if (pendingPipeline != null) pendingPipeline.closesConnection = true;
  }

  /**
   * Accepts no further requests. The pending ones are executed, but get no replies; then the connection is closed.
   * Called while a request is parsed.
   */
  public void endUnanswered() {
    advanceTo(State.DRAINING);
    pendingPipeline().unanswered = true;
  }

  /**
   * Passes the socket on after the replies in progress: the handler then receives all input and does all output, and
   * this one only notices the end. Called while a request is executed.
   */
  public void handOver(ChannelHandler next) {
    successor = next;
  }

  /**
   * Ends this connection without a reply and passes its socket to another handler. Called while a request is parsed;
   * the client must not send more before that handler has answered.
   */
  public void replaceBy(ChannelHandler other) {
    endUnanswered();
    replacement = other;
  }

  private void replace() {
    ChannelHandlerContext ctx = channelContext();
    ctx.executor().execute(() -> { // after the current read
      channelInactive(ctx);
      ctx.pipeline().replace(this, null, replacement);
      ctx.channel().config().setAutoRead(true);
    });
  }

  private void unsubscribeAll() {
    if (session == null) return;
    server.listener().onUnsubscribed(this);
  }

  private ReplyWriter newReply() {
    return new ReplyWriter(channelContext().alloc().directBuffer(FIRST_REPLY_BYTES), replyMemory);
  }

  /** Returns true if the client no longer waits for replies to blocked commands. */
  public boolean hasHungUp() {
    return isClosed() || inputClosed;
  }

  public boolean isClosed() {
    return state == State.CLOSED;
  }

  /** Returns true if the connection accepts no more requests or is closed. */
  public boolean isDraining() {
    return state != State.OPEN;
  }

  /** Synchronized, because another thread closes the connection when its user's permissions are revoked. */
  private synchronized void advanceTo(State next) {
    if (next.compareTo(state) > 0) state = next;
  }

  private Pipeline pendingPipeline() {
    Pipeline pipeline = pendingPipeline;
    if (pipeline == null) {
      pipeline = new Pipeline(this, newReply(), server.clock().nanos());
      pendingPipeline = pipeline;
    }
    return pipeline;
  }

  private void dispatch() {
    Pipeline pipeline = pendingPipeline;
    if (pipeline == null || executingPipeline != null || mustWaitForClient()) return;
    // The client may have learnt of a change from elsewhere and ask about it: send its invalidations first.
    if (!incomingPushes.isEmpty()) takePushes();
    pendingPipeline = null;
    executingPipeline = pipeline;
    if (isDraining()) pipeline.closesConnection = true;
    server.executor().accept(pipeline);
  }

  /** Takes back a pipeline after its execution has finished or paused. Thread-safe. */
  public void onExecuted(Pipeline pipeline) {
    pipeline.insertMessages(this::newReply);
    if (pipeline.afterMessages(() -> onExecuted(pipeline))) return;
    var loop = channelContext().channel().eventLoop();
    try {
      if (loop.inEventLoop()) handleExecuted(pipeline);
      else loop.execute(() -> handleExecuted(pipeline));
    } catch (RejectedExecutionException e) { // the server has stopped
      pipeline.reply.release();
    }
  }

  /**
   * Sends the existing replies of a pipeline; later ones go to a new buffer. Called by the thread that owns the
   * pipeline.
   */
  public void sendPartialReplies(Pipeline pipeline) {
    pipeline.insertMessages(this::newReply);
    ReplyWriter replies = pipeline.reply;
    if (replies.mark() == 0) return;
    pipeline.reply = newReply();
    try {
      channelContext().channel().eventLoop().execute(() -> send(replies, false));
    } catch (RejectedExecutionException e) { // the server has stopped
      replies.release();
    }
  }

  /**
   * Sends a message that is not a reply: after the replies in progress, so that a client gets the confirmation of its
   * subscription before the first message, and at once if the client is blocked. Thread-safe.
   */
  public void push(Consumer<ReplyWriter> message) {
    incomingPushes.add(message);
    try {
      channelContext().channel().eventLoop().execute(this::takePushes);
    } catch (RejectedExecutionException e) { // the server has stopped, and the client is gone
      LOG.debug("message to {} dropped: the server has stopped", session().address);
    }
  }

  /**
   * Runs an action when the messages so far have left: after {@link #MESSAGE_MILLIS} at the latest, because the client
   * may not read. Thread-safe.
   */
  void afterMessages(Runnable action) {
    try {
      eventLoop().execute(() -> {
        if (isClosed() || !output().isKeepingUp()) {
          action.run();
          return;
        }
        var done = new AtomicBoolean();
        Runnable once = () -> {
          if (done.compareAndSet(false, true)) action.run();
        };
        var late = eventLoop().schedule(once, MESSAGE_MILLIS, TimeUnit.MILLISECONDS);
        channelContext().writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(sent -> {
          late.cancel(false);
          once.run();
        });
      });
    } catch (RejectedExecutionException e) { // the server has stopped
      action.run();
    }
  }

  private void takePushes() {
    for (Consumer<ReplyWriter> message; (message = incomingPushes.poll()) != null;) {
      if (isClosed()) continue;
      ReplyWriter writer = newReply();
      writer.setResp3(session().resp3);
      boolean tooMuch = false;
      try {
        message.accept(writer);
      } catch (ReplyWriter.OutputLimitException e) {
        tooMuch = true;
      }
      pushedBytes += writer.mark();
      tooMuch |= pushedBytes + output().bytes() > server.options().outputLimitBytes()
          || memoryUsage.unreadBytes() > 0 && server.memory().isExhausted();
      if (tooMuch) send(writer, true);
      else outgoingPushes.add(writer);
    }
    if (executingPipeline == null || blockedRequest != null) sendPushes();
  }

  private void sendPushes() {
    pushedBytes = 0;
    for (ReplyWriter message; (message = outgoingPushes.poll()) != null;) send(message, false);
  }

  private void handleExecuted(Pipeline pipeline) {
    if (!pipeline.isFinished() && !(isClosed() && pipeline.access().compareTo(Access.READ) <= 0)) {
      sendAndPause(pipeline);
      return;
    }
    executingPipeline = null;
    long now = server.clock().nanos();
    session().lastActiveNanos = now;
    session().lastReplyBytes = pipeline.reply.mark();
    server.listener().onExecuted();
    server.metrics().latency.update(now - pipeline.startNanos, TimeUnit.NANOSECONDS);
    completePipeline(pipeline);
    updateMemoryUsage();
  }

  /** Sends a part of the replies. The remaining requests are executed when the client has read most of them. */
  private void sendAndPause(Pipeline pipeline) {
    boolean wasGone = isClosed();
    ReplyWriter replies = pipeline.reply;
    pipeline.reply = newReply();
    if (!send(replies, false) && !wasGone) pipeline.outputOverflowed = true;
    pausedPipeline = pipeline;
    resumeExecution();
  }

  private void resumeExecution() {
    Pipeline pipeline = pausedPipeline;
    if (pipeline == null || !isClosed() && mustWaitForClient()) return;
    if (pipeline.missingReplyBytes > 0 && !isClosed()) {
      if (pipeline.memoryWaitRequest != pipeline.next) pipeline.memoryWaitStartNanos = server.clock().nanos();
      pipeline.memoryWaitRequest = pipeline.next;
      if (!replyAwaited) server.memory().awaitReply(this, pipeline.missingReplyBytes, pipeline.memoryWaitStartNanos);
      replyAwaited = true;
      return;
    }
    pipeline.missingReplyBytes = 0;
    pausedPipeline = null;
    if (pipeline.outputOverflowed || isClosed() && pipeline.access().compareTo(Access.READ) <= 0)
      handleExecuted(pipeline);
    else
      eventLoop().execute(() -> server.executor().accept(pipeline));
  }

  /**
   * Continues after a wait for memory. Thread-safe.
   *
   * @param room false = the wait timed out
   */
  void onReplyDecided(boolean room) {
    eventLoop().execute(() -> {
      replyAwaited = false;
      Pipeline pipeline = pausedPipeline;
      if (pipeline == null || pipeline.missingReplyBytes == 0) return;
      pipeline.missingReplyBytes = 0;
      pipeline.memoryWaitTimedOut = !room;
      resumeExecution();
    });
  }

  /**
   * Returns true if the client must read before more is executed. If it has an output limit as in Redis, only once that
   * is exceeded, so that the limit takes effect.
   */
  private boolean mustWaitForClient() {
    return !output().isKeepingUp()
        && (server.memory().isCrowded() || !server.settings().outputLimit(session().isSubscribed())
            .isWithinLargerLimit(output().bytes()));
  }

  /** Continues when the channel is writable again. */
  private void onWritable() {
    lastActiveNanos = server.clock().nanos();
    updateUnreadBytes();
    if (!output().isKeepingUp()) return;
    resumeExecution();
    if (executingPipeline == null) {
      dispatch();
      resumeReading();
    }
    if (state == State.FLUSHING) closeWhenFlushed();
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    if (output != null && ctx.channel().isWritable()) {
      output.flush();
      onWritable();
    }
    ctx.fireChannelWritabilityChanged();
  }

  private void completePipeline(Pipeline pipeline) {
    if (pipeline.unanswered) {
      pipeline.reply.release();
      if (replacement == null) closeWhenFlushed();
      else replace();
      return;
    }
    if (!send(pipeline.reply, pipeline.outputOverflowed)) return;
    sendPushes();
    if (successor != null && !isDraining()) {
      session().replicating = true;
      channelContext().pipeline().addBefore(channelContext().name(), null, successor);
      return;
    }
    if (pipeline.closesConnection) {
      closeWhenFlushed();
      return;
    }
    dispatch();
    resumeReading();
    if (isDraining() && executingPipeline == null && pendingPipeline == null) closeWhenFlushed();
  }

  private void resumeReading() {
    if (pendingPipeline == null && !isDraining() && parser.largeArgumentBytes() == 0)
      channelContext().channel().config().setAutoRead(true);
  }

  private void closeWhenFlushed() {
    unsubscribeAll();
    advanceTo(State.FLUSHING);
    if (!output().isEmpty()) return;
    advanceTo(State.CLOSING);
    channelContext().writeAndFlush(Unpooled.EMPTY_BUFFER)
        .addListener(lingersOnClose && !inputClosed ? sent -> linger() : ChannelFutureListener.CLOSE);
  }

  /**
   * Keeps the socket open for a while after the last reply. Closing a socket with unread input resets the connection,
   * and the client would lose replies it has not read, such as the reason for the closing.
   */
  private void linger() {
    ChannelHandlerContext ctx = channelContext();
    advanceTo(State.LINGERING);
    SslHandler tls = ctx.pipeline().get(SslHandler.class);
    if (tls != null) tls.closeOutbound();
    else((DuplexChannel) ctx.channel()).shutdownOutput();
    ctx.channel().config().setAutoRead(true);
    ctx.executor().schedule(() -> ctx.close(), LINGER_MILLIS, TimeUnit.MILLISECONDS);
  }

  /** Sends replies. Returns false if the connection is closed, or is closed now because its client does not read. */
  private boolean send(ReplyWriter reply, boolean overflowed) {
    ChannelHandlerContext ctx = channelContext();
    if (isClosed() || !ctx.channel().isActive()) {
      reply.release();
      return false;
    }
    long bytes = reply.mark();
    if (overflowed || exceedsOutputLimit(output().bytes() + bytes)) {
      reply.release();
      LOG.warn(
          "client {} disconnected: its unread replies would exceed resp.output_limit, client-output-buffer-limit or "
              + "the memory left for clients",
          session().address);
      server.metrics().connectionsCut.inc();
      closeAndDropOutput();
      return false;
    }
    server.metrics().bytesOut.inc(bytes);
    server.metrics().writes.inc();
    // The reply gives up its reservation now, and other threads must not take that memory for free
    if (!reply.isOnePiece()) countUnread(output().heldBytes() + bytes);
    output().write(reply);
    updateUnreadBytes();
    return true;
  }

  /**
   * Closes the connection if it has been idle since then: no input, no execution, no subscription, no blocked command,
   * no reply being read. Thread-safe.
   */
  void closeIfIdle(long sinceNanos) {
    Session current = session;
    if (current == null || current.lastActiveNanos - sinceNanos > 0 || blockedRequest != null || current.isSubscribed()
        || current.monitoring || current.replicating) {
      return;
    }
    eventLoop().execute(() -> {
      long unread = output().unreadBytes();
      boolean reads = unread != unreadBytes;
      unreadBytes = unread;
      if (reads) current.lastActiveNanos = server.clock().nanos();
      if (executingPipeline != null && pausedPipeline == null || current.lastActiveNanos - sinceNanos > 0) return;
      LOG.debug("client {} closed: idle for longer than 'timeout'", current.address);
      channelContext().close();
    });
  }

  private boolean exceedsOutputLimit(long bytes) {
    OutputBufferLimit limit = server.settings().outputLimit(session().isSubscribed());
    if (limit.isSoftLimitExceeded(bytes)) {
      if (softLimitExceededMillis == 0) softLimitExceededMillis = server.clock().millis();
    } else {
      softLimitExceededMillis = 0;
    }
    return limit.isExceeded(bytes, softLimitExceededMillis, softLimitExceededMillis == 0 ? 0 : server.clock().millis());
  }

  /** Answers the requests that have arrived, then closes the connection. Thread-safe. */
  public void close() {
    close(false);
  }

  private void close(boolean patiently) {
    ChannelHandlerContext ctx = channelContext;
    if (ctx == null) return;
    ctx.channel().eventLoop().execute(() -> {
      advanceTo(State.DRAINING);
      lingersOnClose |= patiently;
      ctx.channel().config().setAutoRead(false);
      if (executingPipeline == null && pendingPipeline == null) closeWhenFlushed();
    });
  }

  /** Closes the connection at once and frees its unread replies, because others wait for the memory. */
  private void closeAndDropOutput() {
    advanceTo(State.CLOSED);
    dropPendingRequests();
    output().clear();
    memoryUsage.updateUnread(0);
    updateMemoryUsage();
    closeNow();
  }

  /**
   * Ends what the user may no longer do. A blocked request gets an error, as in Redis. For all else the connection is
   * closed: after the current replies, or at once if those may never end. Thread-safe.
   */
  void enforceRights() {
    BlockedRequest waiting = blockedRequest;
    boolean replica = successor != null;
    if (!session().isAllowed(replica)) {
      if (waiting != null || replica) revoke();
      else close(true);
    } else if (waiting != null && !session().user().rights().isUnrestricted()) {
      List<Request> requests = waiting.requests();
      if (hasRefused(requests.subList(1, requests.size()))) revoke();
      else eventLoop().execute(() -> {
        if (pendingPipeline != null && hasRefused(pendingPipeline.requests)) revoke();
      });
      if (session().refusal(requests.getFirst()) instanceof RedisError e) waiting.end(reply -> reply.error(e.text()));
    }
  }

  private boolean hasRefused(List<Request> requests) {
    return requests.stream().anyMatch(request -> session().refusal(request) != null);
  }

  /** Ends the wait before it returns, so that a later write does not serve a client that cannot get the reply. */
  private void revoke() {
    advanceTo(State.CLOSED);
    closeNow();
    if (blockedRequest instanceof BlockedRequest waiting) waiting.end(reply -> {});
  }

  /** Closes the connection at once, without waiting for replies. Thread-safe. */
  public void closeNow() {
    server.connections().unregister(this);
    ChannelHandlerContext ctx = channelContext;
    if (ctx != null) ctx.close();
  }
}
