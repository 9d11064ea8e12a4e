package nokv.protocol.resp.server.execution;

import java.util.Collection;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.limit.Plan;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;

/** What waits in a {@link WriteQueue}: a task, or the next requests of a pipeline that may share a commit. */
final class WriteJob {
  /** A job takes no further requests of its pipeline beyond this size. */
  static final long MAX_BYTES = 4 << 20;

  /**
   * Jobs with keys of their own that may share a batch.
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
  Plan plan;
  /**
   * The keys that the job owns while it runs, as clients name them, of any database; null = it is exclusive, or the
   * writer of a node.
   */
  @Nullable
  Set<ByteString> keys;
  /** Collected on demand: the writer needs them only beside a long request. */
  private @Nullable Set<ByteString> declared;
  /** Equal for jobs that may share a batch; null = it runs in a batch of its own. */
  @Nullable
  Object group;
  /** The number of {@link WriteQueue#LARGE_SLOTS} that it occupies. */
  int slots;
  private @Nullable Deferral deferral;
  /** Its place in the queue, which it keeps if a batch returns it unexecuted. */
  long ticket;
  /** When the time limit of its requests began. */
  long sinceNanos;
  /** The time limit of a pipeline whose earlier requests have timed out; null = none has. */
  @Nullable
  RequestDeadline shortenedDeadline;

  /** Creates a job without requests that runs between the commands on some keys. */
  WriteJob(@Nullable Runnable task, Plan plan, Collection<ByteString> keys, StoreLocation location) {
    this.pipeline = null;
    this.task = task;
    this.plan = plan;
    this.declared = new HashSet<>(keys);
    if (location.ownsKeys(plan, true)) this.keys = declared;
  }

  /** @param deferral the last one of the pipeline; null = it has had none */
  WriteJob(Pipeline pipeline, StoreLocation location, @Nullable Deferral deferral, long sinceNanos) {
    this.pipeline = pipeline;
    this.task = null;
    this.deferral = deferral;
    this.sinceNanos = sinceNanos;
    Request first = pipeline.requests.get(pipeline.next);
    Deferral own = deferralOf(pipeline.next);
    plan = Planner.plan(first, own, location.isPrompt(pipeline), location.limits().bytes());
    end = pipeline.next + 1;
    if (plan.isShared() && first.sharesCommit()) {
      group = first.access() == Access.SCRIPT ? Access.SCRIPT : Access.SERIAL;
      bytes = first.bytes();
      addFollowingRequests(pipeline, location.limits());
    } else if (Planner.needsSlot(first, own)) {
      slots = 1;
    }
    if (!location.ownsKeys(plan, first.isConfined())) return;
    if (group != null) groupByRegions(pipeline, location);
    keys = declaredKeys();
  }

  /** Returns true if it runs as the writer of a node, which owns all keys except those of long requests. */
  boolean isWriter() {
    return keys == null && plan != Plan.EXCLUSIVE;
  }

  private @Nullable Deferral deferralOf(int index) {
    return deferral != null && deferral.index() == index ? deferral : null;
  }

  /** Returns the fetch after which the job joins the queue; null = it joins at once. */
  @Nullable
  CompletionStage<?> fetch() {
    Deferral own = deferralOf(Objects.requireNonNull(pipeline).next);
    return own == null || plan == Plan.ALONE ? null : own.fetch();
  }

  /** Adds the requests that may share a commit with the first one. */
  private void addFollowingRequests(Pipeline from, StoreLocation.BatchLimits limits) {
    for (; end < from.requests.size() && end - from.next < limits.jobRequests() && bytes < MAX_BYTES; end++) {
      Request request = from.requests.get(end);
      if (!request.sharesCommit()) return;
      // A script joins only a job that begins with one, so that a pipeline of scripts is one commit.
      if (request.access() == Access.SCRIPT && from.nextAccess() != Access.SCRIPT) return;
      // WATCH needs the versions of the pipeline's earlier writes, which they get only with their commit.
      if (request.command() != null && request.command().has(Flag.WATCHES)) return;
      Deferral own = deferralOf(end);
      if (own != null && own.isFetching()) return;
      if (Planner.plan(request, own, plan == Plan.LOOP, limits.bytes()) != plan) return;
      bytes += request.bytes();
    }
  }

  private void groupByRegions(Pipeline from, StoreLocation location) {
    var own = new HashSet<ByteString>();
    var touched = new HashSet<Long>();
    boolean blind = true;
    for (Request request : from.requests.subList(from.next, end)) {
      blind &= request.access() == Access.BLIND || request.access().compareTo(Access.READ) < 0;
      request.forEachKey((key, database) -> {
        if (own.add(new ByteString(key))) touched.add(location.regionOf(RedisKey.metadata(key, database)));
      });
    }
    declared = own;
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
    if (plan.isShared()) plan = Plan.BATCH;
  }

  PipelineSlice slice() {
    Pipeline from = Objects.requireNonNull(pipeline);
    return new PipelineSlice(from, from.next, end, sinceNanos, deferral);
  }
}
