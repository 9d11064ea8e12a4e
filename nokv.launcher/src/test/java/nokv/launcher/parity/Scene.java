package nokv.launcher.parity;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Feed;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import org.jspecify.annotations.Nullable;

/** A store with known data, and what one call has opened on it. */
final class Scene {
  static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  static final String MAP = "stock";
  static final long HOUR = 3_600_000;
  private static final AtomicInteger FOLDERS = new AtomicInteger();

  final Form form;
  private final KvStore store;
  private final List<Runnable> closers = new ArrayList<>();
  private final List<Transaction> transactions = new ArrayList<>();
  private @Nullable NamedMap<String, Long> map;
  private @Nullable Feed feed;
  private long present;
  private boolean used;
  private String initial = "";

  Scene(Form form, KvStore store) {
    this.form = form;
    this.store = store;
    reset();
  }

  static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }

  private void reset() {
    store.feeds().forEach(each -> store.dropFeed(each.name()));
    store.maps().stream().filter(each -> !each.name().equals(MAP)).forEach(each -> store.dropMap(each.name()));
    var batch = new WriteBatch();
    for (var entry : store.entries(FAMILY, KeyRange.ALL)) batch.delete(entry.key());
    store.write(
        batch.put(bytes("a"), Codec.LONG.encode(1L)).put(FAMILY, bytes("b"), bytes("ends"), store.now() + HOUR / 2)
            .put(bytes("n"), new byte[0]).put(bytes("z"), bytes("last")));
    NamedMap<String, Long> stock = store.map(MAP, Codec.TEXT, Codec.LONG);
    store.transact(transaction -> {
      for (var entry : stock.in(transaction).entries(KeyRange.ALL)) stock.in(transaction).delete(entry.getKey());
      stock.in(transaction).put("a", 1L);
      stock.in(transaction).put("z", 2L);
    });
    map = stock;
    if (initial.isEmpty()) initial = contents();
  }

  private String contents() {
    return Outcomes.describe(List.of(store.entries(FAMILY, KeyRange.ALL), store.feeds(), store.maps().stream()
        .map(each -> List.of(each.name(), store.stream(ColumnFamily.MAPS, each.range())
            .map(entry -> List.of(entry.key().length, entry.value(), entry.expiryMillis()))))));
  }

  KvStore store() {
    used = true;
    return store;
  }

  NamedMap<String, Long> map() {
    used = true;
    return Objects.requireNonNull(map);
  }

  Snapshot snapshot() {
    Snapshot snapshot = store().snapshot();
    closers.add(snapshot::close);
    return snapshot;
  }

  /** Returns a transaction that has written, and is committed after the call. */
  Transaction transaction(TransactionOptions options) {
    Transaction transaction = store().begin(options);
    closers.add(transaction::close);
    if (options.readOnly()) return transaction;
    transaction.put(bytes("own"), bytes("write"));
    transaction.delete(bytes("z"));
    if (!options.managed()) transactions.add(transaction);
    return transaction;
  }

  Cursor cursor(Reader reader, Direction direction, int moves) {
    Cursor cursor = reader.scan(FAMILY, KeyRange.ALL, direction);
    closers.add(cursor::close);
    for (int i = 0; i < moves; i++) cursor.next();
    return cursor;
  }

  Feed feed() {
    if (feed == null) {
      feed = store().feed("search", FAMILY, KeyRange.ALL);
      closers.add(feed::close);
    }
    return feed;
  }

  /** Closes a resource after the call. */
  <T extends AutoCloseable> T opened(T resource) {
    closers.add(() -> Outcomes.close(resource));
    return resource;
  }

  /** Returns the timestamp of a snapshot, the same throughout a call. */
  long present() {
    if (present == 0) present = snapshot().timestamp();
    return present;
  }

  long inMillis(long millis) {
    return Timestamp.of(store().now() + millis, 0);
  }

  Path newFolder() {
    return form.directory.resolve("folder-" + FOLDERS.incrementAndGet());
  }

  /** Ends a call, and restores the data. Returns what the call has left in the store, if it can write. */
  String finish(boolean writes) {
    var effects = new StringBuilder();
    for (Transaction transaction : writes ? transactions : List.<Transaction>of()) {
      effects.append(", commit ").append(Outcomes.of(transaction::commit));
    }
    closers.reversed().forEach(Runnable::run);
    boolean changed = false;
    if (used && (writes || feed != null)) {
      String contents = contents();
      changed = !contents.equals(initial);
      if (changed) effects.append(", leaves ").append(contents);
    }
    if (changed) reset();
    closers.clear();
    transactions.clear();
    feed = null;
    present = 0;
    used = false;
    return effects.toString();
  }
}
