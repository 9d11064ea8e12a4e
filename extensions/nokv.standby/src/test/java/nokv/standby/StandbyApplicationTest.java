package nokv.standby;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import nokv.admin.client.AdminClient;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.ReadOnlyException;
import nokv.api.UnavailableException;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Applications can be the source and the standby, without a launcher. */
@Tag("extended")
final class StandbyApplicationTest {
  private static final byte[] KEY = {1};

  @TempDir
  private Path directory;

  private NoKV.OpenOptions application(String name, String address) {
    return NoKV.options().directory(directory.resolve(name)).services("admin", "standby")
        .set("metrics.listen_addr", address);
  }

  private static boolean hasKey(KvStore standby) {
    try {
      return standby.get(KEY) != null;
    } catch (UnavailableException e) {
      return false; // It is loading.
    }
  }

  @Test
  void anApplicationFollowsAnotherUntilItIsPromoted() {
    String from = "127.0.0.1:" + FreePorts.free();
    String own = "127.0.0.1:" + FreePorts.free();
    try (KvStore source = application("source", from).open();
        KvStore standby = application("standby", own).set("standby.source", from).open()) {
      source.put(KEY, KEY);
      Await.until("the key is copied", () -> hasKey(standby));
      assertThrows(ReadOnlyException.class, () -> standby.delete(KEY));
      source.put(KEY, new byte[] {2});
      var answer = AdminClient.of(own, "", Duration.ofMinutes(1)).runCommand("standby promote", Map.of());
      assertEquals(true, answer.get("caught_up"));
      assertArrayEquals(new byte[] {2}, standby.get(KEY));
      standby.delete(KEY);
    }
  }
}
