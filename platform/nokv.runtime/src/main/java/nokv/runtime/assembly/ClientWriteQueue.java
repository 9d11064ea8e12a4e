package nokv.runtime.assembly;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.KvStore;
import nokv.api.OutcomeUnknownException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.spi.Clock;
import nokv.spi.FailStop;
import nokv.spi.ForwardingKvStore;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How the writes of an application reach a cluster
 *
 * Requests overtake each other, and one that waits at a store until its deadline has an unknown outcome. So writes wait
 * here, where their time limit has not begun and a refusal is certain:
 *
 * - A commit is sent when all earlier ones with one of its keys have ended, and the window has room.
 *   Large commits have a window of their own, so that small ones need not wait for their backlog.
 *   A key thus takes one commit per round trip. Writes never share a commit, because feeds must show each of them.
 * - The blocking commit of a transaction waits in the same way, but on its own thread and within its time limit. No
 *   commit follows it here, because its thread sends none meanwhile.
 * - Asynchronous writes beyond MAX_HELD_BYTES are refused. Blocking ones are bounded by their threads.
 * - If the cluster does not answer a commit, all that have waited since before it was sent are refused. Otherwise an
 *   outage would cost one time limit for each window of the backlog.
 *
 * A commit waits only for earlier ones, so there is no cycle.
 */

/** Orders and limits the writes and asynchronous commits of a client of a cluster. Thread-safe. */
final class ClientWriteQueue extends ForwardingKvStore {
  /** Small commits in progress: enough to fill the groups of a log, and a fraction of a second of work. */
  static final int WINDOW = 512;
  /** A commit takes one more place in the window for each so many bytes, up to a sixteenth of the window. */
  private static final long PLACE_BYTES = 8 << 10;
  private static final long LARGE_BYTES = 256 << 10;
  static final long MAX_HELD_BYTES = 64 << 20;
  /** Memory of a waiting batch, and of each of its writes, besides keys and values. */
  private static final long BATCH_BYTES = 256;
  private static final long WRITE_BYTES = 64;
  /**
   * What a range delete counts for. It is far above its real memory, because every write is compared with each waiting
   * range.
   */
  private static final long RANGE_BYTES = 16 << 10;
  /** The earlier commits have time limits of their own. */
  private static final long NO_LIMIT_NANOS = Long.MAX_VALUE / 4;

  /** A write, or the commit of a transaction. */
  private static final class Commit {
    final Supplier<CompletionStage<Long>> start;
    final boolean blocking;
    final CompletableFuture<Long> outcome = new CompletableFuture<>();
    final List<FamilyKey> keys = new ArrayList<>(1);
    final List<WriteBatch.DeleteRange> ranges = new ArrayList<>(0);
    final List<Commit> successors = new ArrayList<>(0);
    long number;
    int predecessors;
    long bytes;
    /** Its places in the window; 0 = it was not sent. */
    int places;
    /** The number of the newest commit when this one was sent. */
    long newestWhenSent;

    Commit(Supplier<CompletionStage<Long>> start, long dataBytes, boolean blocking) {
      this.start = start;
      this.bytes = BATCH_BYTES + dataBytes;
      this.blocking = blocking;
    }
  }

  /** The commits of one class of sizes that are in progress, and those that wait only for their places. */
  private static final class Window {
    final ArrayDeque<Commit> ready = new ArrayDeque<>();
    int usedPlaces;
  }

  private record Refusal(Commit commit, Throwable reason) {}

  private final Executor executor;
  private final Clock clock;
  /** The last commit of each key. It waits for all earlier ones. */
  private final Map<FamilyKey, Commit> lastCommits = new HashMap<>();
  private final Set<Commit> withRanges = new LinkedHashSet<>();
  private final Window small = new Window();
  private final Window large = new Window();
  private long newest;
  private long heldBytes;
  /** Commits up to this number fail with {@link #refusal} when their turn comes. */
  private long refusedUpTo;
  private @Nullable Throwable refusal;

  /** @param executor sends the commits that had to wait */
  static KvStore of(KvStore client, Executor executor, Clock clock) {
    return new ClientWriteQueue(client, executor, clock);
  }

  private ClientWriteQueue(KvStore client, Executor executor, Clock clock) {
    super(client);
    this.executor = executor;
    this.clock = clock;
  }

  @Override
  public long write(WriteBatch batch) {
    return Stages.await(enqueue(batch, true));
  }

  /** @param batch must not be changed until the write has ended */
  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    return enqueue(batch, false);
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return new QueuedTransaction(inner.begin(options), this);
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    return inner.beginAsync(options).thenApply(begun -> new QueuedTransaction(begun, this));
  }

  /** Starts the asynchronous commit of a transaction in its turn. */
  CompletionStage<Long> commit(Supplier<CompletionStage<Long>> transaction, List<FamilyKey> keys, long bytes) {
    var commit = new Commit(transaction, bytes + WRITE_BYTES * keys.size(), false);
    commit.keys.addAll(keys);
    return enqueue(commit);
  }

  /**
   * Blocks until the commits that are queued for the keys of a transaction have ended.
   *
   * @throws BusyException if this thread's request has a time limit, and that or an interrupt comes first
   */
  void awaitEarlier(Supplier<List<FamilyKey>> keys) {
    CompletableFuture<?>[] earlier;
    synchronized (this) {
      if (lastCommits.isEmpty() && withRanges.isEmpty()) return;
      earlier = overlapping(keys.get(), List.of()).stream().map(commit -> commit.outcome)
          .toArray(CompletableFuture<?>[]::new);
    }
    if (earlier.length == 0) return;
    CompletableFuture<Boolean> ended = CompletableFuture.allOf(earlier).handle((_, _) -> true);
    if (!(RequestDeadline.current() instanceof RequestDeadline request)) {
      Stages.await(ended);
      return;
    }
    try {
      ended.get(request.nanos(NO_LIMIT_NANOS) - clock.nanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException | ExecutionException | TimeoutException e) {
      if (e instanceof InterruptedException) Thread.currentThread().interrupt();
      throw new BusyException("earlier writes of the transaction's keys are still waiting for the cluster; nothing was "
          + "sent. Wait for them, then try again");
    }
  }

  /** Refuses the commits that have not been sent, because the store is being closed. */
  synchronized void beforeClose() {
    refuseUpTo(Long.MAX_VALUE, new ClosedException("the store was closed; nothing was sent"));
  }

  private CompletionStage<Long> enqueue(WriteBatch batch, boolean blocking) {
    var commit = new Commit(() -> inner.writeAsync(batch), batch.byteSize(), blocking);
    for (WriteBatch.Write each : batch.writes()) {
      switch (each) {
        case WriteBatch.Put put -> commit.keys.add(new FamilyKey(put.family().id(), put.key()));
        case WriteBatch.Delete delete -> commit.keys.add(new FamilyKey(delete.family().id(), delete.key()));
        case WriteBatch.DeleteRange delete -> commit.ranges.add(delete);
      }
    }
    commit.bytes += WRITE_BYTES * commit.keys.size() + RANGE_BYTES * commit.ranges.size();
    return enqueue(commit);
  }

  private CompletionStage<Long> enqueue(Commit commit) {
    synchronized (this) {
      if (!commit.blocking && heldBytes >= MAX_HELD_BYTES) {
        return CompletableFuture.failedFuture(new BusyException("writes of " + heldBytes + " bytes are waiting for the "
            + "cluster; nothing was sent. Wait for earlier writes, then try again"));
      }
      lineUp(commit);
      if (commit.predecessors > 0) return commit.outcome;
      if (windowOf(commit).usedPlaces >= WINDOW) {
        windowOf(commit).ready.add(commit);
        return commit.outcome;
      }
      admit(commit);
    }
    send(commit);
    return commit.outcome;
  }

  private Window windowOf(Commit commit) {
    return commit.bytes > LARGE_BYTES ? large : small;
  }

  /** Returns the commits that a write of these keys and ranges has to follow. */
  private Set<Commit> overlapping(List<FamilyKey> keys, List<WriteBatch.DeleteRange> ranges) {
    var found = new LinkedHashSet<Commit>();
    for (FamilyKey key : keys) if (lastCommits.get(key) instanceof Commit last) found.add(last);
    for (Commit other : withRanges) {
      for (WriteBatch.DeleteRange range : other.ranges) {
        if (keys.stream().anyMatch(key -> contains(range, key))
            || ranges.stream().anyMatch(own -> startsIn(range, own) || startsIn(own, range))) {
          found.add(other);
        }
      }
    }
    for (WriteBatch.DeleteRange range : ranges) {
      lastCommits.forEach((key, last) -> {
        if (contains(range, key)) found.add(last);
      });
    }
    return found;
  }

  private static boolean contains(WriteBatch.DeleteRange delete, FamilyKey key) {
    return delete.family().id() == key.family() && delete.range().contains(key.key());
  }

  private static boolean startsIn(WriteBatch.DeleteRange outer, WriteBatch.DeleteRange other) {
    return contains(outer, new FamilyKey(other.family().id(), other.range().start()));
  }

  private void lineUp(Commit commit) {
    commit.number = ++newest;
    for (Commit earlier : overlapping(commit.keys, commit.ranges)) {
      earlier.successors.add(commit);
      commit.predecessors++;
    }
    for (FamilyKey key : commit.keys) lastCommits.put(key, commit);
    if (!commit.ranges.isEmpty()) withRanges.add(commit);
    if (!commit.blocking) heldBytes += commit.bytes;
  }

  private void admit(Commit commit) {
    assert commit.predecessors == 0 && commit.places == 0 : "a commit is sent once, after those that it follows";
    stopHolding(commit);
    commit.places = 1 + (int) Math.min(WINDOW / 16, commit.bytes / PLACE_BYTES);
    commit.newestWhenSent = newest;
    windowOf(commit).usedPlaces += commit.places;
  }

  private void stopHolding(Commit commit) {
    if (!commit.blocking) heldBytes -= commit.bytes;
    assert heldBytes >= 0;
  }

  private void send(Commit commit) {
    CompletionStage<Long> sent;
    try {
      sent = commit.start.get();
    } catch (RuntimeException | Error e) {
      sent = CompletableFuture.failedFuture(e);
    }
    sent.whenComplete(FailStop.failing(commit.outcome::completeExceptionally, (version, error) -> {
      Throwable failure = error == null ? null : Stages.cause(error);
      // First, because a caller that has its outcome may change the arrays of the keys.
      onEnded(commit, failure);
      if (failure == null) commit.outcome.complete(version);
      else commit.outcome.completeExceptionally(failure);
    }));
  }

  private void onEnded(Commit commit, @Nullable Throwable failure) {
    var refused = new ArrayList<Refusal>(0);
    var admitted = new ArrayList<Commit>(1);
    synchronized (this) {
      if (failure instanceof UnavailableException || failure instanceof OutcomeUnknownException) {
        refuseUpTo(commit.newestWhenSent, new UnavailableException("nothing was sent, because the cluster did not "
            + "answer an earlier write: " + failure.getMessage()));
      }
      leave(commit);
      advance(admitted, refused);
    }
    try {
      // Not on this thread, which may be an event loop, or deep in the failures of earlier commits.
      if (!admitted.isEmpty()) executor.execute(() -> admitted.forEach(this::send));
    } catch (RejectedExecutionException e) {
      Throwable closed = Stages.cause(e);
      synchronized (this) {
        refuseUpTo(newest, closed);
        for (Commit unsent : admitted) {
          leave(unsent);
          refused.add(new Refusal(unsent, closed));
        }
        advance(admitted, refused);
      }
    }
    for (Refusal each : refused) each.commit.outcome.completeExceptionally(each.reason);
  }

  private void refuseUpTo(long number, Throwable reason) {
    if (number < refusedUpTo) return;
    refusedUpTo = number;
    refusal = reason;
  }

  /** Admits or refuses the commits whose turn has come. */
  private void advance(List<Commit> admitted, List<Refusal> refused) {
    while ((takeDue(small) instanceof Commit first ? first : takeDue(large)) instanceof Commit next) {
      if (next.number > refusedUpTo) {
        admit(next);
        admitted.add(next);
      } else {
        stopHolding(next);
        leave(next);
        refused.add(new Refusal(next, Objects.requireNonNull(refusal)));
      }
    }
  }

  private @Nullable Commit takeDue(Window window) {
    boolean isDue = window.ready.peek() instanceof Commit next
        && (next.number <= refusedUpTo || window.usedPlaces < WINDOW);
    return isDue ? window.ready.remove() : null;
  }

  private void leave(Commit commit) {
    windowOf(commit).usedPlaces -= commit.places;
    for (FamilyKey key : commit.keys) lastCommits.remove(key, commit);
    withRanges.remove(commit);
    for (Commit next : commit.successors) if (--next.predecessors == 0) windowOf(next).ready.add(next);
  }
}
