package nokv.txn.local;

import java.util.function.Consumer;
import java.util.function.Function;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingKvStore;

/** Stands for a client in another process: it shares only the data with a store. Its time moves when a test says so. */
final class OtherClient extends ForwardingKvStore {
  volatile long millis;
  /** Gets the name of each method before it is forwarded. */
  volatile Consumer<String> beforeCall = method -> {};

  OtherClient(KvStore shared) {
    super(shared);
    millis = shared.now();
  }

  private KvStore call(String method) {
    beforeCall.accept(method);
    return inner;
  }

  @Override
  public long now() {
    return millis;
  }

  @Override
  protected Reader reader(ColumnFamily family) {
    return call("read");
  }

  @Override
  public byte[] get(ColumnFamily family, byte[] key) {
    return call("get").get(family, key);
  }

  @Override
  public Entry getEntry(ColumnFamily family, byte[] key) {
    return call("getEntry").getEntry(family, key);
  }

  @Override
  public Entry getAt(ColumnFamily family, byte[] key, long version) {
    return call("getAt").getAt(family, key, version);
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    return call("put").put(family, key, value, expiryMillis);
  }

  @Override
  public long write(WriteBatch batch) {
    return call("write").write(batch);
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return call("begin").begin(options);
  }

  @Override
  public <T> T compute(Function<? super Transaction, ? extends T> work) {
    return call("compute").compute(work);
  }
}
