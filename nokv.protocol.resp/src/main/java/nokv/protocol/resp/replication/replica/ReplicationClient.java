package nokv.protocol.resp.replication.replica;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.SocketTimeoutException;
import java.nio.channels.Channels;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import nokv.api.ClosedException;
import nokv.api.CorruptException;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.TooNewException;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.database.DatabaseOperations;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.rdb.RdbFileReader;
import nokv.protocol.resp.commands.rdb.RdbReader;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.server.ReplicationContext;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.ProtocolException;
import nokv.runtime.history.UnfinishedImports;
import nokv.spi.PeriodicTask;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How a replica follows its primary
 *
 * One task connects, synchronises and applies the stream, and starts again after any failure. First it requests the
 * stream from the position in `ReplicaState`. If the primary still has it, the stream continues there. Otherwise the
 * primary sends a snapshot, which is received into a file and read once without effect. Only then are the old keys
 * deleted and the new ones loaded, so a broken transfer or an unknown format changes nothing. Meanwhile the stream that
 * follows is collected in a `StreamBuffer`. An embedded node keeps the file until the load is complete, and begins the
 * load again after an interruption: the primary may be gone by then.
 *
 * Every commit of applied commands also writes the position after them. So a crash neither loses nor repeats one. The
 * commands since MULTI are kept until EXEC, and the position stays before MULTI as long. If they are too large for one
 * commit, there is no position until the last of them: after a crash in between, the primary sends a snapshot. For
 * a single command that is too large, see `DividedTransaction`.
 *
 * A newer primary can send commands that this server does not have. It applies the others, but reports the link as down
 * from then on: `ReplicaState` has the loss, and the next client requests a snapshot. The link is also down while a
 * snapshot has left out data, until `import --accept` removes its `ImportMark`. An incomplete copy acknowledges no
 * offset, so that WAIT does not count it.
 *
 * Expired keys and fields are deleted by the primary, not by the time of this store: see `PrimaryExpiry`. For a KeyDB,
 * which sends no DEL for them, see `ExpiredKeys`.
 *
 * Invariants:
 * - After `stop`, and after the end of its term, no commit of this client takes effect: `completeCommit` checks it
 *   inside the commit.
 * - `state` is the newest record of this client in the store, or differs from it by no command.
 */
final class ReplicationClient implements Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicationClient.class);
  private static final Duration RETRY = Duration.ofSeconds(1);
  private static final Duration CONFIRMATION_POLL = Duration.ofMillis(20);
  private static final Duration ACKNOWLEDGE = Duration.ofSeconds(1);
  private static final int MAX_DOUBLINGS = 6;
  /** The longest pause after a snapshot that cannot be read: about an hour. */
  private static final int MAX_DOUBLINGS_IF_UNREADABLE = 12;
  /** Interval of the scans for expired keys if the primary does not delete them. Each reads all keys. */
  private static final long EXPIRY_SCAN_NANOS = TimeUnit.MINUTES.toNanos(10);
  private static final long MAX_END_SECONDS = 5;

  /** The state of the connection. */
  enum Phase {
    CONNECT, CONNECTING, SYNC, CONNECTED
  }

  private final ReplicationContext context;
  private final ServerSettings settings;
  private final PrimaryFollower follower;
  private final SpillFiles files;
  private final int port;
  private final ImportReport report = new ImportReport();
  private final ChangeApplier applier;
  private final CommandReplayer replayer;
  private final CompletableFuture<Boolean> stopped = new CompletableFuture<>();
  private final CompletableFuture<Boolean> ended = new CompletableFuture<>();
  private volatile ReplicaState state;
  /** The stream up to here was committed. */
  private volatile long appliedOffset;
  /** End of the part of the stream that was taken from the buffer. */
  private volatile long takenOffset;
  private volatile Phase phase = Phase.CONNECT;
  private volatile @Nullable PrimaryConnection connection;
  /** A second connection, for {@link #checkSourceSettings}. */
  private volatile @Nullable PrimaryConnection questions;
  private volatile @Nullable StreamBuffer buffer;
  private volatile long snapshotBytes;
  /** Position of the stream that follows the snapshot; without one, the position at which this client began. */
  private volatile long snapshotOffset;
  private volatile long lastReceivedNanos;
  private volatile long downSinceNanos;
  /** Why the link is down; empty = it is up, or has not failed yet. */
  private volatile String failure = "";
  /** Each one has cost the primary a snapshot, so the pause doubles. */
  private int failedSnapshots;
  /** True if an earlier client has not applied a command, so that the data need a snapshot. */
  private boolean needsSnapshot;
  /** True if {@link #checkEarlierCopy} has requested a snapshot. */
  private boolean mayLackFields;
  /** True if a command of the stream was not applied since the last snapshot. */
  private boolean incomplete;
  /** True while the operator has not accepted what the snapshot has left out. */
  private volatile boolean omitting;
  private @Nullable PeriodicTask acknowledgements;

  ReplicationClient(ReplicationContext context, PrimaryFollower follower, ReplicaState state, int port) {
    this.context = context;
    this.follower = follower;
    this.files = follower.files();
    this.settings = context.settings();
    this.state = state;
    this.port = port;
    this.appliedOffset = state.offset();
    this.snapshotOffset = state.offset();
    this.needsSnapshot = !state.loss().isEmpty();
    this.applier = new ChangeApplier(context, false, this::completeCommit);
    this.replayer = new CommandReplayer(context, applier, KeySelection.REPLICA, report);
    applier.showExpired();
    report.addEarlier(state.leftOut());
    downSinceNanos = now();
  }

  private long now() {
    return context.environment().clock().nanos();
  }

  long term() {
    return state.term();
  }

  long progressBytes() {
    return snapshotBytes + (phase == Phase.SYNC ? 0 : Math.max(0, appliedOffset - snapshotOffset));
  }

  /** Ends the replication at once: changes that are not committed yet have no effect. */
  void stop() {
    stopped.complete(true);
    closeConnection();
  }

  /** The last change of every commit: records the position together with what was applied. */
  private void completeCommit(Keyspace keys) {
    if (stopped.isDone()) throw new ClosedException("the replication was stopped");
    ReplicaState.requireTerm(keys, state.term());
    ReplicaState next = applier.isDividing() ? state.withoutPosition() : state;
    (report.loss().isEmpty() ? next : next.withLoss(report.loss())).withLeftOut(report.leftOutCount()).put(keys);
  }

  @Override
  public void run() {
    while (!stopped.isDone()) {
      try {
        follow();
      } catch (IOException | UncheckedIOException | NoKVException | ProtocolException e) {
        // The same command would fail again, but a snapshot has its result, which is loaded in parts.
        if (e instanceof HeapGuard.ExhaustedException) needsSnapshot = true;
        logFailure(e);
      } catch (RuntimeException | Error e) {
        LOG.error("following {}:{} failed by an internal error, will retry", state.host(), state.port(), e);
        failure = "an internal error, see the log: " + e;
      } finally {
        disconnect();
        deleteLoadedSnapshot();
      }
      pause(RETRY.multipliedBy(1L << failedSnapshots));
    }
    ended.complete(true);
  }

  private void logFailure(Exception cause) {
    if (stopped.isDone() || cause instanceof ClosedException) return;
    String message = cause instanceof SocketTimeoutException
        ? "nothing was received for " + settings.number("repl-timeout") + " s (repl-timeout)"
        : String.valueOf(cause.getMessage());
    if (cause instanceof PrimaryConnection.RefusedException refused && refused.reply.startsWith("NOAUTH")) {
      message += " Set resp.masterauth in the node's config file, or CONFIG SET masterauth";
    }
    if (message.equals(failure)) return;
    failure = message;
    LOG.warn("the link to the Redis at {}:{} is down, will retry: {}", state.host(), state.port(), message);
  }

  /** Waits for the end after {@link #stop}, but not for a primary that does not respond. */
  void awaitEnd() {
    try {
      ended.get(MAX_END_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException | TimeoutException e) {
      LOG.debug("the link has not ended yet");
    }
  }

  /** Waits until all gateways refuse the commands of clients. */
  private void awaitGateways() throws IOException {
    follower.announce();
    long start = now();
    for (String missing; !stopped.isDone() && !(missing = follower.unconfirmed(state)).isEmpty();) {
      if (now() - start > TimeUnit.SECONDS.toNanos(settings.number("repl-timeout"))) throw new IOException(missing);
      failure = missing;
      pause(CONFIRMATION_POLL);
    }
    failure = "";
  }

  private void pause(Duration delay) {
    if (stopped.isDone()) return;
    var over = new CompletableFuture<Boolean>();
    var timer = context.environment().timer().schedule(delay, () -> over.complete(true));
    CompletableFuture.anyOf(over, stopped).join();
    timer.cancel();
  }

  private void disconnect() {
    if (acknowledgements != null) acknowledgements.close();
    if (phase == Phase.CONNECTED) downSinceNanos = now();
    phase = Phase.CONNECT;
    takenOffset = 0;
    closeConnection();
    replayer.discardTransaction();
    applier.discard();
    StreamBuffer rest = buffer;
    buffer = null;
    if (rest == null) return;
    try {
      rest.close();
    } catch (IOException e) {
      LOG.warn("cannot close a temporary file: {}", e.getMessage());
    }
  }

  private void closeConnection() {
    close(connection);
    close(questions);
    connection = null;
    questions = null;
  }

  private static void close(@Nullable PrimaryConnection open) {
    if (open == null) return;
    try {
      open.close();
    } catch (IOException e) {
      LOG.debug("closing the connection failed: {}", e.getMessage());
    }
  }

  private void follow() throws IOException {
    phase = Phase.CONNECTING;
    // a failed commit may have left a position in memory that the store does not have
    ReplicaState stored = ReplicaState.read(context.keyspaces().get());
    if (stored == null || stored.term() != state.term()) {
      stop();
      return;
    }
    state = stored;
    appliedOffset = stored.offset();
    if (!state.complete() && !state.replicationId().isEmpty()) repeatLoad();
    if (state.complete() && !state.keepsFields()) checkEarlierCopy();
    String known = state.complete() && !needsSnapshot ? state.replicationId() : "";
    if (known.isEmpty()) awaitGateways();
    PrimaryConnection primary = connect();
    connection = primary;
    if (stopped.isDone()) return;
    PrimaryConnection.Sync sync = primary.sync(port, known, state.offset(), replayer.modules());
    // The backlog may have commands from before a change.
    if (sync.full() || replayer.sourceSettings() == null) replayer.setSourceSettings(primary.settings());
    if (primary.version() instanceof String version) replayer.setSourceVersion(version); // or that of its snapshot
    acknowledgements = PeriodicTask.start(context.environment(), "acknowledgements", ACKNOWLEDGE,
        () -> acknowledge(primary));
    StreamBuffer received;
    if (sync.full()) {
      Path kept = follower.snapshotFile();
      try (var snapshot = kept == null ? files.temporary(follower.directory()) : files.create(kept)) {
        receiveSnapshot(primary, snapshot);
        snapshotOffset = sync.offset();
        received = receiveStream(primary);
        load(snapshot, sync.replicationId(), sync.offset());
      }
    } else {
      LOG.info("the stream of {}:{} continues at offset {}", state.host(), state.port(), sync.offset());
      received = receiveStream(primary);
      state = state.synced(sync.replicationId(), state.offset(), state.database());
    }
    failure = "";
    failedSnapshots = 0;
    omitting = isMarkedAsOmitting();
    phase = Phase.CONNECTED;
    follower.announce();
    play(received);
  }

  private PrimaryConnection connect() throws IOException {
    var address = new PrimaryAddress(state.host(), state.port(), settings.get("masteruser"), settings.get("masterauth"),
        settings.isOn("tls-replication"));
    return follower.connect(address, (int) (settings.number("repl-timeout") * 1000));
  }

  private String markName() {
    return ImportMark.name("the Redis at " + state.host() + ":" + state.port()) + UnfinishedImports.FOLLOWED;
  }

  /** The mark may name an earlier primary, whose stream this one continues. */
  private boolean isMarkedAsOmitting() {
    return ImportMark.read(context.store()).keySet().stream()
        .anyMatch(name -> name.endsWith(UnfinishedImports.FOLLOWED + UnfinishedImports.LEFT_OUT));
  }

  /** Requests a snapshot if an earlier release has left fields without a copy. Reads all keys, once. */
  private void checkEarlierCopy() {
    if (mayLackFields) return;
    try (var iterator = context.keyspaces().get().allKeys(KeyRange.ALL)) {
      while (!mayLackFields && iterator.next()) {
        if (stopped.isDone()) throw new ClosedException("the replication was stopped");
        byte[] record = iterator.record();
        mayLackFields = Metadata.hasExpiringFields(record) && !Metadata.isInline(record);
      }
    }
    if (mayLackFields) {
      LOG.info("requesting a full synchronisation: an earlier release may have lost fields of large hashes");
      needsSnapshot = true;
    } else {
      store(state.keepingFields());
    }
  }

  private StreamBuffer receiveStream(PrimaryConnection primary) throws IOException {
    var received = new StreamBuffer(files.temporary(follower.directory()));
    buffer = received;
    context.environment().io().execute(() -> received.fill(primary.stream()));
    return received;
  }

  private void acknowledge(PrimaryConnection primary) {
    if (connection != primary) return;
    try {
      // With diskless replication, the stream begins with the first acknowledgement after the primary has detected the
      // end of the snapshot, which can take some time.
      if (phase == Phase.CONNECTED) primary.acknowledge(isWhole() ? appliedOffset : 0);
      else if (buffer != null) primary.acknowledge(0);
      else primary.keepAlive();
    } catch (IOException e) {
      LOG.debug("sending to the primary failed: {}", e.getMessage()); // the reading task fails, too
    }
  }

  private boolean isWhole() {
    return !omitting && report.loss().isEmpty();
  }

  private void beginSync() {
    phase = Phase.SYNC;
    if (failedSnapshots < MAX_DOUBLINGS) failedSnapshots++; // until it is loaded
  }

  private void receiveSnapshot(PrimaryConnection primary, SeekableByteChannel file) throws IOException {
    beginSync();
    LOG.info("full synchronisation with the Redis at {}:{}", state.host(), state.port());
    var out = new BufferedOutputStream(Channels.newOutputStream(file));
    primary.receiveSnapshot(out, bytes -> {
      snapshotBytes = bytes;
      lastReceivedNanos = now();
    });
    out.flush();
  }

  /** Loads the kept snapshot again, if there is one, after an interruption that has left only a part of the keys. */
  private void repeatLoad() throws IOException {
    Path kept = follower.snapshotFile();
    if (kept == null || !Files.exists(kept)) return;
    beginSync();
    try (var snapshot = files.open(kept)) {
      load(snapshot, state.replicationId(), state.offset());
    }
    phase = Phase.CONNECTING;
    follower.announce();
  }

  /** Replaces all keys and functions by those of the snapshot, if it is complete and has no unknown format. */
  private void load(SeekableByteChannel snapshot, String replicationId, long offset) throws IOException {
    verify(snapshot);
    if (follower.snapshotFile() != null) SpillFiles.sync(snapshot);
    store(state.loading(replicationId, offset));
    awaitGateways();
    // For backups, and for the store that REPLICAOF NO ONE leaves in the middle of the load.
    ImportMark.update(context.store(), imports -> imports.put(markName(), 0L));
    report.reset();
    replayer.select(0);
    play(new byte[][] {ByteString.ascii("FLUSHALL")});
    play(new byte[][] {ByteString.ascii("FUNCTION"), ByteString.ascii("FLUSH")});
    read(snapshot, new KeyLoader(applier, replayer, KeySelection.REPLICA, report));
    applier.commit();
    ImportMark.update(context.store(), imports -> {
      imports.clear();
      if (report.leftOutCount() > 0) imports.put(markName() + UnfinishedImports.LEFT_OUT, 0L);
    });
    store(state.synced(replicationId, offset, 0));
    follower.refresh(); // ends LOADING before the link is reported as up
    needsSnapshot = false;
    incomplete = false;
    deleteLoadedSnapshot();
    LOG.info("full synchronisation is complete: {} keys", report.keys());
    if (!report.leftOut().isEmpty()) LOG.warn("left out of the snapshot: {}", report.leftOut());
  }

  private void read(SeekableByteChannel snapshot, KeyLoader loader) throws IOException {
    RdbFileReader.read(RdbReader.of(Channels.newInputStream(snapshot.position(0))),
        "the snapshot of " + state.host() + ":" + state.port(), loader);
  }

  /** Reads the complete snapshot without applying it. */
  private void verify(SeekableByteChannel snapshot) throws IOException {
    var nothing = new ImportReport();
    var dropping = new ChangeApplier(context, true, keys -> {});
    try {
      read(snapshot, new KeyLoader(dropping, new CommandReplayer(context, dropping, KeySelection.REPLICA, nothing),
          KeySelection.REPLICA, nothing));
    } catch (CorruptException | TooNewException e) {
      if (!state.complete()) store(state.loading("", 0)); // do not read the kept file again
      // a new snapshot helps against damage on the way, but not against a format that this build does not know
      failedSnapshots = e instanceof TooNewException
          ? MAX_DOUBLINGS_IF_UNREADABLE
          : Math.min(failedSnapshots + 1, MAX_DOUBLINGS_IF_UNREADABLE);
      if (needsSnapshot) failedSnapshots = 0; // the stream may still continue: an incomplete copy is better than none
      needsSnapshot = false;
      throw new NoKVException(e.getMessage() + ". The keys here stay as they were. The next attempt follows in "
          + RETRY.multipliedBy(1L << failedSnapshots).toSeconds() + " s, or after REPLICAOF NO ONE and REPLICAOF", e);
    }
  }

  /** Deletes the kept snapshot unless a load has to be repeated with it. */
  private void deleteLoadedSnapshot() {
    Path kept = follower.snapshotFile();
    if (kept == null || !Files.exists(kept)) return;
    try {
      ReplicaState stored = ReplicaState.read(context.keyspaces().get());
      if (stored == null || stored.complete() || stored.replicationId().isEmpty()) files.deleteQuietly(kept);
    } catch (NoKVException e) {
      LOG.debug("the store is closed, so {} stays: {}", kept, e.getMessage());
    }
  }

  private void store(ReplicaState next) {
    applier.add(0, keys -> {});
    commit(next);
  }

  private void play(StreamBuffer received) throws IOException {
    var parser = new CommandParser();
    report.beginStream(state.loss());
    replayer.select(state.database());
    long position = state.offset();
    takenOffset = position;
    ReplicaState next = state;
    ExpiredKeys expired = null;
    long nextScanNanos = now();
    while (true) {
      if (received.size() == 0) commit(next);
      if (received.size() == 0 && expired != null && !replayer.isInTransaction() && now() - nextScanNanos >= 0) {
        expired.deleteAll(context, applier, stopped::isDone);
        nextScanNanos = now() + EXPIRY_SCAN_NANOS;
      }
      byte[] piece = received.take();
      takenOffset = position + piece.length;
      lastReceivedNanos = now();
      ByteBuf bytes = Unpooled.wrappedBuffer(piece);
      for (byte[][] request; (request = parser.next(bytes)) != null;) {
        expired = KeyDbCommands.expiredBefore(request);
        replayer.setExpiredKeys(expired);
        for (byte[][] args : KeyDbCommands.unwrap(request)) {
          boolean requested = ByteString.isWord(args[0], "REPLCONF") && args.length > 1
              && ByteString.isWord(args[1], "GETACK");
          if (requested) acknowledgeNow(next);
          if (deletesDatabase(args) || replayer.isLarge(args)) commit(next);
          play(args);
        }
        if (replayer.isInTransaction()) continue;
        next = next.at(position + bytes.readerIndex(), replayer.database());
        if (applier.isFull()) commit(next);
      }
      position += piece.length;
    }
  }

  /** Returns true for a command whose effect is not committed together with the position after it. */
  private boolean deletesDatabase(byte[][] args) {
    RedisCommand command = context.server().table().get().lookUp(args);
    return command != null && command.access().apply(args) == Access.SWEEP && !replayer.isInTransaction();
  }

  private void play(byte[][] args) {
    if (!context.sharedStore() || !deletesDatabase(args)) {
      replayer.replay(args);
      return;
    }
    // A range delete cannot check the term, so the records are deleted in transactions. The command finds none left.
    int database = ByteString.isWord(args[0], "FLUSHDB") ? replayer.database() : -1;
    DatabaseOperations.flushInParts(context.keyspaces().get(), database, deletion -> {
      applier.add(0, deletion);
      applier.commit();
    });
    Consumer<Keyspace> change = replayer.change(replayer.database(), args);
    if (change != null) applier.add(0, change);
    applier.commit();
  }

  private void acknowledgeNow(ReplicaState next) throws IOException {
    commit(next);
    PrimaryConnection primary = connection;
    if (primary != null) primary.acknowledge(isWhole() ? next.offset() : 0);
  }

  private void commit(ReplicaState next) {
    state = next;
    applier.commit();
    if (replayer.hasUsedSourceSettings()) checkSourceSettings();
    if (omitting) omitting = isMarkedAsOmitting();
    appliedOffset = next.offset();
    if (incomplete || report.loss().isEmpty()) return;
    // Outlasts REPLICAOF NO ONE.
    ImportMark.update(context.store(), imports -> imports.put(markName() + UnfinishedImports.LEFT_OUT, 0L));
    incomplete = true;
    downSinceNanos = now();
    LOG.warn("{}", describeLoss(report.loss()));
  }

  /**
   * Records a loss unless the primary still has the parameters that the last commands have used. It does not send a
   * change of them to its replicas. After a failure, the next commit repeats the check.
   */
  private void checkSourceSettings() {
    Map<String, Double> used = replayer.sourceSettings();
    if (report.loss().isEmpty() && (used == null || !used.isEmpty() && !used.equals(askSettings()))) {
      report.recordLoss("a command that depends on parameters of a module, which "
          + (used == null ? "it does not show to CONFIG GET" : "have changed"));
      applier.add(0, keys -> {});
      applier.commit();
    }
    replayer.setSourceSettings(used);
  }

  private @Nullable Map<String, Double> askSettings() {
    try {
      PrimaryConnection open = questions;
      if (open == null) open = connect();
      questions = open;
      open.askServer(replayer.modules());
      return open.settings();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns why the copy is incomplete; empty = it is not. */
  private String describeMissing() {
    if (!report.loss().isEmpty()) return describeLoss(report.loss());
    return omitting ? "the copy lacks " + report.omissions() + ". To do without them, run `import --accept`" : "";
  }

  private static String describeLoss(String loss) {
    return "the copy is incomplete since the primary sent " + loss
        + ". Use a newer build and restart, or repeat REPLICAOF NO ONE and REPLICAOF, for a new snapshot";
  }

  /** Returns the fields of INFO replication. */
  Map<String, Object> info() {
    ReplicaState current = state;
    StreamBuffer waiting = buffer;
    boolean up = phase == Phase.CONNECTED;
    String missing = describeMissing();
    Map<String, Object> fields = describe(current, up && !missing.isEmpty() ? missing : failure);
    long applied = appliedOffset;
    long received = Math.max(applied, takenOffset) + (waiting == null ? 0 : waiting.size());
    if (up) {
      if (missing.isEmpty()) fields.put("master_link_status", "up");
      fields.put("master_last_io_seconds_ago", (now() - lastReceivedNanos) / 1_000_000_000);
      fields.put("slave_read_repl_offset", received);
      fields.put("slave_repl_offset", applied);
    }
    if (!up || !missing.isEmpty()) {
      fields.put("master_link_down_since_seconds", (now() - downSinceNanos) / 1_000_000_000);
    }
    if (phase == Phase.SYNC) {
      fields.put("master_sync_in_progress", 1);
      fields.put("master_sync_read_bytes", snapshotBytes);
      fields.put("master_sync_loaded_keys", report.keys());
    }
    fields.put("slave_priority", settings.get("replica-priority"));
    fields.put("slave_read_only", settings.isOn("replica-read-only") ? 1 : 0);
    fields.put("replica_announced", settings.isOn("replica-announced") ? 1 : 0);
    fields.put("replica_unapplied_bytes", received - applied);
    long leftOut = report.leftOutCount();
    fields.put("replica_left_out", leftOut);
    if (leftOut > 0) fields.put("replica_left_out_reasons", report.omissions());
    return fields;
  }

  /**
   * Returns the fields of INFO replication for a link that is down.
   *
   * @param cause empty = it has not been opened yet
   */
  static Map<String, Object> describe(ReplicaState state, String cause) {
    var fields = new LinkedHashMap<String, Object>();
    fields.put("role", "slave");
    fields.put("master_host", state.host());
    fields.put("master_port", state.port());
    fields.put("master_link_status", "down");
    if (!cause.isEmpty()) fields.put("master_link_error", cause);
    fields.put("master_last_io_seconds_ago", -1);
    fields.put("master_sync_in_progress", 0);
    long applied = state.complete() ? state.offset() : 0;
    fields.put("slave_read_repl_offset", applied);
    fields.put("slave_repl_offset", applied);
    return fields;
  }
}
