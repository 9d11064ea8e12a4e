package nokv.kafka;

import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.spi.EngineCursor;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.metrics.Sensor;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.apache.kafka.streams.errors.ProcessorStateException;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.processor.StateStoreContext;
import org.apache.kafka.streams.processor.internals.ChangelogRecordDeserializationHelper;
import org.apache.kafka.streams.processor.internals.RecordBatchingStateRestoreCallback;
import org.apache.kafka.streams.processor.internals.metrics.StreamsMetricsImpl;
import org.apache.kafka.streams.processor.internals.metrics.TaskMetrics;
import org.apache.kafka.streams.query.Position;
import org.apache.kafka.streams.query.PositionBound;
import org.apache.kafka.streams.query.Query;
import org.apache.kafka.streams.query.QueryConfig;
import org.apache.kafka.streams.query.QueryResult;
import org.apache.kafka.streams.state.internals.StoreQueryUtils;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What all kinds of store have in common: opening and closing, offsets, position and restoring. Kafka may open a store
 * again after it has closed it. Thread-safe: one thread writes, and interactive queries read from others.
 */
final class StoreLifecycle {
  /** Leaves room in a key of the engine for the segment and the times. */
  static final int MAX_KEY_BYTES = 65_000;
  private static final Logger LOG = LoggerFactory.getLogger(StoreLifecycle.class);

  /**
   * The store from one {@link #open} to the next {@link #close}.
   *
   * @param position changes with every write
   * @param dropped counts writes of expired windows and sessions; null if the context has no metrics
   */
  private record Opened(StoreEngine storage, StateStoreContext context, StoreSettings settings, Position position,
      @Nullable Sensor dropped) {}

  final String name;
  private final Layout layout;
  private final @Nullable Segments segments;
  private volatile @Nullable Opened opened;
  private volatile String directory = "";

  /** @param segments null for a key-value store */
  StoreLifecycle(String name, Layout layout, @Nullable Segments segments) {
    this.name = name;
    this.layout = layout;
    this.segments = segments;
  }

  // Life cycle

  void open(StateStoreContext context, StateStore root) {
    StoreSettings settings = StoreSettings.of(context.appConfigs());
    String task = context.stateDir().getAbsolutePath().replace(File.separatorChar, '/');
    directory = task + "/nokv/" + name;
    var files = new TaskFiles(context, name, layout.kind());
    StoreEngine storage;
    try {
      files.discardIfOutdated(Path.of(directory));
      storage = StoreEngine.open(directory, settings);
    } catch (IOException e) {
      throw failure("open", new NoKVException(e.toString(), e));
    } catch (NoKVException e) {
      throw failure("open", e);
    }
    try {
      synchronized (storage) {
        CommitRecord commit = start(storage, settings, files);
        if (segments != null) segments.open(storage);
        opened = new Opened(storage, context, settings, toPosition(commit.position()), droppedRecords(context));
      }
      context.register(root, (RecordBatchingStateRestoreCallback) this::restore);
    } catch (RuntimeException e) {
      opened = null;
      try {
        close(storage);
      } catch (RuntimeException also) {
        e.addSuppressed(also);
      }
      throw e instanceof NoKVException ? failure("open", e) : e;
    }
  }

  /** Returns the commit that the store begins with. */
  private CommitRecord start(StoreEngine storage, StoreSettings settings, TaskFiles files) {
    try {
      CommitRecord commit = recover(storage, settings, files.hasChangelog());
      if (commit == null) {
        files.forgetOffset();
        if (storage.lastCommit() != null) storage.addDeletion(KeyRange.ALL);
        commit = CommitRecord.empty(layout, settings.guarantee());
      }
      storage.start(commit);
      files.replaceRocksDb();
      return commit;
    } catch (IOException e) {
      throw new NoKVException(e.toString(), e);
    }
  }

  /** Returns the commit to continue from, after adding the writes that lead to its state; null = begin empty. */
  private @Nullable CommitRecord recover(StoreEngine storage, StoreSettings settings, boolean hasChangelog) {
    CommitRecord last = storage.lastCommit();
    if (last == null) return null;
    if (!last.layout().equals(layout)) {
      String change = directory + " holds a " + last.layout() + ", but is opened as a " + layout;
      if (last.offsets().isEmpty() && !hasChangelog) {
        throw new ProcessorStateException(change + ". No changelog is known from which it could be rebuilt; "
            + "undo the change, or delete the directory to begin with an empty store");
      }
      LOG.warn("{}; it is rebuilt from its changelog", change);
      return null;
    }
    boolean atLeastOnce = last.guarantee() == Guarantee.AT_LEAST_ONCE && settings.guarantee() == last.guarantee();
    if (storage.hasUncommittedWrites() && last.guarantee() == Guarantee.TRANSACTIONAL) {
      LOG.info("rolled back {} keys of {} to the commit at {}", storage.rollBack(), directory, last.offsets());
    } else if (storage.hasUncommittedWrites() && !atLeastOnce) {
      LOG.warn("{} has writes that were not committed, so it {}. With Kafka 4.4 and "
          + "enable.transactional.statestores=true, such writes are rolled back instead", directory,
          hasChangelog ? "is rebuilt from its changelog" : "is emptied, and has no changelog to be rebuilt from");
      return null;
    }
    return last.with(settings.guarantee());
  }

  private @Nullable Sensor droppedRecords(StateStoreContext context) {
    return segments != null && context.metrics() instanceof StreamsMetricsImpl metrics
        ? TaskMetrics.droppedRecordsSensor(Thread.currentThread().getName(), context.taskId().toString(), metrics)
        : null;
  }

  boolean isOpen() {
    return opened != null;
  }

  void close() {
    Opened store = opened;
    opened = null;
    try {
      if (store != null) close(store.storage);
    } catch (NoKVException e) {
      throw new ProcessorStateException(describe("close", e), e);
    }
  }

  private static void close(StoreEngine storage) {
    synchronized (storage) {
      if (!storage.isClosed()) storage.close();
    }
  }

  private Opened opened() {
    Opened store = opened;
    if (store == null) throw closed();
    return store;
  }

  InvalidStateStoreException closed() {
    return new InvalidStateStoreException("Store " + name + " is currently closed");
  }

  // Reads

  StoreEngine storage() {
    return opened().storage;
  }

  byte @Nullable [] get(byte[] key, boolean committed) {
    StoreEngine storage = storage();
    try {
      return storage.get(key, committed);
    } catch (RuntimeException e) {
      throw readFailure(storage, e);
    }
  }

  EngineCursor scan(StoreEngine storage, KeyRange range, Direction direction, boolean committed) {
    try {
      return storage.scan(range, direction, committed);
    } catch (RuntimeException e) {
      throw readFailure(storage, e);
    }
  }

  <R> QueryResult<R> query(Query<R> query, PositionBound bound, QueryConfig config, StateStore facade) {
    Opened store = opened();
    // The lock makes the position belong to the result.
    synchronized (store.storage) {
      CommitRecord last = store.storage.lastCommit();
      boolean committed = store.settings.transactional() && config.getIsolationLevel() == IsolationLevel.READ_COMMITTED;
      Position position = committed && last != null ? toPosition(last.position()) : store.position;
      return StoreQueryUtils.handleBasicQueries(query, bound, config, facade, position, store.context);
    }
  }

  Position position() {
    Opened store = opened;
    return store == null ? Position.emptyPosition() : store.position;
  }

  @Nullable
  Long committedOffset(TopicPartition partition) {
    StoreEngine storage = storage();
    synchronized (storage) {
      return offsets(storage).get(partition);
    }
  }

  // Writes

  /** @param key as it is stored, so with its segment in a window or session store */
  void put(byte[] key, byte @Nullable [] value) {
    Opened store = opened();
    StoreEngine storage = store.storage;
    synchronized (storage) {
      try {
        if (segments == null || admit(store, segments, key)) storage.add(key, value);
        storage.apply();
      } catch (NoKVException e) {
        throw failure("write to", e);
      }
      StoreQueryUtils.updatePosition(store.position, store.context);
    }
  }

  /** Returns false if the window or session has expired. Deletes the segments that expire by this write. */
  private boolean admit(Opened store, Segments segments, byte[] key) {
    boolean admitted = segments.admit(key);
    if (!admitted) {
      if (store.dropped != null) store.dropped.record();
      LOG.warn("store {} skips a record for an expired window or session", name);
    }
    if (!store.settings.transactional()) {
      KeyRange expired = segments.takeExpired();
      if (expired != null) store.storage.addDeletion(expired);
    }
    return admitted;
  }

  /** Unlike a write of null, this deletes no segment, and also removes a session that has expired. */
  void removeSession(byte[] key) {
    Opened store = opened();
    synchronized (store.storage) {
      Objects.requireNonNull(segments).observe(key);
      putAll(List.of(KeyValue.pair(Bytes.wrap(key), null)));
    }
  }

  void putAll(List<KeyValue<Bytes, byte[]>> entries) {
    Opened store = opened();
    synchronized (store.storage) {
      try {
        for (KeyValue<Bytes, byte[]> entry : entries) store.storage.add(entry.key.get(), entry.value);
        store.storage.apply();
      } catch (NoKVException e) {
        throw failure("write to", e);
      }
      StoreQueryUtils.updatePosition(store.position, store.context);
    }
  }

  void checkKey(int bytes) {
    if (bytes > MAX_KEY_BYTES) {
      throw new ProcessorStateException("store " + name + " got a key of " + bytes + " bytes; the limit is "
          + MAX_KEY_BYTES + ". Use a shorter key, such as a hash of this one");
    }
  }

  /**
   * Commits. Without an offset in a changelog, nothing could restore the writes, so the call then waits for the disk.
   *
   * @param changed the new offsets; a null offset removes that of its partition, and an empty map removes all
   */
  void commit(Map<TopicPartition, @Nullable Long> changed) {
    Opened store = opened;
    if (store == null) return;
    synchronized (store.storage) {
      var offsets = new HashMap<>(changed.isEmpty() ? Map.of() : offsets(store.storage));
      changed.forEach((partition, offset) -> {
        if (offset == null) offsets.remove(partition);
        else offsets.put(partition, offset);
      });
      try {
        commit(store, offsets, store.position);
        if (offsets.isEmpty()) store.storage.flush();
      } catch (NoKVException e) {
        throw failure("commit", e);
      }
    }
  }

  private void commit(Opened store, Map<TopicPartition, Long> offsets, Position reached) {
    var position = new HashMap<TopicPartition, Long>();
    for (String topic : reached.getTopics()) {
      reached.getPartitionPositions(topic)
          .forEach((partition, offset) -> position.put(new TopicPartition(topic, partition), offset));
    }
    store.storage.commit(new CommitRecord(layout, store.settings.guarantee(), offsets, position),
        segments == null ? null : segments.takeExpired());
  }

  /** Commits each batch with its offset, so a restore or a standby that is killed continues where it was. */
  private void restore(Collection<ConsumerRecord<byte[], byte[]>> records) {
    Opened store = opened();
    synchronized (store.storage) {
      try {
        Position position = store.position.copy();
        ConsumerRecord<byte[], byte[]> last = null;
        for (ConsumerRecord<byte[], byte[]> record : records) {
          checkKey(record.key().length - (segments == null ? 0 : segments.suffixBytes));
          byte[] key = segments == null ? record.key() : segments.fromChangelog(record.key());
          if (segments == null || segments.admit(key)) store.storage.add(key, record.value());
          ChangelogRecordDeserializationHelper.applyChecksAndUpdatePosition(record,
              store.settings.positionInChangelog(), position);
          last = record;
        }
        if (last == null) return;
        var offsets = new HashMap<>(offsets(store.storage));
        if (KafkaVersion.STORES_KEEP_OFFSETS)
          offsets.put(new TopicPartition(last.topic(), last.partition()), last.offset());
        commit(store, offsets, position);
        // Only now: Kafka's cache reads the position without the lock, and then expects the data to be there.
        store.position.merge(position);
      } catch (NoKVException e) {
        throw failure("restore", e);
      }
    }
  }

  private static Map<TopicPartition, Long> offsets(StoreEngine storage) {
    CommitRecord last = storage.lastCommit();
    return last == null ? Map.of() : last.offsets();
  }

  private static Position toPosition(Map<TopicPartition, Long> offsets) {
    Position position = Position.emptyPosition();
    offsets.forEach((partition, offset) -> position.withComponent(partition.topic(), partition.partition(), offset));
    return position;
  }

  // Failures

  /** A query that races with the migration of its task gets the exception on which Kafka's users try again. */
  RuntimeException readFailure(StoreEngine storage, RuntimeException cause) {
    return storage.isClosed() ? closed() : failure("read", cause);
  }

  private ProcessorStateException failure(String action, RuntimeException cause) {
    return new ProcessorStateException(describe(action, cause), cause);
  }

  private String describe(String action, RuntimeException cause) {
    return "cannot " + action + " store " + name + " in " + directory + ": " + cause.getMessage()
        + (cause instanceof CorruptException
            ? ". Stop the application and delete this directory; the store is then restored from its changelog"
            : "");
  }
}
