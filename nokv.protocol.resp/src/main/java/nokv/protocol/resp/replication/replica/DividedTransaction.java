package nokv.protocol.resp.replication.replica;

import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.storage.staging.StagingRecords;
import nokv.protocol.resp.commands.storage.staging.StagingTransaction;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.ForwardingTransaction;
import nokv.spi.txn.Footprint;
import nokv.spi.txn.Stages;

/*
 * How a command of any size is applied
 *
 * A client's command that exceeds the limit of a transaction is refused. One that another Redis has executed cannot be.
 * So it writes its elements ahead (`StagingTransaction`): a command on a few keys takes effect at once and as a whole,
 * whatever their size. If the keys themselves are too many, as those of SWAPDB, they are committed in parts. These end
 * between keys: clients then see some keys changed and others not yet, but each key whole.
 */
/** A transaction without a limit on its size, for one command. It holds some megabytes in memory. Not thread-safe. */
final class DividedTransaction extends ForwardingTransaction {
  private static final long PART_BYTES = 1 << 20;
  /** RENAME and LMOVE are never divided. */
  private static final int MIN_KEYS = 3;

  private final Keyspace keys;
  private final Consumer<Transaction> onPart;
  private StagingTransaction part;
  /** The keys that the part has written, as clients name them. */
  private final Set<ByteString> written = new HashSet<>();
  private boolean divided;

  /** @param onPart makes the last writes of each part but the final one */
  DividedTransaction(Keyspace keys, Consumer<Transaction> onPart) {
    super(keys.view.store.begin(TransactionOptions.READ_ONLY));
    this.keys = keys;
    this.onPart = onPart;
    try {
      part = beginPart(keys);
    } catch (RuntimeException e) {
      inner.rollback();
      throw e;
    }
  }

  private static StagingTransaction beginPart(Keyspace keys) {
    StagingTransaction begun = keys.staging(keys.view.store.begin(TransactionOptions.SERIALIZABLE));
    // The command may read any number of keys. Only the records of the replication must be unchanged.
    begun.unwrap(Footprint.class).map(Footprint::reads)
        .ifPresent(reads -> reads.exclude(ColumnFamily.REDIS.id(), (start, end) -> true));
    begun.writeAhead();
    begun.keepElementsApart();
    return begun;
  }

  /** Returns true if a part may have taken effect, so that the command must not be executed again. */
  boolean isDivided() {
    return divided;
  }

  @Override
  public <T> Optional<T> unwrap(Class<T> type) {
    return type == StagingTransaction.class ? part.unwrap(type) : Optional.empty();
  }

  @Override
  public long startTimestamp() {
    return part.startTimestamp();
  }

  @Override
  protected Reader reader(ColumnFamily family) {
    return part;
  }

  /** A scan of keys outlives the parts, and shows the state before the command. */
  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    boolean ofKeys = family.equals(ColumnFamily.REDIS) && !RedisKey.isWithinElements(range.start(), range.end());
    return (ofKeys ? inner : part).scan(family, range, direction);
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    partFor(family, key).put(family, key, value, expiryMillis);
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    partFor(family, key).delete(family, key);
  }

  private Transaction partFor(ColumnFamily family, byte[] key) {
    if (!family.equals(ColumnFamily.REDIS)) return part;
    var name = new ByteString(RedisKey.userKey(key));
    if (written.add(name) && written.size() >= MIN_KEYS
        && part.heldBytes() >= Math.min(PART_BYTES, part.maxBytes() / 4)) {
      onPart.accept(part);
      Stages.await(commitPart());
      divided = true;
      part = beginPart(keys);
      written.retainAll(Set.of(name));
    }
    return part;
  }

  private CompletionStage<Long> commitPart() {
    part.stage();
    if (part.hasStaged()) StagingRecords.demandResync(part, keys.view.store.now());
    return part.commitAsync();
  }

  @Override
  public long commit() {
    try {
      return Stages.await(commitPart());
    } finally {
      rollback();
    }
  }

  @Override
  public CompletionStage<Long> commitAsync() {
    return Stages.on(Runnable::run, this::commit);
  }

  /** Ends the transaction. Parts that were committed remain. */
  @Override
  public void rollback() {
    part.rollback();
    inner.rollback();
  }
}
