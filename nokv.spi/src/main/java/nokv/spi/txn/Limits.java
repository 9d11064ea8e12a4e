package nokv.spi.txn;

import java.time.Duration;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.TransactionTooLargeException;
import nokv.api.WriteBatch;

/**
 * Size limits of writes. Every method throws {@link InvalidArgumentException} if a limit is exceeded, unless stated
 * otherwise.
 */
public final class Limits {
  private static final int REDIS_HEADER_BYTES = 64;

  private Limits() {}

  /**
   * Checks that an application may write to a column family. Locks, registers and the replicator's state are in
   * families of their own: a foreign entry there damages a cluster, and keeps an embedded store from opening again.
   *
   * @param family ID of the column family
   */
  public static void checkFamily(int family) {
    if (isInternal(family) || family == ColumnFamily.FEED.id()) {
      throw new InvalidArgumentException(
          "column family " + family + " is reserved for NoKV's own records; use one from "
              + ColumnFamily.FIRST_APPLICATION_ID + " on, with ColumnFamily.of");
    }
  }

  /**
   * Returns true if a column family holds records of the cluster or of a node instead of data.
   *
   * @param family ID of the column family
   * @return true for locks, registers and the replicator's state
   */
  public static boolean isInternal(int family) {
    return family == ColumnFamily.LOCK.id() || family == ColumnFamily.LOCAL.id()
        || family == ColumnFamily.REGISTER.id();
  }

  /**
   * Checks the length of a key.
   *
   * @param key the user key
   */
  public static void checkKey(byte[] key) {
    if (key.length > KvStore.MAX_KEY_BYTES) {
      throw new InvalidArgumentException("a key of " + key.length + " bytes; the limit is " + KvStore.MAX_KEY_BYTES);
    }
  }

  /**
   * Checks a write to a family of applications.
   *
   * @param key the user key
   * @param value the value
   * @param expiryMillis expiry time in milliseconds since 1970; 0 = never
   */
  public static void checkPut(byte[] key, byte[] value, long expiryMillis) {
    checkPut(ColumnFamily.DEFAULT.id(), key, value, expiryMillis);
  }

  /**
   * Checks a write.
   *
   * @param family ID of the column family. In {@link ColumnFamily#REDIS} a value may be a few bytes longer, because a
   *     string of the maximum length is stored with a header
   * @param key the user key
   * @param value the value
   * @param expiryMillis expiry time in milliseconds since 1970; 0 = never
   */
  public static void checkPut(int family, byte[] key, byte[] value, long expiryMillis) {
    checkKey(key);
    int header = family == ColumnFamily.REDIS.id() ? REDIS_HEADER_BYTES : 0;
    if (value.length > KvStore.MAX_VALUE_BYTES + header) {
      throw new InvalidArgumentException(
          "a value of " + value.length + " bytes; the limit is " + KvStore.MAX_VALUE_BYTES);
    }
    if (expiryMillis < 0)
      throw new InvalidArgumentException(
          "an expiry of " + expiryMillis + "; it is milliseconds since 1970, or 0 for never");
  }

  /**
   * Checks the size of a transaction or batch.
   *
   * @param bytes its size
   * @param limit the limit in bytes
   * @throws TransactionTooLargeException if the size exceeds the limit
   */
  public static void checkSize(long bytes, long limit) {
    if (bytes > limit) {
      throw new TransactionTooLargeException("a transaction or batch of " + bytes + " bytes; the limit is " + limit
          + ". Split it, or raise txn.max_transaction_size");
    }
  }

  /**
   * Returns the time {@code ttl} after {@code nowMillis}. A lifetime below 1 ms counts as 1 ms.
   *
   * @param nowMillis milliseconds since 1970
   * @param ttl the lifetime, above 0
   * @return milliseconds since 1970
   */
  public static long expiry(long nowMillis, Duration ttl) {
    if (ttl.isNegative() || ttl.isZero())
      throw new InvalidArgumentException("a time to live of " + ttl + "; it must be above 0");
    try {
      return Math.addExact(nowMillis, Math.max(1, ttl.toMillis()));
    } catch (ArithmeticException e) {
      throw new InvalidArgumentException("a time to live of " + ttl + " is too long; write the entry without one", e);
    }
  }

  /**
   * Checks the bounds of a range.
   *
   * @param range the user keys
   */
  public static void checkRange(KeyRange range) {
    checkKey(range.start());
    byte[] end = range.end();
    // The end may be one byte longer than a key: the successor of the longest key.
    if (end != null && end.length > KvStore.MAX_KEY_BYTES + 1)
      throw new InvalidArgumentException(
          "a range end of " + end.length + " bytes; the limit is " + (KvStore.MAX_KEY_BYTES + 1));
  }

  /**
   * Checks the size of a batch. The limit does not apply to a single value, nor to one that is followed by a short
   * head of its item, see {@link KeyGroups}. Preview.
   *
   * @param batch the writes
   * @param maxBytes the limit of a transaction
   */
  public static void checkBatch(WriteBatch batch, long maxBytes) {
    if (batch.size() <= 1 || batch.byteSize() <= maxBytes) return;
    boolean oneValue = batch.size() == 2 && batch.writes().getFirst() instanceof WriteBatch.Put value
        && batch.writes().getLast() instanceof WriteBatch.Put head && value.family().id() == KeyGroups.FAMILY
        && KeyGroups.endOfTail(value.key()) != null && head.value().length <= WriteSet.OVERHEAD_BYTES;
    if (!oneValue) checkSize(batch.byteSize(), maxBytes);
  }
}
