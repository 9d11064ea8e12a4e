package nokv.admin.client;

import java.util.ArrayList;
import java.util.concurrent.CompletionStage;
import nokv.admin.text.KeyValueText;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Transaction;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;
import nokv.spi.txn.TransactionCursor;
import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;

/**
 * Transaction on a running node: this process buffers the writes, and the node checks at commit that their keys are
 * unchanged since the start.
 */
final class AdminTransaction extends AdminReader implements Transaction {
  private final WriteSet writes = new WriteSet();
  private boolean ended;

  AdminTransaction(AdminClient client, long version) {
    super(client, version);
  }

  @Override
  public long startTimestamp() {
    return at;
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    check();
    WriteSet.Write own = writes.get(family.id(), key);
    return own == null ? super.getEntry(family, key) : own.read(key, at);
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    check();
    Cursor stored = super.scan(family, range, direction);
    return writes.isEmpty()
        ? stored
        : new TransactionCursor(stored, writes, this::check, at, family.id(), range, direction, null);
  }

  @Override
  public long count(ColumnFamily family, KeyRange range) {
    check();
    if (writes.isEmpty()) return super.count(family, range);
    try (Cursor cursor = scan(family, range, Direction.FORWARD)) {
      long count = 0;
      while (cursor.next()) count++;
      return count;
    }
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    check();
    KeyValueText.requireWritableByRequest(family);
    Limits.checkPut(family.id(), key, value, expiryMillis);
    add(family, key, new WriteSet.Write(value.clone(), expiryMillis));
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    check();
    KeyValueText.requireWritableByRequest(family);
    Limits.checkKey(key);
    add(family, key, WriteSet.Write.DELETE);
  }

  private void add(ColumnFamily family, byte[] key, WriteSet.Write write) {
    var at = new FamilyKey(family.id(), key.clone());
    Limits.checkSize(writes.byteSizeWith(at, write), AdminClient.MAX_BODY_BYTES);
    writes.set(at, write);
  }

  @Override
  public long commit() {
    check();
    try {
      if (writes.isEmpty()) return at;
      var operations = new ArrayList<Object>();
      writes.forEach((key, write) -> operations.add(AdminStore.operation(key, write)));
      return AdminStore.post(client, at, operations);
    } finally {
      rollback();
    }
  }

  @Override
  public CompletionStage<Long> commitAsync() {
    return Stages.on(Runnable::run, this::commit);
  }

  @Override
  public CompletionStage<Long> commitAt(long commitVersion) {
    throw new InvalidArgumentException("a running node assigns the versions itself; end the transaction with commit");
  }

  @Override
  public void rollback() {
    ended = true;
    writes.clear();
  }

  private void check() {
    if (ended) throw new ClosedException("the transaction is over; begin another");
  }
}
