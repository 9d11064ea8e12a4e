package nokv.protocol.resp.replication.primary;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import nokv.api.ClosedException;
import nokv.api.UnavailableException;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.replication.replica.PrimaryFollower;
import nokv.protocol.resp.server.ReplicationContext;
import nokv.protocol.resp.settings.SavePoint;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.spi.NodeConfig;
import nokv.spi.PeriodicTask;
import nokv.spi.Vfs;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * SAVE, BGSAVE and the parameter {@code save}: write a snapshot of the Redis data to the RDB file that CONFIG GET
 * names. One save runs at a time, on an I/O thread, and other clients go on. The server never reads the file.
 * Thread-safe.
 */
public final class RdbSaver {
  private static final Logger LOG = LoggerFactory.getLogger(RdbSaver.class);
  private static final RedisError IN_PROGRESS = new RedisError("ERR Background save already in progress");
  private static final long NEVER = -1;
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);
  private static final long RETRY_MILLIS = 5000;

  /** Each stage fails with a {@link RedisError}. */
  private record Save(CompletableFuture<Void> hasSnapshot, CompletableFuture<Void> isWritten) {
    Save() {
      this(new CompletableFuture<>(), new CompletableFuture<>());
    }

    void fail(RedisError error) {
      hasSnapshot.completeExceptionally(error);
      isWritten.completeExceptionally(error);
    }
  }

  private final ReplicationContext context;
  private final @Nullable Supplier<Vfs> files;
  private final PeriodicTask schedule;
  private volatile boolean closed;
  /** The fields below are guarded by this object. */
  private long runningSinceMillis = NEVER;
  /** As in Redis, the start of the server until the first save. */
  private long savedMillis;
  private long savedWrites;
  private long saves;
  private long lastSeconds = NEVER;
  private boolean failed;
  private long retryMillis;

  /** @param files returns the node's file system; null = the server has no node */
  public RdbSaver(ReplicationContext context, @Nullable Supplier<Vfs> files) {
    this.context = context;
    this.files = files;
    this.savedMillis = millis();
    this.schedule = PeriodicTask.onDemand(context.environment(), "save points", CHECK_INTERVAL, this::saveIfDue);
    if (refusal() == null) context.settings().enforceSavePoints(schedule::wake);
  }

  /** Deletes what a crash during a save has left. Call it before the first save. */
  public void deletePartialFiles() {
    if (refusal() != null) return;
    Vfs vfs = Objects.requireNonNull(files).get();
    String directory = context.settings().get("dir");
    String prefix = context.settings().get("dbfilename") + ".part-";
    if (!vfs.exists(directory)) return;
    for (String name : vfs.list(directory)) {
      if (name.startsWith(prefix)) vfs.delete(directory + "/" + name);
    }
  }

  /** Returns a warning while the last save has failed. */
  public synchronized @Nullable String problem() {
    return failed ? "the last save of the RDB file has failed; see the log for the cause, and repeat SAVE" : null;
  }

  public void addCommands(CommandTableBuilder commands) {
    commands.add("save", call -> replyAfter(call, startAfterCommit(call).isWritten, "OK"));
    commands.add("bgsave", this::bgsave);
    commands.add("lastsave", call -> call.reply().integer(savedSeconds()));
  }

  /** Replies when the snapshot is taken, so that the client's next command cannot change what is saved. */
  private void bgsave(Call call) {
    if (call.count() > 2 || call.count() == 2 && !call.is(1, "SCHEDULE")) throw RedisError.SYNTAX;
    Save save = startAfterCommit(call);
    if (call.mayBlock()) replyAfter(call, save.hasSnapshot, "Background saving started");
    else call.reply().simple("Background saving scheduled");
  }

  private Save startAfterCommit(Call call) {
    if (refusal() instanceof RedisError error) throw error;
    var save = new Save();
    call.changes.afterCommit(() -> start(save));
    return save;
  }

  private static void replyAfter(Call call, CompletionStage<?> stage, String text) {
    call.block(() -> stage.<Consumer<ReplyWriter>>handle((done, failure) -> failure instanceof RedisError error
        ? reply -> reply.error(error.text())
        : reply -> reply.simple(text)), reply -> reply.error("UNBLOCKED the save goes on in the background"));
  }

  /** Starts a save. The stage completes when the file is on disk, or fails with a {@link RedisError}. */
  public CompletionStage<?> save() {
    var save = new Save();
    start(save);
    return save.isWritten;
  }

  /** Returns false if there are no save points. */
  private boolean saveIfDue() {
    List<SavePoint> points = SavePoint.parseAll(context.settings().get("save"));
    if (!context.settings().isLoading() && points.stream().anyMatch(this::isDue)) start(new Save());
    return !points.isEmpty();
  }

  private synchronized boolean isDue(SavePoint point) {
    return millis() >= retryMillis && (millis() - savedMillis) / 1000 >= point.seconds()
        && writes() - savedWrites >= point.writes();
  }

  private synchronized @Nullable RedisError refusal() {
    NodeConfig config = context.config();
    // Only a store knows whether the data are encrypted.
    if (files == null || config.readOnly() || context.sharedStore() && config.storeId() == null) {
      return new RedisError("ERR this process has no data directory to save to; use nokv-launcher export --rdb");
    }
    if (!config.plugins().vfs().equals("os")) {
      return new RedisError("ERR an RDB file would bypass the file system '" + config.plugins().vfs()
          + "' of this node; make a backup, or get a plain file with redis-cli --rdb");
    }
    if (closed) return new RedisError("ERR the server is stopping");
    return runningSinceMillis == NEVER ? null : IN_PROGRESS;
  }

  private void start(Save save) {
    RedisError refusal;
    synchronized (this) {
      refusal = refusal();
      if (refusal == null) runningSinceMillis = millis();
    }
    if (refusal != null) save.fail(refusal);
    else context.environment().io().execute(() -> run(save));
  }

  private void run(Save save) {
    long writes = writes();
    try {
      Map<String, Object> written = write(save);
      LOG.info("saved {} keys to {}", written.get("keys"), written.get("file"));
      end(true, writes);
      save.isWritten.complete(null);
    } catch (RuntimeException | Error e) {
      LOG.warn("the RDB file was not saved: {}", e.toString());
      end(false, writes);
      save.fail(new RedisError("ERR the RDB file was not saved: " + String.valueOf(e.getMessage()).replace('\n', ' ')));
    }
  }

  private Map<String, Object> write(Save save) {
    Vfs vfs = Objects.requireNonNull(files).get();
    String directory = context.settings().get("dir");
    String name = context.settings().get("dbfilename");
    Keyspace keys = context.keyspaces().get();
    keys.view.holdSnapshot();
    try {
      if (PrimaryFollower.loadedSource(keys) instanceof String primary) {
        throw new UnavailableException("the snapshot of the Redis at " + primary + " is not loaded yet");
      }
      save.hasSnapshot.complete(null);
      return RdbExport.write(vfs, directory + "/" + name, keys, RdbFileWriter.Selection.ALL, bytes -> {
        if (closed) throw new ClosedException("the server is stopping");
      });
    } finally {
      keys.view.releaseSnapshot();
    }
  }

  /** @param writes the count before the snapshot */
  private synchronized void end(boolean saved, long writes) {
    lastSeconds = runningSeconds();
    runningSinceMillis = NEVER;
    failed = !saved;
    context.settings().setSaveFailed(failed);
    retryMillis = failed ? millis() + RETRY_MILLIS : 0;
    if (failed) return;
    saves++;
    savedMillis = millis();
    savedWrites = writes;
  }

  /** Returns the fields of INFO persistence on the RDB file. */
  public synchronized Map<String, Object> info() {
    var fields = new LinkedHashMap<String, Object>();
    fields.put("rdb_changes_since_last_save", writes() - savedWrites);
    fields.put("rdb_bgsave_in_progress", isRunning() ? 1 : 0);
    fields.put("rdb_last_save_time", savedSeconds());
    fields.put("rdb_last_bgsave_status", failed ? "err" : "ok");
    fields.put("rdb_last_bgsave_time_sec", lastSeconds);
    fields.put("rdb_current_bgsave_time_sec", isRunning() ? runningSeconds() : NEVER);
    fields.put("rdb_saves", saves);
    return fields;
  }

  private synchronized boolean isRunning() {
    return runningSinceMillis != NEVER;
  }

  private synchronized long runningSeconds() {
    return (millis() - runningSinceMillis) / 1000;
  }

  private synchronized long savedSeconds() {
    return savedMillis / 1000;
  }

  private long writes() {
    return context.server().metrics().keyWrites.getCount();
  }

  private long millis() {
    return context.environment().clock().millis();
  }

  /** Cancels a running save, which leaves the previous file. Waits for that until a monotonic time. */
  public void close(long deadlineNanos) {
    closed = true;
    schedule.close();
    while (isRunning() && context.environment().clock().nanos() < deadlineNanos) LockSupport.parkNanos(1_000_000);
  }
}
