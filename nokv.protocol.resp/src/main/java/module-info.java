/** The Redis protocol. */
@SuppressWarnings("requires-automatic")
module nokv.protocol.resp {
  requires nokv.redis;
  requires nokv.runtime;
  requires nokv.spi;
  requires nokv.net;
  requires com.dynatrace.hash4j;
  requires io.netty.buffer;
  requires io.netty.codec;
  requires io.netty.common;
  requires io.netty.handler;
  requires io.netty.transport;
  requires io.netty.transport.classes.io_uring;
  requires jdk.management;
  requires org.slf4j;
  requires party.iroiro.luajava;
  requires party.iroiro.luajava.lua51;

  uses nokv.protocol.resp.commands.storage.data.StoredType;
  uses nokv.protocol.resp.server.ReplicationProvider;

  provides nokv.protocol.resp.commands.storage.data.StoredType
      with nokv.protocol.resp.commands.type.string.StringType, nokv.protocol.resp.commands.type.list.ListType,
      nokv.protocol.resp.commands.type.set.SetType, nokv.protocol.resp.commands.type.zset.SortedSetType,
      nokv.protocol.resp.commands.type.hash.HashType, nokv.protocol.resp.commands.type.stream.StreamType,
      nokv.protocol.resp.commands.module.ModuleType;
  provides nokv.protocol.resp.server.ReplicationProvider
      with nokv.protocol.resp.replication.RedisReplicationProvider;
  provides nokv.spi.ProtocolFrontendProvider with nokv.protocol.resp.RespFrontendProvider;

  exports nokv.protocol.resp;
}
