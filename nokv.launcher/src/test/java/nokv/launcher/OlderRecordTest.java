package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import nokv.api.Codec;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.NoKV;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: a rolling deployment undoes no backfill. Method: the older program opens the map first, and writes in each way
 * as soon as the newer one has filled in its field.
 */
@Tag("extended")
final class OlderRecordTest {
  record Old(int age, List<String> tags) {}

  record New(int age, List<String> tags, String email) {}

  record OldLine(String item) {}

  record NewLine(String item, int price) {}

  record OldOrder(List<OldLine> lines) {}

  record NewOrder(List<NewLine> lines) {}

  private static final Old BEFORE = new Old(36, List.of("a"));
  private static final Old AFTER = new Old(37, List.of());
  private static final New FILLED = new New(36, List.of("a"), "ada@example.org");
  private static final New KEPT = new New(37, List.of(), "ada@example.org");
  private static final Duration HOUR = Duration.ofHours(1);

  @Test
  void everyWriteOfAnEmbeddedStoreKeepsTheNewerFields() {
    try (KvStore store = NoKV.options().vfs("mem").open()) {
      assertKept(store, store);
    }
  }

  @Test
  void everyWriteOfAClientOfAClusterKeepsTheNewerFields(@TempDir Path directory) throws IOException {
    try (var cluster = new ThreeMembers(directory, "");
        KvStore first = NoKV.options().members(cluster.members).open();
        KvStore second = NoKV.options().members(cluster.members).open()) {
      assertKept(first, second);
    }
  }

  private static void assertKept(KvStore olderProgram, KvStore newerProgram) {
    var older = olderProgram.map("users", Codec.TEXT, Codec.record(Old.class));
    older.put("ada", BEFORE);
    var newer = newerProgram.map("users", Codec.TEXT, Codec.record(New.class));
    List<Consumer<NamedMap<String, Old>>> writes = List.of(map -> map.put("ada", AFTER),
        map -> map.put("ada", AFTER, HOUR), map -> map.compareAndSet("ada", BEFORE, AFTER),
        map -> map.compareAndSet("ada", BEFORE, AFTER, HOUR), map -> map.load(Map.of("ada", AFTER).entrySet()),
        map -> map.asMap().put("ada", AFTER), map -> map.asMap().putAll(Map.of("ada", AFTER)),
        map -> map.asMap().replace("ada", AFTER), map -> map.asMap().replace("ada", BEFORE, AFTER),
        map -> map.asMap().computeIfPresent("ada", (_, _) -> AFTER), map -> map.asMap().replaceAll((_, _) -> AFTER),
        map -> map.asMap().merge("ada", BEFORE, (_, _) -> AFTER),
        map -> map.asMap().entrySet().iterator().next().setValue(AFTER));
    for (var write : writes) {
      newer.put("ada", FILLED);
      write.accept(older);
      assertEquals(KEPT, newer.get("ada"), "write " + writes.indexOf(write));
      newer.put("ada", FILLED);
      olderProgram.transact(transaction -> write.accept(older.in(transaction)));
      assertEquals(KEPT, newer.get("ada"), "write " + writes.indexOf(write) + " in a transaction");
    }
    older.put("ada", AFTER, HOUR);
    assertNotEquals(0, newer.getEntry("ada").expiryMillis());
    olderProgram.transact(transaction -> {
      older.in(transaction).delete("ada");
      older.in(transaction).put("ada", AFTER);
    });
    assertEquals(new New(37, List.of(), null), newer.get("ada"));
  }

  @Test
  void aLoadKeepsAFieldThatIsAddedWhileItGathersABatch() {
    try (KvStore store = NoKV.options().vfs("mem").open()) {
      var older = store.map("users", Codec.TEXT, Codec.record(Old.class));
      older.load(() -> Stream.of("ada", "bob").map(key -> {
        if (key.equals("bob")) store.map("users", Codec.TEXT, Codec.record(New.class)).put("ada", FILLED);
        return Map.entry(key, AFTER);
      }).iterator());
      assertEquals(KEPT, store.map("users", Codec.TEXT, Codec.record(New.class)).get("ada"));
    }
  }

  @Test
  void aWriteThatWouldHaveToGuessIsRefused() {
    try (KvStore store = NoKV.options().vfs("mem").open()) {
      var newer = store.map("orders", Codec.TEXT, Codec.record(NewOrder.class));
      var order = new NewOrder(List.of(new NewLine("a", 1), new NewLine("b", 2)));
      newer.put("7", order);
      var older = store.map("orders", Codec.TEXT, Codec.record(OldOrder.class));
      String message = assertThrows(InvalidArgumentException.class,
          () -> older.put("7", new OldOrder(List.of(new OldLine("c"))))).getMessage();
      assertTrue(message.startsWith("map \"orders\" cannot replace the value of key 7: the elements of lines"),
          message);
      assertEquals(order, newer.get("7"));
    }
  }
}
