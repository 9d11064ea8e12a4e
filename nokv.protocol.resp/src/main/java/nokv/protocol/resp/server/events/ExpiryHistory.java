package nokv.protocol.resp.server.events;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.protocol.resp.commands.storage.data.KeyIterator;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.PrimaryExpiry;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.type.hash.RedisHash;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.Stages;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds expiries in the store, also after their time, for those that {@link ExpiryNotifier} has no memory for. A key
 * that expires within a period either existed at its start, or is among the changes since. An open stream of changes
 * makes the store keep both, up to {@code feed_history_size}. Thread-safe.
 */
final class ExpiryHistory implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ExpiryHistory.class);
  /** Returned by the source of the oldest needed time if no history is needed. */
  static final long NOT_NEEDED = Long.MAX_VALUE;
  private static final Duration ADVANCE_INTERVAL = Duration.ofSeconds(1);
  /** Covers the reports in progress, and the difference between timestamps and the store's clock. */
  private static final long MARGIN_MILLIS = 2000;

  /** An expiry as the store had it at a version. */
  record Found(ExpiringKey key, long millis, long version) {}

  /** Keeps the history from a time of the store on. */
  private record Hold(ChangeStream stream, long millis) {}

  private final Supplier<Keyspace> keyspaces;
  private final LongSupplier neededMillis;
  private final Environment environment;
  private final PeriodicTask advancing;
  private final AtomicBoolean started = new AtomicBoolean();
  private final ReentrantLock lock = new ReentrantLock();
  /** At most two, the older first: a hold begins at the present, so the next one must exist before it is needed. */
  private final Deque<Hold> holds = new ArrayDeque<>();
  private volatile boolean closed;

  /** @param neededMillis returns the earliest expiry that may have to be found, or {@link #NOT_NEEDED} */
  ExpiryHistory(Supplier<Keyspace> keyspaces, LongSupplier neededMillis, Environment environment) {
    this.keyspaces = keyspaces;
    this.neededMillis = neededMillis;
    this.environment = environment;
    this.advancing = PeriodicTask.onDemand(environment, "expiry history", ADVANCE_INTERVAL, this::step);
  }

  /** Begins to keep the history, until it is no longer needed. Does not block. */
  void keep() {
    if (started.get() || started.getAndSet(true)) return;
    environment.io().execute(this::advance);
    advancing.wake();
  }

  private boolean step() {
    if (lock.isLocked()) return true;
    started.set(neededMillis.getAsLong() != NOT_NEEDED);
    environment.io().execute(this::advance);
    return started.get();
  }

  /** Lets the store drop the history that is no longer needed, and keeps the rest. Blocks. */
  void advance() {
    lock.lock();
    try {
      long needed = neededMillis.getAsLong();
      if (closed || needed == NOT_NEEDED) {
        while (holds.poll() instanceof Hold each) each.stream.close();
        return;
      }
      KvStore store = keyspaces.get().view.store;
      if (holds.size() == 2 && holds.getLast().millis + MARGIN_MILLIS < Math.min(needed, store.now())) {
        holds.removeFirst().stream.close();
      }
      if (holds.size() < 2) {
        holds.add(new Hold(store.changes(Keyspace.REDIS, KeyRange.ALL, 0, ChangeOption.ONLY_NEW), store.now()));
      }
    } catch (NoKVException e) {
      LOG.debug("cannot keep the history of expiring keys yet: {}", e.getMessage());
    } finally {
      lock.unlock();
    }
  }

  /**
   * Passes the expiries in a snapshot, in the order of their keys. Blocks.
   *
   * @param state has the snapshot
   * @param fields true to pass the next expiry among the fields of each hash too, for which all keys are read
   * @param wanted selects expiry times; it may change meanwhile
   * @param action returns false to end the scan
   */
  static void scan(Keyspace state, boolean fields, LongPredicate wanted, Predicate<Found> action) {
    long version = state.view.startVersion();
    long nowMillis = Timestamp.physicalMillis(version);
    try (KeyIterator keys = state.allKeys(KeyRange.ALL).only(fields ? KeyGroups.ALL : KeyGroups.EXPIRING)) {
      while (keys.next()) {
        boolean expires = keys.expiryMillis() > nowMillis && wanted.test(keys.expiryMillis());
        if (!expires && !fields) continue;
        byte[] record = keys.record();
        var name = new ByteString(keys.key());
        long field = fields ? PrimaryExpiry.of(Metadata.nextFieldExpiryMillis(record)) : 0;
        if (field != 0 && field <= nowMillis) { // the record is not written when a field expires
          state.database(keys.database());
          field = RedisHash.nextFieldExpiryMillis(state, name.bytes());
        }
        if (field > nowMillis && wanted.test(field)
            && !action.test(new Found(new ExpiringKey(keys.database(), name, true), field, version))) {
          return;
        }
        if (expires && isOfKey(record, keys.expiryMillis())
            && !action.test(new Found(new ExpiringKey(keys.database(), name, false), keys.expiryMillis(), version))) {
          return;
        }
      }
    }
  }

  /** Returns false if the entry of a hash expires with its last field, and not because the key does. */
  private static boolean isOfKey(byte[] record, long expiryMillis) {
    return PrimaryExpiry.of(Metadata.expiryMillis(new Entry(record, record, 0, expiryMillis))) == expiryMillis;
  }

  /**
   * Passes every expiry in a past period that any version of a key had, unless it had come before the commit of that
   * version. Blocks.
   *
   * @param untilMillis inclusive; a timestamp has reached it
   * @throws nokv.api.SnapshotTooOldException if the store has dropped a part of the history
   */
  void replay(long fromMillis, long untilMillis, boolean fields, Consumer<Found> action) {
    long start = Timestamp.endOf(fromMillis - 1);
    Keyspace state = keyspaces.get();
    try (var _ = state.holdState(start);
        ChangeStream stream = state.view.store.changes(Keyspace.REDIS, KeyRange.ALL, start)) {
      scan(state, fields, millis -> millis <= untilMillis, found -> {
        action.accept(found);
        return true;
      });
      for (long resolved = start; Timestamp.physicalMillis(resolved) < untilMillis;) {
        ChangeBatch batch = Stages.await(stream.nextAsync(Duration.ZERO));
        for (Change change : batch.changes()) {
          for (Found found : expiriesOf(change)) {
            boolean inPeriod = found.millis > Timestamp.physicalMillis(found.version) && found.millis <= untilMillis;
            if (inPeriod && (fields || !found.key.fields())) action.accept(found);
          }
        }
        resolved = Math.max(resolved, batch.resolved());
      }
    }
  }

  /** An expiry of 0 stands for none. */
  private static List<Found> expiriesOf(Change change) {
    byte[] encoded = change.key();
    if (!(change.value() instanceof byte[] record) || !RedisKey.isMetadata(encoded, RedisKey.db(encoded))) {
      return List.of();
    }
    var name = new ByteString(RedisKey.userKey(encoded));
    long millis = PrimaryExpiry.of(change.expiryMillis());
    return List.of(
        new Found(new ExpiringKey(RedisKey.db(encoded), name, true),
            PrimaryExpiry.of(Metadata.nextFieldExpiryMillis(record)), change.version()),
        new Found(new ExpiringKey(RedisKey.db(encoded), name, false), isOfKey(record, millis) ? millis : 0,
            change.version()));
  }

  /**
   * Completes with true if the key was not written between its version and its expiry, which must have passed. So of
   * all versions with one expiry, at most one has come true.
   */
  CompletionStage<Boolean> hasComeTrue(Found found) {
    Keyspace keys = keyspaces.get();
    keys.database(found.key.database());
    return keys.entryBefore(found.key.name().bytes(), found.millis)
        .thenApply(last -> last != null && last.version() <= found.version);
  }

  @Override
  public void close() {
    closed = true;
    advancing.close();
    if (lock.isLocked()) environment.io().execute(this::advance);
    else advance();
  }
}
