package nokv.runtime.fetch;

/** The copy of all data that a store has while another store is the primary. Thread-safe. */
@FunctionalInterface
public interface FollowerReplica {
  /**
   * Returns true if a snapshot or transaction that begins now will probably read this copy. Beginning it then takes a
   * round trip to the primary, and its reads take none. Does not block.
   */
  boolean isReadable();
}
