package nokv.clients.faults;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Assumptions;

/** Skips a test that lacks its programs. {@code .ci/all} installs them. */
final class Installed {
  private Installed() {}

  static void assumeClients() {
    assume("target/node_modules/bullmq", "target/node_modules/redis", "/usr/bin/sidekiq", "/usr/bin/php",
        "/usr/lib/python3/dist-packages/celery", "/usr/share/gocode/src/gopkg.in/redis.v5");
  }

  static void assume(String... files) {
    for (String file : files) Assumptions.assumeTrue(Files.exists(Path.of(file)), file + " is not installed");
  }
}
