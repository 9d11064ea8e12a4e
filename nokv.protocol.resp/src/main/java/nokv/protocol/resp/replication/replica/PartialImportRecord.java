package nokv.protocol.resp.replication.replica;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicReference;
import nokv.api.InvalidArgumentException;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.SystemRecords;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.server.ReplicationContext;
import nokv.runtime.text.Keys;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The record of a key whose value is being written by several commits, see {@code docs/reference/formats/redis.md}. It
 * exists from the first of them to the last. If the start of a node, another import or {@code import --accept} finds
 * it, the import was interrupted, and the key is deleted.
 */
public final class PartialImportRecord {
  private static final Logger LOG = LoggerFactory.getLogger(PartialImportRecord.class);
  private static final byte[] RECORD = {6};

  private PartialImportRecord() {}

  static void put(Keyspace keys, int database, byte[] key) {
    SystemRecords.put(keys, RECORD, ByteBuffer.allocate(2 + key.length).put(Metadata.FORMAT_VERSION)
        .put((byte) database).put(key).array());
  }

  static void delete(Keyspace keys) {
    SystemRecords.put(keys, RECORD, null);
  }

  /** Fails an import whose key {@link #deleteKey} has deleted: the rest of its value would pass for all of it. */
  static void requireKey(Keyspace keys, int database, byte[] key) {
    keys.database(database);
    if (SystemRecords.get(keys, RECORD) != null || keys.exists(key)) return;
    throw new InvalidArgumentException("key \"" + Keys.format(key) + "\" was deleted in the middle of its import, by "
        + "another import or by --accept; repeat this one with --skip");
  }

  /** Deletes the key that an interrupted import has left incomplete, and returns its name; null = there is none. */
  public static @Nullable String deleteKey(ReplicationContext context) {
    if (SystemRecords.get(context.keyspaces().get(), RECORD) == null) return null;
    var deleted = new AtomicReference<String>();
    ChangeApplier.commit(context, keys -> {
      byte[] record = SystemRecords.get(keys, RECORD);
      if (record == null) return;
      byte[] key = Arrays.copyOfRange(record, 2, record.length);
      keys.database(record[1]);
      keys.remove(key);
      delete(keys);
      keys.changes.afterCommit(() -> deleted.set(Keys.format(key)));
      keys.changes.afterCommit(() -> LOG.warn("deleted key \"{}\", because its import was interrupted in the middle of "
          + "its value; repeat the import", Keys.format(key)));
    });
    return deleted.get();
  }
}
