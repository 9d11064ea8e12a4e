package nokv.protocol.resp.commands.storage.collection;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.txn.ReadSet;
import org.jspecify.annotations.Nullable;

/**
 * The values of the elements that a command names, by their position in byte order. A scan costs a fraction of a lookup
 * for each record. So many elements are read by a scan, for as long as they are close together. Not thread-safe.
 */
final class PrefetchedElements {
  /** The first pages of a scan in a cluster are small, so for fewer elements it takes more requests. */
  private static final int MIN_SCANNED = 8 * HeapGuard.MAX_READ_TOGETHER;
  /** From so many on, it pays to ask first whether their whole range is empty, as in a load in order. */
  private static final int MIN_PROBED = 64;
  /** A scan may pass some other records at first, and a few more for each element, up to a maximum in a row. */
  private static final int FIRST_SKIPS = 24;
  private static final int SKIPS_PER_ELEMENT = 3;
  private static final int MAX_SKIPS = 1024;
  /** Bytes that count as much as another record. */
  private static final int BYTES_PER_SKIP = 256;
  private static final byte[] EMPTY = {};

  final byte kind;
  private final RedisCollection collection;
  private final Keyspace keys;
  /** Sorted and distinct up to {@link #count}. */
  private final byte[][] elements;
  private final int count;
  private final byte[] @Nullable [] values;
  /** Null = no element expires. */
  private long @Nullable [] expiries;
  private int lastFound;

  /** All elements are absent until {@link #read}. */
  PrefetchedElements(RedisCollection collection, byte kind, List<byte[]> named) {
    this.collection = collection;
    this.keys = collection.keys;
    this.kind = kind;
    elements = named.toArray(new byte[0][]);
    Arrays.sort(elements, Arrays::compareUnsigned);
    int distinct = 0;
    for (byte[] each : elements) {
      if (distinct == 0 || !Arrays.equals(each, elements[distinct - 1])) elements[distinct++] = each;
    }
    count = distinct;
    values = new byte[count][];
  }

  /** Returns the position of an element; negative = the command has not named it. */
  int find(byte[] element) {
    // A command uses an element several times in a row, and often names them in order.
    for (int i = lastFound; i < Math.min(count, lastFound + 2); i++) {
      if (!Arrays.equals(elements[i], element)) continue;
      lastFound = i;
      return i;
    }
    int found = Arrays.binarySearch(elements, 0, count, element, Arrays::compareUnsigned);
    if (found >= 0) lastFound = found;
    return found;
  }

  byte @Nullable [] value(int position) {
    return values[position];
  }

  long expiryMillis(int position) {
    return expiries == null ? 0 : expiries[position];
  }

  /** @param value null = absent */
  void set(int position, byte @Nullable [] value, long expiryMillis) {
    values[position] = value;
    if (expiries == null && expiryMillis != 0) expiries = new long[count];
    if (expiries != null) expiries[position] = expiryMillis;
  }

  /** Reads the elements in groups, between which the guard can look at the heap. */
  void read() {
    if (count > HeapGuard.MAX_READ_TOGETHER || collection.hasExpiringElements()) keys.view.pinSnapshot();
    // Only a batch on the data of this process has not fetched them already.
    boolean cheap = MemoryOnly.isActive() && !keys.limit.isOnLoop() && keys.view.hasSnapshot();
    if (cheap && count >= MIN_PROBED && areAllAbsent()) return;
    for (int from = 0, nextScan = 0; from < count;) {
      if (from >= nextScan && count - from >= MIN_SCANNED) {
        from = scan(from);
        nextScan = from + MIN_SCANNED;
      } else {
        from = lookUp(from);
      }
    }
  }

  private boolean areAllAbsent() {
    try (Cursor cursor = keys.scan(recordsFrom(0), Direction.FORWARD)) {
      return !cursor.next();
    }
  }

  private KeyRange recordsFrom(int position) {
    return new KeyRange(collection.elementKey(kind, elements[position]),
        ReadSet.behind(collection.elementKey(kind, elements[count - 1])));
  }

  /** Returns the position of the first element that is left to read. */
  private int scan(int from) {
    KeyRange records = recordsFrom(from);
    int offset = records.start().length - elements[from].length;
    int next = from;
    try (Cursor cursor = keys.scan(records, Direction.FORWARD)) {
      for (long skips = FIRST_SKIPS; skips > 0 && next < count;) {
        if (!cursor.next()) return count;
        keys.limit.count(1);
        byte[] key = cursor.key();
        int before = next;
        while (compare(next, key, offset) < 0) next++;
        if (compare(next, key, offset) == 0) keep(next++, cursor.value(), cursor.expiryMillis());
        else skips -= 1 + (key.length + cursor.valueView().byteSize()) / BYTES_PER_SKIP;
        skips = Math.min(MAX_SKIPS, skips + (long) SKIPS_PER_ELEMENT * (next - before));
      }
    }
    return next;
  }

  private int compare(int position, byte[] key, int offset) {
    return Arrays.compareUnsigned(elements[position], 0, elements[position].length, key, offset, key.length);
  }

  /** Reads one group, and returns the position after it. */
  private int lookUp(int from) {
    int to = Math.min(count, from + HeapGuard.MAX_READ_TOGETHER);
    var encoded = new ArrayList<byte[]>(to - from);
    for (int i = from; i < to; i++) encoded.add(collection.elementKey(kind, elements[i]));
    if (collection.hasExpiringElements()) {
      keys.prefetch(encoded);
      for (int i = from; i < to; i++) {
        Entry entry = keys.view.reader.getEntry(Keyspace.REDIS, encoded.get(i - from));
        if (entry != null) keep(i, entry.value(), entry.expiryMillis());
      }
    } else {
      List<byte @Nullable []> found = keys.view.reader.multiGet(Keyspace.REDIS, encoded);
      for (int i = from; i < to; i++) if (found.get(i - from) instanceof byte[] value) keep(i, value, 0);
    }
    return to;
  }

  private void keep(int position, byte[] value, long expiryMillis) {
    keys.heap.count(HeapGuard.RECORD_BYTES + value.length);
    set(position, value.length == 0 ? EMPTY : value, expiryMillis);
  }
}
