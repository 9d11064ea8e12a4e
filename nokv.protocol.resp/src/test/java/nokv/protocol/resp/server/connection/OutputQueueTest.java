package nokv.protocol.resp.server.connection;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import nokv.protocol.resp.wire.ReplyWriter;
import org.junit.jupiter.api.Test;

final class OutputQueueTest {
  @Test
  void aValueCountsAsAWholeUntilItsLastByteIsSent() {
    var slowSocket = new ChannelOutboundHandlerAdapter() {
      @Override
      public void flush(ChannelHandlerContext ctx) {}
    };
    var channel = new EmbeddedChannel(slowSocket, new ChannelInboundHandlerAdapter());
    var output = new OutputQueue(channel.pipeline().lastContext(), () -> {});
    var reply = new ReplyWriter(Unpooled.buffer(), bytes -> {});
    byte[] value = new byte[1 << 20];
    reply.bulk(value);
    output.write(reply);
    while (!output.isEmpty()) {
      assertTrue(output.heldBytes() >= value.length, output.heldBytes() + " bytes are counted");
      channel.unsafe().flush();
      output.flush();
    }
    channel.unsafe().flush();
    assertEquals(0, output.heldBytes());
    channel.finishAndReleaseAll();
  }
}
