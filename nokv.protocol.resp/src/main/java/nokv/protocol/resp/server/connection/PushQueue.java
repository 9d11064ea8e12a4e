package nokv.protocol.resp.server.connection;

import io.netty.buffer.Unpooled;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import nokv.protocol.resp.wire.ReplyWriter;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The messages to one connection that are not replies, see {@link Connection#push}. Confined to the event loop, except
 * methods marked thread-safe.
 */
@SuppressWarnings("FutureReturnValueIgnored") // failed writes reach exceptionCaught
final class PushQueue {
  private static final Logger LOG = LoggerFactory.getLogger(Connection.class);
  private static final long MESSAGE_MILLIS = 10;

  private final Connection connection;
  private final ConnectionContext server;
  /** Messages from other threads that the event loop has not taken yet. Thread-safe. */
  private final Queue<Consumer<ReplyWriter>> incoming = new ConcurrentLinkedQueue<>();
  /** Messages to send after the replies of the executing pipeline. */
  private final Queue<ReplyWriter> outgoing = new ArrayDeque<>();
  private long outgoingBytes;

  PushQueue(Connection connection, ConnectionContext server) {
    this.connection = connection;
    this.server = server;
  }

  boolean hasIncoming() {
    return !incoming.isEmpty();
  }

  /** Drops the messages that wait for replies. */
  void clear() {
    for (ReplyWriter message : outgoing) message.release();
    outgoing.clear();
  }

  /** Thread-safe. */
  void add(Consumer<ReplyWriter> message) {
    incoming.add(message);
    try {
      connection.eventLoop().execute(this::take);
    } catch (RejectedExecutionException e) { // the server has stopped, and the client is gone
      LOG.debug("message to {} dropped: the server has stopped", connection.session().address);
    }
  }

  /** Writes the messages that have arrived, and sends them unless replies are in progress. */
  void take() {
    for (Consumer<ReplyWriter> message; (message = incoming.poll()) != null;) {
      if (connection.isClosed()) continue;
      ReplyWriter writer = connection.newReply();
      writer.setResp3(connection.session().resp3);
      boolean tooMuch = false;
      try {
        message.accept(writer);
      } catch (ReplyWriter.OutputLimitException e) {
        tooMuch = true;
      } catch (RuntimeException | Error e) {
        writer.release();
        connection.closeAfterDefect(e);
        continue;
      }
      outgoingBytes += writer.mark();
      tooMuch |= outgoingBytes + connection.output().bytes() > server.options().outputLimitBytes()
          || connection.memoryUsage.unreadBytes() > 0 && server.memory().isExhausted();
      if (tooMuch) connection.sender().send(writer, true);
      else outgoing.add(writer);
    }
    if (!connection.dispatcher.isExecuting() || connection.blockedRequest != null) send();
  }

  void send() {
    outgoingBytes = 0;
    for (ReplyWriter message; (message = outgoing.poll()) != null;) connection.sender().send(message, false);
  }

  /**
   * Runs an action when the messages so far have left: after {@link #MESSAGE_MILLIS} at the latest, because the client
   * may not read. Thread-safe.
   */
  void afterMessages(Runnable action) {
    try {
      connection.eventLoop().execute(() -> {
        if (connection.isClosed() || !connection.output().isKeepingUp()) {
          action.run();
          return;
        }
        var done = new AtomicBoolean();
        Runnable once = () -> {
          if (done.compareAndSet(false, true)) action.run();
        };
        var late = connection.eventLoop().schedule(once, MESSAGE_MILLIS, TimeUnit.MILLISECONDS);
        connection.channelContext().writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(sent -> {
          late.cancel(false);
          once.run();
        });
      });
    } catch (RejectedExecutionException e) { // the server has stopped
      action.run();
    }
  }
}
