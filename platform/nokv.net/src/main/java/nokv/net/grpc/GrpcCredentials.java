package nokv.net.grpc;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.grpc.CallCredentials;
import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.InsecureServerCredentials;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerCredentials;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.TlsChannelCredentials;
import io.grpc.TlsServerCredentials;
import java.security.MessageDigest;
import java.security.cert.X509Certificate;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import javax.net.ssl.KeyManager;
import javax.net.ssl.TrustManager;
import nokv.api.ConfigException;
import nokv.net.tls.TlsFiles;
import nokv.runtime.access.Security;
import org.jspecify.annotations.Nullable;

/**
 * Creates gRPC credentials from {@link Security}: TLS in both directions, and the token as header
 * {@code authorization: Bearer TOKEN} of every call.
 *
 * @param onRefused see {@link TlsFiles#trustManager}
 */
public record GrpcCredentials(Security security, TlsFiles files,
    BiConsumer<X509Certificate, @Nullable String> onRefused) {
  private static final Metadata.Key<String> AUTHORIZATION = Metadata.Key.of("authorization",
      Metadata.ASCII_STRING_MARSHALLER);
  private static final String SCHEME = "Bearer ";

  /** Reads the files. Throws {@link ConfigException} if one cannot be used. */
  public GrpcCredentials(Security security) {
    this(security, TlsFiles.of(security), (refused, server) -> {});
  }

  public ChannelCredentials channelCredentials() {
    if (!security.tls()) return InsecureChannelCredentials.create();
    var tls = TlsChannelCredentials.newBuilder();
    if (files.trustManager(onRefused) instanceof TrustManager trust) tls.trustManager(trust);
    if (files.keyManager() instanceof KeyManager keys) tls.keyManager(keys);
    return tls.build();
  }

  /** Returns the credentials of a server, which an error calls by this name, such as "a store". */
  public ServerCredentials serverCredentials(String server) {
    if (!security.tls()) return InsecureServerCredentials.create();
    if (!(files.keyManager() instanceof KeyManager keys)) {
      throw new ConfigException(
          "security.tls_cert and security.tls_key are missing: " + server + " needs a certificate to use TLS");
    }
    var tls = TlsServerCredentials.newBuilder().keyManager(keys);
    if (files.trustManager(onRefused) instanceof TrustManager trust) tls.trustManager(trust);
    if (security.clientCertificates()) tls.clientAuth(TlsServerCredentials.ClientAuth.REQUIRE);
    return tls.build();
  }

  /** Returns the credentials that a client attaches to its calls; null = none. */
  public @Nullable CallCredentials callCredentials() {
    String token = security.token();
    if (token == null) return null;
    return new CallCredentials() {
      @Override
      public void applyRequestMetadata(RequestInfo request, Executor executor, MetadataApplier applier) {
        var headers = new Metadata();
        headers.put(AUTHORIZATION, SCHEME + token);
        applier.apply(headers);
      }
    };
  }

  /**
   * Returns an interceptor that rejects calls without the token. Without a configured token, it accepts all. The
   * comparison takes constant time, so that response times reveal nothing about the token.
   */
  public ServerInterceptor tokenInterceptor(Runnable onRejected) {
    byte[] expected = security.token() == null ? null : (SCHEME + security.token()).getBytes(UTF_8);
    return new ServerInterceptor() {
      @Override
      public <Q, A> ServerCall.Listener<Q> interceptCall(
          ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
        String shown = headers.get(AUTHORIZATION);
        if (expected == null || (shown != null && MessageDigest.isEqual(expected, shown.getBytes(UTF_8))))
          return next.startCall(call, headers);
        onRejected.run();
        call.close(Status.UNAUTHENTICATED.withDescription(shown == null ? "no token was sent" : "the token is wrong"),
            new Metadata());
        return new ServerCall.Listener<>() {};
      }
    };
  }
}
