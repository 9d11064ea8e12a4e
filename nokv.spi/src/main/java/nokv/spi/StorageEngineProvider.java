package nokv.spi;

import java.util.OptionalLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import nokv.api.InvalidArgumentException;

/** Opens a {@link StorageEngine}. */
public interface StorageEngineProvider extends Provider {
  /**
   * Opens or creates the engine in a directory, including crash recovery.
   *
   * @param environment clock, threads and other resources
   * @param options the provider's validated options
   * @param vfs the file system
   * @param values the value store, which the caller closes after the engine
   * @param directory the node's data directory
   * @param readOnly true = change no file
   * @return the engine
   * @throws nokv.api.LockedException if another process has the directory open
   * @throws nokv.api.CorruptException if a file is damaged; the message names file and offset, and nothing was changed
   * @throws nokv.api.ConfigException if the directory contains files that are not NoKV's
   */
  StorageEngine open(Environment environment, Options options, Vfs vfs, ValueStore values, String directory,
      boolean readOnly);

  /**
   * Opens the engine like {@link #open}, and replays its log in place of {@link EngineLog#replay}. An engine whose
   * recovery reads the log anyway can override this, so that a long log is read once. Preview.
   *
   * @param environment clock, threads and other resources
   * @param options the provider's validated options
   * @param vfs the file system
   * @param values the value store, which the caller closes after the engine
   * @param directory the node's data directory, which is opened for writing
   * @param visitor receives the replicator's records, also some of an opening that then fails
   * @return the engine
   */
  default StorageEngine openAndReplay(Environment environment, Options options, Vfs vfs, ValueStore values,
      String directory, EngineLog.Replay visitor) {
    StorageEngine engine = open(environment, options, vfs, values, directory, false);
    try {
      engine.log().replay(visitor);
      return engine;
    } catch (RuntimeException e) {
      engine.close();
      throw e;
    }
  }

  /**
   * Creates tables for {@link StorageEngine#ingest(java.util.List, java.util.function.LongConsumer)} without opening an
   * engine, for the backup of a cluster by its client.
   *
   * @param options the provider's validated options
   * @param vfs the file system
   * @param directory an existing directory
   * @param numbers returns a new number for each file; exports into the same directory share it
   * @return the export; close it
   * @throws InvalidArgumentException if the engine does not support exports
   */
  default TableExport exportTables(Options options, Vfs vfs, String directory, LongSupplier numbers) {
    throw new InvalidArgumentException("engine " + name() + " does not support table exports");
  }

  /**
   * Reads an exported table and verifies each of its blocks. Blocks on file reads.
   *
   * @param vfs the file system
   * @param path the table
   * @param versions receives the versions ordered by family, key and descending version
   * @throws nokv.api.CorruptException if the table is damaged; the message names file and offset
   * @throws InvalidArgumentException if the engine does not support exports
   */
  default void readTable(Vfs vfs, String path, Consumer<EngineBatch.Entry> versions) {
    throw new InvalidArgumentException("engine " + name() + " does not support table exports");
  }

  /**
   * Returns the greatest version in an exported table, without reading its entries. Blocks on file reads. Preview.
   *
   * @param vfs the file system
   * @param path the table
   * @return the version; empty if the tables of this engine do not record it
   * @throws nokv.api.CorruptException if the table is damaged
   */
  default OptionalLong maxVersion(Vfs vfs, String path) {
    return OptionalLong.empty();
  }

  /**
   * Updates files of this engine that an earlier release has left, before any part or command reads the directory. A
   * node calls it for every installed engine, because one may wrap another. Preview.
   *
   * @param vfs the file system
   * @param directory the node's data directory, which is not locked; it may be missing, or that of another engine
   */
  default void upgradeDirectory(Vfs vfs, String directory) {}
}
