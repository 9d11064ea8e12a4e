package nokv.api;

/**
 * A feed was not read for so long that the store has dropped changes which it has not returned, or the store has gone
 * back to an earlier state. Drop the feed, and begin a new one with the stored entries.
 */
public final class FeedEndedException extends NoKVException {
  private static final long serialVersionUID = 1L;
  private final long oldestVersion;

  /**
   * Creates an exception.
   *
   * @param message what happened, where, and what to do
   * @param oldestVersion the oldest version left
   */
  public FeedEndedException(String message, long oldestVersion) {
    super(message);
    this.oldestVersion = oldestVersion;
  }

  /**
   * Returns the version since which all changes are still stored.
   *
   * @return the version, see {@link Timestamp}
   */
  public long oldestVersion() {
    return oldestVersion;
  }
}
