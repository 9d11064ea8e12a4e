package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import nokv.launcher.InProcessLauncher;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Goal: a cluster serves both its regions, accepts writes again soon after any one or all of its processes were killed,
 * and never loses an acknowledged write. Method: the real processes of {@code nokv-launcher cluster}, a real client,
 * SIGKILL.
 */
final class ClusterIT {
  /**
   * Time limit until writes succeed again. On a slow or busy machine, {@link #STARTS} times the duration of a process
   * start.
   */
  private static final Duration MIN_LIMIT = Duration.ofSeconds(15);
  private static final int STARTS = 8;
  private static final int PAUSE_MILLIS = 10;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @TempDir
  Path directory;
  private Path file;
  private final List<String> acknowledged = new ArrayList<>();

  @Test
  void killingAnyProcessLosesNoAcknowledgedWrite() throws Exception {
    List<String> arguments = arguments();
    try (var cluster = ServerProcess.launch(ServerProcess.DISTRIBUTION, Map.of(), arguments)) {
      try (Jedis client = RedisClients.connect(cluster)) {
        assertEquals("OK", client.mset("apple", "1", "zebra", "2"));
        assertEquals(List.of("1", "2"), client.mget("apple", "zebra"));
        assertEquals(2, client.incr("apple"));
        assertEquals(3, client.incr("zebra"));
      }
      write(cluster, 100);
      var ready = new ArrayList<String>();
      for (String part : List.of("tso", "store-1", "store-2", "store-3", "gateway")) {
        cluster.child(part.replace("store-", "")).destroyForcibly();
        checkWritesResume(cluster, part, System.nanoTime(), 1);
        cluster.await(part + " | exited");
        ready.add(cluster.await(part + " | nokv: ready"));
      }
      readAll(cluster);
      awaitPlacement();
      theMetricsHaveTheirRows(ready);
      errorsAreOneLine();
      cluster.kill();
    }
    String stopped = Await.result("store 1 ends after the launcher",
        () -> InProcessLauncher.call("regions", "--workdir", directory.resolve("data/store-1").toString(), "--json"),
        ended -> ended.code() == 0).out();
    assertTrue(stopped.contains("\"applied\": ") && stopped.contains("\"status\": \"normal\""), stopped);
    long begin = System.nanoTime();
    try (var restarted = ServerProcess.launch(ServerProcess.DISTRIBUTION, Map.of(), arguments)) {
      checkWritesResume(restarted, "everything", begin, 2);
      readAll(restarted);
      restarted.terminate();
    }
  }

  /** Returns the time limit on a slow or busy machine, from its current load. */
  private Duration limitUnderLoad() throws Exception {
    long begin = System.nanoTime();
    assertEquals(0, ServerProcess.run("config", "validate", file.toString()).code());
    return Duration.ofNanos(System.nanoTime() - begin).multipliedBy(STARTS);
  }

  /** Writes to both regions and checks the time it took, against a multiple of the limit. */
  private void checkWritesResume(ServerProcess cluster, String killed, long sinceNanos, int limits) throws Exception {
    write(cluster, 2);
    var pause = Duration.ofNanos(System.nanoTime() - sinceNanos);
    System.out.printf("%s killed: writes to both regions after %d ms%n", killed, pause.toMillis());
    assertTrue(pause.compareTo(MIN_LIMIT.multipliedBy(limits)) < 0
        || pause.compareTo(limitUnderLoad().multipliedBy(limits)) < 0,
        () -> killed + " was killed, and there were no writes for " + pause);
    write(cluster, 50);
  }

  /** Waits until placement has reports of all stores and has moved the safe point. */
  private void awaitPlacement() throws Exception {
    String shown = Await.result("all stores report",
        () -> InProcessLauncher.call("scheduler", "--config", file.toString(), "--json"),
        ended -> ended.code() == 0 && !ended.out().contains("\"silent\"")
            && ended.out().contains("safe_point_age_millis"))
        .out();
    assertTrue(shown.contains("\"state\": \"up\"") && shown.contains("\"leaders\": ")
        && shown.contains("\"writes_per_second\": "), shown);
  }

  private static void theMetricsHaveTheirRows(List<String> readyLines) throws IOException {
    var reported = new TreeSet<String>();
    for (String line : readyLines) {
      String metrics = ServerProcess.metrics(line);
      MetricsReference.checkKinds(metrics);
      reported.addAll(MetricsReference.reported(metrics));
    }
    reported.removeAll(MetricsReference.ofSingleNodes());
    assertEquals(MetricsReference.ofClusters(), reported, "docs/reference/metrics.md is stale");
  }

  private void errorsAreOneLine() {
    assertEquals("nokv: there is no region 77; there are [1, 2]",
        InProcessLauncher.fail(2, "region", "merge", "--config", file.toString(), "--region", "77"));
    assertEquals("nokv: \"splot\" is not a command; did you mean \"split\"?",
        InProcessLauncher.fail(2, "region", "splot"));
    assertEquals("nokv: --key is missing, expected the first key of the new region",
        InProcessLauncher.fail(2, "region", "split", "--config", file.toString()));
    assertTrue(InProcessLauncher.fail(2, "region", "split", "--config", file.toString(), "--key", "m")
        .startsWith("nokv: region "));
  }

  /** Writes keys to both regions alternately, one at a time, and retries after lost connections and errors. */
  private void write(ServerProcess cluster, int count) throws InterruptedException {
    for (int i = 0; i < count; i++) {
      String key = (acknowledged.size() % 2 == 0 ? "a" : "z") + acknowledged.size();
      long begin = System.nanoTime();
      while (!set(cluster, key)) {
        assertTrue(System.nanoTime() - begin < TIMEOUT.toNanos(), () -> "nothing was written for " + TIMEOUT);
        Thread.sleep(PAUSE_MILLIS);
      }
      acknowledged.add(key);
    }
  }

  private static boolean set(ServerProcess cluster, String key) {
    try (Jedis client = RedisClients.connect(cluster)) {
      return "OK".equals(client.set(key, key));
    } catch (JedisException e) {
      return false;
    }
  }

  private void readAll(ServerProcess cluster) {
    try (Jedis client = RedisClients.connect(cluster)) {
      for (String key : acknowledged) assertEquals(key, client.get(key));
    }
  }

  private List<String> arguments() throws IOException {
    String text = Files.readString(ServerProcess.DISTRIBUTION.resolve("raft_config.example.json"));
    for (String port : List.of("20160", "20171", "20172", "20173")) {
      text = text.replace("127.0.0.1:" + port, "127.0.0.1:" + FreePorts.free());
    }
    file = Files.writeString(directory.resolve("raft_config.json"), text);
    return List.of("cluster", "--config", file.toString(), "--workdir", directory.resolve("data").toString(),
        "-Dresp.listen_addr=127.0.0.1:" + FreePorts.free(),
        "-Draft.report_interval=500ms", "-Draft.client_lease=2s", "-Draft.safe_point_interval=1s",
        "-Dmetrics.listen_addr=127.0.0.1:0");
  }
}
