package nokv.txn.local;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.lang.foreign.ValueLayout;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.conformance.InMemoryEngine;
import nokv.engine.lsm.BoundarySizes;
import nokv.spi.StorageEngine;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.Stages;
import nokv.testkit.LongRun;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;

/**
 * Goal: the store behaves like a sorted map under any sequence of operations, including conflicts. Method: random
 * operations on both, from a seed. Time advances only in explicit steps; the wall clock is set forward and back, old
 * versions are dropped, and the store is reopened.
 */
@Execution(ExecutionMode.CONCURRENT)
class StoreModelTest {
  private static final ColumnFamily OTHER = ColumnFamily.of(20, "other");

  /** An engine that keeps its data over {@link #reopen}. */
  interface Bed {
    StorageEngine engine();

    void reopen();

    default Sizes sizes() {
      return new Sizes(12, 1, 20, 200, false);
    }
  }

  /**
   * What a run writes.
   *
   * @param symbols number of different bytes in keys, which have up to two of them
   * @param keyRun how often a byte is repeated in a key, at most
   * @param valueBytes length of most values, at most
   * @param largeBytes length of one value in eight hundred, at most
   * @param boundaries true if some keys and values have {@link BoundarySizes}
   */
  record Sizes(int symbols, int keyRun, int valueBytes, int largeBytes, boolean boundaries) {}

  static final class MapBed implements Bed {
    private InMemoryEngine engine = new InMemoryEngine();

    @Override
    public InMemoryEngine engine() {
      return engine;
    }

    @Override
    public void reopen() {
      engine = engine.reopened();
    }
  }

  @ParameterizedTest
  @Seeds({1, 2, 3, 4, 5, 6, 7, 8})
  void storeMatchesTheModel(long seed) {
    new Run(seed, new ManualEnvironment(), new MapBed()).steps(5_000);
  }

  @Tag("slow")
  @Test
  void storeMatchesTheModelFromARandomSeed() {
    long seed = LongRun.seed();
    new Run(seed, new ManualEnvironment(), new MapBed()).steps(10_000);
  }

  /** One random run. */
  static final class Run {
    /** Longer than any run takes in the store's time, so that every version stays readable. */
    private static final Map<String, Object> OPTIONS = Map.of("keep_versions", "10h");
    private static final long MAX_STEP_NANOS = TimeUnit.SECONDS.toNanos(20);

    private final long seed;
    private final SplittableRandom random;
    private final ManualEnvironment world;
    private final Bed bed;
    private final Sizes sizes;
    private final StoreModel model = new StoreModel();
    private final List<OpenSnapshot> snapshots = new ArrayList<>();
    private final List<OpenTransaction> transactions = new ArrayList<>();
    private final List<OpenCursor> cursors = new ArrayList<>();
    private ManualEnvironment.Opened opened;
    private long greatestTimestamp;
    private int step;
    private String doing = "";

    private record OpenSnapshot(Snapshot snapshot, TreeMap<FamilyKey, StoreModel.Value> state) {}

    /** @param expected the entries that the cursor has not returned yet */
    private record OpenCursor(Cursor cursor, Iterator<Entry> expected) {}

    private record Scanned(int family, KeyRange range) {}

    private static final class OpenTransaction {
      final Transaction transaction;
      final TransactionOptions options;
      /** The transaction's view: the state at its start with its own writes, which have version 0. */
      final TreeMap<FamilyKey, StoreModel.Value> state;
      final TreeMap<FamilyKey, StoreModel.Value> start;
      final TreeSet<FamilyKey> written = new TreeSet<>();
      final TreeSet<FamilyKey> read = new TreeSet<>();
      final List<Scanned> scanned = new ArrayList<>();

      OpenTransaction(Transaction transaction, TransactionOptions options, TreeMap<FamilyKey, StoreModel.Value> state) {
        this.transaction = transaction;
        this.options = options;
        this.state = new TreeMap<>(state);
        this.start = state;
      }
    }

    Run(long seed, ManualEnvironment world, Bed bed) {
      this.seed = seed;
      this.random = new SplittableRandom(seed);
      this.world = world;
      this.bed = bed;
      this.sizes = bed.sizes();
      this.opened = world.open(bed.engine(), OPTIONS);
    }

    void steps(int count) {
      try {
        for (step = 0; step < count; step++) {
          long start = System.nanoTime();
          one();
          long taken = System.nanoTime() - start;
          assertTrue(taken < MAX_STEP_NANOS, () -> "took " + taken / 1_000_000 + " ms");
        }
        check("at the end", opened.store(), model.copy(), presentMillis());
        opened.close();
      } catch (Throwable e) {
        throw new AssertionError("seed " + seed + ", step " + step + ", " + doing + ": " + e, e);
      }
    }

    private void one() {
      int what = random.nextInt(1000);
      if (what < 200) write();
      else if (what < 330) readPresent();
      else if (what < 350) readPast();
      else if (what < 380) batch();
      else if (what < 420) openSnapshot();
      else if (what < 480) readSnapshot();
      else if (what < 500) closeSnapshot();
      else if (what < 520) useCursor();
      else if (what < 530) readChanges();
      else if (what < 590) begin();
      else if (what < 820) inTransaction();
      else if (what < 890) endTransaction();
      else if (what < 975) passTime();
      else if (what < 990) stepClock();
      else if (what < 996) compact();
      else reopen();
    }

    private void write() {
      doing = "write";
      FamilyKey key = key();
      if (random.nextInt(8) == 0) {
        replace(key);
      } else if (random.nextInt(4) == 0) {
        model.delete(key, fresh(opened.store().delete(family(key), key.key())));
      } else {
        byte[] value = value();
        long expiry = expiry();
        model.put(key, value, fresh(opened.store().put(family(key), key.key(), value, expiry)), expiry);
      }
    }

    private void replace(FamilyKey key) {
      doing = "compare and set";
      byte[] before = opened.store().get(family(key), key.key());
      byte[] after = random.nextBoolean() ? null : value();
      boolean expected = random.nextInt(4) > 0;
      assertEquals(expected, opened.store().compareAndSet(family(key), key.key(), expected ? before : new byte[250],
          after));
      if (!expected) return;
      long version = fresh(Objects.requireNonNull(bed.engine().find(key.family(), key.key(), Timestamp.MAX)).version());
      if (after == null) model.delete(key, version);
      else model.put(key, after, version, 0);
    }

    private void batch() {
      doing = "batch";
      var batch = new WriteBatch();
      var puts = new ArrayList<Runnable>();
      long[] version = {0};
      for (int i = random.nextInt(6); i >= 0; i--) {
        FamilyKey key = key();
        int kind = random.nextInt(6);
        if (kind == 0) {
          KeyRange range = range();
          batch.deleteRange(family(key), range);
          puts.add(() -> model.deleteRange(key.family(), range, version[0]));
        } else if (kind == 1) {
          batch.delete(family(key), key.key());
          puts.add(() -> model.delete(key, version[0]));
        } else {
          byte[] value = value();
          long expiry = expiry();
          batch.put(family(key), key.key(), value, expiry);
          puts.add(() -> model.put(key, value, version[0], expiry));
        }
      }
      version[0] = random.nextBoolean() ? opened.store().write(batch) : Stages.await(opened.store().writeAsync(batch));
      boolean nothing = batch.writes().stream().allMatch(write -> write instanceof WriteBatch.DeleteRange delete
          && delete.range().isEmpty());
      if (!nothing) fresh(version[0]);
      puts.forEach(Runnable::run);
    }

    /** Every version and timestamp is above all earlier ones. */
    private long fresh(long version) {
      assertTrue(version > greatestTimestamp && version > model.newestVersion, () -> "version " + version + " is not "
          + "above " + greatestTimestamp + " and " + model.newestVersion);
      greatestTimestamp = version;
      return version;
    }

    private void readPresent() {
      doing = "read the present";
      check("present", opened.store(), model.copy(), presentMillis());
    }

    private long presentMillis() {
      return Math.max(Timestamp.physicalMillis(model.newestVersion), opened.store().now());
    }

    /** Reads a key at any of its versions, or just before. */
    private void readPast() {
      doing = "read the past";
      FamilyKey key = key();
      List<StoreModel.Value> versions = model.history(key);
      if (versions.isEmpty()) return;
      int at = random.nextInt(versions.size());
      boolean before = random.nextInt(4) == 0;
      long version = versions.get(at).version() - (before ? 1 : 0);
      StoreModel.Value value = !before ? versions.get(at) : at == 0 ? null : versions.get(at - 1);
      boolean live = value != null && value.bytes() != null && value.liveAt(Timestamp.physicalMillis(version));
      compare("getAt " + version, live
          ? new Entry(key.key(), value.bytes(), value.version(), value.expiryMillis())
          : null, opened.store().getAt(family(key), key.key(), version));
    }

    /** A cursor returns the state at its creation, and no later write. */
    private void useCursor() {
      doing = "use a cursor";
      if (cursors.size() < 5 && random.nextInt(3) == 0) {
        int family = key().family();
        KeyRange range = range();
        Direction direction = random.nextBoolean() ? Direction.FORWARD : Direction.REVERSE;
        var expected = StoreModel.scan(model.copy(), family, range, direction, presentMillis());
        cursors.add(new OpenCursor(opened.store().scan(family(family), range, direction), expected.iterator()));
        return;
      }
      if (cursors.isEmpty()) return;
      OpenCursor open = cursors.get(random.nextInt(cursors.size()));
      for (int i = random.nextInt(6); i >= 0; i--) {
        boolean more = open.cursor.next();
        assertEquals(open.expected.hasNext(), more, "old cursor");
        if (more) {
          compare("old cursor", open.expected.next(), entry(open.cursor));
          continue;
        }
        open.cursor.close();
        cursors.remove(open);
        return;
      }
    }

    private void openSnapshot() {
      doing = "open a snapshot";
      Snapshot snapshot = opened.store().snapshot();
      timestamp(snapshot.timestamp());
      snapshots.add(new OpenSnapshot(snapshot, model.copy()));
    }

    private void timestamp(long timestamp) {
      assertTrue(timestamp >= greatestTimestamp && timestamp >= model.newestVersion, () -> "timestamp " + timestamp
          + " is below " + greatestTimestamp);
      greatestTimestamp = timestamp;
    }

    private void readSnapshot() {
      doing = "read a snapshot";
      if (snapshots.isEmpty()) return;
      OpenSnapshot open = snapshots.get(random.nextInt(snapshots.size()));
      long timestamp = open.snapshot.timestamp();
      check("snapshot", open.snapshot, open.state, Timestamp.physicalMillis(timestamp));
      FamilyKey key = key();
      compare("getAt", expected(open.state, key, Timestamp.physicalMillis(timestamp)),
          opened.store().getAt(family(key), key.key(), timestamp));
    }

    /** The changes between two snapshots lead from one state to the other. */
    private void readChanges() {
      doing = "read changes";
      if (snapshots.size() < 2) return;
      int at = random.nextInt(snapshots.size() - 1);
      OpenSnapshot earlier = snapshots.get(at);
      OpenSnapshot later = snapshots.get(random.nextInt(at + 1, snapshots.size()));
      int family = key().family();
      KeyRange range = range();
      long millis = Timestamp.physicalMillis(later.snapshot.timestamp());
      Map<String, String> reached = live(earlier.state, family, range, millis);
      for (WriteBatch.Write write : later.snapshot.changesSince(earlier.snapshot, family(family), range)) {
        if (write instanceof WriteBatch.Put put) reached.put(text(put.key()), text(put.value()) + put.expiryMillis());
        else reached.remove(text(((WriteBatch.Delete) write).key()));
      }
      assertEquals(live(later.state, family, range, millis), reached, "changes");
    }

    private static Map<String, String> live(TreeMap<FamilyKey, StoreModel.Value> state, int family, KeyRange range,
        long millis) {
      var live = new TreeMap<String, String>();
      for (Entry entry : StoreModel.scan(state, family, range, Direction.FORWARD, millis)) {
        live.put(text(entry.key()), text(entry.value()) + entry.expiryMillis());
      }
      return live;
    }

    private void closeSnapshot() {
      doing = "close a snapshot";
      if (!snapshots.isEmpty()) snapshots.remove(random.nextInt(snapshots.size())).snapshot.close();
    }

    private void begin() {
      doing = "begin";
      if (transactions.size() > 6) return;
      int kind = random.nextInt(8);
      if (kind == 0 && !snapshots.isEmpty()) {
        OpenSnapshot open = snapshots.get(random.nextInt(snapshots.size()));
        var options = TransactionOptions.managed(open.snapshot.timestamp());
        transactions.add(new OpenTransaction(opened.store().begin(options), options, open.state));
        return;
      }
      var options = kind == 1
          ? TransactionOptions.READ_ONLY
          : kind < 4
              ? TransactionOptions.SERIALIZABLE
              : TransactionOptions.READ_WRITE;
      Transaction transaction = random.nextBoolean()
          ? opened.store().begin(options)
          : Stages.await(opened.store().beginAsync(options));
      timestamp(transaction.startTimestamp());
      transactions.add(new OpenTransaction(transaction, options, model.copy()));
    }

    private void inTransaction() {
      doing = "work in a transaction";
      if (transactions.isEmpty()) return;
      OpenTransaction open = transactions.get(random.nextInt(transactions.size()));
      long millis = Timestamp.physicalMillis(open.transaction.startTimestamp());
      FamilyKey key = key();
      int kind = random.nextInt(6);
      if (kind < 3 && !open.options.readOnly()) {
        open.written.add(key);
        if (random.nextInt(4) == 0) {
          open.transaction.delete(family(key), key.key());
          open.state.remove(key);
        } else {
          byte[] value = value();
          long expiry = expiry();
          open.transaction.put(family(key), key.key(), value, expiry);
          open.state.put(key, new StoreModel.Value(value, 0, expiry));
        }
      } else if (kind == 3) {
        open.read.add(key);
        compare("get in transaction", expected(open.state, key, millis),
            open.transaction.getEntry(family(key), key.key()));
      } else {
        scanPart(open, key.family(), millis);
      }
    }

    private void scanPart(OpenTransaction open, int family, long millis) {
      KeyRange range = range();
      Direction direction = random.nextBoolean() ? Direction.FORWARD : Direction.REVERSE;
      List<Entry> expected = StoreModel.scan(open.state, family, range, direction, millis);
      int take = random.nextInt(expected.size() + 2);
      try (Cursor cursor = open.transaction.scan(family(family), range, direction)) {
        for (int i = 0; i < take; i++) {
          boolean more = cursor.next();
          assertEquals(i < expected.size(), more, "scan in transaction, entry " + i);
          if (!more) {
            open.scanned.add(new Scanned(family, range));
            return;
          }
          compare("scan in transaction", expected.get(i), entry(cursor));
        }
        if (take == 0) return;
        byte[] last = expected.get(take - 1).key();
        open.scanned.add(new Scanned(family, direction == Direction.FORWARD
            ? new KeyRange(range.start(), Arrays.copyOf(last, last.length + 1))
            : new KeyRange(last, range.end())));
      }
    }

    private static Entry entry(Cursor cursor) {
      Entry entry = cursor.entry();
      assertArrayEquals(entry.value(), cursor.valueView().toArray(ValueLayout.JAVA_BYTE), "the value and its view");
      return entry;
    }

    private void endTransaction() {
      doing = "end a transaction";
      if (transactions.isEmpty()) return;
      OpenTransaction open = transactions.remove(random.nextInt(transactions.size()));
      if (random.nextInt(4) == 0) {
        open.transaction.rollback();
        return;
      }
      boolean mustConflict = !open.written.isEmpty() && mustConflict(open);
      boolean mayConflict = mustConflict || (!open.written.isEmpty() && mayConflict(open));
      doing = "commit at " + open.transaction.startTimestamp() + ", must conflict: " + mustConflict + ", may: "
          + mayConflict;
      long version;
      try {
        version = commit(open);
      } catch (ConflictException e) {
        assertTrue(mayConflict, "a conflict without cause");
        return;
      }
      if (mustConflict) fail("no conflict");
      if (open.written.isEmpty()) return;
      for (FamilyKey key : open.written) {
        StoreModel.Value value = open.state.get(key);
        if (value == null) model.delete(key, version);
        else model.put(key, value.bytes(), version, value.expiryMillis());
      }
    }

    private long commit(OpenTransaction open) {
      if (open.options.managed()) {
        long version = Math.max(greatestTimestamp, model.newestVersion) + 1 + random.nextInt(100_000);
        return Stages.await(open.transaction.commitAt(version));
      }
      long version = random.nextBoolean() ? open.transaction.commit() : Stages.await(open.transaction.commitAsync());
      return open.written.isEmpty() ? version : fresh(version);
    }

    private boolean mustConflict(OpenTransaction open) {
      long start = open.transaction.startTimestamp();
      for (FamilyKey key : open.written) if (model.changedAfter(key, start)) return true;
      if (!open.options.serializable()) return false;
      for (FamilyKey key : open.read) if (model.changedAfter(key, start)) return true;
      var now = model.copy();
      for (Scanned scanned : open.scanned) {
        if (!StoreModel.within(now, scanned.family, scanned.range)
            .equals(StoreModel.within(open.start, scanned.family, scanned.range))) {
          return true;
        }
      }
      return false;
    }

    /** Even if a scanned range changed and changed back. */
    private boolean mayConflict(OpenTransaction open) {
      if (!open.options.serializable()) return false;
      for (Scanned scanned : open.scanned) {
        if (model.changedAfter(scanned.family, scanned.range, open.transaction.startTimestamp())) return true;
      }
      return false;
    }

    private void passTime() {
      doing = "pass time";
      world.advance(Duration.ofMillis(random.nextInt(10) == 0 ? random.nextInt(20_000) : random.nextInt(300)));
    }

    private void stepClock() {
      doing = "step the clock";
      world.stepWallClock(Duration.ofMillis(random.nextInt(-5_000, 5_000)));
    }

    private void compact() {
      doing = "compact";
      Stages.await(bed.engine().compact(KeyRange.ALL));
    }

    private void reopen() {
      doing = "reopen";
      // Some cursors are closed just before the store, others after it or never.
      if (random.nextBoolean()) cursors.removeIf(open -> {
        open.cursor.close();
        return true;
      });
      opened.close();
      bed.reopen();
      for (OpenCursor open : cursors) {
        assertThrows(ClosedException.class, open.cursor::next);
        if (random.nextBoolean()) open.cursor.close();
      }
      cursors.clear();
      snapshots.clear();
      transactions.clear();
      opened = world.open(bed.engine(), OPTIONS);
      // After a close during an update of its ceiling, and a step of the clock, the oracle waits as after a crash.
      for (int waited = 0; opened.oracle().tryNow() == 0; waited++) {
        assertTrue(waited < 80, "the oracle waits for more than 8 s");
        world.advance(Duration.ofMillis(100));
      }
    }

    // Comparison

    private void check(String what, Reader reader, TreeMap<FamilyKey, StoreModel.Value> state, long millis) {
      FamilyKey key = key();
      Entry expected = expected(state, key, millis);
      compare(what + " entry", expected, reader.getEntry(family(key), key.key()));
      assertEquals(text(expected == null ? null : expected.value()), text(reader.get(family(key), key.key())),
          what + " value");
      List<byte[]> keys = List.of(key.key(), key().key(), key().key());
      // Several reads at the present use a snapshot, whose time never goes back; the clock may.
      if (reader.equals(opened.store())) openSnapshot();
      long at = reader.equals(opened.store()) ? Math.max(millis, Timestamp.physicalMillis(greatestTimestamp)) : millis;
      var values = keys.stream().map(k -> expected(state, new FamilyKey(key.family(), k), at))
          .map(e -> text(e == null ? null : e.value())).toList();
      if (random.nextInt(4) == 0) {
        assertEquals(values, reader.multiGet(family(key), keys).stream().map(Run::text).toList(), what + " values");
      }
      if (random.nextInt(3) == 0) checkScan(what, reader, state, key.family(), millis);
    }

    private void checkScan(String what, Reader reader, TreeMap<FamilyKey, StoreModel.Value> state, int family,
        long millis) {
      KeyRange range = range();
      Direction direction = random.nextBoolean() ? Direction.FORWARD : Direction.REVERSE;
      List<Entry> expected = StoreModel.scan(state, family, range, direction, millis);
      try (Cursor cursor = reader.scan(family(family), range, direction)) {
        if (random.nextBoolean()) {
          if (random.nextBoolean()) cursor.next();
          byte[] from = key().key();
          cursor.seek(from);
          expected = expected.stream().filter(e -> direction == Direction.FORWARD
              ? Arrays.compareUnsigned(e.key(), from) >= 0
              : Arrays.compareUnsigned(e.key(), from) <= 0).toList();
        }
        for (Entry entry : expected) {
          assertTrue(cursor.next(), what + " scan ended early");
          compare(what + " scan", entry, entry(cursor));
        }
        for (int i = 0; i < 2; i++) assertFalse(cursor.next(), what + " scan has too much");
      }
    }

    private static Entry expected(TreeMap<FamilyKey, StoreModel.Value> state, FamilyKey key, long millis) {
      StoreModel.Value value = state.get(key);
      return value == null || !value.liveAt(millis)
          ? null
          : new Entry(key.key(), value.bytes(), value.version(),
              value.expiryMillis());
    }

    private static void compare(String what, Entry expected, Entry actual) {
      assertEquals(text(expected), text(actual), what);
    }

    private static String text(Entry entry) {
      return entry == null
          ? "none"
          : text(entry.key()) + "=" + text(entry.value()) + "@" + entry.version() + " until "
              + entry.expiryMillis();
    }

    private static String text(byte[] bytes) {
      return bytes == null ? "none" : HexFormat.of().formatHex(bytes);
    }

    // Random choices

    private FamilyKey key() {
      byte[] key = {};
      for (int i = random.nextInt(3); i > 0; i--) {
        int symbol = random.nextInt(sizes.symbols);
        int before = key.length;
        // The same number for the same byte, so that keys are met again.
        key = Arrays.copyOf(key, before + 1 + symbol * 31 % sizes.keyRun);
        Arrays.fill(key, before, key.length, (byte) (symbol * 23));
      }
      if (sizes.boundaries && random.nextInt(100) == 0) key = BoundarySizes.extend(key, sizes.hashCode());
      return new FamilyKey(random.nextInt(4) == 0 ? OTHER.id() : 0, key);
    }

    private static ColumnFamily family(FamilyKey key) {
      return family(key.family());
    }

    private static ColumnFamily family(int id) {
      return id == 0 ? ColumnFamily.DEFAULT : OTHER;
    }

    private byte[] value() {
      int kind = random.nextInt(800);
      byte[] value = new byte[sizes.boundaries && kind >= 797
          ? BoundarySizes.value(random)
          : random.nextInt(kind == 0 ? sizes.largeBytes : kind < 100 ? 200 : sizes.valueBytes)];
      random.nextBytes(value);
      return value;
    }

    private long expiry() {
      return random.nextInt(4) == 0 ? Math.max(1, opened.store().now() + random.nextInt(-50, 2_000)) : 0;
    }

    private KeyRange range() {
      byte[] a = key().key();
      byte[] b = key().key();
      if (random.nextInt(4) == 0) return KeyRange.from(a);
      return Arrays.compareUnsigned(a, b) <= 0 ? new KeyRange(a, b) : new KeyRange(b, a);
    }
  }
}
