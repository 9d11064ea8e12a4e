package nokv.spi;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import nokv.api.KeyRange;

/**
 * Versions that an engine has written to files of its own, and that no reader sees before {@link #install}. They are
 * lost when the engine is closed or crashes before that. Call a method only after the stage of the previous call has
 * completed. No method blocks. Preview.
 */
public interface StagedVersions {
  /**
   * Writes versions. After a failure, only {@link #discard} may be called.
   *
   * @param versions ordered by family, key and descending version, also across calls; no range deletes
   * @return completes when the engine is ready for more; fails with {@link nokv.api.DiskFullException} on a full disk
   */
  CompletionStage<Void> add(List<EngineBatch.Entry> versions);

  /**
   * Completes and syncs the files. Called once, after the last {@link #add}, and fails like it.
   *
   * @return completes when the versions are ready to be installed
   */
  CompletionStage<Void> finish();

  /**
   * Flushes the engine, then replaces the contents of ranges by the staged versions and writes records. The change is
   * atomic, also in a crash. Nothing else may write the ranges or the keys of the records until the stage completes.
   *
   * @param ranges by ID of the column family; they contain all staged keys
   * @param records versions outside the ranges, ordered as for {@link #add}; none is below a stored version of its key
   * @return completes when the change is durable. Fails with {@link nokv.api.DiskFullException} or
   *     {@link nokv.api.BusyException} if nothing has changed and the call may be repeated
   */
  CompletionStage<Void> install(Map<Integer, KeyRange> ranges, List<EngineBatch.Entry> records);

  /**
   * Gives the versions up, unless they are installed. The engine may free their space in the background.
   *
   * @return completes when the engine has released the files
   */
  CompletionStage<Void> discard();
}
