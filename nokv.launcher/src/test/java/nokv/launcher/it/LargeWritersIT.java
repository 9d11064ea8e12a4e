package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Goal: many large writes at once do not disturb a cluster. Method: eight clients write values of 20 MB to three real
 * stores. Each write must meet the request deadline, so no other test may use the disk meanwhile.
 */
@Tag("long")
@Isolated
final class LargeWritersIT {
  private final ObservedServers servers = new ObservedServers();
  @TempDir
  Path directory;

  @AfterEach
  void stop() {
    servers.close();
  }

  @Test
  void eightWritersOfLargeValuesCauseNoElectionAndNoSnapshot() throws IOException {
    servers.startStores(directory);
    byte[] value = new byte[20_000_000];
    new SplittableRandom(1).nextBytes(value);
    var faults = new ArrayList<String>();
    long elections = servers.elections();
    try (RawClient other = servers.connect(0)) {
      var done = new AtomicBoolean();
      var pause = CompletableFuture.supplyAsync(() -> ObservedServers.longestPauseMillis(other, done, faults),
          Thread.ofPlatform()::start);
      try {
        IntStream.range(0, 8)
            .mapToObj(writer -> CompletableFuture.runAsync(() -> write(writer, value), Thread.ofPlatform()::start))
            .toList().forEach(CompletableFuture::join);
      } finally {
        done.set(true);
      }
      System.out.printf("pause %5d ms: eight writers of 20 MB%n", pause.join());
    }
    assertEquals(List.of(), faults);
    assertEquals(elections, servers.elections());
    assertEquals(0, servers.snapshotsSent());
  }

  private void write(int writer, byte[] value) {
    try (RawClient client = servers.connect(writer % servers.size())) {
      for (int i = 0; i < 4; i++) {
        client.command(List.of("SET".getBytes(StandardCharsets.UTF_8), new byte[] {'v', (byte) writer}, value));
        assertEquals("+OK\r\n", client.reply());
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
