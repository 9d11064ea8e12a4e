package nokv.api;

/**
 * The acknowledgement of a write was lost, so the write may or may not have taken effect. NoKV never retries such a
 * write. In a cluster, its request may still be under way, so a read that misses the write does not prove that it has
 * failed. Repeat it only if that is harmless, for example in a transaction that records an ID of the work.
 */
public final class OutcomeUnknownException extends NoKVException {
  private static final long serialVersionUID = 1L;

  /**
   * Creates an exception.
   *
   * @param message what happened, where, and what to do
   */
  public OutcomeUnknownException(String message) {
    super(message);
  }

  /**
   * Creates an exception with a cause.
   *
   * @param message what happened, where, and what to do
   * @param cause the original failure
   */
  public OutcomeUnknownException(String message, Throwable cause) {
    super(message, cause);
  }
}
