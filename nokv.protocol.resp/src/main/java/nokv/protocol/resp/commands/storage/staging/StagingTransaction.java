package nokv.protocol.resp.commands.storage.staging;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import nokv.api.BusyException;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.TransactionTooLargeException;
import nokv.protocol.resp.commands.limit.ElementLimit;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.record.CollectionVersion;
import nokv.protocol.resp.commands.storage.record.LiveRecords;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.storage.record.StringBody;
import nokv.spi.ForwardingTransaction;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.Footprint;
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
 * A command whose size has no limit, such as COPY, RESTORE or one of a followed Redis, writes ahead: it also stages
 * while it runs, whenever it holds some megabytes, and reads those elements back from the store.
 *
 * A removal must not need space for what it keeps. So it stays in the commit, unless a copy is smaller than its deletes
 * and the disk is not full. Only one that exceeds a commit is staged whatever it keeps. That happens while it runs, so
 * its size has no limit.
 *
 * - Every change of a collection writes its metadata record, and every reader of elements reads it. So this record
 *   alone detects conflicts.
 * - The element version is random: on a node, another transaction may have the same start timestamp. It is above all
 *   timestamps, and so differs from the version of any other transaction.
 * - `StagingRecords` keep the garbage collector away.
 * - A flush that deletes staged elements deletes the metadata record first, even an absent one: the commit fails.
 * - A transaction that scans keys stages nothing, because a flush in it must find all its elements.
 */
/** A transaction whose elements may exceed the store's limit. All its methods may block. Not thread-safe. */
public final class StagingTransaction extends ForwardingTransaction {
  /** A request that adds more to the transaction is large: about 10,000 short elements. */
  private static final long LARGE_BYTES = 1 << 20;
  private static final long MAX_BYTES = HeapGuard.share(3);

  /** What a command that writes ahead keeps in memory. */
  private static final long STEP_BYTES = 2 << 20;
  /** Room in the commit for {@link StagingRecords}. */
  private static final long RESERVED_BYTES = 512;
  /** What a {@link WriteSet} counts for a write besides its key and value. */
  private static final long OVERHEAD_BYTES = 64;
  private static final Comparator<ElementChanges> BY_SIZE = Comparator.comparingLong(each -> each.writes.byteSize());

  /**
   * What the transaction needs from the keyspace that writes to it.
   *
   * @param liveRecords decodes a metadata record
   * @param orphans receives the records of each collection to which no key refers after the commit
   */
  public record Owner(KvStore store, ElementLimit limit, LongSupplier random, Function<Entry, LiveRecords> liveRecords,
      Consumer<List<KeyRange>> orphans) {}

  private final Owner owner;
  private final Footprint footprint;
  private final Map<CollectionVersion, ElementChanges> collections = new HashMap<>();
  /** See {@link #expectRemoval}. */
  private final Set<CollectionVersion> removals = new HashSet<>();
  /** Saves the search for the next write. */
  private @Nullable ElementChanges lastWritten;
  /** Null = nothing is staged, or the commit has begun. */
  private @Nullable Staging staging;
  private State state = State.SMALL;
  private boolean writesAhead;
  private boolean complete;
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

  /** Wraps a transaction. One of a plugin that does not show its write set gets no large request staged. */
  public StagingTransaction(Transaction inner, Owner owner) {
    super(inner);
    this.footprint = inner.unwrap(Footprint.class)
        .orElseGet(() -> new Footprint(TransactionOptions.READ_WRITE, LARGE_BYTES));
    this.owner = owner;
  }

  /** Many small requests are not a large one: each batch of a bulk load would copy the collection. */
  public void beginRequest() {
    requests++;
    requireSingleRequest();
    bytesBeforeRequest = footprint.writes().byteSize();
  }

  /** Lifts the limit on the elements of the request, which must have this transaction for itself. */
  public void writeAhead() {
    writesAhead = true;
    requireSingleRequest();
  }

  /** The requests are then executed one by one. */
  private void requireSingleRequest() {
    if ((writesAhead || hasStaged()) && requests > 1) throw needsOwnCommit();
  }

  private static TransactionTooLargeException needsOwnCommit() {
    return new TransactionTooLargeException("a large command needs its own commit");
  }

  /** Declares that the writes to a collection remove elements, although most of them may be puts. */
  public void expectRemoval(CollectionVersion collection) {
    removals.add(collection);
    if (collections.get(collection) instanceof ElementChanges changes) changes.removes = true;
  }

  /** Returns true if one commit can delete so many records with keys of this length. */
  public boolean fitsCommit(long records, int keyBytes) {
    return records * (OVERHEAD_BYTES + keyBytes) <= maxRemovalBytes();
  }

  private long maxRemovalBytes() {
    return Math.min(MAX_BYTES, footprint.maxBytes());
  }

  public boolean writesAhead() {
    return writesAhead;
  }

  /** Returns the bytes that the commit would have if nothing more was staged. */
  public long heldBytes() {
    return footprint.writes().byteSize() + elementBytes;
  }

  /** Returns the limit of the commit in bytes. */
  public long maxBytes() {
    return footprint.maxBytes();
  }

  /** Returns true if elements were written to the store. */
  public boolean hasStaged() {
    return staging != null;
  }

  private static boolean isElement(int family, byte[] key) {
    return family == ColumnFamily.REDIS.id() && RedisKey.elementOffset(key) > 0 && !StringBody.isKey(key);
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
    return changesOf(family, key) instanceof ElementChanges changes ? changes.get(key) : inner.getEntry(family, key);
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> encoded) {
    if (state != State.LARGE) {
      inner.prefetch(family, encoded);
      return;
    }
    var stored = new ArrayList<byte[]>();
    var staged = new ArrayList<byte[]>();
    for (byte[] key : encoded) {
      ElementChanges changes = changesOf(family, key);
      if (changes == null || changes.readsSnapshot()) stored.add(key);
      else if (changes.isStaged()) staged.add(changes.storedKey(key));
    }
    if (!stored.isEmpty()) inner.prefetch(family, stored);
    if (!staged.isEmpty()) staging().records().prefetch(family, staged);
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
    if (family.id() == ColumnFamily.REDIS.id() && !RedisKey.isWithinElements(range.start(), range.end()))
      writeInPlace();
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
    if (keepsApart(family, key, value.length)) keep(key.clone(), new WriteSet.Write(value.clone(), expiryMillis));
    else inner.put(family, key, value, expiryMillis);
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    if (keepsApart(family, key, 0)) keep(key.clone(), WriteSet.Write.DELETE);
    else inner.delete(family, key);
  }

  private boolean keepsApart(ColumnFamily family, byte[] key, int valueBytes) {
    long bytes = footprint.writes().byteSize() - bytesBeforeRequest + (writesAhead ? key.length + valueBytes : 0);
    if (state == State.SMALL && bytes > Math.min(LARGE_BYTES, footprint.maxBytes() / 2)) {
      owner.limit.expect(Long.MAX_VALUE);
      keepElementsApart();
    }
    return state == State.LARGE && isElement(family.id(), key);
  }

  /** Makes the elements no part of the transaction's size from now on. A large request does that by itself. */
  public void keepElementsApart() {
    if (state != State.SMALL) return;
    state = State.LARGE;
    WriteSet written = footprint.writes();
    var keys = new ArrayList<FamilyKey>();
    written.forEach((key, _) -> keys.add(key));
    for (FamilyKey each : keys) {
      if (!isElement(each.family(), each.key())) continue;
      keep(each.key(), Objects.requireNonNull(written.get(each.family(), each.key())));
      written.remove(each);
    }
  }

  private void keep(byte[] key, WriteSet.Write write) {
    owner.limit.count(1);
    if (lastWritten == null || !lastWritten.collection.contains(key)) {
      lastWritten = collections.computeIfAbsent(CollectionVersion.of(key),
          collection -> new ElementChanges(collection, inner, owner.liveRecords));
      lastWritten.removes |= removals.contains(lastWritten.collection);
    }
    elementBytes -= lastWritten.writes.byteSize();
    lastWritten.add(key, write);
    elementBytes += lastWritten.writes.byteSize();
    if (lastWritten.isRemoval()) limitRemoval(lastWritten);
    else if (!writesAhead) checkSize(elementBytes);
    else if (elementBytes >= STEP_BYTES) stageNow(Collections.max(collections.values(), BY_SIZE));
  }

  private void limitRemoval(ElementChanges removal) {
    boolean tooLarge = removal.writes.byteSize() > maxRemovalBytes()
        || elementBytes > MAX_BYTES && removal.writes.size() >= ElementChanges.MIN_STAGED_WRITES;
    if (!tooLarge) return;
    if (requests > 1) throw needsOwnCommit();
    removal.removes = true; // also if the next step has only the changes of its index
    stageNow(removal);
  }

  private void stageNow(ElementChanges changes) {
    elementBytes -= changes.writes.byteSize();
    changes.stage(staging(), false);
    staging().flush();
  }

  private Staging staging() {
    if (staging == null) staging = new Staging(owner.store, owner.random.getAsLong() ^ startTimestamp());
    return staging;
  }

  /** Throws if so many changed elements, whose keys have at least this length, exceed the limit. */
  public void expectWrites(long records, int keyBytes) {
    checkSize(records * (OVERHEAD_BYTES + keyBytes));
  }

  private void checkSize(long bytes) {
    if (!writesAhead && bytes > Math.max(MAX_BYTES, footprint.maxBytes())) {
      throw new HeapGuard.ExhaustedException("the changed elements exceed " + (MAX_BYTES >> 20)
          + " MiB, a third of the heap; nothing was written. Change fewer at a time, or raise the heap (-Xmx)");
    }
  }

  private void writeInPlace() {
    if (hasStaged()) throw new TransactionTooLargeException("keys are scanned after a change that exceeds one commit");
    collections.values().forEach(ElementChanges::writeInPlace);
    collections.clear();
    lastWritten = null;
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
      staging().fence(inner);
    } catch (RuntimeException | Error e) {
      rollback();
      return CompletableFuture.failedStage(e);
    }
    Staging published = staging();
    staging = null;
    collections.clear();
    return Stages.plain(inner.commitAsync().whenComplete((_, failure) -> {
      Throwable cause = failure == null ? null : Stages.cause(failure);
      published.close(cause instanceof ConflictException || cause instanceof BusyException);
    }));
  }

  /** Writes the batches. Call it after the last write; reads return the same as before. */
  public void stage() {
    if (collections.isEmpty() || complete) return;
    complete = true;
    lastWritten = null;
    writeSmallChangesInPlace();
    for (ElementChanges each : collections.values()) each.stage(staging(), true);
    if (staging != null) staging.flush();
    for (ElementChanges each : collections.values()) {
      List<KeyRange> orphans = each.orphans();
      if (!orphans.isEmpty()) owner.orphans.accept(orphans);
    }
  }

  private void writeSmallChangesInPlace() {
    var bySize = new ArrayList<>(collections.values());
    bySize.sort(BY_SIZE);
    for (ElementChanges each : bySize) {
      // Several requests that do not fit are refused here, and then executed one by one.
      boolean fits = requests > 1 || each.writes.byteSize() + RESERVED_BYTES <= footprint.freeBytes();
      if (!fits || each.isStaged()) continue;
      if (each.isWorthStaging() && (!each.isRemoval() || each.hasSpace(staging()))) continue;
      each.writeInPlace();
      collections.remove(each.collection);
    }
    if (collections.isEmpty()) staging = null; // it has written nothing
  }

  @Override
  public void rollback() {
    collections.clear();
    lastWritten = null;
    inner.rollback();
    if (staging != null) staging.close(true);
    staging = null;
  }
}
