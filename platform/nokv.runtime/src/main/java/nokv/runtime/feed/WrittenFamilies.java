package nokv.runtime.feed;

import java.util.BitSet;
import java.util.concurrent.CompletionStage;

/**
 * A {@link nokv.api.Snapshot} implements this if it takes requests to read the changes of a column family. A reader of
 * all families then leaves out those without changes. Thread-safe; never blocks.
 */
public interface WrittenFamilies {
  /**
   * Finds the column families that may have versions above a given one, up to that of this snapshot.
   *
   * @param version an earlier version, above which none was dropped
   * @return completes with the numbers of these families, and perhaps of others
   */
  CompletionStage<BitSet> familiesWrittenAfter(long version);
}
