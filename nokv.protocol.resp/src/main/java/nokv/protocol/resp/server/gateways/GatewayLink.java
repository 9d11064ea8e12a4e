package nokv.protocol.resp.server.gateways;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import nokv.protocol.resp.wire.ProtocolException;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.protocol.resp.wire.RequestParser;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One connection between two gateways. The gateway that has opened it sends its messages here and receives only
 * confirmations; for the other direction there is a second link.
 *
 * <pre>
 *  opener                                     acceptor
 *  GATEWAY, its number, the acceptor's, nonce  →        a Redis command; the socket leaves the command processing
 *                                              ←  CHALLENGE, nonce, proof
 *  PROOF, proof                                →
 *  messages, SYNC                              →
 *                                              ←  SYNCED
 * </pre>
 *
 * Thread-safe, except handler methods, which run on the event loop.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class GatewayLink extends ChannelInboundHandlerAdapter {
  private static final Logger LOG = LoggerFactory.getLogger(GatewayLink.class);
  private static final String CHALLENGE = "CHALLENGE";
  private static final String PROOF = "PROOF";
  private static final long HANDSHAKE_SECONDS = 5;
  /** Clients wait at most this long for a confirmation. */
  private static final long STALL_MILLIS = 1000;
  private static final int BUFFER_BYTES = 1 << 20;
  private static final int FIRST_BYTES = 512;
  private static final byte[] NO_REPLY = {};

  /** Number of the process at the other end, see {@link Gateway#instance}. */
  final long peer;
  final boolean outgoing;
  final long openedMillis;
  private final LinkManager links;
  private final byte[] openerNonce;
  private final byte[] acceptorNonce;
  private final RequestParser parser;
  private final Queue<LinkMessage> queue = new ConcurrentLinkedQueue<>();
  private final AtomicLong unsentBytes = new AtomicLong();
  private final AtomicBoolean flushScheduled = new AtomicBoolean();
  /** Guarded by this object. */
  private final Queue<CompletableFuture<byte[]>> syncs = new ArrayDeque<>();
  private @Nullable ChannelHandlerContext context;
  private volatile long lastReadNanos;
  /** True while a confirmation is overdue. Written on the event loop. */
  private volatile boolean stalled;
  /** Completes on the event loop when the messages received so far have had their effect. */
  private CompletableFuture<?> effects = CompletableFuture.completedFuture(NO_REPLY);
  private boolean open;
  private boolean closed;

  /** Creates the handler of a link that this gateway opens. */
  static GatewayLink outgoing(LinkManager links, long peer) {
    return new GatewayLink(links, peer, true, GatewayAuthentication.randomBytes(GatewayAuthentication.NONCE_BYTES),
        new byte[0]);
  }

  /** Creates the handler of a link that another gateway has opened. */
  static GatewayLink incoming(LinkManager links, long peer, byte[] openerNonce) {
    return new GatewayLink(links, peer, false, openerNonce,
        GatewayAuthentication.randomBytes(GatewayAuthentication.NONCE_BYTES));
  }

  private GatewayLink(LinkManager links, long peer, boolean outgoing, byte[] openerNonce, byte[] acceptorNonce) {
    this.links = links;
    this.peer = peer;
    this.outgoing = outgoing;
    this.openerNonce = openerNonce;
    this.acceptorNonce = acceptorNonce;
    this.parser = new RequestParser(Integer.MAX_VALUE, Integer.MAX_VALUE, Long.MAX_VALUE);
    parser.setAuthenticated(false);
    this.lastReadNanos = links.nanos();
    this.openedMillis = links.millis();
  }

  // Handshake

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    context = ctx;
    ctx.executor().schedule(() -> {
      if (!open) ctx.close();
    }, HANDSHAKE_SECONDS, TimeUnit.SECONDS);
    if (outgoing) return;
    // The socket was accepted as that of a client, which stays open after the end of its input.
    ctx.channel().config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, false);
    write(ctx, new LinkMessage(new byte[][] {bytes(CHALLENGE), acceptorNonce, proof(false, acceptorNonce)}));
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    write(ctx, new LinkMessage(new byte[][] {bytes(GatewayLinks.COMMAND), bytes(links.self().instance()), bytes(peer),
        openerNonce}));
  }

  private byte[] proof(boolean opener, byte[] nonce) {
    return GatewayAuthentication.response(links.secret(), opener, openerNonce, nonce, context().channel());
  }

  private static byte[] bytes(Object word) {
    return word.toString().getBytes(StandardCharsets.US_ASCII);
  }

  private void handleHandshake(ChannelHandlerContext ctx, LinkMessage message) {
    boolean expected = message.count() == (outgoing ? 3 : 2) && message.text(0).equals(outgoing ? CHALLENGE : PROOF);
    byte[] nonce = outgoing && expected ? message.bytes(1) : acceptorNonce;
    if (!expected || !MessageDigest.isEqual(message.bytes(message.count() - 1), proof(!outgoing, nonce))) {
      LOG.debug("no link with gateway {}: {}", ctx.channel().remoteAddress(), message.text(0));
      var _ = ctx.close();
      return;
    }
    if (outgoing) write(ctx, new LinkMessage(new byte[][] {bytes(PROOF), proof(true, nonce)}));
    open = true;
    parser.setAuthenticated(true);
    links.opened(this);
  }

  // Input

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    var in = (ByteBuf) message;
    lastReadNanos = links.nanos();
    try {
      for (byte[][] words; !closed && (words = parser.next(in)) != null;) read(ctx, new LinkMessage(words));
    } catch (ProtocolException | NumberFormatException | ArrayIndexOutOfBoundsException e) {
      LOG.warn("link with gateway {} closed: it sent an invalid message: {}", ctx.channel().remoteAddress(),
          e.getMessage());
      var _ = ctx.close();
    } finally {
      in.release();
    }
  }

  private void read(ChannelHandlerContext ctx, LinkMessage message) {
    if (!open) {
      handleHandshake(ctx, message);
    } else if (outgoing) {
      CompletableFuture<byte[]> first;
      synchronized (this) {
        first = syncs.poll();
      }
      if (first != null) first.complete(message.count() > 1 ? message.bytes(1) : NO_REPLY);
    } else if (message.type() == LinkMessage.Type.SYNC) {
      LinkMessage reply = message.count() > 1
          ? LinkMessage.of(LinkMessage.Type.SYNCED, links.listener().accesses(message.bytes(1)))
          : LinkMessage.of(LinkMessage.Type.SYNCED);
      effects = effects.thenRun(() -> send(reply));
    } else {
      links.received(this, message);
    }
  }

  /**
   * Delays later confirmations until a message has had its effect, but not for so long that the link falls silent.
   * Called on the event loop.
   */
  void confirmAfter(CompletionStage<?> effect) {
    var done = new CompletableFuture<Boolean>();
    context().executor().schedule(() -> done.complete(false), 2 * STALL_MILLIS, TimeUnit.MILLISECONDS);
    effect.whenComplete((result, failure) -> execute(() -> done.complete(true)));
    effects = CompletableFuture.allOf(effects, done);
  }

  /** Returns the time since the last message of the other end. */
  long idleNanos(long now) {
    return now - lastReadNanos;
  }

  long unsentBytes() {
    return unsentBytes.get();
  }

  // Output

  /**
   * Sends a message after the earlier ones. If those have too many bytes, the link is closed instead, after which the
   * other gateway polls its keys.
   */
  void send(LinkMessage message) {
    long bytes = message.memoryBytes();
    if (unsentBytes.getAndAdd(bytes) > links.maxUnsentBytes()) {
      LOG.warn("link with gateway {} closed: more than {} bytes wait for it", context().channel().remoteAddress(),
          links.maxUnsentBytes());
      close();
      return;
    }
    queue.add(message);
    if (flushScheduled.compareAndSet(false, true)) execute(this::flush);
  }

  /** Completes when the other end has processed everything sent so far, or the link is closed. */
  CompletionStage<byte[]> sync() {
    return send(LinkMessage.of(LinkMessage.Type.SYNC), new CompletableFuture<>());
  }

  synchronized boolean isClosed() {
    return closed;
  }

  /** Like {@link #sync}, but gives up after {@link #STALL_MILLIS}, and at once while an earlier one is overdue. */
  CompletableFuture<?> syncUnlessStalled() {
    if (stalled) return CompletableFuture.completedFuture(NO_REPLY);
    CompletableFuture<byte[]> reply = sync().toCompletableFuture();
    CompletableFuture<byte[]> wait = reply.copy();
    execute(() -> {
      Future<?> limit = context().executor().schedule(() -> {
        stallUntil(reply);
        wait.complete(NO_REPLY);
      }, STALL_MILLIS, TimeUnit.MILLISECONDS);
      reply.thenRun(() -> limit.cancel(false));
    });
    return wait;
  }

  private void stallUntil(CompletionStage<?> overdue) {
    if (stalled) return;
    stalled = true;
    overdue.thenRun(() -> {
      stalled = false;
      // Clients have read keys before the other end had their subscriptions.
      sync().thenRun(() -> {
        if (!closed) links.interrupted();
      });
    });
  }

  /**
   * Requests the accesses of keys by the clients of the other end. Completes with an empty array if it has an older
   * build, or the link is closed.
   */
  CompletableFuture<byte[]> requestAccesses(byte[] hashes) {
    return send(LinkMessage.of(LinkMessage.Type.SYNC, hashes), new CompletableFuture<>());
  }

  private CompletableFuture<byte[]> send(LinkMessage sync, CompletableFuture<byte[]> reply) {
    synchronized (this) {
      if (closed) return CompletableFuture.completedFuture(NO_REPLY);
      syncs.add(reply);
      send(sync);
    }
    return reply;
  }

  private void flush() {
    flushScheduled.set(false);
    ChannelHandlerContext ctx = context();
    while (!queue.isEmpty()) {
      ByteBuf out = ctx.alloc().buffer(FIRST_BYTES);
      long bytes = 0;
      for (LinkMessage each; out.readableBytes() < BUFFER_BYTES && (each = queue.poll()) != null;) {
        encode(out, each);
        bytes += each.memoryBytes();
      }
      long sent = bytes;
      ctx.writeAndFlush(out).addListener(done -> unsentBytes.addAndGet(-sent));
    }
  }

  private static void encode(ByteBuf out, LinkMessage message) {
    var writer = new ReplyWriter(out, Integer.MAX_VALUE);
    writer.array(message.count());
    for (int i = 0; i < message.count(); i++) writer.bulk(message.bytes(i));
  }

  private static void write(ChannelHandlerContext ctx, LinkMessage message) {
    ByteBuf out = ctx.alloc().buffer(FIRST_BYTES);
    encode(out, message);
    ctx.writeAndFlush(out);
  }

  private ChannelHandlerContext context() {
    return java.util.Objects.requireNonNull(context);
  }

  private void execute(Runnable task) {
    try {
      context().executor().execute(task);
    } catch (java.util.concurrent.RejectedExecutionException e) {
      LOG.debug("message to a gateway dropped: the server has stopped");
    }
  }

  // End

  void close() {
    context().close();
  }

  /** Blocks until the socket is closed, at most for {@link #STALL_MILLIS}. */
  void awaitClosed() {
    var _ = context().channel().closeFuture().awaitUninterruptibly(STALL_MILLIS);
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    Queue<CompletableFuture<byte[]>> pending;
    synchronized (this) {
      closed = true;
      pending = new ArrayDeque<>(syncs);
      syncs.clear();
    }
    queue.clear();
    parser.abandon();
    links.closed(this);
    for (CompletableFuture<byte[]> each : pending) each.complete(NO_REPLY);
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    LOG.debug("link with gateway {} lost: {}", ctx.channel().remoteAddress(), cause.getMessage());
    var _ = ctx.close();
  }
}
