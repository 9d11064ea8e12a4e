package nokv.protocol.resp.server.execution;

import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.data.RedisKey;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.txn.RegionLookup;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;

/** What waits in a {@link WriteQueue}: a task, or the next requests of a pipeline that may share a commit. */
final class WriteJob {
  private static final long NODE_BATCH_BYTES = 4 << 20;
  /** Keeps a commit below the size for which a cluster opens a connection of its own. */
  private static final long CLUSTER_BATCH_BYTES = 192 << 10;
  /** A request with more arguments takes milliseconds, so it runs alone. */
  private static final int MAX_SHARED_ARGUMENTS = 8192;
  /** On a cluster, larger parts of a pipeline cost more in conflicts than they save in commits. */
  private static final int MAX_CLUSTER_REQUESTS = 256;

  /**
   * Jobs of a cluster that may share a batch.
   *
   * @param kind {@link Access#BLIND}, which has no conflicts as long as it is not mixed with reads,
   *     {@link Access#SERIAL} or {@link Access#SCRIPT}
   */
  private record Group(Access kind, Set<Long> regions) {}

  /** One of these three says what to do. The key is one whose blocked requests are executed again. */
  final @Nullable Pipeline pipeline;
  final @Nullable Runnable task;
  @Nullable
  ByteString awaitedKey;
  /** End of the requests in the pipeline. */
  private int end;
  /** Approximate size of the requests. */
  long bytes;
  /** The keys that the job owns while it runs, as clients name them, of any database; null = all. */
  @Nullable
  Set<ByteString> keys;
  /** True if it runs as the writer of a node, which owns all keys except those of long requests. */
  boolean isWriter;
  /** Collected on demand: the writer needs them only beside a long request. */
  private @Nullable Set<ByteString> declared;
  /** Equal for jobs that may share a batch; null = this one runs alone. */
  @Nullable
  Object group;
  /** True if an event loop may try to execute it. */
  boolean prompt;
  /** True for one request that may wait for reads and take any time. */
  boolean isLong;
  /** The number of {@link WriteQueue#LARGE_SLOTS} that it occupies. */
  int slots;
  /** The job joins the queue after this; null = at once. */
  @Nullable
  CompletionStage<?> fetch;
  private @Nullable Deferral deferral;
  /** When the time limit of its requests began. */
  long sinceNanos;
  /** The time limit of a pipeline whose earlier requests have timed out; null = none has. */
  @Nullable
  RequestDeadline shortenedDeadline;

  /** Returns the size beyond which a batch takes no further jobs. */
  static long batchBytes(StoreLocation location) {
    return location.isCluster ? CLUSTER_BATCH_BYTES : NODE_BATCH_BYTES;
  }

  WriteJob(@Nullable Runnable task, @Nullable Set<ByteString> keys) {
    this.pipeline = null;
    this.task = task;
    this.keys = keys;
  }

  /** Creates a job without requests that runs between the commands on some keys. */
  static WriteJob between(@Nullable Runnable task, List<ByteString> keys, StoreLocation location) {
    var job = new WriteJob(task, null);
    job.declared = new HashSet<>(keys);
    if (location.isCluster) job.keys = job.declared;
    else job.isWriter = true;
    return job;
  }

  /** @param deferral the last one of the pipeline; null = it has had none */
  WriteJob(Pipeline pipeline, StoreLocation location, @Nullable Deferral deferral, long sinceNanos) {
    this.pipeline = pipeline;
    this.task = null;
    this.deferral = deferral;
    this.sinceNanos = sinceNanos;
    Request first = pipeline.requests.get(pipeline.next);
    boolean deferred = deferral != null && deferral.index() == pipeline.next;
    fetch = deferred ? Objects.requireNonNull(deferral).fetch() : null;
    isLong = deferred && fetch == null || pipeline.prepared != null || isLarge(first, pipeline, location);
    boolean hasManyElements = first.args().length > MAX_SHARED_ARGUMENTS
        || deferred && Objects.requireNonNull(deferral).isLarge();
    slots = hasManyElements && first.isConfined() ? 1 : 0;
    boolean alone = isLong || first.access().compareTo(Access.ALONE) >= 0;
    end = alone ? pipeline.next + 1 : sharedEnd(pipeline, location);
    prompt = !alone && location.isPrompt(pipeline);
    group = alone ? null : first.access() == Access.SCRIPT ? Access.SCRIPT : Access.SERIAL;
    if (alone && first.sweeps()) return;
    if (location.isCluster) groupByRegions(pipeline, location.regions);
    else if (isLong && first.isConfined()) keys = declaredKeys();
    else isWriter = true;
  }

  /** Returns true if a request is known to take long before it has been tried. */
  private static boolean isLarge(Request request, Pipeline pipeline, StoreLocation location) {
    long maxBytes = batchBytes(location);
    return request.args().length > MAX_SHARED_ARGUMENTS || pipeline.bytes() > maxBytes && request.bytes() > maxBytes
        || request.readsAnyKeys();
  }

  /** Returns the end of the requests that go with the next one, and adds up their size. */
  private int sharedEnd(Pipeline from, StoreLocation location) {
    // The requests after a script are part of its job, so that a pipeline of scripts is one commit.
    int limit = from.endBefore(from.nextAccess() == Access.SCRIPT ? Access.ALONE : Access.SCRIPT);
    if (location.isCluster) limit = Math.min(limit, from.next + MAX_CLUSTER_REQUESTS);
    if (deferral != null && deferral.index() > from.next && deferral.isPending()) {
      limit = Math.min(limit, deferral.index());
    }
    int at = from.next;
    for (; at < limit && bytes < NODE_BATCH_BYTES && !isLarge(from.requests.get(at), from, location); at++) {
      bytes += from.requests.get(at).bytes();
    }
    return at;
  }

  private void groupByRegions(Pipeline from, RegionLookup regions) {
    var own = new HashSet<ByteString>();
    var touched = new HashSet<Long>();
    boolean blind = true;
    for (Request request : from.requests.subList(from.next, end)) {
      blind &= request.access() == Access.BLIND || request.access().compareTo(Access.READ) < 0;
      request.forEachKey((key, database) -> {
        if (own.add(new ByteString(key))) touched.add(regions.regionOf(RedisKey.metadata(key, database)));
      });
    }
    keys = own;
    if (group instanceof Access kind) group = new Group(blind ? Access.BLIND : kind, touched);
  }

  /** Returns the keys that the requests or the task name. */
  Set<ByteString> declaredKeys() {
    if (declared != null) return declared;
    Pipeline from = Objects.requireNonNull(pipeline);
    var found = new HashSet<ByteString>();
    for (int i = from.next; i < end; i++) from.requests.get(i).forEachKey((key, _) -> found.add(new ByteString(key)));
    declared = found;
    return found;
  }

  /** Lets the job share no commit, because it may fail or wait. */
  void isolate() {
    group = null;
    prompt = false;
  }

  PipelineSlice slice() {
    Pipeline from = Objects.requireNonNull(pipeline);
    return new PipelineSlice(from, from.next, end, sinceNanos, deferral);
  }
}
