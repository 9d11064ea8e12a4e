package nokv.protocol.resp.server.gateways;

import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.SystemRecords;
import nokv.protocol.resp.settings.RespOptions;
import nokv.runtime.health.ClusterHealth;
import nokv.runtime.health.ClusterMonitor;
import nokv.runtime.version.PreviousRelease;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import nokv.spi.Topology;
import nokv.spi.txn.Primary;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The gateways of the cluster, this one included. Each gateway has a record in the store that expires unless it is
 * renewed, so a crashed one disappears. An embedded node has no record and is the only gateway. Thread-safe.
 */
public final class GatewayRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(GatewayRegistry.class);
  private static final byte RECORD = 4;
  /** The secret of {@link GatewayAuthentication}: random bytes, written by the first gateway. */
  private static final byte[] SECRET_KEY = {5};
  private static final int SECRET_BYTES = 32;
  private static final long LIFETIME_MILLIS = 10_000;
  /** On slow disks a record lives longer, by twice the duration of the last renewal, so that it outlasts the next. */
  private static final long MAX_EXTRA_LIFETIME_MILLIS = 30_000;
  private static final Duration READ_INTERVAL = Duration.ofSeconds(1);
  /** After this time, the record of a crashed gateway has expired and the others have read that. */
  static final Duration EXPIRY_SEEN = READ_INTERVAL.multipliedBy(2).plusMillis(LIFETIME_MILLIS);
  /** An unchanged record is written only this often, because each write costs every replica a sync. */
  private static final Duration RENEWAL_INTERVAL = Duration.ofMillis(2_900);
  private static final long CLOSE_MILLIS = 1000;
  /** Longer than a restart takes. */
  private static final Duration DEPARTED_LIFETIME = Duration.ofMinutes(10);
  private static final int MAX_DEPARTED = 64;
  /** Ends the status text in the record of a gateway during CLIENT PAUSE. */
  private static final String PAUSED = "\npaused:1";

  /** The last write of this gateway's record. */
  private record Renewal(String status, long nanos) {}

  private final KvStore store;
  private final Environment environment;
  private final Function<@Nullable SocketAddress, Gateway> description;
  private final boolean sharedStore;
  private final PeriodicTask renewals;
  private final boolean tls;
  private final String masterName;
  private final PrimaryRecord primaryRecord;
  private final @Nullable ClusterMonitor monitor;
  private final List<Runnable> healthListeners = new CopyOnWriteArrayList<>();
  private final List<Runnable> memberListeners = new CopyOnWriteArrayList<>();
  private final List<Runnable> readListeners = new CopyOnWriteArrayList<>();
  /** Gateways whose links were lost, with the time until which they are not shown. */
  private final Map<Long, Long> suspects = new ConcurrentHashMap<>();
  /** The addresses of former members, with the time at which each has left. Guarded by this object. */
  private final LinkedHashMap<String, Long> departed = new LinkedHashMap<>();
  private volatile @Nullable Gateway self;
  private volatile List<Gateway> registered = List.of();
  /** The status texts of the other gateways by instance. */
  private volatile Map<Long, String> statuses = Map.of();
  private volatile Supplier<String> ownStatus = () -> "";
  private volatile BooleanSupplier paused = () -> false;
  private volatile Consumer<WriteBatch> onRenewal = renewal -> {};
  private volatile Consumer<Runnable> primarySwitch = Runnable::run;
  private volatile List<Gateway> members = List.of();
  private volatile @Nullable Gateway primary;
  private volatile byte @Nullable [] secret;
  private volatile @Nullable Renewal renewed;
  private volatile long extraLifetimeMillis;
  /** Until then a missing record may only be late, because this gateway has waited long for a commit too. */
  private volatile long slowUntilNanos;
  private volatile boolean closed;

  /**
   * @param shared true if other gateways write to the store too
   */
  public GatewayRegistry(KvStore store, Environment environment, RespOptions options, Topology topology,
      boolean shared) {
    this.store = store;
    this.environment = environment;
    long instance = environment.random().getAsLong();
    this.description = address -> Gateway.self(instance, options, (InetSocketAddress) address, topology);
    this.sharedStore = shared;
    this.slowUntilNanos = environment.clock().nanos();
    this.renewals = PeriodicTask.onDemand(environment, "gateway records", READ_INTERVAL, this::renewOrRead);
    this.tls = options.tls() != null;
    this.masterName = options.masterName();
    this.primaryRecord = new PrimaryRecord(store, environment);
    this.monitor = store.unwrap(ClusterMonitor.class).orElse(null);
  }

  /**
   * Registers this gateway. Blocks until that has succeeded or failed once; a failure is repeated in the background.
   *
   * @param address the listen address; null = it has no clients and only writes
   */
  public void start(@Nullable SocketAddress address) {
    Gateway own = description.apply(address);
    self = own;
    members = List.of(own);
    if (!sharedStore) return;
    if (monitor != null && own.isListening()) {
      monitor.attach(own.address(), () -> {
        if (closed) return;
        if (!Objects.equals(primary, namedPrimary())) updateMembers();
        healthListeners.forEach(Runnable::run);
      });
    }
    primaryRecord.follow(() -> {
      if (!closed) renewOrRead();
    }, () -> {
      if (!closed) memberListeners.forEach(Runnable::run);
    });
    if (renewOrRead()) renewals.wake();
  }

  /** Sets the status text in the record of this gateway, which is written within about a second of a change. */
  public void setStatus(Supplier<String> status) {
    ownStatus = status;
  }

  /** Sets what says if CLIENT PAUSE holds at this gateway. Its record shows that like the status. */
  void setPaused(BooleanSupplier holds) {
    paused = holds;
  }

  /** Returns true if the record of another gateway shows CLIENT PAUSE. */
  boolean isAnotherPaused() {
    return statuses.values().stream().anyMatch(text -> text.endsWith(PAUSED));
  }

  private String ownText() {
    return ownStatus.get() + (paused.getAsBoolean() ? PAUSED : "");
  }

  /** Returns true if another gateway has probably crashed: its link was lost. */
  public boolean isSuspect(long instance) {
    return suspects.containsKey(instance);
  }

  /** Returns the status text of another gateway; empty = it has none, or has ended. */
  public String status(long instance) {
    return statuses.getOrDefault(instance, "").replace(PAUSED, "");
  }

  /** Returns true if a gateway has a record, as the current transaction sees it. */
  public boolean isRegistered(Keyspace keys, long instance) {
    return SystemRecords.get(keys, key(instance)) != null;
  }

  /** Returns true if the gateways accept TLS connections only. */
  public boolean usesTls() {
    return tls;
  }

  /** Returns {@code resp.master_name}. */
  public String masterName() {
    return masterName;
  }

  /** Returns this gateway. */
  public Gateway self() {
    return Objects.requireNonNull(self, "not started");
  }

  /**
   * Returns the running gateways as clients see them, ordered by address: every gateway returns the same, but for a few
   * seconds. Gateways with the same address, behind a load balancer, count as one.
   */
  public List<Gateway> members() {
    return members;
  }

  /** Returns the addresses that have left the {@link #members} in the last minutes, and may return. */
  public synchronized List<Gateway> departed() {
    departed.values().removeIf(left -> environment.clock().nanos() - left > DEPARTED_LIFETIME.toNanos());
    return departed.keySet().stream().map(address -> Gateway.of(0, address, address)).toList();
  }

  /** Returns the {@link #members} without one of them. */
  public List<Gateway> except(Gateway one) {
    return members.stream().filter(each -> !each.hasAddressOf(one)).toList();
  }

  /**
   * Returns the addresses of the gateway in the store that has all leaders. It is no member for a moment after a crash.
   *
   * @return null if the leaders are spread, or that store is no gateway
   */
  public @Nullable Gateway primary() {
    return primary;
  }

  /** Returns the gateway for a master name. It changes only if that gateway disappears or a new one is preferred. */
  public Gateway masterOf(String name) {
    if (primary instanceof Gateway named) return named;
    return members.stream().max(Comparator.comparing(each -> Gateway.digest(name + " " + each.address())))
        .orElseThrow();
  }

  /** Returns null if the store has no replicas to measure. */
  public @Nullable ClusterMonitor monitor() {
    return monitor;
  }

  /** Returns the last measurement of the stores. */
  public ClusterHealth clusterHealth() {
    return monitor == null ? ClusterHealth.UNKNOWN : monitor.health();
  }

  /** Returns the last measurement of the gateways. */
  public GatewayHealth health() {
    return new GatewayHealth(clusterHealth(), isStale(), sharedStore ? primaryRecord.quietMillis() : 0);
  }

  /** Runs an action after each measurement: at least about once a second. It must not block. */
  public void onMeasured(Runnable action) {
    healthListeners.add(action);
  }

  private boolean isStale() {
    return sharedStore && primaryRecord.isStale();
  }

  /** Returns true if for some seconds this gateway has reached no majority, and its own reads have failed too. */
  public boolean isCutOff() {
    return clusterHealth().state() == ClusterHealth.State.CUT_OFF && isStale();
  }

  /** Returns true if {@link #primary} is this gateway, but its store has lost that role and knows no successor. */
  public boolean isDeposed() {
    return primaryRecord.local != null && !primaryRecord.isHere() && isStale() && self().hasAddressOf(primary);
  }

  /** Returns the handle on the primary; null if this gateway is no store. */
  public @Nullable Primary ownStore() {
    return primaryRecord.local;
  }

  /**
   * Returns true if this gateway does the work that one does for all: it has the lowest instance number of those that
   * listen. For a few seconds after a change, none or several may.
   */
  public boolean isFirst() {
    Gateway own = self();
    return registered.stream().noneMatch(other -> other.isListening() && !isSuspect(other.instance())
        && (!own.isListening() || other.instance() < own.instance()));
  }

  /** Returns all registered gateways but this one. */
  public List<Gateway> others() {
    return registered;
  }

  /** Returns true if another gateway, or this one, is registered at the address of a gateway, as after a restart. */
  boolean sharesAddress(Gateway gateway) {
    return Stream.concat(Stream.ofNullable(self), registered.stream())
        .anyMatch(each -> each.instance() != gateway.instance() && each.address().equals(gateway.address()));
  }

  /** Returns true if the records have been read. */
  boolean isRead() {
    return secret != null;
  }

  /** Returns the secret of {@link GatewayAuthentication}. The records must have been read. */
  byte[] secret() {
    return Objects.requireNonNull(secret);
  }

  /** Runs an action after each change of {@link #members} or {@link #primary}, and on {@link #isDeposed}. */
  public void onChange(Runnable action) {
    memberListeners.add(action);
  }

  /** Runs an action each time the records have been read: about once a second. */
  public void onRead(Runnable action) {
    readListeners.add(action);
  }

  /** Sets the action that adds further records to each write of this gateway's record. */
  public void onRenewal(Consumer<WriteBatch> action) {
    onRenewal = action;
  }

  /** Sets what runs the write by which this gateway replaces another one as the named primary. */
  void setSwitch(Consumer<Runnable> runner) {
    primarySwitch = runner;
  }

  /** Stops showing a gateway to clients: its link was lost, so it has probably crashed. */
  void suspect(long instance) {
    suspects.put(instance, environment.clock().millis() + LIFETIME_MILLIS + extraLifetimeMillis);
    updateMembers();
    refresh();
  }

  /** Shows a gateway again. */
  void trust(long instance) {
    if (suspects.remove(instance) != null) updateMembers();
  }

  /** Reads the records soon. Completes when the listeners have acted on them, or the read has failed. */
  CompletionStage<?> refresh() {
    return CompletableFuture.runAsync(() -> {
      try {
        if (!closed) read();
      } catch (NoKVException e) {
        LOG.debug("cannot read the records of the gateways, will retry: {}", e.getMessage());
      }
    }, environment.io());
  }

  /** Returns false once the store is closed. */
  private boolean renewOrRead() {
    long began = environment.clock().nanos();
    try (var _ = PeriodicTask.start(environment, "record of the primary", READ_INTERVAL, () -> whileWaiting(began))) {
      if (isRenewalDue()) renew();
      else read();
    } catch (ClosedException e) {
      return false;
    } catch (NoKVException e) {
      LOG.debug("cannot renew the record of this gateway, will retry: {}", e.getMessage());
    }
    return true;
  }

  /** On slow disks, renewals and scans wait for commits. Neither the cluster nor a gateway is gone then. */
  private void whileWaiting(long beganNanos) {
    try {
      primaryRecord.read();
      long now = environment.clock().nanos();
      if (now - beganNanos >= RENEWAL_INTERVAL.toNanos()) slowUntilNanos = now + LIFETIME_MILLIS * 1_000_000;
    } catch (NoKVException e) {
      LOG.debug("cannot read the record of the primary, will retry: {}", e.getMessage());
    }
  }

  private boolean isRenewalDue() {
    Renewal last = renewed;
    return last == null || !last.status.equals(ownText()) || primaryRecord.isDue(self())
        || environment.clock().nanos() - last.nanos >= RENEWAL_INTERVAL.toNanos();
  }

  /** Writes the record of this gateway now, and reads those of the others. Blocks. */
  public void renew() {
    if (closed) return;
    var begun = new Renewal(ownText(), environment.clock().nanos());
    var renewal = new WriteBatch();
    long expiry = store.now() + LIFETIME_MILLIS + extraLifetimeMillis;
    renewal.put(ColumnFamily.REDIS_SYSTEM, key(self().instance()), self().toRecord(begun.status), expiry);
    if (primary != null && primaryRecord.isDue(self())) primarySwitch.accept(() -> nameSelf(expiry));
    else primaryRecord.renew(self(), expiry);
    PreviousRelease.announceFormats(renewal, self().instance(), expiry);
    onRenewal.accept(renewal);
    store.write(renewal);
    renewed = begun;
    primaryRecord.onRenewed();
    read();
    long tookMillis = (environment.clock().nanos() - begun.nanos) / 1_000_000;
    extraLifetimeMillis = Math.min(2 * tookMillis, MAX_EXTRA_LIFETIME_MILLIS);
  }

  private void nameSelf(long expiryMillis) {
    primaryRecord.renew(self(), expiryMillis);
    primaryRecord.read();
    updateMembers();
  }

  private static byte[] key(long instance) {
    return ByteBuffer.allocate(1 + Long.BYTES).put(RECORD).putLong(instance).array();
  }

  private void read() {
    if (secret == null) {
      byte[] random = GatewayAuthentication.randomBytes(SECRET_BYTES);
      byte[] existing = store.putIfAbsent(ColumnFamily.REDIS_SYSTEM, SECRET_KEY, random);
      secret = existing == null ? random : existing;
    }
    var found = new ArrayList<Gateway>();
    var texts = new HashMap<Long, String>();
    SystemRecords.forEach(new Keyspace(store, environment.clock()), RECORD, (instance, record) -> {
      try {
        Gateway gateway = Gateway.fromRecord(instance, record);
        if (gateway.instance() == self().instance()) return;
        found.add(gateway);
        texts.put(gateway.instance(), Gateway.status(record));
      } catch (NoKVException e) {
        LOG.warn("a gateway is ignored: {}", e.getMessage());
      }
    });
    if (slowUntilNanos - environment.clock().nanos() > 0) {
      for (Gateway known : registered) {
        String text = statuses.getOrDefault(known.instance(), "");
        if (!isSuspect(known.instance()) && texts.putIfAbsent(known.instance(), text) == null) found.add(known);
      }
    }
    primaryRecord.read();
    statuses = texts;
    registered = List.copyOf(found);
    updateMembers();
    for (Runnable each : readListeners) each.run();
  }

  /** The record of the last primary outlives it by some seconds if its successor spreads the leaders. */
  private @Nullable Gateway namedPrimary() {
    return monitor != null && monitor.areLeadersSpread() ? null : primaryRecord.named();
  }

  private void updateMembers() {
    synchronized (this) {
      long now = environment.clock().millis();
      suspects.values().removeIf(until -> until < now);
      var byAddress = new TreeMap<String, Gateway>();
      byAddress.put(self().address(), self());
      for (Gateway each : registered) {
        if (each.isListening() && !suspects.containsKey(each.instance())) byAddress.putIfAbsent(each.address(), each);
      }
      Gateway named = namedPrimary();
      if (members.equals(List.copyOf(byAddress.values())) && Objects.equals(primary, named)) return;
      for (Gateway each : members) departed.put(each.address(), environment.clock().nanos());
      departed.keySet().removeAll(byAddress.keySet());
      while (departed.size() > MAX_DEPARTED) departed.pollFirstEntry();
      members = List.copyOf(byAddress.values());
      primary = named;
      LOG.info("gateways of the cluster: {}{}", byAddress.keySet(),
          named == null ? "" : "; the primary is " + named.address());
    }
    for (Runnable each : memberListeners) each.run();
  }

  boolean isClosed() {
    return closed;
  }

  /**
   * Deletes the record of this gateway, which shows the others at once that it has ended. A primary hands over first,
   * so that its clients find the next one when their connections end.
   */
  public void close() {
    if (closed || self == null) return;
    closed = true;
    renewals.close();
    if (!sharedStore) return;
    if (primaryRecord.local instanceof Primary own && own.isHere()) awaitBriefly(own::handOver, "no store took over");
    awaitBriefly(() -> store.writeAsync(new WriteBatch().delete(ColumnFamily.REDIS_SYSTEM, key(self().instance()))),
        "the record of this gateway will expire");
  }

  private static void awaitBriefly(Supplier<CompletionStage<?>> step, String otherwise) {
    try {
      step.get().toCompletableFuture().get(CLOSE_MILLIS, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (java.util.concurrent.ExecutionException | java.util.concurrent.TimeoutException | NoKVException e) {
      LOG.debug("{}: {}", otherwise, e.getMessage());
    }
  }
}
