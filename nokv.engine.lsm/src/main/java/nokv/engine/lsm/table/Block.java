package nokv.engine.lsm.table;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * A sorted run of entries with prefix compression. Every {@value #RESTART_INTERVAL}th entry, a restart, stores its
 * whole user part; the others store only the bytes that differ from the previous entry.
 * <pre>
 *  +----------------+-------------+----------------+--------------+-------------+----------------+
 *  | restarts 1 … m | heads 0 … n | trailers 0 … n | values 0 … n | count (u32) | trailers (u32) |
 *  +----------------+-------------+----------------+--------------+-------------+----------------+
 *  head:                                                          restart:
 *  +-----------------+-------------------+----------------+----------+   +------------+-------------+
 *  | shared (varint) | unshared (varint) | value (varint) | unshared |   | head (u32) | value (u32) |
 *  +-----------------+-------------------+----------------+----------+   +------------+-------------+
 * </pre>
 * {@code shared} and {@code unshared} are lengths within the user part; {@code value} is the length of the value with
 * its header. {@code shared} is the length of the common prefix; earlier releases stored less for some long keys, so
 * the search must not take it for the longest one. A restart holds the offsets of its head and its value; the first
 * entry needs none. {@code count} is the number of entries, and {@code trailers} the offset of the first trailer.
 *
 * <p>The data that a search reads is adjacent: the heads of a block with values of 100 bytes take 4 cache lines, while
 * its entries take 65. Thread-safe; immutable except for the mark of the cache.
 */
final class Block extends BlockCache.CacheEntry {
  static final int RESTART_INTERVAL = 16;
  static final int RESTART_BYTES = 8;
  static final int TAIL_BYTES = 8;

  private static final VarHandle INT = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);
  /** Memory of a cached block beside its bytes: this object, the array header and its share of the cache's queue. */
  private static final int OVERHEAD_BYTES = 150;

  /** The block, possibly followed by other bytes. */
  final byte[] bytes;
  final int entries;
  private final int heads;
  private final int trailers;

  private Block(byte[] bytes, int entries, int trailers) {
    this.bytes = bytes;
    this.entries = entries;
    this.heads = Math.max(0, restarts(entries) - 1) * RESTART_BYTES;
    this.trailers = trailers;
  }

  /** Returns the block in the first {@code length} bytes, or null if they cannot be one. */
  static @Nullable Block of(byte[] bytes, int length) {
    if (length < TAIL_BYTES) return null;
    int entries = getInt(bytes, length - TAIL_BYTES);
    int trailers = getInt(bytes, length - Integer.BYTES);
    if (entries < 0 || trailers < 0 || trailers + (long) entries * InternalKey.TRAILER_BYTES > length - TAIL_BYTES)
      return null;
    var block = new Block(bytes, entries, trailers);
    return block.heads > trailers ? null : block;
  }

  /** Returns the number of restarts for a number of entries, the first entry included. */
  static int restarts(int entries) {
    return (entries + RESTART_INTERVAL - 1) / RESTART_INTERVAL;
  }

  @Override
  int weight() {
    return bytes.length + OVERHEAD_BYTES;
  }

  static int getInt(byte[] bytes, int at) {
    return (int) INT.get(bytes, at);
  }

  static void putInt(byte[] bytes, int at, int value) {
    INT.set(bytes, at, value);
  }

  /** Returns the offset of a restart's head. */
  int headAt(int restart) {
    return restart == 0 ? heads : getInt(bytes, (restart - 1) * RESTART_BYTES);
  }

  /** Returns the offset of a restart's value. */
  int valueAt(int restart) {
    return restart == 0 ? trailerAt(entries) : getInt(bytes, (restart - 1) * RESTART_BYTES + Integer.BYTES);
  }

  int trailerAt(int entry) {
    return trailers + entry * InternalKey.TRAILER_BYTES;
  }

  /** Returns the last restart whose key is before {@code key}. If there is none, returns the first restart. */
  int lastRestartBefore(byte[] key, int length) {
    int low = 0;
    int high = restarts(entries) - 1;
    while (low < high) {
      int middle = (low + high + 1) >>> 1;
      if (compareToRestart(key, length, middle) > 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  private int compareToRestart(byte[] key, int length, int restart) {
    int at = headAt(restart) + 1;
    int userLength = bytes[at++];
    if (userLength < 0) {
      userLength = (int) Varint.get(bytes, at - 1);
      at += Varint.bytes(userLength) - 1;
    }
    while (bytes[at++] < 0) { /* skip the length of the value */ }
    int keyUserLength = length - InternalKey.TRAILER_BYTES;
    int common = commonPrefix(key, 0, keyUserLength, at, userLength);
    if (common < keyUserLength && common < userLength) return (key[common] & 0xff) - (bytes[at + common] & 0xff);
    if (keyUserLength != userLength) return keyUserLength - userLength;
    return InternalKey.compareTrailers(key, keyUserLength, bytes, trailerAt(restart * RESTART_INTERVAL));
  }

  /** The result of a search. */
  enum SearchResult { FOUND, ABSENT, CHECK_NEXT_BLOCK }

  /*
   * How a point search works
   *
   * Problem: prefix compression would require a search to rebuild each key before it can compare it.
   *
   * Idea: the number of shared bytes alone decides many comparisons. The search starts at the last restart before the
   * target. `matched` is the number of leading bytes that the user parts of the previous entry and the target have in
   * common.
   *
   * Invariant: the previous entry is less than the target. So at byte `matched` it either has the smaller byte or has
   * ended. The next entry shares `shared` bytes with the previous one:
   * - shared > matched: it has the same smaller byte, so it is less than the target too, and `matched` stays the same.
   *   Nothing is compared.
   * - otherwise: it equals the target up to `shared`, and its other bytes are compared with the target from there on.
   *
   * At a restart `matched` is 0. If the user parts are equal, the trailers decide.
   */

  /**
   * Searches the block for an entry that {@code lookup} accepts. Returns {@code BEYOND_THIS_BLOCK} if all entries are
   * before the target or were not accepted; the next block may then hold one.
   */
  SearchResult find(PointLookup lookup) {
    if (entries == 0) return SearchResult.CHECK_NEXT_BLOCK;
    byte[] target = lookup.target();
    int targetUser = lookup.userLength();
    int restart = lastRestartBefore(target, lookup.length());
    int at = headAt(restart);
    int value = valueAt(restart);
    int matched = 0;
    for (int entry = restart * RESTART_INTERVAL; entry < entries; entry++) {
      // The lengths are decoded inline, as in {@link BlockIterator#next}: nearly all of them take one byte.
      int shared = bytes[at++];
      if (shared < 0) {
        shared = (int) Varint.get(bytes, at - 1);
        at += Varint.bytes(shared) - 1;
      }
      int unshared = bytes[at++];
      if (unshared < 0) {
        unshared = (int) Varint.get(bytes, at - 1);
        at += Varint.bytes(unshared) - 1;
      }
      int valueLength = bytes[at++];
      if (valueLength < 0) {
        valueLength = (int) Varint.get(bytes, at - 1);
        at += Varint.bytes(valueLength) - 1;
      }
      if (shared <= matched) {
        int common = shared + commonPrefix(target, shared, targetUser - shared, at, unshared);
        if (common == shared + unshared) {
          // With equal user parts, this entry is a version of the key. Otherwise it is a prefix, and the target comes
          // later.
          if (common == targetUser && accept(lookup, trailerAt(entry), value, valueLength)) return SearchResult.FOUND;
        } else if (common == targetUser || (bytes[at + common - shared] & 0xff) > (target[common] & 0xff)) {
          return SearchResult.ABSENT;
        }
        matched = common;
      }
      at += unshared;
      value += valueLength;
    }
    return SearchResult.CHECK_NEXT_BLOCK;
  }

  private boolean accept(PointLookup lookup, int trailer, int value, int valueLength) {
    long version = ~InternalKey.getLong(bytes, trailer);
    long sequence = ~InternalKey.getLong(bytes, trailer + Long.BYTES);
    return lookup.accept(version, sequence, bytes, value, valueLength);
  }

  /**
   * Returns how many leading bytes the user parts of an entry and a target have in common, or -1 if the entry is not
   * before the target. The first {@code shared} bytes must be equal; {@code at} is the offset of the others.
   */
  int commonPrefixIfBefore(byte[] target, int shared, int at, int unshared, int entry) {
    int targetUser = target.length - InternalKey.TRAILER_BYTES;
    int common = shared + commonPrefix(target, shared, targetUser - shared, at, unshared);
    boolean before = common < shared + unshared
        ? common < targetUser && (bytes[at + common - shared] & 0xff) < (target[common] & 0xff)
        : common < targetUser || InternalKey.compareTrailers(bytes, trailerAt(entry), target, targetUser) < 0;
    return before ? common : -1;
  }

  /**
   * Returns the length of the common prefix. Compares eight bytes at a time: the target and the heads are both followed
   * by trailers, so the reads stay within the arrays.
   */
  private int commonPrefix(byte[] target, int from, int length, int at, int unshared) {
    int maxLength = Math.min(length, unshared);
    int i = 0;
    while (i < maxLength) {
      long difference = InternalKey.getLong(target, from + i) ^ InternalKey.getLong(bytes, at + i);
      if (difference != 0) return Math.min(maxLength, i + Long.numberOfLeadingZeros(difference) / Byte.SIZE);
      i += Long.BYTES;
    }
    return maxLength;
  }
}
