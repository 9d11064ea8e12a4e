package nokv.raftstore.txn.client;

import com.codahale.metrics.Counter;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import nokv.api.UnavailableException;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.SafeIndexRequest;
import nokv.raftstore.proto.SafeIndexResult;
import nokv.raftstore.store.peer.Replica;
import nokv.raftstore.store.peer.ReplicaTable;
import nokv.raftstore.txn.server.SafeIndex;
import nokv.runtime.fetch.FollowerReplica;
import nokv.spi.Environment;
import nokv.spi.txn.LoopScope;
import org.jspecify.annotations.Nullable;

/**
 * The follower's part of {@link SafeIndex}: gets timestamps from the primary, and waits until the replicas of this
 * store can be read at them. All callers that wait share one request.
 *
 * <p>After a failed request or a late replica, reads go to the leader. They return when a probe has succeeded, for
 * which no client waits. Thread-safe; never blocks the caller.
 */
public final class SafeIndexClient implements FollowerReplica {
  private static final Duration ANSWER_TIMEOUT = Duration.ofMillis(100);
  /** A sound follower is at most one sync behind its leader. */
  private static final Duration APPLY_TIMEOUT = Duration.ofMillis(20);
  /** Shorter than the time for which a leader does not spare a follower that reads. */
  private static final long PROBE_INTERVAL_NANOS = 50_000_000;

  /** @param index null = the replicas cannot be read at the timestamp */
  record Grant(long timestamp, @Nullable SafeIndex index) {}

  private static final String PART = "the reads of a follower";

  private final Environment environment;
  private final Network network;
  private final long storeId;
  private final ReplicaTable table;
  private final LongSupplier primary;
  private final BooleanSupplier slowDisk;
  private final Counter granted;
  private final Counter missed;
  private final ArrayDeque<CompletableFuture<Grant>> waiting = new ArrayDeque<>();
  private boolean requesting;
  private volatile boolean current;
  private volatile long nextProbeNanos;

  /**
   * @param primary returns the id of the store that leads all regions; 0 = none is known
   * @param slowDisk returns true while the primary should answer the reads of this store
   */
  public SafeIndexClient(Environment environment, Network network, long storeId, ReplicaTable table,
      LongSupplier primary, BooleanSupplier slowDisk) {
    this.environment = environment;
    this.network = network;
    this.storeId = storeId;
    this.table = table;
    this.primary = primary;
    this.slowDisk = slowDisk;
    granted = environment.metrics().counter("client.safe_indexes");
    missed = environment.metrics().counter("client.safe_indexes_missed");
    nextProbeNanos = environment.clock().nanos();
  }

  /** Like {@link #isReadable}, but starts no probe. */
  public boolean isInUse() {
    return current && isEligible();
  }

  private boolean isEligible() {
    long leading = primary.getAsLong();
    return leading != 0 && leading != storeId && !slowDisk.getAsBoolean() && !table.completeCopy().isEmpty();
  }

  @Override
  public boolean isReadable() {
    if (!isEligible()) return false;
    if (current) return true;
    long now = environment.clock().nanos();
    if (now - nextProbeNanos >= 0) {
      nextProbeNanos = now + PROBE_INTERVAL_NANOS;
      var _ = next();
    }
    return false;
  }

  /** Completes with a new timestamp, or fails if the primary gives none in time. */
  CompletableFuture<Grant> next() {
    var grant = new CompletableFuture<Grant>();
    synchronized (this) {
      waiting.add(grant);
      if (requesting) return grant;
      requesting = true;
    }
    LoopScope.defer(() -> environment.failStop().run(PART, this::requestForWaiting));
    return grant;
  }

  private void requestForWaiting() {
    var callers = new ArrayList<CompletableFuture<Grant>>();
    synchronized (this) {
      while (!waiting.isEmpty() && callers.size() < SafeIndex.MAX_TIMESTAMPS) callers.add(waiting.remove());
      requesting = !callers.isEmpty();
      if (!requesting) return;
    }
    List<Replica> replicas = table.completeCopy();
    request(replicas, SafeIndexRequest.newBuilder().setTimestamps(callers.size()))
        .whenComplete(environment.failStop().guard(PART, (answer, failure) -> {
          if (failure != null) {
            failAll(callers, failure);
            return;
          }
          requestForWaiting();
          awaitApplied(replicas, answer).whenComplete(environment.failStop().guard(PART, (applied, late) -> {
            onOutcome(late);
            SafeIndex index = late == null
                ? new SafeIndex(replicas, answer, () -> afterCommits(replicas, answer), slowDisk)
                : null;
            for (int i = 0; i < callers.size(); i++) callers.get(i).complete(new Grant(answer.getTimestamps(i), index));
          }));
        }));
  }

  /** Also fails the callers that came meanwhile, which would wait as long again. */
  private void failAll(List<CompletableFuture<Grant>> callers, Throwable failure) {
    onOutcome(failure);
    synchronized (this) {
      callers.addAll(waiting);
      waiting.clear();
      requesting = false;
    }
    for (var caller : callers) caller.completeExceptionally(failure);
  }

  private CompletionStage<SafeIndexResult> afterCommits(List<Replica> replicas, SafeIndexResult first) {
    return request(replicas, SafeIndexRequest.newBuilder().setVersion(Collections.max(first.getTimestampsList())))
        .thenCompose(second -> awaitApplied(replicas, second).thenApply(_ -> second))
        .whenComplete((second, failure) -> onOutcome(failure));
  }

  private void onOutcome(@Nullable Throwable failure) {
    if (failure != null) nextProbeNanos = environment.clock().nanos() + PROBE_INTERVAL_NANOS;
    current = failure == null;
    (failure == null ? granted : missed).inc();
  }

  private CompletionStage<SafeIndexResult> request(List<Replica> replicas, SafeIndexRequest.Builder request) {
    for (Replica each : replicas) {
      request.addReplicas(SafeIndexRequest.Replica.newBuilder().setRegionId(each.region().getId())
          .setEpoch(each.region().getEpoch()).setApplied(each.appliedIndex()));
    }
    long leading = primary.getAsLong();
    if (leading == 0) return CompletableFuture.failedFuture(new UnavailableException("no primary is known"));
    var message = Request.newBuilder().setSafeIndex(request.setStoreId(storeId)).build();
    return network.call(leading, message, ANSWER_TIMEOUT).thenApply(response -> {
      if (response.hasSafeIndex()) return response.getSafeIndex();
      throw new UnavailableException("store " + leading + " gave no safe index: " + response.getRegionError());
    });
  }

  /** Fails if a replica is late. */
  private CompletionStage<?> awaitApplied(List<Replica> replicas, SafeIndexResult answer) {
    var waits = new ArrayList<CompletableFuture<?>>();
    for (int i = 0; i < replicas.size(); i++) {
      SafeIndexResult.Position needed = answer.getPositions(i);
      if (replicas.get(i).appliedIndex() < needed.getIndex()) waits.add(replicas.get(i).awaitApplied(needed));
    }
    CompletableFuture<?> all = CompletableFuture.allOf(waits.toArray(CompletableFuture<?>[]::new));
    if (all.isDone()) return all;
    // It also ends when the timer stops with the store.
    environment.timer().completeAfter(APPLY_TIMEOUT).whenComplete((late, closed) -> {
      for (var wait : waits) wait.cancel(false);
    });
    return all;
  }
}
