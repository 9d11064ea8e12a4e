/** The Redis protocol. */
@SuppressWarnings("requires-automatic")
module nokv.protocol.resp {
  requires nokv.redis;
  requires nokv.spi;
  requires nokv.net;
  requires io.netty.buffer;
  requires io.netty.common;
  requires io.netty.handler;
  requires io.netty.transport;
  requires io.netty.transport.classes.io_uring;
  requires org.slf4j;
  requires party.iroiro.luajava;
  requires party.iroiro.luajava.lua51;

  uses nokv.protocol.resp.server.ReplicationProvider;

  provides nokv.protocol.resp.server.ReplicationProvider
      with nokv.protocol.resp.replication.RedisReplicationProvider;
  provides nokv.spi.ProtocolFrontendProvider with nokv.protocol.resp.RespFrontendProvider;

  exports nokv.protocol.resp;
}
