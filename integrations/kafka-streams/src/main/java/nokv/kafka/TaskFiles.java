package nokv.kafka;

import java.io.IOException;
import java.lang.reflect.InaccessibleObjectException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.streams.errors.ProcessorStateException;
import org.apache.kafka.streams.processor.StateStoreContext;
import org.apache.kafka.streams.processor.internals.AbstractProcessorContext;
import org.apache.kafka.streams.processor.internals.GlobalProcessorContextImpl;
import org.apache.kafka.streams.processor.internals.InternalProcessorContext;
import org.apache.kafka.streams.processor.internals.StateManager;
import org.apache.kafka.streams.state.internals.OffsetCheckpoint;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How a store takes the place of one on RocksDB
 *
 * Problem: Kafka knows a store only by its name. It applies the offset in its checkpoint file to whichever store now
 * has that name, and so skips the restore of an empty one. And a store whose files were left behind misses each
 * deletion that the changelog has compacted away since, so deleted keys come back.
 *
 * Idea: files that are out of date are moved aside: RocksDB's always, and NoKV's if RocksDB has run since. A store that
 * begins empty removes its offset from the checkpoint file. RocksDB does not do that, so where Kafka keeps the offsets,
 * a plain file blocks the path of RocksDB's directory. After a crash at any step, the next start does the rest.
 */

/** The files of Kafka and RocksDB that concern one store, in the directory of its task. */
final class TaskFiles {
  static final String OUTDATED = "outdated-stores";
  private static final Logger LOG = LoggerFactory.getLogger(TaskFiles.class);
  private static final String BLOCKER = """
      NoKV has this state store, and the offset in Kafka's checkpoint file is NoKV's. RocksDB would skip the restore.
      To return to RocksDB, delete the application's state directory, or call KafkaStreams.cleanUp().
      """;

  private final StateStoreContext context;
  private final String store;
  private final Path task;
  private final @Nullable String changelog;
  /** Null if the name of a window or session store is that of a directory for many stores. */
  private final @Nullable Path rocksDb;

  TaskFiles(StateStoreContext context, String store, Layout.Kind kind) {
    this.context = context;
    this.store = store;
    task = context.stateDir().toPath().toAbsolutePath();
    changelog = context instanceof InternalProcessorContext<?, ?> internal ? internal.changelogFor(store) : null;
    if (kind == Layout.Kind.KEY_VALUE) rocksDb = task.resolve("rocksdb").resolve(store);
    else rocksDb = store.equals("nokv") || store.equals("rocksdb") ? null : task.resolve(store);
  }

  boolean hasChangelog() {
    return changelog != null;
  }

  /**
   * Moves the directory of NoKV's store aside if RocksDB has run since. Call it before the store opens. The times of
   * the files decide, because earlier releases left RocksDB's directory in its place.
   *
   * @throws ProcessorStateException if RocksDB has the newest state, and no changelog can restore it
   */
  void discardIfOutdated(Path own) throws IOException {
    if (rocksDb == null || !Files.isDirectory(rocksDb)) return;
    boolean exists = Files.exists(own);
    if (exists && lastChange(rocksDb) < lastChange(own)) return;
    if (changelog == null) {
      throw new ProcessorStateException("store " + store + " last ran on RocksDB, and has no changelog from which NoKV "
          + "could restore it. Give it a supplier of Kafka's Stores, or delete " + rocksDb + " to give up its data");
    }
    if (exists) moveAside(own, "NoKV");
  }

  private static long lastChange(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      return files.mapToLong(file -> file.toFile().lastModified()).max().orElse(0);
    }
  }

  /** Makes Kafka restore the store from the beginning. Call it before the store is registered. */
  void forgetOffset() throws IOException {
    Path file = task.resolve(".checkpoint");
    if (changelog == null || !Files.exists(file)) return;
    var checkpoint = new OffsetCheckpoint(file.toFile());
    var kept = new HashMap<TopicPartition, Long>();
    var forgotten = new HashMap<TopicPartition, @Nullable Long>();
    checkpoint.read().forEach(
        (partition, offset) -> {
          if (partition.topic().equals(changelog)) forgotten.put(partition, null);
          else kept.put(partition, offset);
        });
    if (forgotten.isEmpty()) return;
    if (!KafkaVersion.STORES_KEEP_OFFSETS && context instanceof GlobalProcessorContextImpl) forgetCached(forgotten);
    checkpoint.write(kept);
  }

  /** For global stores, Kafka has read the file already. The versions that do so have no public way to their cache. */
  private void forgetCached(Map<TopicPartition, @Nullable Long> forgotten) {
    try {
      Method stateManager = AbstractProcessorContext.class.getDeclaredMethod("stateManager");
      stateManager.setAccessible(true);
      ((StateManager) stateManager.invoke(context)).updateChangelogOffsets(forgotten);
    } catch (ReflectiveOperationException | InaccessibleObjectException e) {
      throw new ProcessorStateException("Kafka would not restore the global store " + store + ", because it has the "
          + "offsets of an earlier store of that name; delete " + task + " and start again", e);
    }
  }

  /** Keeps RocksDB from continuing with a state that is out of date. Call it when NoKV's store has opened. */
  void replaceRocksDb() throws IOException {
    if (rocksDb == null) return;
    if (changelog == null) {
      if (Files.isDirectory(rocksDb)) {
        LOG.warn("store {} has no changelog, so it lacks the earlier data in {}; delete them if they are not needed",
            store, rocksDb);
      }
      return;
    }
    if (Files.isDirectory(rocksDb)) moveAside(rocksDb, "RocksDB");
    if (KafkaVersion.STORES_KEEP_OFFSETS) {
      Files.deleteIfExists(rocksDb);
    } else if (!Files.exists(rocksDb)) {
      Files.createDirectories(rocksDb.getParent());
      Files.writeString(rocksDb, BLOCKER);
    }
  }

  private void moveAside(Path directory, String owner) throws IOException {
    Path aside = Files.createTempDirectory(Files.createDirectories(task.resolve(OUTDATED)), null).resolve(store);
    Files.move(directory, aside);
    LOG.warn("store {} has directories of both RocksDB and NoKV. That of {} could bring back deleted keys, so it was "
        + "moved to {}; delete it to free its space", store, owner, aside);
  }
}
