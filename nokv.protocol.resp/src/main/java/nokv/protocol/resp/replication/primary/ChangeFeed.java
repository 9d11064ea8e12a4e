package nokv.protocol.resp.replication.primary;

import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.api.TransactionTooLargeException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.database.FlushRecord;
import nokv.protocol.resp.commands.storage.data.KeyIterator;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.SystemRecords;
import nokv.protocol.resp.commands.storage.data.WrittenRecords;
import nokv.protocol.resp.commands.storage.record.CollectionVersion;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.storage.staging.StagingRecords;
import nokv.protocol.resp.commands.type.hash.RedisHash;
import nokv.runtime.feed.ChangeFollower;
import nokv.runtime.feed.LastStates;
import nokv.spi.Environment;
import nokv.spi.Timer;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How replicas follow a cluster
 *
 * A gateway does not receive the writes of other gateways, so it compares states of the store. It holds the snapshot
 * that the replication stream has reached. After a write anywhere it takes a new one, reads what has changed between
 * the two, and appends commands that lead from one to the other. It then goes on from the new snapshot, and so nothing
 * depends on messages between gateways or on the outcome of a write.
 *
 * `CommitEncoder` derives the commands, as if one commit had written all changes. Large differences are divided between
 * keys: a replica then shows a mixture of both states for a moment. If many keys were deleted and few remain, as after
 * FLUSHALL, the commands are a FLUSHALL and those that write the remaining keys. The same is done for a single
 * database, but only if there is a `FlushRecord` of a FLUSHDB.
 *
 * A new replica receives the state of the snapshot that the stream has just reached, as a file.
 *
 * Expired keys disappear without a write. `ExpiryQueue` holds the times, and keys that are missing in the new snapshot
 * are deleted at the replicas.
 *
 * Invariant: after each step, the state of a replica that has executed the stream is that of the last snapshot, except
 * for expired keys, which it hides and deletes later. If a step cannot be finished, it is repeated from the first key
 * that was not sent. If versions that it needs are gone, all replicas start again with a file.
 */

/** Feeds the replication stream with the changes of a store to which several gateways write. Thread-safe. */
final class ChangeFeed {
  private static final Logger LOG = LoggerFactory.getLogger(ChangeFeed.class);
  /** Writes during this time are sent together. */
  private static final Duration MIN_INTERVAL = Duration.ofMillis(50);
  private static final Duration MAX_INTERVAL = Duration.ofSeconds(10);
  private static final Duration RETRY_INTERVAL = Duration.ofMillis(500);
  /** A feed that has owed a step for so long is behind. */
  private static final Duration MAX_WAIT = Duration.ofSeconds(1);
  /** Changes that are sent as one transaction; one key may have more. */
  private static final long GROUP_BYTES = 16 << 20;
  private static final int EXPIRIES_TOGETHER = 1000;
  /** Number of deleted keys after which the feed checks for a FLUSHALL or FLUSHDB. */
  private static final int MANY_DELETED = 1000;
  /** Maximum size of the remaining keys that are sent again after a FLUSHALL. */
  private static final long MAX_REMAINING_BYTES = 1 << 20;
  private static final KeyRange NO_KEYS = new KeyRange(new byte[0], new byte[0]);

  private final ReplicationServer server;
  private final Supplier<Keyspace> keyspaces;
  private final Environment environment;
  private final long maxKeyBytes;
  private final ExpiryQueue expiries = new ExpiryQueue();
  private final FeedLag lag = new FeedLag();
  private final List<Replica> joining = new ArrayList<>();
  /** Number of steps begun. */
  private long steps;
  /** True while a step is in progress. */
  private boolean stepping;
  /** True if another step has to follow at once. */
  private boolean again;
  private boolean closed;
  private Timer.@Nullable Cancellable timer;

  // Used by steps only, of which there is one at a time

  private final WrittenRecords records = new WrittenRecords();
  private final CommitEncoder encoder = new CommitEncoder();
  /** Has a target while there are replicas, and a base while a step is unfinished. */
  private final ChangeFollower follower;
  /** The keys whose changes an unfinished step has not sent yet. */
  private KeyRange unsent = KeyRange.ALL;
  /** The databases of which this step has sent everything, after a FLUSHDB. */
  private final BitSet flushed = new BitSet();
  /** True if the last step has sent something. */
  private boolean changing;
  /** True while the store is scanned for keys that did not fit into the queue. */
  private volatile boolean scanning;
  /** Why the last step has failed; null = it has not. */
  volatile @Nullable String problem;

  /**
   * @param maxKeyBytes maximum memory for the changes of one key; beyond it, all replicas get a new copy
   */
  ChangeFeed(ReplicationServer server, KvStore store, Supplier<Keyspace> keyspaces, Environment environment,
      long maxKeyBytes) {
    this.server = server;
    this.keyspaces = keyspaces;
    this.environment = environment;
    this.maxKeyBytes = maxKeyBytes;
    follower = new ChangeFollower(store, environment.timer(), ColumnFamily.REDIS, KeyRange.ALL);
  }

  /** Adds a replica, which gets a copy of the state after the next step. */
  synchronized void add(Replica replica) {
    joining.add(replica);
    wake();
  }

  synchronized void close() {
    closed = true;
    if (timer != null) timer.cancel();
  }

  /** Blocks until the stream has all changes that are committed now, or the feed {@link #isBehind}. */
  void catchUp() {
    if (isBehind()) return;
    var reached = lag.request(server.nanos()).toCompletableFuture();
    wake();
    var over = CompletableFuture.anyOf(reached, environment.timer().completeAfter(MAX_WAIT).toCompletableFuture());
    // A command that stepped aside would ask for another step each time it is repeated.
    MemoryOnly.callOutside(() -> Stages.await(over));
  }

  /** Returns for how long changes may have waited to be read. */
  long lagNanos() {
    return lag.nanos(server.nanos());
  }

  boolean isBehind() {
    return lagNanos() >= MAX_WAIT.toNanos();
  }

  // ---- scheduling of steps

  /** Starts a step, or another one after that in progress. */
  synchronized void wake() {
    lag.request(server.nanos());
    again = true;
    if (closed || stepping) return;
    again = false;
    stepping = true;
    steps++;
    if (timer != null) timer.cancel();
    try {
      environment.io().execute(this::step);
    } catch (RejectedExecutionException e) {
      closed = true; // the server has stopped
    }
  }

  private void step() {
    Duration pause = Duration.ZERO;
    try {
      advance();
      problem = null;
    } catch (ClosedException e) {
      close();
    } catch (SnapshotTooOldException e) {
      restartReplicas(
          "the stores may have dropped versions that it needs, because this process was stopped or disconnected for "
              + "longer than raft.client_lease");
    } catch (TransactionTooLargeException e) {
      restartReplicas(String.valueOf(e.getMessage()));
    } catch (NoKVException e) {
      LOG.warn("changes for replicas cannot be read, will retry: {}", e.getMessage());
      problem = "Redis replicas lack the latest changes: " + e.getMessage();
      pause = RETRY_INTERVAL;
    } catch (RuntimeException | Error e) {
      LOG.error("changes for replicas cannot be encoded", e);
      restartReplicas("changes cannot be encoded: " + e.getMessage());
    }
    scheduleNext(pause);
  }

  private synchronized void scheduleNext(Duration pause) {
    stepping = false;
    if (closed) return;
    if (!pause.isZero()) wakeAfter(pause, steps);
    else if (again) wake();
    else if (changing || lag.isOwed()) wakeAfter(MIN_INTERVAL, steps); // more changes are likely
    else if (follower.target() instanceof Snapshot reached) wakeAfterChange(reached, steps);
  }

  private synchronized void wakeAfter(Duration pause, long step) {
    if (closed || step != steps) return;
    if (timer != null) timer.cancel();
    timer = environment.timer().schedule(pause, this::wake);
  }

  private void wakeAfterChange(Snapshot state, long step) {
    long untilExpiry = expiries.nextMillis() - millis(state);
    wakeAfter(Duration.ofMillis(Math.clamp(untilExpiry, MIN_INTERVAL.toMillis(), MAX_INTERVAL.toMillis())), step);
    follower.awaitWrite()
        .whenComplete((written, error) -> wakeAfter(error == null ? MIN_INTERVAL : RETRY_INTERVAL, step));
  }

  // ---- a step

  /** Brings the stream to a new state of the store, which new replicas then receive. */
  private void advance() {
    changing = false;
    if (follower.base() == null) lag.onSnapshot(server.nanos());
    List<Replica> added;
    synchronized (this) {
      added = List.copyOf(joining);
    }
    if (added.isEmpty() && (follower.target() == null || !server.isStreaming())) {
      releaseSnapshots();
      lag.onReached(changing);
      return;
    }
    if (follower.base() == null) {
      Stages.await(follower.nextTarget(Duration.ZERO));
      unsent = KeyRange.ALL;
      flushed.clear();
    }
    Snapshot to = Objects.requireNonNull(follower.target());
    if (follower.base() instanceof Snapshot from) {
      Keyspace keys = view(to);
      if (!sendChanges(from, to, keys)) {
        follower.stepBack();
        changing = true;
        return;
      }
      sendExpiries(from, to, keys);
      follower.setBase(null);
    }
    lag.onReached(changing);
    synchronized (this) {
      joining.removeAll(added);
    }
    for (Replica replica : added) sendFile(replica, to);
  }

  private Keyspace view(Snapshot state) {
    Keyspace keys = keyspaces.get();
    keys.view.useSnapshot(state);
    return keys;
  }

  private void sendFile(Replica replica, Snapshot state) {
    Keyspace keys = server.newFileView(replica);
    keys.view.useSnapshot(state);
    server.start(replica, keys, (database, key, expiry, fieldExpiry) -> expiries.putOlder(
        RedisKey.metadata(key, database), earlier(expiry, fieldExpiry)), follower.share(state));
  }

  /** Disconnects all replicas, so that they get a new copy. */
  private void restartReplicas(String reason) {
    LOG.warn("all replicas start again with a copy, because the replication stream cannot continue: {}", reason);
    server.restart(reason);
    releaseSnapshots();
  }

  private void releaseSnapshots() {
    follower.release();
    expiries.clear();
  }

  // ---- written keys

  /** Returns false if the step has to wait for the end of a FLUSHDB, and has sent nothing. */
  private boolean sendChanges(Snapshot from, Snapshot to, Keyspace keys) {
    if (unsent.isEmpty()) return true;
    records.clear();
    if (unsent.equals(KeyRange.ALL)) {
      if (StagingRecords.needsResync(to, from.timestamp())) {
        throw new TransactionTooLargeException("a command of another Redis has exceeded txn.max_transaction_size");
      }
      recordLibraries(from);
    }
    var group = new ArrayList<ChangedRecord>();
    long bytes = 0;
    long keyBytes = 0;
    int deleted = 0;
    ChangedRecord key = null;
    Iterator<WriteBatch.Write> changes = changes(unsent);
    while (changes.hasNext()) {
      ChangedRecord change = ChangedRecord.of(changes.next());
      if (change.isKey() && flushed.get(change.database())) {
        expiries.put(change.encoded(), change.nextExpiryMillis());
        key = null;
        continue;
      }
      if (change.isKey() && change.value() == null && ++deleted == MANY_DELETED) {
        if (unsent.equals(KeyRange.ALL) && FlushRecord.isRunning(to)) return false;
        if (sendFlushedDatabases(from, to, keys)) {
          // start over without their keys
          changes = changes(unsent);
          group.clear();
          key = null;
          bytes = 0;
          deleted = 0;
          continue;
        }
        if (sendFlush(-1, to, keys)) {
          unsent = NO_KEYS;
          return true;
        }
      }
      if (change.isKey()) {
        if (bytes > GROUP_BYTES) {
          send(group, from, keys);
          unsent = KeyRange.from(change.encoded());
          group.clear();
          bytes = 0;
        }
        key = change;
        keyBytes = 0;
      } else if (key == null || !change.isElementOf(key)) {
        // of a collection that was deleted or replaced, and may have had any number of elements
        if (changes instanceof LastStates pages) pages.skipTo(change.endOfGarbage(key));
        continue;
      }
      group.add(change);
      bytes += change.bytes();
      keyBytes = checkKeyBytes(keyBytes + change.bytes());
      if (change.stagedSince(from) instanceof CollectionVersion staged) {
        bytes += addElements(staged, to, group);
        key = null;
      }
    }
    send(group, from, keys);
    unsent = NO_KEYS;
    return true;
  }

  /** Adds all elements of a collection, because earlier steps may have skipped some. Returns their bytes. */
  private long addElements(CollectionVersion collection, Snapshot to, List<ChangedRecord> group) {
    long bytes = 0;
    for (KeyRange range : collection.ranges()) {
      try (Cursor cursor = to.scan(ColumnFamily.REDIS, range, Direction.FORWARD)) {
        while (cursor.next()) {
          group.add(ChangedRecord.of(
              new WriteBatch.Put(ColumnFamily.REDIS, cursor.key(), cursor.value(), cursor.expiryMillis())));
          bytes = checkKeyBytes(bytes + group.getLast().bytes());
        }
      }
    }
    return bytes;
  }

  private long checkKeyBytes(long bytes) {
    if (bytes > maxKeyBytes) {
      throw new TransactionTooLargeException("the changes of one key exceed " + maxKeyBytes + " bytes");
    }
    return bytes;
  }

  /** Sends the databases that were flushed. Returns false if there are none, or too many keys remain. */
  private boolean sendFlushedDatabases(Snapshot from, Snapshot to, Keyspace keys) {
    BitSet candidates = FlushRecord.completeSince(to, from.timestamp());
    candidates.andNot(flushed);
    candidates.stream().filter(database -> sendFlush(database, to, keys)).forEach(flushed::set);
    return flushed.intersects(candidates);
  }

  /**
   * Sends FLUSHALL or FLUSHDB, and then the remaining keys. Returns false if they exceed {@link #MAX_REMAINING_BYTES}.
   *
   * @param database -1 = all databases
   */
  private boolean sendFlush(int database, Snapshot to, Keyspace keys) {
    var remaining = new ArrayList<ChangedRecord>();
    long bytes = 0;
    ChangedRecord key = null;
    try (Cursor cursor = to.scan(ColumnFamily.REDIS, KeyRange.ALL, Direction.FORWARD)) {
      if (database >= 0) KeyIterator.narrow(cursor, 1 << database);
      while (cursor.next()) {
        byte[] encoded = cursor.key();
        int terminator = RedisKey.terminator(encoded);
        if (database >= 0 && RedisKey.db(encoded, terminator) != database) {
          if (RedisKey.kind(encoded, terminator) != RedisKey.KIND_METADATA) {
            cursor.seek(RedisKey.positionAfter(encoded, terminator));
          }
          continue;
        }
        ChangedRecord change = ChangedRecord.of(
            new WriteBatch.Put(ColumnFamily.REDIS, encoded, cursor.value(), cursor.expiryMillis()));
        bytes += change.bytes();
        if (bytes > MAX_REMAINING_BYTES) return false;
        if (change.isKey()) key = change;
        if (change.isKey() || key != null && change.isElementOf(key)) remaining.add(change);
      }
    }
    records.addFlush(database);
    if (database < 0) expiries.clear();
    send(List.of(), null, keys); // not in a transaction with the others, which may take a replica long
    send(remaining, null, keys);
    return true;
  }

  private Iterator<WriteBatch.Write> changes(KeyRange range) {
    Iterator<WriteBatch.Write> changes = follower.lastStates(ColumnFamily.REDIS, range).iterator();
    // A range delete is not part of a commit, so it only removes elements to which their key no longer refers.
    if (changes instanceof LastStates pages) pages.skipDeletedTails();
    return changes;
  }

  /** Adds the changed function libraries to the records. */
  private void recordLibraries(Snapshot from) {
    var range = KeyRange.prefix(new byte[] {SystemRecords.FUNCTION_LIBRARY});
    for (WriteBatch.Write write : follower.lastStates(ColumnFamily.REDIS_SYSTEM, range)) {
      byte[] key = write instanceof WriteBatch.Put put ? put.key() : ((WriteBatch.Delete) write).key();
      boolean existed = from.get(ColumnFamily.REDIS_SYSTEM, key) != null;
      records.addSystemRecord(key, existed, write instanceof WriteBatch.Put put ? put.value() : null);
    }
  }

  /**
   * Appends the changes of some keys to the stream, as one transaction.
   *
   * @param from the state before the changes; null = it was empty
   */
  private void send(List<ChangedRecord> group, @Nullable Snapshot from, Keyspace keys) {
    List<byte[]> compared = group.stream().filter(ChangedRecord::needsBefore).map(ChangedRecord::encoded).toList();
    if (from != null && !compared.isEmpty()) from.prefetch(ColumnFamily.REDIS, compared);
    for (ChangedRecord change : group) {
      records.add(from != null && change.needsBefore() ? from : null, change.encoded(), change.value(),
          change.expiryMillis());
    }
    if (!records.isEmpty()) {
      encoder.encode(records, keys);
      append();
    }
    records.clear();
    for (ChangedRecord change : group) if (change.isKey()) expiries.put(change.encoded(), change.nextExpiryMillis());
  }

  /** Appends the encoded commands to the stream. */
  private void append() {
    if (encoder.out.isEmpty()) return;
    server.append(encoder.out);
    changing = true;
  }

  // ---- expired keys

  private void sendExpiries(Snapshot from, Snapshot to, Keyspace keys) {
    if (expiries.isMissing(millis(to))) {
      if (scanning) throw new BusyException("the scan for keys that expire is not finished");
      expiries.expectAll();
      scanning = true;
      Runnable release = follower.share(from);
      environment.io().execute(() -> scan(from, release));
    }
    while (true) {
      List<ExpiryQueue.Expiry> due = expiries.due(millis(to), EXPIRIES_TOGETHER);
      if (due.isEmpty()) return;
      to.prefetch(ColumnFamily.REDIS, due.stream().map(each -> each.key().bytes()).toList());
      encoder.out.begin();
      long[] next = due.stream().mapToLong(each -> expire(each, to, keys)).toArray();
      encoder.out.end();
      append();
      for (int i = 0; i < next.length; i++) expiries.put(due.get(i).key().bytes(), next[i]);
    }
  }

  /** Deletes a key, or fields of a hash, if they have expired. Returns when the key is due again; 0 = never. */
  private long expire(ExpiryQueue.Expiry expiry, Snapshot to, Keyspace keys) {
    byte[] encoded = expiry.key().bytes();
    byte[] key = RedisKey.userKey(encoded);
    int database = RedisKey.db(encoded);
    Entry entry = to.getEntry(ColumnFamily.REDIS, encoded);
    encoder.out.select(database);
    if (entry == null) {
      encoder.out.command("DEL", 1).add(key);
      return 0;
    }
    keys.database(database);
    encoder.out.elements("HDEL", key, RedisHash.expiredFields(keys, key, expiry.millis()));
    long next = earlier(Metadata.expiryMillis(entry), RedisHash.nextFieldExpiryMillis(keys, key));
    return next > millis(to) ? next : 0;
  }

  private void scan(Snapshot state, Runnable release) {
    try (var iterator = view(state).allKeys(KeyRange.ALL)) {
      while (iterator.next()) {
        var entry = new Entry(iterator.encodedKey(), iterator.record(), 0, iterator.expiryMillis());
        expiries.putOlder(iterator.encodedKey(), nextExpiryMillis(entry));
      }
    } catch (ClosedException e) {
      LOG.debug("the server has stopped during the scan for keys that expire");
    } catch (NoKVException e) {
      LOG.warn("the scan for keys that expire failed, so replicas hide some of them without deleting them: {}",
          e.getMessage());
    } finally {
      scanning = false;
      release.run();
    }
  }

  private static long millis(Snapshot state) {
    return Timestamp.physicalMillis(state.timestamp());
  }

  static long nextExpiryMillis(Entry entry) {
    return earlier(Metadata.expiryMillis(entry), Metadata.nextFieldExpiryMillis(entry.value()));
  }

  /** Returns the earlier of two times; 0 = never. */
  private static long earlier(long first, long second) {
    return first == 0 || second == 0 ? first + second : Math.min(first, second);
  }
}
