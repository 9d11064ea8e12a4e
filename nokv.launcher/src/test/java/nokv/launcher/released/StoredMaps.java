package nokv.launcher.released;

import static nokv.launcher.released.Checks.check;
import static nokv.launcher.released.Checks.expect;
import static nokv.launcher.released.Checks.expectFailure;

import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDate;
import java.util.List;
import java.util.Map;
import nokv.api.Codec;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.MapInfo;
import nokv.api.NamedMap;
import nokv.api.NoKV;
import nokv.api.Tuple;

/** Writes the named maps of a release's archive, and reads them. The release itself runs this source file. */
public final class StoredMaps {
  public record User(String name, int age, LocalDate since, List<String> roles) {}

  private static final User ADA = new User("Ада", 36, LocalDate.of(1843, 7, 10), List.of("author"));
  private static final Codec<String> OWN = Codec.of("own", Checks::bytes, Checks::text);

  private StoredMaps() {}

  /** Takes an empty directory, and leaves a store in it. */
  public static void main(String[] arguments) {
    try (KvStore store = NoKV.open(Path.of(arguments[0]))) {
      store.map("users", Codec.TEXT, Codec.record(User.class)).put("ada", ADA, Duration.ofDays(36_500));
      store.map("notes", Codec.TUPLE, OWN).put(Tuple.of("ada", 7L), "G");
      NamedMap<String, Long> stock = store.map("stock", Codec.TEXT, Codec.LONG);
      stock.load(Map.of("apples", 10L, "pears", 2L, "plums", 3L).entrySet());
      store.transact(transaction -> {
        stock.in(transaction).increment("apples", -1);
        stock.in(transaction).delete("pears");
      });
      store.map("dropped", Codec.TEXT, Codec.TEXT).put("a", "b");
      check(store.dropMap("dropped"));
      read(store);
    }
  }

  /** Checks the store that {@link #main} has left. */
  public static void read(KvStore store) {
    expect(List.of("notes", "stock", "users"), store.maps().stream().map(MapInfo::name).toList());
    expect(ADA, store.map("users", Codec.TEXT, Codec.record(User.class)).get("ada"));
    expect("G", store.map("notes", Codec.TUPLE, OWN).get(Tuple.of("ada", 7L)));
    expect(Map.of("apples", 9L, "plums", 3L), store.map("stock", Codec.TEXT, Codec.LONG).asMap());
    expectFailure(InvalidArgumentException.class, () -> store.map("stock", Codec.TEXT, Codec.TEXT));
  }
}
