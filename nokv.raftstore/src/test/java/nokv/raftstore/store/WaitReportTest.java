package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.BusyException;
import nokv.api.ColumnFamily;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.raftstore.client.Router;
import nokv.raftstore.health.HealthPoller;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.Request;
import nokv.raftstore.raft.Message;
import nokv.raftstore.txn.client.RaftStore;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.Oracle;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Goal: the error and the log of a request that times out name what it has waited for. Method: stall each stage of a
 * simulated cluster, whose store 1 leads.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
final class WaitReportTest {
  private static final byte[] KEY = {'k'};

  private final ScriptedCluster script = new ScriptedCluster(1, 3, store -> Map.of("leaders", "together"));
  private final Environment environment = script.cluster.world.start().environment();
  private final RaftStore client;
  private boolean oracleHangs;

  WaitReportTest() {
    var network = script.cluster.network.of(98);
    var stores = new KnownStores(script.cluster.topology);
    var health = new HealthPoller(environment, network, stores, 0, address -> {});
    health.start();
    var router = new Router(environment, network, script.cluster.topology, stores,
        Router.Settings.of(script.cluster.topology), health::allLeadersAnswer);
    Oracle oracle = Proxies.changeResult(Oracle.class, script.cluster.oracle, "next",
        answer -> oracleHangs ? new CompletableFuture<Long>() : answer);
    client = new RaftStore(environment, router, oracle, 8 << 20, Duration.ofHours(1));
    script.get(write());
    script.pass(Duration.ofSeconds(1));
  }

  private CompletionStage<?> write() {
    return client.writeAsync(new WriteBatch().put(KEY, KEY));
  }

  /** Reads like the probe for {@code /health}, whose time allows only one attempt. */
  private CompletionStage<?> probe() {
    var result = new CompletableFuture<CompletionStage<?>>();
    RequestDeadline.run(environment.clock(), Duration.ofSeconds(2),
        () -> result.complete(client.getAsync(ColumnFamily.DEFAULT, KEY)));
    return result.join();
  }

  private Throwable failureOf(CompletionStage<?> call) {
    return Stages.cause(script.get(call.handle((done, failure) -> failure)));
  }

  private void assertNames(Throwable failure, String... parts) {
    for (String part : parts) assertTrue(failure.getMessage().contains(part), failure.getMessage());
    List<String> logged = environment.events().after(0).stream().filter(event -> event.kind().equals("request-late"))
        .map(EventLog.Event::text).toList();
    assertEquals(1, logged.size(), logged.toString());
    assertTrue(logged.getFirst().contains(parts[0]), logged.toString());
  }

  @Test
  void aStalledSyncNamesTheStoresAndTheCopiesBehindTheLatch() {
    script.store(2).hangLog(true);
    script.store(3).hangLog(true);
    Throwable failure = assertInstanceOf(OutcomeUnknownException.class, failureOf(write()));
    assertNames(failure, "waits for the log of store 2 (its disk takes", "and store 3 (its disk takes", "for a latch");
    assertFalse(failure.getMessage().contains("no answer from"), failure.getMessage());
  }

  @Test
  void aLargeWriteLearnsOfAStalledSyncInItsOnlyAttempt() {
    script.store(2).hangLog(true);
    script.store(3).hangLog(true);
    assertNames(failureOf(client.writeAsync(new WriteBatch().put(KEY, new byte[Network.LARGE_BYTES + 1]))),
        "waits for the log of store 2");
  }

  @Test
  void aFullDiskIsNotCalledSlow() {
    script.store(2).fillDisk();
    script.store(3).fillDisk();
    // The present log file has its space already, so the writes must pass its end.
    Throwable failure = null;
    for (int i = 0; failure == null && i < 1000; i++) {
      failure = failureOf(client.writeAsync(new WriteBatch().put(KEY, new byte[32 << 10])));
    }
    String message = String.valueOf(failure);
    assertTrue(message.contains("full"), message);
    assertFalse(message.contains("for a sync"), message);
  }

  @Test
  void lostEntriesAreNotBlamedOnADisk() {
    script.cluster.network.filter = (from, to, said) -> said instanceof Message.Append;
    var done = write();
    script.pass(Duration.ofSeconds(4));
    assertTrue(environment.events().after(0).toString().contains("store 2 (it answers, but has not stored"));
    script.cluster.network.filter = null;
    script.get(done);
  }

  @Test
  void aStalledEngineIsNamed() {
    // With a sound store beside it, the leader would hand over.
    script.store(3).crash();
    script.store(2).applying.hang(true);
    script.store(1).applying.hang(true);
    assertNames(failureOf(write()), "on store 1 waits for its engine to apply");
  }

  @Test
  void aStoreThatIsOnlySlowIsOverloaded() {
    script.store(1).stallCommands(Duration.ofMinutes(1));
    assertNames(failureOf(write()), "store 1 is overloaded");
  }

  @Test
  void aStoreWhoseLastSyncWasSlowIsNotCalledOverloaded() {
    for (SimulatedStore store : script.cluster.stores) store.slowLog(Duration.ofMillis(1500));
    script.get(write());
    script.store(1).stallCommands(Duration.ofMinutes(1));
    assertNames(failureOf(write()), "waits for the log of store 1 (its disk takes");
  }

  @Test
  void aLateProbeMeansOverloadWhileAllLeadersAnswer() {
    script.cluster.network.filter = (from, to, said) -> said instanceof Request request
        && (request.hasGet() || request.hasDescribeWait());
    Throwable failure = assertInstanceOf(UnavailableException.class, failureOf(probe()));
    assertNames(failure, "the cluster is overloaded");
    assertInstanceOf(BusyException.class, failure.getCause());
  }

  @Test
  void frozenStoresAreNotOverloaded() {
    for (SimulatedStore store : script.cluster.stores) store.pause(Duration.ofMinutes(1));
    assertNull(failureOf(probe()).getCause());
    assertFalse(failureOf(write()).getMessage().contains("overloaded"));
  }

  @Test
  void aLateTimestampAsksForTheMajorityOnlyIfThatIsMissing() {
    oracleHangs = true;
    Throwable failure = failureOf(write());
    assertNames(failure, "no timestamp received before the deadline", "overloaded");
    assertFalse(failure.getMessage().contains("majority"), failure.getMessage());
    script.store(2).crash();
    script.store(3).crash();
    assertTrue(failureOf(write()).getMessage().contains("a majority of the stores running?"));
  }
}
