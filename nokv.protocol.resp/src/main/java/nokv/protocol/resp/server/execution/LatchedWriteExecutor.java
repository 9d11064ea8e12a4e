package nokv.protocol.resp.server.execution;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.MultiState;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.data.RedisKey;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.server.gateways.KeyTurns;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.txn.RequestDeadline;

/*
 * How commands are executed if other gateways write to the store too
 *
 * A single queue cannot make commands atomic here; the store's transactions do. Every pipeline runs as a task of its
 * own, with its requests in order. Commands on different keys do not wait for each other, which matters because a
 * commit takes milliseconds. Consecutive requests of a connection that may run together form one batch: a write batch
 * or a transaction, see `CommandBatch`.
 *
 * Latches come before conflicts. A batch acquires the latches of its keys, so that commands of this frontend on the
 * same key wait for each other instead of conflicting; a command on a whole database acquires all latches. The
 * remaining conflicts are caused by other gateways. Such a transaction had no effect and is retried after a pause that
 * grows with the number of conflicts. If it keeps losing, the others let it go first, see `KeyTurns`.
 *
 * Latches cover the keys that a command declares. A command that reads other keys (SORT … BY, a script that breaks the
 * rules) is still atomic, because the transaction validates the keys that were really read; it is only more likely to
 * be retried.
 *
 * The requests of a batch share one deadline. It includes the wait for the latches: without a majority of the stores,
 * every command before this one may keep them until its own deadline.
 *
 * Invariants:
 * - A pipeline belongs to one task at a time.
 * - Latches are released before the pipeline is handed on.
 * - No reply is sent before the commit that covers it.
 */
public final class LatchedWriteExecutor implements WriteExecutor {
  /** Maximum number of requests in one transaction: larger ones cost more in conflicts than they save in commits. */
  private static final int MAX_BATCH_REQUESTS = 64;
  private static final long WAIT_NANOS = 5_000_000;

  private final Executor io;
  private final Clock clock;
  private final BlockedClients blocked;
  private final KeyTurns turns;
  private final Supplier<CommandBatch> batches;
  private final BooleanSupplier mustWait;
  private final KeyLatches latches = new KeyLatches();
  /** Held by the thread that looks whether writers must still wait; the others queue for it. */
  private final ReentrantLock waiting = new ReentrantLock();

  /**
   * @param batches create a new batch for each pipeline
   * @param mustWait returns true while room must be made before more data are written
   */
  public LatchedWriteExecutor(Environment environment, BlockedClients blocked, KeyTurns turns,
      Supplier<CommandBatch> batches,
      BooleanSupplier mustWait) {
    this.mustWait = mustWait;
    this.io = environment.io();
    this.clock = environment.clock();
    this.blocked = blocked;
    this.turns = turns;
    this.batches = batches;
  }

  @Override
  public void submit(Pipeline pipeline) {
    io.execute(() -> RequestDeadline.run(clock, () -> run(pipeline)));
  }

  @Override
  public void retryBlocked(ByteString key) {
    io.execute(() -> RequestDeadline.run(clock, () -> {
      try (KeyTurns.Turn turn = turns.await(List.of(new ByteString(RedisKey.userKey(key.bytes()))))) {
        batches.get().serveWaitersOf(key, turn::onConflict);
      }
    }));
  }

  @Override
  public void runBetweenCommands(List<ByteString> keys, Runnable task) {
    io.execute(() -> {
      try (var _ = latches.acquire(keys)) {
        task.run();
      }
    });
  }

  @Override
  public void awaitCommits() {
    latches.acquireAll().close();
  }

  private void awaitRoom() {
    if (!mustWait.getAsBoolean()) return;
    waiting.lock();
    try {
      while (mustWait.getAsBoolean()) LockSupport.parkNanos(WAIT_NANOS);
    } finally {
      waiting.unlock();
    }
  }

  private void run(Pipeline pipeline) {
    CommandBatch batch = batches.get();
    while (!pipeline.isStopped()) {
      awaitRoom();
      RequestDeadline.nextRequest();
      int end = pipeline.isNextExclusive()
          ? pipeline.next + 1
          : Math.min(pipeline.batchEnd(), pipeline.next + MAX_BATCH_REQUESTS);
      var slice = new CommandBatch.PipelineSlice(pipeline, pipeline.next, end);
      Set<ByteString> keys = declaredKeys(List.of(slice));
      try (var _ = acquireLatches(slice, keys); KeyTurns.Turn turn = turns.await(keys)) {
        batch.execute(List.of(slice), turn::onConflict);
        pipeline.next = slice.to;
        if (slice.waiter != null) {
          blocked.startWait(slice.waiter);
          return;
        }
      }
    }
    pipeline.connection.onExecuted(pipeline);
  }

  private KeyLatches.HeldLatches acquireLatches(CommandBatch.PipelineSlice slice, Set<ByteString> keys) {
    for (int i = slice.from; i < slice.end; i++)
      if (writesUndeclaredKeys(slice.pipeline.requests.get(i))) return latches.acquireAll();
    return latches.acquire(keys);
  }

  /** Returns true if a request writes without declaring its keys. */
  private static boolean writesUndeclaredKeys(Request request) {
    if (request.access() == Access.SWEEP) return true;
    MultiState transaction = request.transaction();
    if (transaction == null) return false;
    for (Request each : transaction.requests) if (each.access() == Access.SWEEP) return true;
    return false;
  }

  /** Returns true if all requests together access a single key of one database. */
  static boolean accessSingleKey(List<CommandBatch.PipelineSlice> slices) {
    int db = -1;
    for (CommandBatch.PipelineSlice slice : slices) {
      for (int i = slice.from; i < slice.end; i++) {
        Request request = slice.pipeline.requests.get(i);
        if (request.access().compareTo(Access.READ) < 0) continue;
        if (db >= 0 && db != request.db() || request.transaction() != null
            || java.util.Objects.requireNonNull(request.command()).keys(request.args()).length == 0) {
          return false;
        }
        db = request.db();
      }
    }
    return declaredKeys(slices).size() == 1;
  }

  /**
   * Returns the keys that requests declare, including those in transactions. Keys of the same name in several databases
   * count as one.
   */
  static Set<ByteString> declaredKeys(List<CommandBatch.PipelineSlice> slices) {
    var keys = new HashSet<ByteString>();
    for (CommandBatch.PipelineSlice slice : slices) {
      for (int i = slice.from; i < slice.end; i++) {
        Request request = slice.pipeline.requests.get(i);
        addDeclaredKeys(keys, request);
        if (request.transaction() != null)
          for (Request each : request.transaction().requests) addDeclaredKeys(keys, each);
      }
    }
    return keys;
  }

  private static void addDeclaredKeys(Set<ByteString> keys, Request request) {
    RedisCommand command = request.command();
    if (command == null) return;
    for (int position : command.keys(request.args())) keys.add(new ByteString(request.args()[position]));
  }
}
