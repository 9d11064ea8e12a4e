package nokv.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.StringJoiner;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import nokv.testkit.Await;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.apache.kafka.streams.errors.StreamsException;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.SessionWindows;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.query.KeyQuery;
import org.apache.kafka.streams.query.Position;
import org.apache.kafka.streams.query.PositionBound;
import org.apache.kafka.streams.query.StateQueryRequest;
import org.apache.kafka.streams.state.QueryableStoreType;
import org.apache.kafka.streams.state.QueryableStoreTypes;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Whole applications with a real broker. */
@Tag("long")
class BrokerTest {
  private static final String EXAMPLE = "../../examples/word-count/src/main/java/example/WordCount.java";

  @TempDir
  static Path directory;
  private static Broker broker;
  private static KafkaProducer<String, String> producer;

  @BeforeAll
  static void start() throws Exception {
    Applications.silenceLog();
    broker = Broker.start(directory);
    producer = new KafkaProducer<>(broker.client(), new StringSerializer(), new StringSerializer());
  }

  @AfterAll
  static void stop() {
    if (producer != null) producer.close();
    if (broker != null) broker.close();
  }

  private static void createTopic(String name, int partitions) throws Exception {
    try (Admin admin = Admin.create(broker.client())) {
      // Some records are from 1970, and the broker would delete them before they are read.
      var topic = new NewTopic(name, partitions, (short) 1).configs(Map.of("retention.ms", "-1"));
      admin.createTopics(List.of(topic)).all().get();
    }
  }

  /**
   * Goal: every word is counted exactly once. Method: kill the example while it counts. Its memtables are tiny, so the
   * disk has writes of transactions that Kafka aborts. The third run is one without transactional stores.
   */
  @Test
  void wordCountThatIsKilledGoesOn() throws Exception {
    createTopic("lines", 2);
    createTopic("counts", 2);
    var random = new Random(1);
    var expected = new HashMap<String, Long>();
    var counts = new HashMap<String, Long>();
    Properties reader = broker.client();
    reader.put("isolation.level", "read_committed");
    try (var consumer = new KafkaConsumer<>(reader, new StringDeserializer(), new LongDeserializer())) {
      consumer.assign(List.of(new TopicPartition("counts", 0), new TopicPartition("counts", 1)));
      consumer.seekToBeginning(List.of());
      for (int run = 0; run < 4; run++) {
        Path log = directory.resolve("word-count-" + run + ".log");
        Process application = Broker.java(EXAMPLE, "bootstrap.servers=" + broker.address(),
            "state.dir=" + directory.resolve("word-count"), "enable.transactional.statestores=" + (run != 2),
            "statestore.cache.max.bytes=0", "nokv.engine.memtable_size=64KiB").redirectErrorStream(true)
            .redirectOutput(log.toFile()).start();
        try {
          sendWords(random, expected);
          Await.until("the counts are complete, see " + log, () -> {
            assertTrue(application.isAlive(), () -> read(log));
            for (var count : consumer.poll(Duration.ofMillis(100)))
              assertEquals(counts.merge(count.key(), 1L, Long::sum), count.value(), count.key());
            return counts.equals(expected);
          });
          long printed = Files.size(log);
          sendWords(random, expected);
          Await.until("it is counting again", () -> Files.size(log) > printed + 50_000);
        } finally {
          application.destroyForcibly().waitFor();
        }
        if (!KafkaVersion.HAS_TRANSACTIONAL_STORES) continue;
        if (run == 1 || run == 2) {
          assertTrue(read(log).contains("rolled back"), "run " + run + " has undone nothing");
          assertFalse(read(log).contains("rebuilt from its changelog"), "run " + run);
        }
        if (run == 3) assertTrue(read(log).contains("rebuilt from its changelog"));
      }
    }
  }

  private static String read(Path log) {
    try {
      return Files.readString(log);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private static void sendWords(Random random, Map<String, Long> counts) throws Exception {
    var sent = new ArrayList<Future<?>>();
    for (int line = 0; line < 200; line++) {
      var words = new StringJoiner(" ");
      for (int i = 0; i < 100; i++) {
        String word = "w" + random.nextInt(3000);
        words.add(word);
        counts.merge(word, 1L, Long::sum);
      }
      sent.add(producer.send(new ProducerRecord<>("lines", words.toString())));
    }
    for (Future<?> line : sent) line.get();
  }

  /**
   * Goal: a change of the kind of store loses no key and revives none. Method: a table and a global table go from
   * RocksDB to NoKV and back with the same state directory.
   */
  @ParameterizedTest
  @ValueSource(strings = {"at_least_once", "exactly_once_v2"})
  void tablesMoveFromRocksDbAndBack(String guarantee) throws Exception {
    String topic = "moves-" + guarantee;
    for (String name : List.of(topic, topic + "-global")) createTopic(name, 1);
    send(topic, "stays", "1");
    send(topic, "deleted", "1");
    try (KafkaStreams streams = startTables(topic, guarantee, false)) {
      awaitKeys(streams, "deleted", "stays");
    }
    for (int run = 0; run < 2; run++) {
      try (KafkaStreams streams = startTables(topic, guarantee, true)) {
        if (run == 0) awaitKeys(streams, "deleted", "stays");
        if (run == 0) send(topic, "deleted", null);
        awaitKeys(streams, "stays");
      }
    }
    if (!KafkaVersion.STORES_KEEP_OFFSETS) {
      assertThrows(StreamsException.class, () -> startTables(topic, guarantee, false).close());
      Utils.delete(directory.resolve(topic).toFile());
    }
    try (KafkaStreams streams = startTables(topic, guarantee, false)) {
      awaitKeys(streams, "stays");
    }
  }

  private static void send(String topic, String key, String value) throws Exception {
    for (String name : List.of(topic, topic + "-global")) producer.send(new ProducerRecord<>(name, key, value)).get();
  }

  private static KafkaStreams startTables(String topic, String guarantee, boolean nokv) {
    var builder = new StreamsBuilder();
    builder.stream(topic).toTable(Materialized.as("local"));
    builder.globalTable(topic + "-global", Materialized.as("global"));
    Properties properties = Applications.properties(directory.resolve(topic));
    properties.putAll(broker.client());
    properties.putAll(Map.of("application.id", topic, "processing.guarantee", guarantee, "group.instance.id", "one",
        "commit.interval.ms", 100, "statestore.cache.max.bytes", 0));
    if (nokv) properties.put("dsl.store.suppliers.class", NoKVStores.class);
    var streams = new KafkaStreams(builder.build(), properties);
    try {
      streams.start();
      return streams;
    } catch (RuntimeException e) {
      streams.close();
      throw e;
    }
  }

  private static void awaitKeys(KafkaStreams streams, String... keys) {
    for (String name : List.of("local", "global")) {
      Await.result("store " + name + " has " + List.of(keys), () -> {
        try {
          return TestTask.list(store(streams, name, QueryableStoreTypes.keyValueStore()).all()).stream()
              .map(entry -> entry.key).toList();
        } catch (InvalidStateStoreException e) {
          return List.of(e);
        }
      }, List.of(keys)::equals);
    }
  }

  /** Goal: a standby of each kind of store answers queries, and takes over without restoring what it has. */
  @ParameterizedTest
  @ValueSource(strings = {"DEFAULT", "HEADERS"})
  void standbyAnswersQueriesAndTakesOver(String format) throws Exception {
    String topic = "events-" + format;
    createTopic(topic, 1);
    var restored = new AtomicLong();
    try (KafkaStreams first = start(topic, format, "first", restored);
        KafkaStreams second = start(topic, format, "second", restored)) {
      for (int i = 0; i < 500; i++) producer.send(new ProducerRecord<>(topic, 0, 1000L + i, "key", "v")).get();
      for (KafkaStreams streams : List.of(first, second)) awaitCounts(streams, topic, 500);

      boolean firstIsActive = first.metadataForLocalThreads().stream().anyMatch(t -> !t.activeTasks().isEmpty());
      restored.set(0);
      (firstIsActive ? first : second).close();
      producer.send(new ProducerRecord<>(topic, 0, 2000L, "key", "v")).get();
      awaitCounts(firstIsActive ? second : first, topic, 501);
      assertEquals(0, restored.get());
    }
  }

  private static KafkaStreams start(String topic, String format, String instance, AtomicLong restored) {
    var builder = new StreamsBuilder();
    var events = builder.<String, String>stream(topic).groupByKey();
    events.count(Materialized.as("all"));
    events.windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofHours(1))).count(Materialized.as("windows"));
    events.windowedBy(SessionWindows.ofInactivityGapWithNoGrace(Duration.ofHours(1)))
        .count(Materialized.as("sessions"));
    Properties properties = Applications.properties(directory.resolve(instance));
    properties.putAll(broker.client());
    properties.putAll(Map.of("application.id", "standby-" + format, "dsl.store.suppliers.class", NoKVStores.class,
        "dsl.store.format", format, "num.standby.replicas", 1, "commit.interval.ms", 100, "session.timeout.ms", 10_000,
        "statestore.cache.max.bytes", 0, "__iq.consistency.offset.vector.enabled__", true,
        // The records are from 1970.
        "windowstore.changelog.additional.retention.ms", Duration.ofDays(100_000).toMillis()));
    var streams = new KafkaStreams(builder.build(), properties);
    streams.setGlobalStateRestoreListener(new StateRestoreListener() {
      @Override
      public void onRestoreStart(TopicPartition partition, String store, long start, long end) {}

      @Override
      public void onBatchRestored(TopicPartition partition, String store, long offset, long records) {
        restored.addAndGet(records);
      }

      @Override
      public void onRestoreEnd(TopicPartition partition, String store, long records) {}
    });
    streams.start();
    return streams;
  }

  private static void awaitCounts(KafkaStreams streams, String topic, long count) {
    var request = StateQueryRequest.inStore("all").withQuery(KeyQuery.<String, Long>withKey("key"))
        .withPositionBound(PositionBound.at(Position.emptyPosition().withComponent(topic, 0, count - 1)));
    Await.result("all stores have counted " + count, () -> {
      try {
        var result = streams.query(request).getPartitionResults().get(0);
        if (result == null || result.isFailure()) return List.of(String.valueOf(result));
        assertEquals(count, result.getResult(), "at the position that was asked for");
        Long window = store(streams, "windows", QueryableStoreTypes.<String, Long>windowStore()).fetch("key", 0);
        var sessions = TestTask.list(store(streams, "sessions", QueryableStoreTypes.sessionStore()).fetch("key"));
        return List.of(String.valueOf(window), sessions.stream().map(session -> session.value).toList());
      } catch (InvalidStateStoreException e) {
        return List.of(e);
      }
    }, List.of(String.valueOf(count), List.of(count))::equals);
  }

  private static <T> T store(KafkaStreams streams, String name, QueryableStoreType<T> type) {
    return streams.store(StoreQueryParameters.fromNameAndType(name, type).enableStaleStores());
  }
}
