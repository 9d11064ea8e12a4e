package nokv.kafka;

import java.util.Map;
import java.util.Objects;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.processor.ProcessorContext;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.processor.StateStoreContext;
import org.apache.kafka.streams.query.Position;
import org.apache.kafka.streams.query.PositionBound;
import org.apache.kafka.streams.query.Query;
import org.apache.kafka.streams.query.QueryConfig;
import org.apache.kafka.streams.query.QueryResult;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Base class of the stores. The view of a store for an isolation level is another instance with the same state. */
abstract class AbstractStore implements StateStore {
  private static final Logger LOG = LoggerFactory.getLogger(AbstractStore.class);

  final StoreLifecycle state;
  /** True if reads see only committed writes. */
  final boolean committed;

  AbstractStore(StoreLifecycle state, boolean committed) {
    this.state = state;
    this.committed = committed;
  }

  static boolean isCommitted(IsolationLevel level) {
    return Objects.requireNonNull(level, "isolationLevel cannot be null") == IsolationLevel.READ_COMMITTED;
  }

  static byte[] bytes(Bytes key) {
    return Objects.requireNonNull(key, "key cannot be null").get();
  }

  /** Returns the bytes of a key that is about to be written. */
  final byte[] checked(Bytes key) {
    byte[] bytes = bytes(key);
    state.checkKey(bytes.length);
    return bytes;
  }

  /** Kafka's contract for such a range is an empty result and a warning. */
  final boolean isReversed(@Nullable Bytes from, @Nullable Bytes to) {
    if (from == null || to == null || from.compareTo(to) <= 0) return false;
    LOG.warn("store {} returns nothing for a range whose first key is above its last. Keys are compared as serialized "
        + "bytes, in which negative numbers are above positive ones", name());
    return true;
  }

  @Override
  public final String name() {
    return state.name;
  }

  @Override
  public final void init(StateStoreContext context, StateStore root) {
    state.open(context, root);
  }

  /** Abstract in Kafka 3, whose contexts implement both interfaces. */
  public final void init(ProcessorContext context, StateStore root) {
    init((StateStoreContext) context, root);
  }

  @Override
  public final boolean persistent() {
    return true;
  }

  @Override
  public final boolean isOpen() {
    return state.isOpen();
  }

  @Override
  @SuppressWarnings("deprecation") // Deprecated from its beginning: one day all stores must do so.
  public final boolean managesOffsets() {
    return true;
  }

  @Override
  public final void commit(Map<TopicPartition, Long> changelogOffsets) {
    state.commit(changelogOffsets);
  }

  @Override
  @SuppressWarnings("deprecation") // Older versions of Kafka call it instead of commit.
  public final void flush() {
    // Kafka then writes the offsets to its checkpoint file, so the data must be on disk.
    if (!KafkaVersion.STORES_KEEP_OFFSETS) state.commit(Map.of());
  }

  @Override
  public final @Nullable Long committedOffset(TopicPartition partition) {
    return state.committedOffset(partition);
  }

  @Override
  public final <R> QueryResult<R> query(Query<R> query, PositionBound bound, QueryConfig config) {
    return state.query(query, bound, config, this);
  }

  @Override
  public final Position getPosition() {
    return state.position();
  }

  @Override
  public final void close() {
    state.close();
  }
}
