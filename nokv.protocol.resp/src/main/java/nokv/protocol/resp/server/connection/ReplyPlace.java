package nokv.protocol.resp.server.connection;

import java.util.function.Consumer;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.wire.ReplyWriter;

/**
 * The place of one command among the replies of its pipeline. A command can cause messages to its own connection, for
 * example a PUBLISH to a channel to which the client is subscribed. They are known after the commit and inserted here
 * before the replies are sent, so that the client receives them in the order of its commands. Belongs to the thread
 * that owns the pipeline.
 */
public final class ReplyPlace {
  /** A message to the connection itself. */
  record Message(ReplyPlace place, boolean afterReply, Consumer<ReplyWriter> content) {
    /** Its position in the replies. */
    long mark() {
      return afterReply || place.transaction ? place.end : place.start;
    }

    void writeTo(ReplyWriter reply) {
      reply.setResp3(place.resp3);
      content.accept(reply);
    }
  }

  private final Pipeline pipeline;
  private final long start;
  private final boolean transaction;
  private final boolean resp3;
  private long end;

  /**
   * @param start of the command's reply
   * @param request the command. The reply to EXEC is an array that a message must not interrupt
   */
  ReplyPlace(Pipeline pipeline, long start, Request request) {
    this.pipeline = pipeline;
    this.start = start;
    this.transaction = request.transaction() != null;
    this.resp3 = request.resp3();
    this.end = start;
  }

  public Connection connection() {
    return pipeline.connection;
  }

  /** Sets the end of the command's reply. */
  void end(long mark) {
    end = mark;
  }

  /**
   * Sends a message to the connection of the pipeline.
   *
   * @param afterReply false = before the reply, except for a transaction
   */
  public void send(boolean afterReply, Consumer<ReplyWriter> content) {
    pipeline.add(new Message(this, afterReply, content));
  }

  /** Delays the replies of the pipeline until the messages to another connection so far have left. */
  public void awaitMessagesTo(Connection other) {
    pipeline.awaitMessages(other);
  }
}
