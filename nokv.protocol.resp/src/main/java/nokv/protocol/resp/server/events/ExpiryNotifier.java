package nokv.protocol.resp.server.events;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import nokv.api.ClosedException;
import nokv.api.Entry;
import nokv.api.NoKVException;
import nokv.api.SnapshotTooOldException;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.data.ChangeListener;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.StoreView;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.PrimaryExpiry;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.type.hash.RedisHash;
import nokv.protocol.resp.server.events.ExpiryHistory.Found;
import nokv.protocol.resp.server.statistics.ServerMetrics;
import nokv.protocol.resp.settings.KeyspaceEventFlags;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.Environment;
import nokv.spi.Timer;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports the expiry of keys as {@code expired} events, to tracking clients and to replicas. Expired keys disappear by
 * themselves; this class only reports them at that time.
 *
 * <p>It covers the keys and hash fields that had an expiry when their events were switched on or a replica received
 * them, and those that received one while notifications were active. They wait in a queue, of which one batch is
 * reported at a time. Beyond {@link #maxBytes}, the queue drops all expiries from some time on, and a scan of the store
 * loads them again shortly before that time. What has expired by then, however much, is read from the store's history
 * ({@link ExpiryHistory}) and reported without the queue. Every expiry that was reported is before the dropped ones, so
 * none is reported twice. If an expiry is lost all the same, subscribers are disconnected.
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
 * existed in the store, so only the gateway that wrote it knows of it, and reports it to the subscribers of all. The
 * queue cannot drop such a <em>late</em> expiry; writers wait while it has many.
 *
 * <p>The next expiry among the fields of a hash is reported as {@code hexpired}, and with the last field {@code del}.
 * Thread-safe.
 */
public final class ExpiryNotifier implements ChangeListener, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ExpiryNotifier.class);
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

  /** The subscribers that get an event. */
  private enum Audience { NONE, THIS_GATEWAY, ALL_GATEWAYS }

  private static final class ScheduledExpiry {
    private final long millis;
    private final ExpiringKey key;
    /** Distinguishes keys that expire at the same time. */
    private final long number;
    /** True if this class has learnt of all later changes of the key, so that its expiry may become an event. */
    private boolean certain;
    /** True if its time had already come when it was written. */
    private final boolean late;
    /** Who gets the event if a shared store has not had the key until this time. */
    private Audience ifAbsent = Audience.NONE;

    private ScheduledExpiry(long millis, ExpiringKey key, long number, boolean certain, boolean late) {
      this.millis = millis;
      this.key = key;
      this.number = number;
      this.certain = certain;
      this.late = late;
    }

    private long bytes() {
      return ENTRY_BYTES + key.name().bytes().length;
    }
  }

  private record Reported(ExpiringKey key, long millis) {}

  private final Supplier<Keyspace> keyspaces;
  private final BiConsumer<List<ByteString>, Runnable> betweenCommands;
  private final PubSub pubSub;
  private final TrackingTable tracking;
  private final Replication replication;
  private final ServerSettings settings;
  private final ServerMetrics metrics;
  private final Environment environment;
  private final boolean sharedStore;
  private final ExpiryHistory history;
  private final TreeSet<ScheduledExpiry> queue = new TreeSet<>(Comparator
      .<ScheduledExpiry>comparingLong(each -> each.late ? 0 : each.millis).thenComparingLong(each -> each.number));
  private final Map<ExpiringKey, ScheduledExpiry> byKey = new HashMap<>();
  /**
   * Expiries that were reported during a scan, which sees an older state and must not add them again. They count as
   * part of the queue.
   */
  private final Set<Reported> reportedDuringScan = new HashSet<>();
  private long reportedBytes;
  private int scans;
  /** The earliest missing expiry that a running scan has taken over. */
  private long scanFromMillis = Long.MAX_VALUE;
  /** Counts FLUSHALL, which leaves a running scan nothing to find. */
  private final AtomicLong flushes = new AtomicLong();
  private long lastNumber;
  private long bytes;
  private volatile long maxBytes = HeapGuard.share(8, 128 << 20);
  private volatile long lateBytes;
  /** The queue has no expiry from this time on, unless it is late. Always after {@link #reportedUntilMillis}. */
  private volatile long missingFromMillis = Long.MAX_VALUE;
  /** True if expiries of fields may be among the missing ones. */
  private boolean fieldsMissing;
  /** The last expiry that was reported, or is being reported, and was not late. */
  private long reportedUntilMillis;
  /** When the store was last scanned for keys that did not fit. */
  private long lastScanMillis;
  private Timer.@Nullable Cancellable timer;
  private long timerMillis;
  /** Difference between the store's clock and the monotonic clock at the last comparison; null = not compared yet. */
  private @Nullable Long clockOffsetMillis;
  private long nextWarningMillis = Long.MIN_VALUE;
  private volatile boolean active = true;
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
    this.history = new ExpiryHistory(keyspaces, this::neededHistoryMillis, environment);
  }

  /**
   * Scans the store for keys that already have an expiry; called when events of expiries are switched on, and when
   * all keys were replaced. Has no effect while they are off. Keys known from before may have been changed while no
   * changes were reported, so the scan has to confirm them, unless the store is asked about each anyway.
   */
  public void scanStore() {
    if ((settings.keyspaceEvents() & KeyspaceEventFlags.OF_EXPIRIES) == 0) return;
    synchronized (this) {
      if (!sharedStore) for (ScheduledExpiry each : queue) each.certain = false;
    }
    scanAll();
  }

  private void scanAll() {
    startScan(() -> {
      try {
        new Scan((settings.keyspaceEvents() & KeyspaceEventFlags.HASH) != 0).load(0);
      } catch (ClosedException e) {
        LOG.debug("server stopped during the scan for keys with an expiry");
      } catch (NoKVException e) {
        onGap("cannot scan for keys with an expiry yet: " + e.getMessage());
        environment.timer().schedule(RETRY_INTERVAL, this::scanAll);
      }
    });
  }

  /** Reports the missing expiries that have passed, and loads the next ones. Blocks. */
  private void scanMissing() {
    long from;
    Scan scan;
    synchronized (this) {
      from = missingFromMillis;
      missingFromMillis = Long.MAX_VALUE;
      scan = new Scan(fieldsMissing);
    }
    try {
      if (isActive()) scan.load(from);
    } catch (ClosedException e) {
      LOG.debug("server stopped during the scan for keys with an expiry");
    } catch (NoKVException e) {
      boolean begun;
      synchronized (this) {
        begun = reportedUntilMillis >= from;
        dropFrom(Math.max(from, reportedUntilMillis + 1));
      }
      if (begun) onGap("cannot read which keys have expired: " + e.getMessage());
      else LOG.warn("cannot scan for keys with an expiry yet; their events are delayed: {}", e.getMessage());
    }
  }

  private synchronized void startScan(Runnable scan) {
    scans++;
    scanFromMillis = Math.min(scanFromMillis, missingFromMillis);
    history.keep();
    environment.io().execute(() -> {
      try {
        history.advance(); // before the scan can drop expiries
        scan.run();
      } finally {
        onScanEnded();
      }
    });
  }

  /** Returns the earliest expiry that may have to be read from the history of the store. */
  private synchronized long neededHistoryMillis() {
    if (scans == 0 && missingFromMillis == Long.MAX_VALUE && !mayFillUp()) return ExpiryHistory.NOT_NEEDED;
    long first = queue.isEmpty() ? ExpiryHistory.NOT_NEEDED - 1 : queue.first().millis;
    return Math.min(first, Math.min(missingFromMillis, scanFromMillis));
  }

  private synchronized void onScanEnded() {
    if (--scans > 0) return;
    reportedDuringScan.clear();
    reportedBytes = 0;
    scanFromMillis = Long.MAX_VALUE;
    if (missingFromMillis == Long.MAX_VALUE) fieldsMissing = false;
    schedule();
  }

  /** Called under the lock, when an expiry has left the queue to be reported. */
  private void onDue(ScheduledExpiry expiry) {
    if (!expiry.late) reportedUntilMillis = Math.max(reportedUntilMillis, expiry.millis);
    // Late expiries cannot be left to a scan, so only this bounds them.
    if (scans == 0 || !expiry.certain || expiry.late && reportedBytes > maxBytes / 4) return;
    if (reportedDuringScan.add(new Reported(expiry.key, expiry.millis))) reportedBytes += expiry.bytes();
  }

  /** One pass over the store. It adds future expiries to the queue, and reports those that have passed. */
  private final class Scan {
    private final boolean fields;
    private final Keyspace present = keyspaces.get();
    private final List<Found> passed = new ArrayList<>();
    /** A timestamp has reached this time. */
    private long reachedMillis;
    /** The expiries up to this number were added before the snapshot of this scan. */
    private final long olderNumber;

    /** @param fields true to find the expiries of fields too */
    Scan(boolean fields) {
      this.fields = fields;
      synchronized (ExpiryNotifier.this) {
        olderNumber = lastNumber;
      }
    }

    /** @param missingMillis the expiries before it are known; 0 = none is, and those that have passed do not matter */
    void load(long missingMillis) {
      long flushesBefore = flushes.get();
      Keyspace state = keyspaces.get();
      state.view.pinSnapshot();
      try {
        reachedMillis = state.view.readMillis();
        if (missingMillis != 0) replay(missingMillis);
        ExpiryHistory.scan(state, fields, millis -> millis >= missingMillis && isLoaded(millis), found -> {
          add(found);
          return flushes.get() == flushesBefore;
        });
        reportPassed();
      } finally {
        state.view.unpinSnapshot();
      }
    }

    private boolean isLoaded(long millis) {
      if (millis < missingFromMillis) return true;
      if (fields) onFieldsMissing();
      return false;
    }

    private void replay(long fromMillis) {
      long untilMillis;
      synchronized (ExpiryNotifier.this) {
        untilMillis = Math.min(reachedMillis, missingFromMillis - 1);
        if (untilMillis < fromMillis) return;
        reportedUntilMillis = Math.max(reportedUntilMillis, untilMillis);
      }
      history.replay(fromMillis, untilMillis, fields, this::addPassed);
      reportPassed();
    }

    private void add(Found found) {
      if (hasPassed(found) || !enqueue(found) && hasPassed(found)) addPassed(found);
    }

    private boolean hasPassed(Found found) {
      if (found.millis() > reachedMillis && found.millis() <= present.view.now()) {
        reachedMillis = Math.max(reachedMillis, present.view.readMillis());
      }
      return found.millis() <= reachedMillis;
    }

    /** Returns false if the key has changed or expired since the snapshot of this scan. */
    private boolean enqueue(Found found) {
      ScheduledExpiry expiry;
      synchronized (ExpiryNotifier.this) {
        if (found.millis() <= reportedUntilMillis) {
          reachedMillis = Math.max(reachedMillis, found.millis());
          return false;
        }
        expiry = byKey.get(found.key());
        if (expiry == null || isOutdated(expiry, found)) expiry = put(found.key(), found.millis(), false, false);
        if (expiry == null) return true; // left to the next scan
        if (expiry.millis != found.millis()) return false;
        expiry.certain |= sharedStore; // the store is asked at its time
        if (expiry.certain) return true;
      }
      // A key that is changed after this read leaves the queue.
      present.database(found.key().database());
      Entry entry = present.entry(found.key().name().bytes());
      synchronized (ExpiryNotifier.this) {
        if (byKey.get(found.key()) != expiry) return false;
        if (entry != null && entry.version() <= found.version()) expiry.certain = true;
        else if (!expiry.certain) remove(expiry);
        return expiry.certain;
      }
    }

    /** Returns true if the queue has missed a change of the key. */
    private boolean isOutdated(ScheduledExpiry known, Found found) {
      return known.millis != found.millis() && known.number <= olderNumber
          && (!known.certain || sharedStore && known.millis > reachedMillis);
    }

    private void addPassed(Found found) {
      synchronized (ExpiryNotifier.this) {
        if (found.millis() >= missingFromMillis) {
          fieldsMissing |= found.key().fields();
          return;
        }
        ScheduledExpiry known = byKey.get(found.key());
        if (known != null && known.certain && known.millis == found.millis()
            || reportedDuringScan.contains(new Reported(found.key(), found.millis()))) {
          return;
        }
        reportedUntilMillis = Math.max(reportedUntilMillis, found.millis());
      }
      passed.add(found);
      if (passed.size() == MAX_ASKED_TOGETHER) reportPassed();
    }

    private void reportPassed() {
      List<CompletionStage<Boolean>> answers = passed.stream().map(history::hasComeTrue).toList();
      List<ScheduledExpiry> expired = IntStream.range(0, passed.size()).filter(i -> Stages.await(answers.get(i)))
          .mapToObj(passed::get).map(each -> new ScheduledExpiry(each.millis(), each.key(), 0, true, false)).toList();
      passed.clear();
      if (replication.isActive() && !expired.isEmpty()) {
        Stages.await(Stages.on(task -> runBetweenCommands(expired, task), () -> {
          deleteAtReplicas(expired);
          return true;
        }));
      }
      for (ScheduledExpiry each : expired) {
        notifyExpired(each, CompletableFuture.completedFuture(isWanted(each) ? Audience.THIS_GATEWAY : Audience.NONE));
      }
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
    // The record of a hash can name a field that was reported already.
    if (known == null || known.millis != millis && millis > reportedUntilMillis) put(which, millis, false, false);
  }

  /**
   * Adds the expiry of a key that a replica receives, unless the key has changed since.
   *
   * @param fieldMillis when the next field of a hash expires; 0 = none does
   */
  public synchronized void sent(int database, byte[] key, long millis, long fieldMillis) {
    var which = new ExpiringKey(database, new ByteString(key), false);
    if (millis != 0 && !byKey.containsKey(which)) put(which, millis, false, false);
    var fields = new ExpiringKey(database, which.name(), true);
    if (fieldMillis != 0 && !byKey.containsKey(fields)) put(fields, fieldMillis, false, false);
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
    add(command.changes(), Math.max(command.readMillis(), command.commit().commitMillis()), Audience.ALL_GATEWAYS);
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
    add(List.of(new ChangeSet.Change(database, key, 0, 0)), 0, Audience.NONE);
    KeyspaceEvents.publishEverywhere(pubSub, settings.keyspaceEvents(), "evicted", database, key);
    if (tracking.isActive()) tracking.invalidate(List.of(key));
    replication.onExpired(database, key);
  }

  /**
   * Adds the expiries of keys that another gateway, or the source of a standby, has changed.
   *
   * @param now a time of the store at or before their commit
   */
  public void add(List<ChangeSet.Change> changes, long now) {
    // The gateway that writes a late expiry reports it to all. In a standby, none of them has written it.
    add(changes, now, settings.isStandby() ? Audience.THIS_GATEWAY : Audience.NONE);
  }

  /** @param ifLate gets the events of expiries up to {@code commitMillis} that the store has never had */
  private synchronized void add(List<ChangeSet.Change> changes, long commitMillis, Audience ifLate) {
    for (ChangeSet.Change change : changes) {
      add(change, false, change.expiryMillis(), commitMillis, ifLate);
      add(change, true, change.fieldExpiryMillis(), commitMillis, ifLate);
    }
  }

  private void add(ChangeSet.Change change, boolean fields, long millis, long commitMillis, Audience ifLate) {
    var key = new ExpiringKey(change.database(), new ByteString(change.key()), fields);
    boolean late = millis <= commitMillis;
    // A late expiry of a field still leads to the next one.
    if (millis == 0 || late && !fields && ifLate == Audience.NONE) {
      if (byKey.get(key) instanceof ScheduledExpiry old) remove(old);
    } else if (put(key, millis, true, late) instanceof ScheduledExpiry added && late) {
      added.ifAbsent = ifLate;
    }
  }

  /** Returns true while writers must wait, because they add late expiries faster than these are reported. */
  public boolean lags() {
    return lateBytes > maxBytes / 4 && active;
  }

  /**
   * Forgets the keys of a deleted database.
   *
   * @param database -1 = all
   */
  public synchronized void flushed(int database) {
    if (database < 0) flushes.incrementAndGet();
    for (ScheduledExpiry each : List.copyOf(queue)) if (database < 0 || each.key.database() == database) remove(each);
  }

  /** Adds or replaces the expiry of a key. Returns null if it is left to a scan. */
  private @Nullable ScheduledExpiry put(ExpiringKey key, long millis, boolean certain, boolean late) {
    ScheduledExpiry old = byKey.get(key);
    if (old != null) remove(old);
    if (millis >= missingFromMillis && !late) {
      fieldsMissing |= key.fields();
      return null;
    }
    var expiry = new ScheduledExpiry(millis, key, ++lastNumber, certain, late);
    byKey.put(key, expiry);
    queue.add(expiry);
    addBytes(expiry, expiry.bytes());
    if (mayFillUp()) history.keep();
    if (bytes + reportedBytes > maxBytes) makeRoom();
    schedule();
    return expiry;
  }

  /** Returns true if the queue may soon drop expiries, so that the store has to keep its history. */
  private boolean mayFillUp() {
    return bytes > maxBytes / 16;
  }

  private void makeRoom() {
    while (bytes + reportedBytes > maxBytes && !queue.isEmpty() && !queue.last().late
        && queue.last().millis > reportedUntilMillis) {
      dropFrom(queue.last().millis);
    }
    if (bytes <= maxBytes) return;
    while (bytes > maxBytes / 2) remove(queue.last());
    environment.io().execute(() -> onGap("too many keys were written with an expiry that had already passed"));
  }

  /** Leaves all expiries from a time on to a scan. */
  private void dropFrom(long millis) {
    assert millis > reportedUntilMillis : "a scan would report keys again";
    missingFromMillis = Math.min(missingFromMillis, millis);
    while (!queue.isEmpty() && !queue.last().late && queue.last().millis >= millis) {
      fieldsMissing |= queue.last().key.fields();
      remove(queue.last());
    }
  }

  private synchronized void onFieldsMissing() {
    fieldsMissing = true;
  }

  /** Makes clients notice that they miss events or invalidations. */
  private void onGap(String reason) {
    metrics.unreportedExpiries.inc();
    pubSub.disconnectKeyspaceSubscribers();
    if (tracking.isActive()) tracking.invalidateAll();
    synchronized (this) {
      if (monotonicMillis() < nextWarningMillis) return;
      nextWarningMillis = monotonicMillis() + WARNING_INTERVAL_MILLIS;
    }
    LOG.warn("events of expired keys are missing, so subscribers of keyspace events are disconnected: {}", reason);
  }

  private void remove(ScheduledExpiry expiry) {
    byKey.remove(expiry.key);
    queue.remove(expiry);
    addBytes(expiry, -expiry.bytes());
  }

  private void addBytes(ScheduledExpiry expiry, long added) {
    bytes += added;
    if (expiry.late) lateBytes = lateBytes + added;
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
        lastScanMillis = now;
        startScan(this::scanMissing);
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
    List<ScheduledExpiry> due = nextDue(millis);
    if (due.isEmpty()) {
      resumeAfter(Duration.ofMillis(Math.clamp(lagMillis, 1, MAX_LAG_PAUSE_MILLIS)));
      return;
    }
    // A command that began before the expiry may have deleted a key and still wait for its commit.
    runBetweenCommands(due, () -> report(due));
  }

  private synchronized List<ScheduledExpiry> nextDue(long millis) {
    return queue.stream().takeWhile(each -> each.millis <= millis).limit(MAX_REPORTED_TOGETHER).toList();
  }

  /** Reports the queued keys that have expired at the time of a timestamp. Call it while no command runs. */
  public void reportAllUntil(long millis) {
    for (var due = nextDue(millis); !due.isEmpty(); due = nextDue(millis)) report(due);
  }

  private void runBetweenCommands(List<ScheduledExpiry> due, Runnable task) {
    if (replication.isActive()) {
      // The task reads these keys while commands wait.
      keyspaces.get()
          .prefetch(due.stream().map(each -> RedisKey.metadata(each.key.name().bytes(), each.key.database())).toList());
    }
    betweenCommands.accept(due.stream().map(each -> each.key.name()).toList(), task);
  }

  private void deleteAtReplicas(List<ScheduledExpiry> expired) {
    for (ScheduledExpiry each : expired) replication.onExpired(each.key.database(), each.key.name().bytes());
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
    deleteAtReplicas(expired);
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
      if (tracking.isActive()) tracking.invalidate(rest.stream().map(each -> each.key.name().bytes()).toList());
      environment.timer().schedule(RETRY_INTERVAL, () -> notifyExpired(rest, () -> {}));
    }
  }

  private void notifyExpired(ScheduledExpiry expiry, CompletionStage<Audience> asked) {
    if (expiry.key.fields()) {
      notifyFieldExpired(expiry, asked);
      return;
    }
    byte[] key = expiry.key.name().bytes();
    Audience audience = Stages.await(asked);
    publish(audience, "expired", expiry.key);
    if (tracking.isActive()) tracking.invalidate(List.of(key));
    if (audience != Audience.NONE || tracking.isActive()) metrics.expiredKeys.inc();
  }

  private void notifyFieldExpired(ScheduledExpiry expiry, CompletionStage<Audience> asked) {
    byte[] key = expiry.key.name().bytes();
    int database = expiry.key.database();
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
          ScheduledExpiry own = byKey.get(new ExpiringKey(database, expiry.key.name(), false));
          if (own != null) remove(own);
        }
        return;
      }
      synchronized (this) {
        if (next != 0 && !byKey.containsKey(expiry.key)) put(expiry.key, next, expiry.certain, false);
      }
      // Last, with all that have expired before `next`
      if (replication.isActive()) {
        replication.onFieldsExpired(database, key, RedisHash.expiredFields(keys, key, expiry.millis));
      }
    } catch (ClosedException e) {
      LOG.debug("server stopped while the expiry of a hash field was reported");
    } catch (NoKVException e) {
      onGap("cannot read which fields of a hash expire next: " + e.getMessage());
    } finally {
      keys.view.unpinSnapshot();
    }
  }

  private boolean isWanted(ScheduledExpiry expiry) {
    int kinds = expiry.key.fields() ? KeyspaceEventFlags.HASH | KeyspaceEventFlags.GENERIC : KeyspaceEventFlags.EXPIRED;
    return (settings.keyspaceEvents() & kinds) != 0;
  }

  /** The stage is complete unless the store is shared. */
  private CompletionStage<Audience> audience(ScheduledExpiry expiry) {
    if (!expiry.certain || !isWanted(expiry)) return CompletableFuture.completedFuture(Audience.NONE);
    if (!sharedStore) return CompletableFuture.completedFuture(Audience.THIS_GATEWAY);
    return existedUntil(expiry).thenApply(existed -> existed ? Audience.THIS_GATEWAY : expiry.ifAbsent);
  }

  private void publish(Audience audience, String event, ExpiringKey key) {
    int mask = settings.keyspaceEvents();
    switch (audience) {
      case THIS_GATEWAY -> KeyspaceEvents.publish(pubSub, mask, event, key.database(), key.name().bytes());
      case ALL_GATEWAYS -> KeyspaceEvents.publishEverywhere(pubSub, mask, event, key.database(), key.name().bytes());
      case NONE -> {}
    }
  }

  /** Completes with false if another gateway has deleted the key, or changed its expiry, before it could expire. */
  private CompletionStage<Boolean> existedUntil(ScheduledExpiry expiry) {
    Keyspace keys = keyspaces.get();
    keys.database(expiry.key.database());
    return keys.entryBefore(expiry.key.name().bytes(), expiry.millis)
        .thenApply(last -> last != null && has(last, expiry))
        .exceptionallyCompose(failure -> {
          Throwable cause = Stages.cause(failure);
          if (!(cause instanceof SnapshotTooOldException)) return CompletableFuture.failedFuture(cause);
          if (!expiry.late) onGap("the store no longer knows whether a key has expired: " + cause.getMessage());
          return CompletableFuture.completedFuture(false);
        });
  }

  private static boolean has(Entry entry, ScheduledExpiry expiry) {
    if (!expiry.key.fields()) return PrimaryExpiry.of(Metadata.expiryMillis(entry)) == expiry.millis;
    // The record is not written when a field expires, so it may still name an earlier one.
    long next = PrimaryExpiry.of(Metadata.nextFieldExpiryMillis(entry.value()));
    return next != 0 && next <= expiry.millis;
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

  /** For tests. */
  public void limitQueue(long limitBytes) {
    maxBytes = limitBytes;
  }

  /** Called after each pipeline. */
  void onExecuted() {
    if (reportsAfterCommands) reportDue();
  }

  @Override
  public void close() {
    setActive(false);
    history.close();
  }
}
