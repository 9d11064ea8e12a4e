package nokv.protocol.resp.server.execution;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Function;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandContext;
import nokv.protocol.resp.commands.call.Prefetch;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.limit.Plan;
import nokv.protocol.resp.commands.module.ServerCall;
import nokv.protocol.resp.commands.storage.cache.ElementReader;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.server.connection.ClientMemoryLimiter;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.BatchReader;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;

/*
 * How a batch of requests becomes one write
 *
 * Blind writes (SET, MSET) form one write batch. If any command reads, the requests form one transaction, in which each
 * command sees the writes of those before it: sixteen INCRs of one key are one write.
 *
 * The transaction is serializable if a command writes depending on values it read from other keys. On a shared store it
 * is also serializable if one connection reads and touches several keys: otherwise two connections that each write one
 * key and read the other's could both see the old state, which no serial order explains. Requests of different
 * connections have no order, so snapshot isolation is enough for any number of slices with one key each: a request on a
 * key that the batch writes takes effect at the commit, any other at the start.
 *
 * A request that misses the memory, or exceeds its `ElementLimit`, leaves the batch (`Deferral`), and the others go on.
 * A write cannot be taken back, so if the request has already written, the batch begins again without it. A whole batch
 * moves from an event loop to a task if a request takes too long for the loop, or needs more from another process.
 *
 * Requests that wait for a key are served directly after the command that wrote it, in the same transaction.
 */
/**
 * One attempt at a batch: {@link #begin}, fetch, {@link #execute}, {@link #commit} and {@link #settle}, or
 * {@link #rewind} after any of them. A {@link BatchRun} calls these, from one thread at a time.
 */
public final class CommandBatch {
  private static final CompletionStage<Long> DONE = CompletableFuture.completedStage(0L);
  /** After so many new beginnings, the requests that were not tried yet wait for the next batch. */
  private static final int MAX_RESTARTS = 3;

  final BatchWaiters waiters;
  private final CommandContext context;
  private final CommandRunner runner;
  private final ClientMemoryLimiter memory;
  private final StoreLocation location;
  private final KvStore store;
  private final Keyspace keys;
  private final BlockedClients blocked;
  private final Call call;

  private List<PipelineSlice> slices = List.of();
  private Plan plan = Plan.ALONE;
  /** {@link StoreLocation#isHere} at the beginning of the attempt. */
  private boolean readsHere;
  /** True once a request keeps missing although a replica is here. The batch then waits for its reads on a task. */
  private boolean waitsForLeader;
  /** True if the batch writes whole databases, and so does not serve blocked requests. */
  private boolean sweeps;
  private boolean limitsTime;
  /** True if the transaction serves the requests that are blocked on the keys which it writes. */
  private boolean serves;
  /** One of these has the writes, until the commit begins. */
  private @Nullable Transaction transaction;
  private @Nullable WriteBatch blindWrites;
  /** Completes with the version of the last commit. */
  private CompletionStage<Long> committing = DONE;
  /** Of the transaction; null = it has none to show. */
  private @Nullable WriteSet written;
  /** The reader of the last transaction on a cluster. */
  private @Nullable ElementReader reader;
  private long startNanos;
  private int restarts;
  /** How long a script may wait for a read. Doubles when that has ended it, so that it succeeds on a slow cluster. */
  private long readTimeoutMillis = 500;

  public CommandBatch(StoreLocation location, Keyspace keys, BlockedClients blocked, CommandRunner runner,
      ClientMemoryLimiter memory) {
    this.context = runner.context();
    this.runner = runner;
    this.memory = memory;
    this.location = location;
    this.store = location.store();
    this.keys = keys;
    this.blocked = blocked;
    this.call = new ServerCall(context, keys);
    this.waiters = new BatchWaiters(blocked, runner, call);
  }

  /**
   * Begins an attempt, with a transaction if the requests need one.
   *
   * @param plan {@link Plan#LOOP}, or a result of {@link Plan#onTask}
   */
  CompletionStage<?> begin(List<PipelineSlice> slices, Plan plan) {
    this.slices = slices;
    this.plan = plan;
    written = null;
    readsHere = !waitsForLeader && location.isHere();
    TransactionOptions options = transactionOptions();
    if (options == null) {
      blindWrites = new WriteBatch();
      keys.useBatch(blindWrites);
    } else if (plan == Plan.LOOP) {
      return location.begin(options).thenAccept(this::use);
    } else {
      use(keys.staging(store.begin(options)));
    }
    return DONE;
  }

  /** Returns the options of the transaction that the slices need; null = they only write, and need none. */
  private @Nullable TransactionOptions transactionOptions() {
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
    serves = false;
    if (access.compareTo(Access.BLIND) <= 0 && !reads || sweeps) return null;
    boolean serializable = access.compareTo(Access.SERIAL) >= 0
        || !location.hasWriter() && !slices.stream().allMatch(this::keepsToOneKey);
    serves = !blocked.isEmpty() && (serializable || location.hasWriter());
    return serializable ? TransactionOptions.SERIALIZABLE : TransactionOptions.READ_WRITE;
  }

  /** A request that is blocked on the slice's key may use further keys when the slice serves it. */
  private boolean keepsToOneKey(PipelineSlice slice) {
    return slice.hasOneKey() && (blocked.isEmpty() || !waiters.hasAwaitedKey(slice));
  }

  private void use(Transaction begun) {
    transaction = begun;
    written = begun.unwrap(WriteSet.class).orElse(null);
    reader = keys.useTransaction(begun, location.elements());
    if (reader != null && readsHere) reader.keepNoElements();
  }

  // Fetch. Most data of this process are in memory, so a shared batch fetches them only after a miss.

  /** Fetches the metadata records of all keys, without waiting. */
  CompletionStage<?> fetchRecords() {
    if (!readsHere) return fetch(Prefetch::announceRecords);
    if (reader != null && transaction != null) Prefetch.announceRecords(requests(), transaction);
    return DONE;
  }

  /** Fetches the elements that the requests name, without waiting. Follows {@link #fetchRecords}. */
  CompletionStage<?> fetchElements() {
    return readsHere ? DONE : fetch(Prefetch::announceElements);
  }

  private CompletionStage<?> fetch(BiConsumer<List<Request>, ElementReader> announce) {
    if (transaction == null) return DONE;
    ElementReader from = Objects.requireNonNull(reader);
    // A read that has failed is repeated by the command that needs it.
    return MemoryOnly.call(() -> from.arrivalOf(() -> announce.accept(requests(), from)))
        .handle((read, failure) -> read);
  }

  /** Fetches records and elements on a task. Blocks. */
  void fetch() {
    if (transaction == null || isMemoryOnly()) return;
    List<Request> requests = requests();
    Prefetch.announceRecords(requests, keys.view.reader);
    Prefetch.announceElements(requests, keys.view.reader);
    boolean remote = store.unwrap(BatchReader.class).isPresent();
    if (reader != null && remote && requests.stream().anyMatch(Request::runsScript))
      reader.setReadTimeout(readTimeoutMillis);
  }

  void doubleReadTimeout() {
    readTimeoutMillis *= 2;
  }

  private List<Request> requests() {
    var requests = new ArrayList<Request>();
    for (PipelineSlice slice : slices) requests.addAll(slice.requests());
    return requests;
  }

  private boolean isMemoryOnly() {
    return plan == Plan.LOOP || plan == Plan.BATCH && readsHere;
  }

  // Execute

  /**
   * Executes the requests, and updates the progress of each slice.
   *
   * @return false if the attempt must be rewound and repeated, because a request has left it after a write
   * @throws RerunException if it must be rewound and repeated on a task
   */
  boolean execute() {
    keys.changes.recordKeys(serves);
    if (plan == Plan.ALONE) keys.changes.recordAllCommands();
    keys.limit.begin(plan);
    keys.heap.begin(memory.headroomBytes());
    ClientMemoryLimiter.ReadReservation values = memory.threadReservation();
    values.begin();
    try {
      if (!(isMemoryOnly() ? MemoryOnly.call(() -> executeSlices(values)) : executeSlices(values))) return false;
    } finally {
      values.end();
    }
    keys.limit.remove();
    if (plan == Plan.LOOP) MemoryOnly.run(() -> keys.changes.complete(keys));
    else keys.changes.complete(keys);
    keys.stage();
    return true;
  }

  private boolean executeSlices(ClientMemoryLimiter.ReadReservation values) {
    if (limitsTime) startNanos = context.clock().nanos();
    boolean begun = false;
    for (int at = 0; at < slices.size(); at++) {
      PipelineSlice slice = slices.get(at);
      for (int i = slice.from; i < slice.to && !slice.pipeline.outputOverflowed; i++) {
        if (slice.pipeline.isReplyFull() && i > slice.from || begun && isFull()) {
          slice.to = i;
        } else if (!executeOrDefer(slice, i, values)) {
          if (++restarts > MAX_RESTARTS) slices.subList(at + 1, slices.size()).forEach(each -> each.end = each.from);
          return false;
        }
        begun = true;
      }
    }
    for (PipelineSlice slice : slices) waiters.unparkIfServed(slice);
    return true;
  }

  /** Returns true if the batch has done so much that its first replies should not wait for further requests. */
  private boolean isFull() {
    return keys.limit.isBatchFull() || written != null && written.size() > location.limits().records()
        || limitsTime && context.clock().nanos() - startNanos > location.limits().nanos();
  }

  /** Returns false if the request has left the batch after a write. */
  private boolean executeOrDefer(PipelineSlice slice, int index, ClientMemoryLimiter.ReadReservation values) {
    Pipeline pipeline = slice.pipeline;
    long mark = pipeline.reply.mark();
    long effects = keys.effects();
    try {
      if (plan == Plan.BATCH) {
        keys.limit.beginRequest(pipeline.requests.get(index).isConfined(), context.clock().nanos());
      }
      execute(slice, index, values);
      return true;
    } catch (RerunException e) {
      // A new transaction would miss again: in a region that another store leads, or on a key that others keep writing.
      waitsForLeader |= e.isMiss() && location.needsLeader(e) && slice.deferral != null && !slice.deferral.hasFailed();
      if (e.isMiss() && readsHere && !waitsForLeader) {
        long nanos = keys.limit.sharedNanos(context.clock().nanos());
        slice.defer(Deferral.afterMiss(slice.deferral, index, e.fetch(), nanos));
        int ahead = Math.min(pipeline.requests.size(), index + Pipeline.MAX_PREFETCH);
        Prefetch.announceRecords(pipeline.requests.subList(index, ahead), transaction == null ? store : transaction);
      } else if (e.reason() == RerunException.Reason.TOO_LONG && plan == Plan.BATCH) {
        slice.defer(new Deferral(index, Deferral.Cause.MANY_ELEMENTS));
      } else {
        throw e;
      }
    }
    values.endRequest();
    call.takeWait();
    pipeline.reply.rewind(mark);
    return keys.effects() == effects;
  }

  private void execute(PipelineSlice slice, int index, ClientMemoryLimiter.ReadReservation values) {
    call.setPrepared(slice.pipeline.prepared);
    runner.execute(call, slice.pipeline, index);
    values.endRequest();
    Call.Wait wish = call.takeWait();
    slice.preparation = wish == null ? null : wish.preparation();
    if (slice.pipeline.missingReplyBytes > 0 || slice.preparation != null) {
      slice.to = index;
    } else if (wish != null) {
      waiters.park(slice, index, wish);
      slice.to = index;
    } else if (keys.changes.recordsKeys()) {
      waiters.serve();
    }
  }

  /** Begins and executes an attempt that only serves the requests blocked on a key, encoded. Blocks. */
  void executeWaitersOf(ByteString key) {
    slices = List.of();
    plan = Plan.BATCH;
    sweeps = false;
    readsHere = location.isHere();
    use(keys.staging(store.begin(TransactionOptions.SERIALIZABLE)));
    keys.changes.recordKeys(true);
    waiters.serve(key);
    waiters.serve();
    keys.changes.complete(keys);
    keys.stage();
  }

  // Commit

  /** @param write commits blind writes */
  CompletionStage<Long> commit(Function<WriteBatch, CompletionStage<Long>> write) {
    Transaction executed = transaction;
    WriteBatch blind = blindWrites;
    transaction = null;
    blindWrites = null;
    keys.useStore();
    if (executed != null) committing = reader == null ? executed.commitAsync() : reader.commit();
    else committing = blind == null || blind.isEmpty() ? DONE : write.apply(blind);
    return committing;
  }

  /** Sends the events and messages of a committed attempt, and resumes the requests that it has served. */
  void settle() {
    // Beside a command that runs alone, others may have begun to wait for its keys.
    if (plan != Plan.ALONE) waiters.reportServedKeys();
    try {
      keys.changes.committed(Stages.await(committing));
      if (plan != Plan.LOOP) RequestDeadline.nextRequest();
    } catch (RuntimeException | Error e) {
      // The batch must not run again, nor reply as if all had taken effect: a changed user may not be loaded yet.
      NoKVException cause = runner.toFailure(e);
      throw new OutcomeUnknownException("a step after the commit has failed: " + cause.getMessage(), cause);
    }
    waiters.onCommitted();
    if (plan == Plan.ALONE) waiters.lookAgain();
    waiters.clear();
    slices = List.of();
    restarts = 0;
    waitsForLeader = false;
    call.clear();
  }

  /** Undoes a failed attempt: its transaction, replies and waiters. */
  void rewind() {
    keys.useStore();
    if (transaction != null) transaction.rollback();
    transaction = null;
    blindWrites = null;
    waiters.rollBack();
    slices.forEach(PipelineSlice::rewind);
    slices = List.of();
    call.clear();
  }

  /** Called when no further attempt follows a failed one. */
  void onGivenUp(NoKVException failure) {
    // A flush may consist of several writes, of which some have succeeded.
    if (failure instanceof OutcomeUnknownException || sweeps) keys.changes.outcomeUnknown();
  }

  /**
   * Replies the final failure to the requests of a slice. Those with a prepared reply, such as SELECT and MULTI, have
   * taken effect on arrival, so they get that reply.
   */
  void replyFailure(PipelineSlice slice, NoKVException failure) {
    for (int i = slice.from; i < slice.end; i++) {
      Request request = slice.pipeline.requests.get(i);
      if (request.prepared() != null) runner.execute(call, slice.pipeline, i);
      else runner.replyFailure(request, slice.pipeline.reply, failure);
    }
    call.clear();
  }

  /** Returns the keys that the last transaction on a cluster has read; null = any. */
  @Nullable
  List<ByteString> usedKeys() {
    return reader == null ? List.of() : reader.usedKeys();
  }
}
