package nokv.protocol.resp.commands.type.string;

import nokv.api.ConflictException;
import nokv.api.Entry;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.staging.StagingTransaction;
import nokv.spi.internal.MemoryOnly;

/*
 * How a large string is converted into pieces
 *
 * The first partial change of a string stored whole writes all its pieces. The command's transaction would hold them in
 * memory, and send them to the replicas. So a transaction of its own writes them ahead, and changes only the form of the
 * string. The command then fails with a conflict and is executed again; it finds the pieces.
 */

/** Converts a large string into pieces, independently of the command's transaction. */
public final class StringSplitter {
  /** Strings below this size are converted within the command's transaction. */
  static final int MIN_BYTES = 8 << 20;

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
    Keyspace own = keys.unobserved();
    try (StagingTransaction transaction = own.staging(own.view.store.begin())) {
      Entry current = transaction.getEntry(Keyspace.REDIS, own.metadataKey(key));
      if (current == null || current.version() != entry.version()) return;
      own.useTransaction(transaction);
      transaction.writeAhead();
      own.remove(key);
      StringPieces.putAll(own, key, entry.value(), current.expiryMillis());
      transaction.commit();
    }
  }
}
