package nokv.protocol.resp.replication.primary;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.function.LongUnaryOperator;
import nokv.api.Entry;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.SystemRecords;
import nokv.protocol.resp.commands.storage.record.Metadata;
import org.jspecify.annotations.Nullable;

/**
 * The end of the replication stream when the server stopped, see {@code docs/reference/formats/redis.md}. It is valid
 * only if nothing was written to the store after this record. So it needs no deletion, and no crash can make it valid
 * again.
 *
 * @param id of the stream
 * @param offset of its end
 * @param version the store's version of the record, which is that of the state at the end of the stream
 */
record StreamPosition(String id, long offset, long version) {
  private static final byte[] RECORD = {8};

  /**
   * @param reportUntil sends the deletes of the keys that have expired at the time of the record, and returns the end of
   *     the stream. The next run finds the later ones
   */
  static void write(Keyspace keys, String id, LongUnaryOperator reportUntil) {
    byte[] name = id.getBytes(StandardCharsets.ISO_8859_1);
    SystemRecords.writeAtPresent(keys, RECORD, millis -> ByteBuffer.allocate(1 + Long.BYTES + name.length)
        .put(Metadata.FORMAT_VERSION).putLong(reportUntil.applyAsLong(millis)).put(name).array());
  }

  /** Returns the position that the store still has, or null. */
  static @Nullable StreamPosition read(Keyspace keys) {
    Entry entry = SystemRecords.findNewest(keys, RECORD);
    if (entry == null || entry.value()[0] != Metadata.FORMAT_VERSION) return null;
    var in = ByteBuffer.wrap(entry.value(), 1, entry.value().length - 1);
    return new StreamPosition(new String(entry.value(), 1 + Long.BYTES, entry.value().length - 1 - Long.BYTES,
        StandardCharsets.ISO_8859_1), in.getLong(), entry.version());
  }
}
