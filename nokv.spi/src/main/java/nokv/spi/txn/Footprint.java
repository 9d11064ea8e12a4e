package nokv.spi.txn;

import nokv.api.Codec;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.TransactionOptions;
import nokv.api.TransactionTooLargeException;
import org.jspecify.annotations.Nullable;

/**
 * Read and write set of a transaction, with a common size limit. The transactions of all replicators use it and differ
 * only in their commit protocol. Not thread-safe.
 */
public final class Footprint {
  private final boolean readOnly;
  private final long maxBytes;
  private final WriteSet writes = new WriteSet();
  private final @Nullable ReadSet reads;
  private boolean removal;

  /**
   * Creates an empty read and write set.
   *
   * @param options the transaction's isolation level and mode
   * @param maxBytes limit for keys, values and a fixed overhead for each; beyond it, methods throw
   *     {@link TransactionTooLargeException}
   */
  public Footprint(TransactionOptions options, long maxBytes) {
    readOnly = options.readOnly();
    this.maxBytes = maxBytes;
    // A read-only transaction is serializable at its start timestamp without validation.
    reads = options.serializable() && !readOnly ? new ReadSet() : null;
  }

  /**
   * Returns the write set.
   *
   * @return the writes so far
   */
  public WriteSet writes() {
    return writes;
  }

  /**
   * Returns the read set.
   *
   * @return the reads so far; null if the transaction does not validate reads
   */
  public @Nullable ReadSet reads() {
    return reads;
  }

  /**
   * Records that a key is read. Call it before the read.
   *
   * @param family ID of the column family
   * @param key the user key
   * @throws InvalidArgumentException if the key exceeds its limit
   */
  public void read(int family, byte[] key) {
    Limits.checkKey(key);
    if (reads == null) return;
    reads.addKey(family, key);
    checkSize(writes.byteSize());
  }

  /** Checks the size limit before a cursor is opened. {@link TransactionCursor} records the range. */
  public void scan() {
    if (reads != null) checkSize(writes.byteSize());
  }

  /**
   * Records a write. Copies the arrays.
   *
   * @param family ID of the column family
   * @param key the user key
   * @param value the value
   * @param expiryMillis expiry time in milliseconds of the store's time; 0 = never
   * @throws InvalidArgumentException if the key or value exceeds its limit, or the transaction is read-only
   */
  public void put(int family, byte[] key, byte[] value, long expiryMillis) {
    Limits.checkPut(family, key, value, expiryMillis);
    addWrite(family, key, new WriteSet.Write(value.clone(), expiryMillis));
  }

  /**
   * Records a deletion. Copies the key.
   *
   * @param family ID of the column family
   * @param key the user key
   * @throws InvalidArgumentException if the key exceeds its limit, or the transaction is read-only
   */
  public void delete(int family, byte[] key) {
    Limits.checkKey(key);
    addWrite(family, key, WriteSet.Write.DELETE);
  }

  /**
   * Records an addition to a counter. If the transaction has put or deleted the key, the result is a put. Otherwise it
   * is an {@linkplain WriteSet.Write#isAddition addition}, which reads and the commit must evaluate. Copies the key.
   * Preview.
   *
   * @param family ID of the column family
   * @param key the user key
   * @param delta the number to add
   * @param startTimestamp the transaction's start timestamp
   * @throws InvalidArgumentException like {@link #put}, or if the own write is no number, or the sum is too large
   */
  public void add(int family, byte[] key, long delta, long startTimestamp) {
    Limits.checkKey(key);
    var addition = new WriteSet.Write(Codec.LONG.encode(delta), WriteSet.Write.ADDITION);
    WriteSet.Write own = writes.get(family, key);
    if (own == null) {
      addWrite(family, key, addition);
      return;
    }
    Entry sum = addition.addTo(key, own.isAddition() ? own.addTo(key, null) : own.read(key, startTimestamp));
    addWrite(family, key, new WriteSet.Write(sum.value(), own.isAddition() ? own.expiryMillis() : sum.expiryMillis()));
  }

  /**
   * Throws {@link TransactionTooLargeException} if the records of a write set cannot have this size. Preview.
   */
  public void checkFits(long records, long keyAndValueBytes) {
    checkSize(records * WriteSet.OVERHEAD_BYTES + keyAndValueBytes);
  }

  /**
   * Returns the size limit. Preview.
   *
   * @return bytes
   */
  public long maxBytes() {
    return maxBytes;
  }

  /**
   * Returns what the reads and writes so far leave of the limit. Preview.
   *
   * @return bytes, as {@link WriteSet#byteSize} counts them
   */
  public long freeBytes() {
    return maxBytes - writes.byteSize() - readBytes();
  }

  /**
   * Declares that the writes only serve to remove data, although some may be puts. A full disk then accepts them like
   * deletes. Preview.
   */
  public void markAsRemoval() {
    removal = true;
  }

  /**
   * Returns whether {@link #markAsRemoval} was called. Preview.
   *
   * @return true if the writes only serve to remove data
   */
  public boolean isRemoval() {
    return removal;
  }

  private void addWrite(int family, byte[] key, WriteSet.Write write) {
    if (readOnly)
      throw new InvalidArgumentException("the transaction is read-only; begin a read-write transaction to write");
    var own = new FamilyKey(family, key.clone());
    if (writes.maxByteSizeWith(own, write) + readBytes() > maxBytes) checkSize(writes.byteSizeWith(own, write));
    writes.set(own, write);
  }

  private void checkSize(long writeBytes) {
    Limits.checkSize(writeBytes + readBytes(), maxBytes);
  }

  private long readBytes() {
    return reads == null ? 0 : reads.byteSize();
  }
}
