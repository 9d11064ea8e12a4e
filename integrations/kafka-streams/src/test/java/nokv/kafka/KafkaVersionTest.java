package nokv.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import java.io.IOException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import nokv.vfs.MemVfs;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.TopologyTestDriver;
import org.apache.kafka.streams.errors.StreamsException;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.SessionWindows;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.StoreSupplier;
import org.apache.kafka.streams.state.internals.OffsetCheckpoint;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: the one jar works with each version of Kafka Streams. Method: the build runs this class with each. */
class KafkaVersionTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final long NOW = Duration.ofHours(1).toMillis();

  @TempDir
  Path directory;
  private final List<String> counts = new ArrayList<>();

  @Test
  void theVersionIsTheOneThatTheBuildAsksFor() {
    assertEquals(System.getProperty("expected.kafka", KafkaVersion.INSTALLED), KafkaVersion.INSTALLED);
  }

  @Test
  void olderVersionsAreRefusedByName() {
    for (String version : List.of("3.9.0", "3.10.0", "4.0.0-SNAPSHOT", "7.9.1-ccs", "")) KafkaVersion.check(version);
    for (String version : List.of("3.8.1", "2.10.0")) {
      String message = assertThrows(ConfigException.class, () -> KafkaVersion.check(version)).getMessage();
      assertTrue(message.contains("need Kafka Streams 3.9 or later, but the application has " + version), message);
    }
  }

  /** The compiler checks this only for the newest version. */
  @Test
  void storesImplementEveryMethod() {
    for (StoreSupplier<?> supplier : List.of(NoKVStores.persistentKeyValueStore("s"),
        NoKVStores.persistentTimestampedKeyValueStore("s"), NoKVStores.persistentSessionStore("s", MINUTE),
        NoKVStores.persistentWindowStore("s", MINUTE, MINUTE, false),
        NoKVStores.persistentTimestampedWindowStore("s", MINUTE, MINUTE, false))) {
      for (Class<?> type : List.of(supplier.getClass(), supplier.get().getClass())) {
        for (Method method : type.getMethods()) assertFalse(Modifier.isAbstract(method.getModifiers()), method + "");
      }
    }
  }

  @Test
  void countsContinueAfterARecordFromTheFutureAndARestart() {
    try (var driver = start(true)) {
      send(driver, "key", 2 * NOW);
    }
    counts.clear();
    try (var driver = start(true)) {
      for (int i = 0; i < 3; i++) send(driver, "key", NOW);
    }
    assertEquals(List.of("all 2", "windows 1", "all 3", "windows 2", "all 4", "windows 3"),
        counts.stream().filter(count -> !count.startsWith("sessions")).toList());
    assertEquals("sessions 3", counts.getLast());
  }

  /** A driver has no changelog to restore from, so a store that would be restored stays empty. */
  @Test
  void neitherFilesNorOffsetsOfTheOtherKindOfStoreAreUsed() throws IOException {
    Path task = Restarts.directory(directory, Restarts.TASK);
    Path global = Restarts.directory(directory, Restarts.GLOBAL);
    var other = new TopicPartition("test-other-changelog", 0);
    for (int round = 0; round < 2; round++) {
      try (var driver = start(false)) {
        send(driver, "key", NOW);
        assertEquals(List.of("all 1", "windows 1", "sessions 1"), counts, "RocksDB, round " + round);
      }
      checkpoint(task).write(Map.of(changelog("all"), 1000L, changelog("windows"), 1000L, other, 7L));
      checkpoint(global).write(Map.of(new TopicPartition("table", 0), 1000L));
      counts.clear();
      try (var driver = start(true)) {
        assertNull(driver.getKeyValueStore("table").get("key"));
        driver.getAllStateStores().values().forEach(store -> {
          if (KafkaVersion.STORES_KEEP_OFFSETS) assertNotEquals(1000L, store.committedOffset(changelog(store.name())));
        });
        for (Path each : List.of(task, global)) assertFalse(checkpoint(each).read().containsValue(1000L), each + "");
        send(driver, "key", NOW);
        assertEquals(List.of("all 1", "windows 1", "sessions 1"), counts, "NoKV, round " + round);
      }
      counts.clear();
      for (Path path : List.of(task.resolve("rocksdb/all"), task.resolve("windows"), task.resolve("sessions"),
          global.resolve("rocksdb/table"))) {
        assertEquals(!KafkaVersion.STORES_KEEP_OFFSETS, Files.isRegularFile(path), path + " is blocked");
        Files.deleteIfExists(path);
      }
    }
    try (var moved = Files.list(task.resolve(TaskFiles.OUTDATED))) {
      assertEquals(9, moved.count(), "three stores: RocksDB's twice, NoKV's once");
    }
  }

  /** Earlier releases left RocksDB's directory in its place. The checkpoint file may be that of an older Kafka. */
  @Test
  void storeThatIsNewerThanRocksDbsKeepsItsDataAndOffset() throws IOException {
    try (var driver = start(true)) {
      send(driver, "key", NOW);
    }
    Path task = Restarts.directory(directory, Restarts.TASK);
    checkpoint(task).write(Map.of(changelog("all"), 1000L));
    Path rocksDb = task.resolve("rocksdb/all");
    Files.deleteIfExists(rocksDb);
    assertTrue(Files.createDirectories(rocksDb).toFile().setLastModified(1000));
    try (var driver = start(true)) {
      assertEquals(1L, driver.getKeyValueStore("all").get("key"));
      Long offset = KafkaVersion.STORES_KEEP_OFFSETS
          ? driver.getAllStateStores().get("all").committedOffset(changelog("all"))
          : checkpoint(task).read().get(changelog("all"));
      assertEquals(1000, offset);
    }
    assertFalse(Files.isDirectory(rocksDb));
  }

  @Test
  void storeWithoutAChangelogDoesNotBeginEmptyBesideTheDataOfRocksDb() throws IOException {
    try (var driver = startWithoutChangelog(false)) {
      driver.getKeyValueStore("all").put("key", 7L);
    }
    for (int attempt = 0; attempt < 2; attempt++) {
      Throwable refusal = assertThrows(StreamsException.class, () -> startWithoutChangelog(true));
      while (refusal.getCause() != null) refusal = refusal.getCause();
      assertTrue(refusal.getMessage().contains("last ran on RocksDB, and has no changelog"), refusal.getMessage());
    }
    Path rocksDb = Restarts.directory(directory, Restarts.TASK).resolve("rocksdb/all");
    Files.move(rocksDb, directory.resolve("given up"));
    try (var driver = startWithoutChangelog(true)) {
      assertNull(driver.getKeyValueStore("all").get("key"));
    }
  }

  private TopologyTestDriver startWithoutChangelog(boolean nokv) {
    var builder = new StreamsBuilder();
    builder.<String, String>stream("input").groupByKey()
        .count(Materialized.<String, Long, KeyValueStore<Bytes, byte[]>>as("all").withLoggingDisabled());
    return start(builder, nokv);
  }

  @Test
  @SuppressWarnings("deprecation") // What these versions call.
  void whereKafkaKeepsTheOffsetsAFlushIsOnDisk() {
    assumeFalse(KafkaVersion.STORES_KEEP_OFFSETS);
    Bytes key = Bytes.wrap(new byte[1]);
    for (Guarantee guarantee : Guarantee.values()) {
      MemVfs disk = MemVfs.strict(1);
      var store = new TestTask(disk, guarantee).open(NoKVStores.persistentKeyValueStore("s").get());
      store.put(key, new byte[3]);
      store.flush();
      new TestTask(disk.afterPowerLoss(0), guarantee).open(store);
      assertEquals(3, store.get(key).length, guarantee + "");
    }
  }

  private static TopicPartition changelog(String store) {
    return new TopicPartition(store.equals("table") ? store : "test-" + store + "-changelog", 0);
  }

  private static OffsetCheckpoint checkpoint(Path task) {
    return new OffsetCheckpoint(task.resolve(".checkpoint").toFile());
  }

  private static void send(TopologyTestDriver driver, String key, long time) {
    for (String topic : List.of("input", "table"))
      driver.createInputTopic(topic, new StringSerializer(), new StringSerializer()).pipeInput(key, "v", time);
  }

  private TopologyTestDriver start(boolean nokv) {
    var builder = new StreamsBuilder();
    var grouped = builder.<String, String>stream("input").groupByKey();
    grouped.count(Materialized.as("all")).toStream().foreach((key, count) -> counts.add("all " + count));
    grouped.windowedBy(TimeWindows.ofSizeAndGrace(MINUTE, MINUTE)).count(Materialized.as("windows")).toStream()
        .foreach((key, count) -> counts.add("windows " + count));
    grouped.windowedBy(SessionWindows.ofInactivityGapAndGrace(MINUTE, MINUTE)).count(Materialized.as("sessions"))
        .toStream().foreach((key, count) -> counts.add("sessions " + count));
    builder.globalTable("table", Materialized.as("table"));
    return start(builder, nokv);
  }

  private TopologyTestDriver start(StreamsBuilder builder, boolean nokv) {
    Properties properties = Applications.properties(directory);
    properties.put("statestore.cache.max.bytes", 0);
    if (nokv) properties.put("dsl.store.suppliers.class", NoKVStores.class);
    return Restarts.start(builder.build(), properties);
  }
}
