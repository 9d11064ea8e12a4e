package nokv.runtime.commit;

import nokv.api.ColumnFamily;

/** What a write does to the space of a disk. A node and a cluster decide by it which writes a full disk accepts. */
public enum WriteEffect {
  /** Adds or changes data. */
  NEW_DATA,
  /** Serves to remove data, but also puts, as a pop from a list does. */
  REMOVAL,
  /** Only deletes. */
  DELETE,
  /** Changes a few of the store's own records, such as the position of a feed or the registration of a gateway. */
  UPKEEP;

  /** A write up to this size that deletes counts as a removal, even if it also puts. */
  private static final int SMALL_BYTES = 4096;

  /** Finds the effect of one write from its entries. Not thread-safe. */
  public static final class Finder {
    private boolean putsData;
    private boolean deletesData;
    private long ownBytes;

    /** Counts a put of a value with so many bytes. */
    public void onPut(int family, int bytes) {
      if (isOwn(family)) ownBytes += bytes;
      else putsData = true;
    }

    /** Counts the delete of a key or a range. */
    public void onDelete() {
      deletesData = true;
    }

    /**
     * Returns the effect of the counted entries.
     *
     * @param isMarked true if the writer has declared that the write only serves to remove data
     * @param bytes the size of the whole write
     */
    public WriteEffect effect(boolean isMarked, long bytes) {
      if (putsData || ownBytes > SMALL_BYTES) {
        return isMarked || (deletesData && bytes <= SMALL_BYTES) ? REMOVAL : NEW_DATA;
      }
      return deletesData || bytes > 2 * SMALL_BYTES ? DELETE : UPKEEP;
    }

    private static boolean isOwn(int family) {
      return family == ColumnFamily.REDIS_SYSTEM.id() || family == ColumnFamily.FEED.id()
          || family == ColumnFamily.STANDBY.id() || family == ColumnFamily.LOCAL.id();
    }
  }
}
