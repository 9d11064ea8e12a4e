package nokv.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;
import static nokv.kafka.TestTask.CHANGELOG;
import static nokv.kafka.TestTask.list;
import static org.apache.kafka.streams.DslStoreFormat.PLAIN;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import nokv.testkit.Archives;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.query.Position;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.WindowStore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: an upgrade keeps the state stores, so that Kafka need not rebuild them. Method: opens the directory of a task
 * that a release has left, with a store of each kind and a write after the last commit.
 */
class ReleasedStoresTest {
  private static final Path ARCHIVES = Path.of("src/test/resources/released");
  private static final Duration RETENTION = Duration.ofHours(1);
  private static final Bytes KEY = Bytes.wrap("key".getBytes(UTF_8));

  @TempDir
  Path directory;

  private record Stores(KeyValueStore<Bytes, byte[]> values, WindowStore<Bytes, byte[]> windows,
      SessionStore<Bytes, byte[]> sessions) implements AutoCloseable {
    Stores(TestTask task) {
      this(task.open(NoKVStores.keyValue("values", PLAIN).get()),
          task.open(NoKVStores.window("windows", RETENTION, Duration.ofSeconds(1), false, PLAIN).get()),
          task.open(NoKVStores.session("sessions", RETENTION, PLAIN).get()));
    }

    List<StateStore> all() {
      return List.of(values, windows, sessions);
    }

    void put(long time, String text) {
      values.put(KEY, text.getBytes(UTF_8));
      windows.put(KEY, text.getBytes(UTF_8), time);
      sessions.put(new Windowed<>(KEY, new SessionWindow(time, time + 5)), text.getBytes(UTF_8));
    }

    @Override
    public void close() {
      all().forEach(StateStore::close);
    }
  }

  private TestTask task() {
    return new TestTask(StoreHost.ofProcess(), Guarantee.TRANSACTIONAL, directory.toFile(), null);
  }

  private static List<String> texts(KeyValueIterator<?, byte[]> entries) {
    return list(entries).stream().map(entry -> new String(entry.value, UTF_8)).toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"c290f6b", "31ad00e", "17d8e2e", "bf414e6", "7b64813", "368caef", "73bfd20"})
  void storesHaveTheirLastCommit(String release) throws IOException {
    Archives.unpack(ARCHIVES.resolve(release + ".zip"), directory);
    try (var stores = new Stores(task())) {
      for (StateStore store : stores.all()) {
        assertEquals(41, store.committedOffset(CHANGELOG));
        assertEquals(Position.emptyPosition().withComponent("input", 0, 99), store.getPosition());
      }
      assertEquals(List.of("second"), texts(stores.values.all()));
      stores.put(3_000_000, "third");
      assertEquals(List.of("first", "second", "third"), texts(stores.windows.fetch(KEY, 0, Long.MAX_VALUE)));
      assertEquals(List.of("first", "second", "third"), texts(stores.sessions.fetch(KEY)));
    }
  }

  @Test
  @EnabledIfSystemProperty(named = "nokv.record", matches = ".+")
  void recordsTheArchiveOfThisBuild() throws IOException {
    TestTask task = task();
    try (var stores = new Stores(task)) {
      task.process(99);
      stores.put(1000, "first");
      // in another segment
      stores.put(2_000_000, "second");
      for (StateStore store : stores.all()) store.commit(Map.of(CHANGELOG, 41L));
      stores.put(2_500_000, "not committed");
    }
    Archives.pack(directory, ARCHIVES.resolve(System.getProperty("nokv.record") + ".zip"));
  }
}
