package nokv.net.grpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status;
import javax.net.ssl.SSLHandshakeException;
import org.junit.jupiter.api.Test;

class GrpcFailureTest {
  @Test
  void aRefusedCertificateIsNamedWithoutTheChannelPipeline() {
    var status = Status.UNAVAILABLE.withDescription("io exception\nChannel Pipeline: [SslHandler#0]")
        .withCause(new SSLHandshakeException("No name matching localhost found"));
    assertEquals("io exception (No name matching localhost found)", GrpcFailure.describe(status.asRuntimeException()));
  }

  @Test
  void aConnectionThatIsClosedAtOncePointsToTls() {
    var status = Status.UNAVAILABLE.withDescription("Network closed for unknown reason");
    assertTrue(GrpcFailure.describe(status.asRuntimeException()).contains("security.tls_ca"));
  }
}
