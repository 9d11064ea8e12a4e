package nokv.runtime.assembly;

import static java.util.Objects.requireNonNull;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.ForwardingKvStore;
import org.jspecify.annotations.Nullable;

/**
 * The store of an application, which owns its node and threads. Closing the store closes the node, then stops the
 * threads. Its reads pass a {@link CheckedReader}, and its writes the {@link WriteChecks}.
 */
final class NodeOwningStore extends ForwardingKvStore {
  private final Runnable closeNode;
  private final Environment.Owned threads;
  private final WriteChecks checks;
  private final Reader reads;
  private boolean closed;

  /** @param closeNode closes the node with its services */
  NodeOwningStore(KvStore store, Node node, Runnable closeNode, Environment.Owned threads) {
    super(store);
    this.closeNode = closeNode;
    this.threads = threads;
    checks = new WriteChecks(node.environment().clock(), node.oracle());
    reads = new CheckedReader<>(store);
  }

  @Override
  protected Reader reader(ColumnFamily family) {
    return reads;
  }

  @Override
  public @Nullable Entry getAt(ColumnFamily family, byte[] key, long version) {
    return inner.getAt(CheckedReader.checked(family), CheckedReader.copy(key), version);
  }

  @Override
  public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
    return CheckedReader.start(() -> inner.getAtAsync(CheckedReader.checked(family), CheckedReader.copy(key), version));
  }

  @Override
  public long approximateBytes(ColumnFamily family, KeyRange range) {
    return inner.approximateBytes(CheckedReader.checked(family), CheckedReader.withinLimits(range));
  }

  @Override
  public Snapshot snapshot() {
    return new CheckedSnapshot(inner.snapshot());
  }

  @Override
  public CompletionStage<Snapshot> snapshotAsync() {
    return CheckedReader.open(inner::snapshotAsync, CheckedSnapshot::new, Snapshot::close);
  }

  @Override
  public ChangeStream changes(ColumnFamily family, KeyRange range, long after, ChangeOption... options) {
    // A cluster would find out only with the first batch. Versions of a caller may be ahead of the time.
    if (after > 0 && after > Timestamp.endOf(now()) && !List.of(options).contains(ChangeOption.ONLY_NEW)) {
      try (Snapshot present = inner.snapshot()) {
        if (after > present.timestamp()) {
          throw new InvalidArgumentException("version " + after + " is after the present one, " + present.timestamp()
              + "; expected one that this store has returned");
        }
      }
    }
    return inner.changes(family, range, after, options);
  }

  @Override
  public long backup(Path directory, long fromVersion, LongConsumer progress) {
    return inner.backup(checked(directory), fromVersion, requireNonNull(progress, "progress"));
  }

  @Override
  public void checkpoint(Path directory) {
    inner.checkpoint(checked(directory));
  }

  private static Path checked(Path directory) {
    return StoreAssembler.onDisk(requireNonNull(directory, "directory"));
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    checks.checkWrite(null, family, key, expiryMillis);
    return inner.put(family, key, value, expiryMillis);
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    checks.checkWrite(null, family, key, 0);
    return inner.put(family, key, value, ttl);
  }

  @Override
  public long write(WriteBatch batch) {
    checks.checkBatch(batch);
    return inner.write(batch);
  }

  @Override
  public long increment(ColumnFamily family, byte[] key, long delta) {
    checks.checkWrite(null, family, key, 0);
    return inner.increment(family, key, delta);
  }

  @Override
  public byte @Nullable [] compareAndExchange(ColumnFamily family, byte[] key, byte @Nullable [] expected,
      byte @Nullable [] value, long expiryMillis) {
    // Within the work of transact, only a write that happens counts as one.
    if (checks.isInWork()) return super.compareAndExchange(family, key, expected, value, expiryMillis);
    checks.checkWrite(null, family, key, expiryMillis);
    return inner.compareAndExchange(family, key, expected, value, expiryMillis);
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    try {
      checks.checkBatch(batch);
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
    return inner.writeAsync(batch);
  }

  @Override
  public <T extends @Nullable Object> T compute(Function<? super Transaction, ? extends T> work) {
    WriteChecks.Work attempts = checks.new Work();
    return super.compute(transaction -> ((CheckedTransaction) transaction).attempt(attempts, work));
  }

  @Override
  public <T extends @Nullable Object> T compute(TransactionOptions options, Duration timeLimit,
      Function<? super Transaction, ? extends T> work) {
    WriteChecks.Work attempts = checks.new Work();
    return super.compute(options, timeLimit, transaction -> ((CheckedTransaction) transaction).attempt(attempts, work));
  }

  @Override
  public long transact(TransactionOptions options, Consumer<? super Transaction> work) {
    requireNonNull(work, "work");
    WriteChecks.Work attempts = checks.new Work();
    return super.transact(options, transaction -> ((CheckedTransaction) transaction).attempt(attempts, same -> {
      work.accept(same);
      return true;
    }));
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return new CheckedTransaction(inner.begin(checked(options)), checks);
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    return CheckedReader.open(() -> inner.beginAsync(checked(options)),
        transaction -> new CheckedTransaction(transaction, checks), Transaction::close);
  }

  private static TransactionOptions checked(TransactionOptions options) {
    if (options.startVersion() >= 0) return options;
    throw new InvalidArgumentException(
        "start version " + options.startVersion() + "; it is above 0, or 0 if the store chooses it");
  }

  /** A second caller waits too, such as a shutdown hook: after any return nothing of the store runs. */
  @Override
  public synchronized void close() {
    if (closed) return;
    closed = true;
    try (threads) {
      closeNode.run();
    }
  }
}
