package nokv.spi.txn;

/**
 * A transaction whose commit version can be limited. A frontend uses it when it extends the life of an entry, so that
 * the entry cannot return after another client has seen it as expired. Found with {@code unwrap}. Not thread-safe.
 *
 * <p>Preview.
 */
public interface CommitDeadline {
  /**
   * Makes the commit fail with a {@code ConflictException} if an entry with this expiry has ended at its version. The
   * earliest of several deadlines holds.
   *
   * @param expiryMillis in milliseconds of the store's time; positive
   */
  void commitBefore(long expiryMillis);
}
