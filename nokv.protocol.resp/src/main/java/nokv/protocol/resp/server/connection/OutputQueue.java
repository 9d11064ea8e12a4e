package nokv.protocol.resp.server.connection;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import java.util.ArrayDeque;
import java.util.Queue;
import nokv.protocol.resp.wire.ReplyWriter;

/**
 * The output queue of one client. Netty receives only as much as its buffers for the socket take. The rest waits here,
 * mostly on the heap, and is copied piece by piece as the client reads. Confined to the event loop.
 */
@SuppressWarnings("FutureReturnValueIgnored") // failed writes reach exceptionCaught
final class OutputQueue {
  private static final int SLICE_BYTES = 64 << 10;
  /** Shorter pieces are written with the one before them: a system call costs more than their bytes. */
  private static final int SHORT_BYTES = 1 << 10;
  /** Bytes to write before other connections of the event loop get their turn. */
  private static final int MAX_FLUSH_BYTES = 1 << 20;

  private final ChannelHandlerContext ctx;
  private final Queue<ByteBuf> queue = new ArrayDeque<>();
  private long queuedBytes;
  private boolean flushing;
  private final Runnable afterScheduledFlush;

  /** @param afterTurn called after a {@link #flush} that the queue has scheduled itself */
  OutputQueue(ChannelHandlerContext ctx, Runnable afterTurn) {
    this.ctx = ctx;
    this.afterScheduledFlush = afterTurn;
  }

  /** Bytes not sent yet. */
  long bytes() {
    var buffer = ctx.channel().unsafe().outboundBuffer();
    return queuedBytes + (buffer == null ? 0 : buffer.totalPendingWriteBytes());
  }

  /** Memory in use. A long value stays in memory as a whole until its last byte is sent. */
  long heldBytes() {
    ByteBuf first = queue.peek();
    return bytes() + (first == null ? 0 : first.readerIndex());
  }

  /** Bytes not sent yet, without those of the first buffer that the socket has already taken. */
  long unreadBytes() {
    var buffer = ctx.channel().unsafe().outboundBuffer();
    return queuedBytes + (buffer == null ? 0 : buffer.totalPendingWriteBytes() - buffer.currentProgress());
  }

  /**
   * Returns true if the client keeps up with its replies. Otherwise the channel reports when it becomes writable again.
   */
  boolean isKeepingUp() {
    return queue.isEmpty() && ctx.channel().isWritable();
  }

  boolean isEmpty() {
    return queue.isEmpty();
  }

  void write(ReplyWriter reply) {
    if (queue.isEmpty() && reply.isOnePiece()) {
      reply.handOver(piece -> ctx.writeAndFlush(piece, ctx.voidPromise()));
      return;
    }
    reply.handOver(this::enqueue);
    flush();
  }

  private void enqueue(ByteBuf piece) {
    if (piece.isReadable()) {
      queue.add(piece);
      queuedBytes += piece.readableBytes();
    } else {
      piece.release();
    }
  }

  /** Writes as much as the channel takes. */
  void flush() {
    if (flushing) return; // the channel reports during a flush that it is writable
    flushing = true;
    try {
      for (long left = MAX_FLUSH_BYTES; !queue.isEmpty() && ctx.channel().isWritable();) {
        if (left <= 0) {
          ctx.executor().execute(() -> {
            flush();
            afterScheduledFlush.run();
          });
          return;
        }
        while (!queue.isEmpty() && (ctx.channel().isWritable() || queue.element().readableBytes() < SHORT_BYTES)) {
          left -= writeNext();
        }
        ctx.flush();
      }
    } finally {
      flushing = false;
    }
  }

  private int writeNext() {
    ByteBuf first = queue.element();
    int bytes = first.isDirect() ? first.readableBytes() : Math.min(SLICE_BYTES, first.readableBytes());
    queuedBytes -= bytes;
    ByteBuf next = bytes < first.readableBytes() ? first.readRetainedSlice(bytes) : queue.remove();
    ctx.write(next, ctx.voidPromise());
    return bytes;
  }

  /** Drops the queued output. */
  void clear() {
    for (ByteBuf piece : queue) piece.release();
    queue.clear();
    queuedBytes = 0;
  }
}
