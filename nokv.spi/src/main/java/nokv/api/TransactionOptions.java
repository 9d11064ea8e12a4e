package nokv.api;

/**
 * Isolation level and mode of a transaction.
 *
 * @param readOnly true = writes throw {@link InvalidArgumentException}, and commit does no work
 * @param serializable true = commit also validates the keys and ranges that were read, which prevents write skew
 * @param startVersion read timestamp of a managed transaction, whose caller also chooses the commit version; 0 = the
 *     oracle assigns both
 */
public record TransactionOptions(boolean readOnly, boolean serializable, long startVersion) {
  /** Read-write transaction under snapshot isolation. */
  public static final TransactionOptions READ_WRITE = new TransactionOptions(false, false, 0);
  /** Read-only transaction. */
  public static final TransactionOptions READ_ONLY = new TransactionOptions(true, false, 0);
  /** Read-write transaction under serializable isolation. */
  public static final TransactionOptions SERIALIZABLE = new TransactionOptions(false, true, 0);

  /**
   * Returns options for a managed transaction, whose caller chooses both versions. It reads at {@code startVersion} and
   * ends with {@link Transaction#commitAt}.
   *
   * @param startVersion the read timestamp, above 0; one in the future reads the state at the transaction's beginning
   * @return the options
   * @throws IllegalArgumentException if {@code startVersion} is not above 0
   */
  public static TransactionOptions managed(long startVersion) {
    if (startVersion <= 0)
      throw new IllegalArgumentException("a managed transaction needs a start version above 0, not " + startVersion);
    return new TransactionOptions(false, false, startVersion);
  }

  /**
   * Returns true if the caller chooses the versions of the transaction.
   *
   * @return true if {@link #startVersion} is not 0
   */
  public boolean managed() {
    return startVersion != 0;
  }
}
