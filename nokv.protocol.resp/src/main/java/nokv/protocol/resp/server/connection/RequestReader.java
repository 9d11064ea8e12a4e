package nokv.protocol.resp.server.connection;

import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import nokv.protocol.resp.commands.call.MultiState;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.settings.RespOptions;
import nokv.protocol.resp.wire.ProtocolException;
import nokv.protocol.resp.wire.RequestParser;
import org.jspecify.annotations.Nullable;

/**
 * Parses the input of one connection into its pending pipeline. A large argument reserves its memory before it is read,
 * and the input behind it waits meanwhile. Confined to the event loop.
 */
final class RequestReader {
  private final Connection connection;
  private final ConnectionContext server;
  private final ClientMemoryLimiter.ClientUsage memoryUsage;
  private final RequestParser parser;
  /** Input received after a large argument that waits for memory. */
  private final Deque<ByteBuf> unparsed = new ArrayDeque<>();
  /** Requests that have arrived and are not being executed. */
  @Nullable
  Pipeline pending;

  RequestReader(Connection connection, ConnectionContext server, ClientMemoryLimiter.ClientUsage memoryUsage) {
    this.connection = connection;
    this.server = server;
    this.memoryUsage = memoryUsage;
    RespOptions options = server.options();
    parser = new RequestParser(options.maxBulkBytes(), options.maxArguments(), options.maxRequestBytes(),
        ClientMemoryLimiter.LARGE_ARGUMENT_BYTES);
  }

  /** Takes over a buffer of input. */
  void read(ByteBuf in) {
    if (isWaitingForMemory()) unparsed.add(in);
    else parse(in);
  }

  boolean isWaitingForMemory() {
    return parser.largeArgumentBytes() > 0;
  }

  /** Returns the bytes of a partial argument that are still to come. */
  long missingBytes() {
    return parser.missingBytes();
  }

  /** Parses the requests in a buffer, up to a large argument that has to wait for memory. */
  private void parse(ByteBuf in) {
    boolean waits = false;
    parser.setLimits(server.settings().maxBulkBytes(), server.settings().maxRequestBytes());
    try {
      while (!connection.isDraining() && !waits) {
        parser.setAuthenticated(server.acl().isAuthenticated(connection.session()));
        byte[][] args = parser.next(in);
        if (args != null) addRequest(args);
        else if (parser.largeArgumentBytes() > 0) waits = !decideArgument(parser.largeArgumentBytes());
        else break;
      }
    } catch (ProtocolException e) {
      server.metrics().errors.inc();
      nextPipeline().add(Request.prepared(("-" + e.text() + "\r\n").getBytes(StandardCharsets.ISO_8859_1)));
      connection.closeAfterReplies();
    } finally {
      if (waits) unparsed.addFirst(in);
      else in.release();
    }
  }

  private void addRequest(byte[][] args) {
    Session session = connection.session();
    Session.ReplyMode before = session.replyMode;
    session.lastRequestBytes = parser.requestBytes();
    Request request = parser.wasRefused()
        ? server.requestFactory().refuseTooLarge(connection, args, parser.requestBytes())
        : server.requestFactory().createRequest(connection, args);
    boolean muted = session.isMuted(before, request.transaction() != null) && !session.takeAnsweredByPush();
    nextPipeline().add(muted ? request.asMuted() : request);
  }

  /** Reserves or refuses a large argument. Returns false if the decision comes later, by {@link #onArgumentDecided}. */
  private boolean decideArgument(long bytes) {
    connection.updateMemoryUsage();
    if (!server.memory().canFit(memoryUsage, bytes)) {
      server.metrics().memoryRefusals.inc();
      parser.refuse();
    } else if (server.memory().reserve(connection, bytes)) {
      admitArgument(bytes);
    } else {
      return false;
    }
    return true;
  }

  private void admitArgument(long bytes) {
    memoryUsage.addReservation(bytes);
    parser.admit();
    memoryUsage.markActive();
  }

  /**
   * Continues with a large argument after its wait for memory.
   *
   * @param granted false = the wait timed out
   */
  void onArgumentDecided(long bytes, boolean granted) {
    connection.eventLoop().execute(connection.guard(() -> {
      if (connection.isDraining() || parser.largeArgumentBytes() == 0) {
        if (granted) server.memory().unreserve(bytes);
        return;
      }
      if (granted) admitArgument(bytes);
      else parser.refuse();
      while (parser.largeArgumentBytes() == 0 && !unparsed.isEmpty()) parse(unparsed.remove());
      connection.channelReadComplete(connection.channelContext());
    }));
  }

  /** Returns the pending pipeline; creates it if necessary. */
  Pipeline nextPipeline() {
    Pipeline pipeline = pending;
    if (pipeline == null) {
      pipeline = new Pipeline(connection, connection.newReply(), server.clock().nanos());
      pending = pipeline;
    }
    return pipeline;
  }

  /** Memory usage of all requests that are not being executed, and of the client's names. */
  long pendingBytes() {
    Pipeline rest = pending;
    Session session = connection.isAdmitted() ? connection.session() : null;
    MultiState queued = session == null ? null : session.transaction;
    return parser.heldBytes() + (rest == null ? 0 : rest.bytes()) + (queued == null ? 0 : queued.bytes())
        + (session == null || connection.isDraining() ? 0 : session.nameBytes());
  }

  /** Drops all requests that are not being executed. */
  void dropPendingRequests() {
    dropPartialRequest();
    Pipeline rest = pending;
    pending = null;
    if (rest == null) return;
    rest.reply.release();
    rest.endWatches(server.listener());
  }

  /** Drops the partial request and the open transaction, which the client will not complete. */
  void dropPartialRequest() {
    parser.abandon();
    for (ByteBuf in : unparsed) in.release();
    unparsed.clear();
    if (!connection.isAdmitted()) return;
    Session session = connection.session();
    if (session.transaction instanceof MultiState queued) server.listener().onDiscarded(queued);
    session.discardTransaction();
  }
}
