package nokv.txn.local;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.common.collect.testing.ConcurrentMapTestSuiteBuilder;
import com.google.common.collect.testing.ConcurrentNavigableMapTestSuiteBuilder;
import com.google.common.collect.testing.FeatureSpecificTestSuiteBuilder;
import com.google.common.collect.testing.MapTestSuiteBuilder;
import com.google.common.collect.testing.OneSizeTestContainerGenerator;
import com.google.common.collect.testing.TestSortedMapGenerator;
import com.google.common.collect.testing.TestStringSortedMapGenerator;
import com.google.common.collect.testing.features.CollectionFeature;
import com.google.common.collect.testing.features.CollectionSize;
import com.google.common.collect.testing.features.MapFeature;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Random;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import junit.framework.TestResult;
import junit.framework.TestSuite;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.NoKV;
import nokv.api.Transaction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Goal: the view of a named map keeps the contract of {@link ConcurrentNavigableMap}. */
@Tag("extended")
final class MapViewTest {
  private final KvStore store = NoKV.options().vfs("mem").open();
  private int maps;

  @AfterEach
  void close() {
    store.close();
  }

  private <K, V> NamedMap<K, V> newMap(Codec<K> keys, Codec<V> values) {
    return store.map("m" + maps++, keys, values);
  }

  /** Creates a new map for each of Guava's tests. */
  private TestStringSortedMapGenerator generator(UnaryOperator<NamedMap<String, String>> place) {
    return new TestStringSortedMapGenerator() {
      @Override
      protected SortedMap<String, String> create(Map.Entry<String, String>[] entries) {
        var map = place.apply(newMap(Codec.TEXT, Codec.TEXT));
        for (var entry : entries) map.put(entry.getKey(), entry.getValue());
        return map.asMap();
      }
    };
  }

  private static void run(MapTestSuiteBuilder<String, String> suite, int atLeast) {
    var result = new TestResult();
    suite.named("view").withFeatures(MapFeature.GENERAL_PURPOSE, CollectionFeature.SUPPORTS_ITERATOR_REMOVE,
        CollectionFeature.KNOWN_ORDER, CollectionSize.ANY).createTestSuite().run(result);
    var failures = new ArrayList<>(Collections.list(result.errors()));
    failures.addAll(Collections.list(result.failures()));
    if (!failures.isEmpty()) {
      throw new AssertionError(failures.size() + " of " + result.runCount() + " tests failed, such as "
          + failures.subList(0, Math.min(10, failures.size())), failures.getFirst().thrownException());
    }
    assertTrue(result.runCount() >= atLeast, result.runCount() + " tests");
  }

  /** Lacks the suites for each part and descending view, which take nearly all of the time. */
  private static final class WholeMapSuite<S> extends ConcurrentNavigableMapTestSuiteBuilder<S, S> {
    WholeMapSuite(TestSortedMapGenerator<S, S> generator) {
      usingGenerator(generator);
    }

    @Override
    protected List<TestSuite> createDerivedSuites(
        FeatureSpecificTestSuiteBuilder<?, ? extends OneSizeTestContainerGenerator<Map<S, S>, Map.Entry<S, S>>> parent) {
      return new ArrayList<>();
    }
  }

  @Test
  void passesGuavasSuitesForAWholeMapAndItsCollections() {
    run(ConcurrentMapTestSuiteBuilder.using(generator(map -> map)), 900);
    run(new WholeMapSuite<>(generator(map -> map)), 300);
  }

  @Tag("long")
  @Test
  void passesGuavasSuiteWithAllParts() {
    run(ConcurrentNavigableMapTestSuiteBuilder.using(generator(map -> map)), 5000);
  }

  @Test
  void passesGuavasSuiteInATransaction() {
    try (Transaction transaction = store.begin()) {
      run(new WholeMapSuite<>(generator(map -> map.in(transaction))), 300);
    }
  }

  private static Object outcome(Function<ConcurrentNavigableMap<Long, Long>, Object> operation,
      ConcurrentNavigableMap<Long, Long> map) {
    try {
      return String.valueOf(operation.apply(map));
    } catch (IllegalArgumentException | NoSuchElementException e) {
      return e.getClass();
    }
  }

  /** Method: random operations on parts of parts, with more entries than a page, also outside the bounds. */
  @Test
  void behavesLikeTheSkipListOfTheJdk() {
    var random = new Random(46);
    var view = newMap(Codec.LONG, Codec.LONG).asMap();
    var model = new ConcurrentSkipListMap<Long, Long>();
    for (int step = 0; step < 4000; step++) {
      Function<ConcurrentNavigableMap<Long, Long>, ConcurrentNavigableMap<Long, Long>> part = map -> map;
      for (int depth = random.nextInt(4); depth > 0; depth--) {
        long from = random.nextLong(-30, 10);
        long to = random.nextLong(-10, 30);
        boolean first = random.nextBoolean();
        boolean last = random.nextBoolean();
        part = part.andThen(switch (random.nextInt(4)) {
          case 0 -> map -> map.subMap(from, first, to, last);
          case 1 -> map -> map.headMap(to, last);
          case 2 -> map -> map.tailMap(from, first);
          default -> ConcurrentNavigableMap::descendingMap;
        });
      }
      long key = random.nextLong(-30, 30);
      long value = random.nextLong(3);
      List<Function<ConcurrentNavigableMap<Long, Long>, Object>> operations = List.of(map -> map.put(key, value),
          map -> map.putIfAbsent(key, value), map -> map.merge(key, value, Long::sum), map -> map.replace(key, value),
          map -> map.replace(key, value, 1L), map -> map.remove(key, value), map -> map.get(key), map -> map,
          map -> map.computeIfPresent(key, (_, old) -> old == value ? null : value), Map::size,
          map -> map.floorEntry(key), map -> map.ceilingKey(key), map -> map.lowerKey(key), map -> map.higherEntry(key),
          SortedMap::lastKey, map -> value == 0 ? map.pollFirstEntry() : map.firstEntry());
      var operation = part.andThen(operations.get(random.nextInt(operations.size())));
      assertEquals(outcome(operation, model), outcome(operation, view), "step " + step);
    }
    assertEquals(model, view);
  }

  @Test
  void threadsLoseNoUpdateAndPollEachEntryOnce() {
    var counters = newMap(Codec.TEXT, Codec.LONG).asMap();
    var queue = newMap(Codec.LONG, Codec.LONG).asMap();
    for (long i = 0; i < 800; i++) queue.put(i, i);
    var polled = ConcurrentHashMap.<Long>newKeySet();
    try (var threads = Executors.newFixedThreadPool(4)) {
      IntStream.range(0, 4).mapToObj(_ -> CompletableFuture.runAsync(() -> {
        for (int i = 0; i < 200; i++) {
          counters.merge("hot", 1L, Long::sum);
          assertTrue(polled.add(queue.pollFirstEntry().getKey()));
        }
      }, threads)).toList().forEach(CompletableFuture::join);
    }
    assertEquals(Map.of("hot", 800L), counters);
    assertTrue(queue.isEmpty());
  }

  @Test
  void aWriteOutlastsTheAttemptsOfATransaction() {
    var client = new OtherClient(store);
    var view = client.map("m", Codec.TEXT, Codec.LONG).asMap();
    var rounds = new AtomicInteger();
    client.beforeCall = method -> {
      if (method.equals("compute") && rounds.incrementAndGet() < 3) throw new ConflictException("lost every attempt");
    };
    assertEquals(1, view.merge("hot", 1L, Long::sum));
  }

  /** The inherited methods would compare the stored value with the changed one, forever. */
  @Test
  void valuesMayBeArraysThatAFunctionChanges() {
    var view = newMap(Codec.TEXT, Codec.BYTES).asMap();
    view.put("k", new byte[] {1});
    view.replaceAll((_, old) -> {
      old[0]++;
      return old;
    });
    assertTrue(view.replace("k", new byte[] {2}, new byte[] {3}));
    assertArrayEquals(new byte[] {3}, view.get("k"));
    assertTrue(view.values().removeIf(value -> value[0] == 3));
  }

  @Test
  void aStreamSurvivesWritesThatChangeTheSize() {
    var view = newMap(Codec.LONG, Codec.LONG).asMap();
    for (long i = 0; i < 100; i++) view.put(i, i);
    assertEquals(100, view.keySet().stream().peek(_ -> view.tailMap(50L).clear()).toList().size());
    assertEquals(50, view.size());
  }

  @Test
  void onlyPutRemovesAnExpiryTime() {
    var map = newMap(Codec.TEXT, Codec.LONG);
    map.put("k", 1L, Duration.ofDays(1));
    map.asMap().merge("k", 1L, Long::sum);
    assertTrue(store.stream(ColumnFamily.MAPS, KeyRange.ALL).allMatch(entry -> entry.expiryMillis() > 0));
    assertEquals(2, map.asMap().put("k", 1L));
    assertTrue(store.stream(ColumnFamily.MAPS, KeyRange.ALL).allMatch(entry -> entry.expiryMillis() == 0));
  }
}
