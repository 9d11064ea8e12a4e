package nokv.net.grpc;

import io.grpc.Status;
import java.util.Objects;

/** Describes why a gRPC call has failed. */
public final class GrpcFailure {
  /** gRPC's words if the server closes a connection before its first response, as one that expects TLS does. */
  private static final String CLOSED_AT_ONCE = "Network closed for unknown reason";

  private GrpcFailure() {}

  /** Returns one line with gRPC's description and its cause, which alone names a refused certificate. */
  public static String describe(Throwable failure) {
    var status = Status.fromThrowable(failure);
    String description = Objects.requireNonNullElse(status.getDescription(), status.getCode().toString()).lines()
        .findFirst().orElse("");
    if (description.equals(CLOSED_AT_ONCE)) {
      return "the server has closed the connection; it has stopped, or requires TLS, see security.tls_ca";
    }
    Throwable cause = status.getCause();
    return cause == null || cause.getMessage() == null ? description : description + " (" + cause.getMessage() + ")";
  }
}
