package nokv.protocol.resp.replication.replica;

import java.util.Set;
import nokv.protocol.resp.wire.Glob;
import org.jspecify.annotations.Nullable;

/**
 * Which keys are imported, and what happens to existing ones.
 *
 * @param match pattern as for KEYS; null = all
 * @param databases empty = all
 */
public record KeySelection(@Nullable Glob match, Set<Integer> databases, Existing existing) {
  /** Everything, as a replica needs it: the store is empty, and keys stay until the primary deletes them. */
  static final KeySelection REPLICA = new KeySelection(null, Set.of(), Existing.REPLACE);

  /** What happens to a key that exists. */
  public enum Existing {
    /** The import fails. */
    REFUSE,
    /** The key stays as it is. */
    SKIP,
    /** The key gets the imported value. */
    REPLACE
  }

  boolean includes(long database) {
    return databases.isEmpty() || databases.contains(Math.clamp(database, -1, Integer.MAX_VALUE));
  }

  boolean includes(int database, byte[] key) {
    return includes(database) && (match == null || match.matches(key));
  }
}
