package nokv.runtime.commit;

import java.util.HexFormat;
import nokv.api.ConflictException;
import nokv.spi.txn.FamilyKey;
import org.jspecify.annotations.Nullable;

/**
 * The cause of a {@link ConflictException} that concerns one key. As a cause, the key reaches the
 * {@link TransactionRetry} also through layers that wrap the exception.
 */
public final class ConflictingKey extends Exception {
  private static final long serialVersionUID = 1L;
  private static final int SHOWN_BYTES = 32;
  private static final int MAX_CAUSES = 8;

  private final int family;
  private final byte[] key;

  private ConflictingKey(int family, byte[] key) {
    super("key " + format(key) + " of column family " + family, null, false, false);
    this.family = family;
    this.key = key.clone();
  }

  /** Returns the conflict of a transaction that began at {@code start} with a write at {@code version}. */
  public static ConflictException changed(int family, byte[] key, long version, long start) {
    return conflict(family, key, "was changed at " + version + ", after the transaction's start at " + start);
  }

  /** Returns the conflict of a transaction that gives way to another one, which has not committed yet. */
  public static ConflictException taken(int family, byte[] key) {
    return conflict(family, key, "is being written by another transaction");
  }

  private static ConflictException conflict(int family, byte[] key, String event) {
    var cause = new ConflictingKey(family, key);
    return new ConflictException(cause.getMessage() + " " + event + "; run it again", cause);
  }

  /** Returns a conflict whose message has another name for its key. */
  public static ConflictException renamed(ConflictException conflict, FamilyKey key, String name) {
    String bytes = String.valueOf(new ConflictingKey(key.family(), key.key()).getMessage());
    return new ConflictException(String.valueOf(conflict.getMessage()).replace(bytes, name), conflict);
  }

  /** Returns the key of a conflict; null = it names none. */
  public static @Nullable FamilyKey of(ConflictException conflict) {
    Throwable cause = conflict.getCause();
    for (int depth = 0; cause != null && depth < MAX_CAUSES; depth++, cause = cause.getCause()) {
      if (cause instanceof ConflictingKey found) return new FamilyKey(found.family, found.key);
    }
    return null;
  }

  private static String format(byte[] key) {
    String shown = "0x" + HexFormat.of().formatHex(key, 0, Math.min(key.length, SHOWN_BYTES));
    return key.length > SHOWN_BYTES ? shown + "… (" + key.length + " bytes)" : shown;
  }
}
