package nokv.raftstore.txn.client;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import nokv.api.Change;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.CorruptException;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.api.SnapshotTooOldException;
import nokv.api.UnavailableException;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.KeyError;
import nokv.raftstore.proto.LockInfo;
import nokv.raftstore.proto.Mutation;
import nokv.runtime.commit.ConflictingKey;
import nokv.spi.txn.FamilyKey;
import org.jspecify.annotations.Nullable;

/** Converts between API types and protobuf messages. */
final class ProtoConversions {
  private ProtoConversions() {}

  /** Wraps an array without copying it; callers do not change arrays during a call. */
  static ByteString bytes(byte[] array) {
    return UnsafeByteOperations.unsafeWrap(array);
  }

  /** Converts an exclusive end key; null = unbounded, an empty key in messages. */
  static ByteString end(byte @Nullable [] end) {
    return end == null ? ByteString.EMPTY : bytes(end);
  }

  static Key key(int family, byte[] key) {
    return Key.newBuilder().setFamily(family).setKey(bytes(key)).build();
  }

  static Key key(FamilyKey key) {
    return key(key.family(), key.key());
  }

  /** @param value null = a delete */
  static Mutation write(FamilyKey key, byte @Nullable [] value, long expiryMillis) {
    var mutation = Mutation.newBuilder().setKey(key(key));
    if (value == null) return mutation.setOp(Mutation.Op.DELETE).build();
    return mutation.setOp(Mutation.Op.PUT).setValue(bytes(value)).setExpiryMillis(expiryMillis).build();
  }

  static Mutation addition(FamilyKey key, byte[] delta) {
    return Mutation.newBuilder().setOp(Mutation.Op.ADD).setKey(key(key)).setValue(bytes(delta)).build();
  }

  static Entry entry(nokv.raftstore.proto.Entry entry) {
    return new Entry(entry.getKey().toByteArray(), entry.getValue().toByteArray(), entry.getVersion(),
        entry.getExpiryMillis());
  }

  /** Converts an entry of a scan with {@code history}. */
  static Change change(ColumnFamily family, nokv.raftstore.proto.Entry entry) {
    long start = entry.getStartVersion();
    // A range delete does not store its start. It has one version in each region, which is no start if it is negative.
    long transaction = start == 0 ? -entry.getVersion() : start;
    return new Change(family, entry.getKey().toByteArray(), entry.getDeleted() ? null : entry.getValue().toByteArray(),
        entry.getExpiryMillis(), entry.hasPrevious() ? entry.getPrevious().toByteArray() : null, entry.getVersion(),
        transaction);
  }

  /** Returns the conflict of a transaction that gives way to the owner of a lock. */
  static ConflictException toConflict(LockInfo lock) {
    return ConflictingKey.taken(lock.getKey().getFamily(), lock.getKey().getKey().toByteArray());
  }

  /**
   * Converts a command's error to the exception that the application receives. Locks reach this method only after the
   * wait for them has timed out.
   */
  static NoKVException toException(KeyError error) {
    return switch (error.getKindCase()) {
      case CONFLICT -> {
        KeyError.WriteConflict conflict = error.getConflict();
        yield ConflictingKey.changed(conflict.getKey().getFamily(), conflict.getKey().getKey().toByteArray(),
            conflict.getConflictVersion(), conflict.getStartVersion());
      }
      case TXN_NOT_FOUND, ALREADY_ROLLED_BACK ->
        new ConflictException(
            "another client rolled the transaction back because its locks had expired; run it again");
      case COMMIT_VERSION_TOO_OLD -> new ConflictException(
          "a reader has passed the commit version; it must be at least " + error.getCommitVersionTooOld()
              .getMinCommitVersion());
      case SNAPSHOT_TOO_OLD -> new SnapshotTooOldException(
          "versions below " + error.getSnapshotTooOld().getSafePoint() + " may have been dropped; take a new snapshot");
      case INVALID -> new InvalidArgumentException(error.getMessage());
      case LOCKED -> new UnavailableException(
          "timed out waiting for a key that is locked by the transaction that started at " + error.getLocked()
              .getStartVersion());
      case ALREADY_COMMITTED -> new CorruptException(
          "the transaction was committed at " + error.getAlreadyCommitted()
              .getCommitVersion() + " and cannot be rolled back");
      case KIND_NOT_SET -> new UnavailableException(
          "a store refused a command without a known reason: " + error.getMessage());
    };
  }
}
