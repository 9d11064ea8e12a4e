package nokv.spi.standby;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Transaction;
import org.jspecify.annotations.Nullable;

/**
 * A transaction that began on a standby. It refuses writes.
 *
 * @param complete false if it began while the data were incomplete; then it refuses reads, too
 */
record StandbyTransaction(StandbyStore standby, Transaction transaction, boolean complete) implements Transaction {
  private Transaction reader(ColumnFamily family) {
    if (!complete && StandbyStore.needsCompleteData(family)) throw standby.incompleteException();
    return transaction;
  }

  private <T extends @Nullable Object> CompletionStage<T> incomplete() {
    return CompletableFuture.failedFuture(standby.incompleteException());
  }

  @Override
  public long startTimestamp() {
    return transaction.startTimestamp();
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    return reader(family).get(family, key);
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    return reader(family).getEntry(family, key);
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> keys) {
    transaction.prefetch(family, keys);
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    return reader(family).scan(family, range, direction);
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return complete ? transaction.getAsync(family, key) : this.<byte @Nullable []>incomplete();
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return complete ? transaction.getEntryAsync(family, key) : this.<@Nullable Entry>incomplete();
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return complete ? transaction.multiGetAsync(family, keys) : incomplete();
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return complete ? transaction.scanAsync(family, range, direction, limit) : incomplete();
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    throw standby.readOnlyException();
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    throw standby.readOnlyException();
  }

  @Override
  public long commit() {
    return transaction.commit();
  }

  @Override
  public CompletionStage<Long> commitAsync() {
    return transaction.commitAsync();
  }

  @Override
  public CompletionStage<Long> commitAt(long commitVersion) {
    return transaction.commitAt(commitVersion);
  }

  @Override
  public void rollback() {
    transaction.rollback();
  }
}
