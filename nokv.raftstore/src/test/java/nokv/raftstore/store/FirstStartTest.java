package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.DiskFullException;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.proto.StoreIdentity;
import nokv.raftstore.proto.StoreIdentity.Origin;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.spi.StorageEngine;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a new store takes part in its groups only once it has its first regions, also if it learns its cluster's id
 * meanwhile. Method: an engine that completes the newest of its writes first.
 */
final class FirstStartTest {
  private static final long CLUSTER = 7;

  private final ArrayDeque<CompletableFuture<Long>> writes = new ArrayDeque<>();
  private boolean hasRegions;

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theClusterIdDoesNotOvertakeTheFirstRegions(boolean isDiskFullAtFirst) {
    var script = new ScriptedCluster(1, 1);
    StoreLoop loop = script.store(1).store.loop;
    StorageEngine engine = Proxies.intercept(StorageEngine.class, script.store(1).engine, (_, _, _) -> beginWrite());
    var undecided = StoreIdentity.newBuilder().setStoreId(2).setDirectoryId(1).build();
    var identities = new StoreIdentities(loop, engine, new KnownStores(SimulatedCluster.topology(1, 1)), undecided,
        Map.of());

    loop.post(() -> identities.setOrigin(Origin.FIRST, List.of(), () -> hasRegions = true));
    identities.setClusterId(CLUSTER);
    script.pass(Duration.ofMillis(10));
    if (isDiskFullAtFirst) writes.removeFirst().completeExceptionally(new DiskFullException("full"));
    do {
      if (!writes.isEmpty()) writes.removeLast().complete(1L);
      script.pass(Duration.ofMillis(200));
      assertTrue(hasRegions || identities.own().getOrigin() == Origin.UNDECIDED);
    } while (!writes.isEmpty());

    assertEquals(undecided.toBuilder().setOrigin(Origin.FIRST).setClusterId(CLUSTER).build(), identities.own());
    script.cluster.stop();
  }

  private CompletionStage<Long> beginWrite() {
    writes.add(new CompletableFuture<>());
    return writes.getLast();
  }
}
