package nokv.conformance;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import nokv.api.ClosedException;
import nokv.api.ConfigException;
import nokv.api.Timestamp;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Oracle;
import nokv.spi.OracleProvider;
import nokv.spi.Topology;
import nokv.spi.txn.Stages;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Contract of {@link Oracle}. The replicator under it has only registers, which are kept in memory. */
public abstract class OracleContract extends ProviderContract<OracleProvider> {
  private static final int THREADS = 4;
  private static final int TIMESTAMPS = 2_000;

  private final InMemoryRegisters registers = new InMemoryRegisters();
  private Oracle oracle;

  /**
   * Returns the configuration of the node. Override it if the oracle needs a topology.
   *
   * @return by default, an embedded node
   */
  protected NodeConfig config() {
    return NodeConfig.embedded("unused");
  }

  @BeforeEach
  final void openOracle() {
    NodeConfig config = withOptions(config());
    oracle = provider().open(environment(), config.options(provider()), config, registers);
  }

  @AfterEach
  final void closeOracle() {
    oracle.close();
  }

  private void reopen() {
    oracle.close();
    openOracle();
  }

  private long next() {
    return Stages.await(oracle.next());
  }

  /** Both ways to get a timestamp share one order. */
  @Test
  void eachTimestampIsGreaterThanAllEarlierOnes() {
    long last = 0;
    for (int i = 0; i < TIMESTAMPS; i++) {
      long timestamp = i % 2 == 0 ? next() : oracle.tryNext();
      if (i % 2 == 1 && timestamp == 0) continue;
      assertTrue(timestamp > last, timestamp + " follows " + last);
      last = timestamp;
    }
  }

  @Test
  void timestampsGrowThroughRestartsWhileTheClockIsSetForwardAndBack() {
    long last = next();
    for (int minutes : new int[] {-60, 60, 60, -300}) {
      stepWallClock(Duration.ofMinutes(minutes));
      reopen();
      long timestamp = next();
      assertTrue(timestamp > last, timestamp + " follows " + last + " after the clock was set by "
          + minutes + " minutes; keep a ceiling in a register of the replicator");
      last = timestamp;
    }
  }

  @Test
  void theFirstTimestampIsAboveTheNewestVersionOfTheReplicator() {
    long newest = Timestamp.of(environment().clock().millis() + 50_000, 7);
    registers.setNewestVersion(newest);
    // Another store: its registers are new.
    oracle.close();
    var others = new InMemoryRegisters();
    others.setNewestVersion(newest);
    NodeConfig config = withOptions(config());
    oracle = provider().open(environment(), config.options(provider()), config, others);
    long first = next();
    assertTrue(first > newest, first + " is not above " + newest);
  }

  @Test
  void concurrentCallersGetEachTimestampOnceAndInOrder() throws Exception {
    try (var threads = Executors.newFixedThreadPool(THREADS)) {
      Callable<long[]> caller = () -> LongStream.generate(this::next).limit(TIMESTAMPS).toArray();
      var results = IntStream.range(0, THREADS).mapToObj(i -> threads.submit(caller)).toList();
      var all = LongStream.empty();
      for (var result : results) {
        long[] timestamps = result.get();
        for (int i = 1; i < timestamps.length; i++)
          assertTrue(timestamps[i] > timestamps[i - 1], timestamps[i] + " follows " + timestamps[i - 1]);
        all = LongStream.concat(all, Arrays.stream(timestamps));
      }
      assertEquals(THREADS * TIMESTAMPS, all.boxed().collect(Collectors.toSet()).size(), "different timestamps");
    }
  }

  /** Otherwise one process misses the commits of another. An oracle for one process refuses a cluster instead. */
  @Test
  void theProcessesOfAClusterGetTimestampsInOneOrder() {
    // Releases start a cluster with this oracle, so it causes a warning instead of a refusal.
    if (provider().name().equals(NodeConfig.Plugins.EMBEDDED.oracle())) return;
    oracle.close();
    NodeConfig store = withOptions(config().topology().embedded() ? asStoreOfCluster(config()) : config());
    try (Oracle first = openProcess(store); Oracle second = openProcess(store.withStoreId(null))) {
      long last = 0;
      for (int i = 0; i < TIMESTAMPS / 10; i++) {
        long timestamp = Stages.await((i % 3 == 0 ? second : first).next());
        assertTrue(timestamp > last, timestamp + " follows " + last + " of another process. An oracle that serves only "
            + "one process must throw a ConfigException unless config.topology().embedded()");
        last = timestamp;
      }
    } catch (ConfigException refusal) {
      if (!config().topology().embedded()) throw refusal;
    }
  }

  private static NodeConfig asStoreOfCluster(NodeConfig embedded) {
    String address = "127.0.0.1:1";
    Topology alone = embedded.topology();
    var stores = List.of(new Topology.Store(1, address, address, address, address));
    return embedded.withTopology(new Topology(alone.maxRetries(), alone.tso(), stores, List.of())).withStoreId(1L);
  }

  /** Each process has metrics of its own. */
  private Oracle openProcess(NodeConfig config) {
    Environment shared = environment();
    var own = new Environment(shared.clock(), shared.io(), shared.background(), shared.timer(), shared.random(),
        shared.memory(), new MetricRegistry(), shared.syncs(), shared.events());
    return provider().open(own, config.options(provider()), config, registers);
  }

  /** Entries with a time to live depend on it. */
  @Test
  void storeTimeKeepsASteadyRateWhileTheClockIsSet() {
    long before = Stages.await(oracle.now());
    assertEquals(environment().clock().millis(), before, 10_000.0, "a new store's time is that of the clock");
    for (int hours : new int[] {1, -5}) {
      stepWallClock(Duration.ofHours(hours));
      for (long after : new long[] {Stages.await(oracle.now()), Timestamp.physicalMillis(next())}) {
        assertTrue(Math.abs(after - before) <= 30_000, "the time jumped when the clock was set by " + hours
            + " hours; take it from nokv.spi.txn.OracleClock");
      }
    }
  }

  @Test
  void requestsAfterCloseFailWithClosedException() {
    next();
    oracle.close();
    assertThrows(ClosedException.class, this::next);
  }

  /** An oracle that needs a topology, see {@link #config}, may refuse an embedded store when that opens. */
  @Test
  void aRealStoreRunsOnIt() {
    oracle.close();
    try {
      new RealStore(environment(), withOptions(NodeConfig.embedded("store"))).inMemory().with(provider()).run();
    } catch (ConfigException refusal) {
      if (config().topology().embedded()) throw refusal;
    }
  }
}
