package nokv.protocol.resp.server;

import java.util.List;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingKvStore;
import nokv.spi.ForwardingReader;
import nokv.spi.ForwardingTransaction;
import nokv.spi.txn.RegionLookup;

/** Shows a test the reads, writes and commits of a store and its transactions. */
public class InterceptedStore extends ForwardingKvStore {
  private static final byte[] NO_KEY = {};

  /** Runs before a call; it may wait or throw. */
  @FunctionalInterface
  public interface Interceptor {
    /**
     * Observes one call.
     *
     * @param target the store, a transaction or a snapshot
     * @param family null = the call has none
     * @param key empty = the call has none
     */
    void before(Reader target, String method, ColumnFamily family, byte[] key) throws InterruptedException;
  }

  private final Interceptor interceptor;

  public InterceptedStore(KvStore store, Interceptor interceptor) {
    super(store);
    this.interceptor = interceptor;
  }

  /** Returns a store in which the first byte of a key is its region. */
  static KvStore withRegions(KvStore store, Interceptor interceptor) {
    final class WithRegions extends InterceptedStore implements RegionLookup {
      WithRegions() {
        super(store, interceptor);
      }

      @Override
      public long regionOf(byte[] key) {
        return key[0];
      }
    }
    return new WithRegions();
  }

  private void intercept(Reader target, String method, ColumnFamily family, byte[] key) {
    try {
      interceptor.before(target, method, family, key);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  @Override
  protected Reader reader(ColumnFamily family) {
    return new Reads<>(inner);
  }

  @Override
  public long write(WriteBatch batch) {
    intercept(inner, "write", null, NO_KEY);
    return inner.write(batch);
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    intercept(inner, "writeAsync", null, NO_KEY);
    return inner.writeAsync(batch);
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    intercept(inner, "begin", null, NO_KEY);
    return new InterceptedTransaction(inner.begin(options));
  }

  /** Intercepts the reads of one target. */
  protected class Reads<R extends Reader> extends ForwardingReader<R> {
    protected Reads(R target) {
      super(target);
    }

    private void before(String method, ColumnFamily family, byte[] key) {
      intercept(inner, method, family, key);
    }

    @Override
    public byte[] get(ColumnFamily family, byte[] key) {
      before("get", family, key);
      return inner.get(family, key);
    }

    @Override
    public Entry getEntry(ColumnFamily family, byte[] key) {
      before("getEntry", family, key);
      return inner.getEntry(family, key);
    }

    @Override
    public CompletionStage<byte[]> getAsync(ColumnFamily family, byte[] key) {
      before("getAsync", family, key);
      return inner.getAsync(family, key);
    }

    @Override
    public CompletionStage<Entry> getEntryAsync(ColumnFamily family, byte[] key) {
      before("getEntryAsync", family, key);
      return inner.getEntryAsync(family, key);
    }

    @Override
    public List<byte[]> multiGet(ColumnFamily family, List<byte[]> keys) {
      before("multiGet", family, NO_KEY);
      return inner.multiGet(family, keys);
    }

    @Override
    public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
      before("scan", family, NO_KEY);
      return inner.scan(family, range, direction);
    }
  }

  private final class InterceptedTransaction extends ForwardingTransaction {
    InterceptedTransaction(Transaction transaction) {
      super(transaction);
    }

    @Override
    protected Reader reader(ColumnFamily family) {
      return new Reads<>(inner);
    }

    @Override
    public void put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
      intercept(inner, "put", family, key);
      inner.put(family, key, value, expiryMillis);
    }

    @Override
    public long commit() {
      intercept(inner, "commit", null, NO_KEY);
      return inner.commit();
    }

    @Override
    public CompletionStage<Long> commitAsync() {
      intercept(inner, "commitAsync", null, NO_KEY);
      return inner.commitAsync();
    }
  }
}
