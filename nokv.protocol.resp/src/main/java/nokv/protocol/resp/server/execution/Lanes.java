package nokv.protocol.resp.server.execution;

import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import nokv.protocol.resp.commands.limit.Plan;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.server.connection.ClientMemoryLimiter;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.spi.Clock;
import nokv.spi.internal.fetch.MemoryOnly;
import nokv.spi.txn.Footprint;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How one batch uses several processors
 *
 * The requests of a batch are divided into groups that share no written key (`RequestGroups`). The thread of the batch
 * and some others each take one group after another, and execute its requests in order, in a transaction of their own
 * on the batch's snapshot (`Lane`). The batch then takes over their writes, and their replies and events in the order
 * of the requests. Requests on different keys commute, so the result is that of executing them one by one, in one
 * commit.
 *
 * The lanes leave the batch untouched until all have succeeded. So every obstacle has the same answer: after a miss, a
 * long command or a script's undeclared key, the batch executes the requests itself, and lanes pause (`LanePlanner`).
 *
 * Batches that run at the same time, each with its own commit, would not serve pipelines. A few pipelines of some dozen
 * keys nearly always share one, and their parts would have to commit in order, each with its own sync.
 */
/** Executes the requests of a batch on several threads, if that saves time. Thread-safe. */
public final class Lanes {
  private static final Logger LOG = LoggerFactory.getLogger(Lanes.class);
  /** Lanes give up when they have taken so many times as long as a batch may. */
  private static final int PATIENCE = 5;

  final LanePlanner planner;
  private final StoreLocation location;
  private final Supplier<Keyspace> keyspaces;
  private final CommandRunner runner;
  private final ClientMemoryLimiter memory;
  private final Clock clock;

  /** @param keyspaces create keyspaces without listeners */
  public Lanes(int maxLanes, StoreLocation location, Supplier<Keyspace> keyspaces, CommandRunner runner,
      ClientMemoryLimiter memory) {
    this.planner = new LanePlanner(maxLanes, location.limits());
    this.location = location;
    this.keyspaces = keyspaces;
    this.runner = runner;
    this.memory = memory;
    this.clock = runner.context().clock();
  }

  /**
   * Executes the first requests of the slices, or all, and updates the progress of each slice.
   *
   * @param batch has a transaction without writes
   * @return false if the batch must execute them itself; nothing has changed then
   */
  boolean execute(List<PipelineSlice> slices, int count, Plan plan, Keyspace batch) {
    long startNanos = clock.nanos();
    RequestGroups groups = RequestGroups.of(slices, planner.requestsFor(count));
    if (groups == null || groups.size() <= 1 || !new Attempt(groups, plan, batch).run(count, slices)) {
      planner.onLost();
      return false;
    }
    planner.onMerged(groups.requests.size(), clock.nanos() - startNanos);
    runner.metrics().parallelBatches.inc();
    return true;
  }

  /** The lanes of one batch. */
  private final class Attempt {
    private final RequestGroups groups;
    private final Plan plan;
    private final Keyspace batch;
    private final long batchMillis;
    private final long endNanos = clock.nanos() + PATIENCE * location.limits().nanos();
    private final AtomicInteger taken = new AtomicInteger();
    /** The threads that may have taken a group; 0 = the attempt is over. One that has not begun delays no batch. */
    private final AtomicInteger working = new AtomicInteger(1);
    private final CompletableFuture<Boolean> ended = new CompletableFuture<>();
    private final Queue<Lane> lanes = new ConcurrentLinkedQueue<>();
    private volatile boolean failed;

    Attempt(RequestGroups groups, Plan plan, Keyspace batch) {
      this.groups = groups;
      this.plan = plan;
      this.batch = batch;
      this.batchMillis = batch.view.now();
    }

    boolean run(int count, List<PipelineSlice> slices) {
      try {
        try {
          // Not on virtual threads: an event loop may wait for them, and scripts would occupy all carriers.
          Executor threads = runner.context().environment().syncs();
          for (int i = 1; i < Math.min(count, groups.size()); i++) threads.execute(this::help);
          work();
        } catch (RejectedExecutionException e) { // the server has stopped
          failed = true;
        } finally {
          leave();
          ended.join();
        }
        return !failed && merge(slices);
      } finally {
        lanes.forEach(Lane::close);
      }
    }

    private void help() {
      if (working.getAndUpdate(threads -> threads == 0 ? 0 : threads + 1) == 0) return;
      try {
        work();
      } finally {
        leave();
      }
    }

    private void leave() {
      if (working.decrementAndGet() == 0) ended.complete(true);
    }

    private void work() {
      int group = taken.getAndIncrement();
      if (group >= groups.size() || failed) return;
      ClientMemoryLimiter.ReadReservation values = memory.threadReservation();
      values.begin();
      try {
        var lane = new Lane(runner, keyspaces.get(), batch);
        lanes.add(lane);
        if (lane.isWrapped()) failed = true;
        lane.begin(batch, batchMillis, plan, memory.headroomBytes());
        MemoryOnly.run(() -> executeGroups(lane, group));
        if (groups.isViolatedBy(lane.writes())) failed = true;
      } catch (RuntimeException | Error e) {
        // The batch meets the same obstacle, and knows what to do.
        LOG.debug("a lane has given up: {}", e.toString());
        failed = true;
      } finally {
        values.end();
      }
    }

    private void executeGroups(Lane lane, int first) {
      for (int group = first; group < groups.size(); group = taken.getAndIncrement()) {
        for (LaneRequest each = groups.first(group); each != null; each = each.next) {
          long now = clock.nanos();
          if (now - endNanos > 0) failed = true;
          if (failed) return;
          lane.execute(each, now);
        }
      }
    }

    private boolean merge(List<PipelineSlice> slices) {
      Footprint commit = Lane.footprintOf(batch);
      if (lanes.stream().mapToLong(Lane::bytes).sum() > commit.freeBytes()) return false;
      try {
        for (LaneRequest each : groups.requests) each.copyReply();
      } catch (ReplyWriter.OutputLimitException e) {
        slices.forEach(PipelineSlice::rewind);
        return false;
      }
      for (PipelineSlice slice : slices) slice.to = slice.from;
      for (LaneRequest each : groups.requests) each.addTo(batch.changes);
      for (Lane lane : lanes) lane.addTo(batch.changes, commit);
      return true;
    }
  }
}
