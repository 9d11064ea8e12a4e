package nokv.protocol.resp.replication.replica;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import nokv.api.ClosedException;
import nokv.api.CorruptException;
import nokv.api.TooNewException;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.SystemRecords;
import nokv.protocol.resp.commands.storage.record.Metadata;
import org.jspecify.annotations.Nullable;

/**
 * The primary that this server follows, and the position in its stream: the record that is written with every commit of
 * applied commands, see {@code docs/reference/formats/redis.md}.
 *
 * @param replicationId of the stream; empty = the data are not those at a position of the stream
 * @param offset of the last byte of the stream that was applied; if not {@code complete}, that of the snapshot
 * @param database selected at this position
 * @param complete false while a snapshot is being loaded, so that keys are missing
 * @param follower the gateway that applies the stream, see {@code Gateway#instance}; an embedded node is its own
 * @param term increases whenever the primary or the follower changes. A follower commits only in its own term, so late
 *     commits of a replaced one have no effect
 * @param loss the first command of the stream that was not applied, with the reason; empty = there is none
 * @param leftOut the number of values and commands that were left out since the last snapshot began
 * @param keepsFields false if a release up to 0.5.0 has applied commands since then, which wrote no {@code KeptFields}
 */
record ReplicaState(String host, int port, String replicationId, long offset, int database, boolean complete,
    long follower, long term, String loss, long leftOut, boolean keepsFields) {
  private static final byte[] RECORD = {7};

  /** Returns the state before any data of the primary were applied. */
  static ReplicaState of(String host, int port) {
    return new ReplicaState(host, port, "", 0, 0, true, 0, 0, "", 0, true);
  }

  /**
   * The server is no replica, but keys have the expiry of {@code PrimaryExpiry}: after a replication, or while commands
   * from a file are imported; then it is not {@link #complete}.
   */
  static ReplicaState ended() {
    return of("", 0);
  }

  boolean isEnded() {
    return host.isEmpty();
  }

  static @Nullable ReplicaState read(Keyspace keys) {
    byte[] record = SystemRecords.get(keys, RECORD);
    if (record == null) return null;
    if (record[0] != Metadata.FORMAT_VERSION) {
      throw new TooNewException("the record of the followed server has format version " + record[0]
          + ", this build reads " + Metadata.FORMAT_VERSION + "; use a newer build");
    }
    try {
      var in = ByteBuffer.wrap(record, 1, record.length - 1);
      boolean complete = in.get() == 1;
      int database = in.getInt();
      long offset = in.getLong();
      int port = in.getInt();
      String host = text(in);
      String replicationId = text(in);
      long follower = in.getLong();
      long term = in.getLong();
      String loss = in.hasRemaining() ? text(in) : ""; // a stored record may lack it
      long leftOut = in.hasRemaining() ? in.getLong() : 0;
      boolean keepsFields = in.hasRemaining() && in.get() == 1;
      return new ReplicaState(host, port, replicationId, offset, database, complete, follower, term, loss, leftOut,
          keepsFields);
    } catch (BufferUnderflowException e) {
      throw new CorruptException("the record of the followed server is too short; run check", e);
    }
  }

  /** @throws ClosedException if this term has ended, so that the current transaction must have no effect */
  static void requireTerm(Keyspace keys, long term) {
    ReplicaState stored = read(keys);
    if (stored != null && stored.term() == term) return;
    throw new ClosedException("ended by REPLICAOF, or taken over by another gateway");
  }

  private static String text(ByteBuffer in) {
    var bytes = new byte[in.getInt()];
    in.get(bytes);
    return new String(bytes, StandardCharsets.UTF_8);
  }

  /** Writes the record in the current transaction or write batch. */
  void put(Keyspace keys) {
    byte[] name = host.getBytes(StandardCharsets.UTF_8);
    byte[] id = replicationId.getBytes(StandardCharsets.UTF_8);
    byte[] lost = loss.getBytes(StandardCharsets.UTF_8);
    int size = 3 + 5 * Integer.BYTES + 4 * Long.BYTES + name.length + id.length + lost.length;
    SystemRecords.put(keys, RECORD, ByteBuffer.allocate(size)
        .put(Metadata.FORMAT_VERSION).put((byte) (complete ? 1 : 0)).putInt(database).putLong(offset).putInt(port)
        .putInt(name.length).put(name).putInt(id.length).put(id).putLong(follower).putLong(term)
        .putInt(lost.length).put(lost).putLong(leftOut).put((byte) (keepsFields ? 1 : 0)).array());
  }

  static void delete(Keyspace keys) {
    SystemRecords.put(keys, RECORD, null);
  }

  /** Starts a new term in the current transaction. */
  ReplicaState claimedBy(long gateway, Keyspace keys) {
    // a start timestamp: a later change of this record has a higher one, even if the record was deleted in between
    return new ReplicaState(host, port, replicationId, offset, database, complete, gateway, keys.view.elementVersion(),
        loss, leftOut, keepsFields);
  }

  /** Returns the state for another primary, which may continue the stream. */
  ReplicaState movedTo(String newHost, int newPort) {
    return new ReplicaState(newHost, newPort, replicationId, offset, database, complete, follower, term, loss, leftOut,
        keepsFields);
  }

  ReplicaState at(long position, int selected) {
    return new ReplicaState(host, port, replicationId, position, selected, complete, follower, term, loss, leftOut,
        keepsFields);
  }

  /** Returns the state while a part of a transaction is applied. Does not change that of a load, which restarts. */
  ReplicaState withoutPosition() {
    return !complete
        ? this
        : new ReplicaState(host, port, "", 0, 0, complete, follower, term, loss, leftOut, keepsFields);
  }

  /**
   * Returns the state while a snapshot is being loaded.
   *
   * @param stream the one that continues after the snapshot; empty = the load cannot be repeated
   * @param position of the snapshot in that stream
   */
  ReplicaState loading(String stream, long position) {
    return new ReplicaState(host, port, stream, position, 0, false, follower, term, "", 0, true);
  }

  /** Returns the state in which all data up to a position of a stream were applied. */
  ReplicaState synced(String stream, long position, int selected) {
    return new ReplicaState(host, port, stream, position, selected, true, follower, term, loss, leftOut, keepsFields);
  }

  /** Returns the state after a command of the stream was not applied. */
  ReplicaState withLoss(String what) {
    return new ReplicaState(host, port, replicationId, offset, database, complete, follower, term, what, leftOut,
        keepsFields);
  }

  ReplicaState withLeftOut(long count) {
    return new ReplicaState(host, port, replicationId, offset, database, complete, follower, term, loss, count,
        keepsFields);
  }

  ReplicaState keepingFields() {
    return new ReplicaState(host, port, replicationId, offset, database, complete, follower, term, loss, leftOut, true);
  }
}
