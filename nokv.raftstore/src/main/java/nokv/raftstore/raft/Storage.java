package nokv.raftstore.raft;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The core's read access to the stored state of one group. The driver appends entries in the order of the Readies, and
 * removes them when it compacts the log.
 *
 * <p>Implementers: the methods are called often, on the thread that drives the node, so the common ones should answer
 * from memory. An exception propagates to the driver, which then has to discard the node.
 */
public interface Storage {
  /** The term of an unknown index. */
  long UNKNOWN_TERM = -1;

  /** Returns the last stored hard state, {@link HardState#EMPTY} for a new node. Called once. */
  HardState hardState();

  /** Returns false if no hard state was ever stored: the node has neither voted nor followed a leader. Called once. */
  boolean hasState();

  /** Returns the configuration as of the applied index with which the node starts. Called once. */
  Configuration configuration();

  /** Returns the first index whose entry can be read; {@link #lastIndex} plus one if there is none. */
  long firstIndex();

  /** Returns the last stored index, from an entry or a snapshot; 0 for an empty log. */
  long lastIndex();

  /**
   * Returns the term of an entry from {@code firstIndex - 1} (kept for the consistency check) to {@code lastIndex},
   * otherwise {@link #UNKNOWN_TERM}.
   */
  long term(long index);

  /**
   * Returns stored entries of {@code [from, to)}: as many as fit in {@code maxBytes} of {@link LogEntry#bytes}, but at
   * least one.
   */
  List<LogEntry> entries(long from, long to, long maxBytes);

  /**
   * Like {@link #entries}, but may return fewer entries or none instead of waiting for a disk. When they are loaded,
   * the driver calls {@link RaftNode#resumeApplying} and {@link RaftNode#sendAppends}. The core reads only this way.
   */
  default List<LogEntry> entriesInMemory(long from, long to, long maxBytes) {
    return entries(from, to, maxBytes);
  }

  /** Returns an index after which no stored entry changes the configuration. */
  default long lastChangeIndex() {
    return lastIndex();
  }

  /**
   * Returns a snapshot for a peer that needs removed entries, or null if none is available yet; the core asks again.
   * The snapshot must reflect the current applied index. An older one might not list the peer as a member, and the peer
   * would refuse it.
   */
  @Nullable
  SnapshotMetadata snapshot();
}
