package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.ReadOnlyException;
import nokv.spi.Command;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngineProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Operator commands on a stopped node, with real files. */
@Tag("extended")
final class EngineCommandsTest {
  @TempDir
  Path directory;

  private final AtomicLong reported = new AtomicLong();

  private Map<String, Object> run(String node, String name, Map<String, ?> arguments) {
    PluginRegistry plugins = PluginRegistry.installed();
    Command command = plugins.get(StorageEngineProvider.class, "lsm").commands().stream()
        .filter(c -> c.name().equals(name)).findFirst().orElseThrow();
    NodeConfig config = NodeConfig.embedded(directory.resolve(node).toString()).withReadOnly(command.readOnly());
    try (var threads = Environment.system(2, 512 << 20, new MetricRegistry())) {
      return command.action()
          .run(new Command.Context(config, threads.environment(), plugins,
              Options.parse(name, command.options(), arguments), (bytes, total) -> reported.set(bytes)));
    }
  }

  private KvStore open(String node) {
    return NoKV.open(directory.resolve(node));
  }

  private static byte[] key(int number) {
    return "key%05d".formatted(number).getBytes();
  }

  private static byte[] value(int number, int length) {
    return Integer.toString(number).repeat(length).getBytes();
  }

  @Test
  void aNodeIngestsNothingThatItsFeedsWouldMiss() {
    try (KvStore from = open("from"); KvStore to = open("to")) {
      from.put(key(1), key(1));
      to.feed("index", ColumnFamily.DEFAULT, KeyRange.ALL).close();
    }
    String tables = directory.resolve("tables").toString();
    run("from", "export", Map.of("to", tables));
    var refusal = assertThrows(InvalidArgumentException.class, () -> run("to", "ingest", Map.of("from", tables)));
    assertTrue(refusal.getMessage().startsWith("feed \"index\" would miss"), refusal.getMessage());
    try (KvStore to = open("to")) {
      assertNull(to.get(key(1)));
      to.dropFeed("index");
    }
    assertEquals(true, run("to", "ingest", Map.of("from", tables)).get("ok"));
  }

  @Test
  void anotherNodeIngestsExportedTablesAndKeepsLaterVersions() {
    try (KvStore from = open("from")) {
      // Some in the tree, some in the value log, some only in the write-ahead log.
      for (int i = 0; i < 1000; i++) from.put(key(i), value(i, i % 10 == 0 ? 5000 : 10));
      from.delete(key(500));
    }
    String tables = directory.resolve("tables").toString();
    assertEquals(true, run("from", "export", Map.of("to", tables, "start", "key00100", "end", "key00600")).get("ok"));
    assertTrue(reported.get() > 0, "progress is told");
    assertThrows(InvalidArgumentException.class, () -> run("from", "export", Map.of("to", tables)),
        "the directory is not empty");

    try (KvStore to = open("to")) {
      to.put(key(0), value(7, 1));
      to.put(key(101), value(7, 1));
    }
    reported.set(0);
    assertEquals(true, run("to", "ingest", Map.of("from", tables)).get("ok"));
    assertTrue(reported.get() > 0, "progress is told");
    try (KvStore to = open("to")) {
      assertArrayEquals(value(7, 1), to.get(key(0)));
      assertNull(to.get(key(99)));
      assertArrayEquals(value(100, 5000), to.get(key(100)));
      assertArrayEquals(value(7, 1), to.get(key(101)), "written later than what was taken in");
      assertNull(to.get(key(500)));
      assertArrayEquals(value(599, 10), to.get(key(599)));
      assertNull(to.get(key(600)));
      to.put(key(102), value(8, 1));
      assertArrayEquals(value(8, 1), to.get(key(102)), "what is written after it is newer");
    }
  }

  @Test
  void vlogReportsGarbageOfAStoppedNode() {
    try (KvStore store = open("node")) {
      for (int i = 0; i < 60; i++) store.put(key(i), value(1, 50_000));
      // Less than half of the file, so the file is not collected.
      for (int i = 0; i < 25; i++) store.put(key(i), value(2, 50_000));
      // The engine flushes, and drops overwritten entries.
      store.checkpoint(directory.resolve("copy"));
    }
    for (String node : List.of("node", "copy")) {
      Map<String, Object> segments = run(node, "vlog", Map.of());
      assertTrue((long) segments.get("bytes") > 4_000_000, node + ": " + segments);
      assertTrue((long) segments.get("discarded_bytes") > 500_000, node + ": " + segments);
      assertTrue((long) segments.get("bytes") - (long) segments.get("discarded_bytes") > 100_000, node + ": "
          + segments);
      assertEquals(List.of(), run(node, "check", Map.of()).get("problems"));
    }
  }

  @Test
  void aReadOnlyStoreReadsEverythingAndChangesNothing() {
    try (KvStore store = open("node")) {
      for (int i = 0; i < 100; i++) store.put(key(i), value(i, 5000));
    }
    for (int time = 0; time < 2; time++) {
      try (KvStore store = NoKV.options().directory(directory.resolve("node")).readOnly().open()) {
        for (int i = 0; i < 100; i++) assertArrayEquals(value(i, 5000), store.get(key(i)));
        try (var snapshot = store.snapshot()) {
          assertArrayEquals(value(1, 5000), snapshot.get(key(1)));
        }
        assertThrows(ReadOnlyException.class, () -> store.put(key(1), key(1)));
      }
    }
  }
}
