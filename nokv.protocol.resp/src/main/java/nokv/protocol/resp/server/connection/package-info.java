/**
 * Client connections: sockets, sessions, parsed requests, and the limits for memory and file descriptors.
 *
 * <p>{@code Connection} names the parts that a request passes. {@code ClientMemoryLimiter} explains how the memory of
 * all clients is limited. The package does not depend on the execution of commands: it reaches that through
 * {@code ConnectionContext}.
 */
@NullMarked
package nokv.protocol.resp.server.connection;

import org.jspecify.annotations.NullMarked;
