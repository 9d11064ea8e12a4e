package nokv.protocol.resp.commands.storage.count;

import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.api.Transaction;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.runtime.feed.ChangeSource;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.Footprint;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How keys are counted exactly
 *
 * The store does not know how many keys it has: a SET does not read, so it cannot tell a new key from an old one. The
 * first count of a database is therefore a scan of a snapshot. It divides the keys into small ranges, and remembers the
 * number of keys and the first expiry of each (RangeCounts). The next count asks the store what was written since that
 * snapshot, and scans only the ranges with a write or an expiry. So writers do nothing for it, and it does not matter
 * who they are: this server, another gateway, or the source of a standby.
 *
 * - The result is that of a scan at the command's own version. A transaction also scans the ranges that it has written.
 * - An open snapshot keeps old versions. So a task moves it on between counts, and only notes the written ranges. The
 *   counts are dropped once that has cost about as much as a new scan, or after an hour without use (DatabaseCount).
 * - A script or a batch of writes holds other clients. It treats a long count like a read from the disk: it is undone,
 *   and runs again when a task has counted.
 * - A database with few keys is simply scanned. So is every database of a store that cannot list its changes.
 *
 * The ranges also give each key a rank, so a random rank selects every key with the same probability.
 */

/** Counts the keys of a database for DBSIZE, and draws them for RANDOMKEY. Thread-safe. */
public final class KeyCounter implements AutoCloseable {
  private static final Duration ADVANCE_INTERVAL = Duration.ofSeconds(10);

  private final Environment environment;
  private final List<DatabaseCount> databases;
  private final PeriodicTask advancing;

  /** @param keyspaces create views of the newest state */
  public KeyCounter(Supplier<Keyspace> keyspaces, Environment environment) {
    this.environment = environment;
    this.databases = IntStream.range(0, KeyGroups.COUNT).mapToObj(each -> new DatabaseCount(each, keyspaces)).toList();
    this.advancing = PeriodicTask.onDemand(environment, "key counts", ADVANCE_INTERVAL, this::advance);
  }

  /** Returns the number of keys that the reads of a command see in its database. Blocks. */
  public long size(Keyspace keys) {
    return withCounts(keys, counts -> {
      // The result depends on the ranges that were not scanned, too.
      if (footprint(keys) instanceof Footprint footprint && footprint.reads() instanceof ReadSet reads) {
        reads.addRange(KeyGroups.FAMILY, KeyRange.ALL);
      }
      return counts.size();
    });
  }

  /** Returns any of the keys that {@link #size} counts, each with the same probability; null = there is none. */
  public byte @Nullable [] randomKey(Keyspace keys, long random) {
    return this.<byte @Nullable []>withCounts(keys,
        counts -> counts.size() == 0 ? null : counts.keyAt(keys, Math.floorMod(random, counts.size())));
  }

  private <T extends @Nullable Object> T withCounts(Keyspace keys, Function<RangeCounts, T> read) {
    if (keys.limit.isOnLoop()) keys.limit.exceed();
    boolean holdsOthers = MemoryOnly.isActive();
    return MemoryOnly.callOutside(() -> {
      keys.view.pinSnapshot();
      RangeCounts few = databases.get(keys.database()).isKnown() ? null : RangeCounts.ofFew(keys);
      return read.apply(few != null ? few : withoutOwnWrites(keys, committed(keys, holdsOthers)).recount(keys));
    });
  }

  /** Returns what is known of the committed keys at the version of a command. */
  private RangeCounts committed(Keyspace keys, boolean holdsOthers) {
    DatabaseCount database = databases.get(keys.database());
    ChangeSource history = keys.view.store.unwrap(ChangeSource.class).orElse(null);
    if (history == null) return RangeCounts.UNKNOWN;
    long version = keys.view.startVersion();
    try {
      Snapshot snapshot = history.snapshotAt(version);
      if (!holdsOthers || database.isRecent(version)) return update(database, snapshot);
      throw RerunException.miss(Stages.on(environment.io(), () -> update(database, snapshot)));
    } catch (SnapshotTooOldException | InvalidArgumentException _) {
      return RangeCounts.UNKNOWN; // the history lacks this version, but the command can still read it
    }
  }

  private RangeCounts update(DatabaseCount database, Snapshot snapshot) {
    try {
      return database.update(snapshot);
    } finally {
      advancing.wake();
    }
  }

  private static RangeCounts withoutOwnWrites(Keyspace keys, RangeCounts counts) {
    if (!keys.view.isTransaction()) return counts;
    if (!(footprint(keys) instanceof Footprint footprint)) return RangeCounts.UNKNOWN;
    var written = new BitSet();
    footprint.writes().forEach((key, _) -> {
      if (key.family() == KeyGroups.FAMILY && RedisKey.isMetadata(key.key(), keys.database())) {
        written.set(counts.indexOf(key.key()));
      }
    });
    return counts.without(written);
  }

  /** Returns null outside a transaction, and for that of a plugin which does not show its writes. */
  private static @Nullable Footprint footprint(Keyspace keys) {
    return keys.view.transaction instanceof Transaction transaction
        ? transaction.unwrap(Footprint.class).orElse(null)
        : null;
  }

  private boolean advance() {
    List<DatabaseCount> known = databases.stream().filter(DatabaseCount::isKnown).toList();
    for (DatabaseCount each : known) environment.io().execute(each::advance);
    return !known.isEmpty();
  }

  /**
   * Drops the counts of a database that was flushed, so that its space is freed at once. Does not block.
   *
   * @param database -1 = all
   */
  public void forget(int database) {
    if (database < 0) databases.forEach(DatabaseCount::forget);
    else databases.get(database).forget();
  }

  @Override
  public void close() {
    advancing.close();
    forget(-1);
  }
}
