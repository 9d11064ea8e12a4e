package nokv.protocol.resp.commands.storage.data;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import nokv.api.BusyException;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.OutcomeUnknownException;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.limit.ElementLimit;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.cache.ElementCache;
import nokv.protocol.resp.commands.storage.cache.ElementReader;
import nokv.protocol.resp.commands.storage.record.LiveRecords;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.PrimaryExpiry;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.storage.record.StringBody;
import nokv.protocol.resp.commands.storage.staging.StagingTransaction;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.spi.Clock;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.txn.BatchReader;
import nokv.spi.txn.Footprint;
import nokv.spi.txn.KeyHistory;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * The keys of one database as commands see them. The store hides expired keys, by the expiry of each entry. Not
 * thread-safe.
 */
public final class Keyspace {
  public static final ColumnFamily REDIS = ColumnFamily.REDIS;
  /** A request with so many writes or arguments exceeds any {@link #limit}. */
  private static final int MANY_WRITES = 4096;
  /** A command that writes ahead divides a record that would take more than one in so many bytes of its commit. */
  private static final int MAX_RECORD_DIVISOR = 8;

  public final StoreView view;
  public final ChangeSet changes;
  public final Modules modules;
  public final Renewals renewals;
  public final ElementLimit limit = new ElementLimit();
  public final HeapGuard heap = new HeapGuard();
  private final PrimaryExpiry primaryExpiry;
  private final LongSupplier random;
  /** Encoded keys of collections with this transaction's element version. */
  private final Set<ByteString> createdCollections = new HashSet<>();
  private int db;
  private long writtenBytes;
  /** Records that the current request has written so far. */
  private int requestWrites;
  private boolean showsExpired;
  /** See {@link #setPrimaryMillis}. */
  private long primaryMillis;
  private @Nullable CompletionStage<byte @Nullable []> fetched;

  public Keyspace(KvStore store, Clock clock) {
    this(store, clock, Modules.NONE);
  }

  /** Creates a keyspace without listeners. */
  public Keyspace(KvStore store, Clock clock, Modules modules) {
    this(store, clock, clock::nanos, modules, new PrimaryExpiry(),
        new ChangeSet(new DataSize(), CommitListener.NONE));
  }

  /**
   * Creates a keyspace.
   *
   * @param primaryExpiry shared by all keyspaces of this store
   * @param changes records the writes
   */
  public Keyspace(KvStore store, Clock clock, LongSupplier random, Modules modules, PrimaryExpiry primaryExpiry,
      ChangeSet changes) {
    this.random = random;
    this.modules = modules;
    this.view = new StoreView(store, clock);
    this.renewals = new Renewals(view);
    this.changes = changes;
    this.primaryExpiry = primaryExpiry;
  }

  /** Makes reads go to the store. Writes are not allowed. Removes the limit of elements. */
  public void useStore() {
    limit.remove();
    fetched = null;
    changes.end();
    view.use(view.store, null, null);
  }

  /**
   * Returns a transaction that writes many elements in small commits, see {@link StagingTransaction}. Its commit
   * blocks, so an event loop cannot use it.
   */
  public StagingTransaction staging(Transaction begun) {
    validateKeysOnly(begun);
    return new StagingTransaction(begun,
        new StagingTransaction.Owner(view.store, limit, random, this::liveRecords, changes::addOrphans));
  }

  /**
   * Lets a command write any number of elements in bounded memory. It then runs alone. Not for commands in a
   * transaction or script, which may scan keys afterwards.
   */
  public void writeAhead(Runnable writes) {
    limit.expect(Long.MAX_VALUE);
    if (view.staging() instanceof StagingTransaction staging) staging.writeAhead();
    try {
      writes.run();
    } catch (RedisError e) {
      // An error reply would commit the writes so far.
      throw new InvalidArgumentException(e.text().substring(e.text().indexOf(' ') + 1));
    }
  }

  /** Returns the size limit of the current transaction in bytes. */
  public long maxCommitBytes() {
    return Objects.requireNonNull(view.transaction).unwrap(Footprint.class).map(Footprint::maxBytes)
        .orElse(Long.MAX_VALUE);
  }

  /** Returns the records of the value that a metadata record of any database describes. It must have elements. */
  public LiveRecords liveRecords(Entry metadata) {
    return StoredType.of(metadata.value()).liveRecords(this, metadata);
  }

  /** Returns a keyspace for writes that change the form of values, and so concern no listener. */
  public Keyspace unobserved() {
    var other = new Keyspace(view.store, view.clock, random, modules, primaryExpiry,
        new ChangeSet(new DataSize(), CommitListener.NONE));
    other.db = db;
    return other;
  }

  /** Does the long part of the commit of a {@link #staging} transaction. Call it after the last write. Blocks. */
  public void stage() {
    if (view.transaction instanceof StagingTransaction staging) staging.stage();
  }

  /**
   * Commits the transaction of a writer that is no client's batch, and tells the listeners. Call
   * {@link ChangeSet#complete} before. Blocks.
   *
   * @return the version of the commit
   */
  public long commit() {
    Transaction complete = Objects.requireNonNull(view.transaction);
    useStore();
    long version;
    try {
      version = Stages.await(complete.commitAsync());
    } catch (OutcomeUnknownException e) {
      changes.outcomeUnknown();
      throw e;
    }
    try {
      changes.committed();
    } catch (ConflictException | BusyException e) {
      // The caller would write all again.
      throw new OutcomeUnknownException("a step after the commit has failed: " + e.getMessage(), e);
    }
    return version;
  }

  /** Every visible change writes a metadata record. Other writes, such as the collector's, are no conflicts. */
  private static void validateKeysOnly(Transaction begun) {
    if (begun.unwrap(Footprint.class).map(Footprint::reads).orElse(null) instanceof ReadSet reads) reads.keepHeads();
  }

  public void useTransaction(Transaction transaction) {
    begin();
    validateKeysOnly(transaction);
    view.use(transaction, transaction, null);
  }

  /**
   * Like {@link #useTransaction(Transaction)}, but reads the elements of collections through a cache.
   *
   * @param cache null = none, because no other gateway writes to the store
   * @return commits the transaction; null if there is no cache
   */
  public @Nullable ElementReader useTransaction(Transaction transaction, @Nullable ElementCache cache) {
    begin();
    validateKeysOnly(transaction);
    ElementReader reader = cache == null ? null : new ElementReader(transaction, cache);
    view.use(reader == null ? transaction : reader, transaction, null);
    return reader;
  }

  /** Collects writes in a batch. Reads go to the store and do not see them. */
  public void useBatch(WriteBatch writes) {
    begin();
    view.use(view.store, null, writes);
  }

  private void begin() {
    createdCollections.clear();
    renewals.begin();
    changes.begin();
  }

  /**
   * Runs commands that only read as one, without a transaction. What they would do after a commit follows them, unless
   * they throw. The snapshot stays until {@link StoreView#unpinSnapshot}, so that a repetition finds what was fetched.
   */
  public void readAtomically(Runnable commands) {
    begin();
    try {
      view.readAtomically(commands);
    } catch (RedisError e) {
      endReads();
      throw e;
    } finally {
      changes.end();
    }
    endReads();
  }

  private void endReads() {
    changes.end();
    changes.committed();
  }

  /** Makes all reads see the state at a version of the store, until the returned transaction is closed. */
  public Transaction holdState(long version) {
    Transaction state = view.store.begin(TransactionOptions.managed(version));
    useTransaction(state);
    return state;
  }

  public void database(int index) {
    db = index;
  }

  /** Begins a request of a client, which may consist of several commands. */
  public void beginRequest(int arguments) {
    if (arguments > MANY_WRITES) limit.expect(Long.MAX_VALUE);
    requestWrites = 0;
    changes.removals.endRequest();
    if (view.transaction instanceof StagingTransaction staging) staging.beginRequest();
  }

  /** Selects the database of the next command and resets its limit. */
  public void beginCommand(int database) {
    db = database;
    limit.beginCommand();
  }

  public int database() {
    return db;
  }

  /**
   * Makes this the view of a primary's commands, which may arrive any time after the primary has executed them. For
   * them no expiry has passed: a key or field ends only when the primary deletes it. So code that compares an expiry
   * with the time must use {@link #hasPassed} or {@link #expiredUntilMillis}.
   */
  public void showExpired() {
    showsExpired = true;
  }

  public boolean showsExpired() {
    return showsExpired;
  }

  /** Returns true if a key or field with this expiry has ended, in milliseconds of the store's time. */
  public boolean hasPassed(long expiryMillis) {
    return expiryMillis <= (showsExpired ? 0 : view.now());
  }

  /** Returns the store's time up to which keys and fields have expired for the reads of this command. */
  public long expiredUntilMillis() {
    return showsExpired ? 0 : view.readMillis();
  }

  /** Sets when the primary has executed the next commands, in milliseconds of the store's time; 0 = unknown. */
  public void setPrimaryMillis(long millis) {
    primaryMillis = millis;
  }

  /** Returns the time of the command, from which a time to live counts, in milliseconds of the store's time. */
  public long now() {
    return primaryMillis == 0 ? view.now() : primaryMillis;
  }

  /** Returns the entry with its true expiry, or null if it has passed, see {@link PrimaryExpiry}. */
  private @Nullable Entry visible(@Nullable Entry entry) {
    if (entry == null || entry.expiryMillis() == 0) return entry;
    long expiry = PrimaryExpiry.of(entry.expiryMillis());
    if (!PrimaryExpiry.isShifted(entry.expiryMillis())) return entry;
    return !showsExpired && view.hasExpired(expiry)
        ? null
        : new Entry(entry.key(), entry.value(), entry.version(), expiry);
  }

  /** Returns true if the store may return keys that have expired. */
  private boolean checksExpiry() {
    return primaryExpiry.exists();
  }

  /** Replaces the expiry that a replica has stored by the true one, see {@link PrimaryExpiry}. */
  public void storeTrueExpiry(byte[] key) {
    Entry entry = view.reader.getEntry(REDIS, metadataKey(key));
    if (entry != null && PrimaryExpiry.isShifted(entry.expiryMillis())) {
      put(key, entry.value(), PrimaryExpiry.of(entry.expiryMillis()));
    }
  }

  // ---- reads

  /** Refuses a command before it reads keys, if its transaction has no room to validate them. */
  public void expectReads(Stream<byte[]> keys) {
    if (view.transaction == null) return;
    view.transaction.unwrap(Footprint.class)
        .ifPresent(footprint -> keys.forEach(key -> footprint.read(REDIS.id(), metadataKey(key))));
  }

  /** Announces records that will be read soon, by their encoded keys. */
  public void prefetch(List<byte[]> encoded) {
    view.reader.prefetch(REDIS, encoded);
  }

  /**
   * Starts to read metadata records by their encoded keys, outside a transaction; see {@link #useFetched}. It leaves a
   * {@link StringBody} to the command, which accounts for its memory. Does not block.
   */
  public List<CompletionStage<byte @Nullable []>> fetch(List<byte[]> encoded) {
    return view.store instanceof BatchReader cluster
        ? cluster.getEach(REDIS, encoded)
        : encoded.stream().map(key -> view.store.getAsync(REDIS, key)).toList();
  }

  /**
   * Makes {@link #record} return the result of a completed {@link #fetch}, or throw its failure, until
   * {@link #useStore}.
   *
   * @return false if that record is not enough to read a string; nothing has changed then
   */
  public boolean useFetched(CompletableFuture<byte @Nullable []> record) {
    byte[] found = record.isCompletedExceptionally() ? null : record.join();
    boolean inPieces = found != null && found.length > 0 && found[Metadata.VERSION_OFFSET] == Metadata.PIECES_VERSION;
    if (inPieces || StringBody.isReference(found) || primaryExpiry.exists()) return false;
    fetched = record;
    return true;
  }

  public byte @Nullable [] record(byte[] key) {
    if (fetched != null) return Stages.await(fetched);
    if (checksExpiry()) return entry(key) instanceof Entry entry ? entry.value() : null;
    return view.reader.get(REDIS, metadataKey(key));
  }

  /** Returns the {@link StringBody} to which the key's record has referred; null = it was deleted since. */
  public byte @Nullable [] body(byte[] key) {
    return view.reader.get(REDIS, StringBody.key(metadataKey(key)));
  }

  /** Returns the metadata record with its expiry and store version, or null. */
  public @Nullable Entry entry(byte[] key) {
    byte[] encoded = metadataKey(key);
    Entry entry = visible(view.reader.getEntry(REDIS, encoded));
    if (entry != null && entry.expiryMillis() != 0 && entry.version() != 0 && checksRenewals()) {
      renewals.onRead(encoded, entry.expiryMillis());
    }
    return entry;
  }

  /**
   * Returns true if reads must be reported to {@link #renewals}. A replica accepts its primary's renewals at any time.
   */
  public boolean checksRenewals() {
    return view.transaction != null && !showsExpired;
  }

  /** Starts to read the metadata record as it was just before a moment of the store's time. */
  public CompletionStage<@Nullable Entry> entryBefore(byte[] key, long millis) {
    return view.store.getAtAsync(REDIS, metadataKey(key), Timestamp.endOf(millis - 1));
  }

  /** Returns the store version of an encoded key; 0 = the key does not exist. */
  public long version(byte[] encoded) {
    Entry entry = view.reader.getEntry(REDIS, encoded);
    return entry == null ? 0 : entry.version();
  }

  /**
   * Fixes the timestamp of the command's further reads and returns it, for {@link #mayHaveChanged}; 0 = the store has no
   * history to ask, because it belongs to this frontend alone.
   */
  public long beginHistory() {
    if (view.store.unwrap(KeyHistory.class).isEmpty()) return 0;
    view.pinSnapshot();
    return view.startVersion();
  }

  /** Returns true if an encoded key may have changed between {@link #beginHistory} and this transaction. Blocks. */
  public boolean mayHaveChanged(byte[] encoded, long since) {
    if (limit.isOnLoop()) limit.exceed();
    KeyHistory history = view.store.unwrap(KeyHistory.class).orElseThrow();
    try {
      return MemoryOnly.callOutside(() -> Stages.await(history.wasChanged(REDIS, encoded, since, view.startVersion())));
    } catch (SnapshotTooOldException e) {
      return true;
    }
  }

  public boolean exists(byte[] key) {
    return record(key) != null;
  }

  /** Counts the existing keys among the first argument and every {@code step}-th after it, in one snapshot. */
  public long countExisting(byte[][] args, int step) {
    int group = step * HeapGuard.MAX_READ_TOGETHER;
    if (args.length - 1 > group) view.pinSnapshot();
    long found = 0;
    for (int from = 1; from < args.length; from += group) {
      for (byte[] record : records(args, from, Math.min(args.length, from + group), step)) if (record != null) found++;
    }
    return found;
  }

  /**
   * Returns the metadata records of argument {@code from} and every {@code step}-th argument after it, all from one
   * snapshot.
   *
   * @param to exclusive; at most {@link HeapGuard#MAX_READ_TOGETHER} keys
   */
  public List<byte @Nullable []> records(byte[][] args, int from, int to, int step) {
    var encoded = new ArrayList<byte[]>((to - from) / step + 1);
    for (int i = from; i < to; i += step) encoded.add(metadataKey(args[i]));
    if (!checksExpiry()) return view.reader.multiGet(REDIS, encoded);
    if (encoded.size() > 1) view.pinSnapshot();
    view.reader.prefetch(REDIS, encoded);
    var records = new ArrayList<byte @Nullable []>();
    for (byte[] each : encoded) {
      records.add(visible(view.reader.getEntry(REDIS, each)) instanceof Entry entry ? entry.value() : null);
    }
    return records;
  }

  public Cursor scan(KeyRange range, Direction direction) {
    return view.reader.scan(REDIS, range, direction);
  }

  /** Returns an iterator over the keys of this database within an encoded range, see {@link KeyIterator}. */
  public KeyIterator keyIterator(KeyRange range) {
    long millis = view.hasSnapshot() || checksExpiry() ? expiredUntilMillis() : 0;
    return new KeyIterator(scan(range, Direction.FORWARD), db, millis);
  }

  /** Returns an iterator over the keys of all databases, with those that have expired on a replica. */
  public KeyIterator allKeys(KeyRange range) {
    return new KeyIterator(scan(range, Direction.FORWARD), -1);
  }

  // ---- writes

  /**
   * Writes a metadata record. If the expiry has passed, deletes the key instead. The caller has cleared the elements
   * that the record does not keep; otherwise see {@link #overwrite} and {@link #replace}.
   */
  public void put(byte[] key, byte[] record, long expiryMillis) {
    put(key, record, expiryMillis, false);
  }

  /**
   * Writes a string over a value of any type, without reading that. The garbage collector deletes its elements: at once
   * if this process remembers them, otherwise with its next pass.
   */
  public void overwrite(byte[] key, byte[] record, long expiryMillis) {
    put(key, record, expiryMillis, true);
  }

  private void put(byte[] key, byte[] record, long givenExpiryMillis, boolean overwrites) {
    long expiryMillis = PrimaryExpiry.unambiguous(givenExpiryMillis);
    if (view.staging() instanceof StagingTransaction staging && staging.writesAhead()
        && record.length > staging.maxBytes() / MAX_RECORD_DIVISOR
        && StoredType.of(record).putInParts(this, key, record, expiryMillis)) {
      return;
    }
    byte[] encoded = metadataKey(key);
    boolean passed = expiryMillis != 0 && hasPassed(expiryMillis);
    if (view.transaction != null) clearCreatedElements(key, encoded, record, passed);
    changes.addKey(view, db, key, record, expiryMillis);
    renewals.onWrite(encoded, expiryMillis);
    LargeRecords.Kind replaced = changes.growth.kindOf(encoded);
    if (overwrites && replaced == LargeRecords.Kind.ELEMENTS) {
      changes.addGarbage(RedisKey.records(encoded), 0);
      changes.growth.expectDecrease(DataSize.NOW);
    }
    byte[] stored = separateBody(encoded, passed ? null : record, replaced == LargeRecords.Kind.BODY);
    if (stored != null) changes.addExpiring(encoded, stored, showsExpired ? 0 : expiryMillis);
    write(encoded, stored, passed ? 0 : showsExpired ? PrimaryExpiry.shift(expiryMillis) : expiryMillis, true);
  }

  /** Writes a large string as a {@link StringBody}. Returns the metadata record to store; null = none. */
  private byte @Nullable [] separateBody(byte[] encoded, byte @Nullable [] record, boolean hadBody) {
    if (record != null && StringBody.isNeeded(encoded, record)) {
      write(StringBody.key(encoded), record, 0);
      return StringBody.reference(Metadata.stringLength(record));
    }
    // Also needed for a concurrent GET, which must not find a value that the key had only within this commit.
    if (hadBody && !StringBody.isReference(record)) write(StringBody.key(encoded), null, 0);
    return record;
  }

  /**
   * Deletes the elements of a collection that this transaction created and now ends, by a string or a past expiry. The
   * next collection that the transaction creates at this key has the same element version, so they would reappear in
   * it. Elements of other versions are invisible; the garbage collector deletes them later.
   */
  private void clearCreatedElements(byte[] key, byte[] encoded, byte[] record, boolean passed) {
    boolean hasElements = Metadata.hasElements(record);
    if (hasElements && Metadata.elementVersion(record) == view.elementVersion()) {
      if (passed) StoredType.of(record).clear(this, key, new Entry(encoded, record, 0, 0));
      else createdCollections.add(new ByteString(encoded));
    } else if (!hasElements && !createdCollections.isEmpty() && createdCollections.remove(new ByteString(encoded))) {
      Entry old = entry(key);
      if (old != null && Metadata.hasElements(old.value())) StoredType.of(old.value()).clear(this, key, old);
    }
  }

  /** Changes the expiry of a key and nothing else. */
  public void expire(byte[] key, Entry entry, long expiryMillis) {
    if (Metadata.hasExpiringFields(entry.value())) StoredType.of(entry.value()).expire(this, key, entry, expiryMillis);
    else put(key, entry.value(), expiryMillis);
  }

  /** Writes a metadata record that replaces the current value of the key, including a collection's elements. */
  public void replace(byte[] key, byte[] record, long expiryMillis) {
    remove(key);
    put(key, record, expiryMillis);
  }

  /**
   * Deletes a key and, if it is a collection, its elements.
   *
   * @return true if the key existed
   */
  public boolean remove(byte[] key) {
    Entry entry = entry(key);
    if (entry == null) return false;
    if (Metadata.hasElements(entry.value())) StoredType.of(entry.value()).clear(this, key, entry);
    delete(key);
    return true;
  }

  /** Deletes a metadata record for the eviction, which counts the bytes and tells the replicas by itself. */
  public void evict(int database, byte[] key) {
    changes.addKey(view, database, key, null, 0);
    view.write(REDIS, RedisKey.metadata(key, database), null, 0);
  }

  /** Deletes a collection that a change has emptied. */
  public void deleteEmptied(byte[] key) {
    changes.events.addNamed(db, key);
    delete(key);
  }

  /** Deletes the metadata record of a key. */
  public void delete(byte[] key) {
    changes.addKey(view, db, key, null, 0);
    write(metadataKey(key), null, 0, true);
  }

  /**
   * Writes an element record.
   *
   * @param value null = delete the record
   * @param expiryMillis 0 = none
   */
  public void write(byte[] encoded, byte @Nullable [] value, long expiryMillis) {
    write(encoded, value, expiryMillis, false);
  }

  /** Deletes a record of any kind, without an event. */
  public void deleteRecord(byte[] encoded) {
    write(encoded, null, 0, RedisKey.elementOffset(encoded) == 0);
  }

  /** All writes of commands pass here, except those that delete a whole database. */
  private void write(byte[] encoded, byte @Nullable [] value, long expiryMillis, boolean isMetadata) {
    if (view.isTransaction() && ++requestWrites == MANY_WRITES) limit.expect(Long.MAX_VALUE);
    if (value != null) heap.count(value.length);
    changes.add(view, encoded, value, expiryMillis, isMetadata);
    view.write(REDIS, encoded, value, expiryMillis);
    writtenBytes += encoded.length + (value == null ? 0 : value.length);
  }

  /**
   * Refuses a command before it reads or writes, if the number of its changes alone exceeds their limit.
   *
   * @param records the command will write or delete at least so many different element records of the key
   */
  public void expectWrites(byte[] key, long records) {
    if (records <= MANY_WRITES) return;
    limit.expect(records);
    if (view.transaction instanceof StagingTransaction staging) {
      staging.expectWrites(records, metadataKey(key).length + Long.BYTES);
    }
  }

  /** Returns a number that grows with all that a commit would write or do. If it has not, there is nothing to undo. */
  public long effects() {
    return view.writeCount + changes.effects;
  }

  /** Returns the bytes of all records that were written through this object. */
  public long writtenBytes() {
    return writtenBytes;
  }

  public byte[] metadataKey(byte[] key) {
    return checkLength(RedisKey.metadata(key, db));
  }

  /** Returns false if a key is too long to exist. */
  public boolean canExist(byte[] key) {
    return RedisKey.metadata(key, db).length <= KvStore.MAX_KEY_BYTES;
  }

  /**
   * Checks the length of an encoded key.
   *
   * @throws RedisError if it exceeds the store's limit
   */
  public byte[] checkLength(byte[] encoded) {
    heap.count(HeapGuard.RECORD_BYTES + encoded.length);
    checkKeyLength(encoded);
    return encoded;
  }

  static void checkKeyLength(byte[] encoded) {
    if (encoded.length > KvStore.MAX_KEY_BYTES) throw RedisError.KEY_TOO_LONG;
  }
}
