package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.launcher.InProcessLauncher;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/**
 * Goal: a cluster of three stores serves the data of an embedded server after its directory was promoted. Method: the
 * real processes and a real client.
 */
final class PromoteIT {
  private static final int KEYS = 300;

  @TempDir
  Path directory;

  @Tag("slow")
  @Test
  void aPromotedDirectoryIsServedByACluster() throws Exception {
    Path data = directory.resolve("data/store-1");
    try (var embedded = ServerProcess.start(data)) {
      try (Jedis client = RedisClients.connect(embedded)) {
        for (int i = 0; i < KEYS; i++) client.set("key" + i, "value" + i);
        client.rpush("list", "a", "b", "c");
        client.hset("hash", Map.of("field", "x".repeat(10_000)));
        client.del("key7");
      }
      embedded.terminate();
    }
    try (KvStore store = NoKV.open(data); Feed feed = store.feed("f", ColumnFamily.DEFAULT, KeyRange.ALL)) {
      feed.acknowledge(feed.next());
      for (byte value = 1; value <= 3; value++) store.put(new byte[1], new byte[] {value});
    }
    Path file = Files.writeString(directory.resolve("cluster.json"), topology());
    var before = InProcessLauncher.call("serve", "--store-id", "1", "--config", file.toString(), "--workdir",
        data.toString(), "-Dmetrics.listen_addr=127.0.0.1:0");
    assertTrue(before.code() != 0 && before.errors().contains("nokv-launcher promote"), before.errors());
    InProcessLauncher.run("promote", "--store-id", "1", "--config", file.toString(), "--workdir", data.toString());
    try (var cluster = ServerProcess.launch(ServerProcess.DISTRIBUTION, Map.of(),
        List.of("cluster", "--config", file.toString(), "--workdir", directory.resolve("data").toString(),
            "-Dresp.listen_addr=127.0.0.1:0", "-Dmetrics.listen_addr=127.0.0.1:0", "-Draft.report_interval=500ms"))) {
      check(cluster);
      awaitPeers(file);
      check(cluster);
      checkFeed(file);
      cluster.terminate();
    }
  }

  /** The feed has the overwritten versions that it had not read before the promotion. */
  private static void checkFeed(Path file) {
    try (KvStore store = NoKV.fromConfig(file); Feed feed = store.feed("f", ColumnFamily.DEFAULT, KeyRange.ALL)) {
      long last = store.put(new byte[1], new byte[] {4});
      var values = new ArrayList<Integer>();
      ChangeBatch batch;
      do {
        batch = feed.next();
        for (Change change : batch.changes()) values.add((int) change.value()[0]);
      } while (batch.resolved() < last);
      assertEquals(List.of(1, 2, 3, 4), values);
    }
  }

  private static void check(ServerProcess cluster) {
    try (Jedis client = RedisClients.connect(cluster)) {
      for (int i = 0; i < KEYS; i++) assertEquals(i == 7 ? null : "value" + i, client.get("key" + i));
      assertEquals(List.of("a", "b", "c"), client.lrange("list", 0, -1));
      assertEquals(10_000, client.hget("hash", "field").length());
      assertTrue(client.incr("count") > 0);
    }
  }

  /** Waits until placement has given each of the two regions a peer on every store. */
  private static void awaitPeers(Path file) throws Exception {
    Await.result("each store has two peers",
        () -> InProcessLauncher.call("scheduler", "--config", file.toString(), "--json").out(),
        shown -> !shown.contains("(learner)") && shown.split("\"peers\": 2,").length == 4);
  }

  private static String topology() {
    var ports = IntStream.range(0, 4).mapToObj(i -> FreePorts.free()).toList();
    var text = new StringBuilder(
        ("{ \"raft\": { \"replicas\": 3 }, \"tso\": { \"listen_addr\": \"127.0.0.1:%d\", \"advertise_url\": "
            + "\"127.0.0.1:%d\", \"standby_port_offset\": 0 }, \"stores\": [").formatted(ports.get(3), ports.get(3)));
    for (int i = 0; i < 3; i++) {
      String address = "127.0.0.1:" + ports.get(i);
      text.append(i == 0 ? "" : ",")
          .append(("{ \"store_id\": %d, \"listen_addr\": \"%s\", \"addr\": \"%s\", \"docker_listen_addr\": \"%s\", "
              + "\"docker_addr\": \"%s\" }")
              .formatted(i + 1, address, address, address, address));
    }
    return text + """
        ], "regions": [
          { "id": 1, "start_key": "", "end_key": "key2", "epoch": { "version": 1, "conf_version": 1 },
            "peers": [{ "store_id": 1, "peer_id": 101 }], "leader_store_id": 1 },
          { "id": 2, "start_key": "key2", "end_key": "", "epoch": { "version": 1, "conf_version": 1 },
            "peers": [{ "store_id": 1, "peer_id": 201 }], "leader_store_id": 1 }
        ] }
        """;
  }
}
