package nokv.raftstore.net;

import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.InsecureServerCredentials;
import io.grpc.ServerCredentials;
import io.grpc.TlsChannelCredentials;
import io.grpc.TlsServerCredentials;
import java.security.GeneralSecurityException;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManager;
import nokv.api.ConfigException;
import nokv.spi.Security;
import org.jspecify.annotations.Nullable;

/** Creates gRPC's TLS credentials from {@link Security}. */
final class TlsCredentials {
  private TlsCredentials() {}

  static ChannelCredentials forClient(Security security, CertificateVerifier certificates) {
    if (!security.tls()) return InsecureChannelCredentials.create();
    var tls = TlsChannelCredentials.newBuilder();
    if (certificates.trustManager() instanceof TrustManager trust) tls.trustManager(trust);
    if (certificates.keyManager() instanceof KeyManager keys) tls.keyManager(keys);
    return tls.build();
  }

  static ServerCredentials forServer(Security security, CertificateVerifier certificates) {
    if (!security.tls()) return InsecureServerCredentials.create();
    if (!(certificates.keyManager() instanceof KeyManager keys))
      throw new ConfigException(
          "security.tls_cert and security.tls_key are missing: a store needs a certificate to use TLS");
    var tls = TlsServerCredentials.newBuilder().keyManager(keys);
    if (certificates.trustManager() instanceof TrustManager trust) tls.trustManager(trust);
    if (security.clientCertificates()) tls.clientAuth(TlsServerCredentials.ClientAuth.REQUIRE);
    return tls.build();
  }

  /**
   * Returns the certificate error that caused a connection to fail, or null. A connection that merely broke during the
   * handshake is not a certificate error.
   */
  static @Nullable String certificateError(Throwable failure) {
    for (Throwable each = failure; each != null; each = each.getCause()) {
      String message = each.getMessage();
      if (each instanceof GeneralSecurityException) return message;
      if (each instanceof SSLException && message != null
          && (message.contains("certificate") || message.contains("not an SSL/TLS record")))
        return message;
    }
    return null;
  }
}
