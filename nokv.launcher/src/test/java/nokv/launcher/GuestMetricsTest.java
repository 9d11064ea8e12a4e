package nokv.launcher;

import static nokv.api.ColumnFamily.DEFAULT;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.Counter;
import com.codahale.metrics.CsvReporter;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.Metric;
import com.codahale.metrics.MetricRegistry;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import javax.management.ObjectName;
import nokv.api.ConfigException;
import nokv.api.ConflictException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Stores share a registry and JMX with the application and with each other. */
final class GuestMetricsTest {
  private static final byte[] KEY = {1};

  private final MetricRegistry registry = new MetricRegistry();

  private NoKV.OpenOptions options() {
    return NoKV.options().vfs("mem").metrics(registry);
  }

  private long commits(String prefix) {
    return registry.timer(prefix + "api.commit_latency").getCount();
  }

  private static <T> T await(CompletionStage<T> stage) {
    return stage.toCompletableFuture().join();
  }

  /** The application takes every name that a store has. */
  @Test
  void aStoreNeitherReplacesNorUpdatesNorRemovesAMetricOfTheApplication() {
    var alone = new MetricRegistry();
    try (KvStore _ = NoKV.options().vfs("mem").metrics(alone).open()) {
      alone.getNames().forEach(registry::counter);
    }
    Map<String, Metric> before = Map.copyOf(registry.getMetrics());
    for (int round = 0; round < 2; round++) {
      try (KvStore store = options().open()) {
        store.put(KEY, KEY);
        for (String name : before.keySet()) assertTrue(registry.getNames().contains("nokv." + name), name);
      }
    }
    before.forEach((name, metric) -> {
      assertSame(metric, registry.getMetrics().get(name), name);
      assertEquals(0, ((Counter) metric).getCount(), name);
    });
    assertEquals(2, commits("nokv."));
  }

  @Test
  void aSecondStoreHasItsOwnNamesAndLeavesThoseOfTheFirst() {
    try (KvStore first = options().open()) {
      first.put(KEY, KEY);
      Map<String, Metric> before = Map.copyOf(registry.getMetrics());
      try (KvStore second = options().open()) {
        second.put(KEY, KEY);
        second.put(KEY, KEY);
        assertEquals(List.of(1L, 2L), List.of(commits(""), commits("nokv-2.")));
        assertInstanceOf(Gauge.class, registry.getMetrics().get("nokv-2.lsm.tables"));
      }
      assertEquals(before, registry.getMetrics());
    }
  }

  @Test
  void aSingleStoreKeepsItsNamesAndCountsWhenItOpensAgain() {
    long walBytes = 0;
    for (int round = 1; round <= 2; round++) {
      assertThrows(ConfigException.class, () -> options().oracle("missing").open());
      try (KvStore store = options().open()) {
        store.put(KEY, KEY);
        assertInstanceOf(Gauge.class, registry.getMetrics().get("cache.hits"));
      }
      assertEquals(Map.of(), registry.getGauges());
      assertEquals(round, commits(""));
      assertTrue(registry.counter("wal.bytes").getCount() > walBytes);
      walBytes = registry.counter("wal.bytes").getCount();
    }
    assertFalse(registry.getNames().stream().anyMatch(name -> name.startsWith("nokv")));
  }

  @Test
  void aChildRegistryGivesAStoreAFixedPrefix() {
    var users = registry.register("users", new MetricRegistry());
    try (KvStore store = NoKV.options().vfs("mem").metrics(users).open()) {
      store.put(KEY, KEY);
      assertEquals(1, commits("users."));
    }
    assertEquals(Map.of(), registry.getGauges());
  }

  private static Set<String> beans(String domain) throws Exception {
    return ManagementFactory.getPlatformMBeanServer().queryNames(new ObjectName(domain + ":*"), null).stream()
        .map(name -> name.getKeyProperty("name")).collect(Collectors.toSet());
  }

  @Test
  void eachStoreHasADomainInJmxWithItsOwnMetricsAndThoseOfTheApplication() throws Exception {
    registry.counter("shop.orders");
    try (KvStore _ = options().services("metrics").set("metrics.jmx", true).open()) {
      registry.counter("shop.returns");
      Set<String> first = beans("nokv");
      assertTrue(first.containsAll(Set.of("lsm.tables", "shop.orders", "shop.returns")), first.toString());
      try (KvStore _ = options().services("metrics").set("metrics.jmx", true).open()) {
        assertEquals(first, beans("nokv"));
        assertEquals(first, beans("nokv-2"));
      }
      assertEquals(first, beans("nokv"));
      assertEquals(Set.of(), beans("nokv-2"));
      registry.remove("shop.returns");
      assertFalse(beans("nokv").contains("shop.returns"));
    }
    assertEquals(Set.of(), beans("nokv"));
  }

  @Test
  void eachReadAndCommitIsTimedOnceAndAStockReporterExportsIt(@TempDir Path csv) throws Exception {
    try (KvStore store = options().open(); Snapshot earlier = store.snapshot()) {
      store.put(KEY, KEY);
      await(store.writeAsync(new WriteBatch().put(KEY, KEY)));
      store.transact(transaction -> transaction.put(KEY, transaction.get(KEY) == null ? KEY : new byte[2]));
      try (Transaction loser = await(store.beginAsync(TransactionOptions.READ_WRITE))) {
        loser.put(KEY, KEY);
        store.delete(KEY);
        assertThrows(ConflictException.class, loser::commit);
      }
      store.get(KEY);
      await(store.multiGetAsync(DEFAULT, List.of(KEY, KEY)));
      try (Snapshot snapshot = await(store.snapshotAsync())) {
        snapshot.getEntry(DEFAULT, KEY);
        snapshot.fromReplicas().get(KEY);
        snapshot.changesSince(earlier, DEFAULT, KeyRange.ALL).forEach(_ -> {});
      }
    }
    try (var reporter = CsvReporter.forRegistry(registry).build(csv.toFile())) {
      reporter.report();
    }
    for (String timer : List.of("api.read_latency", "api.commit_latency")) {
      assertEquals("5", Files.readAllLines(csv.resolve(timer + ".csv")).get(1).split(",", -1)[1], timer);
    }
  }
}
