package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.api.UnavailableException;
import nokv.testkit.FreePorts;
import nokv.testkit.LongRun;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An application opens the same file as the server. */
@Tag("extended")
final class FromConfigTest {
  @TempDir
  Path directory;

  @Test
  void theConfiguredStoreIsOpened() throws IOException {
    Path file = Files.writeString(directory.resolve("raft_config.json"),
        "{ \"workdir\": \"" + directory.resolve("data") + "\", \"engine\": { \"sync\": \"none\" }, \"resp\": {} }");
    try (KvStore store = NoKV.fromConfig(file)) {
      store.put(new byte[] {1}, new byte[] {2});
    }
    try (KvStore store = NoKV.fromConfig(file)) {
      assertArrayEquals(new byte[] {2}, store.get(new byte[] {1}));
    }
  }

  @Test
  void aFileWithStoresOpensAClientThatReportsMissingStores() throws IOException {
    String example = Files.readString(Path.of("..", "raft_config.example.json")).replace("127.0.0.1:2017",
        "127.0.0.1:1");
    String impatient = example.replaceFirst("\\{",
        "{ \"raft\": { \"request_deadline\": \"300ms\", \"attempt_timeout\": \"100ms\" },");
    Path file = Files.writeString(directory.resolve("raft_config.json"), impatient);
    try (KvStore store = NoKV.fromConfig(file)) {
      var thrown = assertThrows(UnavailableException.class, () -> store.get(new byte[] {1}));
      assertTrue(thrown.getMessage().startsWith("no answer from the leader"), thrown.getMessage());
    }
  }

  /** The calls are waiting for a store that cannot be reached. */
  @Test
  void closingAClientEndsAllCallsOfOtherThreads() throws Exception {
    String example = Files.readString(Path.of("..", "raft_config.example.json"));
    Path file = Files.writeString(directory.resolve("raft_config.json"),
        Pattern.compile(":20\\d{3}").matcher(example).replaceAll(port -> ":" + FreePorts.free()));
    byte[] key = {1};
    List<Consumer<KvStore>> calls = List.of(store -> store.get(key), store -> store.put(key, key),
        store -> store.multiGet(ColumnFamily.DEFAULT, List.of(key)),
        store -> store.increment(ColumnFamily.DEFAULT, key, 1),
        store -> store.transact(transaction -> transaction.get(key)),
        store -> store.contains(ColumnFamily.DEFAULT, key),
        store -> store.scan(ColumnFamily.DEFAULT, KeyRange.ALL, Direction.FORWARD).next());
    for (int round = 0; round < 5; round += LongRun.choose(3, 1)) {
      var ends = new ArrayList<CompletableFuture<Void>>();
      try (KvStore store = NoKV.fromConfig(file)) {
        for (Consumer<KvStore> call : calls) {
          var end = new CompletableFuture<Void>();
          Thread.ofVirtual().start(() -> {
            try {
              while (true) call.accept(store);
            } catch (Throwable e) {
              end.completeExceptionally(e);
            }
          });
          ends.add(end);
        }
        Thread.sleep(20L * round);
      }
      for (CompletableFuture<Void> end : ends) {
        var failure = assertThrows(ExecutionException.class, () -> end.get(5, TimeUnit.SECONDS)).getCause();
        assertInstanceOf(NoKVException.class, failure);
      }
    }
  }
}
