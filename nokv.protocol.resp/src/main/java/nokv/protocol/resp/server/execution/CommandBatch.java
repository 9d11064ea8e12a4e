package nokv.protocol.resp.server.execution;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import nokv.api.BusyException;
import nokv.api.ConflictException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandContext;
import nokv.protocol.resp.commands.call.Prefetch;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.data.ChangeSet;
import nokv.protocol.resp.commands.data.ElementCache;
import nokv.protocol.resp.commands.data.ElementReader;
import nokv.protocol.resp.commands.data.Keyspace;
import nokv.protocol.resp.commands.data.Preparation;
import nokv.protocol.resp.commands.data.RedisKey;
import nokv.protocol.resp.commands.data.RerunException;
import nokv.protocol.resp.commands.module.ServerCall;
import nokv.protocol.resp.server.connection.ClientMemoryLimiter;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.server.statistics.ServerMetrics;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.spi.txn.BatchReader;
import nokv.spi.txn.Primary;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How a batch of requests becomes one write
 *
 * Blind writes (SET, MSET) form one write batch. If any command reads, the requests form one transaction, in which each
 * command sees the writes of those before it: sixteen INCRs of one key are one write.
 *
 * After a conflict nothing has been written. Commands depend only on their request and the store, so the replies are
 * rewound and the whole batch is executed again. After any other failure (disk full, too large) the slices go back to
 * the executor, and the requests of a single slice are executed one by one, so that each gets its own reply. If the
 * outcome is unknown, all requests get that error and nothing is retried. A script whose read hangs ends its batch
 * without an effect, and runs again alone when the answer has come (`RerunException`).
 *
 * The transaction is serializable if a command writes depending on values it read from other keys. On a shared store it
 * is also serializable if one connection reads and touches several keys: otherwise two connections that each write one
 * key and read the other's could both see the old state, which no serial order explains. Requests of different
 * connections have no order, so snapshot isolation is enough for any number of slices with one key each: a request on a
 * key that the batch writes takes effect at the commit, any other at the start.
 *
 * A batch has two phases, `beginOnLoop` and `settle`, with the commit in between. Meanwhile the thread
 * may do other work, but must not begin another batch. `execute` combines the phases with a blocking wait and
 * all retries; an event loop calls `beginOnLoop` and leaves failed batches to `recover` on another
 * thread. Commands that take too long for an event loop are such a failure.
 *
 * On a cluster, an event loop first fetches what the batch will read, without waiting for it (`open`, `fetchRecords`,
 * `fetchElements`), and calls `runOnLoop`. A command that needs more from another process takes too long.
 *
 * Requests that wait for a key are served directly after the command that wrote it, in the same transaction: see
 * `BlockedClients`.
 *
 * A defect, including an `Error`, becomes the reply of the command that caused it; a dead thread would block its
 * connections.
 */
public final class CommandBatch {
  private static final CompletionStage<Long> NOTHING_WRITTEN = CompletableFuture.completedStage(0L);
  /** Number of conflicts after which a batch fails. */
  private static final int MAX_CONFLICTS = 100;
  /**
   * A batch with scripts or transactions starts no further request after this time, so that the first replies are not
   * delayed by all others.
   */
  private static final long MAX_NANOS = 10_000_000;
  /** On a cluster, that time includes round trips for reads, and each further batch costs three more. */
  private static final long MAX_CLUSTER_NANOS = 50_000_000;
  /**
   * When the served requests have written this much, those on streams wait for the next transaction: each group may
   * write megabytes, and together they must not exceed the limit of a transaction.
   */
  private static final long MAX_SERVED_BYTES = 1 << 20;
  private static final long MIN_BACKOFF_MICROS = 200;
  private static final long MAX_BACKOFF_MICROS = 20_000;

  /**
   * The requests {@code from} to {@code end} of a pipeline. After the execution {@code to} is the end of those
   * executed.
   */
  static final class PipelineSlice {
    final Pipeline pipeline;
    final int from;
    final int end;
    /** When its requests began to wait for their execution. */
    final long sinceNanos;
    /** Start of its replies. */
    private final long mark;
    int to;
    /** Set if request {@code to} is blocked. */
    BlockedClients.@Nullable Waiter waiter;
    /** Set if request {@code to} waits for this work. */
    @Nullable
    Preparation preparation;

    PipelineSlice(Pipeline pipeline, int from, int end, long sinceNanos) {
      this.sinceNanos = sinceNanos;
      this.pipeline = pipeline;
      this.from = from;
      this.end = end;
      this.mark = pipeline.reply.mark();
      this.to = end;
    }

    List<Request> requests() {
      return pipeline.requests.subList(from, end);
    }
  }

  private final CommandContext context;
  private final CommandRunner runner;
  private final ClientMemoryLimiter memory;
  private final ServerMetrics metrics;
  private final KvStore store;
  private final Keyspace keys;
  private final BlockedClients blocked;
  private final @Nullable ElementCache elements;
  private final boolean sharedStore;
  private final Call call;
  private final List<BlockedClients.Waiter> parkedWaiters = new ArrayList<>();
  private final List<BlockedClients.Waiter> servedWaiters = new ArrayList<>();
  /** Number of changed keys whose waiters were executed again. */
  private int servedChanges;
  /** Bytes that the served waiters have written. */
  private long servedBytes;
  /** True if the current batch writes whole databases, and so does not serve blocked requests. */
  private boolean sweeps;
  private boolean limitsTime;
  /** True if the current batch serves blocked requests. */
  private boolean serves;
  /** Of the current batch, until its commit begins. */
  private @Nullable Transaction transaction;
  private long startNanos;
  /** How long a script may wait for a read. Doubles when that has ended it, so that it succeeds on a slow cluster. */
  private long patienceMillis = 500;
  /** The reader of the last transaction on a shared store. */
  private @Nullable ElementReader reader;

  /** @param elements for a store to which other gateways write too; null = it belongs to this frontend alone */
  public CommandBatch(CommandContext context, KvStore store, Keyspace keys, @Nullable ElementCache elements,
      BlockedClients blocked, CommandRunner runner, ClientMemoryLimiter memory, ServerMetrics metrics) {
    this.context = context;
    this.runner = runner;
    this.memory = memory;
    this.metrics = metrics;
    this.store = store;
    this.keys = keys;
    this.blocked = blocked;
    this.elements = elements;
    this.sharedStore = context.settings().sharedStore;
    this.call = new ServerCall(context, keys);
  }

  /**
   * Executes the slices and commits their writes. Updates the progress of each slice. Blocks.
   *
   * @param beforeRetry runs after each conflict, with the keys that were read; it may block
   * @return false if several slices have failed together, without an effect or a reply
   */
  boolean execute(List<PipelineSlice> slices, Consumer<List<ByteString>> beforeRetry) {
    Throwable failure = tryExecute(slices, null);
    return failure == null || recover(slices, failure, beforeRetry);
  }

  private @Nullable Throwable tryExecute(List<PipelineSlice> slices, @Nullable CompletionStage<?> awaited) {
    try {
      if (awaited != null) Stages.await(awaited);
      Stages.await(begin(slices, false));
    } catch (RuntimeException | Error e) {
      return e;
    }
    return settle();
  }

  /**
   * Handles a failed batch: retries as long as that may help, otherwise replies the error. Blocks.
   *
   * @param beforeRetry as for {@link #execute}
   * @return as {@link #execute}
   */
  boolean recover(List<PipelineSlice> slices, Throwable first, Consumer<List<ByteString>> beforeRetry) {
    Throwable failure = first;
    for (int conflicts = 1; failure != null; conflicts++) {
      if (failure instanceof OutcomeUnknownException unknown) failServed(unknown);
      rewind(slices);
      call.clear();
      if (failure instanceof RerunException rerun) {
        if (rerun.read != null && slices.size() > 1) return false;
        if (rerun.read != null) patienceMillis *= 2;
        failure = tryExecute(slices, rerun.read);
        continue;
      }
      RequestDeadline.onFailure(failure);
      boolean conflict = failure instanceof ConflictException || failure instanceof BusyException;
      if (conflict) metrics.conflicts.inc();
      if (!conflict || conflicts >= MAX_CONFLICTS) {
        if (slices.size() > 1 && !(failure instanceof OutcomeUnknownException)) return false;
        replyFailure(slices, runner.toFailure(failure), beforeRetry);
        return true;
      }
      beforeRetry.accept(usedKeys());
      if (sharedStore || failure instanceof BusyException) backOff(conflicts);
      failure = tryExecute(slices, null);
    }
    return true;
  }

  private List<ByteString> usedKeys() {
    return reader == null ? List.of() : reader.usedKeys();
  }

  /** Ends the waits that this batch may have served: their items may be gone, so they must not go on waiting. */
  private void failServed(OutcomeUnknownException failure) {
    servedWaiters.removeAll(parkedWaiters);
    blocked.failServed(servedWaiters, failure);
    servedWaiters.clear();
  }

  private void replyFailure(List<PipelineSlice> slices, NoKVException failure, Consumer<List<ByteString>> beforeRetry) {
    // A flush may consist of several writes, of which some have succeeded.
    if (failure instanceof OutcomeUnknownException || sweeps) keys.changes.outcomeUnknown();
    if (!(failure instanceof OutcomeUnknownException) && slices.getFirst().requests().size() > 1) {
      executeSingly(slices.getFirst(), beforeRetry);
      return;
    }
    for (PipelineSlice slice : slices) {
      for (int i = slice.from; i < slice.end; i++) runner.replyFailure(slice.pipeline.reply, failure);
    }
  }

  private void executeSingly(PipelineSlice slice, Consumer<List<ByteString>> beforeRetry) {
    for (int i = slice.from; i < slice.end && !slice.pipeline.isStopped(); i++) {
      var each = new PipelineSlice(slice.pipeline, i, i + 1, slice.sinceNanos);
      execute(List.of(each), beforeRetry);
      slice.to = each.to;
      slice.waiter = each.waiter;
      slice.preparation = each.preparation;
      if (each.waiter != null || each.preparation != null) return;
    }
  }

  private void rewind(List<PipelineSlice> slices) {
    blocked.rollBack(servedWaiters, parkedWaiters);
    for (PipelineSlice slice : slices) {
      slice.pipeline.reply.rewind(slice.mark);
      slice.pipeline.outputOverflowed = false;
      slice.pipeline.missingReplyBytes = 0;
      slice.to = slice.end;
      slice.preparation = null;
      slice.waiter = null;
    }
  }

  /** Backs off before a retry: a random time, up to a limit that doubles with each conflict. */
  private void backOff(int conflicts) {
    long limit = Math.min(MIN_BACKOFF_MICROS << Math.min(conflicts, 10), MAX_BACKOFF_MICROS);
    Stages.await(context.environment().timer()
        .completeAfter(Duration.ofNanos(Math.floorMod(context.random(), limit * 1000)))
        .exceptionally(closed -> null)); // then the next attempt fails, which has a reply
  }

  /**
   * Executes the slices on an event loop and starts the commit of their writes. Call {@link #settle} after it
   * completes, or {@link #recover} if it or this method fails.
   */
  CompletionStage<Long> beginOnLoop(List<PipelineSlice> slices) {
    return begin(slices, true);
  }

  private CompletionStage<Long> begin(List<PipelineSlice> slices, boolean onLoop) {
    TransactionOptions options = plan(slices);
    if (options == null) return writeBlind(slices);
    use(onLoop ? store.begin(options) : keys.staging(store.begin(options), context::random));
    keys.limit.set(onLoop);
    return runAndCommit(slices, sharedStore);
  }

  /** Returns the options of the transaction that the slices need; null = they only write, and need none. */
  private @Nullable TransactionOptions plan(List<PipelineSlice> slices) {
    parkedWaiters.clear();
    servedWaiters.clear();
    Access access = Access.NONE;
    boolean reads = false;
    for (PipelineSlice slice : slices) {
      for (int i = slice.from; i < slice.end; i++) {
        Access each = slice.pipeline.requests.get(i).access();
        if (each.compareTo(access) > 0) access = each;
        reads |= each == Access.READ;
      }
    }
    sweeps = access == Access.SWEEP;
    limitsTime = access.compareTo(Access.SERIAL) >= 0;
    serves = !blocked.isEmpty() && (!sharedStore || limitsTime || slices.stream().anyMatch(this::hasAwaitedKey));
    if (access.compareTo(Access.BLIND) <= 0 && !reads && !serves || sweeps) return null;
    boolean serializable = access.compareTo(Access.SERIAL) >= 0
        || sharedStore && (serves || !slices.stream().allMatch(CommandBatch::hasOneKey));
    return serializable ? TransactionOptions.SERIALIZABLE : TransactionOptions.READ_WRITE;
  }

  private CompletionStage<Long> writeBlind(List<PipelineSlice> slices) {
    var batch = new WriteBatch();
    keys.useBatch(batch, sharedStore);
    try {
      runSlices(slices, false);
      keys.changes.complete(keys);
    } finally {
      keys.useStore();
    }
    return batch.isEmpty() ? NOTHING_WRITTEN : store.writeAsync(batch);
  }

  private void use(Transaction begun) {
    transaction = begun;
    reader = keys.useTransaction(begun, elements);
  }

  private CompletionStage<Long> runAndCommit(List<PipelineSlice> slices, boolean prefetches) {
    Transaction running = Objects.requireNonNull(transaction);
    try {
      if (prefetches) prefetch(requestsOf(slices), Objects.requireNonNull(reader));
      runSlices(slices, serves);
      keys.limit.set(false);
      keys.changes.complete(keys);
      transaction = null;
    } finally {
      abandon();
    }
    return reader == null ? running.commitAsync() : reader.commit();
  }

  private void prefetch(List<Request> requests, ElementReader from) {
    Prefetch.announceRecords(requests, from);
    Prefetch.announceElements(requests, from);
    boolean remote = store.unwrap(BatchReader.class).isPresent();
    if (remote && requests.stream().anyMatch(Request::runsScript)) from.setPatience(patienceMillis);
  }

  private static List<Request> requestsOf(List<PipelineSlice> slices) {
    var requests = new ArrayList<Request>();
    for (PipelineSlice slice : slices) requests.addAll(slice.requests());
    return requests;
  }

  /** Rolls the transaction back, unless its commit has begun. */
  void abandon() {
    keys.useStore();
    if (transaction != null) transaction.rollback();
    transaction = null;
  }

  // The steps on the event loop of a gateway. Each follows when the stage of the one before has completed.

  /** Begins the transaction, if the slices need one. */
  CompletionStage<?> open(List<PipelineSlice> slices) {
    TransactionOptions options = plan(slices);
    return options == null ? NOTHING_WRITTEN : store.beginAsync(options).thenAccept(this::use);
  }

  CompletionStage<?> fetchRecords(List<PipelineSlice> slices) {
    if (!readsHere()) return fetch(slices, Prefetch::announceRecords);
    if (transaction != null) Prefetch.announceRecords(requestsOf(slices), transaction);
    return NOTHING_WRITTEN;
  }

  CompletionStage<?> fetchElements(List<PipelineSlice> slices) {
    return readsHere() ? NOTHING_WRITTEN : fetch(slices, Prefetch::announceElements);
  }

  /** The primary has its records at hand, so fetching would only read them twice. */
  private boolean readsHere() {
    return store.unwrap(Primary.class).filter(Primary::isHere).isPresent();
  }

  private CompletionStage<?> fetch(List<PipelineSlice> slices, BiConsumer<List<Request>, ElementReader> announce) {
    if (transaction == null) return NOTHING_WRITTEN;
    ElementReader from = Objects.requireNonNull(reader);
    // A read that has failed is repeated by the command that needs it.
    return from.arrivalOf(() -> announce.accept(requestsOf(slices), from)).handle((read, failure) -> read);
  }

  /** As {@link #beginOnLoop}. */
  CompletionStage<Long> runOnLoop(List<PipelineSlice> slices) {
    keys.limit.set(true);
    return transaction == null ? writeBlind(slices) : runAndCommit(slices, false);
  }

  /** Ends the current step, because it would have to wait. */
  void exceed() {
    keys.limit.exceed();
  }

  /** The batch owns these keys, so no request begins to wait for one of them meanwhile. */
  private boolean hasAwaitedKey(PipelineSlice slice) {
    var encoded = new ArrayList<ByteString>();
    for (Request request : slice.requests()) {
      request.forEachKey((key, database) -> encoded.add(new ByteString(RedisKey.metadata(key, database))));
    }
    return encoded.stream().anyMatch(blocked::isAwaited);
  }

  /** Returns true if the requests access one key of one database, and nothing else. */
  private static boolean hasOneKey(PipelineSlice slice) {
    var encoded = new ArrayList<byte[]>(1);
    for (Request request : slice.requests()) {
      if (request.access().compareTo(Access.READ) < 0) continue;
      int before = encoded.size();
      request.forEachKey((key, database) -> encoded.add(RedisKey.metadata(key, database)));
      if (request.transaction() != null || encoded.size() != before + 1
          || !Arrays.equals(encoded.getFirst(), encoded.getLast()))
        return false;
    }
    return true;
  }

  /**
   * Completes the batch that {@link #beginOnLoop} has started, after its commit.
   *
   * @return a failure for {@link #recover}; null = none
   */
  @Nullable
  Throwable settle() {
    try {
      keys.changes.committed();
    } catch (RuntimeException | Error e) {
      // The batch must not run again, nor reply as if all had taken effect: a changed user may not be loaded yet.
      NoKVException cause = runner.toFailure(e);
      return new OutcomeUnknownException("a step after the commit has failed: " + cause.getMessage(), cause);
    }
    blocked.resumeServed(servedWaiters);
    call.clear();
    RequestDeadline.nextRequest();
    if (sweeps && !blocked.isEmpty()) blocked.retryAll();
    return null;
  }

  /** @param serves true = the requests that wait for the written keys are executed too */
  private void runSlices(List<PipelineSlice> slices, boolean serves) {
    keys.changes.recordKeys(serves);
    ClientMemoryLimiter.ReadReservation values = memory.threadReservation();
    values.begin();
    keys.heap.begin(memory.headroomBytes());
    try {
      runRequests(slices, values);
    } finally {
      values.end();
    }
  }

  private void runRequests(List<PipelineSlice> slices, ClientMemoryLimiter.ReadReservation values) {
    servedChanges = 0;
    servedBytes = 0;
    for (PipelineSlice slice : slices) {
      for (int i = slice.from; i < slice.end && !slice.pipeline.outputOverflowed; i++) {
        if (slice.pipeline.isReplyFull() && i > slice.from || isTimeUp(slice == slices.getFirst() && i == slice.from)) {
          slice.to = i;
          break;
        }
        call.setPrepared(slice.pipeline.prepared);
        runner.execute(call, slice.pipeline, i);
        values.endRequest();
        Call.Wait wish = call.takeWait();
        slice.preparation = wish == null ? null : wish.preparation();
        if (slice.pipeline.missingReplyBytes > 0 || slice.preparation != null) {
          slice.to = i;
          break;
        }
        if (wish == null) {
          if (keys.changes.recordsKeys()) serveBlocked();
          continue;
        }
        keys.changes.recordKeys(true);
        servedChanges = keys.changes.changedKeys().size();
        slice.waiter = blocked.park(slice, i, call.request(), wish);
        slice.to = i;
        parkedWaiters.add(slice.waiter);
        break;
      }
    }
    for (PipelineSlice slice : slices) {
      if (slice.waiter == null || !servedWaiters.contains(slice.waiter)) continue;
      slice.waiter = null;
      slice.to++;
    }
  }

  /**
   * Returns true if a batch with scripts or transactions has run long enough.
   *
   * @param first true before the first request of the batch
   */
  private boolean isTimeUp(boolean first) {
    if (!limitsTime) return false;
    long now = context.clock().nanos();
    if (first) startNanos = now;
    return now - startNanos > (sharedStore ? MAX_CLUSTER_NANOS : MAX_NANOS);
  }

  /** Executes the requests blocked on the written keys, and those that are unblocked by them in turn. */
  private void serveBlocked() {
    List<ChangeSet.Change> changes = keys.changes.changedKeys();
    while (servedChanges < changes.size()) {
      ChangeSet.Change change = changes.get(servedChanges++);
      serveBlocked(new ByteString(RedisKey.metadata(change.key(), change.database())));
    }
  }

  private void serveBlocked(ByteString key) {
    for (BlockedClients.Waiter waiter : blocked.waitersOf(key)) {
      if (servedBytes > MAX_SERVED_BYTES && waiter.readsStreams()) {
        keys.changes.afterCommit(() -> blocked.retryOnce(key));
        continue;
      }
      if (servedWaiters.contains(waiter) || !parkedWaiters.contains(waiter) && !waiter.claim()) continue;
      // Added before the execution: if that fails, the waiter must be released with the others.
      servedWaiters.add(waiter);
      if (retryBlocked(waiter, key)) {
        waiter.served = true;
        continue;
      }
      servedWaiters.removeLast();
      if (!parkedWaiters.contains(waiter)) blocked.release(waiter);
    }
  }

  private boolean retryBlocked(BlockedClients.Waiter waiter, ByteString written) {
    ReplyWriter reply = waiter.pipeline.reply;
    waiter.mark = reply.mark();
    long before = keys.writtenBytes();
    call.setPrepared(waiter.prepared(written));
    boolean answered = runner.retryBlocked(call, waiter.request, waiter.pipeline, written);
    Call.Wait wish = call.takeWait();
    if (wish != null && wish.retryMillis() > 0) {
      keys.changes.afterCommit(() -> blocked.scheduleRetry(waiter, wish.retryMillis()));
    }
    if (wish != null && wish.preparation() instanceof Preparation next) {
      keys.changes.afterCommit(() -> blocked.prepare(waiter, written, next));
    }
    if (answered) servedBytes += keys.writtenBytes() - before;
    else reply.rewind(waiter.mark);
    return answered;
  }

  /**
   * Serves the requests blocked on a key that was written outside of a batch. While the store is unavailable they keep
   * waiting, and another attempt follows: there may be no further write to trigger it.
   *
   * @param beforeRetry as for {@link #execute}
   */
  void serveWaitersOf(ByteString key, Consumer<List<ByteString>> beforeRetry) {
    for (int conflicts = 0; conflicts < MAX_CONFLICTS; conflicts++) {
      parkedWaiters.clear();
      servedWaiters.clear();
      if (!blocked.beginRetry(key)) return;
      try (Transaction serving = keys.staging(store.begin(TransactionOptions.SERIALIZABLE), context::random)) {
        reader = keys.useTransaction(serving, elements);
        keys.changes.recordKeys(true);
        servedChanges = 0;
        servedBytes = 0;
        serveBlocked(key);
        serveBlocked();
        keys.changes.complete(keys);
        Stages.await(reader == null ? serving.commitAsync() : reader.commit());
        keys.changes.committed();
        blocked.resumeServed(servedWaiters);
        return;
      } catch (ConflictException | BusyException e) {
        RequestDeadline.onFailure(e);
        blocked.rollBack(servedWaiters, parkedWaiters);
        metrics.conflicts.inc();
      } catch (UnavailableException e) {
        blocked.rollBack(servedWaiters, parkedWaiters);
        break;
      } catch (RuntimeException | Error e) {
        NoKVException failure = runner.toFailure(e);
        blocked.failServed(servedWaiters, failure);
        if (servedWaiters.isEmpty()) return;
        break; // the waiters behind them were not executed
      } finally {
        keys.useStore();
        call.clear();
      }
      beforeRetry.accept(usedKeys());
      backOff(conflicts);
    }
    blocked.retryLater(key);
  }
}
