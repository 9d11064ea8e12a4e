package nokv.spi.assembly;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.LongConsumer;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.Feed;
import nokv.api.FeedStatus;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.Environment;
import nokv.spi.Node;
import org.jspecify.annotations.Nullable;

/**
 * The store of an application, which owns its node and threads. Closing the store closes the node, then stops the
 * threads. Its writes pass the {@link WriteChecks}.
 */
final class NodeOwningStore implements KvStore {
  private final KvStore store;
  private final Node node;
  private final Environment.Owned threads;
  private final WriteChecks checks;
  private boolean closed;

  NodeOwningStore(KvStore store, Node node, Environment.Owned threads) {
    this.store = store;
    this.node = node;
    this.threads = threads;
    checks = new WriteChecks(node.environment().clock(), node.oracle());
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    return store.get(family, key);
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    return store.getEntry(family, key);
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> keys) {
    store.prefetch(family, keys);
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    return store.multiGet(family, keys);
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    return store.scan(family, range, direction);
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return store.getAsync(family, key);
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return store.getEntryAsync(family, key);
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return store.multiGetAsync(family, keys);
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(
      ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return store.scanAsync(family, range, direction, limit);
  }

  @Override
  public long now() {
    return store.now();
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    checks.checkWrite(null, family, key, expiryMillis);
    return store.put(family, key, value, expiryMillis);
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    checks.checkWrite(null, family, key, 0);
    return store.put(family, key, value, ttl);
  }

  @Override
  public long write(WriteBatch batch) {
    checks.checkBatch(batch);
    return store.write(batch);
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    try {
      checks.checkBatch(batch);
    } catch (InvalidArgumentException e) {
      return CompletableFuture.failedFuture(e);
    }
    return store.writeAsync(batch);
  }

  @Override
  public <T extends @Nullable Object> T compute(Function<? super Transaction, ? extends T> work) {
    WriteChecks.Work attempts = checks.new Work();
    return KvStore.super.compute(transaction -> ((CheckedTransaction) transaction).attempt(attempts, work));
  }

  @Override
  public long approximateBytes(ColumnFamily family, KeyRange range) {
    return store.approximateBytes(family, range);
  }

  @Override
  public @Nullable Entry getAt(ColumnFamily family, byte[] key, long version) {
    return store.getAt(family, key, version);
  }

  @Override
  public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
    return store.getAtAsync(family, key, version);
  }

  @Override
  public Snapshot snapshot() {
    return store.snapshot();
  }

  @Override
  public CompletionStage<Snapshot> snapshotAsync() {
    return store.snapshotAsync();
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return new CheckedTransaction(store.begin(options), checks);
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    return store.beginAsync(options).thenApply(transaction -> new CheckedTransaction(transaction, checks));
  }

  @Override
  public ChangeStream changes(ColumnFamily family, KeyRange range, long after, ChangeOption... options) {
    return store.changes(family, range, after, options);
  }

  @Override
  public Feed feed(String name, ColumnFamily family, KeyRange range, ChangeOption... options) {
    return store.feed(name, family, range, options);
  }

  @Override
  public List<FeedStatus> feeds() {
    return store.feeds();
  }

  @Override
  public boolean dropFeed(String name) {
    return store.dropFeed(name);
  }

  @Override
  public void checkpoint(Path directory) {
    store.checkpoint(directory);
  }

  @Override
  public long backup(Path directory, long fromVersion, LongConsumer progress) {
    return store.backup(directory, fromVersion, progress);
  }

  /** A second caller waits too, such as a shutdown hook: after any return nothing of the store runs. */
  @Override
  public synchronized void close() {
    if (closed) return;
    closed = true;
    try (threads; node) {
      // try-with-resources closes in reverse order: the node first, then its threads.
    }
  }
}
