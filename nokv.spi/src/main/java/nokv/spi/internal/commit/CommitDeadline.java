package nokv.spi.internal.commit;

/** A transaction whose commit version can be limited. Found with {@code unwrap}. */
public interface CommitDeadline {
  /**
   * Makes the commit fail with a {@code ConflictException} if an entry with this expiry has ended at its version. The
   * earliest of several deadlines holds.
   *
   * @param expiryMillis in milliseconds of the store's time; positive
   */
  void commitBefore(long expiryMillis);
}
