package nokv.protocol.resp.commands.call;

import nokv.protocol.resp.commands.call.ScanCursors.Elements;

/**
 * How far a scan is beyond the work that it should have needed. A scan in order never ends while new names arrive ahead
 * of it faster than it reads them. So once it has asked for more elements than there were, each page is by COUNT larger
 * than the one before. Other scans keep their COUNT.
 *
 * @param startMillis time of the store at the first page
 * @param asked sum of COUNT over the pages so far
 * @param due value of {@code asked} at which the scan should have ended; {@link Long#MAX_VALUE} = not known yet
 */
public record ScanProgress(long startMillis, long asked, long due) {
  /** Most scans end before they have asked for so many elements, and need no count of the keys. */
  private static final long UNCOUNTED_ELEMENTS = 1024;

  /** The progress of a scan that begins, or of which nothing is known. */
  public static ScanProgress begin(long nowMillis) {
    return new ScanProgress(nowMillis, 0, Long.MAX_VALUE);
  }

  /** Returns the number of elements that the next page examines, given its COUNT. */
  public long pageSize(long count) {
    return count + Math.clamp(asked - due, 0, Long.MAX_VALUE - count);
  }

  /** Returns the progress after a page that has not reached the end. */
  ScanProgress after(long count, Elements elements, long nowMillis) {
    long start = Math.min(startMillis, nowMillis); // the clock may have been set back
    long sum = asked + count;
    long size = due == Long.MAX_VALUE && sum >= UNCOUNTED_ELEMENTS ? elements.size(start) : -1;
    // The quarter allows for the error of an estimate, and for ordinary growth.
    return new ScanProgress(start, sum, size < 0 ? due : sum + size + size / 4);
  }

  /** Returns the progress for two scans with one cursor: that which is due first, so that neither is delayed. */
  ScanProgress merge(ScanProgress other) {
    return due - asked <= other.due - other.asked ? this : other;
  }
}
