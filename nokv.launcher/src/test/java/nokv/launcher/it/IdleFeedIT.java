package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.testkit.FreePorts;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Measures what a feed over 100 idle regions costs: the processor time of three stores, the timestamp service and the
 * reader, beyond that of the idle cluster. For this, the reader is suspended in every other phase. Then measures how
 * soon changes arrive. {@code -Dnokv.phases} is the number of pairs of phases, a minute each; the first pairs show the
 * JVMs compiling. Run it alone: it counts all child processes.
 */
@Tag("long")
final class IdleFeedIT {
  private static final int REGIONS = 100;
  private static final int STORES = 3;
  private static final int CHANGES = 21;
  /** The safe point moves once in this time, which wakes all regions. */
  private static final Duration PHASE = Duration.ofMinutes(1);
  private static final Duration SETTLING = Duration.ofSeconds(5);

  @TempDir
  Path directory;

  private Path writeConfig() throws Exception {
    var stores = new ArrayList<String>();
    for (int id = 1; id <= STORES; id++) {
      stores.add("{ store_id: %d, listen_addr: \"127.0.0.1:%2$d\", addr: \"127.0.0.1:%2$d\" }".formatted(id,
          FreePorts.free()));
    }
    var regions = new ArrayList<String>();
    for (int id = 1; id <= REGIONS; id++) {
      var peers = new ArrayList<String>();
      for (int store = 1; store <= STORES; store++) {
        peers.add("{ store_id: %d, peer_id: %d }".formatted(store, id * 10 + store));
      }
      regions.add("""
          { id: %d, start_key: "%s", end_key: "%s", epoch: { version: 1, conf_version: 1 }, peers: %s,
            leader_store_id: %d }""".formatted(id, id == 1 ? "" : key(id), id == REGIONS ? "" : key(id + 1), peers,
          1 + id % STORES));
    }
    return Files.writeString(directory.resolve("cluster.conf"), """
        tso: { listen_addr: "127.0.0.1:%1$d", advertise_url: "127.0.0.1:%1$d", standby_port_offset: 0 }
        stores: %2$s
        regions: %3$s
        """.formatted(FreePorts.free(), stores, regions));
  }

  private static String key(int region) {
    return "k" + (1000 + region);
  }

  private static long processorNanos() {
    return ProcessHandle.current().descendants()
        .mapToLong(process -> process.info().totalCpuDuration().orElse(Duration.ZERO).toNanos()).sum();
  }

  /** Sends a signal to the reader, and returns the percent of a processor in the next phase. */
  private static double measure(Process reader, String signal) throws Exception {
    assertEquals(0, new ProcessBuilder("sh", "-c", "kill -" + signal + " " + reader.pid()).start().waitFor());
    Thread.sleep(SETTLING);
    long before = processorNanos();
    Thread.sleep(PHASE);
    return 100.0 * (processorNanos() - before) / PHASE.toNanos();
  }

  @Test
  void anIdleFeedStillGetsEveryChange() throws Exception {
    Path config = writeConfig();
    try (var _ = ServerProcess.launch(ServerProcess.DISTRIBUTION, Map.of(),
        List.of("cluster", "--config", config.toString(), "--workdir", directory.resolve("data").toString(),
            "-Dresp.listen_addr=127.0.0.1:" + FreePorts.free(), "-Dmetrics.listen_addr=127.0.0.1:0"))) {
      Process watch = new ProcessBuilder(ServerProcess.DISTRIBUTION.resolve("bin/nokv-launcher").toString(), "watch",
          "--feed", "idle", "--config", config.toString()).redirectError(ProcessBuilder.Redirect.INHERIT).start();
      try (var output = watch.inputReader()) {
        for (int i = Integer.getInteger("nokv.phases", 5); i > 0; i--) {
          System.out.printf("%.2f %% of a processor without a reader, %.2f %% with one%n", measure(watch, "STOP"),
              measure(watch, "CONT"));
        }
        long[] millis = new long[CHANGES];
        try (KvStore store = NoKV.fromConfig(config)) {
          for (int i = 0; i < CHANGES; i++) {
            Thread.sleep(370);
            String key = key(1 + 4 * i);
            store.put(key.getBytes(StandardCharsets.US_ASCII), new byte[] {'x'});
            long written = System.nanoTime();
            String line = output.readLine();
            millis[i] = (System.nanoTime() - written) / 1_000_000;
            assertTrue(line != null && line.contains(key), line);
          }
        }
        Arrays.sort(millis);
        System.out.printf("changes arrive after %d ms (median), at most %d%n", millis[CHANGES / 2],
            millis[CHANGES - 1]);
      } finally {
        watch.destroyForcibly().waitFor();
      }
    }
  }
}
