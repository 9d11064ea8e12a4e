package nokv.spi.txn;

import java.util.List;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import org.jspecify.annotations.Nullable;

/**
 * A store across a network whose independent reads can share a request. A frontend uses it for the reads of several
 * clients, but only if it is the outermost store: these reads would bypass a wrapper. Thread-safe.
 *
 * <p>Preview.
 */
@FunctionalInterface
public interface BatchReader {
  /**
   * Reads each key as {@link nokv.api.KvStore#getAsync} would. The values need not be of one moment, and each read has
   * its own result or failure. Does not block.
   *
   * @param family the column family of all keys
   * @param keys the keys, which may repeat; the caller must not change them afterwards
   * @return a stage for each key, in their order, which completes with null if the key does not exist
   */
  List<CompletionStage<byte @Nullable []>> getEach(ColumnFamily family, List<byte[]> keys);
}
