package nokv.protocol.resp.commands.storage.cache;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.wire.ByteString;
import nokv.runtime.fetch.FetchWaits;
import nokv.spi.ForwardingReader;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How a gateway reads elements without asking the cluster
 *
 * Every change of a collection's elements writes its metadata record in the same transaction. So elements that a
 * gateway has seen at one version of that record are still the same whenever a transaction reads this version, and the
 * read of the record stands for theirs when a serializable commit is validated. No lease or invalidation is needed.
 *
 * A transaction takes what the `ElementCache` knows of a collection when it first touches an element. It adds what it
 * reads and writes, so that it always holds the elements as the transaction sees them. After the commit it puts them
 * back, under the version of the commit if it has written the metadata record: no other commit of that record came in
 * between, or this one had failed. A transaction that fails puts nothing back.
 *
 * Elements with the transaction's own element version cannot be in the store, so a new collection needs no read at all.
 *
 * The records of consumer groups and producers are not cached, nor the pieces of strings.
 */
/**
 * Reads and writes for a transaction of a gateway, and keeps the elements of collections in memory. Not thread-safe.
 */
public final class ElementReader extends ForwardingReader<Transaction> {
  /** A transaction that holds more than this forgets all elements, and reads from the store from then on. */
  private static final long MAX_BYTES = 4 << 20;
  /** Number of list items that are read on each side of a missing one: a queue is read item by item. */
  private static final int ITEMS_AHEAD = 32;
  private static final int MAX_NOTED_READS = 1000;

  /** A collection that the transaction has touched. */
  private static final class Touched {
    final KnownElements elements;
    /** Version of the metadata record; 0 = the transaction has written it. */
    long version;
    boolean exists;
    boolean elementsWritten;
    boolean missedItem;

    Touched(KnownElements elements) {
      this.elements = elements;
    }
  }

  private final ElementCache cache;
  private final long start;
  private final Map<ByteString, Touched> collections = new HashMap<>();
  private final List<ElementCursor> openCursors = new ArrayList<>();
  /** The keys of the first records that were read and are no cached elements. */
  private final List<byte[]> reads = new ArrayList<>();
  private long bytes;
  private boolean full;
  private boolean scannedKeys;
  private long readTimeoutMillis;
  /** Null outside {@link #arrivalOf}. */
  private @Nullable CompletionStage<?> arriving;

  public ElementReader(Transaction transaction, ElementCache cache) {
    super(transaction);
    this.cache = cache;
    this.start = inner.startTimestamp();
  }

  /** Commits the transaction, and hands the elements to the cache if that succeeds. */
  public CompletionStage<Long> commit() {
    if (collections.isEmpty()) return inner.commitAsync();
    return Stages.plain(inner.commitAsync().thenApply(version -> {
      collections.forEach((key, touched) -> {
        if (!touched.exists || touched.elementsWritten && touched.version != 0) return;
        cache.put(key, touched.elements, touched.version == 0 ? version : touched.version, start);
      });
      return version;
    }));
  }

  /**
   * Returns the keys that the transaction has read, as clients name them; of very many, the first ones. Null = it has
   * scanned keys.
   */
  public @Nullable List<ByteString> usedKeys() {
    if (scannedKeys) return null;
    return reads.stream().filter(key -> RedisKey.findTerminator(key) >= 0)
        .map(key -> new ByteString(RedisKey.userKey(key))).toList();
  }

  /** Returns the length of an element key without the element itself; 0 = the record is not of a cached kind. */
  private int prefixLength(ColumnFamily family, byte[] key) {
    int terminator = full || !family.equals(ColumnFamily.REDIS) ? -1 : RedisKey.findTerminator(key);
    int length = terminator + RedisKey.DATABASE_END + 1 + Long.BYTES;
    if (terminator < 0 || key.length < length || key.length > KvStore.MAX_KEY_BYTES) return 0;
    return switch (RedisKey.kind(key, terminator)) {
      case ElementKind.HASH_FIELD, ElementKind.SET_MEMBER, ElementKind.ZSET_MEMBER,
          ElementKind.ZSET_SCORE, ElementKind.LIST_ITEM, ElementKind.STREAM_ENTRY,
          ElementKind.RANK_PARTITION, ElementKind.MODULE_RECORD, ElementKind.TREE_NODE, ElementKind.LIST_LEAF ->
        length;
      default -> 0;
    };
  }

  /** Returns the collection of an element key. */
  private Touched touch(byte[] key, int prefixLength) {
    var metadataKey = new ByteString(RedisKey.metadataKey(key, prefixLength - Long.BYTES - 1 - RedisKey.DATABASE_END));
    Touched touched = collections.get(metadataKey);
    if (touched == null) {
      Entry metadata = inner.getEntry(ColumnFamily.REDIS, metadataKey.bytes());
      long version = metadata == null ? 0 : metadata.version();
      touched = new Touched(cache.take(metadataKey, version, start));
      touched.version = version;
      touched.exists = metadata != null;
      collections.put(metadataKey, touched);
      bytes += touched.elements.bytes() + key.length;
    }
    if (ByteBuffer.wrap(key).getLong(prefixLength - Long.BYTES) == start && touched.elements.knownEnd(key) == null) {
      byte[] prefix = Arrays.copyOf(key, prefixLength);
      addRange(touched.elements, prefix, Objects.requireNonNull(KeyRange.prefixEnd(prefix)));
    }
    return touched;
  }

  public void put(KnownElements elements, byte[] key, @Nullable Entry entry) {
    bytes -= elements.bytes();
    elements.put(key, entry);
    bytes += elements.bytes();
  }

  void addRange(KnownElements elements, byte[] from, byte[] to) {
    bytes -= elements.bytes();
    elements.addRange(from, to);
    bytes += elements.bytes();
  }

  /** Call it at the start of a read or write: open cursors go on with what they have. */
  private void checkSize() {
    if (bytes > MAX_BYTES && !full) keepNoElements();
  }

  /** Makes all further reads go to the store, which is cheaper if it has a replica in this process. */
  public void keepNoElements() {
    full = true;
    collections.clear();
  }

  /** Writes a record; a null value deletes it. */
  public void write(ColumnFamily family, byte[] key, byte @Nullable [] value, long expiryMillis) {
    // A cursor does not show the writes that come after its start.
    while (!openCursors.isEmpty()) openCursors.removeLast().leaveMemory();
    checkSize();
    int prefixLength = prefixLength(family, key);
    Touched touched = prefixLength == 0 ? null : touch(key, prefixLength);
    if (value == null) inner.delete(family, key);
    else inner.put(family, key, value, expiryMillis);
    if (touched != null) {
      byte[] copy = key.clone();
      put(touched.elements, copy, value == null ? null : new Entry(copy, value.clone(), 0, expiryMillis));
      touched.elementsWritten = true;
    } else if (family.equals(ColumnFamily.REDIS) && collections.get(new ByteString(key)) instanceof Touched described) {
      described.version = 0;
      described.exists = value != null;
    }
  }

  @SuppressWarnings("ReferenceEquality")
  boolean isVisible(Entry known) {
    return known != KnownElements.ABSENT && !Timestamp.expired(known.expiryMillis(), start);
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    return getEntry(family, key) instanceof Entry entry ? entry.value() : null;
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    checkSize();
    int prefixLength = prefixLength(family, key);
    if (prefixLength == 0) {
      if (family.equals(ColumnFamily.REDIS) && reads.size() < MAX_NOTED_READS) reads.add(key);
      if (readTimeoutMillis == 0) return inner.getEntry(family, key);
      return FetchWaits.await(() -> await(inner.getEntryAsync(family, key)));
    }
    Touched touched = touch(key, prefixLength);
    Entry known = touched.elements.get(key);
    if (known == null && key[prefixLength - Long.BYTES - 1] == ElementKind.LIST_ITEM) {
      if (touched.missedItem) readItemsAround(touched.elements, key, prefixLength);
      touched.missedItem = true;
      known = touched.elements.get(key);
    }
    if (known == null) {
      known = inner.getEntry(family, key);
      put(touched.elements, known == null ? key.clone() : known.key(), known);
    }
    return known != null && isVisible(known)
        ? new Entry(key.clone(), known.value().clone(), known.version(), known.expiryMillis())
        : null;
  }

  /**
   * Limits the wait for a metadata record, which is the first that a command reads of a key.
   *
   * @param millis after that the read throws {@link RerunException}; 0 = it waits until the request's deadline
   */
  public void setReadTimeout(long millis) {
    readTimeoutMillis = millis;
  }

  private @Nullable Entry await(CompletionStage<@Nullable Entry> read) {
    CompletableFuture<@Nullable Entry> answer = read.toCompletableFuture();
    try {
      return answer.get(readTimeoutMillis, TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      throw new RerunException(RerunException.Reason.LATE_READ, answer);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Stages.await(answer);
    } catch (ExecutionException e) {
      return Stages.await(answer); // throws the cause
    }
  }

  private void readItemsAround(KnownElements elements, byte[] key, int prefixLength) {
    long position = ByteBuffer.wrap(key).getLong(prefixLength);
    // The neighbour on the side that a queue has consumed is known.
    boolean forward = elements.get(item(key, prefixLength, position - 1)) != null;
    byte[] from = item(key, prefixLength, forward ? position : position - ITEMS_AHEAD + 1);
    byte[] to = item(key, prefixLength, forward ? position + ITEMS_AHEAD : position + 1);
    try (var cursor = new ElementCursor(this, inner, elements, from, to, forward)) {
      cursor.next();
    }
  }

  private static byte[] item(byte[] key, int prefixLength, long position) {
    return ByteBuffer.allocate(prefixLength + Long.BYTES).put(key, 0, prefixLength).putLong(position).array();
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> keys) {
    checkSize();
    var unknown = new ArrayList<byte[]>(keys.size());
    for (byte[] key : keys) {
      int prefixLength = prefixLength(family, key);
      if (prefixLength == 0 || touch(key, prefixLength).elements.get(key) == null) unknown.add(key);
    }
    if (unknown.size() > (arriving == null ? 1 : 0)) inner.prefetch(family, unknown);
    if (arriving != null) arriving = arrival(inner, unknown);
  }

  /** Returns a stage that completes when the keys that were announced to a reader have arrived or failed. */
  public static CompletionStage<?> arrival(Reader reader, List<byte[]> announced) {
    for (byte[] key : announced) {
      // All arrive together, except those that were at hand.
      CompletableFuture<?> read = reader.getEntryAsync(ColumnFamily.REDIS, key).toCompletableFuture();
      if (!read.isDone()) return read;
    }
    return CompletableFuture.completedFuture(null);
  }

  /** Runs an action that announces keys, and returns a stage that completes when they have arrived or failed. */
  public CompletionStage<?> arrivalOf(Runnable announcement) {
    arriving = CompletableFuture.completedFuture(null);
    try {
      announcement.run();
      return Objects.requireNonNull(arriving);
    } finally {
      arriving = null;
    }
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    prefetch(family, keys);
    var values = new ArrayList<byte @Nullable []>(keys.size());
    for (byte[] key : keys) values.add(get(family, key));
    return values;
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    checkSize();
    byte[] from = range.start();
    byte[] to = range.end();
    scannedKeys |= family.equals(ColumnFamily.REDIS) && RedisKey.elementOffset(from) == 0;
    int prefixLength = prefixLength(family, from);
    if (prefixLength == 0 || to == null
        || Arrays.compareUnsigned(to, KeyRange.prefixEnd(Arrays.copyOf(from, prefixLength))) > 0) {
      return inner.scan(family, range, direction);
    }
    var cursor = new ElementCursor(this, inner, touch(from, prefixLength).elements, from, to,
        direction == Direction.FORWARD);
    openCursors.add(cursor);
    return cursor;
  }

  void onClosed(ElementCursor cursor) {
    openCursors.remove(cursor);
  }
}
