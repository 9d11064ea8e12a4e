package nokv.launcher.released;

import static nokv.launcher.released.Checks.await;
import static nokv.launcher.released.Checks.bytes;
import static nokv.launcher.released.Checks.check;
import static nokv.launcher.released.Checks.expect;
import static nokv.launcher.released.Checks.expectFailure;
import static nokv.launcher.released.Checks.text;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.ConflictException;
import nokv.api.CorruptException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.DiskFullException;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.LockedException;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.ReadOnlyException;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.api.TooNewException;
import nokv.api.TooOldException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.TransactionTooLargeException;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;

/** A program for release 382fee0 that uses all of its API. Do not adapt it: if it fails, so do those of users. */
final class Program382fee0 {
  private static final ColumnFamily OWN = ColumnFamily.of(ColumnFamily.FIRST_APPLICATION_ID, "own");
  private static final byte[] A = bytes("a");
  private static final byte[] B = bytes("b");
  private static final byte[] C = bytes("c");
  private static final long YEAR_2100 = 4_102_444_800_000L;
  private static final Duration DAY = Duration.ofDays(1);

  private Program382fee0() {}

  /** Takes an empty directory. */
  public static void main(String[] arguments) throws IOException {
    Path directory = Path.of(arguments[0]);
    var metrics = new MetricRegistry();
    try (KvStore store = NoKV.options().vfs("mem").valueStore("inline").set("txn.keep_versions", "1h").metrics(metrics)
        .open()) {
      check(!metrics.getNames().isEmpty());
      writes(store);
      batches(store);
      reads(store);
      cursors(store);
      transactions(store);
      isolation(store);
      expiryTimesInThePast(store);
    }
    directories(directory);
    values();
    exceptions();
  }

  private static void writes(KvStore store) {
    long first = store.put(A, bytes("1"));
    long second = store.put(ColumnFamily.DEFAULT, A, bytes("2"), YEAR_2100);
    Entry entry = store.getEntry(ColumnFamily.DEFAULT, A);
    expect("a2", text(entry.key()) + text(entry.value()));
    check(second > first && entry.version() == second && entry.expiryMillis() == YEAR_2100);
    expect(new Entry(entry.key(), entry.value(), second, YEAR_2100), entry);
    check(store.delete(A) > second);
    expect(null, store.get(A));
    expect("1", store.getAt(ColumnFamily.DEFAULT, A, first).value());
    expect("2", await(store.getAtAsync(ColumnFamily.DEFAULT, A, second)).value());

    long version = store.put(OWN, A, A, DAY);
    long lifetime = store.getEntry(OWN, A).expiryMillis() - Timestamp.physicalMillis(version);
    check(lifetime > DAY.toMillis() / 2 && lifetime < DAY.toMillis() * 2);
    store.delete(OWN, A);
    store.put(OWN, new byte[KvStore.MAX_KEY_BYTES], new byte[0]);
    expectFailure(InvalidArgumentException.class, () -> store.put(new byte[KvStore.MAX_KEY_BYTES + 1], A));
  }

  private static void batches(KvStore store) {
    var batch = new WriteBatch().deleteRange(OWN, KeyRange.ALL).put(OWN, A, bytes("1"), YEAR_2100).delete(OWN, B)
        .put(A, A).put(B, B).delete(B);
    check(batch.size() == 6 && batch.byteSize() > 0);
    var described = new ArrayList<String>();
    for (WriteBatch.Write write : batch.writes().subList(0, 3)) {
      expect(OWN, write.family());
      described.add(switch (write) {
        case WriteBatch.Put put -> put.family().name() + text(put.key()) + text(put.value()) + put.expiryMillis();
        case WriteBatch.Delete delete -> delete.family().name() + text(delete.key());
        case WriteBatch.DeleteRange delete -> delete.family().name() + delete.range().equals(KeyRange.ALL);
      });
    }
    expect(List.of("owntrue", "owna1" + YEAR_2100, "ownb"), described);
    long version = store.write(batch);
    expect("a", store.get(A));
    expect(null, store.get(B));
    batch.clear();
    check(batch.isEmpty() && store.write(batch) >= version);
    check(await(store.writeAsync(batch.put(OWN, B, bytes("2")).put(OWN, C, bytes("3")))) > version);
  }

  private static void reads(KvStore store) {
    try (Snapshot snapshot = store.snapshot();
        Snapshot other = await(store.snapshotAsync());
        Transaction transaction = await(store.beginAsync(TransactionOptions.READ_ONLY))) {
      for (Reader reader : List.of(store, snapshot, other.fromReplicas(), transaction)) {
        List<byte[]> keys = List.of(C, bytes("none"), A);
        reader.prefetch(OWN, keys);
        expect("1", reader.get(OWN, A));
        expect("2", await(reader.getAsync(OWN, B)));
        expect(YEAR_2100, await(reader.getEntryAsync(OWN, A)).expiryMillis());
        expect("[3, null, 1]", reader.multiGet(OWN, keys).stream().map(Checks::text).toList().toString());
        expect("[3, null, 1]", await(reader.multiGetAsync(OWN, keys)).stream().map(Checks::text).toList().toString());
        expect(List.of("c", "b"), await(reader.scanAsync(OWN, KeyRange.ALL, Direction.REVERSE, 2)).stream()
            .map(entry -> text(entry.key())).toList());
      }
      check(store.put(A, B) > snapshot.timestamp());
      expect("a", snapshot.get(A));
      expectFailure(InvalidArgumentException.class, () -> transaction.put(A, A));
    }
  }

  private static void cursors(KvStore store) {
    try (Cursor cursor = store.scan(OWN, KeyRange.from(A), Direction.FORWARD)) {
      check(cursor.next() && cursor.version() > 0 && cursor.expiryMillis() == YEAR_2100);
      expect("a1", text(cursor.key()) + text(cursor.value()));
      cursor.seek(C);
      check(cursor.next());
      expect("3", cursor.valueView().toArray(ValueLayout.JAVA_BYTE));
      expect("c", cursor.entry().key());
      check(!cursor.next());
    }
  }

  private static void transactions(KvStore store) {
    try (Transaction transaction = store.begin()) {
      transaction.put(C, C);
      transaction.delete(A);
      transaction.put(OWN, A, A);
      transaction.put(OWN, B, B, DAY);
      transaction.delete(OWN, C);
      expect("c", transaction.get(C));
      expect(null, store.get(C));
      check(transaction.commit() > transaction.startTimestamp());
    }
    check(store.get(A) == null && store.get(OWN, C) == null && store.getEntry(OWN, B).expiryMillis() > 0);
    try (Transaction transaction = store.begin(TransactionOptions.READ_WRITE)) {
      transaction.delete(C);
      transaction.rollback();
    }
    expect("c", store.get(C));

    long start = store.put(A, A);
    TransactionOptions managed = TransactionOptions.managed(start);
    check(managed.managed() && !managed.readOnly() && !managed.serializable() && managed.startVersion() == start);
    try (Transaction transaction = store.begin(managed)) {
      transaction.put(A, B);
      expect(start + 1, await(transaction.commitAt(start + 1)));
    }
    expect(start + 1, store.getEntry(ColumnFamily.DEFAULT, A).version());
  }

  private static void isolation(KvStore store) {
    try (Transaction winner = store.begin();
        Transaction writer = store.begin();
        Transaction reader = store.begin(TransactionOptions.SERIALIZABLE)) {
      winner.put(A, C);
      writer.put(A, A);
      reader.put(B, reader.get(A));
      await(winner.commitAsync());
      check(expectFailure(ConflictException.class, writer::commit).retryable());
      expectFailure(ConflictException.class, reader::commit);
    }
    expect("c", store.get(A));
  }

  private static void expiryTimesInThePast(KvStore store) {
    for (byte[] key : List.of(A, B, C)) store.put(OWN, key, key);
    store.put(OWN, A, A, 1);
    store.write(new WriteBatch().put(OWN, B, B, 1000));
    try (Transaction transaction = store.begin()) {
      transaction.put(OWN, C, C, YEAR_2100 / 1000);
      transaction.commit();
    }
    for (byte[] key : List.of(A, B, C)) expect(null, store.get(OWN, key));
  }

  private static void directories(Path directory) throws IOException {
    Path data = directory.resolve("data");
    List<Path> backups = List.of(directory.resolve("full"), directory.resolve("incremental"));
    KvStore closed;
    try (KvStore store = NoKV.open(NoKV.options().directory(data).set("txn.keep_versions", "1h"))) {
      closed = store;
      expectFailure(LockedException.class, () -> NoKV.open(data));
      store.put(A, A);
      store.checkpoint(directory.resolve("checkpoint"));
      long next = store.backup(backups.get(0), 0, written -> {});
      store.put(A, B);
      store.backup(backups.get(1), next, written -> {});
    }
    expectFailure(ClosedException.class, () -> closed.get(A));
    expectFailure(ConfigException.class, () -> NoKV.options().directory(data).set("engine.sync", "often").open());
    try (KvStore store = NoKV.options().directory(directory.resolve("checkpoint")).readOnly().open()) {
      expect("a", store.get(A));
      expectFailure(ReadOnlyException.class, () -> store.put(A, A));
    }
    NoKV.restore(directory.resolve("restored"), backups);
    Path file = Files.writeString(directory.resolve("nokv.conf"), "workdir = \"" + directory + "/restored\"");
    try (KvStore store = NoKV.fromConfig(file)) {
      expect("b", store.get(A));
    }
  }

  private static void values() {
    expect(List.of(0, 1, 2, 3, 4, 5), Stream.of(ColumnFamily.DEFAULT, ColumnFamily.REDIS, ColumnFamily.LOCK,
        ColumnFamily.LOCAL, ColumnFamily.REGISTER, ColumnFamily.REDIS_SYSTEM).map(ColumnFamily::id).toList());
    expect(OWN, new ColumnFamily(16, "own"));
    expect(List.of(Direction.valueOf("FORWARD"), Direction.REVERSE), List.of(Direction.values()));
    KeyRange range = KeyRange.prefix(A);
    expect(new KeyRange(A, KeyRange.prefixEnd(A)), range);
    expect("ab", text(range.start()) + text(range.end()));
    check(range.contains(bytes("az")) && !range.contains(B) && new KeyRange(A, A).isEmpty());
    long timestamp = Timestamp.of(1000, 7);
    check(timestamp == (1000L << Timestamp.LOGICAL_BITS) + 7 && Timestamp.logical(timestamp) == 7);
    expect(Timestamp.of(1001, 0) - 1, Timestamp.endOf(1000));
    check(Timestamp.expired(1000, timestamp) && !Timestamp.expired(1001, timestamp));
    expect(TransactionOptions.SERIALIZABLE, new TransactionOptions(false, true, 0));
    expect(List.of(new WriteBatch.Put(OWN, A, B, 0), new WriteBatch.Delete(OWN, A),
        new WriteBatch.DeleteRange(OWN, range)),
        new WriteBatch().put(OWN, A, B).delete(OWN, A).deleteRange(OWN, range).writes());
  }

  /** Programs throw them from their own implementations, such as a test double. */
  private static void exceptions() {
    exception(BusyException::new, BusyException::new, e -> e.retryable());
    exception(ClosedException::new, ClosedException::new, e -> !e.retryable());
    exception(ConfigException::new, ConfigException::new, e -> !e.retryable());
    exception(ConflictException::new, ConflictException::new, e -> e.retryable());
    exception(CorruptException::new, CorruptException::new, e -> !e.retryable());
    exception(DiskFullException::new, DiskFullException::new, e -> e.retryable());
    exception(InvalidArgumentException::new, InvalidArgumentException::new, e -> !e.retryable());
    exception(LockedException::new, LockedException::new, e -> !e.retryable());
    exception(NoKVException::new, NoKVException::new, e -> !e.retryable());
    exception(OutcomeUnknownException::new, OutcomeUnknownException::new, e -> !e.retryable());
    exception(ReadOnlyException::new, ReadOnlyException::new, e -> !e.retryable());
    exception(SnapshotTooOldException::new, SnapshotTooOldException::new, e -> !e.retryable());
    exception(TooNewException::new, TooNewException::new, e -> !e.retryable());
    exception(TooOldException::new, TooOldException::new, e -> !e.retryable());
    exception(TransactionTooLargeException::new, TransactionTooLargeException::new, e -> !e.retryable());
    exception(UnavailableException::new, UnavailableException::new, e -> e.retryable());
  }

  private static <E extends NoKVException> void exception(Function<String, E> plain,
      BiFunction<String, Throwable, E> caused, Predicate<E> hasRightRetryable) {
    E cause = plain.apply("cause");
    E exception = caused.apply("message", cause);
    check(exception.getCause().equals(cause) && hasRightRetryable.test(exception));
    expect("message", exception.getMessage());
  }
}
