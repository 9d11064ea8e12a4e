package nokv.raftstore.txn.server;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.AwaitWrite;
import nokv.raftstore.proto.AwaitWriteResult;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.KeyError;
import nokv.raftstore.proto.ReadIndexResult;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.store.RequestHandler;
import nokv.raftstore.store.history.RecentWrites;
import nokv.raftstore.store.history.SafePoint;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.store.peer.Replica;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.txn.server.Evaluator.Cost;
import nokv.spi.CumulativeGauge;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.FailStop;
import nokv.spi.MemoryBudget;
import nokv.spi.Oracle;
import nokv.spi.OwnMetrics;
import nokv.spi.StorageEngine;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.txn.Stages;

/*
 * How a store executes a command
 *
 *   read    confirm leadership ──► evaluate ──► check that the store still leads ──► response
 *   write   acquire latches ──► evaluate ──► propose ──► (applied) ──► response, release latches
 *                                       └── no writes ──► confirm leadership ──► response
 *
 * Confirming leadership guarantees that the local engine has applied every write committed before. A proposed write
 * does not need it: the engine has applied all entries of earlier terms, the latches delay a command until earlier
 * writes to its keys are applied, and a proposal fails if the term has changed. A response without a proposal reflects
 * the state at evaluation time and is valid only if this store was the leader then, so leadership is confirmed
 * afterwards. A read has no pinned view, and may stall while the region is erased or replaced by a snapshot. Neither
 * happens to a leader, hence the check after it.
 *
 * While a command holds its latches, the keys it reads cannot change until its own writes are applied. A command is
 * therefore evaluated once, on the leader. The log carries the resulting writes, and the other replicas only apply
 * them. {@code Evaluator} chooses the thread, so that no command waits for the disk read of another.
 *
 * If the leader chooses the commit version (one-phase and asynchronous commit), the command first publishes its keys in
 * {@code MemoryLockTable} and then takes the greatest read timestamp. An earlier reader has a timestamp below the
 * version. A later reader finds the published keys and waits until the write is applied or abandoned.
 *
 * Prewrites that wait for the latches of one key are evaluated and proposed together, see `PrewriteGroup`.
 *
 * A one-phase commit validates its reads after it has published its keys and chosen its version. Of two commits that
 * each write what the other has read, at least one therefore sees the other; and a write that comes after the check
 * gets no lower version. The keys that it has read are latched too.
 */
/**
 * Executes client commands: acquires latches, evaluates, and proposes the resulting writes. Thread-safe; never blocks
 * the caller.
 */
public final class TransactionScheduler implements RequestHandler, AutoCloseable {
  private static final int MAX_INLINE_KEYS = 8;
  /** The longest scan that an event loop of this process evaluates itself, unless it must not wait. */
  private static final int MAX_LOOP_ENTRIES = 128;

  private final Evaluator evaluator;
  private final FailStop failStop;
  private final RegionAccess regions;
  private final RecentWrites recentWrites;
  private final MvccRecords records;
  private final MaxReadTimestamp maxReadTimestamp;
  private final MemoryLockTable memoryLocks = new MemoryLockTable();
  private final RegionLoadStats loadStats = new RegionLoadStats();
  private final Latches<PrewriteCommand> latches = new Latches<>();
  private final LockFreeRegions lockFree;
  private final MvccReader mvccReader;
  private final LocalReader localReader;
  private final SafeIndexService safeIndexes;
  private final ChangeFinder changeFinder;
  private final TransactionActions transactionActions;
  private final RegisterActions registers;
  private final MemoryBudget.Claim memory;
  private final CommandAdmission admission;
  private final OwnMetrics metrics;

  /**
   * @param tasks runs short work
   * @param safePoint this store's safe point
   * @param recentWrites the writes that this store has applied lately
   * @param bytes limit for the total size of commands in progress; claimed from the memory budget until this is closed
   */
  public TransactionScheduler(Environment environment, Executor tasks, StorageEngine engine, RegionAccess regions,
      SafePoint safePoint, RecentWrites recentWrites, long bytes) {
    evaluator = new Evaluator(tasks, environment.io());
    failStop = environment.failStop();
    this.regions = regions;
    this.recentWrites = recentWrites;
    memory = environment.memory().claim("commands", bytes);
    admission = new CommandAdmission(environment, memory.bytes());
    records = new MvccRecords(engine);
    maxReadTimestamp = new MaxReadTimestamp(environment);
    regions.listen(maxReadTimestamp);
    lockFree = new LockFreeRegions(environment, records);
    regions.listen(lockFree);
    mvccReader = new MvccReader(records, maxReadTimestamp, memoryLocks, latches, safePoint, recentWrites,
        environment.clock());
    localReader = new LocalReader(regions, mvccReader, lockFree, loadStats, environment.timer(), null, true, null);
    safeIndexes = new SafeIndexService(regions, maxReadTimestamp, memoryLocks, lockFree);
    changeFinder = new ChangeFinder(environment.io(), regions, mvccReader);
    transactionActions = new TransactionActions(records, safePoint);
    registers = new RegisterActions(records);
    metrics = new OwnMetrics(environment.metrics());
    publishLoad("region.reads", RegionLoadStats.Counts::reads);
    publishLoad("region.writes", RegionLoadStats.Counts::writes);
  }

  private void publishLoad(String name, ToLongFunction<RegionLoadStats.Counts> number) {
    metrics.family(name, "region", () -> {
      var counters = new TreeMap<Long, CumulativeGauge<Long>>();
      for (long region : loadStats.regions()) {
        counters.put(region, () -> number.applyAsLong(loadStats.counts(region)));
      }
      return counters;
    });
  }

  /** Starts to fetch timestamps from the oracle. Until then the store refuses one-phase and asynchronous commits. */
  public void start(Oracle oracle) {
    maxReadTimestamp.start(oracle);
  }

  /** Returns the reader for the clients in this process. */
  public LocalReader localReader() {
    return localReader;
  }

  /** Returns the load statistics of all regions. */
  public RegionLoadStats loadStats() {
    return loadStats;
  }

  @Override
  public CompletionStage<Response> handle(Request request) {
    if (request.hasDescribeWait()) return describeWait(request.getContext());
    return admission.run(request, () -> toStage(() -> run(request)));
  }

  /** Needs no admission, because it is asked for when the store is full of commands. */
  private CompletionStage<Response> describeWait(Context context) {
    return regions.describeWait(context).thenApply(found -> {
      int waiting = latches.waiting();
      String behind = waiting == 0
          ? ""
          : "; commands that wait there for a latch, behind their own earlier copy or another write: " + waiting;
      return Response.newBuilder().setDescribeWait(found.toBuilder().setText(found.getText() + behind)).build();
    });
  }

  private CompletionStage<Response> run(Request request) {
    return switch (request.getCommandCase()) {
      case GET ->
        read(request, (lead, now) -> Response.newBuilder()
            .setGet(mvccReader.get(request.getGet(), lead.region().getId(), now, hasNoLocks(lead, 1))).build());
      case BATCH_GET ->
        read(request, (lead, now) -> Response.newBuilder().setBatchGet(
            mvccReader.batchGet(request.getBatchGet(), lead.region().getId(), now,
                hasNoLocks(lead, request.getBatchGet().getKeysCount())))
            .build());
      case SCAN -> read(request, (lead, now) -> Response.newBuilder()
          .setScan(
              mvccReader.scan(request.getScan(), lead.region(), hasNoLocks(lead, LockFreeRegions.LOOKUPS_PER_SCAN)))
          .build());
      case FIND_CHANGES -> changeFinder.find(request.getFindChanges())
          .thenApply(found -> Response.newBuilder().setFindChanges(found).build());
      case SAMPLE_KEYS -> changeFinder.sample(request.getSampleKeys())
          .thenApply(found -> Response.newBuilder().setSampleKeys(found).build());
      case AWAIT_WRITE -> awaitWrite(request.getAwaitWrite());
      case REFRESH ->
        read(request, (lead, now) -> Response.newBuilder()
            .setRefresh(mvccReader.refresh(request.getRefresh(), lead.region())).build());
      case SCAN_LOCKS ->
        read(request, (lead, now) -> Response.newBuilder()
            .setScanLocks(mvccReader.scanLocks(request.getScanLocks(), lead.region())).build());
      case RANGE_SIZE ->
        read(request, (lead, now) -> Response.newBuilder()
            .setRangeSize(mvccReader.rangeSize(request.getRangeSize(), lead.region())).build());
      case READ_INDEX ->
        read(request, (lead, now) -> Response.newBuilder()
            .setReadIndex(ReadIndexResult.newBuilder().setIndex(lead.applied())).build());
      case SAFE_INDEX -> safeIndexes.answer(request.getSafeIndex())
          .thenApply(found -> Response.newBuilder().setSafeIndex(found).build());
      case PREWRITE, SERIES -> prewrite(request);
      case COMMIT -> write(request, lead -> transactionActions.commit(request.getCommit()));
      case BATCH_ROLLBACK -> write(request, lead -> transactionActions.rollback(request.getBatchRollback()));
      case RESOLVE_LOCK -> write(request, lead -> transactionActions.resolveLocks(request.getResolveLock()));
      case CHECK_TXN_STATUS -> write(request, lead -> transactionActions.checkStatus(request.getCheckTxnStatus()));
      case TXN_HEART_BEAT -> heartBeat(request);
      case CHECK_SECONDARY_LOCKS ->
        write(request, lead -> transactionActions.checkSecondaries(request.getCheckSecondaryLocks()));
      case REGISTER -> request.getRegister().getSet()
          ? write(request, lead -> registers.access(request.getRegister()))
          : read(request, (lead, now) -> registers.access(request.getRegister()).response());
      default -> throw RegionErrors.busy("not a region command: " + request.getCommandCase());
    };
  }

  /** Returns the keys that a command names. All of them must belong to its region. */
  private static List<RegionOrderedKey> keys(Request request) {
    return switch (request.getCommandCase()) {
      case GET -> List.of(RegionOrderedKey.of(request.getGet().getKey()));
      case BATCH_GET ->
        request.getBatchGet().getKeysList().stream()
            .map(key -> new RegionOrderedKey(request.getBatchGet().getFamily(), key.toByteArray())).toList();
      case SCAN -> List.of(new RegionOrderedKey(0, request.getScan().getStartKey().toByteArray()));
      case RANGE_SIZE -> List.of(new RegionOrderedKey(0, request.getRangeSize().getStartKey().toByteArray()));
      case REFRESH -> keys(request.getRefresh().getKeysList());
      case COMMIT -> keys(request.getCommit().getKeysList());
      case BATCH_ROLLBACK -> keys(request.getBatchRollback().getKeysList());
      case RESOLVE_LOCK -> keys(request.getResolveLock().getKeysList());
      case CHECK_TXN_STATUS -> List.of(RegionOrderedKey.of(request.getCheckTxnStatus().getPrimary()));
      case TXN_HEART_BEAT -> List.of(RegionOrderedKey.of(request.getTxnHeartBeat().getPrimary()));
      case CHECK_SECONDARY_LOCKS -> keys(request.getCheckSecondaryLocks().getKeysList());
      case REGISTER -> List.of(RegisterActions.key(request.getRegister()));
      default -> List.of();
    };
  }

  private static List<RegionOrderedKey> keys(List<Key> keys) {
    return keys.stream().map(RegionOrderedKey::of).toList();
  }

  private static void checkKeysInRegion(Region region, List<RegionOrderedKey> keys) {
    KeyRange bounds = RegionRange.of(region);
    for (RegionOrderedKey key : keys) if (!bounds.contains(key.key())) throw RegionErrors.keyNotInRegion(region);
  }

  // Reads

  /** Placeholder for the response to a read that cannot tell yet whether its entry has expired. */
  private static final Response IN_DOUBT = Response.newBuilder()
      .setRegionError(RegionErrors.busy("the entry may have expired").error()).build();

  /** Evaluates a read on the region's leader, or on a replica that has applied enough of the log. */
  @FunctionalInterface
  private interface ReadEvaluator {
    /**
     * @param now the store's time in milliseconds as answered by the oracle; 0 = use the locally known time
     */
    Response evaluate(RegionAccess.Leadership lead, long now);
  }

  /**
   * Registers the read and waits for pending writes at or below its version, then confirms leadership. The order
   * matters: a pending write that vanished from memory because leadership was lost may still be committed. Confirming
   * leadership then fails, or succeeds in a later term in which that write is applied.
   */
  private CompletionStage<Response> read(Request request, ReadEvaluator read) {
    var keys = keys(request);
    loadStats.recordRead(request.getContext().getRegionId(), keys);
    if (request.getContext().getApplied() == 0)
      return registerAndRead(request, keys, read, 0)
          .thenCompose(response -> retryAfterLock(request, keys, read, response));
    // The leader registered the version when it returned the index.
    Context context = request.getContext();
    Replica replica = regions.replicas().find(context.getRegionId());
    if (replica == null || replica.region().getEpoch().getVersion() != context.getEpoch().getVersion()
        || replica.appliedIndex() < context.getApplied()) {
      throw RegionErrors.busy("this store has no current replica of region " + context.getRegionId());
    }
    return evaluate(request, new RegionAccess.Leadership(replica.region(), 0, 0), keys, read, 0).thenApply(response -> {
      if (replica.hasEnded()) throw RegionErrors.busy("the replica was replaced during the read");
      return response;
    });
  }

  /**
   * Repeats a read that met an expiry in doubt or the lock of an asynchronous commit. Such a lock is often about to
   * become a version because the read follows closely after the commit. Waiting for the key's latch and reading once
   * more avoids asking other stores for the transaction's outcome.
   */
  @SuppressWarnings("ReferenceEquality")
  private CompletionStage<Response> retryAfterLock(Request request, List<RegionOrderedKey> keys, ReadEvaluator read,
      Response response) {
    if (response == IN_DOUBT) return decideExpiry(request, keys, read);
    KeyError error = switch (response.getResultCase()) {
      case GET -> response.getGet().getError();
      case BATCH_GET -> response.getBatchGet().getError();
      case SCAN -> response.getScan().getError();
      default -> KeyError.getDefaultInstance();
    };
    if (!error.getLocked().getAsyncCommit()) return CompletableFuture.completedFuture(response);
    return withLatches(List.of(RegionOrderedKey.of(error.getLocked().getKey())),
        () -> CompletableFuture.completedFuture(response)).thenCompose(same -> registerAndRead(request, keys, read, 0))
        .thenCompose(retried -> retried == IN_DOUBT
            ? retryAfterLock(request, keys, read, retried)
            : CompletableFuture.completedFuture(retried));
  }

  /**
   * Repeats a read of the newest state until it can tell whether its entry has expired. It asks for the store's time if
   * that is unknown, which works even while no server issues timestamps. If that does not suffice, it asks for a
   * timestamp. What then remains in doubt is a key whose write began before the expiry, and the read waits for it.
   */
  @SuppressWarnings("ReferenceEquality")
  private CompletionStage<Response> decideExpiry(Request request, List<RegionOrderedKey> keys, ReadEvaluator read) {
    boolean needsTime = maxReadTimestamp.covers(request.getContext().getRegionId()) && maxReadTimestamp.tryNow() == 0;
    CompletionStage<Response> byTime = needsTime
        ? maxReadTimestamp.now().thenCompose(now -> registerAndRead(request, keys, read, now))
        : CompletableFuture.completedFuture(IN_DOUBT);
    return byTime.thenCompose(response -> response == IN_DOUBT
        ? maxReadTimestamp.next().thenCompose(timestamp -> readAfter(timestamp, request, keys, read))
        : CompletableFuture.completedFuture(response));
  }

  @SuppressWarnings("ReferenceEquality")
  private CompletionStage<Response> readAfter(long timestamp, Request request, List<RegionOrderedKey> keys,
      ReadEvaluator read) {
    maxReadTimestamp.raise(timestamp);
    return registerAndRead(request, keys, read, Timestamp.physicalMillis(timestamp)).thenCompose(response -> {
      if (response != IN_DOUBT) return CompletableFuture.completedFuture(response);
      var writes = new ArrayList<CompletableFuture<?>>();
      for (RegionOrderedKey key : keys) {
        var pending = memoryLocks.findBlocking(key, maxReadTimestamp.greatest());
        if (pending != null) writes.add(pending.released());
      }
      return CompletableFuture.allOf(writes.toArray(CompletableFuture<?>[]::new))
          .thenCompose(applied -> readAfter(timestamp, request, keys, read));
    });
  }

  private CompletionStage<Response> registerAndRead(Request request, List<RegionOrderedKey> keys, ReadEvaluator read,
      long now) {
    MemoryLockTable.MemoryLock blocking = mvccReader.registerRead(request);
    if (blocking != null) return blocking.released().thenCompose(ignored -> registerAndRead(request, keys, read, now));
    Context context = request.getContext();
    return (request.hasReadIndex() ? regions.confirmLeadership(context) : regions.confirmByLease(context))
        .thenCompose(lead -> evaluate(request, lead, keys, read, now).thenApply(response -> {
          if (regions.stillLeads(lead.region(), lead.term())) return response;
          throw RegionErrors.busy("the leader or the bounds of region " + lead.region().getId()
              + " have changed during the read");
        }));
  }

  private CompletionStage<Response> evaluate(
      Request request, RegionAccess.Leadership lead, List<RegionOrderedKey> keys, ReadEvaluator read, long now) {
    checkKeysInRegion(lead.region(), keys);
    boolean brief = request.hasGet() || request.hasReadIndex() || request.hasRegister()
        || request.hasBatchGet() && keys.size() <= MAX_INLINE_KEYS;
    boolean bounded = brief || request.hasBatchGet()
        || request.hasScan() && !request.getScan().getListFamilies()
            && (request.getScan().getLimit() <= MAX_LOOP_ENTRIES || MemoryOnly.isActive());
    Runnable prefetch = () -> {
      if (keys.size() > 1 && !hasNoLocks(lead, 0)) records.prefetchLocks(keys);
    };
    return evaluator.run(brief ? Cost.BRIEF : bounded ? Cost.BOUNDED : Cost.LONG, prefetch, () -> {
      try {
        return read.evaluate(lead, now);
      } catch (MvccReader.ExpiryInDoubtException e) {
        return IN_DOUBT;
      }
    });
  }

  /** A read from a replica has no term, and is not checked against the leadership afterwards. */
  private boolean hasNoLocks(RegionAccess.Leadership lead, int keys) {
    return lead.term() != 0 && lockFree.hasNoLocks(lead.region().getId(), keys);
  }

  private CompletionStage<Response> awaitWrite(AwaitWrite request) {
    var range = new KeyRange(request.getStartKey().toByteArray(), RegionRange.end(request.getEndKey()));
    return recentWrites.awaitWrite(request.getFamily(), range, request.getSince()).thenApply(
        version -> Response.newBuilder().setAwaitWrite(AwaitWriteResult.newBuilder().setVersion(version)).build());
  }

  // Writes

  /** Evaluates a write on the region's leader. */
  @FunctionalInterface
  private interface WriteEvaluator {
    WriteResult evaluate(RegionAccess.Leadership lead);
  }

  private CompletionStage<Response> write(Request request, WriteEvaluator write) {
    var keys = keys(request);
    loadStats.recordWrite(request.getContext().getRegionId(), keys);
    return withLatches(keys, () -> leading(request.getContext()).thenCompose(lead -> {
      checkKeysInRegion(lead.region(), keys);
      return evaluator.run(keys.size() <= MAX_INLINE_KEYS ? Cost.BRIEF : Cost.LONG,
          () -> records.prefetchLocks(keys), () -> write.evaluate(lead))
          .thenCompose(
              effect -> propose(request.getContext(), lead, effect.writes()).thenApply(_ -> effect.response()));
    }));
  }

  /**
   * A heartbeat does not queue behind its prewrite. On a slow disk, the client's next copy of the prewrite would
   * otherwise wait for the sync of the heartbeat too.
   */
  private CompletionStage<Response> heartBeat(Request request) {
    return memoryLocks.findBlocking(keys(request).getFirst(), Long.MAX_VALUE) == null
        ? write(request, lead -> transactionActions.heartBeat(request.getTxnHeartBeat()))
        : CompletableFuture.completedFuture(Response.getDefaultInstance());
  }

  private CompletionStage<RegionAccess.Leadership> leading(Context context) {
    var known = regions.knownLeadership(context);
    return known == null ? regions.confirmLeadership(context) : CompletableFuture.completedFuture(known);
  }

  private CompletionStage<?> propose(Context context, RegionAccess.Leadership lead, List<EngineBatch.Entry> writes) {
    if (!writes.isEmpty()) return lockFree.around(lead.region().getId(), writes, () -> regions.propose(lead, writes));
    return regions.confirmByLease(context).thenAccept(now -> {
      if (now.term() != lead.term())
        throw RegionErrors.busy("leadership was lost and regained during the evaluation; retry");
    });
  }

  private CompletionStage<Response> withLatches(List<RegionOrderedKey> keys, Supplier<CompletionStage<Response>> work) {
    var result = new CompletableFuture<Response>();
    latches.acquire(new Latches.LatchRequest<>(keys, List.of(), null,
        held -> toStage(work).whenComplete(failStop.guard("the latches", (response, error) -> {
          latches.release(held);
          if (error == null) result.complete(response);
          else result.completeExceptionally(Stages.cause(error));
        }))));
    return result;
  }

  private static <T> CompletionStage<T> toStage(Supplier<CompletionStage<T>> work) {
    try {
      return work.get();
    } catch (RuntimeException | Error e) {
      return CompletableFuture.failedFuture(new CompletionException(e));
    }
  }

  private CompletionStage<Response> prewrite(Request request) {
    var command = new PrewriteCommand(request, this::prewriteWithFollowers);
    for (var part : command.parts) loadStats.recordWrite(command.context.getRegionId(), part.keys());
    latches.acquire(command.latches);
    return command.response;
  }

  private void prewriteWithFollowers(PrewriteCommand first) {
    var group = new ArrayList<>(List.of(first));
    if (first.mayShare()) group.addAll(latches.takeFollowers(first.latches, first.followers()));
    toStage(() -> leading(first.context).thenCompose(lead -> prewriteGroup(group, lead)))
        .whenComplete(failStop.guard("the latches", (_, error) -> {
          for (PrewriteCommand command : group) latches.release(command.latches);
          for (PrewriteCommand command : group) command.respond(error == null ? null : Stages.cause(error));
        }));
  }

  private CompletionStage<Boolean> prewriteGroup(List<PrewriteCommand> commands, RegionAccess.Leadership lead) {
    var admitted = new ArrayList<PrewriteCommand>(commands.size());
    for (PrewriteCommand command : commands) {
      checkKeysInRegion(lead.region(), command.latched);
      for (var part : command.parts) {
        if (command.refusal == null) command.refusal = regions.spaceRefusal(lead.region(), part.prewrite());
      }
      if (command.refusal == null) admitted.add(command);
    }
    if (admitted.isEmpty()) return CompletableFuture.completedFuture(true);
    PrewriteCommand first = admitted.getFirst();
    if (first.leaderChoosesVersion() && !maxReadTimestamp.isKnown(lead))
      throw RegionErrors.switching("new leader: the greatest read timestamp of this region is not known yet");
    var group = new PrewriteGroup(mvccReader, evaluator, lockFree, lead.region(), admitted);
    // Readers wait for the published keys, so no exception may skip their removal.
    return toStage(group::evaluate).thenCompose(writes -> propose(first.context, lead, writes).thenApply(_ -> true))
        .whenComplete((_, _) -> group.unpublish());
  }

  /** Returns the claimed memory to the budget. */
  @Override
  public void close() {
    metrics.close();
    memory.close();
  }
}
