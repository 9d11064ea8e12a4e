package nokv.protocol.resp.server.execution;

import io.netty.channel.EventLoop;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.limit.Plan;
import nokv.protocol.resp.commands.storage.cache.ElementReader;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.LoopScope;
import org.jspecify.annotations.Nullable;

/**
 * Executes short reads of a cluster for one event loop. All that wait share one snapshot, and no thread waits for it.
 * If a replica is here, they run on it, and again with the same snapshot after a miss. Otherwise their keys are fetched
 * first, with one request for each region.
 *
 * <p>While many reads are on their way, the next ones gather. If the answer is late, each pipeline continues alone, so
 * that a region without a leader stalls no other. Confined to the event loop.
 */
final class SnapshotBatcher {
  private static final int MAX_PIPELINE_KEYS = 64;
  private static final int MAX_KEYS = 1024;
  private static final int MIN_BUSY_PIPELINES = 4;
  private static final long TIMEOUT_MILLIS = 250;

  /** @param keys the encoded keys of the metadata records to fetch first */
  private record Read(Pipeline pipeline, List<byte[]> keys) {}

  private record SharedSnapshot(Snapshot snapshot, AtomicInteger readers) {
    void release() {
      if (readers.decrementAndGet() == 0) snapshot.close();
    }
  }

  private final ReadExecutor reads;
  private final KvStore store;
  private final Call call;
  private final EventLoop loop;
  private final Consumer<Pipeline> fallback;
  private final LoopScope scope = new LoopScope();
  private final ArrayDeque<Read> waiting = new ArrayDeque<>();
  private boolean scheduled;
  /** The number of pipelines whose keys are on their way. */
  private int fetching;

  /** @param fallback executes the rest of a pipeline without the snapshot */
  SnapshotBatcher(ReadExecutor reads, KvStore store, Call call, EventLoop loop, Consumer<Pipeline> fallback) {
    this.reads = reads;
    this.store = store;
    this.call = call;
    this.loop = loop;
    this.fallback = fallback;
  }

  /** Takes a short pipeline that will find a replica in this process. */
  void readHere(Pipeline pipeline) {
    waiting.add(new Read(pipeline, List.of()));
    schedule();
  }

  /** Takes a pipeline that reads a few metadata records and nothing else; returns false for any other. */
  boolean offer(Pipeline pipeline) {
    if (GetBatcher.accepts(pipeline)) return false;
    if (!pipeline.isPromptOnCluster() || pipeline.readsElements() || pipeline.requests.size() > MAX_PIPELINE_KEYS) {
      return false;
    }
    var keys = new ArrayList<byte[]>();
    for (Request request : pipeline.requests.subList(pipeline.next, pipeline.requests.size())) {
      request.forEachKey((key, database) -> keys.add(RedisKey.metadata(key, database)));
    }
    // A single key needs no timestamp.
    if (keys.size() < 2 || keys.size() > MAX_PIPELINE_KEYS) return false;
    waiting.add(new Read(pipeline, keys));
    schedule();
    return true;
  }

  private void schedule() {
    if (scheduled || waiting.isEmpty() || fetching >= MIN_BUSY_PIPELINES && waiting.size() < MAX_KEYS) return;
    scheduled = true;
    onLoop(this::fetch);
  }

  /** Thread-safe. */
  private void onLoop(Runnable step) {
    loop.execute(reads.guard(step));
  }

  private void fetch() {
    scheduled = false;
    var pipelines = new ArrayList<Pipeline>();
    var keys = new ArrayList<byte[]>();
    while (!waiting.isEmpty() && keys.size() < MAX_KEYS && pipelines.size() < MAX_KEYS) {
      Read next = waiting.remove();
      pipelines.add(next.pipeline);
      keys.addAll(next.keys);
    }
    fetching += pipelines.size();
    var fetched = new CompletableFuture<@Nullable Snapshot>();
    Future<?> timeout = loop.schedule(() -> fetched.complete(null), TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    try {
      scope.run(() -> store.snapshotAsync().whenComplete((snapshot, failure) -> {
        if (snapshot == null) fetched.complete(null);
        else read(snapshot, keys, fetched);
      }));
    } catch (RuntimeException e) { // each pipeline finds out its own error
      fetched.complete(null);
    }
    var _ = fetched.thenAccept(snapshot -> {
      timeout.cancel(false);
      try {
        onLoop(() -> reply(pipelines, snapshot));
      } catch (RejectedExecutionException e) { // the server has stopped
        if (snapshot != null) snapshot.close();
        for (Pipeline pipeline : pipelines) pipeline.connection.onExecuted(pipeline);
      }
    });
    schedule();
  }

  private static void read(Snapshot snapshot, List<byte[]> keys, CompletableFuture<@Nullable Snapshot> fetched) {
    snapshot.prefetch(ColumnFamily.REDIS, keys);
    ElementReader.arrival(snapshot, keys).whenComplete((read, failure) -> {
      if (!fetched.complete(snapshot)) snapshot.close();
    });
  }

  /** @param snapshot null = the keys have not arrived */
  private void reply(List<Pipeline> pipelines, @Nullable Snapshot snapshot) {
    fetching -= pipelines.size();
    if (snapshot == null) {
      pipelines.forEach(fallback);
    } else {
      var shared = new SharedSnapshot(snapshot, new AtomicInteger(pipelines.size()));
      for (Pipeline pipeline : pipelines) execute(pipeline, shared, EventLoopReader.MAX_MISSES);
    }
    schedule();
  }

  private void execute(Pipeline pipeline, SharedSnapshot shared, int missesLeft) {
    call.view.useSnapshot(shared.snapshot);
    call.keys.limit.begin(Plan.LOOP);
    RerunException obstacle = MemoryOnly.call(() -> reads.attempt(pipeline, call, false));
    call.view.leaveSnapshot();
    if (obstacle != null && missesLeft > 0 && isWorthWaiting(pipeline, obstacle)) {
      obstacle.fetch().whenComplete((data, failure) -> repeat(pipeline, shared, missesLeft - 1));
      return;
    }
    shared.release();
    if (obstacle != null) fallback.accept(pipeline);
  }

  /** A task fetches the keys of several requests together. The leader answers a GET without waiting for commits. */
  private static boolean isWorthWaiting(Pipeline pipeline, RerunException obstacle) {
    return obstacle.fillsCache()
        ? pipeline.requests.size() == 1
        : obstacle.reason() == RerunException.Reason.PENDING_COMMIT && !GetBatcher.accepts(pipeline);
  }

  /** Thread-safe. */
  private void repeat(Pipeline pipeline, SharedSnapshot shared, int missesLeft) {
    try {
      onLoop(() -> execute(pipeline, shared, missesLeft));
    } catch (RejectedExecutionException e) { // the server has stopped
      shared.release();
      pipeline.connection.onExecuted(pipeline);
    }
  }
}
