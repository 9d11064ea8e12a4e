package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import nokv.api.ClosedException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.launcher.InProcessLauncher;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: the clients of a cluster agree on its maps. Method: they create, change and drop the same ones at once. */
@Tag("long")
final class NamedMapsIT {
  private static final int MAPS = 100;
  private static final int THREADS = 6;

  private static void inParallel(List<KvStore> clients, Consumer<KvStore> work) {
    try (var threads = Executors.newFixedThreadPool(THREADS)) {
      IntStream.range(0, THREADS)
          .mapToObj(i -> CompletableFuture.runAsync(() -> work.accept(clients.get(i % clients.size())), threads))
          .toList()
          .forEach(CompletableFuture::join);
    }
  }

  @Test
  void clientsShareMapsAndNoticeEachOthersDrops(@TempDir Path directory) throws Exception {
    try (var cluster = new TestCluster(directory, TestCluster.REPLICAS, false, List.of())) {
      cluster.startAll();
      Path config = cluster.file(TestCluster.CLIENT);
      try (KvStore first = NoKV.fromConfig(config); KvStore second = NoKV.fromConfig(config)) {
        inParallel(List.of(first, second), client -> {
          for (int i = 0; i < MAPS; i++) client.map("m" + i, Codec.TEXT, Codec.LONG).asMap().merge("k", 1L, Long::sum);
        });
        for (int i = 0; i < MAPS; i++) {
          assertEquals(Map.of("k", (long) THREADS), second.map("m" + i, Codec.TEXT, Codec.LONG).asMap());
        }
        assertThrows(InvalidArgumentException.class, () -> second.map("m0", Codec.TEXT, Codec.TEXT));
        assertEquals("k  6\n", InProcessLauncher.run("scan", "--map", "m0", "--config", config.toString()));

        var stale = second.map("m0", Codec.TEXT, Codec.LONG);
        first.dropMap("m0");
        var created = first.map("m0", Codec.TEXT, Codec.TEXT);
        Thread.sleep(300);
        assertThrows(ClosedException.class, () -> stale.put("k", 1L));
        assertEquals(Map.of(), created.asMap());

        var dropped = new AtomicInteger();
        inParallel(List.of(first, second), client -> {
          for (int i = 0; i < MAPS; i++) if (client.dropMap("m" + i)) dropped.incrementAndGet();
        });
        assertEquals(MAPS, dropped.get());
        assertEquals(List.of(), first.maps());
        assertEquals(0, first.count(ColumnFamily.MAPS, KeyRange.ALL));
      }
    }
  }
}
