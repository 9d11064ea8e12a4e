package nokv.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.TopologyTestDriver;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.processor.api.Processor;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.StoreBuilder;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.state.WindowStore;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Goal: each kind of store answers like Kafka's store on RocksDB, in the same order. Method: both get the same random
 * calls through Kafka's wrappers, with and without its cache, whose entries are merged with those of the store. The
 * application is restarted a few times, and some calls have a time from the future.
 */
class ModelTest {
  private static final int RUNS = Integer.getInteger("nokv.runs", 5);
  private static final int STEPS = 240;
  private static final Serde<String> TEXT = Serdes.String();
  private static final Duration RETENTION = Duration.ofMinutes(3);
  private static final Duration SIZE = Duration.ofSeconds(10);

  @TempDir
  Path directory;
  private Random random;
  private long now;
  private long ahead;

  @ParameterizedTest
  @CsvSource({"1, false", "2, true"})
  void keyValueStoreAnswersLikeRocksDb(long seed, boolean cached) {
    this.<KeyValueStore<String, String>>compare(seed, cached,
        Stores.keyValueStoreBuilder(Stores.persistentKeyValueStore("theirs"), TEXT, TEXT),
        Stores.keyValueStoreBuilder(NoKVStores.persistentKeyValueStore("ours"), TEXT, TEXT),
        TopologyTestDriver::getKeyValueStore, value -> {
          String key = key();
          String other = key();
          String from = bound();
          String to = bound();
          return switch (random.nextInt(12)) {
            case 0 -> store -> store.delete(key);
            case 1 -> store -> store.putIfAbsent(key, value);
            case 2 -> write(store -> store.putAll(
                List.of(KeyValue.pair(key, "first"), KeyValue.pair(other, null), KeyValue.pair(key, value))));
            case 3 -> store -> store.range(from, to);
            case 4 -> store -> store.reverseRange(from, to);
            case 5 -> store -> store.prefixScan(key, TEXT.serializer());
            case 6 -> store -> value == null ? store.all() : store.reverseAll();
            case 7 -> store -> store.get(key);
            default -> write(store -> store.put(key, value));
          };
        });
  }

  @ParameterizedTest
  @CsvSource({"1, false, false", "2, true, false", "3, false, true"})
  void windowStoreAnswersLikeRocksDb(long seed, boolean cached, boolean duplicates) {
    this.<WindowStore<String, String>>compare(seed, cached,
        Stores.windowStoreBuilder(Stores.persistentWindowStore("theirs", RETENTION, SIZE, duplicates), TEXT, TEXT),
        Stores.windowStoreBuilder(NoKVStores.persistentWindowStore("ours", RETENTION, SIZE, duplicates), TEXT, TEXT),
        TopologyTestDriver::getWindowStore, value -> {
          String key = key();
          String from = bound();
          String to = bound();
          long start = time();
          long end = start + random.nextInt(30) * SIZE.toMillis();
          return switch (random.nextInt(16)) {
            case 0 -> store -> store.fetch(key, start);
            case 1 -> store -> store.fetch(key, start, end);
            case 2 -> store -> store.backwardFetch(key, start, end);
            case 3 -> store -> store.fetch(from, to, start, end);
            case 4 -> store -> store.backwardFetch(from, to, start, end);
            case 5 -> store -> store.fetchAll(start, end);
            case 6 -> store -> store.backwardFetchAll(start, end);
            case 7 -> store -> value == null ? store.all() : store.backwardAll();
            default -> write(store -> store.put(key, value, start));
          };
        });
  }

  @ParameterizedTest
  @CsvSource({"1, false", "2, true"})
  void sessionStoreAnswersLikeRocksDb(long seed, boolean cached) {
    this.<SessionStore<String, String>>compare(seed, cached,
        Stores.sessionStoreBuilder(Stores.persistentSessionStore("theirs", RETENTION), TEXT, TEXT),
        Stores.sessionStoreBuilder(NoKVStores.persistentSessionStore("ours", RETENTION), TEXT, TEXT),
        TopologyTestDriver::getSessionStore, value -> {
          String key = key();
          String from = bound();
          String to = bound();
          long end = time();
          long start = Math.max(0, end - random.nextInt(3) * SIZE.toMillis());
          long latestStart = time();
          var session = new Windowed<>(key, new SessionWindow(start, end));
          return switch (random.nextInt(16)) {
            case 0 -> store -> store.fetchSession(key, start, end);
            case 1 -> store -> store.findSessions(key, end, latestStart);
            // Kafka's cache fails on this call, with any store.
            case 2 -> store -> cached ? null : store.backwardFindSessions(key, end, latestStart);
            case 3 -> store -> store.findSessions(from, to, end, latestStart);
            case 4 -> store -> store.backwardFindSessions(from, to, end, latestStart);
            case 5 -> store -> value == null || cached ? store.fetch(key) : store.backwardFetch(key);
            case 6 -> store -> value == null ? store.fetch(from, to) : store.backwardFetch(from, to);
            case 7 -> write(store -> store.remove(session));
            default -> write(store -> store.put(session, value));
          };
        });
  }

  /** @param calls returns a random call for a value to write, which may be null */
  private <S> void compare(long seed, boolean cached, StoreBuilder<?> theirs, StoreBuilder<?> ours,
      BiFunction<TopologyTestDriver, String, S> find, Function<String, Function<S, Object>> calls) {
    random = new Random(seed);
    var topology = new Topology().addSource("source", TEXT.deserializer(), TEXT.deserializer(), "input")
        .addProcessor("nothing", () -> new Processor<String, String, Void, Void>() {
          @Override
          public void process(Record<String, String> record) {}
        }, "source");
    for (StoreBuilder<?> builder : List.of(theirs, ours)) {
      if (cached) builder.withCachingEnabled();
      topology.addStateStore(builder, "nothing");
    }
    for (int run = 0; run < RUNS; run++) {
      try (var driver = Restarts.start(topology, Applications.properties(directory))) {
        var input = driver.createInputTopic("input", TEXT.serializer(), TEXT.serializer());
        for (int step = 0; step < STEPS; step++) {
          now += random.nextInt(700);
          // Only shortly before a restart, because all that follows has expired.
          ahead = run % 2 == 1 && step > STEPS - 20 ? random.nextInt(run % 4 == 1 ? 200_000 : 3_000_000) : 0;
          Function<S, Object> call = calls.apply(random.nextInt(4) == 0 ? null : "v" + run + "." + step);
          assertEquals(result(call.apply(find.apply(driver, "theirs"))), result(call.apply(find.apply(driver, "ours"))),
              "seed " + seed + ", run " + run + ", step " + step);
          // The driver commits after each record, which empties the cache.
          if (random.nextInt(50) == 0) input.pipeInput("commit", "");
        }
      }
    }
  }

  private static Object result(Object returned) {
    return returned instanceof KeyValueIterator<?, ?> iterator ? TestTask.list(iterator) : returned;
  }

  private static <S> Function<S, Object> write(Consumer<S> write) {
    return store -> {
      write.accept(store);
      return null;
    };
  }

  /** Many keys are prefixes of others. */
  private String key() {
    return Integer.toBinaryString(2 + random.nextInt(14)).substring(1);
  }

  private String bound() {
    return random.nextInt(5) == 0 ? null : key();
  }

  /** Some times have expired. */
  private long time() {
    return Math.max(0, (now + ahead) / SIZE.toMillis() - random.nextInt(random.nextBoolean() ? 5 : 30))
        * SIZE.toMillis();
  }
}
