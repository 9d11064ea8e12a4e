package nokv.raftstore.net;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.codahale.metrics.MetricRegistry;
import com.google.protobuf.ByteString;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import nokv.api.ConfigException;
import nokv.api.NoKVException;
import nokv.raftstore.proto.RaftMessage;
import nokv.runtime.access.Security;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.EventLog.Event;
import nokv.testkit.Await;
import nokv.testkit.Certificates;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: only clients with a valid certificate or token are served. All others get an error that names the wrong
 * setting, in one line.
 */
@Tag("extended")
class SecurityTest {
  @TempDir
  static Path directory;
  private static Certificates ours;
  private static Certificates theirs;
  private static Environment.Owned environment;

  @BeforeAll
  static void certificates() throws Exception {
    ours = new Certificates(Files.createDirectory(directory.resolve("ours"))).issue("node");
    theirs = new Certificates(Files.createDirectory(directory.resolve("theirs"))).issue("node");
    environment = Environment.system(2, 1 << 20, new MetricRegistry());
  }

  @AfterAll
  static void close() {
    environment.close();
  }

  private static Security tls(Certificates own, String name, Certificates trusted, boolean clientCertificates,
      String token) {
    return new Security(own.cert(name), own.key(name), trusted.ca(), clientCertificates, token);
  }

  private static Security trustOnly(Certificates trusted, String token) {
    return new Security(null, null, trusted.ca(), false, token);
  }

  /** Sends one request to a store and returns the response, or throws the exception of the failed call. */
  private static String ask(Security ofServer, Security ofClient) throws Exception {
    try (var there = new GrpcTransport(environment.environment(), ofServer, 1);
        var server = new GrpcServer(there, "127.0.0.1:0", new EchoEndpoint());
        var here = new GrpcTransport(environment.environment(), ofClient, 1);
        var client = new GrpcNetwork(here, 0, Map.of(1L, "127.0.0.1:" + server.port())::get)) {
      return EchoEndpoint.value(
          client.call(1, EchoEndpoint.get("a"), Duration.ofSeconds(10)).toCompletableFuture()
              .get(20, TimeUnit.SECONDS));
    } catch (ExecutionException e) {
      throw (Exception) e.getCause();
    }
  }

  private static void refused(String expected, Security ofServer, Security ofClient) {
    NoKVException failure;
    do {
      failure = assertThrows(NoKVException.class, () -> ask(ofServer, ofClient));
    } while (failure.getMessage().contains("not connected after")); // a handshake on a busy machine
    assertFalse(failure.getMessage().contains("\n"), failure.getMessage());
    assertEquals(
        expected, failure.getMessage().replaceAll("127.0.0.1:\\d+", "A").replaceAll("\\(.*\\)", "()")
            .replaceAll(": .*;", ": ...;"));
  }

  private static final String DISTRUST = "store 1 at A and this process do not trust each other (); see "
      + "security.tls_ca";

  @Test
  void encryptedCallsAreAnswered() throws Exception {
    assertEquals("a", ask(tls(ours, "node", ours, false, null), trustOnly(ours, null)));
  }

  @Test
  void mutualTlsWorksForRaftMessages() throws Exception {
    var security = tls(ours, "node", ours, true, "s3cret");
    var receiver = new EchoEndpoint();
    try (var there = new GrpcTransport(environment.environment(), security, 1);
        var server = new GrpcServer(there, "127.0.0.1:0", receiver);
        var here = new GrpcTransport(environment.environment(), security, 1);
        var peer = new GrpcNetwork(here, 2, Map.of(1L, "127.0.0.1:" + server.port())::get)) {
      peer.send(1, RaftMessage.newBuilder().setMessage(ByteString.copyFromUtf8("m")).build());
      assertNotNull(receiver.messages.poll(20, TimeUnit.SECONDS));
    }
    assertEquals("a", ask(security, tls(ours, "node", ours, false, "s3cret")));
  }

  @Test
  void aStoreOfAnotherAuthorityIsNotTrusted() {
    refused(DISTRUST, tls(theirs, "node", theirs, false, null), trustOnly(ours, null));
  }

  @Test
  void aClientWithoutCertificateIsNotServedWhereOneIsRequired() {
    refused(DISTRUST, tls(ours, "node", ours, true, null), trustOnly(ours, null));
  }

  @Test
  void aClientOfAnotherAuthorityIsNotServed() {
    refused(DISTRUST, tls(ours, "node", ours, true, null), tls(theirs, "node", ours, false, null));
  }

  /** Method: a store whose certificate has expired, and a client of the same authority. */
  @Test
  void anExpiredCertificateIsNamedOnBothSides() throws Exception {
    ours.issue("old", "-5d");
    Security expired = tls(ours, "old", ours, false, null);
    EventLog events = environment.environment().events();
    long before = events.after(0).stream().mapToLong(Event::id).findFirst().orElse(0);
    refused(DISTRUST, expired, trustOnly(ours, null));
    assertEquals(List.of("refused the store at X: its certificate X has expired on X; replace it there"),
        events.after(before).stream().map(event -> masked(event.text())).toList());
    try (var store = new GrpcTransport(environment.environment(), expired, 1)) {
      assertEquals("the certificate of this process, X X, has expired on X, so other processes refuse it; replace "
          + "the file", masked(store.certificateProblem(true)));
    }
  }

  @Test
  void aRunningStoreTakesACertificateOfAnotherAuthority(@TempDir Path live) throws Exception {
    var files = new Security(Files.copy(ours.cert("node"), live.resolve("cert")),
        Files.copy(ours.key("node"), live.resolve("key")), Files.copy(ours.ca(), live.resolve("ca")), true, null);
    try (var there = new GrpcTransport(environment.environment(), files, 1);
        var server = new GrpcServer(there, "127.0.0.1:0", new EchoEndpoint());
        var here = new GrpcTransport(environment.environment(), tls(theirs, "node", theirs, true, null), 1);
        var client = new GrpcNetwork(here, 0, Map.of(1L, "127.0.0.1:" + server.port())::get)) {
      Files.write(files.cert(), Files.readAllBytes(theirs.cert("node")));
      assertThrows(ConfigException.class, () -> new GrpcTransport(environment.environment(), files, 1));
      Files.write(files.key(), Files.readAllBytes(theirs.key("node")));
      Files.write(files.ca(), Files.readAllBytes(theirs.ca()));
      Await.until("the store answers", () -> client.call(1, EchoEndpoint.get("a"), Duration.ofSeconds(10))
          .handle((answer, failure) -> failure == null).toCompletableFuture().get());
    }
  }

  private static String masked(String text) {
    return text.replaceAll("\\(.*?\\)|\\d[\\d.:TZ-]*[\\dZ]|/\\S+", "X");
  }

  @Test
  void aTlsClientRefusesAPlainStore() {
    refused(DISTRUST, Security.NONE, trustOnly(ours, null));
  }

  @Test
  void aPlainClientIsNotServedByATlsStore() {
    assertInstanceOf(
        NoKVException.class,
        assertThrows(NoKVException.class, () -> ask(tls(ours, "node", ours, false, null), Security.NONE)));
  }

  @Test
  void aWrongOrMissingTokenIsRefused() {
    refused("store 1 at A refuses this client: ...; see security.token_file", tls(ours, "node", ours, false, "s3cret"),
        trustOnly(ours, "guess"));
    refused("store 1 at A refuses this client: ...; see security.token_file", tls(ours, "node", ours, false, "s3cret"),
        trustOnly(ours, null));
  }

  @Test
  void invalidSettingsAreRefusedBeforeAnySocketIsOpened() {
    assertThrows(ConfigException.class, () -> new Security(ours.cert("node"), null, ours.ca(), false, null));
    assertThrows(ConfigException.class, () -> new Security(null, null, ours.ca(), true, null));
    assertThrows(
        ConfigException.class,
        () -> ask(new Security(ours.cert("nobody"), ours.key("nobody"), ours.ca(), false, null), Security.NONE));
  }
}
