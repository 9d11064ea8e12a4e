package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Goal: with syncs of 3 s on all stores, cached reads answer within a second, and writes succeed slowly. Method: at
 * each front of both forms of a cluster, one client writes while another reads other keys in every way.
 */
@Tag("long")
@Isolated("measures the latency of reads")
final class SlowSyncsIT {
  private static final long READ_LIMIT_MILLIS = 1_000;
  /**
   * The fronts make their first commits within this time. A write
   * behind such a sync takes three syncs, which is more than a prewrite gets of the default deadline.
   */
  private static final long START_MILLIS = 3_000;
  private static final List<String> DATA = List.of("MSET a 1 z 2", "HSET h f 1", "RPUSH l 1 2", "SADD s 1", "SADD t 1",
      "ZADD y 1 m", "XADD x 1-1 f 1", "SET e 1 EX 100000", "PFADD p a");
  /** The keys lie in both regions. A scan waits for the commits in its range, so these have a narrow one. */
  private static final List<String> READS = List.of("GET a", "MGET a z", "EXISTS a z e", "HGETALL h", "HSCAN h 0",
      "LRANGE l 0 -1", "SINTER s t", "ZRANGE y 0 -1", "XRANGE x - +", "EXPIRETIME nothing", "LCS a z", "SORT_RO l",
      "KEYS h*", "EVAL_RO return(redis.call('GET',KEYS[1])) 1 a", "PFCOUNT p nothing", "XREAD BLOCK 10 STREAMS x 0");
  private static final int ROUNDS_OF_WRITES = 2;

  @TempDir
  Path directory;

  @ParameterizedTest
  @MethodSource("nokv.launcher.it.ConsistencyIT#forms")
  void cachedReadsAnswerWithinASecondAndWritesSucceed(String form) throws Exception {
    List<String> gateways = ConsistencyIT.gateways(form);
    try (var machines = new TestCluster(directory, TestCluster.REPLICAS, false, gateways, true);
        var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      machines.startAll();
      var readers = new ArrayList<RawClient>();
      for (String front : machines.gateways) readers.add(connect(machines, front));
      for (RawClient each : readers) Await.until("writes succeed", () -> each.call("SET ready 1").startsWith("+"));
      for (String write : DATA) readers.getFirst().call(write);
      var expected = new ArrayList<String>();
      for (String read : READS) expected.add(readers.getFirst().call(read));
      assertFalse(expected.stream().anyMatch(reply -> reply.startsWith("-")), expected::toString);
      // A change of leaders pauses reads for some syncs.
      Await.until("the leaders are in place", () -> leadingStores(machines) == (machines.inStores ? 1 : 2));
      for (RawClient each : readers) read(each, expected);
      Thread.sleep(START_MILLIS);

      long incomplete = incompleteListsOfGateways(machines);
      machines.setSlowSyncs(true);
      var writers = new ArrayList<Future<List<String>>>();
      for (String front : machines.gateways) writers.add(threads.submit(() -> write(machines, front)));
      // A script that waits for the writes of its key must not hold the others.
      if (machines.inStores) {
        for (String front : machines.gateways) writers.add(threads.submit(() -> readWrittenKey(machines, front)));
      }
      var problems = new ArrayList<String>();
      while (!writers.stream().allMatch(Future::isDone)) {
        for (RawClient each : readers) problems.addAll(read(each, expected));
        Thread.sleep(100);
      }
      for (var writer : writers) problems.addAll(writer.get());
      if (incompleteListsOfGateways(machines) != incomplete) problems.add("a gateway was taken for gone");
      for (RawClient each : readers) each.close();
      if (!problems.isEmpty()) machines.processNames.forEach(name -> System.out.println(machines.server(name).log()));
      assertEquals(List.of(), problems);
    }
  }

  private static long leadingStores(TestCluster machines) {
    return machines.regions().stream().map(region -> region.getString("leader"))
        .filter(leader -> !leader.equals("none")).distinct().count();
  }

  private static long incompleteListsOfGateways(TestCluster machines) {
    return machines.gateways.stream().flatMap(name -> machines.server(name).log().lines())
        .filter(line -> line.contains("gateways of the cluster"))
        .filter(line -> line.split(", ", -1).length < machines.gateways.size()).count();
  }

  private static RawClient connect(TestCluster machines, String front) throws IOException {
    return new RawClient(new InetSocketAddress("127.0.0.1", machines.gatewayPort(front)));
  }

  /** Returns the reads that were late or wrong. */
  private static List<String> read(RawClient client, List<String> expected) throws IOException {
    var problems = new ArrayList<String>();
    for (int i = 0; i < READS.size(); i++) {
      long began = System.nanoTime();
      String reply = client.call(READS.get(i));
      long millis = (System.nanoTime() - began) / 1_000_000;
      if (millis > READ_LIMIT_MILLIS || !reply.equals(expected.get(i))) {
        problems.add(READS.get(i) + " took " + millis + " ms: " + reply.strip());
      }
    }
    return problems;
  }

  private static List<String> readWrittenKey(TestCluster machines, String front) throws IOException {
    try (var client = connect(machines, front)) {
      String read = "EVAL_RO return(redis.call('GET',KEYS[1])) 1 c:" + front;
      for (String reply = "$-1"; reply.startsWith("$-1");) {
        reply = client.call(read);
        if (reply.startsWith("-")) return List.of(read + ": " + reply.strip());
      }
    }
    return List.of();
  }

  /** Writes in one region and in both. Returns the writes that have failed. */
  private static List<String> write(TestCluster machines, String front) throws IOException {
    var problems = new ArrayList<String>();
    try (var client = connect(machines, front)) {
      for (int round = 0; round < ROUNDS_OF_WRITES; round++) {
        for (String write : List.of("INCR c:@", "MSET b:@ 1 w:@ 1", "RPUSH q:@ 1")) {
          String reply = client.call(write.replace("@", front));
          if (reply.startsWith("-")) problems.add(write + " at " + front + ": " + reply.strip());
        }
      }
    }
    return problems;
  }
}
