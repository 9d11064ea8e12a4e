package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.api.ConfigException;
import nokv.api.NoKV;
import nokv.protocol.resp.replication.RedisReplication;
import nokv.protocol.resp.replication.replica.ImportJob;
import nokv.spi.Options;
import nokv.testkit.Await;
import nokv.testkit.Certificates;
import nokv.testkit.Program;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.SslOptions;
import redis.clients.jedis.exceptions.JedisException;

/** With a certificate, the server accepts only encrypted connections. */
@Tag("extended")
@Isolated("Jedis waits 2 s for a reply, and other classes can occupy all carriers of virtual threads")
final class TlsTest {
  private static final char[] PASSWORD = Certificates.PASSWORD.toCharArray();
  @TempDir
  private static Path directory;
  private static Certificates certificates;

  /** Creates a certificate for both the server and its clients. */
  @BeforeAll
  static void makeCertificate() throws Exception {
    certificates = new Certificates(directory).issue("own");
  }

  private static String cert() {
    return certificates.cert("own").toString();
  }

  private static String key() {
    return certificates.key("own").toString();
  }

  private static String ca() {
    return certificates.ca().toString();
  }

  private static String[] options(String clientAuth) {
    return new String[] {"tls_cert", cert(), "tls_key", key(), "tls_ca", ca(), "client_auth", clientAuth,
        "requirepass", "pw"};
  }

  private static TestServer served(String clientAuth) {
    return TestServer.inMemory(options(clientAuth));
  }

  private static Jedis jedis(TestServer served, boolean showsCertificate) {
    File store = certificates.keyStore().toFile();
    var ssl = SslOptions.builder().trustStoreType("PKCS12").truststore(store, PASSWORD);
    if (showsCertificate) ssl.keyStoreType("PKCS12").keystore(store, PASSWORD);
    return new Jedis(new HostAndPort("127.0.0.1", port(served)),
        DefaultJedisClientConfig.builder().sslOptions(ssl.build()).password("pw").build());
  }

  private static int port(TestServer served) {
    return ((InetSocketAddress) served.address()).getPort();
  }

  @Test
  void jedisWorksOverTlsWithFragmentsOfAnySize() {
    try (var served = served("none"); var jedis = jedis(served, false)) {
      String large = "x".repeat(3_000_000);
      assertEquals("OK", jedis.set("k", large));
      assertEquals(large, jedis.get("k"));
    }
  }

  @Test
  void aClientWithoutARequiredCertificateIsRejected() {
    try (var served = served("require")) {
      assertThrows(JedisException.class, () -> {
        try (var jedis = jedis(served, false)) {
          jedis.ping();
        }
      });
      try (var jedis = jedis(served, true)) {
        assertEquals("PONG", jedis.ping());
      }
    }
  }

  @Test
  void gatewaysAreLinkedOverTls() {
    var store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
    try (var one = TestServer.gateway(store, options("require"));
        var other = one.startAnother(options("require"));
        var jedis = jedis(other, true)) {
      other.frontend().ready().toCompletableFuture().join();
      assertEquals(2, ((List<?>) jedis.sendCommand(Protocol.Command.CLUSTER, "LINKS")).size());
    }
  }

  /** The primary is this server itself; it requires a certificate of its replicas, as Redis does by default. */
  @Test
  void replicasAndImportsConnectOverTls() throws Exception {
    try (var primary = served("require");
        var writer = jedis(primary, true);
        var served = TestServer.inMemory("requirepass", "pw", "masterauth", "pw", "tls_ca", ca(), "tls_cert",
            cert(), "tls_key", key());
        var client = jedis(served, true)) {
      writer.set("k", "1");
      var arguments = Options.parse("import", ImportJob.command(context -> Map.of()).options(),
          Map.of("from", "rediss://:pw@127.0.0.1:" + port(primary)));
      assertEquals(1L, RedisReplication.of(served.frontend()).importJob().run(arguments, (done, total) -> {})
          .get("keys"));
      assertEquals("1", client.get("k"));
      client.replicaof("127.0.0.1", port(primary));
      Await.until("the mistake is named", () -> client.info("replication").contains("Does the port expect TLS?"));
      client.configSet("tls-replication", "yes");
      Await.until("the link is up", () -> client.info("replication").contains("master_link_status:up"));
      writer.incr("k");
      Await.until("the change has arrived", () -> "2".equals(client.get("k")));
    }
  }

  @Test
  void aReplicaTakesTlsAndItsUserFromTheOptions() {
    try (var primary = served("require");
        var writer = jedis(primary, true);
        var served = TestServer.inMemory("requirepass", "pw", "tls_replication", "true", "masteruser", "copier",
            "masterauth", "other", "tls_ca", ca(), "tls_cert", cert(), "tls_key", key());
        var client = jedis(served, true)) {
      writer.aclSetUser("copier", "on", ">other", "~*", "&*", "+@all");
      writer.set("k", "1");
      client.replicaof("127.0.0.1", port(primary));
      Await.until("the link is up", () -> client.info("replication").contains("master_link_status:up"));
      assertEquals("1", client.get("k"));
    }
  }

  @Test
  void plainTextIsRejected() throws IOException {
    try (var served = served("none"); var client = served.client()) {
      client.send("PING\r\n");
      assertTrue(!client.reply().contains("PONG"));
    }
  }

  @Test
  void redisCliWorksOverTls() throws Exception {
    Assumptions.assumeTrue(Files.isExecutable(Path.of("/usr/bin/redis-cli")), "redis-cli is not installed");
    try (var served = served("require")) {
      var cli = Program.run("/usr/bin/redis-cli", "--tls", "--cacert", ca(), "--cert", cert(), "--key",
          key(), "-p", String.valueOf(port(served)), "-a", "pw",
          "--no-auth-warning", "ECHO", "hello");
      assertEquals("hello\n", cli.successfulOutput());
    }
  }

  @Test
  void invalidCertificateFilesAreReported() {
    for (List<String> options : List.of(List.of("tls_cert", cert()), List.of("client_auth", "require"),
        List.of("tls_cert", directory.resolve("none.pem").toString(), "tls_key", key()),
        List.of("tls_cert", cert(), "tls_key", cert()))) {
      String message = assertThrows(ConfigException.class, () -> TestServer.inMemory(options.toArray(new String[0])))
          .getMessage();
      assertTrue(message.startsWith("resp"), message);
    }
  }
}
