package nokv.raftstore.store.peer;

import com.google.protobuf.ByteString;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.proto.Region;

/** What a store asks of other regions, as any client would. Thread-safe; each stage ends within a time limit. */
public interface ClusterClient {
  /** Returns an id that is greater than all that were returned or in use before this call. */
  CompletionStage<Long> newPeerId();

  /**
   * Returns the region that had a key at some moment during this call, with all changes that were committed by then.
   * Fails if no leader of this store's cluster confirms that.
   */
  CompletionStage<Region> regionAt(ByteString key);
}
