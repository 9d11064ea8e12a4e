package nokv.launcher.space;

import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import nokv.api.KvStore;
import nokv.history.FullDiskProperty;
import nokv.testkit.Await;

/**
 * Checks {@link FullDiskProperty} on servers with small disks, of which one restarts during the removal. No file
 * operation may find a disk full, and afterwards a cluster can lose any store.
 */
final class SmallDisks implements FullDiskProperty.Rig {
  private static final long DISK_BYTES = 9 << 20;

  private final Deployment deployment;
  private final long seed;
  private Server leaving;
  private boolean isAway;
  private Duration awayTime = Duration.ZERO;

  SmallDisks(Deployment deployment, long seed) {
    this.deployment = deployment;
    this.seed = seed;
  }

  void check(FullDiskProperty.Load load) throws IOException {
    deployment.diskBytes = DISK_BYTES;
    deployment.start("");
    List<Server> servers = deployment.servers;
    leaving = servers.get(new Random(seed).nextInt(1000) % servers.size());
    new FullDiskProperty(this, load, seed).check();
    for (Server server : servers) assertNull(server.disk().refusal(), server + ", seed " + seed);
    if (servers.size() == 1) return;
    Await.until("all replicas have caught up", () -> {
      pass(Duration.ofSeconds(5));
      return servers.stream().allMatch(Server::isHealthy);
    });
    // The store that has restarted is now needed for a majority.
    Server restarted = leaving;
    leaving = servers.stream().filter(server -> !server.equals(restarted)).findFirst().orElseThrow();
    leave();
    call(store -> store.put(FullDiskProperty.FAMILY, new byte[1], new byte[1]));
  }

  @Override
  public <T> T call(Function<KvStore, T> work) {
    return work.apply(deployment.servers.stream().filter(server -> !isAway || !server.equals(leaving)).findFirst()
        .orElseThrow().store());
  }

  @Override
  public void pass(Duration time) {
    deployment.clock.pass(time);
    awayTime = awayTime.plus(time);
    // A third store may be too full to be part of a majority.
    if (awayTime.toSeconds() > 30) comeBack();
  }

  @Override
  public void onFilled(long bytes) {}

  @Override
  public void onFull() {}

  @Override
  public void onRemoving(boolean isFirst) {
    if (isFirst) leave();
    if (!isFirst || deployment.servers.size() == 1) comeBack();
  }

  private void leave() {
    assertNull(leaving.disk().refusal(), leaving + ", seed " + seed);
    leaving.kill();
    leaving.smallDisk = leaving.smallDisk.afterProcessCrash();
    isAway = true;
    awayTime = Duration.ZERO;
  }

  private void comeBack() {
    if (isAway) Server.start(List.of(leaving));
    isAway = false;
  }
}
