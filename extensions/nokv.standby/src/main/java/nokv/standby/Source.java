package nokv.standby;

import nokv.runtime.standby.StandbyRecord;

/** The store that a standby follows. Thread-safe. */
interface Source extends AutoCloseable {
  /**
   * What a standby asks for.
   *
   * @param standby its stored state
   * @param follower random; identifies the process that asks, of which a cluster has several
   * @param page the number of pages that it has of the current round of changes; 0 begins a new round
   * @param acknowledged it will not ask for changes up to this version again; 0 = as before
   * @param waits true if the source may wait for about a second until there are changes
   */
  record Request(StandbyRecord standby, long follower, int page, long acknowledged, boolean waits) {}

  /**
   * Returns the next page. Creates the feed of a standby that has no confirmed position yet. Blocks.
   *
   * @throws nokv.api.FeedEndedException if the source no longer has what follows the position
   * @throws nokv.api.InvalidArgumentException if this store cannot be the source of this standby
   * @throws nokv.api.NoKVException if it does not answer; continue with a new round
   */
  Page read(Request request);

  /**
   * Deletes the feed of a standby, if it exists. Blocks.
   *
   * @throws nokv.api.InvalidArgumentException if this store is not the source of this standby
   */
  void dropFeed(StandbyRecord standby);

  /** Returns true if the last answer of the source has demanded credentials. */
  default boolean demandsLogin() {
    return false;
  }

  /** Makes calls in progress fail soon. */
  @Override
  void close();
}
