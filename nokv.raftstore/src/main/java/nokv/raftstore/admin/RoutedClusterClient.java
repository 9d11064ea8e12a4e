package nokv.raftstore.admin;

import com.google.protobuf.ByteString;
import java.util.concurrent.CompletionStage;
import nokv.api.UnavailableException;
import nokv.raftstore.client.Router;
import nokv.raftstore.proto.DescribeRegion;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.peer.ClusterClient;
import nokv.spi.Topology;

/** Sends the questions of a store to the leaders that can answer them. Thread-safe. */
public final class RoutedClusterClient implements ClusterClient {
  private final Router router;
  private final RegionIdAllocator ids;
  private final StoreIdentities identities;

  public RoutedClusterClient(Router router, Topology topology, StoreIdentities identities) {
    this.router = router;
    this.identities = identities;
    ids = new RegionIdAllocator(router, topology);
  }

  @Override
  public CompletionStage<Long> newPeerId() {
    return ids.allocate(1);
  }

  @Override
  public CompletionStage<Region> regionAt(ByteString key) {
    var request = Request.newBuilder().setDescribeRegion(DescribeRegion.newBuilder().setKey(key));
    return router.send(key.toByteArray(), request).thenApply(Response::getDescribeRegion).thenApply(answer -> {
      // A directory that was started in the wrong cluster must keep its data.
      if (answer.getClusterId() == 0 || answer.getClusterId() != identities.own().getClusterId()) {
        throw new UnavailableException("the answer is not known to come from this store's cluster");
      }
      return answer.getRegion();
    });
  }
}
