package nokv.api;

/**
 * Write conflict: another transaction committed a key that this transaction wrote, or read under serializable
 * isolation. Nothing was written; run the transaction again from the beginning. The message names the key,
 * if one key is the reason.
 */
public final class ConflictException extends NoKVException {
  private static final long serialVersionUID = 1L;

  /**
   * Creates an exception.
   *
   * @param message what happened, where, and what to do
   */
  public ConflictException(String message) {
    super(message);
  }

  /**
   * Creates an exception with a cause.
   *
   * @param message what happened, where, and what to do
   * @param cause the original failure
   */
  public ConflictException(String message, Throwable cause) {
    super(message, cause);
  }

  @Override
  public boolean retryable() {
    return true;
  }
}
