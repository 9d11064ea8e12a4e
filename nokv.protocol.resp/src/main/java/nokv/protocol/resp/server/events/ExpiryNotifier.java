package nokv.protocol.resp.server.events;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import nokv.api.ClosedException;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.SnapshotTooOldException;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.data.ChangeListener;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.StoreView;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.type.hash.RedisHash;
import nokv.protocol.resp.server.statistics.ServerMetrics;
import nokv.protocol.resp.settings.KeyspaceEventFlags;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.Environment;
import nokv.spi.Timer;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports the expiry of keys as {@code expired} events, to tracking clients and to replicas. Expired keys disappear by
 * themselves; this class only reports them at that time.
 *
 * <p>It covers the keys that had an expiry when {@code expired} events were switched on or a replica received them, and
 * those that received one from this frontend while notifications were active. If they exceed {@link #MAX_BYTES}, those
 * that expire first are held; the store is scanned for the others before their time. Only one such scan runs, and only
 * one batch of keys is reported, at a time. Keys that expire faster than that get no report, and cause a warning.
 *
 * <p>Expiry times follow the store's clock; a timer that fires too early is set again. A key is reported only once a
 * timestamp has passed its expiry, so that no later command finds it.
 *
 * <p>A key that was deleted, or lost its expiry, must not be reported. Changes by this frontend therefore remove it
 * here, and a report waits for the commands in progress. If other gateways write to the store too, the store is asked
 * whether the key existed until its expiry time. Tracking clients are notified in any case, because a needless
 * invalidation does no harm.
 *
 * <p>Each gateway reports to its own subscribers. But a key whose commit was held up beyond its expiry has never
 * existed in the store, so only the gateway that wrote it knows of it, and reports it to the subscribers of all.
 *
 * <p>The next expiry among the fields of a hash is reported as {@code hexpired}, and with the last field {@code del}.
 * It covers hashes that were written while notifications were active. Thread-safe.
 */
public final class ExpiryNotifier implements ChangeListener {
  private static final Logger LOG = LoggerFactory.getLogger(ExpiryNotifier.class);
  private static final long MAX_BYTES = HeapGuard.share(8, 128 << 20);
  private static final long ENTRY_BYTES = 200;
  /** Commands wait while keys are reported. */
  private static final int MAX_REPORTED_TOGETHER = 1000;
  /** A shared store is asked about so many expired keys at a time. Each answer has a metadata record. */
  private static final int MAX_ASKED_TOGETHER = 100;
  private static final Duration RETRY_INTERVAL = Duration.ofSeconds(1);
  /** The scan for keys that did not fit begins this long before the first of them expires. */
  private static final long SCAN_LEAD_MILLIS = 2000;
  /** The clocks are compared again after this time at the latest. */
  private static final long MAX_TIMER_MILLIS = 60_000;
  /** While timestamps lag behind an expiry, the next one is taken after this time at the latest. */
  private static final long MAX_LAG_PAUSE_MILLIS = 100;
  private static final long WARNING_INTERVAL_MILLIS = 60_000;

  /** @param fields true = not the key expires, but a field of its hash */
  private record ExpiringKey(int database, ByteString name, boolean fields) {}

  /** The subscribers that get an event. */
  private enum Audience { NONE, THIS_GATEWAY, ALL_GATEWAYS }

  private static final class ScheduledExpiry {
    private final long millis;
    private final ExpiringKey key;
    /** Distinguishes keys that expire at the same time. */
    private final long number;
    /** True if this class has learnt of all later changes of the key, so that its expiry may become an event. */
    private boolean certain;
    /** True if this gateway has committed the expiry when its time had already come. */
    private boolean late;

    private ScheduledExpiry(long millis, ExpiringKey key, long number, boolean certain) {
      this.millis = millis;
      this.key = key;
      this.number = number;
      this.certain = certain;
    }

    private long bytes() {
      return ENTRY_BYTES + key.name.bytes().length;
    }
  }

  private final Supplier<Keyspace> keyspaces;
  private final BiConsumer<List<ByteString>, Runnable> betweenCommands;
  private final PubSub pubSub;
  private final TrackingTable tracking;
  private final Replication replication;
  private final ServerSettings settings;
  private final ServerMetrics metrics;
  private final Environment environment;
  private final boolean sharedStore;
  private final TreeSet<ScheduledExpiry> queue = new TreeSet<>(
      Comparator.<ScheduledExpiry>comparingLong(each -> each.millis).thenComparingLong(each -> each.number));
  private final Map<ExpiringKey, ScheduledExpiry> byKey = new HashMap<>();
  /** Expiries that were reported during a scan, which sees an older state and must not add them again. */
  private final Map<ExpiringKey, Long> reportedDuringScan = new HashMap<>();
  private long reportedBytes;
  private int scans;
  /** Counts FLUSHALL, which leaves a running scan nothing to find. */
  private final AtomicLong flushes = new AtomicLong();
  private long lastNumber;
  private long bytes;
  /** Keys that expire from this time on may be missing, because they did not fit. */
  private long missingFromMillis = Long.MAX_VALUE;
  /** When the store was last scanned for keys that did not fit. */
  private long lastScanMillis;
  private Timer.@Nullable Cancellable timer;
  private long timerMillis;
  /** Difference between the store's clock and the monotonic clock at the last comparison; null = not compared yet. */
  private @Nullable Long clockOffsetMillis;
  private long nextWarningMillis = Long.MIN_VALUE;
  private boolean active = true;
  /** True until the due keys of a batch are reported. */
  private boolean reporting;
  private volatile boolean reportsAfterCommands;

  /**
   * @param keyspaces create views of the newest state
   * @param betweenCommands runs a task while no command on certain keys is in progress
   */
  public ExpiryNotifier(Supplier<Keyspace> keyspaces, BiConsumer<List<ByteString>, Runnable> betweenCommands,
      PubSub pubSub, TrackingTable tracking, Replication replication, ServerSettings settings, ServerMetrics metrics,
      Environment environment) {
    this.keyspaces = keyspaces;
    this.betweenCommands = betweenCommands;
    this.pubSub = pubSub;
    this.tracking = tracking;
    this.replication = replication;
    this.settings = settings;
    this.metrics = metrics;
    this.environment = environment;
    this.sharedStore = settings.sharedStore;
  }

  /**
   * Scans the store for keys that already have an expiry; called when {@code expired} events are switched on, and when
   * all keys were replaced. Has no effect while they are off. Keys known from before may have been changed while no
   * changes were reported, so the scan has to confirm them, unless the store is asked about each anyway.
   */
  public void scanStore() {
    if ((settings.keyspaceEvents() & KeyspaceEventFlags.EXPIRED) == 0) return;
    synchronized (this) {
      if (!sharedStore) for (ScheduledExpiry each : queue) each.certain = false;
    }
    environment.io().execute(this::scan);
  }

  private void scan() {
    synchronized (this) {
      scans++;
    }
    long flushesBefore = flushes.get();
    try {
      Keyspace keys = keyspaces.get();
      try (var walk = keys.allKeys(KeyRange.ALL).only(KeyGroups.EXPIRING)) {
        while (flushes.get() == flushesBefore && walk.next()) {
          addScanned(keys, walk.database(), walk.key(), walk.expiryMillis());
        }
      }
    } catch (ClosedException e) {
      LOG.debug("server stopped during the scan for keys with an expiry");
    } catch (NoKVException e) {
      LOG.warn("cannot scan for keys with an expiry yet; expired-key notifications are delayed: {}", e.getMessage());
      environment.timer().schedule(RETRY_INTERVAL, this::scan);
    } finally {
      onScanEnded();
    }
  }

  private synchronized void onScanEnded() {
    if (--scans > 0) return;
    reportedDuringScan.clear();
    reportedBytes = 0;
    schedule();
  }

  /** Called under the lock, when an expiry has left the queue to be reported. */
  private void onDue(ScheduledExpiry expiry) {
    if (scans == 0 || !expiry.certain || reportedBytes > MAX_BYTES / 4) return;
    if (reportedDuringScan.put(expiry.key, expiry.millis) == null) reportedBytes += expiry.bytes();
  }

  /** Adds a key found by the scan, unless a newer expiry was written meanwhile. */
  private void addScanned(Keyspace keys, int database, byte[] key, long millis) {
    var which = new ExpiringKey(database, new ByteString(key), false);
    ScheduledExpiry expiry;
    synchronized (this) {
      if (reportedDuringScan.getOrDefault(which, 0L) >= millis) return;
      expiry = byKey.get(which);
      if (expiry == null) expiry = put(which, millis, false);
      if (expiry == null || expiry.certain || expiry.millis != millis) return;
    }
    // The scan sees an older state. A key deleted since then is either missing now, or is removed here later.
    keys.database(database);
    Entry entry = sharedStore ? null : keys.entry(key);
    boolean exists = sharedStore || entry != null && entry.expiryMillis() == millis;
    synchronized (this) {
      if (exists) expiry.certain = true;
      else if (entry == null && replication.isActive()) return; // perhaps expired meanwhile; replicas must hear of it
      else if (byKey.get(which) == expiry) remove(expiry);
    }
  }

  /**
   * Adds the expiry of a key that a tracking client reads.
   *
   * @param fields true for the next expiry among the fields of a hash
   */
  synchronized void read(int database, byte[] key, long millis, boolean fields) {
    var which = new ExpiringKey(database, new ByteString(key), fields);
    ScheduledExpiry known = byKey.get(which);
    if (known == null || known.millis != millis) put(which, millis, false);
  }

  /**
   * Adds the expiry of a key that a replica receives, unless the key has changed since.
   *
   * @param fieldMillis when the next field of a hash expires; 0 = none does
   */
  public synchronized void sent(int database, byte[] key, long millis, long fieldMillis) {
    var which = new ExpiringKey(database, new ByteString(key), false);
    if (millis != 0 && !byKey.containsKey(which)) put(which, millis, false);
    var fields = new ExpiringKey(database, which.name, true);
    if (fieldMillis != 0 && !byKey.containsKey(fields)) put(fields, fieldMillis, false);
  }

  @Override
  public boolean isActive() {
    return settings.keyspaceEvents() != 0 || tracking.isActive() || replication.isActive();
  }

  @Override
  public void onChanged(ChangeSet.Command command) {
    if (command.flushedDatabase() != ChangeSet.Command.NONE) flushed(command.flushedDatabase());
    if (!isActive()) return;
    replaced(command.changes(), command.readMillis());
    add(command.changes(), command.commit().commitMillis());
  }

  /**
   * Forgets changed keys after their commit. Those that had expired before the change are reported first.
   *
   * @param now time for which the command has read the keys
   */
  public void replaced(List<ChangeSet.Change> changes, long now) {
    List<ScheduledExpiry> due = List.of();
    synchronized (this) {
      if (queue.isEmpty()) return;
      for (ChangeSet.Change change : changes) {
        for (boolean fields : new boolean[] {true, false}) {
          ScheduledExpiry old = byKey.get(new ExpiringKey(change.database(), new ByteString(change.key()), fields));
          if (old == null) continue;
          remove(old);
          if (old.millis > now) continue;
          if (due.isEmpty()) due = new ArrayList<>();
          due.add(old);
          onDue(old);
        }
      }
    }
    notifyExpired(due, () -> {});
  }

  /** Reports a key that was evicted, and forgets its expiry. */
  public void evicted(int database, byte[] key) {
    add(List.of(new ChangeSet.Change(database, key, 0, 0)));
    KeyspaceEvents.publishEverywhere(pubSub, settings.keyspaceEvents(), "evicted", database, key);
    if (tracking.isActive()) tracking.invalidate(List.of(key));
    replication.onExpired(database, key);
  }

  /** Adds the expiries of changed keys after their commit. */
  public void add(List<ChangeSet.Change> changes) {
    add(changes, 0);
  }

  /** @param commitMillis 0 = unknown, or the commit of another gateway */
  private synchronized void add(List<ChangeSet.Change> changes, long commitMillis) {
    for (ChangeSet.Change change : changes) {
      add(change, false, change.expiryMillis(), commitMillis);
      add(change, true, change.fieldExpiryMillis(), commitMillis);
    }
  }

  private void add(ChangeSet.Change change, boolean fields, long millis, long commitMillis) {
    var key = new ExpiringKey(change.database(), new ByteString(change.key()), fields);
    if (millis == 0) {
      if (byKey.get(key) instanceof ScheduledExpiry old) remove(old);
    } else if (put(key, millis, true) instanceof ScheduledExpiry added) {
      added.late = millis <= commitMillis;
    }
  }

  /**
   * Forgets the keys of a deleted database.
   *
   * @param database -1 = all
   */
  public synchronized void flushed(int database) {
    if (database < 0) flushes.incrementAndGet();
    for (ScheduledExpiry each : List.copyOf(queue)) if (database < 0 || each.key.database == database) remove(each);
  }

  /** Adds or replaces the expiry of a key. Returns null if it does not fit. */
  private @Nullable ScheduledExpiry put(ExpiringKey key, long millis, boolean certain) {
    ScheduledExpiry old = byKey.get(key);
    if (old != null) remove(old);
    if (millis >= missingFromMillis) return null;
    var expiry = new ScheduledExpiry(millis, key, ++lastNumber, certain);
    byKey.put(key, expiry);
    queue.add(expiry);
    bytes += expiry.bytes();
    while (bytes > MAX_BYTES) {
      ScheduledExpiry last = queue.last();
      remove(last);
      // No further scan can begin before this time.
      if (last.millis <= lastScanMillis + SCAN_LEAD_MILLIS) onUnreported();
      else missingFromMillis = last.millis;
    }
    schedule();
    return expiry;
  }

  private synchronized void onUnreported() {
    metrics.unreportedExpiries.inc();
    long now = monotonicMillis();
    if (now < nextWarningMillis) return;
    nextWarningMillis = now + WARNING_INTERVAL_MILLIS;
    LOG.warn("keys expire faster than they can be reported, so some get no `expired` event; spread their expiry times");
  }

  private void remove(ScheduledExpiry expiry) {
    byKey.remove(expiry.key);
    queue.remove(expiry);
    bytes -= expiry.bytes();
  }

  private void schedule() {
    long next = Math.min(queue.isEmpty() ? Long.MAX_VALUE : queue.first().millis, nextScanMillis());
    if (next == Long.MAX_VALUE || !active || reporting || timer != null && timerMillis <= next) return;
    if (timer != null) timer.cancel();
    timerMillis = next;
    long wait = clockOffsetMillis == null ? 0 : next - clockOffsetMillis - monotonicMillis();
    timer = environment.timer().schedule(Duration.ofMillis(Math.clamp(wait, 0, MAX_TIMER_MILLIS)), this::reportDue);
  }

  /** Returns when the store has to be scanned for keys that did not fit. A running scan has to end first. */
  private long nextScanMillis() {
    return missingFromMillis == Long.MAX_VALUE || scans > 0
        ? Long.MAX_VALUE
        : Math.max(missingFromMillis, lastScanMillis + 2 * SCAN_LEAD_MILLIS) - SCAN_LEAD_MILLIS;
  }

  private long monotonicMillis() {
    return environment.clock().nanos() / 1_000_000;
  }

  /** Reports the keys that have expired by now, between the next commands. */
  public void reportDue() {
    long now;
    StoreView view;
    try {
      view = keyspaces.get().view;
      now = view.now();
    } catch (ClosedException e) {
      return;
    } catch (NoKVException e) {
      environment.timer().schedule(RETRY_INTERVAL, this::reportDue);
      return;
    }
    synchronized (this) {
      timer = null;
      if (now >= nextScanMillis()) {
        if (now > missingFromMillis) onUnreported();
        missingFromMillis = Long.MAX_VALUE;
        lastScanMillis = now;
        environment.io().execute(this::scan);
      }
      clockOffsetMillis = now - monotonicMillis();
      if (reporting || queue.isEmpty() || queue.first().millis > now) {
        schedule();
        return;
      }
      reporting = true;
    }
    CompletableFuture<Long> reached = view.readMillisAsync().toCompletableFuture();
    var _ = reached.whenCompleteAsync((millis, failure) -> {
      if (failure == null) reportUntil(millis, now - millis);
      else if (!(Stages.cause(failure) instanceof ClosedException)) resumeAfter(RETRY_INTERVAL);
    }, reached.isDone() ? Runnable::run : environment.io());
  }

  private void resumeAfter(Duration pause) {
    environment.timer().schedule(pause, this::resume);
  }

  private synchronized void resume() {
    reporting = false;
    schedule();
  }

  /**
   * Reports the keys that have expired for every later command.
   *
   * @param millis the time of a new timestamp
   * @param lagMillis how far that is behind the store's time, as it is while a disk is slow
   */
  private void reportUntil(long millis, long lagMillis) {
    List<ScheduledExpiry> due;
    synchronized (this) {
      due = queue.stream().takeWhile(each -> each.millis <= millis).limit(MAX_REPORTED_TOGETHER).toList();
    }
    if (due.isEmpty()) {
      resumeAfter(Duration.ofMillis(Math.clamp(lagMillis, 1, MAX_LAG_PAUSE_MILLIS)));
      return;
    }
    if (replication.isActive()) {
      // The report reads these keys while commands wait.
      keyspaces.get()
          .prefetch(due.stream().map(each -> RedisKey.metadata(each.key.name.bytes(), each.key.database)).toList());
    }
    // A command that began before the expiry may have deleted a key and still wait for its commit.
    betweenCommands.accept(due.stream().map(each -> each.key.name).toList(), () -> report(due));
  }

  private void report(List<ScheduledExpiry> due) {
    var expired = new ArrayList<ScheduledExpiry>();
    synchronized (this) {
      for (ScheduledExpiry each : due) {
        if (byKey.get(each.key) != each) continue; // changed meanwhile
        remove(each);
        expired.add(each);
        onDue(each);
      }
    }
    for (ScheduledExpiry each : expired) replication.onExpired(each.key.database, each.key.name.bytes());
    notifyExpired(expired, this::resume);
  }

  /**
   * Reports expired keys; on a shared store from another thread, because the store is asked about each of them.
   *
   * @param then runs after the first attempt, also if that fails
   */
  private void notifyExpired(List<ScheduledExpiry> expired, Runnable then) {
    boolean asksStore = sharedStore && !expired.isEmpty();
    Runnable attempt = () -> {
      try {
        if (asksStore) notifyOrRetry(expired);
        else expired.forEach(each -> notifyExpired(each, audience(each)));
      } finally {
        then.run();
      }
    };
    if (asksStore) environment.io().execute(attempt);
    else attempt.run();
  }

  /** While the store does not answer, no key gets an expiry, so the waiting ones are at most those of the queue. */
  private void notifyOrRetry(List<ScheduledExpiry> expired) {
    int done = 0;
    try {
      while (done < expired.size()) {
        List<ScheduledExpiry> some = expired.subList(done, Math.min(expired.size(), done + MAX_ASKED_TOGETHER));
        for (CompletionStage<Audience> audience : some.stream().map(this::audience).toList()) {
          notifyExpired(expired.get(done), audience);
          done++;
        }
      }
    } catch (ClosedException e) {
      LOG.debug("server stopped while expired keys were reported");
    } catch (NoKVException e) {
      LOG.warn("cannot check for expired keys yet; their notifications are delayed: {}", e.getMessage());
      List<ScheduledExpiry> rest = List.copyOf(expired.subList(done, expired.size()));
      if (tracking.isActive()) tracking.invalidate(rest.stream().map(each -> each.key.name.bytes()).toList());
      environment.timer().schedule(RETRY_INTERVAL, () -> notifyExpired(rest, () -> {}));
    }
  }

  private void notifyExpired(ScheduledExpiry expiry, CompletionStage<Audience> asked) {
    if (expiry.key.fields) {
      notifyFieldExpired(expiry, asked);
      return;
    }
    byte[] key = expiry.key.name.bytes();
    Audience audience = Stages.await(asked);
    publish(audience, "expired", expiry.key);
    if (tracking.isActive()) tracking.invalidate(List.of(key));
    if (audience != Audience.NONE || tracking.isActive()) metrics.expiredKeys.inc();
  }

  private void notifyFieldExpired(ScheduledExpiry expiry, CompletionStage<Audience> asked) {
    byte[] key = expiry.key.name.bytes();
    int database = expiry.key.database;
    if (tracking.isActive()) tracking.invalidate(List.of(key));
    Audience audience = Stages.await(asked);
    Keyspace keys = keyspaces.get();
    keys.database(database);
    try {
      // Read before the event, so that a field that expires meanwhile gets an event of its own.
      boolean exists = keys.exists(key);
      long next = exists ? RedisHash.nextFieldExpiryMillis(keys, key) : 0;
      publish(audience, "hexpired", expiry.key);
      if (!exists) {
        publish(audience, "del", expiry.key);
        synchronized (this) {
          if (byKey.get(new ExpiringKey(database, expiry.key.name, false)) instanceof ScheduledExpiry own) remove(own);
        }
        return;
      }
      synchronized (this) {
        if (next != 0 && !byKey.containsKey(expiry.key)) put(expiry.key, next, expiry.certain);
      }
      // Last, with all that have expired before `next`
      if (replication.isActive()) {
        replication.onFieldsExpired(database, key, RedisHash.expiredFields(keys, key, expiry.millis));
      }
    } catch (ClosedException e) {
      LOG.debug("server stopped while the expiry of a hash field was reported");
    } catch (NoKVException e) {
      LOG.warn("cannot read which fields of a hash expire next; notifications are skipped: {}", e.getMessage());
    } finally {
      keys.view.unpinSnapshot();
    }
  }

  /** The stage is complete unless the store is shared. */
  private CompletionStage<Audience> audience(ScheduledExpiry expiry) {
    boolean wanted = expiry.key.fields || (settings.keyspaceEvents() & KeyspaceEventFlags.EXPIRED) != 0;
    if (!expiry.certain || !wanted) return CompletableFuture.completedFuture(Audience.NONE);
    if (!sharedStore) return CompletableFuture.completedFuture(Audience.THIS_GATEWAY);
    return existedUntil(expiry)
        .thenApply(existed -> existed ? Audience.THIS_GATEWAY : expiry.late ? Audience.ALL_GATEWAYS : Audience.NONE);
  }

  private void publish(Audience audience, String event, ExpiringKey key) {
    int mask = settings.keyspaceEvents();
    switch (audience) {
      case THIS_GATEWAY -> KeyspaceEvents.publish(pubSub, mask, event, key.database, key.name.bytes());
      case ALL_GATEWAYS -> KeyspaceEvents.publishEverywhere(pubSub, mask, event, key.database, key.name.bytes());
      case NONE -> {}
    }
  }

  /** Completes with false if another gateway has deleted the key, or changed its expiry, before it could expire. */
  private CompletionStage<Boolean> existedUntil(ScheduledExpiry expiry) {
    Keyspace keys = keyspaces.get();
    keys.database(expiry.key.database);
    return keys.entryBefore(expiry.key.name.bytes(), expiry.millis)
        .thenApply(last -> last != null && expiry.millis == (expiry.key.fields
            ? Metadata.nextFieldExpiryMillis(last.value())
            : Metadata.expiryMillis(last)))
        .exceptionallyCompose(failure -> {
          Throwable cause = Stages.cause(failure);
          if (!(cause instanceof SnapshotTooOldException)) return CompletableFuture.failedFuture(cause);
          onUnreported();
          return CompletableFuture.completedFuture(false);
        });
  }

  /**
   * DEBUG SET-ACTIVE-EXPIRE: while switched off, expired keys are reported after the next command instead of by a
   * timer.
   */
  public synchronized void setActive(boolean on) {
    active = on;
    reportsAfterCommands = !on;
    if (!on && timer != null) timer.cancel();
    if (!on) timer = null;
    schedule();
  }

  /** Called after each pipeline. */
  void onExecuted() {
    if (reportsAfterCommands) reportDue();
  }
}
