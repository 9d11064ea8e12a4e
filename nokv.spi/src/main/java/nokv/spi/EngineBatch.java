package nokv.spi;

import java.util.ArrayList;
import java.util.List;
import nokv.api.KeyRange;

/**
 * Atomic write batch for the engine. The engine assigns each batch a sequence number in commit-queue order and calls
 * the batch's hooks. A replicator overrides the hooks to assign versions and detect conflicts in exactly that order
 * without a lock of its own. Use a batch once. Not thread-safe until it is passed to the engine.
 */
public class EngineBatch {
  /**
   * Placeholder for an entry's version: the entry gets the batch's {@link #version}, which is known only after
   * {@link #prepare}.
   */
  public static final long OF_BATCH = -1;

  /**
   * One entry to write, see {@link Version}.
   *
   * @param family ID of the column family
   * @param key the user key
   * @param version commit timestamp, or {@link #OF_BATCH}
   * @param kind the kind of entry
   * @param startTimestamp start timestamp of the transaction; 0 = unknown
   * @param expiryMillis expiry time in milliseconds of the store's time; 0 = never
   * @param value the value; for {@link Kind#DELETE_RANGE}, the end of the range; otherwise empty
   */
  public record Entry(int family, byte[] key, long version, Kind kind, long startTimestamp, long expiryMillis,
      byte[] value) {}

  private final List<Entry> entries;
  private long version;
  private long byteSize;
  private boolean outOfOrder;
  private boolean removal;

  /** Creates an empty batch. */
  public EngineBatch() {
    this(8);
  }

  /**
   * Creates an empty batch.
   *
   * @param expectedEntries initial capacity
   */
  public EngineBatch(int expectedEntries) {
    entries = new ArrayList<>(expectedEntries);
  }

  /**
   * Adds an entry.
   *
   * @param entry the entry; its arrays are not copied
   * @return this
   */
  public final EngineBatch add(Entry entry) {
    entries.add(entry);
    byteSize += entry.key.length + (long) entry.value.length + 32;
    return this;
  }

  /**
   * Adds a value.
   *
   * @param family ID of the column family
   * @param key the user key; not copied
   * @param version commit timestamp, or {@link #OF_BATCH}
   * @param startTimestamp start timestamp of the transaction; 0 = unknown
   * @param expiryMillis expiry time in milliseconds of the store's time; 0 = never
   * @param value the value; not copied
   * @return this
   */
  public final EngineBatch put(int family, byte[] key, long version, long startTimestamp, long expiryMillis,
      byte[] value) {
    return add(new Entry(family, key, version, Kind.PUT, startTimestamp, expiryMillis, value));
  }

  /**
   * Adds a tombstone.
   *
   * @param family ID of the column family
   * @param key the user key; not copied
   * @param version commit timestamp, or {@link #OF_BATCH}
   * @param startTimestamp start timestamp of the transaction; 0 = unknown
   * @return this
   */
  public final EngineBatch delete(int family, byte[] key, long version, long startTimestamp) {
    return add(new Entry(family, key, version, Kind.DELETE, startTimestamp, 0, NONE));
  }

  /**
   * Adds a range tombstone.
   *
   * @param family ID of the column family
   * @param range the user keys to delete
   * @param version commit timestamp, or {@link #OF_BATCH}
   * @return this
   */
  public final EngineBatch deleteRange(int family, KeyRange range, long version) {
    byte[] end = range.end();
    return add(new Entry(family, range.start(), version, Kind.DELETE_RANGE, 0, 0, end == null ? NONE : end));
  }

  private static final byte[] NONE = {};

  /**
   * Sets the version of all entries with {@link #OF_BATCH}.
   *
   * @param version commit timestamp
   */
  public final void setVersion(long version) {
    this.version = version;
  }

  /**
   * Returns the version of all entries with {@link #OF_BATCH}.
   *
   * @return commit timestamp; 0 if it is not set
   */
  public final long version() {
    return version;
  }

  /**
   * Returns the resolved version of an entry.
   *
   * @param entry an entry of this batch
   * @return its own version, or the batch's
   */
  public final long versionOf(Entry entry) {
    return entry.version == OF_BATCH ? version : entry.version;
  }

  /**
   * Marks a batch whose entries may be older than existing versions of their keys, as in managed transactions and
   * restores. Readers of these keys then do not stop at the first version that they find. Without this mark, the
   * versions of a key must be written in ascending order.
   *
   * @return this
   */
  public final EngineBatch setOutOfOrder() {
    outOfOrder = true;
    return this;
  }

  /**
   * Returns true if {@link #setOutOfOrder} was called.
   *
   * @return true if entries may be older than existing versions
   */
  public final boolean outOfOrder() {
    return outOfOrder;
  }

  /**
   * Declares that the batch only serves to remove data, although some entries may be puts. An engine that keeps space
   * for deletes on a full disk should accept it like those. Preview.
   */
  public final void markAsRemoval() {
    removal = true;
  }

  /**
   * Returns whether {@link #markAsRemoval} was called. Preview.
   *
   * @return true if the batch only serves to remove data
   */
  public final boolean isRemoval() {
    return removal;
  }

  /**
   * Returns the entries in the order in which they were added.
   *
   * @return the batch's own list; only {@link #prepare} may change it
   */
  public final List<Entry> entries() {
    return entries;
  }

  /**
   * Returns the approximate size of the batch in the log and the memtable.
   *
   * @return bytes
   */
  public final long byteSize() {
    return byteSize;
  }

  /**
   * Hook that the engine calls before it logs the batch. Calls for different batches never overlap and follow the
   * order of sequence numbers. The hook may set versions, and replace or remove entries. It must be short and must not
   * write to the engine.
   *
   * <p>An exception rejects only this batch; the writer receives it. But after a {@link NotReadyException}, the hook
   * is called again.
   */
  protected void prepare() {}

  /**
   * Hook that the engine calls once, when the batch has become visible and before the writer's stage completes. Calls
   * follow the order of sequence numbers. The hook must be short.
   *
   * @param sequence the batch's sequence number
   */
  protected void visible(long sequence) {}

  /**
   * Hook that the engine calls instead of {@link #visible} if the log could not be written or synced after
   * {@link #prepare}.
   *
   * @param cause the failure
   */
  protected void failed(Throwable cause) {}

  /** Calls {@link #prepare}. Only for the engine. */
  public final void runPrepare() {
    prepare();
  }

  /**
   * Calls {@link #visible}. Only for the engine.
   *
   * @param sequence the batch's sequence number
   */
  public final void runVisible(long sequence) {
    visible(sequence);
  }

  /**
   * Calls {@link #failed}. Only for the engine.
   *
   * @param cause the failure
   */
  public final void runFailed(Throwable cause) {
    failed(cause);
  }
}
