package nokv.protocol.resp.commands.storage.staging;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.storage.record.Metadata;

/*
 * How the collector distinguishes staged elements from garbage
 *
 * No key refers to them, just as to the elements of a deleted key. So the writer holds a lease on their element
 * version, and the collector leaves them alone meanwhile. A crash leaves a lease that is not renewed.
 *
 * The lease only saves work: a writer may be paused beyond it, and then commit. So both that commit and the collector
 * write the version's end record. The writer's transaction began before the elements existed, so one of the two fails
 * with a conflict, or the collector reads the metadata record that refers to them.
 */
/** The system records about staged elements, see {@code docs/reference/formats/redis.md}. */
public final class StagingRecords {
  static final long RENEWAL_MILLIS = Duration.ofSeconds(10).toMillis();
  public static final long LEASE_MILLIS = Duration.ofMinutes(1).toMillis();
  private static final long LIFETIME_MILLIS = Duration.ofHours(1).toMillis();
  private static final long END_LIFETIME_MILLIS = Duration.ofMinutes(10).toMillis();
  private static final ColumnFamily FAMILY = ColumnFamily.REDIS_SYSTEM;
  private static final byte RECORD = 10;
  private static final byte LEASE = 0;
  private static final byte RESYNC = 1;
  private static final byte END = 2;
  private static final int KIND_OFFSET = 1 + Long.BYTES;
  private static final KeyRange ALL = KeyRange.prefix(new byte[] {RECORD});
  private static final byte[] PLAIN = {Metadata.FORMAT_VERSION};
  private static final byte[] LEASE_VALUE = {Metadata.FORMAT_VERSION, 1};

  private StagingRecords() {}

  private static byte[] key(long elementVersion, byte kind) {
    return ByteBuffer.allocate(KIND_OFFSET + 1).put(RECORD).putLong(elementVersion).put(kind).array();
  }

  static void lease(WriteBatch writes, long elementVersion, long nowMillis) {
    writes.put(FAMILY, key(elementVersion, LEASE), LEASE_VALUE, nowMillis + LIFETIME_MILLIS);
  }

  /** Not part of the commit, which would conflict with the lease's own writes. */
  static void release(WriteBatch writes, long elementVersion) {
    writes.delete(FAMILY, key(elementVersion, LEASE));
  }

  /** Adds the end record to the transaction that publishes elements. */
  static void end(Transaction publisher, long elementVersion, long nowMillis) {
    publisher.put(FAMILY, key(elementVersion, END), PLAIN, nowMillis + END_LIFETIME_MILLIS);
  }

  /** Makes sure that elements are never published after this transaction has committed. */
  public static void revoke(Transaction collector, long elementVersion) {
    if (collector.get(FAMILY, key(elementVersion, END)) == null) collector.delete(FAMILY, key(elementVersion, END));
  }

  /** Returns the element versions that a running command may still publish. */
  public static Set<Long> leased(Reader state, long nowMillis) {
    var versions = new HashSet<Long>();
    for (Entry each : state.entries(FAMILY, ALL)) {
      long version = ByteBuffer.wrap(each.key()).getLong(1);
      boolean lapsed = nowMillis - Timestamp.physicalMillis(each.version()) > LEASE_MILLIS;
      if (each.key()[KIND_OFFSET] == LEASE && !lapsed) versions.add(version);
      else if (each.key()[KIND_OFFSET] == END) versions.remove(version);
    }
    return versions;
  }

  /** Makes all gateways send their replicas a new copy after this commit. */
  public static void demandResync(Transaction publisher, long nowMillis) {
    publisher.put(FAMILY, key(publisher.startTimestamp(), RESYNC), PLAIN, nowMillis + LIFETIME_MILLIS);
  }

  /** Returns true if a commit after a version has called {@link #demandResync}. */
  public static boolean needsResync(Reader state, long version) {
    try (var records = state.stream(FAMILY, ALL)) {
      return records.anyMatch(each -> each.version() > version && each.key()[KIND_OFFSET] == RESYNC);
    }
  }
}
