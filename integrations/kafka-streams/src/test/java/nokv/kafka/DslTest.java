package nokv.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.TreeMap;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.EmitStrategy;
import org.apache.kafka.streams.kstream.GlobalKTable;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KGroupedStream;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.SessionWindows;
import org.apache.kafka.streams.kstream.SlidingWindows;
import org.apache.kafka.streams.kstream.Suppressed;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: one line of configuration moves every stateful operator of the DSL to NoKV, and changes no result. Method: a
 * topology with all of them gets the same records, some of them late, on RocksDB and on NoKV. Halfway, a record
 * from the future is followed by a restart.
 */
class DslTest {
  private static final Duration SIZE = Duration.ofSeconds(10);
  private static final Duration GRACE = Duration.ofSeconds(20);

  @TempDir
  Path directory;

  @Tag("slow")
  @Test
  void everyOperatorHasTheResultsThatItHasOnRocksDb() throws IOException {
    compare("DEFAULT", true);
  }

  @Test
  @Tag("long")
  void soItHasWithHeadersAndWithoutTransactions() throws IOException {
    compare("HEADERS", false);
  }

  private void compare(String format, boolean transactional) throws IOException {
    var expected = run(BuiltInDslStoreSuppliers.RocksDBDslStoreSuppliers.class.getName(), format, transactional);
    var actual = run("nokv.kafka.NoKVStores", format, transactional);
    assertEquals(expected.keySet(), actual.keySet());
    expected.forEach((operator, results) -> {
      assertFalse(results.isEmpty(), operator);
      // Windows that close at the same moment come in the order of their keys, not of their times.
      if (operator.endsWith("on close")) List.of(results, actual.get(operator)).forEach(list -> list.sort(null));
      assertEquals(results, actual.get(operator), operator);
    });
  }

  private Map<String, List<String>> run(String suppliers, String format, boolean transactional) throws IOException {
    Path state = directory.resolve(suppliers);
    Properties properties = Applications.properties(state);
    properties.put("dsl.store.suppliers.class", suppliers);
    properties.put("dsl.store.format", format);
    if (transactional) properties.put("processing.guarantee", "exactly_once_v2");
    properties.put("enable.transactional.statestores", transactional);
    // Otherwise results depend on the wall clock.
    properties.put("__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", 0L);
    properties.put("__emit.interval.ms.kstreams.windowed.aggregation__", 0L);
    var results = new TreeMap<String, List<String>>();
    var random = new Random(1);
    for (int run = 0; run < 2; run++) {
      try (var driver = Restarts.start(topology(results).build(), properties)) {
        var topics = List.of("left", "right", "table", "other", "global").stream()
            .map(topic -> driver.createInputTopic(topic, new StringSerializer(), new StringSerializer())).toList();
        for (int i = run * 125; i < (run + 1) * 125; i++) {
          int topic = Math.max(0, random.nextInt(7) - 2);
          String value = topic > 1 && random.nextInt(5) == 0 ? null : "k" + random.nextInt(8);
          topics.get(topic).pipeInput("k" + random.nextInt(8), value, Math.max(0, i * 700L - random.nextInt(25_000)));
        }
        topics.getFirst().pipeInput("wrong clock", "k1", (run + 1) * 3_000_000L);
        assertNotNull(driver.getKeyValueStore("counts").get("k1"));
      }
    }
    if (suppliers.startsWith("nokv")) {
      try (var files = Files.walk(Restarts.directory(state, Restarts.TASK))) {
        assertEquals(List.of(), files.filter(file -> file.endsWith("IDENTITY")).toList(), "files of RocksDB");
      }
    }
    return results;
  }

  private static StreamsBuilder topology(Map<String, List<String>> results) {
    var builder = new StreamsBuilder();
    KStream<String, String> left = builder.stream("left");
    KStream<String, String> right = builder.stream("right");
    KTable<String, String> table = builder.table("table");
    KTable<String, String> other = builder.table("other");
    GlobalKTable<String, String> global = builder.globalTable("global");
    KGroupedStream<String, String> grouped = left.groupByKey(Grouped.with(Serdes.String(), Serdes.String()));
    TimeWindows hopping = TimeWindows.ofSizeAndGrace(SIZE, GRACE).advanceBy(SIZE.dividedBy(2));
    SlidingWindows sliding = SlidingWindows.ofTimeDifferenceAndGrace(SIZE, GRACE);
    SessionWindows sessions = SessionWindows.ofInactivityGapAndGrace(Duration.ofSeconds(5), GRACE);
    JoinWindows near = JoinWindows.ofTimeDifferenceAndGrace(SIZE, GRACE);
    EmitStrategy onClose = EmitStrategy.onWindowClose();

    var streams = new TreeMap<String, KStream<?, ?>>();
    streams.put("count", grouped.count(Materialized.as("counts")).toStream());
    streams.put("hopping", grouped.windowedBy(hopping).count().toStream());
    streams.put("hopping on close", grouped.windowedBy(hopping).emitStrategy(onClose).count().toStream());
    streams.put("suppressed", grouped.windowedBy(hopping).count()
        .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded())).toStream());
    streams.put("sliding", grouped.windowedBy(sliding).count().toStream());
    streams.put("sliding on close", grouped.windowedBy(sliding).emitStrategy(onClose).count().toStream());
    streams.put("sessions", grouped.windowedBy(sessions).count().toStream());
    streams.put("sessions on close", grouped.windowedBy(sessions).emitStrategy(onClose).count().toStream());
    streams.put("outer join", left.outerJoin(right, (a, b) -> a + b, near));
    streams.put("table join", left.leftJoin(table, (a, b) -> a + b));
    streams.put("global join", left.join(global, (key, value) -> value, (a, b) -> a + b));
    streams.put("foreign key join", table.join(other, (String value) -> value, (a, b) -> a + b).toStream());
    streams.forEach((operator, stream) -> {
      List<String> list = results.computeIfAbsent(operator, name -> new ArrayList<>());
      stream.foreach((key, value) -> list.add(key + "=" + value));
    });
    return builder;
  }
}
