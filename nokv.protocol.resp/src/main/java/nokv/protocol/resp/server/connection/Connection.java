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
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import javax.net.ssl.SSLException;
import nokv.api.ClosedException;
import nokv.protocol.resp.commands.call.MultiState;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One client connection: its state, the events of its socket, and the ways in which it ends. {@link RequestReader}
 * gathers requests in a pipeline, {@link PipelineDispatcher} has it executed, and {@link ReplySender} sends the
 * replies. Requests that arrive meanwhile gather in the next pipeline; beyond a limit the socket is not read until the
 * current one is complete. Confined to the event loop, except methods marked thread-safe.
 */
@SuppressWarnings("FutureReturnValueIgnored") // nothing depends on the result of closing a channel
public final class Connection extends ChannelInboundHandlerAdapter {
  private static final Logger LOG = LoggerFactory.getLogger(Connection.class);
  private static final int FIRST_REPLY_BYTES = 512;
  private static final long LINGER_MILLIS = 1000;
  private static final byte[] EVICTION_ERROR = ("-OOM client closed: pending requests exceed 'maxmemory-clients' and "
      + "this client holds the most. Send smaller requests, fewer between MULTI and EXEC, or raise the limit\r\n")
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

  final ClientMemoryLimiter.ClientUsage memoryUsage;
  final RequestReader reader;
  final PipelineDispatcher dispatcher;
  final PushQueue pushes;
  /** True if the client has connected to the {@link SentinelPort}. */
  public final boolean atSentinelPort;
  final long id;
  /** Completes when the last reply has been sent, or the connection is closed. */
  final CompletableFuture<Boolean> answered = new CompletableFuture<>();
  private final ConnectionContext server;
  private final ReplyWriter.Memory replyMemory;
  private @Nullable ChannelHandlerContext channelContext;
  private @Nullable ReplySender sender;
  private @Nullable Session session;
  /** Unsent bytes at the last idle check. */
  private long unreadBytes;
  private volatile State state = State.OPEN;
  /** The client has closed its sending side and may still read. */
  private volatile boolean inputClosed;
  /** True after {@link #closeGracefully}. */
  private volatile boolean dismissed;
  /** The client must not notice the close before this; null = it may at once. */
  private volatile @Nullable CompletionStage<?> closeDelay;
  /** The server closes the connection; the client may still be sending. */
  private boolean lingersOnClose;
  /** Takes the place of this handler after the current replies; null = none does. */
  private volatile @Nullable ChannelHandler successor;
  /** Takes over the socket after the current request; null = none. */
  private @Nullable ChannelHandler replacement;
  /** See {@link #whenClientLeaves}; null = none. */
  private volatile @Nullable Runnable leaveAction;
  /** The blocked request of this connection. */
  public volatile @Nullable BlockedRequest blockedRequest;

  public Connection(ConnectionContext server, boolean atSentinelPort) {
    this.id = server.connections().nextClientId();
    this.atSentinelPort = atSentinelPort;
    this.server = server;
    this.memoryUsage = server.memory().new ClientUsage();
    this.replyMemory = server.memory()::reserveForReply;
    this.reader = new RequestReader(this, server, memoryUsage);
    this.dispatcher = new PipelineDispatcher(this, server);
    this.pushes = new PushQueue(this, server);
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

  ChannelHandlerContext channelContext() {
    return Objects.requireNonNull(channelContext);
  }

  ReplySender sender() {
    return Objects.requireNonNull(sender);
  }

  OutputQueue output() {
    return sender().queue;
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    channelContext = ctx;
    sender = new ReplySender(this, server, ctx);
    if (!server.connections().register(this)) {
      advanceTo(State.DRAINING);
      byte[] refusal = "-ERR max number of clients reached\r\n".getBytes(StandardCharsets.ISO_8859_1);
      ctx.writeAndFlush(Unpooled.wrappedBuffer(refusal)).addListener(ChannelFutureListener.CLOSE);
      return;
    }
    session = new Session(this, id, server.acl(), server.clock(),
        addressText(ctx.channel().remoteAddress()), addressText(ctx.channel().localAddress()));
    session.cameBySentinel = !atSentinelPort
        && server.connections().sentinelClients.isExpected(session.host(), server.clock().nanos());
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
    answered.complete(false);
    unsubscribeAll();
    server.listener().onClosed(this);
    BlockedRequest waiting = blockedRequest;
    if (waiting != null) waiting.end(reply -> {});
    reader.dropPendingRequests();
    if (leaveAction instanceof Runnable action) action.run();
    if (sender != null) output().clear();
    pushes.clear();
    updateMemoryUsage();
    memoryUsage.updateUnread(0);
    memoryUsage.endKeeping();
    dispatcher.resumeExecution();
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
    reader.read(in);
    // The rest of a single read is counted when it is complete
    if (reader.pendingBytes() <= ClientMemoryLimiter.READ_BUFFER_BYTES) return;
    updateMemoryUsage();
    if (server.memory().isCrowded()) ctx.channel().config().setAutoRead(false);
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    // for a whole request this is recorded at its completion
    if (reader.pending == null && session != null) session.lastActiveNanos = server.clock().nanos();
    if (memoryUsage.isReserved()) memoryUsage.markActive();
    if (isDraining()) reader.dropPartialRequest();
    dispatcher.dispatch();
    updateMemoryUsage();
    if (memoryUsage.isCounted()) server.memory().enforceLimit(eventLoop());
    Pipeline rest = reader.pending;
    boolean full = rest != null && rest.bytes() > server.options().inFlightBytes()
        || dispatcher.isExecuting() && blockedRequest == null && memoryUsage.isCounted()
            && server.memory().isCrowded();
    boolean reads = !full && !reader.isWaitingForMemory() && (state == State.OPEN || state == State.LINGERING);
    if (ctx.channel().config().isAutoRead() != reads) ctx.channel().config().setAutoRead(reads);
  }

  /** Updates the shared accounting of client memory. */
  void updateMemoryUsage() {
    memoryUsage.updateRequests(reader.pendingBytes(), dispatcher.executingBytes(), reader.missingBytes());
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

  /** Returns the memory that stays in use until the client acts. Thread-safe. */
  long idleBytes() {
    boolean idle = memoryUsage.isIdle();
    return memoryUsage.requestBytes(blockedRequest == null && !(idle && dispatcher.isPaused()))
        + (idle ? memoryUsage.unreadBytes() : 0);
  }

  /** Returns true if the client is idle while holding memory that others may wait for. Thread-safe. */
  boolean isIdleHoldingMemory() {
    return (memoryUsage.isReserved() || memoryUsage.unreadBytes() > ClientMemoryLimiter.LARGE_ARGUMENT_BYTES)
        && memoryUsage.isIdle()
        && (!dispatcher.isExecuting() || blockedRequest != null || dispatcher.isPaused());
  }

  /** Closes a client that holds too much memory; its pending requests get an error reply instead of being executed. */
  void evict() {
    if (isDraining()) return;
    LOG.warn(
        "client {} closed: all clients together exceed maxmemory-clients or the memory left for them, and this one "
            + "holds {} bytes of pending requests and {} bytes of unread replies",
        session().address, reader.pendingBytes(), output().bytes());
    server.metrics().connectionsEvicted.inc();
    // The client is not reading, so it would not see an error reply
    if (dispatcher.isPaused() || !output().isKeepingUp()) {
      closeAndDropOutput();
      return;
    }
    reader.dropPendingRequests();
    if (blockedRequest == null) reader.nextPipeline().add(Request.prepared(EVICTION_ERROR));
    closeAfterReplies();
    dispatcher.dispatch();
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
    if (leaveAction instanceof Runnable action) action.run();
    dispatcher.dispatch();
    if (blockedRequest != null || state == State.LINGERING) ctx.close();
    else if (hasNoRequests()) closeWhenFlushed();
  }

  /**
   * Sets the action that ends a wait when the client closes its sending side or the connection is closed, and runs it
   * if that has happened. It may run more than once. Thread-safe.
   *
   * @param action null = the wait is over
   */
  public void whenClientLeaves(@Nullable Runnable action) {
    leaveAction = action;
    if (action != null && (inputClosed || isClosed())) action.run();
  }

  /** Delays the replies to the pending requests until a stage has completed. Called while a request is parsed. */
  public void delayPendingReplies(CompletionStage<?> stage) {
    reader.nextPipeline().await(stage);
  }

  /**
   * Ends the watches of a transaction when the pending requests are answered or dropped, whatever their outcome. Called
   * while its EXEC is parsed.
   */
  public void endWatchesWithPipeline(MultiState transaction) {
    reader.nextPipeline().addWatcher(transaction);
  }

  /** Accepts no further requests; the connection is closed after the replies to the pending ones. */
  public void closeAfterReplies() {
    advanceTo(State.DRAINING);
    lingersOnClose = true;
    if (reader.pending != null) reader.pending.closesConnection = true;
  }

  /**
   * Accepts no further requests. The pending ones are executed, but get no replies; then the connection is closed.
   * Called while a request is parsed.
   */
  public void endUnanswered() {
    advanceTo(State.DRAINING);
    reader.nextPipeline().unanswered = true;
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

  ReplyWriter newReply() {
    return new ReplyWriter(channelContext().alloc().directBuffer(FIRST_REPLY_BYTES), replyMemory);
  }

  /** Returns true if the client no longer waits for replies to blocked commands. */
  public boolean hasHungUp() {
    return isClosed() || inputClosed || dismissed;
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

  /** Takes back a pipeline after its execution has finished or paused. Thread-safe; does not throw. */
  public void onExecuted(Pipeline pipeline) {
    try {
      if (pipeline.afterMessages(() -> onExecuted(pipeline))) return;
      pipeline.insertMessages(this::newReply);
      var loop = eventLoop();
      if (loop.inEventLoop()) dispatcher.handleExecuted(pipeline);
      else loop.execute(() -> dispatcher.handleExecuted(pipeline));
    } catch (RejectedExecutionException e) { // the server has stopped
      pipeline.reply.release();
    } catch (RuntimeException | Error e) {
      closeAfterDefect(e);
    }
  }

  /**
   * Sends the existing replies of a pipeline; later ones go to a new buffer. Called by the thread that owns the
   * pipeline.
   */
  public void sendPartialReplies(Pipeline pipeline) {
    if (pipeline.hasOpenOutcome()) return;
    pipeline.insertMessages(this::newReply);
    ReplyWriter replies = pipeline.reply;
    if (replies.mark() == 0) return;
    pipeline.reply = newReply();
    try {
      eventLoop().execute(guard(() -> sender().send(replies, false)));
    } catch (RejectedExecutionException e) { // the server has stopped
      replies.release();
    }
  }

  /**
   * Sends a message that is not a reply: after the replies in progress, so that a client gets the confirmation of its
   * subscription before the first message, and at once if the client is blocked. Thread-safe.
   */
  public void push(Consumer<ReplyWriter> message) {
    pushes.add(message);
  }

  /** Continues when the channel is writable again. */
  void onWritable() {
    memoryUsage.markActive();
    sender().updateUnreadBytes();
    if (!output().isKeepingUp()) return;
    dispatcher.resumeExecution();
    if (!dispatcher.isExecuting()) {
      dispatcher.dispatch();
      resumeReading();
    }
    if (state == State.FLUSHING) closeWhenFlushed();
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    if (sender != null && ctx.channel().isWritable()) {
      output().flush();
      onWritable();
    }
    ctx.fireChannelWritabilityChanged();
  }

  /** Sends the replies of a finished pipeline, and goes on with the next one or ends the connection. */
  void completePipeline(Pipeline pipeline) {
    if (pipeline.unanswered) {
      pipeline.reply.release();
      if (replacement == null) closeWhenFlushed();
      else replace();
      return;
    }
    if (!sender().send(pipeline.reply, pipeline.outputOverflowed)) return;
    pushes.send();
    if (successor != null && !isDraining()) {
      session().replicating = true;
      channelContext().pipeline().addBefore(channelContext().name(), null, successor);
      return;
    }
    if (pipeline.closesConnection) {
      if (dismissed) reader.dropPendingRequests();
      closeWhenFlushed();
      return;
    }
    dispatcher.dispatch();
    resumeReading();
    if (isDraining() && hasNoRequests()) closeWhenFlushed();
  }

  private boolean hasNoRequests() {
    return !dispatcher.isExecuting() && reader.pending == null;
  }

  private void resumeReading() {
    if (reader.pending == null && !isDraining() && !reader.isWaitingForMemory())
      channelContext().channel().config().setAutoRead(true);
  }

  private void closeWhenFlushed() {
    unsubscribeAll();
    advanceTo(State.FLUSHING);
    if (!output().isEmpty()) return;
    advanceTo(State.CLOSING);
    channelContext().writeAndFlush(Unpooled.EMPTY_BUFFER)
        .addListener(lingersOnClose && !inputClosed ? sent -> onAnswered() : ChannelFutureListener.CLOSE);
  }

  private void onAnswered() {
    answered.complete(true);
    if (closeDelay instanceof CompletionStage<?> delay) delay.thenRunAsync(this::linger, eventLoop());
    else linger();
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
      if (dispatcher.isExecuting() && !dispatcher.isPaused() || current.lastActiveNanos - sinceNanos > 0) return;
      LOG.debug("client {} closed: idle for longer than 'timeout'", current.address);
      channelContext().close();
    });
  }

  /** Answers the requests that have arrived, then closes the connection. Thread-safe. */
  public void close() {
    close(false);
  }

  /**
   * Like {@link #close}, for a client that may still be sending: a reset must not destroy its last replies. A blocked
   * command ends without a reply, or it could take an element for a client that has left.
   */
  public void closeGracefully() {
    close(true);
    dismissed = true;
    if (blockedRequest instanceof BlockedRequest waiting) waiting.end(reply -> {});
  }

  /** Like {@link #closeGracefully}, but the socket stays open until a stage has completed. Thread-safe. */
  void closeGracefullyAfter(CompletionStage<?> stage) {
    closeDelay = stage;
    closeGracefully();
  }

  /**
   * Returns true if the request that is being parsed must not be executed, see {@link SentinelClients#hold}. The
   * connection then accepts no further ones.
   */
  public boolean holdForFailover() {
    if (!server.connections().sentinelClients.holdIfDue(this)) return false;
    closeAfterReplies();
    return true;
  }

  private void close(boolean lingers) {
    ChannelHandlerContext ctx = channelContext;
    if (ctx == null) return;
    ctx.channel().eventLoop().execute(() -> {
      advanceTo(State.DRAINING);
      lingersOnClose |= lingers;
      ctx.channel().config().setAutoRead(false);
      if (hasNoRequests()) closeWhenFlushed();
    });
  }

  /** Closes the connection at once and frees its unread replies, because others wait for the memory. */
  void closeAndDropOutput() {
    advanceTo(State.CLOSED);
    reader.dropPendingRequests();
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
        if (reader.pending != null && hasRefused(reader.pending.requests)) revoke();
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

  /** Closes the connection after an unexpected exception in work that concerns no other client. Thread-safe. */
  public void closeAfterDefect(Throwable cause) {
    boolean stopping = cause instanceof RejectedExecutionException || cause instanceof ClosedException;
    if (!stopping) LOG.error("client {} closed after an internal error", session().address, cause);
    revoke();
  }

  /** Returns a task for this connection alone, which closes it if the given one throws. Thread-safe. */
  public Runnable guard(Runnable task) {
    return () -> {
      try {
        task.run();
      } catch (RuntimeException | Error e) {
        closeAfterDefect(e);
      }
    };
  }

  /** Closes the connection at once, without waiting for replies. Thread-safe. */
  public void closeNow() {
    server.connections().unregister(this);
    ChannelHandlerContext ctx = channelContext;
    if (ctx != null) ctx.close();
  }
}
