/** The timestamp service. */
module nokv.tso {
  requires nokv.changes;
  requires nokv.runtime;
  requires nokv.spi;
  requires nokv.net;
  requires com.google.protobuf;
  requires com.google.common;
  requires io.grpc;
  requires io.grpc.netty;
  requires io.grpc.protobuf;
  requires io.grpc.stub;
  requires io.netty.common;
  requires io.netty.transport;
  requires org.slf4j;

  // Protobuf messages implement toString by reflection.
  opens nokv.tso.proto to com.google.protobuf;

  provides nokv.spi.OracleProvider with nokv.tso.TsoOracleProvider;
}
