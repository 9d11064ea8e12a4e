package nokv.runtime.standby;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.spi.ForwardingTransaction;
import org.jspecify.annotations.Nullable;

/** A transaction that began on a standby. It refuses writes. */
final class StandbyTransaction extends ForwardingTransaction {
  private final StandbyStore standby;
  private final boolean complete;

  /** @param complete false if it began while the data were incomplete; then it refuses reads, too */
  StandbyTransaction(StandbyStore standby, Transaction transaction, boolean complete) {
    super(transaction);
    this.standby = standby;
    this.complete = complete;
  }

  @Override
  protected Reader reader(ColumnFamily family) {
    if (!complete && StandbyStore.needsCompleteData(family)) throw standby.incompleteException();
    return inner;
  }

  private <T extends @Nullable Object> CompletionStage<T> incomplete() {
    return CompletableFuture.failedFuture(standby.incompleteException());
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> keys) {
    inner.prefetch(family, keys);
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return complete ? inner.getAsync(family, key) : this.<byte @Nullable []>incomplete();
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return complete ? inner.getEntryAsync(family, key) : this.<@Nullable Entry>incomplete();
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return complete ? inner.multiGetAsync(family, keys) : incomplete();
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return complete ? inner.scanAsync(family, range, direction, limit) : incomplete();
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    throw standby.readOnlyException();
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    throw standby.readOnlyException();
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    throw standby.readOnlyException();
  }
}
