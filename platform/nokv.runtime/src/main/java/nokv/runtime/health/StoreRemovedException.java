package nokv.runtime.health;

import nokv.api.NoKVException;

/**
 * An operator has removed the store of this process from its cluster. The process has nothing left to do, and should
 * not be restarted.
 *
 * <p>Preview.
 */
public final class StoreRemovedException extends NoKVException {
  private static final long serialVersionUID = 1L;

  /**
   * Creates an exception.
   *
   * @param message which store was removed
   */
  public StoreRemovedException(String message) {
    super(message);
  }
}
