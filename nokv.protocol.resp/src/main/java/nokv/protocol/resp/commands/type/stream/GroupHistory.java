package nokv.protocol.resp.commands.type.stream;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.protocol.resp.commands.changes.ChangeIds;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ChangesName;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.wire.RedisError;
import nokv.runtime.feed.FeedRecord;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.version.FormatLevel;

/**
 * Keeps the changes that a consumer group has not read yet: like a feed, with a record in {@link ColumnFamily#FEED}
 * that is written together with the group. Its name is {@code redis-0 __keychanges@0__:user:* workers}: the database
 * that has the stream, the stream and the group.
 */
final class GroupHistory {
  private static final String PREFIX = "redis-";
  private static final int MAX_NAME_BYTES = 256;
  /** The record is written again when the group is further ahead than this. */
  private static final long STEP_MILLIS = 1000;

  private GroupHistory() {}

  private static byte[] name(int database, byte[] stream, byte[] group) {
    var name = new ByteArrayOutputStream();
    name.writeBytes((PREFIX + database + " ").getBytes(StandardCharsets.ISO_8859_1));
    name.writeBytes(stream);
    name.write(' ');
    name.writeBytes(group);
    if (name.size() > MAX_NAME_BYTES) {
      throw new RedisError("ERR the names of the stream and of the group are longer than " + MAX_NAME_BYTES
          + " bytes together");
    }
    return name.toByteArray();
  }

  /** Like {@link #keep}, for a position that a client has chosen. */
  static void begin(Keyspace keys, byte[] stream, StreamGroup group) {
    keep(keys, stream, group, true);
  }

  /** Keeps the changes after the last one that was delivered. */
  static void keep(Keyspace keys, byte[] stream, StreamGroup group) {
    keep(keys, stream, group, false);
  }

  private static void keep(Keyspace keys, byte[] stream, StreamGroup group, boolean chosen) {
    byte[] name = name(keys.database(), stream, group.name);
    long needed = Math.min(ChangeIds.versionBefore(group.lastId), Timestamp.of(keys.view.now(), 0));
    byte[] stored = keys.view.reader.get(ColumnFamily.FEED, name);
    if (stored == null && !chosen && precedesPromotion(keys, group)) return;
    if (stored != null) {
      FeedRecord record = FeedRecord.decode(stored);
      long held = record.held();
      if (needed < record.oldest()) return; // too late
      if (held != 0 && held <= needed
          && Timestamp.physicalMillis(needed) - Timestamp.physicalMillis(held) < STEP_MILLIS) {
        return;
      }
    }
    KeyRange range = ChangesName.parse(stream).range();
    keys.view.write(ColumnFamily.FEED, name, FeedRecord.keeping(ColumnFamily.REDIS, range, needed).encode(), 0);
  }

  /**
   * Refuses a group that a standby has copied from its source, without this record. The same changes have other
   * versions here, so reading on from its position could skip some.
   */
  static void requireOwnPosition(Keyspace keys, byte[] stream, StreamGroup group) {
    if (keys.view.reader.get(ColumnFamily.FEED, name(keys.database(), stream, group.name)) == null
        && precedesPromotion(keys, group)) {
      throw new RedisError("ERR the position of this group is from the source of this promoted standby; run XGROUP "
          + "SETID with $, and then SCAN the keys for the changes that the group has missed");
    }
  }

  private static boolean precedesPromotion(Keyspace keys, StreamGroup group) {
    byte[] record = keys.view.reader.get(ColumnFamily.STANDBY, StandbyRecord.key());
    return record != null && FormatLevel.hasStandbyRecord(record)
        && ChangeIds.versionBefore(group.lastId) <= StandbyRecord.decode(record).position().version();
  }

  static void release(Keyspace keys, byte[] stream, StreamGroup group) {
    keys.view.write(ColumnFamily.FEED, name(keys.database(), stream, group.name), null, 0);
  }

  /** Releases the history of groups that were deleted with their stream: by DEL or FLUSHALL. */
  static void releaseUnused(KvStore store, Keyspace keys) {
    KeyRange names = KeyRange.prefix(PREFIX.getBytes(StandardCharsets.ISO_8859_1));
    for (Entry record : store.entries(ColumnFamily.FEED, names)) {
      try (Transaction transaction = store.begin()) {
        keys.useTransaction(transaction);
        if (isUsed(keys, record.key())) continue;
        transaction.delete(ColumnFamily.FEED, record.key());
        transaction.commit();
      } catch (ConflictException e) {
        // The group has just been created again.
      } finally {
        keys.useStore();
      }
    }
  }

  private static boolean isUsed(Keyspace keys, byte[] name) {
    int at = PREFIX.length();
    int database = 0;
    while (at < name.length && name[at] != ' ') database = 10 * database + name[at++] - '0';
    keys.database(database);
    // Both names may contain blanks.
    for (int blank = at + 1; blank < name.length; blank++) {
      if (name[blank] != ' ') continue;
      byte[] stream = Arrays.copyOfRange(name, at + 1, blank);
      byte[] record = keys.record(stream);
      if (record == null || Metadata.type(record) != Metadata.Type.STREAM) continue;
      RedisStream found = RedisStream.find(keys, stream);
      byte[] group = Arrays.copyOfRange(name, blank + 1, name.length);
      if (found != null && StreamGroup.find(found, group) != null) return true;
    }
    return false;
  }
}
