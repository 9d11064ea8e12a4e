package nokv.raftstore.store.peer;

import java.util.concurrent.CompletionStage;

/** What a store asks of other regions, as any client would. Thread-safe; each stage ends within a time limit. */
public interface ClusterClient {
  /** Returns an id that is greater than all that were returned or in use before this call. */
  CompletionStage<Long> newPeerId();
}
