package nokv.raftstore.admin;

import java.util.concurrent.CompletionStage;
import nokv.raftstore.client.Router;
import nokv.raftstore.store.peer.ClusterClient;
import nokv.spi.Topology;

/** Sends the questions of a store to the leaders that can answer them. Thread-safe. */
public final class RoutedClusterClient implements ClusterClient {
  private final RegionIdAllocator ids;

  public RoutedClusterClient(Router router, Topology topology) {
    ids = new RegionIdAllocator(router, topology);
  }

  @Override
  public CompletionStage<Long> newPeerId() {
    return ids.allocate(1);
  }
}
