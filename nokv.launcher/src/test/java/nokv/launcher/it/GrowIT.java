package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTimeout;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.launcher.InProcessLauncher;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** Goal: a cluster grows, shrinks and goes back to a release as the guide says. Method: real processes. */
@Timeout(600)
final class GrowIT {
  /** The directory of the last release. */
  private static final String RELEASE = "nokv.release";
  private static final int KEYS_PER_WRITE = 150;
  private static final int VALUE_BYTES = 4000;

  private final List<String> addresses = Stream.generate(() -> "127.0.0.1:" + FreePorts.free()).limit(6).toList();
  private final String members = String.join(",", addresses.subList(0, 3));
  private final Map<Integer, ServerProcess> stores = new ConcurrentHashMap<>();
  private int keys;
  private int writes;

  @TempDir
  Path directory;

  @AfterEach
  void stopAll() {
    stores.values().forEach(ServerProcess::close);
  }

  private List<String> serve(int id) {
    var arguments = new ArrayList<>(List.of("serve", "--members", members, "--store-id", String.valueOf(id),
        "--workdir", directory.resolve("store-" + id).toString(), "-Dresp.listen_addr=127.0.0.1:0",
        "-Dmetrics.listen_addr=127.0.0.1:0", "-Draft.region_max_size=1MiB", "-Dengine.memtable_size=512KiB",
        "-Draft.report_interval=500ms"));
    if (id > 3) arguments.addAll(List.of("--join-as", addresses.get(id - 1)));
    return arguments;
  }

  private void start(Path release, int... ids) {
    IntStream.of(ids).mapToObj(id -> CompletableFuture.runAsync(() -> {
      try {
        stores.put(id, ServerProcess.launch(release, Map.of(), serve(id)));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }, task -> Thread.ofPlatform().start(task))).toList().forEach(CompletableFuture::join);
  }

  private String[] onCluster(String command) {
    return (command + " --members " + members).split(" ");
  }

  private String run(String command) {
    return InProcessLauncher.run(onCluster(command));
  }

  private RawClient connect(int store) throws IOException {
    return new RawClient(new InetSocketAddress("127.0.0.1", stores.get(store).port("resp")));
  }

  private String call(int store, String command) throws IOException {
    try (RawClient client = connect(store)) {
      return client.call(command);
    }
  }

  private static String value(int key) {
    byte[] value = new byte[VALUE_BYTES];
    new Random(key).nextBytes(value);
    return HexFormat.of().formatHex(value);
  }

  /** Repeats a command while a busy machine makes it fail. */
  private static String succeed(RawClient client, String command) throws IOException {
    return Await.result("a reply", () -> client.call(command), reply -> !reply.startsWith("-"));
  }

  private void write(int store) throws IOException {
    try (RawClient client = connect(store)) {
      for (int i = 0; i < KEYS_PER_WRITE; i++, keys++) succeed(client, "SET k" + keys + " " + value(keys));
      writes++;
      for (String add : List.of("SADD s ", "HSET h f ", "ZADD z 1 ", "SETBIT b ")) {
        succeed(client, add + (add.startsWith("SETBIT") ? writes * 500_000 + " 1" : writes));
      }
    }
  }

  private void checkData(int store) throws IOException {
    try (RawClient client = connect(store)) {
      for (int key = 0; key < keys; key++) {
        assertTrue(succeed(client, "GET k" + key).contains(value(key)), "key " + key + " at store " + store);
      }
      for (String count : List.of("SCARD s", "ZCARD z", "BITCOUNT b")) {
        assertEquals(":" + writes + "\r\n", succeed(client, count));
      }
      assertTrue(succeed(client, "HGET h f").endsWith("\n" + writes + "\r\n"));
    }
  }

  private void awaitOnePrimary() throws IOException {
    Await.until("one primary, and replicas", () -> {
      int masters = 0;
      for (int store : stores.keySet()) if (call(store, "ROLE").contains("master")) masters++;
      return masters == 1;
    });
  }

  @Test
  @Tag("long")
  void threeStoresBecomeSixWithOneCommandOnEachNewMachineAndOneMore() throws Exception {
    start(ServerProcess.DISTRIBUTION, 1, 2, 3);
    for (int i = 0; i < 12; i++) write(1);
    start(ServerProcess.DISTRIBUTION, 6, 4, 5);
    run("leaders spread");
    Await.result("replicas and leaders on six stores", () -> run("store list"),
        list -> list.lines().filter(line -> line.matches(".* up +[1-9]\\d* +[1-9]\\d*")).count() == 6);
    checkData(6);
    assertTrue(stores.get(1).get("/events").contains("store 6 at " + addresses.get(5) + " has joined"));

    stores.values().forEach(ServerProcess::kill);
    start(ServerProcess.DISTRIBUTION, 1, 2, 3, 4, 5, 6);
    assertTrue(run("store list --json").contains("\"leaders_are\": \"spread\""));
    checkData(2);
  }

  @Test
  @Tag("extended")
  void aRunningClusterTakesAStoreSpreadsItsLeadersAndRetiresAnother() throws Exception {
    start(ServerProcess.DISTRIBUTION, 1, 2, 3);
    write(1);
    start(ServerProcess.DISTRIBUTION, 5);
    assertTrue(run("store add --store 5").contains("run `leaders spread`"));
    run("leaders spread");
    Await.until("no primary", () -> call(2, "SENTINEL FAILOVER any").startsWith("-ERR only a store"));

    String drained = run("store drain --store 1");
    assertTrue(drained.contains(" drained ") && drained.contains("`store remove --store 1`"), drained);
    assertFalse(run("store add --store 5").contains("`store remove"), "the note is about another store");
    run("store remove --store 1");
    assertEquals(0, stores.get(1).exitCode());
    stores.remove(1);

    run("leaders together");
    awaitOnePrimary();
    checkData(5);
  }

  @Test
  @Tag("extended")
  void commandsNeedOnlyAMajorityAndFailSoonWithoutOne() throws Exception {
    start(ServerProcess.DISTRIBUTION, 1, 2, 3);
    stores.remove(3).kill();
    assertTrue(run("leaders spread").contains("stores_that_do_not_answer"));
    assertTrue(run("store list --json").contains("\"leaders_are\": \"spread\""));
    stores.values().forEach(ServerProcess::kill);
    assertTimeout(Duration.ofSeconds(50), () -> InProcessLauncher.fail(1, onCluster("store list")));
  }

  @Test
  @Tag("long")
  void theRemovalOfTheLastListedStoreAsksForALongerList() throws Exception {
    start(ServerProcess.DISTRIBUTION, 1, 2, 3, 4, 5, 6);
    for (int store = 1; store <= 3; store++) {
      run("store add --store " + (store + 3));
      run("store drain --store " + store);
      assertEquals(store == 3, run("store remove --store " + store).contains("Append the addresses"));
    }
  }

  private void replace(int store, Path release) throws IOException {
    assertEquals(0, stores.remove(store).terminate());
    start(release, store);
    Await.result("all replicas in sync", () -> run("processes --json"),
        report -> report.contains("\"stores_may_fail\": 1") && !report.contains("\"warning\""));
    write(store);
  }

  @Test
  @Tag("long")
  @EnabledIfSystemProperty(named = RELEASE, matches = ".+")
  void aClusterRollsBackStoreByStoreWithItsDirectories() throws Exception {
    Path earlier = Path.of(System.getProperty(RELEASE));
    start(earlier, 1, 2, 3);
    write(1);
    replace(1, ServerProcess.DISTRIBUTION);
    for (int store = 2; store <= 3; store++) replace(store, ServerProcess.DISTRIBUTION);
    run("leaders spread");
    write(2);
    run("leaders together");

    for (int store = 1; store <= 3; store++) replace(store, earlier);
    for (int store = 1; store <= 3; store++) checkData(store);
  }

  /**
   * Method: under the earlier release, store 4 gets and loses a peer, and regions merge. It is then down while its next
   * peer is added, and returns to its tombstone when the first store is upgraded.
   */
  @Test
  @Tag("long")
  @EnabledIfSystemProperty(named = RELEASE, matches = ".+")
  void aClusterRollsWithTombstonesAndAMoveUnderWay() throws Exception {
    Path earlier = Path.of(System.getProperty(RELEASE));
    start(earlier, 1, 2, 3, 4);
    write(1);
    for (String change : List.of("split --key !", "merge --region 1", "split --key !",
        "move --region 1 --from 3 --to 4",
        "move --region 1 --from 4 --to 3")) {
      ServerProcess.run(earlier, List.of(onCluster("region " + change))).successfulOutput();
    }
    stores.remove(4).kill();
    Process move = ServerProcess.process(earlier, Map.of(), List.of(onCluster("region add-peer --region 1 --store 4")))
        .start();
    try {
      Await.until("a learner", () -> storesOfFirstRegion().contains(4));
    } finally {
      move.destroyForcibly();
    }
    assertEquals(0, stores.remove(1).terminate());
    start(ServerProcess.DISTRIBUTION, 1, 4);
    for (int store = 2; store <= 3; store++) replace(store, ServerProcess.DISTRIBUTION);
    Await.until("the end of the move", () -> storesOfFirstRegion().size() == 3);

    for (int i = 0; i < 2; i++) {
      List<Integer> before = storesOfFirstRegion();
      int to = IntStream.rangeClosed(1, 4).filter(store -> !before.contains(store)).findFirst().orElseThrow();
      run("region move --region 1 --from " + before.getFirst() + " --to " + to);
    }
    for (int store = 1; store <= 4; store++) checkData(store);
  }

  private List<Integer> storesOfFirstRegion() {
    return Pattern.compile("\\d@(\\d)").matcher(run("regions --limit 1")).results()
        .map(peer -> Integer.valueOf(peer.group(1))).toList();
  }

  @Test
  @Tag("long")
  @EnabledIfSystemProperty(named = RELEASE, matches = ".+")
  void aSingleServerRollsBackWithItsDirectory() throws Exception {
    Path earlier = Path.of(System.getProperty(RELEASE));
    for (Path release : List.of(earlier, ServerProcess.DISTRIBUTION, earlier, ServerProcess.DISTRIBUTION, earlier)) {
      stores.put(1, ServerProcess.start(release, Map.of(), directory, "-Dengine.memtable_size=512KiB"));
      write(1);
      checkData(1);
      // Once with a flush at the end, and once with data that are only in the log.
      if (writes < 3) assertEquals(0, stores.get(1).terminate());
      else stores.get(1).kill();
    }
  }
}
