package nokv.protocol.resp.commands.data;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;
import nokv.api.BusyException;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.OutcomeUnknownException;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingTransaction;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.Footprint;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.Stages;
import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;

/*
 * How a large command becomes small commits
 *
 * A commit holds up all writers of its node or region, for some microseconds per record. So once a request has written
 * many elements, this transaction keeps all elements apart, by collection. Before the commit it stages each collection
 * with many changes: it writes the new state in small batches, under an element version that no metadata record has.
 * The commit then only switches the metadata records. Commands, scripts and EXEC see none of this, and stay atomic.
 *
 * - Every change of a collection writes its metadata record, and every reader of elements reads it. So this record
 *   alone detects conflicts, and reads of elements are not validated.
 * - The element version is random: on a node, another transaction may have the same start timestamp. It is above all
 *   timestamps, so that the collectors of earlier releases keep the elements or make the commit fail.
 * - A `StepsRecord` keeps `OrphanCollector` away. After a crash it expires.
 * - A flush that deletes staged elements deletes the metadata record first, even an absent one: the commit fails.
 * - A transaction that scans keys stages nothing, because it would conflict with its own batches.
 */
/** A transaction whose elements may exceed the store's limit. All its methods may block. Not thread-safe. */
final class StagingTransaction extends ForwardingTransaction {
  /** A request that adds more to the transaction is large: about 10,000 short elements. */
  private static final long LARGE_BYTES = 1 << 20;
  private static final long MAX_BYTES = HeapGuard.share(3);

  private final Keyspace keys;
  private final Footprint footprint;
  private final LongSupplier random;
  private final Map<CollectionVersion, ElementChanges> collections = new HashMap<>();
  /** The elements that were written ahead, until the commit begins. */
  private final List<KeyRange> staged = new ArrayList<>();
  private State state = State.SMALL;
  private boolean hasStaged;
  private long elementBytes;
  private long bytesBeforeRequest;
  private int requests;

  private enum State {
    /** All writes are in the inner transaction. */
    SMALL,
    /** All writes of elements are in {@link #collections}. */
    LARGE,
    /** Like {@link #SMALL}, and final. */
    IN_PLACE
  }

  StagingTransaction(Transaction inner, Footprint footprint, Keyspace keys, LongSupplier random) {
    super(inner);
    this.footprint = footprint;
    this.keys = keys;
    this.random = random;
    if (footprint.reads() instanceof ReadSet reads) reads.exclude(Keyspace.REDIS.id(), RedisKey::isWithinElements);
  }

  /** Many small requests are not a large one: each batch of a bulk load would copy the collection. */
  void beginRequest() {
    requests++;
    bytesBeforeRequest = footprint.writes().byteSize();
  }

  private static boolean isElement(int family, byte[] key) {
    return family == Keyspace.REDIS.id() && RedisKey.elementOffset(key) > 0;
  }

  // ---- reads

  private @Nullable ElementChanges changesOf(ColumnFamily family, byte[] key) {
    return state == State.LARGE && isElement(family.id(), key) ? collections.get(CollectionVersion.of(key)) : null;
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    if (state != State.LARGE) return inner.get(family, key);
    return getEntry(family, key) instanceof Entry entry ? entry.value() : null;
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    if (changesOf(family, key) instanceof ElementChanges changes) {
      if (changes.writes.get(key) instanceof WriteSet.Write own) return own.read(key, startTimestamp());
      if (changes.isCreated()) return null;
    }
    return inner.getEntry(family, key);
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> encoded) {
    List<byte[]> stored = state != State.LARGE
        ? encoded
        : encoded.stream().filter(key -> !(changesOf(family, key) instanceof ElementChanges own && own.isCreated()))
            .toList();
    if (!stored.isEmpty()) inner.prefetch(family, stored);
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> encoded) {
    if (state != State.LARGE) return inner.multiGet(family, encoded);
    prefetch(family, encoded);
    var values = new ArrayList<byte @Nullable []>(encoded.size());
    for (byte[] key : encoded) values.add(get(family, key));
    return values;
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    if (family.id() == Keyspace.REDIS.id() && !RedisKey.isWithinElements(range.start(), range.end())) writeInPlace();
    return changesOf(family, range.start()) instanceof ElementChanges changes
        ? changes.scan(range, direction)
        : inner.scan(family, range, direction);
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return changesOf(family, key) == null
        ? inner.getEntryAsync(family, key)
        : Stages.on(Runnable::run, () -> getEntry(family, key));
  }

  /** Only the reads come here that commands do not use. They see all writes in the inner transaction. */
  @Override
  protected Reader reader(ColumnFamily family) {
    writeInPlace();
    return inner;
  }

  // ---- writes

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    if (keepsApart(family, key)) keep(key, new WriteSet.Write(value, expiryMillis));
    else inner.put(family, key, value, expiryMillis);
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    if (keepsApart(family, key)) keep(key, WriteSet.Write.DELETE);
    else inner.delete(family, key);
  }

  private boolean keepsApart(ColumnFamily family, byte[] key) {
    if (state == State.SMALL
        && footprint.writes().byteSize() - bytesBeforeRequest > Math.min(LARGE_BYTES, footprint.maxBytes() / 2)) {
      keys.limit.expect(Long.MAX_VALUE);
      state = GatewayFormats.areCurrent(keys.view.store) ? State.LARGE : State.IN_PLACE;
      if (state == State.LARGE) takeElements(footprint.writes());
    }
    return state == State.LARGE && isElement(family.id(), key);
  }

  private void takeElements(WriteSet written) {
    for (FamilyKey each : List.copyOf(written.all().keySet())) {
      if (!isElement(each.family(), each.key())) continue;
      keep(each.key(), Objects.requireNonNull(written.all().get(each)));
      written.remove(each);
    }
  }

  private void keep(byte[] key, WriteSet.Write write) {
    keys.limit.count(1);
    PackedWrites writes = collections.computeIfAbsent(CollectionVersion.of(key),
        collection -> new ElementChanges(collection, inner)).writes;
    elementBytes -= writes.byteSize();
    writes.set(key, write.value(), write.expiryMillis());
    elementBytes += writes.byteSize();
    checkSize(elementBytes);
  }

  /** Throws if changed elements of this size exceed the limit. */
  void checkSize(long bytes) {
    if (bytes > Math.max(MAX_BYTES, footprint.maxBytes())) {
      throw new HeapGuard.ExhaustedException("the changed elements exceed " + (MAX_BYTES >> 20)
          + " MiB, a third of the heap; nothing was written. Change fewer at a time, or raise the heap (-Xmx)");
    }
  }

  private void writeInPlace() {
    collections.values().forEach(ElementChanges::writeInPlace);
    collections.clear();
    state = State.IN_PLACE;
  }

  // ---- the commit

  @Override
  public long commit() {
    return Stages.await(commitAsync());
  }

  /** Does not block after {@link #stage}. */
  @Override
  public CompletionStage<Long> commitAsync() {
    if (collections.isEmpty()) return inner.commitAsync();
    try {
      stage();
      for (ElementChanges each : collections.values()) each.publish();
    } catch (RuntimeException | Error e) {
      rollback();
      return CompletableFuture.failedStage(e);
    }
    List<KeyRange> published = List.copyOf(staged);
    staged.clear();
    collections.clear();
    return Stages.plain(inner.commitAsync().whenComplete((_, failure) -> {
      Throwable cause = failure == null ? null : Stages.cause(failure);
      if (cause instanceof ConflictException || cause instanceof BusyException) discard(published);
    }));
  }

  /** Writes the batches. Call it after the last write; reads return the same as before. */
  void stage() {
    if (collections.isEmpty() || hasStaged) return;
    hasStaged = true;
    writeSmallChangesInPlace();
    long version = CollectionVersion.FIRST_STAGED + Math.floorMod(random.getAsLong() ^ startTimestamp(), 1L << 61);
    var staging = new Staging(keys.view.store, version);
    try {
      for (ElementChanges each : collections.values()) {
        List<KeyRange> replaced = each.stage(staging, staged);
        if (!replaced.isEmpty()) keys.changes.addOrphans(replaced);
      }
      staging.flush();
    } catch (OutcomeUnknownException e) {
      throw new UnavailableException("the elements of a large command cannot be written; it has had no effect", e);
    }
  }

  private void writeSmallChangesInPlace() {
    var bySize = new ArrayList<>(collections.values());
    bySize.sort(Comparator.comparingLong(each -> each.writes.byteSize()));
    for (ElementChanges each : bySize) {
      // Several requests that do not fit are refused here, and then executed one by one.
      if (each.isWorthStaging(keys) || requests <= 1 && each.writes.byteSize() > footprint.freeBytes()) continue;
      each.writeInPlace();
      collections.remove(each.collection);
    }
  }

  /** If this fails, {@link OrphanCollector} deletes the elements. */
  private void discard(List<KeyRange> elements) {
    if (elements.isEmpty()) return;
    var deletions = new WriteBatch();
    for (KeyRange range : elements) deletions.deleteRange(Keyspace.REDIS, range);
    keys.view.store.writeAsync(deletions);
  }

  @Override
  public void rollback() {
    collections.clear();
    inner.rollback();
    discard(staged);
    staged.clear();
  }
}
