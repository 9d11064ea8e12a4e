package nokv.runtime.feed;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Snapshot;
import nokv.spi.Clock;
import nokv.spi.FailStop;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How a stream is read
 *
 * The reader reads the changes from its position up to the target of its ChangeFollower, in pages. The version of the
 * target is resolved as soon as the whole range has reached it. No other mechanism decides what is complete.
 *
 * Then it waits for a write after the target, and opens the next one. Under load, writes come all the time, so the next
 * target is opened only some milliseconds after the last: the changes in between share its cost. The interval grows
 * with the number of changes in the last one, sooner where a target costs requests. A write after a pause never waits.
 *
 * A read moves the position, so it outlives a call that its caller gives up (see Delivery). The next call takes over
 * the read in progress, or returns the batch that it has left.
 */

/** Reads the changes of a range. */
class ChangeReader implements ChangeStream {
  /** Time after which a batch without changes is returned. */
  private static final Duration MAX_WAIT = Duration.ofSeconds(1);
  /** 146 years. Differences to the end of a wait must not overflow. */
  private static final long LONGEST_WAIT_NANOS = Long.MAX_VALUE / 2;
  /** The least time between two targets. */
  private static final Duration MIN_INTERVAL = Duration.ofMillis(4);

  final Feeds feeds;
  final KeyRange range;
  private final Clock clock;
  private final ColumnFamily family;
  private final ChangeSource.Detail detail;
  private final ChangeFollower follower;

  /** Null = begin with the entries of the first target. */
  private @Nullable Position position;
  /** True if the position has passed {@link #checkHistory}. */
  private boolean checked;
  private long targetNanos;
  /** Changes that were read since the target was opened. */
  private long targetChanges;
  /** The last call; null = none since the last seek. */
  private @Nullable Delivery call;
  /** True while a read is in progress, which then owns the position, the follower and {@link #undelivered}. */
  private boolean reading;
  /** The changes just before the position, until the next call finds that they have arrived. */
  private @Nullable ChangeBatch undelivered;
  /** Where to continue when the read in progress has ended; null = where that ends. */
  private volatile @Nullable Position movedTo;
  private volatile long waitEndNanos;
  /** Ends the wait for a write, because the call has changed or its time is over. */
  private volatile CompletableFuture<Boolean> wake = new CompletableFuture<>();
  private volatile boolean closed;

  /** @param held keeps what follows the position; null = it is kept elsewhere */
  ChangeReader(Feeds feeds, ColumnFamily family, KeyRange range, Set<ChangeOption> options,
      @Nullable Position position,
      @Nullable Snapshot held) {
    this.feeds = feeds;
    this.family = family;
    this.range = range;
    detail = options.contains(ChangeOption.PREVIOUS_VALUES)
        ? ChangeSource.Detail.PREVIOUS_VALUES
        : ChangeSource.Detail.VERSIONS;
    this.position = position;
    checked = position == null;
    follower = new ChangeFollower(feeds.store(), feeds.environment().timer(), family, range);
    follower.setBase(held);
    clock = feeds.environment().clock();
  }

  @Override
  public ChangeBatch next() {
    return Stages.await(nextAsync());
  }

  @Override
  public CompletionStage<ChangeBatch> nextAsync() {
    return nextAsync(MAX_WAIT);
  }

  @Override
  public CompletionStage<ChangeBatch> nextAsync(Duration wait) {
    long waitNanos = Math.clamp(TimeUnit.NANOSECONDS.convert(wait), 0, LONGEST_WAIT_NANOS);
    var next = new Delivery();
    Delivery last;
    boolean takesOver;
    synchronized (this) {
      if (closed) return CompletableFuture.failedFuture(closedException());
      last = call;
      takesOver = reading;
      if (last != null && !last.isAbandoned()) {
        if (reading) {
          return CompletableFuture.failedFuture(new InvalidArgumentException(
              "the stream is being read already; make one call at a time, or cancel the earlier one"));
        }
        undelivered = null;
      }
      call = next;
      reading = true;
      waitEndNanos = clock.nanos() + waitNanos;
    }
    if (takesOver) replace(last);
    else beginRead();
    return next.future();
  }

  /** Ends an abandoned call whose read is in progress. */
  private void replace(@Nullable Delivery abandoned) {
    if (abandoned != null) abandoned.future().cancel(false);
    wake.complete(true);
  }

  private void beginRead() {
    CompletionStage<ChangeBatch> read;
    try {
      read = (undelivered == null ? readBatch() : CompletableFuture.completedFuture(undelivered)).thenCompose(batch -> {
        undelivered = batch.changes().isEmpty() ? null : batch;
        return checkReader().thenRun(() -> onDelivering(batch)).thenApply(_ -> batch);
      });
    } catch (RuntimeException | Error e) {
      read = CompletableFuture.failedFuture(e);
    }
    var _ = read.whenComplete(FailStop.failing(error -> endRead(null, error), this::endRead));
  }

  private void endRead(@Nullable ChangeBatch batch, @Nullable Throwable error) {
    Delivery waiting;
    boolean again;
    synchronized (this) {
      waiting = call;
      again = movedTo != null && waiting != null && !closed;
      reading = again;
      if (movedTo instanceof Position next) continueAt(next);
      if (closed) follower.release();
    }
    if (waiting == null) return;
    if (again) beginRead();
    else if (error == null) waiting.complete(Objects.requireNonNull(batch));
    else waiting.future().completeExceptionally(Stages.cause(error));
  }

  /** Reads the batch after the position, and moves the position behind it. */
  CompletionStage<ChangeBatch> readBatch() {
    var read = new CompletableFuture<ChangeBatch>();
    readAfter(checked
        ? CompletableFuture.completedFuture(true)
        : checkHistory(Objects.requireNonNull(position)).thenRun(() -> checked = true), false, read);
    return read;
  }

  /** Fails if this reader may neither return a batch nor wait for one. The next call has the same changes. */
  CompletionStage<?> checkReader() {
    return CompletableFuture.completedFuture(true);
  }

  /** Called before a batch is returned. */
  void onDelivering(ChangeBatch batch) {}

  /** Notes that the caller has a batch, whatever it did with the future. */
  final synchronized void onReceived(ChangeBatch batch) {
    if (call != null) call.onSeen(batch);
  }

  /** Each wait for a write begins a new chain of stages. A single chain would grow for as long as the caller waits. */
  private void readAfter(CompletionStage<?> before, boolean isPresent, CompletableFuture<ChangeBatch> result) {
    before.thenCompose(_ -> read(isPresent))
        .whenComplete(FailStop.failing(result::completeExceptionally, (batch, error) -> {
          if (error != null) result.completeExceptionally(error);
          else if (batch.isPresent()) result.complete(batch.get());
          else readAfter(checkReader().thenCompose(_ -> awaitWrite()), true, result);
        }));
  }

  /** Fails if the reader may have changes that the store has lost. Called before the first read at a given position. */
  CompletionStage<?> checkHistory(Position given) {
    return feeds.source().checkHistory(given.held(), false);
  }

  /**
   * Completes with the next batch, or empty if the caller must wait for a write.
   *
   * @param isPresent true if the target was opened by this call
   */
  private CompletionStage<Optional<ChangeBatch>> read(boolean isPresent) {
    if (closed) return CompletableFuture.failedFuture(closedException());
    // Replaced first: a call that comes after the checks below then ends the wait.
    wake = new CompletableFuture<>();
    if (movedTo instanceof Position next) return CompletableFuture.completedFuture(Optional.of(batch(next, List.of())));
    Snapshot until = follower.target();
    if (until == null) return openTarget(Duration.ZERO).thenCompose(opened -> read(true));
    Position reached = position == null ? Position.before(range, until.timestamp()) : position;
    Position.Unread unread = reached.next(until.timestamp());
    if (unread == null) {
      if (reached.held() > until.timestamp()) {
        return CompletableFuture.failedFuture(new InvalidArgumentException("cannot continue after version "
            + reached.held() + ", which is after the present one, " + until.timestamp()));
      }
      if (clock.nanos() - waitEndNanos < 0) return CompletableFuture.completedFuture(Optional.empty());
      if (isPresent) return CompletableFuture.completedFuture(Optional.of(batch(reached, List.of())));
      return openTarget(Duration.ZERO).thenCompose(opened -> read(true));
    }
    Snapshot seen = unread.until() == until.timestamp() ? until : snapshotAt(unread.until());
    return feeds.source().read(family, unread.range(), unread.after(), seen, detail).thenCompose(page -> {
      Position next = reached.with(page.range(), page.version());
      position = next;
      targetChanges += page.changes().size();
      return page.changes().isEmpty() && clock.nanos() - waitEndNanos < 0
          ? read(isPresent)
          : CompletableFuture.completedFuture(Optional.of(batch(next, page.changes())));
    });
  }

  /** Returns the snapshot whose entries are copied. The position keeps its version. */
  private Snapshot snapshotAt(long version) {
    Snapshot known = follower.base();
    if (known != null && known.timestamp() == version) return known;
    Snapshot opened = feeds.source().snapshotAt(version);
    follower.setBase(opened);
    return opened;
  }

  private static ChangeBatch batch(Position reached, List<Change> changes) {
    return new ChangeBatch(changes, reached.resolved(), reached.encode());
  }

  /** Completes when the next target is open. */
  private CompletionStage<Void> awaitWrite() {
    long interval = Math.max(MIN_INTERVAL.toNanos(), feeds.source().intervalPerChange().toNanos() * targetChanges);
    long earliest = targetNanos + Math.min(interval, feeds.source().maxInterval().toNanos());
    CompletableFuture<Boolean> over = wake;
    CompletableFuture<?> write = follower.awaitWrite().toCompletableFuture();
    var limit = feeds.environment().timer().schedule(Duration.ofNanos(Math.max(0, waitEndNanos - clock.nanos())),
        () -> over.complete(true));
    return CompletableFuture.anyOf(write, over).whenComplete((written, error) -> limit.cancel()).thenCompose(ended -> {
      // Otherwise this wait would expire during the next call, which would then have to open a second target.
      if (!write.isDone()) follower.forgetWaits();
      return openTarget(Duration.ofNanos(earliest - clock.nanos()));
    });
  }

  private CompletionStage<Void> openTarget(Duration pause) {
    return follower.nextTarget(pause).thenAccept(opened -> {
      targetNanos = clock.nanos();
      targetChanges = 0;
    });
  }

  /** Continues at the same position with new snapshots. */
  final synchronized void forgetSnapshots() {
    follower.release();
  }

  /** Continues at another position. */
  final void moveTo(Position next) {
    Delivery last;
    synchronized (this) {
      last = call;
      if (reading && last != null && !last.isAbandoned())
        throw new InvalidArgumentException("the stream is waiting for changes; seek before or after that");
      call = null;
      if (!reading) {
        continueAt(next);
        return;
      }
      movedTo = next;
    }
    replace(last);
  }

  private void continueAt(Position next) {
    position = next;
    checked = false;
    undelivered = null;
    movedTo = null;
  }

  ClosedException closedException() {
    return new ClosedException("the stream of changes was closed");
  }

  @Override
  public void close() {
    Delivery waiting;
    synchronized (this) {
      if (closed) return;
      closed = true;
      waiting = reading ? call : null;
      // The read in progress uses the snapshots until its current step ends.
      if (!reading) follower.release();
    }
    if (waiting != null) waiting.future().completeExceptionally(closedException());
  }
}
