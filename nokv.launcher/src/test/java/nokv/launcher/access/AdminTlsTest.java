package nokv.launcher.access;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import nokv.admin.client.AdminClient;
import nokv.admin.client.AdminLink;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.UnavailableException;
import nokv.launcher.InProcessLauncher;
import nokv.testkit.Await;
import nokv.testkit.Certificates;
import nokv.testkit.FreePorts;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: with a certificate, the admin endpoint and its clients exchange nothing in plain text or with a stranger. */
@Tag("extended")
final class AdminTlsTest {
  private static final byte[] KEY = "card".getBytes(UTF_8);
  /** The certificate names 127.0.0.1 only. */
  private static final String UNNAMED = "127.0.0.2:" + FreePorts.free();
  @TempDir
  static Path directory;
  private static Certificates certificates;
  private static KvStore source;

  @BeforeAll
  static void openSource() throws Exception {
    certificates = new Certificates(directory).issue("own").issue("other");
    source = open("source", UNNAMED).set("metrics.tls_cert", certificates.cert("own").toString())
        .set("metrics.tls_key", certificates.key("own").toString()).open();
    source.put(KEY, KEY);
  }

  private static NoKV.OpenOptions open(String name, String address) {
    return NoKV.options().directory(directory.resolve(name)).services("admin", "standby")
        .set("metrics.listen_addr", address).set("metrics.password", "sesame");
  }

  @AfterAll
  static void closeSource() {
    source.close();
  }

  @Test
  void aClientSendsItsPasswordOnlyToTheEndpointThatItTrusts() {
    for (AdminLink link : new AdminLink[] {AdminLink.plain(UNNAMED), AdminLink.encrypted(UNNAMED, "ca", null),
        AdminLink.encrypted(UNNAMED, "ca", certificates.ca()),
        AdminLink.encrypted(UNNAMED, "ca", certificates.cert("other"))}) {
      assertThrows(UnavailableException.class, AdminClient.of(link, "sesame", Duration.ofSeconds(3))::stats);
    }
  }

  @Test
  void theCommandsOfTheLauncherNeedOnlyTheNodesFile() throws Exception {
    Path file = Files.writeString(directory.resolve("conf"), """
        workdir = "%s"
        metrics { listen_addr = "%s", password = sesame, tls_cert = "%s" }
        """.formatted(directory.resolve("source"), UNNAMED, certificates.cert("own")));
    assertEquals("card", InProcessLauncher.run("get", "card", "--config", file.toString()).strip());
  }

  @Test
  void aStandbyCopiesItsSourceOverTls() {
    try (KvStore standby = open("standby", "127.0.0.1:0").set("standby.source", "https://" + UNNAMED)
        .set("standby.password", "sesame").set("standby.tls_ca", certificates.cert("own").toString()).open()) {
      Await.until("the standby has the first copy", () -> {
        try {
          assertArrayEquals(KEY, standby.get(KEY));
          return true;
        } catch (UnavailableException loading) {
          return false;
        }
      });
    }
  }

  @Test
  void anAuthorityVouchesForTheHostsThatItsCertificateNames() {
    String named = "127.0.0.1:" + FreePorts.free();
    try (var _ = open("named", named).set("metrics.tls_cert", certificates.cert("other").toString())
        .set("metrics.tls_key", certificates.key("other").toString()).open()) {
      assertTrue(AdminClient.of(AdminLink.encrypted(named, "ca", certificates.ca()), "sesame", Duration.ofMinutes(1))
          .stats().containsKey("memory"));
    }
  }
}
