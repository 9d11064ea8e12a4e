package nokv.runtime.commit;

import java.util.List;
import java.util.concurrent.CompletionStage;
import nokv.api.WriteBatch;
import nokv.spi.txn.RequestDeadline;

/**
 * A store whose independent commits can share requests and log entries. A frontend uses it for the writes of several
 * clients, but only if it is the outermost store: these writes would bypass a wrapper. Thread-safe.
 */
@FunctionalInterface
public interface BatchWriter {
  /** Up to this size, the writes of a commit stay below that for which a cluster opens a connection of its own. */
  long SMALL_COMMIT_BYTES = 192 << 10;
  /** Up to so many written and validated keys, a commit in one region has one phase and needs no locks. */
  int ONE_PHASE_KEYS = 16 << 10;

  /**
   * The writes of one client, which take effect atomically.
   *
   * @param writes must not be changed until the commit has ended
   * @param deadline of the client's request; commits may share one
   */
  record Commit(WriteBatch writes, RequestDeadline deadline) {}

  /**
   * Writes each commit as {@link nokv.api.KvStore#writeAsync} would. The commits are concurrent: they may have the same
   * keys, and take effect in any order or at the same version. Each has its own outcome, so an unavailable region fails
   * only the commits with keys in it. Does not block.
   *
   * @return a stage for each commit, in their order, which completes with its version
   */
  List<CompletionStage<Long>> writeEach(List<Commit> commits);
}
