package nokv.protocol.resp.server.execution;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Supplier;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.storage.data.Preparation;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.server.connection.BlockedRequest;
import nokv.protocol.resp.server.connection.Connection;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.server.gateways.GatewayLinks;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import nokv.spi.Timer;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How blocking commands wait
 *
 * A command that may block (BLPOP) runs like any other. If it finds nothing, it calls `Call.block` and writes
 * no reply. Its request becomes a `Waiter` in a `WaitQueue` of each of its keys, and its pipeline
 * stays here with the requests after it.
 *
 * Any command that writes the metadata of such a key triggers the waiters of the key: they are executed again directly
 * after that command and inside the same transaction (`CommandBatch`), so no other command can come between, each
 * waiter sees the effect of the one before it, and a failed transaction leaves them all waiting. A waiter that still
 * finds nothing keeps its place. The writes of a waiter (BLMOVE) trigger others in turn. An EXEC or a script counts as
 * one command and triggers waiters at its end. After every commit, the waiters of the written keys that it has not
 * served run in a transaction of their own (`AfterCommit`).
 *
 * A key has one queue for each demand: what a request waits for, such as the new entries of one consumer group. Waiters
 * are executed in order of arrival, across the queues. When one finds nothing, the rest of its queue would not either,
 * and is skipped. So the cost of a write depends on the waiters it serves and on the queues, not on their lengths.
 *
 * A waiter is WAITING, HELD by the thread that is executing it, or OVER. Timeouts, CLIENT UNBLOCK and closed
 * connections end it from any thread: at once if it is WAITING. If it is HELD, the request to end it is recorded and
 * takes effect unless the holder serves it. A write to a key whose waiter is held by another thread is recorded too,
 * and the waiter is executed again when released. So no wake-up is lost, and no waiter is served twice.
 *
 * A waiter that asks for a `Preparation` keeps its place while that runs, and is then executed again with it. Its
 * queue waits behind it, and goes on after the preparation even if that waiter has left.
 *
 * Other gateways report their writes to keys with waiters, see `GatewayLinks`. Since a write may come just before they
 * know the key, it is looked at once more when they have confirmed it. While one of them is not linked, its writes are
 * detected by polling the store versions of the keys every POLL_MILLIS, at most KEYS_PER_POLL of them.
 *
 * Invariants:
 * - A waiter's pipeline is accessed only by its holder or by the thread that set it to OVER.
 * - Waiters join and leave queues under this object's lock; no listed queue is empty. A waiter guards its own state.
 * - The timeout ends a wait only after the transaction that parked the waiter is committed.
 */
public final class BlockedClients {
  private static final long POLL_MILLIS = 50;
  private static final int KEYS_PER_POLL = 1000;
  /** Pause after the store was unavailable. */
  private static final long RETRY_MILLIS = 200;

  /** A blocked request. */
  public final class Waiter implements BlockedRequest {
    private enum State { WAITING, HELD, OVER }

    final Pipeline pipeline;
    /** Executed again after a key was written. */
    final Request request;
    final Set<ByteString> keys;
    /** Its number in the order of arrival. */
    final long arrival;
    /** By key. Does not change after {@link #park}. */
    private final Map<ByteString, WaitQueue> queues = new LinkedHashMap<>();
    private final long timeoutMillis;
    /** Time that the command had taken when it blocked, which is part of its timeout. */
    private final long elapsedMillis;
    private final long retryMillis;
    private final Consumer<ReplyWriter> timeoutReply;
    private final @Nullable Supplier<CompletionStage<Consumer<ReplyWriter>>> work;
    private final int index;
    /** Start of its reply; belongs to the holder. */
    long mark;
    /** The command had seen all writes up to this version when it blocked. Set before the wait starts. */
    long seenVersion;
    private State state = State.HELD;
    /** True if the holder has a reply for it, which is sent after the commit. */
    boolean served;
    private boolean writtenWhileHeld;
    private @Nullable Consumer<ReplyWriter> pendingEnd;
    private Timer.@Nullable Cancellable timer;
    /** The last preparation for the executions after a write to each key. */
    private final Map<ByteString, Preparation> prepared = new HashMap<>(0);
    private final Set<ByteString> preparing = new HashSet<>(0);

    private Waiter(Pipeline pipeline, int index, Request request, Call.Wait wish, long elapsedMillis, long arrival) {
      this.arrival = arrival;
      this.elapsedMillis = elapsedMillis;
      this.pipeline = pipeline;
      this.index = index;
      this.request = request;
      this.keys = wish.demands().keySet();
      this.timeoutMillis = wish.timeoutMillis();
      this.retryMillis = wish.retryMillis();
      this.timeoutReply = wish.timeoutReply();
      this.work = wish.work();
    }

    @Override
    public RedisCommand command() {
      return Objects.requireNonNull(request.command());
    }

    @Override
    public List<Request> requests() {
      return pipeline.requests.subList(index, pipeline.requests.size());
    }

    @Override
    public boolean end(Consumer<ReplyWriter> reply) {
      return BlockedClients.this.end(this, reply);
    }

    @Override
    public boolean timeOut() {
      return end(timeoutReply);
    }

    WaitQueue queueOf(ByteString key) {
      return Objects.requireNonNull(queues.get(key));
    }

    boolean readsStreams() {
      return command().has(Flag.STREAM);
    }

    synchronized @Nullable Preparation prepared(ByteString written) {
      return prepared.get(written);
    }

    /** Takes the waiter for execution. Returns false if another thread holds it or it is over. */
    synchronized boolean claim() {
      if (state != State.WAITING) {
        writtenWhileHeld = true;
        return false;
      }
      state = State.HELD;
      return true;
    }
  }

  private final KvStore store;
  private final Environment environment;
  private final CommandRunner runner;
  private final Consumer<ByteString> retryBlocked;
  private final Consumer<Pipeline> resume;
  /** By key and demand. */
  private final Map<ByteString, Map<Object, WaitQueue>> waiters = new LinkedHashMap<>();
  private final Map<ByteString, Long> lastVersions = new HashMap<>();
  private final GatewayLinks gateways;
  /** Keys whose waiters are about to be executed again. Each has one task, which writers of the key wait for. */
  private final Set<ByteString> retried = new HashSet<>();
  private final PeriodicTask polls;
  private volatile boolean closed;
  private volatile int count;
  private long arrivals;

  /**
   * @param wake executes the waiters of a key again, see {@link WriteExecutor#retryBlocked}
   * @param resume executes the rest of a pipeline
   */
  public BlockedClients(KvStore store, Environment environment, GatewayLinks gateways, CommandRunner runner,
      Consumer<ByteString> wake, Consumer<Pipeline> resume) {
    this.runner = runner;
    this.retryBlocked = wake;
    this.resume = resume;
    this.store = store;
    this.environment = environment;
    this.gateways = gateways;
    this.polls = PeriodicTask.onDemand(environment, "blocked keys", Duration.ofMillis(POLL_MILLIS), this::pollVersions);
  }

  boolean isEmpty() {
    return count == 0;
  }

  /** Number of blocked requests. */
  public int count() {
    return count;
  }

  /** Returns true if a request waits for this key, encoded. */
  public synchronized boolean isAwaited(ByteString key) {
    return waiters.containsKey(key);
  }

  /** Returns the first waiter in each queue of a key. */
  synchronized List<Waiter> firstWaitersOf(ByteString key) {
    Map<Object, WaitQueue> queues = waiters.get(key);
    return queues == null ? List.of() : queues.values().stream().map(WaitQueue::first).toList();
  }

  // Methods for the executing thread

  /** Adds request {@code index} of a slice to the queues. The caller holds the new waiter. */
  Waiter park(PipelineSlice slice, int index, Request request, Call.Wait wish) {
    // The deadline may be that of an older request of the batch.
    long elapsedMillis = Math.min(RequestDeadline.elapsedMillis(),
        Math.max(0, environment.clock().nanos() - slice.sinceNanos) / 1_000_000);
    Request repeated = wish.retryArguments() == null ? request : request.withArguments(wish.retryArguments());
    synchronized (this) {
      var waiter = new Waiter(slice.pipeline, index, repeated, wish, elapsedMillis, arrivals++);
      wish.demands().forEach((key, demand) -> waiter.queues.put(key, queueFor(key, demand)));
      for (ByteString key : waiter.keys) {
        waiter.queueOf(key).add(waiter);
        if (gateways.isActive()) gateways.addKey(RedisKey.userKey(key.bytes()));
      }
      count++;
      return waiter;
    }
  }

  private WaitQueue queueFor(ByteString key, Object demand) {
    return waiters.computeIfAbsent(key, none -> new LinkedHashMap<>())
        .computeIfAbsent(demand, none -> new WaitQueue(demand, environment, () -> retryOnce(key)));
  }

  private synchronized void remove(Waiter waiter) {
    for (ByteString key : waiter.keys) {
      WaitQueue queue = waiter.queueOf(key);
      if (!queue.remove(waiter)) continue;
      if (gateways.isActive()) gateways.removeKey(RedisKey.userKey(key.bytes()));
      Map<Object, WaitQueue> queues = Objects.requireNonNull(waiters.get(key));
      if (queue.isEmpty()) queues.remove(queue.demand);
      if (!queues.isEmpty()) continue;
      waiters.remove(key);
      lastVersions.remove(key);
    }
    count--;
  }

  /**
   * Starts the wait after the commit of the transaction that parked it: sends the replies so far and sets the timeout.
   */
  void startWait(Waiter waiter) {
    Connection connection = waiter.pipeline.connection;
    connection.guard(() -> connection.sendPartialReplies(waiter.pipeline)).run();
    connection.blockedRequest = waiter;
    connection.guard(() -> startTimers(waiter)).run();
    release(waiter);
    if (closed || connection.hasHungUp()) end(waiter, reply -> {});
    else if (waiter.work != null) connection.guard(() -> awaitWork(waiter, waiter.work.get())).run();
    if (gateways.isActive()) gateways.confirmed().thenRun(() -> waiter.keys.forEach(key -> lookAgain(waiter, key)));
    if (needsPolls()) polls.wake();
  }

  private void startTimers(Waiter waiter) {
    if (waiter.timeoutMillis > 0) {
      Timer.Cancellable timer = environment.timer()
          .schedule(Duration.ofMillis(Math.max(1, waiter.timeoutMillis - waiter.elapsedMillis)),
              () -> end(waiter, waiter.timeoutReply));
      synchronized (waiter) {
        waiter.timer = timer;
      }
    }
    if (waiter.retryMillis > 0) for (WaitQueue queue : waiter.queues.values()) queue.scheduleRetry(waiter.retryMillis);
  }

  private void awaitWork(Waiter waiter, CompletionStage<Consumer<ReplyWriter>> work) {
    work.whenComplete((reply, failure) -> {
      if (failure == null) end(waiter, reply);
      else waiter.pipeline.connection.closeAfterDefect(Stages.cause(failure));
    });
  }

  /** Runs the preparation of a pipeline's next request on another thread, and then resumes the pipeline. */
  void prepare(Pipeline pipeline, Preparation preparation) {
    environment.io().execute(() -> {
      pipeline.connection.guard(preparation::run).run();
      pipeline.prepared = preparation;
      resume.accept(pipeline);
    });
  }

  /** Runs a waiter's preparation on another thread, unless one is running, and then executes the waiter again. */
  void prepare(Waiter waiter, ByteString written, Preparation preparation) {
    synchronized (waiter) {
      if (!waiter.preparing.add(written)) return;
    }
    environment.io().execute(() -> {
      waiter.pipeline.connection.guard(preparation::run).run();
      synchronized (waiter) {
        waiter.preparing.remove(written);
        waiter.prepared.put(written, preparation);
      }
      retryOnce(written);
    });
  }

  /** Triggers all waiters, after writes that recorded no keys. */
  public void retryAll() {
    List<ByteString> keys;
    synchronized (this) {
      keys = List.copyOf(waiters.keySet());
    }
    for (ByteString key : keys) retryOnce(key);
  }

  /** Returns a waiter that was not served. */
  void release(Waiter waiter) {
    Consumer<ReplyWriter> ending;
    boolean missed;
    synchronized (waiter) {
      ending = waiter.pendingEnd;
      missed = waiter.writtenWhileHeld;
      waiter.writtenWhileHeld = false;
      waiter.state = ending == null ? Waiter.State.WAITING : Waiter.State.OVER;
    }
    if (ending != null) complete(waiter, ending);
    else if (missed) for (ByteString key : waiter.keys) retryOnce(key);
  }

  /** Resumes the pipelines of served waiters, after the commit of the transaction. */
  void resumeServed(Set<Waiter> served) {
    for (Waiter waiter : served) {
      boolean parkedByCaller;
      synchronized (waiter) {
        waiter.state = Waiter.State.OVER;
        parkedByCaller = waiter.pipeline.connection.blockedRequest != waiter;
      }
      remove(waiter);
      if (!parkedByCaller) resumePipeline(waiter);
    }
  }

  /** Undoes a failed transaction: served waiters wait again, newly parked ones are removed. */
  void rollBack(Set<Waiter> served, Set<Waiter> parked) {
    for (Waiter waiter : parked) remove(waiter);
    for (Waiter waiter : served) {
      if (parked.contains(waiter)) continue;
      waiter.pipeline.reply.rewind(waiter.mark);
      waiter.served = false;
      release(waiter);
    }
  }

  /** Replies the final failure of the transaction to the waiters it would have served. */
  void failServed(Set<Waiter> served, NoKVException failure) {
    for (Waiter waiter : served) {
      waiter.pipeline.reply.rewind(waiter.mark);
      runner.replyFailure(waiter.request, waiter.pipeline.reply, failure);
    }
    resumeServed(served);
  }

  // Methods for all threads

  /** Ends the wait with this reply. Returns false if it is already over. */
  private boolean end(Waiter waiter, Consumer<ReplyWriter> reply) {
    synchronized (waiter) {
      if (waiter.state == Waiter.State.OVER) return false;
      if (waiter.state == Waiter.State.HELD) {
        waiter.pendingEnd = reply;
        return !waiter.served;
      }
      waiter.state = Waiter.State.OVER;
    }
    complete(waiter, reply);
    return true;
  }

  private void complete(Waiter waiter, Consumer<ReplyWriter> reply) {
    remove(waiter);
    waiter.pipeline.reply.setResp3(waiter.request.resp3());
    if (!waiter.request.isMuted()) waiter.pipeline.connection.guard(() -> reply.accept(waiter.pipeline.reply)).run();
    resumePipeline(waiter);
  }

  /** Resumes the pipeline after the blocked request. */
  private void resumePipeline(Waiter waiter) {
    synchronized (waiter) {
      if (waiter.timer != null) waiter.timer.cancel();
    }
    Pipeline pipeline = waiter.pipeline;
    pipeline.connection.blockedRequest = null;
    pipeline.next = waiter.index + 1;
    if (closed || pipeline.connection.hasHungUp()) {
      pipeline.next = pipeline.requests.size();
      pipeline.closesConnection = true; // A later reply would pass for one of these.
    }
    if (pipeline.isFinished()) pipeline.connection.onExecuted(pipeline);
    else resume.accept(pipeline);
  }

  // Writes of other gateways

  /** Executes the waiters of a key again that was written at another gateway. */
  public void onWritten(int database, byte[] key) {
    retryOnce(new ByteString(RedisKey.metadata(key, database)));
  }

  /** Writes to any key may have been missed: executes all waiters again, and polls if that is necessary from now on. */
  public void onInterrupted() {
    retryAll();
    if (needsPolls()) polls.wake();
  }

  /** Triggers the waiters of a key if it has changed since a new one has read it. */
  private void lookAgain(Waiter waiter, ByteString key) {
    // XREADGROUP blocks only on a stream that exists, and fails when that is deleted.
    boolean existed = waiter.readsStreams() && waiter.command().has(Flag.WRITE);
    store.getEntryAsync(ColumnFamily.REDIS, key.bytes()).whenComplete((entry, failure) -> {
      if (failure != null) environment.timer().schedule(Duration.ofMillis(POLL_MILLIS), () -> lookAgain(waiter, key));
      else if (entry == null ? existed : entry.version() > waiter.seenVersion) retryOnce(key);
    });
  }

  /** Executes the waiters of a key again, by its encoded key, unless that is about to happen. */
  public void retryOnce(ByteString key) {
    synchronized (this) {
      if (closed || !waiters.containsKey(key) || !retried.add(key)) return;
    }
    retryBlocked.accept(key);
  }

  /** Returns true if serving the waiters of a key may change data. */
  boolean hasWriters(ByteString key) {
    return firstWaitersOf(key).stream().anyMatch(waiter -> waiter.command().has(Flag.WRITE));
  }

  /** Executes the waiters of a key again after a pause, because the last attempt failed. */
  void retryLater(ByteString key) {
    environment.timer().schedule(Duration.ofMillis(RETRY_MILLIS), () -> retryOnce(key));
  }

  /**
   * The waiters of a key are executed now: later writes need another execution.
   *
   * @return false if there are none
   */
  synchronized boolean beginRetry(ByteString key) {
    retried.remove(key);
    return waiters.containsKey(key);
  }

  private synchronized boolean needsPolls() {
    return !gateways.isComplete() && !waiters.isEmpty();
  }

  private boolean pollVersions() {
    List<ByteString> keys;
    synchronized (this) {
      keys = waiters.keySet().stream().limit(KEYS_PER_POLL).toList();
      // the next poll begins after them
      for (ByteString key : keys) waiters.put(key, Objects.requireNonNull(waiters.remove(key)));
    }
    for (ByteString key : keys) {
      store.getEntryAsync(ColumnFamily.REDIS, key.bytes()).whenComplete((entry, failure) -> {
        if (failure == null) checkVersion(key, entry);
      });
    }
    return needsPolls();
  }

  /**
   * Triggers the waiters of a key whose version has changed. At the first look, any existing key counts as changed: it
   * may have been written since the command ran.
   */
  private void checkVersion(ByteString key, @Nullable Entry entry) {
    long version = entry == null ? 0 : entry.version();
    synchronized (this) {
      if (!waiters.containsKey(key)) return;
      Long before = lastVersions.put(key, version);
      if (before == null ? version == 0 : before == version) return;
    }
    retryOnce(key);
  }

  /** Ends all waits without a reply, because the server is closing. */
  public void close() {
    polls.close();
    var all = new ArrayList<Waiter>();
    synchronized (this) {
      closed = true;
      for (var queues : waiters.values()) for (WaitQueue queue : queues.values()) all.addAll(queue.all());
    }
    for (Waiter waiter : all) end(waiter, reply -> {});
  }
}
