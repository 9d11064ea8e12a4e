package nokv.protocol.resp.replication.primary;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import nokv.api.ClosedException;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.commands.storage.data.CommitListener;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.WrittenRecords;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.type.CommandWriter;
import nokv.protocol.resp.commands.type.hash.RedisHash;
import nokv.protocol.resp.server.ReplicationContext;
import nokv.protocol.resp.server.events.Replication;
import nokv.protocol.resp.settings.OutputBufferLimit;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.runtime.health.ClusterHealth;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How a Redis follows this server
 *
 * A replica first receives an RDB file, then the replication stream: the effects of all commits, in order. All commits
 * of an embedded node are serial, so between two of them there is a moment at which a snapshot of the store and the end
 * of the stream describe the same state. Both are taken there, and writes go on while the file is sent.
 *
 * Commits are recorded and encoded only while the server is active: from the first replica until all have been gone for
 * repl-backlog-ttl. `CommitEncoder` explains how a commit becomes commands. They join the stream after the commit, and
 * before its clients get their replies.
 *
 * The stream keeps the last `repl-backlog-size` bytes, so that a replica can continue after a short interruption, and
 * everything that a connected replica has not been sent yet. One that is further behind than
 * `client-output-buffer-limit replica` allows is disconnected.
 *
 * A Redis that cannot execute a command of the stream discards its whole transaction, acknowledges it, and sends no
 * error. Nor does it announce its version or its modules. So before the first command that not every replica has, the
 * stream sets `propagation-error-behavior`, with which such a replica stops instead.
 *
 * Invariant: what was committed is in the stream, or the stream ends. If a commit's outcome is unknown, all replicas
 * are disconnected and the stream gets a new ID, so that they start again with a file.
 */

/** Serves the replicas of this server. Thread-safe. */
public class ReplicationServer implements Replication {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicationServer.class);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);
  private static final int ID_DIGITS = 40;
  /** The key on which WAIT blocks: no encoded key is empty. */
  static final ByteString ACKNOWLEDGEMENTS = new ByteString(new byte[0]);

  private final ReplicationContext context;
  private final Environment environment;
  private final ServerSettings settings;
  private final Supplier<Keyspace> keyspaces;
  private final long maxStreamBytes;
  /** Null if only this server writes to the store. */
  private final @Nullable ChangeFeed changes;
  private final PeriodicTask checks;
  private final List<Replica> replicas = new CopyOnWriteArrayList<>();
  private final AtomicBoolean acknowledgementsAwaited = new AtomicBoolean();
  private volatile ReplicationStream stream = new ReplicationStream(0);
  private volatile String id;
  /** The stream that this one continues, up to its first offset; empty = none. */
  private String previousId = "";
  private long previousEnd = -1;
  private volatile boolean active;
  private volatile long lastWriteOffset;
  /** When the last replica was disconnected; not valid while there are some. */
  private long lastDetachedNanos;
  private long lastPingNanos;
  /** End of the stream when acknowledgements were last requested. */
  private long requestedOffset = -1;
  private volatile boolean positionWritten;
  /** The types of modules that the stream has carried since a replica last connected. */
  private final Set<String> sentTypes = new TreeSet<>();
  /** Like {@link #sentTypes}, for the expiry of hash fields. */
  private boolean sentFieldExpiry;

  /** Creates a server without replicas. */
  public ReplicationServer(ReplicationContext context) {
    this.context = context;
    this.environment = context.environment();
    this.settings = context.settings();
    this.keyspaces = this::newStreamView;
    this.maxStreamBytes = context.clientMemoryBytes() / 4;
    this.changes = context.sharedStore()
        ? new ChangeFeed(this, context.store(), keyspaces, environment, maxStreamBytes)
        : null;
    this.checks = PeriodicTask.onDemand(environment, "replicas", CHECK_INTERVAL, this::check);
    this.id = newId();
    settings.countReplicas(this::goodReplicas);
    environment.metrics().gauge("resp.replicas", () -> replicas::size);
    environment.metrics().gauge("resp.replica_lag_bytes", () -> this::lagBytes);
  }

  /** While this server is a replica itself, its replicas too must keep all that its primary has not deleted. */
  private Keyspace newStreamView() {
    Keyspace keys = context.keyspaces().get();
    if (context.primaryExpiry().exists()) keys.showExpired();
    return keys;
  }

  /** Returns a keyspace for the file of a replica. No stream would delete what has expired in a file alone. */
  Keyspace newFileView(Replica replica) {
    return (replica.options.fileOnly ? context.keyspaces() : keyspaces).get();
  }

  private void runBetweenCommands(Runnable task) {
    context.server().writes().runBetweenCommands(List.of(), task);
  }

  /** Schedules {@link #onExpired} for a key that replicas receive. */
  private void scheduleExpiry(int database, byte[] key, long expiryMillis, long fieldExpiryMillis) {
    context.server().expiries().sent(database, key, expiryMillis, fieldExpiryMillis);
  }

  /** Continues the stream of the last run, if it ended with a stop and nothing was written since. */
  @Override
  public void resume() {
    StreamPosition last = StreamPosition.read(keyspaces.get());
    if (last == null) return;
    synchronized (this) {
      stream = new ReplicationStream(last.offset());
      lastWriteOffset = last.offset();
      previousId = last.id();
      previousEnd = last.offset();
      lastDetachedNanos = nanos();
      activate();
    }
    LOG.info("replicas that have received everything before the restart can continue at offset {}", last.offset());
    environment.io().execute(() -> findExpiries(last.version()));
  }

  /** Schedules the expiry of all keys that had one at a version. */
  private void findExpiries(long version) {
    Keyspace keys = keyspaces.get();
    try (var _ = keys.holdState(version);
        var iterator = keys.allKeys(KeyRange.ALL)) {
      while (iterator.next()) {
        long fieldExpiry = Metadata.nextFieldExpiryMillis(iterator.record());
        if (iterator.expiryMillis() != 0 || fieldExpiry != 0) {
          scheduleExpiry(iterator.database(), iterator.key(), iterator.expiryMillis(), fieldExpiry);
        }
      }
    } catch (ClosedException e) {
      LOG.debug("the server has stopped during the scan for keys that expire");
    } catch (NoKVException e) {
      LOG.warn("the scan for keys that expire failed, so replicas hide some of them without deleting them: {}",
          e.getMessage());
    }
  }

  private void activate() {
    active = true;
    lastPingNanos = nanos();
    checks.wake();
    context.server().links().announceReplicas(true);
  }

  /** Returns a random ID in the form that Redis uses. */
  String newId() {
    var digits = new StringBuilder();
    LongSupplier random = environment.random();
    while (digits.length() < ID_DIGITS) digits.append(String.format(Locale.ROOT, "%016x", random.getAsLong()));
    return digits.substring(0, ID_DIGITS);
  }

  @Override
  public final boolean isActive() {
    return active && changes == null;
  }

  /** Returns true if there are replicas, or the stream is kept for some that were interrupted. */
  boolean isStreaming() {
    return active;
  }

  boolean sharedStore() {
    return changes != null;
  }

  /** Returns true if an acknowledged write is on disk. */
  boolean syncsWrites() {
    return settings.durability.syncsWrites();
  }

  @Override
  public @Nullable String problem() {
    return changes == null || replicas.isEmpty() ? null : changes.problem;
  }

  String id() {
    return id;
  }

  ReplicationStream stream() {
    return stream;
  }

  /** Returns the length of the replication stream so far. */
  long offset() {
    return stream.end();
  }

  @Override
  public void catchUp() {
    if (changes != null && !replicas.isEmpty()) changes.catchUp();
  }

  /**
   * Returns the offset that a current replica has. The size of changes that a gateway has not read is unknown. They
   * count as one byte: no command is so short, so no replica ever reports this offset.
   */
  private long shownOffset() {
    boolean unread = changes != null && !replicas.isEmpty()
        && (changes.isBehind() || !context.gateways().health().isAvailable());
    return stream.end() + (unread ? 1 : 0);
  }

  /** Returns the offset after the last commit. */
  long lastWriteOffset() {
    return lastWriteOffset;
  }

  long nanos() {
    return environment.clock().nanos();
  }

  long timeoutSeconds() {
    return settings.number("repl-timeout");
  }

  // ---- commits

  /** Passes the commits of one thread to the replicas. Not thread-safe. */
  private final class Feed implements CommitListener {
    private final WrittenRecords records = new WrittenRecords();
    private final CommitEncoder encoder = new CommitEncoder();
    private boolean recording;

    @Override
    public void onBegin(ChangeSet changes) {
      recording = isActive();
      changes.recordWrites(recording ? records : null);
      if (!recording) return;
      records.clear();
      encoder.out.begin();
    }

    /** Encodes the writes, while their transaction shows the new state. */
    @Override
    public void beforeCommit(ChangeSet changes, Keyspace keys) {
      if (!recording) return;
      if (!records.isEmpty()) encoder.encode(records, keys);
      records.clear();
    }

    @Override
    public void onCommitted(ChangeSet changes) {
      if (!recording || encoder.out.isEmpty()) return;
      append(encoder.out);
      lastWriteOffset = stream.end();
    }

    @Override
    public void onUnknownOutcome() {
      ReplicationServer.this.onUnknownOutcome();
    }
  }

  @Override
  public CommitListener newFeed() {
    return new Feed();
  }

  synchronized void append(CommandWriter commands) {
    if (!active) return;
    boolean newType = !commands.moduleTypes.isEmpty() && sentTypes.addAll(commands.moduleTypes);
    if (newType || commands.expiresFields && !sentFieldExpiry) {
      sentFieldExpiry |= commands.expiresFields;
      LOG.info("replicas receive {}; a Redis that does not support this stops, so that it is not taken for a copy",
          newType ? "values of the types " + sentTypes : "the expiry of hash fields");
      append("CONFIG", "SET", "propagation-error-behavior", "panic-on-replicas");
    }
    if (stream.append(commands)) trim();
    for (Replica replica : replicas) replica.onAppended();
  }

  void append(String command, String... arguments) {
    var commands = new CommandWriter().command(command, arguments.length);
    for (String argument : arguments) commands.add(argument);
    append(commands);
  }

  @Override
  public void onPublished(boolean shard, byte[] channel, byte[] message) {
    if (!active) return;
    append(new CommandWriter().command(shard ? "SPUBLISH" : "PUBLISH", 2).add(channel).add(message));
  }

  @Override
  public void onExpired(int database, byte[] key) {
    if (!isActive()) return;
    Keyspace keys = keyspaces.get();
    keys.database(database);
    if (keys.exists(key)) return;
    var commands = new CommandWriter();
    commands.select(database);
    commands.command("DEL", 1).add(key);
    append(commands);
  }

  @Override
  public void onFieldsExpired(int database, byte[] key, List<byte[]> fields) {
    if (isActive()) runBetweenCommands(() -> deleteMissingFields(database, key, fields));
  }

  private void deleteMissingFields(int database, byte[] key, List<byte[]> fields) {
    Keyspace keys = keyspaces.get();
    keys.database(database);
    try {
      Entry entry = keys.entry(key);
      if (entry == null || Metadata.type(entry.value()) != Metadata.Type.HASH) return;
      deleteFields(database, key, RedisHash.of(keys, key, entry).missing(fields));
    } catch (ClosedException e) {
      LOG.debug("the server has stopped before expired fields were deleted at the replicas");
    } catch (NoKVException e) {
      LOG.warn("a hash cannot be read, so its expired fields may stay at replicas: {}", e.getMessage());
    }
  }

  private void deleteFields(int database, byte[] key, List<byte[]> fields) {
    for (int from = 0; from < fields.size(); from += CommandWriter.MAX_ARGUMENTS) {
      List<byte[]> part = fields.subList(from, Math.min(from + CommandWriter.MAX_ARGUMENTS, fields.size()));
      var commands = new CommandWriter();
      commands.select(database);
      commands.elements("HDEL", key, part);
      append(commands);
    }
  }

  /** Restarts the stream, because it is unknown whether a commit has taken effect. */
  private synchronized void onUnknownOutcome() {
    if (isActive()) restart("the outcome of a write is unknown");
  }

  /** Starts a new stream, so that all replicas begin with a file. */
  protected synchronized void restart(String reason) {
    for (Replica replica : replicas) replica.close(reason);
    stream = new ReplicationStream(stream.end());
    renewId();
  }

  @Override
  public void changeId(Call call) {
    renewId();
    call.reply().ok();
  }

  private synchronized void renewId() {
    id = newId();
    previousId = "";
    previousEnd = -1;
  }

  /** Drops the part of the stream that no replica needs, and replicas that are too far behind. */
  private void trim() {
    long end = stream.end();
    // A replica that is further behind would be dropped below, so a longer backlog would only fill the heap.
    long needed = end - Math.min(settings.number("repl-backlog-size"), maxStreamBytes);
    OutputBufferLimit limit = settings.replicaOutputLimit();
    for (Replica replica : replicas) {
      long behind = end - replica.position();
      if (!limit.isSoftLimitExceeded(behind)) replica.softLimitExceededMillis = 0;
      else if (replica.softLimitExceededMillis == 0) replica.softLimitExceededMillis = environment.clock().millis();
      if (behind > maxStreamBytes
          || limit.isExceeded(behind, replica.softLimitExceededMillis, environment.clock().millis())) {
        replicas.remove(replica);
        replica.close("it is " + behind + " bytes behind, more than client-output-buffer-limit replica"
            + (behind > maxStreamBytes ? " or the memory left for clients" : "") + " allows");
      } else {
        needed = Math.min(needed, replica.position());
      }
    }
    stream.trim(needed);
  }

  // ---- replicas

  /** Starts to serve a replica whose connection is ready. */
  void onAttached(Replica replica) {
    if (continueStream(replica)) return;
    if (changes == null) context.server().writes().runAlone(() -> start(replica));
    else if (replica.options.fileOnly) environment.io().execute(() -> start(replica));
    else changes.add(replica);
  }

  /** Continues the stream at the offset of the replica. Returns false if that part is no longer held. */
  private synchronized boolean continueStream(Replica replica) {
    long offset = replica.options.offset - 1;
    boolean same = id.equals(replica.options.id);
    boolean previous = previousId.equals(replica.options.id) && offset <= previousEnd;
    if (!active || !same && !previous || offset < stream.start() || offset > stream.end()) return false;
    add(replica, offset);
    LOG.info("replica {} continues at offset {}", replica.address, offset);
    replica.writeLine(replica.options.knowsIds ? "+CONTINUE " + id : "+CONTINUE");
    replica.startStream();
    return true;
  }

  /** Takes the snapshot for a replica. On a store of this server alone, no command is in progress meanwhile. */
  private void start(Replica replica) {
    Keyspace keys = newFileView(replica);
    try {
      keys.view.holdSnapshot();
    } catch (NoKVException e) {
      replica.close("the store cannot be read: " + e.getMessage());
      return;
    }
    start(replica, keys, this::scheduleExpiry, keys.view::releaseSnapshot);
  }

  /**
   * Sends a replica a file and then the stream from its present end.
   *
   * @param keys a snapshot of the state at the end of the stream
   * @param listener receives the expiry of the keys in the file
   * @param release releases the snapshot
   */
  void start(Replica replica, Keyspace keys, RdbFileWriter.KeyListener listener, Runnable release) {
    if (!replica.options.fileOnly) attach(replica);
    // Its request has passed just before the load began. Checked after attaching, so that no restart misses it.
    if (settings.isLoading()) replica.close("this server replaces all its keys");
    environment.io().execute(() -> {
      try {
        FileSender.send(this, replica, keys, listener);
      } finally {
        release.run();
      }
    });
  }

  private void attach(Replica replica) {
    synchronized (this) {
      stream.forgetDatabase();
      add(replica, stream.end());
      if (!active) activate();
    }
    if (!replica.isConnected()) onDetached(replica);
  }

  private synchronized void add(Replica replica, long offset) {
    // A replica that has restarted has lost the parameter that `append` sets.
    sentTypes.clear();
    sentFieldExpiry = false;
    replica.position(offset);
    replicas.add(replica);
  }

  void logClosing(Replica replica, String reason) {
    LOG.warn("replica {} disconnected: {}", replica.address, reason);
  }

  synchronized void onDetached(Replica replica) {
    if (replicas.remove(replica) && replicas.isEmpty()) lastDetachedNanos = nanos();
  }

  /** Returns how much of the stream the slowest replica has not executed. */
  private long lagBytes() {
    long end = shownOffset();
    return replicas.stream().filter(replica -> replica.state() == Replica.State.ONLINE)
        .mapToLong(replica -> end - replica.acknowledged()).max().orElse(0);
  }

  // ---- acknowledgements

  /** Returns the number of replicas that have executed the stream up to an offset. */
  int countAcknowledged(long offset) {
    return (int) replicas.stream().filter(replica -> replica.acknowledged() >= offset).count();
  }

  /** Returns the number of replicas that have the stream on disk up to an offset. */
  int countSynced(long offset) {
    return (int) replicas.stream().filter(replica -> replica.synced() >= offset).count();
  }

  /** Requests acknowledgements of the replicas, after which the commands that wait for them are executed again. */
  void requestAcknowledgements() {
    acknowledgementsAwaited.set(true);
    synchronized (this) {
      if (replicas.isEmpty() || requestedOffset >= lastWriteOffset) return;
      requestedOffset = stream.end();
      append("REPLCONF", "GETACK", "*");
    }
  }

  void onAcknowledged() {
    if (acknowledgementsAwaited.getAndSet(false)) context.server().writes().retryBlocked(ACKNOWLEDGEMENTS);
  }

  /** Returns the number of replicas that {@code min-replicas-to-write} counts. */
  private long goodReplicas() {
    long now = nanos();
    long maxLagNanos = TimeUnit.SECONDS.toNanos(settings.number("min-replicas-max-lag"));
    ClusterHealth cluster = context.gateways().clusterHealth();
    // No write succeeds without a majority, so an election need not fail it here.
    int stores = Math.max(cluster.followersOfEveryCommit(), cluster.followersWithin(maxLagNanos / 1_000_000));
    if (replicas.isEmpty()) return stores;
    return stores + replicas.stream()
        .filter(replica -> replica.state() == Replica.State.ONLINE && replica.lagNanos(now) <= maxLagNanos).count();
  }

  @Override
  public void addCommands(CommandTableBuilder commands) {
    ReplicationCommands.addTo(commands, this, new StoreAcknowledgements(context.gateways(), environment));
  }

  @Override
  public Map<String, Object> info() {
    return describeReplicas();
  }

  private synchronized Map<String, Object> describeReplicas() {
    long now = nanos();
    long unreadNanos = changes == null ? 0 : changes.lagNanos();
    var fields = new LinkedHashMap<String, Object>();
    fields.put("role", "master");
    fields.put("connected_slaves", replicas.size());
    for (int i = 0; i < replicas.size(); i++) {
      Replica replica = replicas.get(i);
      fields.put("slave" + i, "ip=" + replica.host() + ",port=" + replica.options.port + ",state="
          + replica.state().redisName() + ",offset=" + replica.acknowledged() + ",lag="
          + TimeUnit.NANOSECONDS.toSeconds(Math.max(replica.lagNanos(now), unreadNanos)));
    }
    if (settings.minReplicas() > 0) fields.put("min_slaves_good_slaves", goodReplicas());
    if (!sentTypes.isEmpty()) fields.put("repl_module_types", String.join(",", sentTypes));
    fields.put("master_failover_state", "no-failover");
    fields.put("master_replid", id);
    fields.put("master_replid2", previousId.isEmpty() ? "0".repeat(ID_DIGITS) : previousId);
    fields.put("master_repl_offset", shownOffset());
    fields.put("second_repl_offset", previousId.isEmpty() ? -1 : previousEnd + 1);
    fields.put("repl_backlog_active", active ? 1 : 0);
    fields.put("repl_backlog_size", settings.number("repl-backlog-size"));
    fields.put("repl_backlog_first_byte_offset", active ? stream.start() + 1 : 0);
    fields.put("repl_backlog_histlen", stream.end() - stream.start());
    return fields;
  }

  @Override
  public void role(ReplyWriter reply) {
    List<Replica> online = replicas.stream().filter(replica -> replica.state() == Replica.State.ONLINE).toList();
    reply.array(3);
    reply.bulk("master");
    reply.integer(shownOffset());
    reply.array(online.size());
    for (Replica replica : online) {
      reply.array(3);
      reply.bulk(replica.host());
      reply.bulk(Integer.toString(replica.options.port));
      reply.bulk(Long.toString(replica.acknowledged()));
    }
  }

  // ---- once a second, while active

  private boolean check() {
    long now = nanos();
    boolean unused;
    synchronized (this) {
      if (!active) return false;
      long timeoutNanos = TimeUnit.SECONDS.toNanos(timeoutSeconds());
      for (Replica replica : replicas) {
        if (replica.state() == Replica.State.ONLINE && replica.options.knowsOffsets
            && replica.lagNanos(now) > timeoutNanos) {
          replica.close("it has acknowledged nothing for repl-timeout");
        }
      }
      if (now - lastPingNanos >= TimeUnit.SECONDS.toNanos(settings.number("repl-ping-replica-period"))) {
        lastPingNanos = now;
        if (!replicas.isEmpty()) append("PING");
      }
      trim();
      long ttlSeconds = settings.number("repl-backlog-ttl");
      unused = ttlSeconds > 0 && replicas.isEmpty() && now - lastDetachedNanos > TimeUnit.SECONDS.toNanos(ttlSeconds);
    }
    if (unused) runBetweenCommands(this::deactivate);
    return true;
  }

  private synchronized void deactivate() {
    if (!replicas.isEmpty() || !active) return;
    active = false;
    context.server().links().announceReplicas(false);
    restart("");
    if (changes != null) changes.wake();
  }

  @Override
  public void close(long deadlineNanos) {
    checks.close();
    if (changes != null) changes.close();
    boolean resumable = isActive();
    if (resumable) context.server().writes().runAlone(this::writePosition);
    while (environment.clock().nanos() < deadlineNanos
        && (resumable && !positionWritten || replicas.stream().anyMatch(this::isBehind))) {
      LockSupport.parkNanos(1_000_000);
    }
  }

  /** A replica that is not online yet may have all of its file, and then only lacks the stream. */
  private boolean isBehind(Replica replica) {
    return replica.state() != Replica.State.ONLINE || replica.position() < stream.end();
  }

  /** Ends the stream in such a way that it can continue after a restart. */
  private void writePosition() {
    try {
      StreamPosition.write(keyspaces.get(), id, millis -> {
        context.server().expiries().reportAllUntil(millis);
        synchronized (this) {
          active = false;
        }
        return stream.end();
      });
    } catch (NoKVException e) {
      LOG.warn("replicas will need a new copy after the restart, because their position cannot be stored: {}",
          e.getMessage());
    }
    positionWritten = true;
  }
}
