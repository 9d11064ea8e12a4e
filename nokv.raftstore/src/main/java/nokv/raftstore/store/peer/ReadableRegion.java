package nokv.raftstore.store.peer;

import nokv.api.KeyRange;
import nokv.raftstore.proto.Region;

/** The keys of a region in this store's engine, which any thread may read. Thread-safe. */
public sealed interface ReadableRegion permits Lease, Replica {
  Region region();

  KeyRange keys();

  /** Returns true if the region's keys may be incomplete by now. Call it after a read. */
  boolean hasEnded();
}
