package nokv.backup.s3;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import nokv.backup.BackupStorage;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.VfsException;
import nokv.testkit.Certificates;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import software.amazon.awssdk.utils.internal.SystemSettingUtilsTestBackdoor;

/** Goal: a bucket is reached over TLS, and through the proxy that the variables name. All servers are on 127.0.0.1. */
@Isolated
@Tag("extended")
final class HttpsTest {
  private static Certificates certificates;

  private final Environment.Owned threads = Environment.system(1, 1 << 20, new MetricRegistry());
  private final FakeS3 server = new FakeS3(https());
  private final ServerSocket proxy = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"));
  private final AtomicInteger tunnels = new AtomicInteger();

  HttpsTest() throws Exception {
    setVariables("", "", "");
    System.setProperty("javax.net.ssl.trustStore", certificates.keyStore().toString());
    System.setProperty("javax.net.ssl.trustStorePassword", Certificates.PASSWORD);
    threads.environment().io().execute(this::tunnel);
  }

  @BeforeAll
  static void issue(@TempDir Path directory) throws Exception {
    System.setProperty("aws.disableEc2Metadata", "true");
    certificates = new Certificates(directory).issue("bucket");
  }

  @AfterEach
  void close() throws IOException {
    SystemSettingUtilsTestBackdoor.clearEnvironmentVariableOverrides();
    System.clearProperty("javax.net.ssl.trustStore");
    System.clearProperty("javax.net.ssl.trustStorePassword");
    proxy.close();
    server.close();
    threads.close();
  }

  private static HttpsServer https() throws Exception {
    char[] password = Certificates.PASSWORD.toCharArray();
    KeyStore store = KeyStore.getInstance(certificates.keyStore().toFile(), password);
    store.deleteEntry("ca");
    var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    keys.init(store, password);
    SSLContext tls = SSLContext.getInstance("TLS");
    tls.init(keys.getKeyManagers(), null, null);
    HttpsServer https = HttpsServer.create();
    https.setHttpsConfigurator(new HttpsConfigurator(tls));
    return https;
  }

  private static void setVariables(String https, String http, String exceptions) {
    Map.of("https_proxy", https, "http_proxy", http, "no_proxy", exceptions).forEach((name, value) -> {
      SystemSettingUtilsTestBackdoor.addEnvironmentVariableOverride(name, value);
      SystemSettingUtilsTestBackdoor.addEnvironmentVariableOverride(name.toUpperCase(Locale.ROOT), value);
    });
  }

  /** Connects one client to the server, whatever it asks for. */
  private void tunnel() {
    try (Socket client = proxy.accept(); var bucket = new Socket("127.0.0.1", server.port())) {
      new BufferedReader(new InputStreamReader(client.getInputStream(), US_ASCII)).lines()
          .takeWhile(line -> !line.isEmpty()).forEach(line -> {});
      tunnels.incrementAndGet();
      client.getOutputStream().write("HTTP/1.1 200 OK\r\n\r\n".getBytes(US_ASCII));
      threads.environment().io().execute(() -> copy(client, bucket));
      copy(bucket, client);
    } catch (IOException _) {
      // The test has ended without a client.
    }
  }

  private static void copy(Socket from, Socket to) {
    try {
      from.getInputStream().transferTo(to.getOutputStream());
    } catch (IOException _) {
      // The other direction has ended.
    }
  }

  private void list(String host) {
    var provider = new S3StorageProvider();
    var options = Map.of("endpoint", "https://" + host + ":" + server.port(), "region", "us-east-1", "access_key",
        "test", "secret_key", "test", "retry_for", "0s");
    try (BackupStorage storage = provider.open(threads.environment(),
        Options.parse(provider.block(), provider.options(), options), MemVfs.plain())) {
      assertEquals(Map.of(), storage.list("b", ""));
    }
  }

  @Test
  void aCertificateOfAnUnknownAuthorityIsRefusedWithAdvice() {
    list("127.0.0.1");
    System.clearProperty("javax.net.ssl.trustStore");
    System.clearProperty("javax.net.ssl.trustStorePassword");
    String message = assertThrows(VfsException.class, () -> list("127.0.0.1")).getMessage();
    assertTrue(message.contains("-Djavax.net.ssl.trustStore"), message);
  }

  /**
   * Only in lower case is the name known as that of this machine, which gets no proxy. The server refuses
   * a request with the login of the proxy.
   */
  @ParameterizedTest
  @CsvSource(delimiter = ';', value = {"LOCALHOST; true; false; ''; 1", "LOCALHOST; false; true; ''; 1",
      "LOCALHOST; true; false; other, .localhost; 0", "LOCALHOST; true; false; *; 0",
      "LOCALHOST; true; false; host,*.other; 1", "localhost; true; true; ''; 0"})
  void theVariablesChooseTheProxy(String host, boolean https, boolean http, String exceptions, int expected) {
    String address = "http://login:hidden@127.0.0.1:" + proxy.getLocalPort();
    setVariables(https ? address : "", http ? address : "", exceptions);
    list(host);
    assertEquals(expected, tunnels.get());
  }
}
