package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.util.Collections;
import nokv.testkit.Await;
import nokv.testkit.RawClient;

/** Checks that the estimate for {@code maxmemory} tells new keys from replaced ones. */
public final class DataSizeCheck {
  static final String KEY_PREFIX = "sized";
  private static final int KEYS = 2000;
  /** Few enough for an event loop, which cannot wait for the old values. */
  private static final int PIPELINED = 10;
  private static final String VALUE = "v".repeat(1000);

  private DataSizeCheck() {}

  /** Sets a limit and writes keys twice. The server must have hardly any data. */
  public static void run(RawClient client) throws IOException {
    assertEquals("+OK\r\n", client.call("CONFIG SET maxmemory 1gb"));
    Await.until("the data are measured", () -> client.info("dataset_measured") == 1);
    writeAll(client, 0.1);
    // Replaced values are sampled, with a standard deviation of 9 % here.
    writeAll(client, 0.5);
  }

  private static void writeAll(RawClient client, double tolerance) throws IOException {
    for (int part = 0; part < KEYS / PIPELINED; part++) {
      String prefix = "SET " + KEY_PREFIX + part + ":";
      assertEquals(Collections.nCopies(PIPELINED, "+OK\r\n"),
          client.pipeline(PIPELINED, i -> prefix + i + " " + VALUE));
    }
    double bytes = (double) KEYS * VALUE.length();
    Await.result("the size of the data", () -> client.info("used_memory_dataset"),
        estimate -> Math.abs(estimate / bytes - 1) < tolerance);
  }
}
