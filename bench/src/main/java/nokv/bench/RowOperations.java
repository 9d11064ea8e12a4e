package nokv.bench;

import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLong;
import org.HdrHistogram.Histogram;

/** Operations of each row. Verifies every value that it reads; a missing key, a wrong value or a wrong count throws. */
final class RowOperations {
  final Row row;
  private final Engine engine;
  private final int keys;
  /**
   * Newest version of each key, to detect stale reads. Each key has at most one writer. Empty if all keys keep their
   * first version.
   */
  private final AtomicIntegerArray versions;
  private final Zipfian zipfian;
  private final AtomicLong inserted;
  /** Latencies of the concurrent writer in nanoseconds. */
  final Histogram writeLatency = new Histogram(3);
  /** Number of measurements so far. */
  int rounds;

  RowOperations(Row row, Engine engine, int keys) {
    this(row, engine, keys, keys);
  }

  /**
   * Creates a workload for a store that an earlier one has changed.
   *
   * @param inserted number of keys in the store, including inserted ones
   */
  RowOperations(Row row, Engine engine, int keys, long inserted) {
    this.row = row;
    this.engine = engine;
    this.keys = keys;
    versions = new AtomicIntegerArray(row.overwrites() ? keys : 0);
    zipfian = new Zipfian(row.label.startsWith("ycsb") ? keys : 2);
    this.inserted = new AtomicLong(inserted);
  }

  /** Runs the {@code i}-th operation of a thread. Returns the number of user bytes written. */
  long run(int thread, long i, SplittableRandom random) {
    return switch (row) {
      case FILLSEQ -> put(i, 0);
      case FILLRANDOM, FILLRANDOM_LARGE, FILL4K, FILL64K -> put(BenchData.permute(i, keys, 1), 0);
      case FILLBATCH -> batch(i);
      case SYNC_1, SYNC_8 -> put(i * row.threads + thread, 0);
      case OVERWRITE, OVERWRITE3 -> update(BenchData.permute(i % keys, keys, 2 + i / keys));
      case READRANDOM_1, READRANDOM_2, READRANDOM_LARGE, READWHILEWRITING,
          YCSB_C ->
        get(row == Row.YCSB_C ? zipfian.scrambled(random) : random.nextInt(keys));
      case READMISSING -> missing(random.nextInt(keys));
      case SEEK10, SEEK10_LARGE, SEEK10_WRITTEN -> scan(random.nextInt(keys), 10, keys);
      case SEEK100, SEEK100_WRITTEN -> scan(random.nextInt(keys), 100, keys);
      case DELETERANDOM -> delete(BenchData.permute(i, keys, 3));
      case YCSB_A -> random.nextInt(100) < 50 ? get(zipfian.scrambled(random)) : update(zipfian.scrambled(random));
      case YCSB_B -> random.nextInt(100) < 95 ? get(zipfian.scrambled(random)) : update(zipfian.scrambled(random));
      case YCSB_D -> random.nextInt(100) < 95
          ? get(Math.max(0, inserted.get() - 1 - zipfian.rank(random)))
          : put(inserted.getAndIncrement(), 0);
      case YCSB_E -> random.nextInt(100) < 95
          ? scan(zipfian.scrambled(random), 1 + random.nextInt(100), inserted.get())
          : put(inserted.getAndIncrement(), 0);
      case YCSB_F -> random.nextInt(100) < 50
          ? get(zipfian.scrambled(random))
          : readModifyWrite(zipfian.scrambled(random));
      case REOPEN -> throw new IllegalStateException("the row reopen has no operations");
    };
  }

  long inserted() {
    return inserted.get();
  }

  /** Returns the number of keys after {@code operations} operations of the row. */
  long liveKeys(long operations) {
    if (row == Row.DELETERANDOM) return keys - operations;
    return row.initialData == Row.InitialData.EMPTY ? operations : inserted.get();
  }

  /** Runs one operation of the concurrent writer in {@code readwhilewriting}. */
  long write(SplittableRandom random) {
    long before = System.nanoTime();
    long bytes = update(random.nextInt(keys));
    writeLatency.recordValue(System.nanoTime() - before);
    return bytes;
  }

  private long put(long number, int version) {
    engine.put(BenchData.key(number), BenchData.createValue(number, version, row.valueBytes));
    return 16L + row.valueBytes;
  }

  private long batch(long first) {
    int count = (int) Math.min(row.batch(), keys - first);
    var batchKeys = new byte[count][];
    var batchValues = new byte[count][];
    for (int j = 0; j < count; j++) {
      long number = BenchData.permute(first + j, keys, 1);
      batchKeys[j] = BenchData.key(number);
      batchValues[j] = BenchData.createValue(number, 0, row.valueBytes);
    }
    engine.putBatch(batchKeys, batchValues);
    return (long) count * (16 + row.valueBytes);
  }

  private int version(long number) {
    return versions.length() == 0 ? 0 : versions.get((int) number);
  }

  private long update(long number) {
    int version = versions.get((int) number) + 1;
    engine.put(BenchData.key(number), BenchData.createValue(number, version, row.valueBytes));
    versions.set((int) number, version);
    return 16L + row.valueBytes;
  }

  private long get(long number) {
    int least = version(number);
    long version = BenchData.check(number, engine.get(BenchData.key(number)), row.valueBytes);
    if (version < least || (version > least && row != Row.READWHILEWRITING)) {
      throw new IllegalStateException("key " + number + " read at version " + version + ", written at " + least);
    }
    return 0;
  }

  private long readModifyWrite(long number) {
    get(number);
    return update(number);
  }

  private long missing(long number) {
    byte[] key = BenchData.key(number);
    key[15] = 'x';
    if (engine.get(key) != null) throw new IllegalStateException("a key that was never written was found");
    return 0;
  }

  private long delete(long number) {
    engine.delete(BenchData.key(number));
    return 16;
  }

  private long scan(long start, int count, long end) {
    long[] expected = {start};
    int seen = engine.scan(BenchData.key(start), count, (key, value) -> {
      if (BenchData.number(key) != expected[0])
        throw new IllegalStateException("scan from " + start + " gave key " + BenchData.number(key) + ", expected "
            + expected[0]);
      BenchData.check(expected[0]++, value, row.valueBytes);
    });
    if (seen != Math.min(count, end - start))
      throw new IllegalStateException("scan from " + start + " gave " + seen + " entries");
    return 0;
  }

  /** Verifies a sample of the keys after the row. */
  void verify() {
    var random = new SplittableRandom(7);
    for (int i = 0; i < 2000; i++) {
      int number = random.nextInt(row.sync() ? 500 : keys);
      byte[] value = engine.get(BenchData.key(number));
      if (row == Row.DELETERANDOM) {
        if (value != null) throw new IllegalStateException("deleted key " + number + " is still there");
      } else {
        long version = BenchData.check(number, value, row.valueBytes);
        if (version != version(number))
          throw new IllegalStateException(
              "key " + number + " is at version " + version + ", expected " + version(number));
      }
    }
  }
}
