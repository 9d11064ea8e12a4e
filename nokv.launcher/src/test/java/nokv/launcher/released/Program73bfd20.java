package nokv.launcher.released;

import static nokv.launcher.released.Checks.await;
import static nokv.launcher.released.Checks.bytes;
import static nokv.launcher.released.Checks.check;
import static nokv.launcher.released.Checks.expect;
import static nokv.launcher.released.Checks.expectFailure;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import nokv.api.ChangeStream;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.MapChange;
import nokv.api.MapEntry;
import nokv.api.NamedMap;
import nokv.api.NoKV;
import nokv.api.TransactionOptions;

/** A program written for release 0.6.0. Do not adapt it: if it fails, so do those of users. */
public final class Program73bfd20 {
  private static final Duration HOUR = Duration.ofHours(1);

  private Program73bfd20() {}

  /** Takes an empty directory, and leaves a store in it. */
  public static void main(String[] arguments) {
    Path directory = Path.of(arguments[0]);
    try (KvStore store = NoKV.open(directory)) {
      useLeases(store);
      useMap(store.map("owners", Codec.TEXT, Codec.TEXT));
    }
    Path missing = directory.resolve("missing.pem");
    expectFailure(ConfigException.class,
        () -> NoKV.options().members("127.0.0.1:1").tls(missing, missing, missing).open());
  }

  private static void useLeases(KvStore store) {
    byte[] key = bytes("lease");
    expect(null, store.putIfAbsent(ColumnFamily.DEFAULT, key, bytes("a"), HOUR));
    expect("a", store.putIfAbsent(ColumnFamily.DEFAULT, key, bytes("b"), HOUR));
    check(!store.compareAndSet(ColumnFamily.DEFAULT, key, bytes("b"), bytes("c"), HOUR));
    check(store.compareAndSet(ColumnFamily.DEFAULT, key, bytes("a"), bytes("c"), HOUR));
    check(store.getEntry(ColumnFamily.DEFAULT, key).expiryMillis() > 0);
    store.transact(TransactionOptions.READ_WRITE, HOUR, transaction -> transaction.put(key, bytes("d")));
    expect("d", store.compute(TransactionOptions.READ_WRITE, HOUR, transaction -> transaction.get(key)));
  }

  private static void useMap(NamedMap<String, String> owners) {
    expect(null, owners.putIfAbsent("a", "Ada"));
    expect("Ada", owners.putIfAbsent("a", "Bob", HOUR));
    check(!owners.compareAndSet("a", "Bob", null));
    check(owners.compareAndSet("a", "Ada", "Eve", HOUR));

    MapEntry<String, String> entry = owners.getEntry("a");
    check(entry.expiryMillis() > 0);
    expect(new MapEntry<>("a", "Eve", entry.version(), entry.expiryMillis()), entry);
    expect(entry, await(owners.getEntryAsync(entry.key())));
    expect(entry.value(), await(owners.getAsync("a")));
    expect(Arrays.asList("Eve", null), await(owners.multiGetAsync(List.of("a", "b"))));
    expect(List.of(entry), await(owners.scanAsync(KeyRange.ALL, Direction.FORWARD, 10)));

    try (ChangeStream changes = owners.changes(KeyRange.ALL, 0)) {
      MapChange<String, String> change = owners.decode(changes.next().changes().getFirst());
      expect(new MapChange<>("a", "Eve", entry.expiryMillis(), null, entry.version(), change.transaction()), change);
      expect(entry, new MapEntry<>(change.key(), change.value(), change.version(), change.expiryMillis()));
      expect(null, change.previous());
    }
    owners.deleteRange(KeyRange.ALL);
    expect(null, owners.getEntry("a"));
  }
}
