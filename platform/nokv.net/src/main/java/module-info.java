/** Certificates and name lookup, for our own modules that open connections. */
@SuppressWarnings("module") // the modules that the packages are exported to are built later
module nokv.net {
  requires nokv.runtime;
  requires nokv.spi;
  requires static io.grpc;
  requires static io.grpc.netty;

  exports nokv.net.grpc to nokv.raftstore, nokv.tso;
  exports nokv.net.tls to nokv.admin, nokv.launcher, nokv.protocol.resp, nokv.raftstore, nokv.service, nokv.tso;
}
