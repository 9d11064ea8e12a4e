/** Channels of gRPC, for the clients of stores and of the timestamp service. */
@NullMarked
package nokv.net.grpc;

import org.jspecify.annotations.NullMarked;
