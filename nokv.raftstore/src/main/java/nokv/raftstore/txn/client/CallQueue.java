package nokv.raftstore.txn.client;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.raftstore.txn.server.Latches;
import nokv.spi.Environment;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How the calls of a client reach the regions
 *
 * Requests overtake each other, and a write that waits at a store until its deadline has an unknown outcome. So calls
 * wait here, where a refusal is certain.
 *
 * Order. A commit is sent when the earlier asynchronous ones with one of its keys have ended. Those that wait only for
 * each other travel together, as a `WriteSeries`.
 *
 * Windows. Each region has a window, so a region without a quorum holds up only its own calls. A window may have as
 * many places as all windows together leave free (dynamic thresholds: Choudhury and Hahne, 1998). One alone thus gets
 * half of them, and none is shut out. The memory of waiting calls is shared by the same rule, and asynchronous calls
 * beyond it are refused. Blocking ones are bounded by their threads.
 *
 * Time. A limit counts from the call, and a call is not sent in the last fifth of it. A call that holds no thread, or
 * is large, is not charged for the time in which its window has made progress: a burst may take longer than the limit.
 */
/** Orders and limits the reads or the commits of a client. Thread-safe. */
final class CallQueue {
  /** Twice the small calls that fill the groups of a log, and are a fraction of a second of work. */
  static final int PLACES = 1024;
  static final long MAX_HELD_BYTES = 256 << 20;
  /** Lets the threads of an application work in parallel beside any number of unavailable regions. */
  private static final int MIN_PLACES = 16;
  private static final int LAST_PART_OF_LIMIT = 5;

  /** The calls of one window. */
  static final class Lane {
    /** Those that wait only for their places. */
    private final ArrayDeque<Call<?>> ready = new ArrayDeque<>();
    private int calls;
    private int usedPlaces;
    private long heldBytes;
    private long lastSuccessNanos;
    /** Shrinks after a series that has stopped early, because each of its commits has cost a timestamp. */
    private int seriesLength = WriteSeries.MAX_COMMITS;
  }

  private final Environment environment;
  private final WriteSeries series;
  private final Latches<Call<?>> latches = new Latches<>();
  private final Map<Call.Window, Lane> lanes = new HashMap<>();
  /** Calls that have their places, for the task that sends them. */
  private final ArrayDeque<Call<?>> admitted = new ArrayDeque<>();
  private boolean sending;
  private int usedPlaces;
  private long heldBytes;
  private volatile boolean closed;

  CallQueue(Environment environment, WriteSeries series) {
    this.environment = environment;
    this.series = series;
  }

  /** Runs a blocking call. An interrupt ends its wait in this queue, but not that for the answer. */
  <T extends @Nullable Object> T await(Call<T> call) {
    return Stages.await(submit(call), () -> withdraw(call,
        new BusyException("interrupted while the call waited behind earlier ones; nothing was sent")));
  }

  /** Sends a call in its turn. Never throws. */
  <T extends @Nullable Object> CompletionStage<T> submit(Call<T> call) {
    var request = new Latches.LatchRequest<Call<?>>(call.keys, call.ranges, call.inSeries == null ? null : call,
        _ -> onTurn(call));
    boolean mayStart;
    synchronized (this) {
      Lane lane = lanes.computeIfAbsent(call.window(), _ -> new Lane());
      if (!call.blocking && lane.heldBytes > 0 && lane.heldBytes >= MAX_HELD_BYTES - heldBytes) {
        call.complete(null, new BusyException("calls of " + lane.heldBytes + " bytes are waiting for the same region; "
            + "nothing was sent. Wait for earlier calls, then try again"));
        return call.outcome;
      }
      if (lane.calls++ == 0) lane.lastSuccessNanos = call.beganNanos;
      call.lane = lane;
      call.latches = request;
      boolean hasTurn = latches.enqueue(request, call.latchesKeys);
      mayStart = hasTurn && lane.ready.isEmpty() && hasRoom(lane);
      if (mayStart) {
        takePlaces(call, 1);
        call.isDecided = true;
      } else {
        hold(call, 1);
        if (hasTurn) lane.ready.add(call);
        if (call.isWatched) watch(call);
      }
    }
    if (mayStart) runAlone(call, call.operation);
    return call.outcome;
  }

  /** Refuses the waiting calls when their turn comes. */
  void close() {
    closed = true;
  }

  private static Lane laneOf(Call<?> call) {
    return Objects.requireNonNull(call.lane);
  }

  private boolean hasRoom(Lane lane) {
    return lane.usedPlaces < Math.max(MIN_PLACES, PLACES - usedPlaces);
  }

  /** @param sign 1 to take, -1 to return */
  private void takePlaces(Call<?> call, int sign) {
    laneOf(call).usedPlaces += sign * call.places;
    usedPlaces += sign * call.places;
    assert laneOf(call).usedPlaces >= 0;
  }

  /** @param sign 1 when the call begins to wait, -1 when that ends */
  private void hold(Call<?> call, int sign) {
    if (call.blocking) return;
    laneOf(call).heldBytes += sign * call.bytes;
    heldBytes += sign * call.bytes;
    assert laneOf(call).heldBytes >= 0;
  }

  // Time

  /** Returns the part of a call's wait that does not count against its limit. */
  private static long creditNanos(Call<?> call) {
    if (call.window().kind() == Call.Kind.BLOCKING) return 0;
    return Math.max(0, laneOf(call).lastSuccessNanos - call.beganNanos);
  }

  /** Returns how much longer a call may wait. */
  private static long patienceNanos(Call<?> call) {
    return call.operation.router.remainingNanos() + creditNanos(call) - call.limitNanos / LAST_PART_OF_LIMIT;
  }

  private void watch(Call<?> call) {
    try {
      call.watch = environment.timer().schedule(Duration.ofNanos(Math.max(0, patienceNanos(call))), () -> onDue(call));
    } catch (RejectedExecutionException e) {
      // The store is being closed, which ends the calls before this one.
      closed = true;
    }
  }

  private void onDue(Call<?> call) {
    synchronized (this) {
      if (!call.isDecided && patienceNanos(call) > 0) {
        watch(call);
        return;
      }
    }
    withdraw(call, tooLate(call));
  }

  private synchronized NoKVException tooLate(Call<?> call) {
    if (laneOf(call).lastSuccessNanos > call.beganNanos) {
      return new BusyException("nothing was sent, because too many earlier calls wait for the same keys or region; try "
          + "again, or use fewer threads");
    }
    return new UnavailableException("nothing was sent, because earlier calls for the same keys or region have not "
        + "ended within raft.request_deadline; is a majority of its stores running?");
  }

  /** Fails a call unless it was sent. It keeps its place, so that the later ones still follow the earlier ones. */
  private void withdraw(Call<?> call, RuntimeException reason) {
    synchronized (this) {
      if (call.isDecided) return;
      call.isDecided = true;
    }
    if (reason instanceof UnavailableException) call.operation.router.onFailure();
    call.complete(null, reason);
  }

  // Sending

  private void onTurn(Call<?> call) {
    synchronized (this) {
      laneOf(call).ready.add(call);
      admit(laneOf(call));
    }
    sendAdmitted();
  }

  private void admit(Lane lane) {
    while (!lane.ready.isEmpty() && hasRoom(lane)) {
      Call<?> next = lane.ready.remove();
      hold(next, -1);
      takePlaces(next, 1);
      admitted.add(next);
    }
  }

  /** Sends on another thread, because this one may be an event loop, or deep in the failures of earlier calls. */
  private void sendAdmitted() {
    synchronized (this) {
      if (sending || admitted.isEmpty()) return;
      sending = true;
    }
    Runnable task = () -> {
      for (Call<?> next; (next = nextAdmitted()) != null;) send(next);
    };
    try {
      environment.io().execute(task);
    } catch (RejectedExecutionException e) {
      closed = true;
      task.run();
    }
  }

  private synchronized @Nullable Call<?> nextAdmitted() {
    sending = !admitted.isEmpty();
    return admitted.poll();
  }

  private void send(Call<?> call) {
    List<Call<?>> calls = decide(call);
    if (calls.isEmpty()) {
      withdraw(call, closed ? new ClosedException("the store was closed; nothing was sent") : tooLate(call));
      leave(call, false);
    } else if (calls.size() == 1) {
      runAlone(call, extended(call));
    } else {
      series.send(extended(call), calls.stream().map(each -> Objects.requireNonNull(each.inSeries)).toList())
          .thenAccept(outcome -> onSeriesEnded(calls, outcome));
    }
  }

  private synchronized Operation extended(Call<?> call) {
    return call.operation.extended(creditNanos(call), () -> {});
  }

  /** Returns a call that has waited and the followers that it takes along; none if it must not be sent. */
  private synchronized List<Call<?>> decide(Call<?> first) {
    if (first.isDecided || closed || patienceNanos(first) <= 0) return List.of();
    var calls = new ArrayList<Call<?>>(List.of(first));
    if (first.inSeries != null) {
      long[] room = {laneOf(first).seriesLength - 1, WriteSeries.MAX_BYTES - first.bytes};
      calls.addAll(latches.takeFollowers(Objects.requireNonNull(first.latches), next -> !next.isDecided
          && laneOf(next).equals(first.lane) && --room[0] >= 0 && (room[1] -= next.bytes) >= 0));
    }
    for (Call<?> call : calls) {
      call.isDecided = true;
      if (call.watch != null) call.watch.cancel();
      if (call.equals(first)) continue;
      hold(call, -1);
      // A series is one request.
      call.places = 0;
    }
    return calls;
  }

  private <T extends @Nullable Object> void runAlone(Call<T> call, Operation operation) {
    CompletionStage<T> sent;
    try {
      sent = call.work.apply(operation);
    } catch (RuntimeException | Error e) {
      sent = CompletableFuture.failedFuture(e);
    }
    sent.whenComplete((result, error) -> end(call, result, error));
  }

  private void onSeriesEnded(List<Call<?>> calls, WriteSeries.Outcome outcome) {
    int committed = outcome.versions().size();
    List<Call<?>> rest = calls.subList(committed, calls.size());
    synchronized (this) {
      laneOf(calls.getFirst()).seriesLength = Math.clamp(2L * committed, 2, WriteSeries.MAX_COMMITS);
      if (outcome.unknown() == null) rest.stream().skip(1).forEach(this::giveBack);
    }
    for (int i = 0; i < committed; i++) end(asCommit(calls.get(i)), outcome.versions().get(i), null);
    if (outcome.unknown() != null) rest.forEach(call -> end(call, null, outcome.unknown()));
    else if (!rest.isEmpty()) runAlone(rest.getFirst(), extended(rest.getFirst()));
  }

  @SuppressWarnings("unchecked") // only commits join a series, and their result is the version
  private static Call<Long> asCommit(Call<?> call) {
    return (Call<Long>) call;
  }

  private void giveBack(Call<?> call) {
    latches.giveBack(Objects.requireNonNull(call.latches));
    call.isDecided = false;
    call.places = 1;
    hold(call, 1);
    if (call.isWatched) watch(call);
  }

  private <T extends @Nullable Object> void end(Call<T> call, @Nullable T result, @Nullable Throwable error) {
    try {
      leave(call, error == null || !isOutage(Stages.cause(error)));
    } finally {
      call.complete(result, error == null ? null : Stages.cause(error));
    }
  }

  private static boolean isOutage(Throwable failure) {
    return failure instanceof UnavailableException || failure instanceof OutcomeUnknownException;
  }

  /** @param wasAnswered true if its region has made progress */
  private void leave(Call<?> call, boolean wasAnswered) {
    synchronized (this) {
      Lane lane = laneOf(call);
      takePlaces(call, -1);
      if (wasAnswered) lane.lastSuccessNanos = environment.clock().nanos();
      if (--lane.calls == 0) lanes.remove(call.window());
      admit(lane);
    }
    if (call.latchesKeys) latches.release(Objects.requireNonNull(call.latches));
    sendAdmitted();
  }
}
