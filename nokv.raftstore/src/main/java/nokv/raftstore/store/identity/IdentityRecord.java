package nokv.raftstore.store.identity;

import com.google.protobuf.InvalidProtocolBufferException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.api.TooNewException;
import nokv.raftstore.proto.StoreIdentity;
import nokv.spi.EngineBatch;
import nokv.spi.StorageEngine;

/**
 * The identities stored in a store's directory: its own, and the first directory of each store that has asked it. Each
 * is a version in the family {@code LOCAL}.
 * <pre>
 *  key                        value
 *  +------------+----------+  +-----+-----------------------+
 *  | "identity" | store id |  | ver | message StoreIdentity |
 *  +------------+----------+  +-----+-----------------------+
 * </pre>
 * The store id is big-endian; 0 stands for the directory's own identity. The blocks and log records that contain it are
 * checksummed. See {@code docs/reference/formats/raft.md}.
 */
public final class IdentityRecord {
  static final byte FORMAT_VERSION = 1;
  static final int MESSAGE_OFFSET = 1;
  /** Store id in the key of the directory's own identity. */
  public static final long OWN = 0;
  /** Store id in a stored key whose value is only a format level. */
  private static final long LEVEL = -1;

  private static final byte[] PREFIX = "identity".getBytes(StandardCharsets.US_ASCII);
  /** All records have the same version; the newest sequence number wins. */
  private static final long ENGINE_VERSION = 1;

  private IdentityRecord() {}

  /** Returns all identities by store id, the directory's own under {@link #OWN}. */
  public static Map<Long, StoreIdentity> loadAll(StorageEngine engine) {
    var found = new HashMap<Long, StoreIdentity>();
    try (var cursor = engine.scan(ColumnFamily.LOCAL.id(), KeyRange.prefix(PREFIX), Direction.FORWARD, Timestamp.MAX,
        null)) {
      while (cursor.next()) {
        long store = ByteBuffer.wrap(cursor.key()).getLong(PREFIX.length);
        if (store != LEVEL) found.put(store, decode(cursor.value()));
      }
    }
    return found;
  }

  /**
   * Adds an identity to a batch.
   *
   * @param store the id of the store, or {@link #OWN}
   */
  public static void addTo(EngineBatch batch, long store, StoreIdentity identity) {
    batch.put(ColumnFamily.LOCAL.id(), key(store), ENGINE_VERSION, 0, 0, encode(identity));
  }

  /** Adds the deletion of a store's identity to a batch. */
  public static void removeFrom(EngineBatch batch, long store) {
    batch.delete(ColumnFamily.LOCAL.id(), key(store), ENGINE_VERSION, 0);
  }

  static byte[] key(long store) {
    return ByteBuffer.allocate(PREFIX.length + Long.BYTES).put(PREFIX).putLong(store).array();
  }

  public static byte[] encode(StoreIdentity identity) {
    byte[] message = identity.toByteArray();
    return ByteBuffer.allocate(MESSAGE_OFFSET + message.length).put(FORMAT_VERSION).put(message).array();
  }

  public static StoreIdentity decode(byte[] value) {
    if (value.length == 0) throw new CorruptException("the identity of a store is empty");
    if (value[0] > FORMAT_VERSION) {
      throw new TooNewException("the identity of a store has version " + value[0] + ", this build knows up to "
          + FORMAT_VERSION + "; use the NoKV that wrote it");
    }
    try {
      return StoreIdentity.parseFrom(ByteBuffer.wrap(value, MESSAGE_OFFSET, value.length - MESSAGE_OFFSET));
    } catch (InvalidProtocolBufferException e) {
      throw new CorruptException("the store identity " + Arrays.toString(value) + " is corrupt", e);
    }
  }
}
