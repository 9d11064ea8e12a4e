package nokv.bench;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import nokv.api.Codec;
import nokv.api.ConflictException;
import nokv.api.KeyRange;
import nokv.api.Tuple;
import org.jspecify.annotations.Nullable;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.CompressionType;
import org.rocksdb.LRUCache;
import org.rocksdb.OptimisticTransactionDB;
import org.rocksdb.OptimisticTransactionOptions;
import org.rocksdb.Options;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.Slice;
import org.rocksdb.Status;
import org.rocksdb.Transaction;
import org.rocksdb.UInt64AddOperator;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteOptions;

/**
 * The tables in RocksDB's optimistic transactions, which read a snapshot and sync each commit. A byte in front of a key
 * tells the table, and the codecs are NoKV's, except for numbers.
 */
final class RocksOltpStore implements OltpStore, AutoCloseable {
  static {
    RocksDB.loadLibrary();
  }

  /** The form of numbers that {@link UInt64AddOperator} needs. */
  private static final Codec<Long> LITTLE_ENDIAN = Codec.of("uint64",
      number -> ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN).putLong(number).array(),
      bytes -> ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN).getLong());

  private final UInt64AddOperator sum = new UInt64AddOperator();
  private final LRUCache cache = new LRUCache(Engines.CACHE_BYTES);
  private final BloomFilter bloom = new BloomFilter(10, false);
  private final Options options = new Options().setCreateIfMissing(true).setWriteBufferSize(Engines.WRITE_BUFFER_BYTES)
      .setMaxWriteBufferNumber(3).setCompressionType(CompressionType.NO_COMPRESSION).setMergeOperator(sum)
      .setTableFormatConfig(new BlockBasedTableConfig().setBlockCache(cache).setFilterPolicy(bloom));
  private final WriteOptions synced = new WriteOptions().setSync(true);
  private final OptimisticTransactionOptions withSnapshot = new OptimisticTransactionOptions().setSetSnapshot(true);
  private final OptimisticTransactionDB db;
  private final Map<String, Byte> prefixes = new ConcurrentHashMap<>();
  private final AtomicInteger tables = new AtomicInteger();

  RocksOltpStore(Path directory) throws RocksDBException {
    db = OptimisticTransactionDB.open(options, directory.toString());
  }

  private byte prefix(Relation<?> relation) {
    return prefixes.computeIfAbsent(relation.name(), _ -> (byte) tables.incrementAndGet());
  }

  @SuppressWarnings("unchecked") // V is Long
  private static <V> Codec<V> codec(Relation<V> relation) {
    return relation.values().equals(Codec.LONG) ? (Codec<V>) LITTLE_ENDIAN : relation.values();
  }

  private static byte[] stored(int prefix, byte[] key) {
    return ByteBuffer.allocate(1 + key.length).put((byte) prefix).put(key).array();
  }

  private static RuntimeException failure(RocksDBException e) {
    Status.Code code = e.getStatus() == null ? null : e.getStatus().getCode();
    return code == Status.Code.Busy || code == Status.Code.TryAgain
        ? new ConflictException("a conflict in RocksDB", e)
        : new IllegalStateException(e);
  }

  @Override
  public <V> void load(Relation<V> relation, List<Map.Entry<Tuple, V>> rows) {
    try (var batch = new WriteBatch()) {
      for (var row : rows) {
        batch.put(stored(prefix(relation), Codec.TUPLE.encode(row.getKey())), codec(relation).encode(row.getValue()));
      }
      db.write(synced, batch);
    } catch (RocksDBException e) {
      throw failure(e);
    }
  }

  @Override
  public void transact(Consumer<Session> work) {
    withRandomPauses(() -> {
      try (Transaction transaction = db.beginTransaction(synced, withSnapshot); var reads = new ReadOptions()) {
        reads.setSnapshot(transaction.getSnapshot());
        work.accept(new Session() {
          @Override
          public <V> Rows<V> rows(Relation<V> relation) {
            return new PrefixRows<>(transaction, reads, prefix(relation), codec(relation));
          }
        });
        // The commit of an empty transaction would sync the log.
        if (transaction.getNumPuts() + transaction.getNumDeletes() > 0) transaction.commit();
      } catch (RocksDBException e) {
        throw failure(e);
      }
    });
  }

  /** RocksDB has no retry loop. A common one: 100 attempts, from the fourth after a pause of up to 2, 4, … 64 ms. */
  private static void withRandomPauses(Runnable attempt) {
    for (int number = 1;; number++) {
      try {
        attempt.run();
        return;
      } catch (ConflictException e) {
        if (number == 100) throw e;
      }
      if (number <= 3) continue;
      LockSupport.parkNanos(ThreadLocalRandom.current().nextInt((1 << Math.min(number - 3, 6)) + 1) * 1_000_000L);
    }
  }

  private record PrefixRows<V>(Transaction transaction, ReadOptions reads, byte prefix, Codec<V> values)
      implements
        Rows<V> {
    private byte[] key(Tuple key) {
      return stored(prefix, Codec.TUPLE.encode(key));
    }

    @Override
    public V get(Tuple key) {
      try {
        return values.decode(Objects.requireNonNull(transaction.get(reads, key(key))));
      } catch (RocksDBException e) {
        throw failure(e);
      }
    }

    @Override
    public List<@Nullable V> multiGet(List<Tuple> keys) {
      try {
        var found = new ArrayList<@Nullable V>();
        for (byte[] value : transaction.multiGetAsList(reads, keys.stream().map(this::key).toList())) {
          found.add(value == null ? null : values.decode(value));
        }
        return found;
      } catch (RocksDBException e) {
        throw failure(e);
      }
    }

    @Override
    public void put(Tuple key, V value) {
      try {
        transaction.put(key(key), values.encode(value));
      } catch (RocksDBException e) {
        throw failure(e);
      }
    }

    @Override
    public void add(Tuple key, long amount) {
      try {
        transaction.mergeUntracked(key(key), LITTLE_ENDIAN.encode(amount));
      } catch (RocksDBException e) {
        throw failure(e);
      }
    }

    @Override
    public void delete(Tuple key) {
      try {
        transaction.delete(key(key));
      } catch (RocksDBException e) {
        throw failure(e);
      }
    }

    @Override
    public List<Map.Entry<Tuple, V>> list(KeyRange range) {
      return scan(range, true, Integer.MAX_VALUE);
    }

    @Override
    public @Nullable Tuple firstKey(Tuple from, Tuple to) {
      var first = scan(new KeyRange(Codec.TUPLE.encode(from), Codec.TUPLE.encode(to)), true, 1);
      return first.isEmpty() ? null : first.getFirst().getKey();
    }

    @Override
    public V last(KeyRange range) {
      return scan(range, false, 1).getFirst().getValue();
    }

    private List<Map.Entry<Tuple, V>> scan(KeyRange range, boolean forward, int limit) {
      byte[] start = stored(prefix, range.start());
      byte[] end = range.end() instanceof byte[] given ? stored(prefix, given) : stored(prefix + 1, new byte[0]);
      var rows = new ArrayList<Map.Entry<Tuple, V>>();
      try (var bound = new Slice(end);
          var bounded = new ReadOptions(reads);
          RocksIterator cursor = transaction.getIterator(bounded.setIterateUpperBound(bound))) {
        if (forward) cursor.seek(start);
        else cursor.seekToLast();
        while (cursor.isValid()) {
          byte[] key = cursor.key();
          if (Arrays.compareUnsigned(key, start) < 0) break;
          rows.add(
              Map.entry(Codec.TUPLE.decode(Arrays.copyOfRange(key, 1, key.length)), values.decode(cursor.value())));
          if (rows.size() == limit) break;
          if (forward) cursor.next();
          else cursor.prev();
        }
      }
      return rows;
    }
  }

  @Override
  public void close() {
    try (sum; cache; bloom; options; synced; withSnapshot; db) {
      // Closes them from right to left.
    }
  }
}
