package nokv.protocol.resp.replication.replica;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import nokv.api.ClosedException;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.api.UnavailableException;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.PrimaryExpiry;
import nokv.protocol.resp.server.ReplicationContext;
import nokv.protocol.resp.server.connection.BlockedRequest;
import nokv.protocol.resp.server.connection.Connection;
import nokv.protocol.resp.server.gateways.Gateway;
import nokv.protocol.resp.server.gateways.GatewayRegistry;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.runtime.fence.UnfinishedMark;
import nokv.spi.Vfs;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How a server follows a Redis
 *
 * REPLICAOF writes a `ReplicaState` to the store. Every server on that store applies it (`refresh`): it refuses the
 * writes of clients, and all commands while a snapshot replaces the data. One of them, the follower, applies the stream
 * with a `ReplicationClient`. After REPLICAOF NO ONE it stores the true expiries (`ExpiryConversion`). An embedded node
 * is the only server on its store. The gateways of a cluster read the record once a second, and at once when another
 * one reports a change.
 *
 * If the record of the follower in `GatewayRegistry` has ended, another gateway takes its place and continues at the
 * stored position. The old one may only have been paused. So each follower has a term, and all its commits check it.
 *
 * Before a snapshot replaces the data, all gateways have confirmed in their records that no write of a client is in
 * progress (`unconfirmed`). So no client writes between the keys of the snapshot.
 */

/**
 * REPLICAOF: makes this server, or the whole cluster of this gateway, the replica of another Redis, its primary. The
 * address is stored, so that it survives a restart. Thread-safe.
 */
public final class PrimaryFollower {
  private static final Logger LOG = LoggerFactory.getLogger(PrimaryFollower.class);
  private static final String SNAPSHOT_FILE = "replica-snapshot.rdb";
  private static final Duration CONFIRMATION_POLL = Duration.ofMillis(20);
  private static final Duration CONFIRMATION_LIMIT = Duration.ofSeconds(60);

  private final ReplicationContext context;
  private final ServerSettings settings;
  private final GatewayRegistry gateways;
  private final Runnable dropReplicas;
  private final Path directory;
  private final SpillFiles files;
  /** False for a gateway: another one may continue the load, and several can share a directory. */
  private final boolean keepsSnapshot;
  /** The state that this server has applied; null = it has no primary. */
  private volatile @Nullable ReplicaState state;
  /** Null = this server does not apply the stream. */
  private volatile @Nullable ReplicationClient client;
  /** The newest state, as in {@link #describe}, for which no command from before it is in progress. */
  private volatile String confirmed = "";
  /** True while {@link #runWithExpiredKeys} runs. */
  private boolean keepsExpired;
  /** Term in which this server has begun to store the true expiries. */
  private long convertedTerm;
  private int port;
  private boolean serving;
  private volatile boolean closed;

  /**
   * Creates the follower; {@link #start} follows the stored primary. Temporary files are in the node's directory, or
   * in that of the system if it does not exist.
   *
   * @param dropReplicas disconnects the replicas of this server, so that they keep their keys until they get a new copy
   * @param files returns the node's file system; null = the server has no node
   */
  public PrimaryFollower(ReplicationContext context, Runnable dropReplicas, @Nullable Supplier<Vfs> files) {
    this.files = new SpillFiles(files);
    this.context = context;
    this.dropReplicas = dropReplicas;
    this.settings = context.settings();
    this.gateways = context.gateways();
    Path own = Path.of(context.config().directory());
    this.keepsSnapshot = !context.sharedStore() && Files.isDirectory(own);
    this.directory = Files.isDirectory(own) ? own : Path.of(System.getProperty("java.io.tmpdir", "."));
    context.environment().metrics().gauge("resp.primary_link_down", () -> () -> isDown(info()) ? 1 : 0);
    if (!context.sharedStore()) return;
    settings.setLoading(true); // until the record was read: this may be a replica
    gateways.setStatus(this::status);
    gateways.onRead(this::refresh);
  }

  /**
   * Follows the primary that the store names, if there is one and no other gateway does. The registry of gateways must
   * have been started.
   *
   * @param listeningPort of this server, which the primary shows
   */
  public void start(int listeningPort) {
    synchronized (this) {
      port = listeningPort;
      serving = true;
    }
    refresh();
  }

  /** @throws InvalidArgumentException if this server follows another one, which alone may change its keys */
  void requireIndependent() {
    ReplicaState current = unlessEnded(ReplicaState.read(context.keyspaces().get()));
    if (current == null) return;
    throw new InvalidArgumentException("this " + (context.sharedStore() ? "cluster" : "node") + " follows the Redis at "
        + current.host() + ":" + current.port() + "; end that with REPLICAOF NO ONE before an import");
  }

  /** Returns the address of the Redis of whose snapshot a store has only a part; null = there is none. */
  public static @Nullable String loadedSource(Keyspace keys) {
    ReplicaState followed = unlessEnded(ReplicaState.read(keys));
    return followed == null || followed.complete() ? null : followed.host() + ":" + followed.port();
  }

  /** Returns the folder for temporary files. */
  Path directory() {
    return directory;
  }

  SpillFiles files() {
    return files;
  }

  /** Returns where a snapshot stays until it is loaded; null = it does not outlive this process. */
  @Nullable
  Path snapshotFile() {
    return keepsSnapshot ? directory.resolve(SNAPSHOT_FILE) : null;
  }

  /** Connects to a Redis as its replica, see {@link PrimaryConnection#open}. */
  PrimaryConnection connect(PrimaryAddress address, int timeoutMillis) throws IOException {
    return PrimaryConnection.open(address, context.options().primaryTls(), timeoutMillis);
  }

  /** Returns how many bytes have been received of the snapshot, and applied of the stream that follows it. */
  public long progressBytes() {
    ReplicationClient current = client;
    return current == null ? 0 : current.progressBytes();
  }

  /** REPLICAOF and SLAVEOF. */
  public void replicaof(Call call) {
    // Also NO ONE: a script for failovers would take its OK for a promotion.
    if (call.context.settings().isStandby()) throw RedisError.READ_ONLY_STANDBY;
    ReplicaState before = unlessEnded(ReplicaState.read(call.keys));
    if (call.is(1, "NO") && call.is(2, "ONE")) {
      if (before != null) change(call, ReplicaState.ended());
      call.reply().ok();
      return;
    }
    long number = RedisNumbers.isLong(call.arg(2)) ? call.integer(2) : -1;
    if (number < 0 || number > 65_535) throw new RedisError("ERR Invalid master port");
    String host = call.text(1);
    if (before != null && before.host().equals(host) && before.port() == number) {
      call.reply().simple("OK Already connected to specified master");
      return;
    }
    // the new primary may continue the stream of the old one
    change(call, before != null ? before.movedTo(host, (int) number) : ReplicaState.of(host, (int) number));
    call.reply().ok();
  }

  /** Writes a state, and delays the reply until the other gateways have applied it. */
  private void change(Call call, ReplicaState next) {
    write(call.keys, next);
    var delay = call.client().replyDelay();
    call.changes.afterCommit(() -> delay.accept(context.server().links().processed()));
  }

  private static @Nullable ReplicaState unlessEnded(@Nullable ReplicaState state) {
    return state == null || state.isEnded() ? null : state;
  }

  /** Returns an address without a password with {@code masteruser} and {@code masterauth}, and any other as it is. */
  PrimaryAddress withLogin(PrimaryAddress primary) {
    if (!primary.password().isEmpty()) return primary;
    return new PrimaryAddress(primary.host(), primary.port(), settings.get("masteruser"), settings.get("masterauth"),
        primary.tls());
  }

  /** Like REPLICAOF, for an operator. Uses the login in the address until the server stops. */
  void follow(PrimaryAddress primary) {
    settings.set(Map.of("tls-replication", primary.tls() ? "yes" : "no"));
    if (!primary.password().isEmpty()) {
      settings.set(Map.of("masteruser", primary.user(), "masterauth", primary.password()));
    }
    ChangeApplier.commit(context, keys -> write(keys, ReplicaState.of(primary.host(), primary.port())));
  }

  /**
   * Runs an import whose commands also find expired keys, because later commands may extend their expiry. The keys that
   * are expired at the end disappear. After a crash, the next start or another gateway completes this.
   *
   * @param commands receives the last change of every commit, which fails if another gateway has taken over
   * @throws InvalidArgumentException if another such import is running
   */
  void runWithExpiredKeys(Consumer<Consumer<Keyspace>> commands) {
    synchronized (this) {
      if (keepsExpired) throw anotherImport();
      keepsExpired = true;
    }
    ReplicaState own = null;
    try {
      own = beginImport();
      long term = own.term();
      awaitGateways(own);
      commands.accept(keys -> ReplicaState.requireTerm(keys, term));
    } finally {
      synchronized (this) {
        keepsExpired = false;
        if (own != null) convertedTerm = own.term();
      }
      if (own != null) storeTrueExpiries(own);
    }
  }

  private static InvalidArgumentException anotherImport() {
    return new InvalidArgumentException("another append-only file is being imported; repeat this import after it");
  }

  private ReplicaState beginImport() {
    var written = new ReplicaState[1];
    ChangeApplier.commit(context, keys -> {
      ReplicaState before = ReplicaState.read(keys);
      if (before != null && before.isEnded() && !before.complete() && before.follower() != gateways.self().instance()
          && gateways.isRegistered(keys, before.follower())) {
        throw anotherImport();
      }
      written[0] = write(keys, ReplicaState.ended().loading("", 0));
    });
    return written[0];
  }

  /** Waits until every gateway recognizes the expiries that the import writes. */
  private void awaitGateways(ReplicaState present) {
    long end = context.environment().clock().nanos() + CONFIRMATION_LIMIT.toNanos();
    for (String missing; !(missing = unconfirmed(present)).isEmpty();) {
      if (context.environment().clock().nanos() - end > 0) {
        throw new UnavailableException("the import cannot begin: " + missing);
      }
      LockSupport.parkNanos(CONFIRMATION_POLL.toNanos());
    }
  }

  /** Writes a state in the current transaction and makes this server the follower. */
  private ReplicaState write(Keyspace keys, ReplicaState next) {
    ReplicaState claimed = next.claimedBy(gateways.self().instance(), keys);
    claimed.put(keys);
    keys.changes.afterCommit(this::announce);
    return claimed;
  }

  /** Makes all gateways apply a changed record, and sends them the state of the replication. */
  void announce() {
    if (context.sharedStore()) renew(); // reads the record, too
    else refresh();
    context.server().links().reportRecords();
  }

  private void renew() {
    try {
      gateways.renew();
    } catch (NoKVException e) {
      LOG.debug("cannot write the record of this gateway, will retry: {}", e.getMessage());
    }
  }

  /** Acts on the stored record. */
  public void refresh() {
    try {
      update();
    } catch (NoKVException e) {
      if (context.sharedStore()) LOG.debug("reading the followed Redis failed, will retry: {}", e.getMessage());
      else LOG.warn("the record of the followed Redis cannot be read: {}", e.getMessage());
    }
  }

  /** The record is read under the lock, so that an older state never replaces a newer one. */
  private synchronized void update() {
    if (closed) return;
    // The record of a standby is that of its source, until the promotion starts this follower.
    if (settings.isStandby() && !serving) {
      settings.setSourceLoading(loadedSource(context.keyspaces().get()) != null);
      return;
    }
    ReplicaState before = unlessEnded(state);
    ReplicaState now = ReplicaState.read(context.keyspaces().get());
    ReplicaState followed = unlessEnded(now);
    context.primaryExpiry().setExists(now != null);
    settings.setReplica(followed != null);
    boolean restoring = context.sharedStore() && !settings.isStandby()
        && UnfinishedMark.ofCluster(context.store()) != null;
    boolean loading = restoring || followed != null && !followed.complete();
    boolean begins = loading && !settings.isLoadingItself();
    settings.setLoading(loading);
    settings.setSourceLoading(false);
    if (begins) dropReplicas.run();
    state = now;
    if (before == null && followed != null) endBlockedWrites();
    if (before != null && followed == null) logEnd(before);
    if (before != null && !before.complete() && followed != null && followed.complete())
      context.server().expiries().scanStore();
    ReplicationClient old = client;
    if (old != null && (now == null || old.term() != now.term())) {
      old.stop();
      client = null;
    }
    if (now != null && !restoring) runFollower(now);
    String current = describe(now);
    // an import never confirms a replication: its writes would mix with the data of the primary
    if (context.sharedStore() && (serving || followed == null) && !current.equals(confirmed)) {
      context.environment().io().execute(() -> confirm(current));
    }
  }

  private static void logEnd(ReplicaState before) {
    if (!before.complete()) {
      LOG.warn("taking over in the middle of a full synchronisation: only a part of the keys was loaded");
    }
    LOG.info("no longer following the Redis at {}:{}; clients may write", before.host(), before.port());
  }

  /** Does the follower's tasks if this server is the follower, or replaces a follower that has ended. */
  private void runFollower(ReplicaState now) {
    long self = gateways.self().instance();
    if (now.follower() != self) {
      boolean ended = gateways.others().stream().noneMatch(each -> each.instance() == now.follower());
      if (serving && ended) context.environment().io().execute(() -> replaceFollower(now));
    } else if (now.isEnded()) {
      if (keepsExpired || convertedTerm == now.term()) return;
      convertedTerm = now.term();
      context.environment().io().execute(() -> storeTrueExpiries(now));
    } else if (client == null) {
      LOG.info("following the Redis at {}:{}", now.host(), now.port());
      client = new ReplicationClient(context, this, now, port);
      context.environment().io().execute(client);
    }
  }

  private void replaceFollower(ReplicaState ended) {
    try {
      ChangeApplier.commit(context, keys -> {
        ReplicaState now = ReplicaState.read(keys);
        if (now == null || now.term() != ended.term() || gateways.isRegistered(keys, now.follower())) return;
        write(keys, now);
      });
    } catch (NoKVException e) {
      LOG.debug("cannot take over from another gateway, will retry: {}", e.getMessage());
    }
  }

  private void endBlockedWrites() {
    for (Connection connection : context.server().connections().all()) {
      BlockedRequest blocked = connection.blockedRequest;
      if (blocked != null && !blocked.command().has(Flag.STREAM)) {
        blocked.end(reply -> reply.error("UNBLOCKED force unblock from blocking operation, instance state changed "
            + "(master -> replica?)"));
      }
    }
  }

  /** Ends the use of {@link PrimaryExpiry} after a replication. */
  private void storeTrueExpiries(ReplicaState ended) {
    try {
      new ExpiryConversion(context, ended.term()).run(() -> closed || state != null && state.term() != ended.term());
      announce();
    } catch (NoKVException e) {
      if (closed || e instanceof ClosedException) return;
      LOG.warn("storing the expiry of replicated keys failed, will be repeated after a restart: {}", e.getMessage());
    }
  }

  /** Stops following: no commit of the stream takes effect from now on. */
  public void stop() {
    synchronized (this) {
      closed = true;
    }
    if (client instanceof ReplicationClient current) current.stop();
  }

  /** Waits for the end after {@link #stop}. */
  public void awaitEnd() {
    if (client instanceof ReplicationClient current) current.awaitEnd();
  }

  // Confirmation by the gateways

  private static String describe(@Nullable ReplicaState state) {
    return state == null ? "" : state.term() + (state.complete() ? "" : " loading");
  }

  private void confirm(String current) {
    context.server().writes().awaitCommits();
    synchronized (this) {
      if (!describe(state).equals(current)) return; // another task confirms the newer one
      confirmed = current;
    }
    renew();
  }

  /**
   * Returns why a state is not confirmed yet: a gateway has not applied it, or commands from before it are in progress.
   * Returns an empty text if it is confirmed. Blocks.
   *
   * @param present the state in the store, which was announced
   */
  String unconfirmed(ReplicaState present) {
    if (!context.sharedStore()) {
      context.server().writes().awaitCommits();
      return "";
    }
    // A gateway that starts now registers before it reads the state. So this read finds it, or it finds the state.
    gateways.renew();
    String expected = describe(present);
    if (serving && !confirmed.equals(expected)) return "commands from before REPLICAOF have not ended";
    for (Gateway each : gateways.others()) {
      if (gateways.status(each.instance()).lines().findFirst().orElse("").equals(expected)) continue;
      return each.isListening()
          ? "gateway " + each.address() + " has not acted on the change yet"
          : "an import into this cluster is running; wait for its end or stop it";
    }
    return "";
  }

  /** Returns the status text of this gateway: the confirmed state, and the fields of INFO if it is the follower. */
  private String status() {
    ReplicationClient current = client;
    var text = new StringBuilder(confirmed);
    if (current != null) {
      current.info().forEach((name, value) -> text.append('\n').append(name).append(':')
          .append(value.toString().replace('\n', ' ')));
    }
    return text.toString();
  }

  // Replies to clients

  /** Writes the reply to ROLE, or returns false if this server is no replica. */
  public boolean role(ReplyWriter reply) {
    Map<String, Object> fields = info();
    if (fields.isEmpty()) return false;
    boolean up = "up".equals(fields.get("master_link_status"));
    reply.array(5);
    reply.bulk("slave");
    reply.bulk(String.valueOf(fields.get("master_host")));
    reply.integer(Long.parseLong(String.valueOf(fields.get("master_port"))));
    boolean syncs = "1".equals(String.valueOf(fields.get("master_sync_in_progress")));
    reply.bulk(up ? "connected" : syncs ? "sync" : "connect");
    reply.integer(up ? Long.parseLong(String.valueOf(fields.get("slave_repl_offset"))) : -1);
    return true;
  }

  /**
   * Returns the fields of INFO replication that describe a replica; empty = this server is no replica. If another
   * gateway is the follower, they are up to two seconds old.
   */
  public Map<String, Object> info() {
    ReplicationClient current = client;
    if (current != null) return current.info();
    ReplicaState known = unlessEnded(state);
    if (known == null) return Map.of();
    var fields = new LinkedHashMap<String, Object>();
    if (!gateways.isSuspect(known.follower())) {
      gateways.status(known.follower()).lines().skip(1).forEach(line -> {
        int colon = line.indexOf(':');
        fields.put(line.substring(0, colon), line.substring(colon + 1));
      });
    }
    if (fields.isEmpty()) {
      fields.putAll(ReplicationClient.describe(known, "no gateway receives the stream yet"));
    }
    fields.put("slave_read_only", settings.isOn("replica-read-only") ? 1 : 0);
    return fields;
  }

  private static boolean isDown(Map<String, Object> info) {
    return "down".equals(info.get("master_link_status"));
  }

  /** Returns why the data are not a current copy of the followed Redis, or null if they are or there is none. */
  public @Nullable String problem() {
    Map<String, Object> info = info();
    Object error = isDown(info) ? info.get("master_link_error") : null;
    return error == null ? null : "following " + info.get("master_host") + ":" + info.get("master_port") + ": " + error;
  }
}
