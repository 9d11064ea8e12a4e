package nokv.protocol.resp;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import nokv.api.ConfigException;
import nokv.net.tls.TlsFiles;
import nokv.runtime.access.Security;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.testkit.Await;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Certificates and keys as OpenSSL writes them are read, checked and renewed. The certificates are self-signed. */
@Tag("extended")
final class TlsFilesTest {
  private static final Path SAMPLES = Path.of("src/test/resources/nokv/protocol/resp/tls");

  @TempDir
  Path directory;

  private static String sample(String name) throws IOException {
    return Files.readString(SAMPLES.resolve(name));
  }

  private Path write(String name, String text) throws IOException {
    return Files.writeString(directory.resolve(name), text);
  }

  private TlsFiles read(String certificate, String key) throws IOException {
    return new TlsFiles("resp", write("cert", certificate), write("key", key), null);
  }

  /** Returns the context of a client that has one certificate and trusts others. */
  private SSLContext client(String own, String trusted) throws Exception {
    var files = new TlsFiles("client", SAMPLES.resolve(own + ".pem"), SAMPLES.resolve(own + ".key"),
        write("trusted", trusted));
    var context = SSLContext.getInstance("TLS");
    context.init(new KeyManager[] {files.keyManager()}, new TrustManager[] {files.trustManager((chain, peer) -> {})},
        null);
    return context;
  }

  /** Returns the name in the server's certificate if it answers, otherwise "refused". */
  private static String ping(TestServer served, SSLContext client) {
    int port = ((InetSocketAddress) served.address()).getPort();
    try (var socket = (SSLSocket) client.getSocketFactory().createSocket("127.0.0.1", port)) {
      socket.getOutputStream().write("PING\r\n".getBytes(UTF_8));
      return socket.getInputStream().read() == '+' ? socket.getSession().getPeerPrincipal().getName() : "refused";
    } catch (IOException e) {
      return "refused";
    }
  }

  @Test
  void keysInEveryFormServeClients() throws Exception {
    for (String kind : List.of("rsa", "ec", "ed")) { // PKCS #1, SEC 1 after its parameters, PKCS #8
      String text = "\uFEFFBag Attributes: für -----\n" + sample(kind + ".key") + "subject=x\n" + sample(kind + ".pem")
          + sample("other.pem") + "the end";
      String both = write("both", text.replace("\n", "\r\n")).toString();
      try (var served = TestServer.inMemory("tls_cert", both, "tls_key", both, "tls_ca", both, "client_auth",
          "require")) {
        assertEquals("CN=" + kind, ping(served, client(kind, text)));
      }
    }
    Path pem = SAMPLES.resolve("ec.pem");
    Path der = Files.write(directory.resolve("der"), TlsFiles.certificates("ca", pem).getFirst().getEncoded());
    assertEquals(TlsFiles.certificates("ca", pem), TlsFiles.certificates("ca", der));
  }

  @Test
  void certificatesAndKeysAreReadWithAByteOrderMarkAndCrlfAndUtf16IsRefusedWithTheCause() throws IOException {
    var expected = TlsFiles.certificates("ca", SAMPLES.resolve("ec.pem"));
    for (String mark : List.of("", "\uFEFF")) {
      String text = mark + (sample("ec.pem") + sample("ec.key")).replace("\n", "\r\n");
      Path file = Files.writeString(directory.resolve("both"), text, UTF_8);
      assertEquals(expected, TlsFiles.certificates("ca", file));
      TlsFiles.of(new Security(file, file, file, false, null));
      for (Charset charset : List.of(UTF_16LE, UTF_16BE)) {
        Files.writeString(file, text, charset);
        String message = assertThrows(ConfigException.class, () -> TlsFiles.certificates("ca", file)).getMessage();
        assertTrue(message.endsWith("is not UTF-8; save it as UTF-8"), message);
      }
    }
  }

  @Test
  void eachMistakeHasItsMessage() throws IOException {
    String certificate = sample("ec.pem");
    for (List<String> row : List.of(List.of(certificate, sample("other.key"), "does not fit the certificate CN=ec"),
        List.of(certificate, sample("rsa.key"), "does not fit"),
        List.of(sample("rsa.pem"), sample("ed.key"), "does not fit"),
        List.of(sample("other.pem") + certificate, sample("ec.key"), "before the intermediate"),
        List.of(certificate, sample("encrypted.key"), "is encrypted"),
        List.of(certificate, sample("encrypted-sec1.key"), "is encrypted"),
        List.of(certificate, certificate, "contains no private key"),
        List.of(sample("ec.key"), sample("ec.key"), "contains no certificate"),
        List.of(certificate + certificate.substring(0, 100), sample("ec.key"), "is incomplete"))) {
      String message = assertThrows(ConfigException.class, () -> read(row.get(0), row.get(1))).getMessage();
      assertTrue(message.startsWith("resp.tls_") && message.contains(row.get(2)), message);
    }
  }

  @Test
  void anEd448KeyServesAClientThatOffersIt() throws Exception {
    String pair = SAMPLES.resolve("ed448.pem").toString();
    try (var served = TestServer.inMemory("tls_cert", pair, "tls_key", pair)) {
      assertEquals("CN=ed448", ping(served, client("ec", sample("ed448.pem"))));
    }
  }

  @Test
  void aPairThatCannotServeIsRefusedAtTheStartAndAtRenewal() throws IOException {
    for (String kind : List.of("secp256k1", "brainpoolP256r1")) {
      var clock = new ManualClock();
      Environment environment = clock.environment();
      TlsFiles files = read(sample("ec.pem"), sample("ec.key"));
      var watch = files.watch(environment);
      String pair = sample("unsupported-" + kind + ".pem");
      String message = assertThrows(ConfigException.class, () -> read(pair, pair)).getMessage();
      assertTrue(message.matches("resp.tls_cert .* cannot serve \\(.*" + kind + ".*"), message);
      for (int i = 0; i < 10; i++) clock.advance(Duration.ofSeconds(1));
      watch.cancel();
      assertEquals(0, files.renewals());
      assertEquals(List.of("certificate-not-renewed"),
          environment.events().after(0).stream().map(EventLog.Event::kind).toList());
    }
  }

  @Test
  void aFileThatIsCutAnywhereIsRefusedWithAMessage() throws IOException {
    String whole = sample("ed.pem") + sample("ed.key").strip();
    for (int length = 0; length < whole.length(); length += 3) {
      String part = whole.substring(0, length);
      assertThrows(ConfigException.class, () -> read(part, part), part);
    }
  }

  @Test
  void theOldPairStaysUntilTheNewOneIsWholeAndFits() throws IOException {
    var clock = new ManualClock();
    Environment environment = clock.environment();
    TlsFiles files = read(sample("ec.pem"), sample("ec.key"));
    var watch = files.watch(environment);
    for (List<String> step : List.of(List.of("cert", sample("other.pem").substring(0, 90), "CN=ec"),
        List.of("cert", sample("expired.pem"), "CN=ec"), List.of("key", sample("other.key"), "CN=ec"),
        List.of("cert", sample("other.pem"), "CN=other"))) {
      write(step.get(0), step.get(1));
      for (int i = 0; i < 10; i++) clock.advance(Duration.ofSeconds(1));
      assertEquals(step.get(2), files.certificate().getSubjectX500Principal().getName());
    }
    assertEquals(List.of("certificate-renewed", "certificate-not-renewed", "certificate-not-renewed",
        "certificate-not-renewed"), environment.events().after(0).stream().map(EventLog.Event::kind).toList());
    watch.cancel();
    write("cert", sample("ec.pem"));
    write("key", sample("ec.key"));
    for (int i = 0; i < 10; i++) clock.advance(Duration.ofSeconds(1));
    assertEquals(1, files.renewals());
  }

  @Test
  void aRunningServerTakesAnotherCertificateAndAuthority() throws Exception {
    String servers = sample("rsa.pem") + sample("ec.pem");
    SSLContext earlier = client("other", servers);
    SSLContext later = client("ed", servers);
    try (var served = TestServer.inMemory("tls_cert", write("cert", sample("rsa.pem")).toString(), "tls_key",
        write("key", sample("rsa.key")).toString(), "tls_ca", write("ca", sample("other.pem")).toString(),
        "client_auth", "require")) {
      assertEquals("CN=rsa", ping(served, earlier));
      assertEquals("refused", ping(served, later));
      write("cert", sample("ec.pem"));
      write("key", sample("ec.key"));
      write("ca", sample("ed.pem"));
      Await.until("the files are taken", () -> served.threads().environment().events().after(0).stream()
          .filter(event -> event.kind().equals("certificate-renewed")).count() == 2);
      assertEquals("CN=ec", ping(served, later));
      assertEquals("refused", ping(served, earlier), "its session must not be resumed");
    }
  }
}
