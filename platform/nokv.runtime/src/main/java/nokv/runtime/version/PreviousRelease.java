package nokv.runtime.version;

import java.nio.ByteBuffer;
import nokv.api.ColumnFamily;
import nokv.api.WriteBatch;

/**
 * The oldest release whose processes may run beside this one, and the signals that only they still read. The next
 * release deletes each signal with its callers.
 */
public final class PreviousRelease {
  /** In the status of a store, and in the feed of a standby. Without it, {@code format raise} fails there. */
  public static final int NEWEST_FORMAT_LEVEL = FormatLevel.CURRENT;
  /** In the READY of a gateway: it evicts keys, confirms pauses, and lists all keys. */
  public static final int ABLE = 1;
  /** A prewrite with reads ends with a range delete that is not executed. Without it, the store refuses the request. */
  public static final boolean GUARDS_READS = true;

  /** Begins the answer of its stores to a series of prewrites, which they do not know. */
  public static final String REFUSES_SERIES = "not a region command";

  private static final String NAME = "0.6.0";

  private PreviousRelease() {}

  /** Returns the message for a process of an earlier release, such as {@code store 2}. */
  public static String refusal(String process) {
    return process + " runs a release before " + NAME + ", which cannot work beside this one. Upgrade all processes to "
        + NAME + " first, or stop them all and upgrade them at once";
  }

  /** Returns {@code slow_percent} for the report of a store's disk. Placement reads it there besides the rank. */
  public static int slowPercent(boolean isSound) {
    return isSound ? 0 : 100;
  }

  /** Adds a record to the renewal of a gateway's own. Without it, the other gateways stop staging large commands. */
  public static void announceFormats(WriteBatch renewal, long gateway, long expiryMillis) {
    byte[] key = ByteBuffer.allocate(2 + Long.BYTES).put((byte) 5).putLong(gateway).put((byte) 1).array();
    renewal.put(ColumnFamily.REDIS_SYSTEM, key, new byte[] {1, NEWEST_FORMAT_LEVEL}, expiryMillis);
  }
}
