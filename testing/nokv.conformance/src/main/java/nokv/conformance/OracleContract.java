package nokv.conformance;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import nokv.api.ClosedException;
import nokv.api.ConfigException;
import nokv.api.Timestamp;
import nokv.spi.NodeConfig;
import nokv.spi.Oracle;
import nokv.spi.OracleProvider;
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

  /** Entries with a time to live depend on it. */
  @Test
  void storeTimeKeepsASteadyRateWhileTheClockIsSet() {
    long before = Stages.await(oracle.now());
    assertEquals(environment().clock().millis(), before, 10_000.0, "a new store's time is that of the clock");
    for (int hours : new int[] {1, -5}) {
      stepWallClock(Duration.ofHours(hours));
      assertEquals(before, Stages.await(oracle.now()), 30_000.0, "the clock was set by " + hours + " hours");
      assertEquals(before, Timestamp.physicalMillis(next()), 30_000.0, "the clock was set by " + hours + " hours");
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
