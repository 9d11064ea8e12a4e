package nokv.protocol.resp.server.connection;

import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import nokv.protocol.resp.settings.OutputBufferLimit;
import nokv.protocol.resp.wire.ReplyWriter;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes the replies of one connection to its {@link OutputQueue}, counts what the client has not read, and enforces
 * the output limits. Confined to the event loop.
 */
@SuppressWarnings("FutureReturnValueIgnored") // failed writes reach exceptionCaught
final class ReplySender {
  private static final Logger LOG = LoggerFactory.getLogger(Connection.class);

  final OutputQueue queue;
  private final Connection connection;
  private final ConnectionContext server;
  private final ClientMemoryLimiter.ClientUsage memoryUsage;
  private final ChannelHandlerContext ctx;
  /** True if a callback is pending for the moment when the socket has taken its output. */
  private boolean flushAwaited;
  /** When the output exceeded the client's soft limit; 0 = it does not. */
  private long softLimitExceededMillis;

  ReplySender(Connection connection, ConnectionContext server, ChannelHandlerContext ctx) {
    this.connection = connection;
    this.server = server;
    this.ctx = ctx;
    memoryUsage = connection.memoryUsage;
    queue = new OutputQueue(ctx, connection::onWritable);
  }

  /** Sends replies. Returns false if the connection is closed, or is closed now because its client does not read. */
  boolean send(ReplyWriter reply, boolean overflowed) {
    if (connection.isClosed() || !ctx.channel().isActive()) {
      reply.release();
      return false;
    }
    long bytes = reply.mark();
    if (overflowed || exceedsOutputLimit(queue.bytes() + bytes)) {
      reply.release();
      LOG.warn(
          "client {} disconnected: its unread replies would exceed resp.output_limit, client-output-buffer-limit or "
              + "the memory left for clients",
          connection.session().address);
      server.metrics().connectionsCut.inc();
      connection.closeAndDropOutput();
      return false;
    }
    server.metrics().bytesOut.inc(bytes);
    server.metrics().writes.inc();
    // The reply gives up its reservation now, and other threads must not take that memory for free
    if (!reply.isOnePiece()) countUnread(queue.heldBytes() + bytes);
    queue.write(reply);
    updateUnreadBytes();
    return true;
  }

  private boolean exceedsOutputLimit(long bytes) {
    OutputBufferLimit limit = server.settings().outputLimit(connection.session().isSubscribed());
    if (limit.isSoftLimitExceeded(bytes)) {
      if (softLimitExceededMillis == 0) softLimitExceededMillis = server.clock().millis();
    } else {
      softLimitExceededMillis = 0;
    }
    return limit.isExceeded(bytes, softLimitExceededMillis, softLimitExceededMillis == 0 ? 0 : server.clock().millis());
  }

  /**
   * Returns true if the client must read before more is executed. If it has an output limit as in Redis, only once that
   * is exceeded, so that the limit takes effect.
   */
  boolean mustWaitForClient() {
    return !queue.isKeepingUp()
        && (server.memory().isCrowded() || !server.settings().outputLimit(connection.session().isSubscribed())
            .isWithinLargerLimit(queue.bytes()));
  }

  /** Counts the replies the client has not read, now and again once the socket has taken them. */
  void updateUnreadBytes() {
    long bytes = connection.isClosed() ? 0 : queue.heldBytes();
    countUnread(bytes);
    if (bytes <= ClientMemoryLimiter.UNCOUNTED_BYTES || !queue.isEmpty() || flushAwaited) return;
    flushAwaited = true;
    ctx.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(flushed -> {
      flushAwaited = false;
      memoryUsage.markActive();
      updateUnreadBytes();
    });
  }

  private void countUnread(long bytes) {
    // the client has something to read from now on
    if (bytes > ClientMemoryLimiter.UNCOUNTED_BYTES && memoryUsage.unreadBytes() == 0)
      memoryUsage.markActive();
    memoryUsage.updateUnread(bytes);
  }
}
