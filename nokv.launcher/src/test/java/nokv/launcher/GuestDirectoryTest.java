package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.testkit.Await;
import nokv.testkit.Program;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An embedded store writes only to the directory that the application meant. */
final class GuestDirectoryTest {
  @TempDir
  Path root;

  /** Its files are small, so that a few writes create and delete some. */
  private KvStore open(String name) {
    return NoKV.options().directory(root.resolve(name)).set("engine.sync", "none")
        .set("engine.memtable_size", "128KiB").set("vlog.segment_size", "256KiB").open();
  }

  private static void fill(KvStore store, int keys, AtomicInteger acknowledged) {
    for (int key = 0; key < keys; key++) {
      store.put(new byte[] {(byte) key}, new byte[100_000]);
      acknowledged.incrementAndGet();
    }
  }

  private long count(String name) {
    try (KvStore store = open(name)) {
      try (var entries = store.stream(ColumnFamily.DEFAULT, KeyRange.ALL)) {
        return entries.filter(entry -> entry.value().length == 100_000).count();
      }
    }
  }

  private List<String> files(String name) throws IOException {
    try (var all = Files.walk(root.resolve(name))) {
      return all.map(file -> root.resolve(name).relativize(file) + " " + file.toFile().length()).sorted().toList();
    }
  }

  private List<String> createOtherStore() throws IOException {
    try (KvStore other = open("b")) {
      fill(other, 10, new AtomicInteger());
    }
    return files("b");
  }

  @Test
  void aStoreKeepsToItsDirectoryWhenItsLinkIsSwitched() throws IOException {
    List<String> before = createOtherStore();
    Path link = Files.createSymbolicLink(root.resolve("current"), Files.createDirectory(root.resolve("a")));
    try (KvStore store = open("current")) {
      Files.delete(link);
      Files.createSymbolicLink(link, root.resolve("b"));
      fill(store, 40, new AtomicInteger());
    }
    assertEquals(before, files("b"));
    assertEquals(40, count("a"));
  }

  @Test
  void aStoreStopsWritingWhenAnotherTakesItsName() throws IOException {
    List<String> before = createOtherStore();
    var acknowledged = new AtomicInteger();
    assertThrows(NoKVException.class, () -> {
      try (KvStore store = open("a")) {
        Files.move(root.resolve("a"), root.resolve("old"));
        Files.move(root.resolve("b"), root.resolve("a"));
        fill(store, 40, acknowledged);
      }
    });
    assertEquals(before, files("a"));
    assertTrue(count("old") >= acknowledged.get());
  }

  @Test
  void theGaugesOfAMovedStoreCanStillBeReported() throws IOException {
    var metrics = new MetricRegistry();
    try (KvStore _ = NoKV.options().directory(root.resolve("a")).metrics(metrics).open()) {
      Files.move(root.resolve("a"), root.resolve("old"));
      metrics.getGauges().forEach((name, gauge) -> assertDoesNotThrow(gauge::getValue, name));
      Files.move(root.resolve("old"), root.resolve("a"));
    }
  }

  @Test
  void aDanglingLinkIsNamed() throws IOException {
    Path link = Files.createSymbolicLink(root.resolve("data"), root.resolve("unmounted/data"));
    var error = assertThrows(NoKVException.class, () -> NoKV.open(link));
    assertTrue(error.getMessage().contains(link + " is a link to no directory"), error.getMessage());
  }

  static final class TildeProgram {
    public static void main(String[] args) throws IOException {
      System.setProperty("user.home", args[0]);
      NoKV.open(Path.of("./~/released")).close();
      NoKV.open(Path.of("~/released")).close();
      try (KvStore store = NoKV.open(Path.of("~/data"))) {
        store.put(new byte[1], new byte[1]);
        store.checkpoint(Path.of("~/checkpoint"));
        store.backup(Path.of("~/backup"), 0, _ -> {});
      }
      NoKV.restore(Path.of("~/restored"), List.of(Path.of("~/backup")));
      Files.writeString(Path.of(args[0], "nokv.conf"), """
          workdir = "~/configured"
          plugins.services = [backup-series, metrics]
          backup_series.directory = "~/series"
          metrics.csv_dir = "~/csv"
          """);
      try (KvStore _ = NoKV.fromConfig(Path.of("~/nokv.conf"))) {
        Await.until("the first backup", () -> Files.exists(Path.of(args[0], "series", "000001")));
      }
    }
  }

  @Test
  void aTildeIsTheHomeDirectoryUnlessAnEarlierReleaseHasCreatedThePath() throws Exception {
    Path home = Files.createDirectory(root.resolve("home"));
    Program.run(Program.java(TildeProgram.class, home.toString()).directory(root.toFile())).successfulOutput();
    for (String name : List.of("data", "checkpoint", "backup", "restored", "configured", "series", "csv")) {
      assertTrue(Files.isDirectory(home.resolve(name)), name);
      assertFalse(Files.exists(root.resolve("~/" + name)), name);
    }
    assertFalse(Files.exists(home.resolve("released")));
  }
}
