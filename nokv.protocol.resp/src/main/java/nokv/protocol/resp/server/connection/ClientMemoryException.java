package nokv.protocol.resp.server.connection;

import java.io.Serial;
import nokv.api.NoKVException;

/** Thrown when a stored value is not read because the memory left for clients is too small. */
public final class ClientMemoryException extends NoKVException {
  @Serial
  private static final long serialVersionUID = 1L;

  /** Of this value and those that the request has read before it. */
  public final long missingBytes;

  ClientMemoryException(long missingBytes) {
    super("values of at least " + missingBytes
        + " bytes exceed the memory left for clients. Request less at a time, or raise the heap (-Xmx)");
    this.missingBytes = missingBytes;
  }
}
