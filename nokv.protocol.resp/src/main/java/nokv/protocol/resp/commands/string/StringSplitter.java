package nokv.protocol.resp.commands.string;

import java.util.Arrays;
import nokv.api.ConflictException;
import nokv.api.Entry;
import nokv.api.Transaction;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.data.Keyspace;
import nokv.protocol.resp.commands.data.Metadata;
import nokv.protocol.resp.commands.data.RedisCollection;
import nokv.spi.fetch.MemoryOnly;

/*
 * How a large string is converted into pieces
 *
 * The first partial change of a string stored whole writes all its pieces. Those of a large string would exceed the
 * size limit of the command's transaction. So they are written before, by writes of their own. No metadata record
 * refers to their element version yet, so they are invisible, until a small transaction replaces the metadata record.
 * This changes only the form of the string. The command then fails with a conflict and is executed again; it finds the
 * pieces.
 *
 * If the key changes meanwhile, the metadata record is not replaced. `OrphanCollector` deletes the pieces after the
 * next write of the key, but not before: elements newer than the metadata record may belong to a conversion in
 * progress.
 */

/** Converts a large string into pieces, independently of the command's transaction. */
public final class StringSplitter {
  /** Strings below this size are converted within the command's transaction. */
  static final int MIN_BYTES = 8 << 20;
  /** Maximum size of one write, for which other writers may wait. */
  private static final int BATCH_BYTES = 1 << 20;

  private StringSplitter() {}

  /**
   * Converts the string at a key if it is large, is stored whole, and was not written by this transaction. Call it
   * before a command writes anything that depends on the metadata record but does not replace the value.
   *
   * @throws ConflictException if the string was converted; the command must be executed again
   */
  public static void splitIfLarge(Keyspace keys, byte[] key, Entry entry) {
    if (entry.value().length < MIN_BYTES || entry.version() == 0 || Metadata.hasElements(entry.value())) return;
    keys.limit.expect(entry.value().length / StringValue.PIECE_BYTES); // not on an event loop
    // A script has no such limit, and its writes to the store must not be taken for reads that have missed.
    throw MemoryOnly.callOutside(() -> {
      split(keys, key, entry);
      return new ConflictException("a large string was converted into pieces; execute the command again");
    });
  }

  private static void split(Keyspace keys, byte[] key, Entry entry) {
    int length = Metadata.stringLength(entry.value());
    var pieces = new StringPieces(keys, key, length);
    var batch = new WriteBatch();
    for (int from = 0, number = 0; from < length; from += StringValue.PIECE_BYTES, number++) {
      int start = Metadata.STRING_OFFSET + from;
      int end = StringValue.endWithoutZeros(entry.value(), start,
          Math.min(start + StringValue.PIECE_BYTES, entry.value().length));
      if (end == start) continue;
      batch.put(Keyspace.REDIS, pieces.elementKey(RedisCollection.STRING_PIECE, StringValue.pieceKey(number)),
          Arrays.copyOfRange(entry.value(), start, end), 0);
      if (batch.byteSize() < BATCH_BYTES) continue;
      keys.view.store.write(batch);
      batch.clear();
    }
    if (!batch.isEmpty()) keys.view.store.write(batch);
    byte[] encoded = keys.metadataKey(key);
    try (Transaction transaction = keys.view.store.begin()) {
      Entry current = transaction.getEntry(Keyspace.REDIS, encoded);
      if (current != null && current.version() == entry.version()) {
        transaction.put(Keyspace.REDIS, encoded, pieces.record(), current.expiryMillis());
        transaction.commit();
      }
    }
  }
}
