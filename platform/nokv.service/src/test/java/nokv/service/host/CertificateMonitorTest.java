package nokv.service.host;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.NodeConfig;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class CertificateMonitorTest {
  /** Valid from 1 to 31 January 2026. */
  private static final String CERTIFICATE = """
      -----BEGIN CERTIFICATE-----
      MIIBczCCARmgAwIBAgIUdz2HytjObkJJYQssc8uA+RpTR8YwCgYIKoZIzj0EAwIw
      DzENMAsGA1UEAwwEbm9kZTAeFw0yNjAxMDEwMDAwMDBaFw0yNjAxMzEwMDAwMDBa
      MA8xDTALBgNVBAMMBG5vZGUwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAAQslsqL
      7lGnWKhV07GcS9UtZP++JCsfvC4iJcq3She2S/6heA3xlnDFHeH/mvEtJZ7UxF+O
      NLfze+k7UCJcAYtco1MwUTAdBgNVHQ4EFgQU0zqh5kvajfUL3Rhzt2EyCb1IVI0w
      HwYDVR0jBBgwFoAU0zqh5kvajfUL3Rhzt2EyCb1IVI0wDwYDVR0TAQH/BAUwAwEB
      /zAKBggqhkjOPQQDAgNIADBFAiEApVzvGZmLAChXdvy1Nj+QK3HGChQvC3x/aTcq
      62MOpyoCIDGp6Un8NPmakiMbw8yjLQ9CCwVoSB+lELOhHSAC5Lh9
      -----END CERTIFICATE-----
      """;

  private final ManualClock clock = ManualClock.at(Instant.parse("2026-01-10T00:00:00Z"));
  private final Environment environment = clock.environment();

  /** Lets time pass and returns the events until then. */
  private List<String> kindsUntil(String time) {
    clock.advance(Duration.between(Instant.ofEpochMilli(clock.millis()), Instant.parse(time)));
    return environment.events().after(0).stream().map(EventLog.Event::kind).toList();
  }

  @Test
  @Tag("extended")
  void aCertificateIsReportedBeforeAndWhenItExpires(@TempDir Path directory) throws IOException {
    Path file = Files.writeString(directory.resolve("node.pem"), CERTIFICATE);
    var config = NodeConfig.embedded("data").with("security", "tls_cert", file.toString()).with("resp", "tls_ca",
        "none");
    try (var _ = new CertificateMonitor(config, environment)) {
      assertEquals(List.of(), kindsUntil("2026-01-20T23:00:00Z"));
      assertEquals(Map.of("option=\"security.tls_cert\"", 10.0),
          environment.metrics().getGauges().get("tls.certificate_days_left").getValue());
      assertEquals(List.of("certificate-expiring"), kindsUntil("2026-01-21T01:00:00Z"));
      assertEquals(1, kindsUntil("2026-01-30T23:59:00Z").size());
      assertEquals(List.of("certificate-expired", "certificate-expiring"),
          kindsUntil("2026-01-31T00:00:01Z"));
      Files.copy(Path.of("../../nokv.protocol.resp/src/test/resources/nokv/protocol/resp/tls/ec.pem"), file,
          StandardCopyOption.REPLACE_EXISTING);
      assertEquals("certificate-renewed", kindsUntil("2026-01-31T00:02:00Z").getFirst());
    }
    assertEquals(0, environment.metrics().getNames().size());
  }
}
