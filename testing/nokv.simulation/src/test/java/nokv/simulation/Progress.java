package nokv.simulation;

import static nokv.simulation.world.World.SECOND;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import nokv.raftstore.proto.Region;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.World;

/**
 * Demands during the load that the stores of a region finish their work while they are healthy. The next fault or
 * change would free most stuck merges and replicas, so both wait as soon as some work seems to be stuck.
 */
final class Progress {
  /** Election timeouts after which work seems to be stuck. */
  private static final int SUSPECT_ELECTIONS = 4;

  private final Cluster cluster;
  private final World world;
  private final Faults faults;
  /** By work: since when it has not advanced, although its stores were healthy. */
  private final Map<String, Long> since = new LinkedHashMap<>();

  Progress(Cluster cluster, Faults faults) {
    this.cluster = cluster;
    this.faults = faults;
    world = cluster.world;
  }

  /** Called at least once in each election timeout. Blocks while some work seems to be stuck. */
  void check() {
    List<String> work = unfinished();
    since.keySet().retainAll(work);
    for (String each : work) {
      long stuckNanos = world.now() - since.computeIfAbsent(each, _ -> world.now());
      if (stuckNanos < SUSPECT_ELECTIONS * cluster.settings.electionNanos) continue;
      faults.lull(() -> await(each));
      return;
    }
  }

  private List<String> unfinished() {
    var work = new ArrayList<String>();
    for (Region region : cluster.raft.regions()) {
      List<Machine> members = region.getPeersList().stream().map(peer -> cluster.machine((int) peer.getStoreId()))
          .toList();
      if (members.stream().allMatch(Machine::isHealthy)) {
        work.addAll(cluster.raft.unfinished(region, Cluster.storesOf(members)));
      }
    }
    return work;
  }

  private void await(String work) {
    world.note("history", "the faults wait for " + work);
    cluster.tally.probes[Probe.PROGRESS_AWAITED.ordinal()]++;
    cluster.isResting = true;
    long boundNanos = cluster.settings.progressNanos();
    for (long limit = world.now() + boundNanos; unfinished().contains(work);) {
      if (world.now() > limit) {
        world.fail(work + " is stuck for " + boundNanos / SECOND + " s, although its stores are healthy"
            + cluster.raft.describe(Cluster.storesOf(cluster.stores)));
      }
      Fiber.sleep(cluster.settings.electionNanos / 2);
    }
    cluster.isResting = false;
  }
}
