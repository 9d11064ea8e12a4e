package nokv.kafka;

import java.io.File;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import nokv.spi.Vfs;
import nokv.testkit.ManualClock;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsMetrics;
import org.apache.kafka.streams.processor.CommitCallback;
import org.apache.kafka.streams.processor.StateRestoreCallback;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.processor.StateStoreContext;
import org.apache.kafka.streams.processor.TaskId;
import org.apache.kafka.streams.processor.api.RecordMetadata;
import org.apache.kafka.streams.processor.internals.RecordBatchingStateRestoreCallback;
import org.apache.kafka.streams.state.KeyValueIterator;

/** Plays Kafka's part for stores without wrappers. */
final class TestTask implements StateStoreContext {
  static final TopicPartition CHANGELOG = new TopicPartition("changelog", 0);
  static final String DIRECTORY = "/state/0_0";

  private record Input(String topic, int partition, long offset) implements RecordMetadata {}

  final Map<String, Object> configs = new HashMap<>();
  private final File directory;
  private final StreamsMetrics metrics;
  private RecordBatchingStateRestoreCallback restore;
  private Input input;

  TestTask(StoreHost host, Guarantee guarantee) {
    this(host, guarantee, new File(DIRECTORY), null);
  }

  TestTask(StoreHost host, Guarantee guarantee, File directory, StreamsMetrics metrics) {
    this.directory = directory;
    this.metrics = metrics;
    Applications.silenceLog();
    configs.put(StoreSettings.HOST_CONFIG, host);
    configs.put("nokv.engine.memory_budget", "16MiB");
    if (guarantee != Guarantee.AT_LEAST_ONCE) configs.put("processing.guarantee", "exactly_once_v2");
    configs.put("enable.transactional.statestores", guarantee == Guarantee.TRANSACTIONAL);
  }

  /** Runs all background work at once, on the thread that causes it. */
  TestTask(Vfs disk, Guarantee guarantee) {
    this(new StoreHost(new ManualClock().environment(), disk), guarantee);
  }

  <S extends StateStore> S open(S store) {
    store.init(this, store);
    return store;
  }

  /** Sets the offset of the record that is being processed. */
  void process(long offset) {
    input = new Input("input", 0, offset);
  }

  /** Restores the store that was opened last. */
  void restore(List<ConsumerRecord<byte[], byte[]>> records) {
    restore.restoreBatch(records);
  }

  static ConsumerRecord<byte[], byte[]> record(long offset, byte[] key, byte[] value) {
    return new ConsumerRecord<>(CHANGELOG.topic(), CHANGELOG.partition(), offset, key, value);
  }

  static <K, V> List<KeyValue<K, V>> list(KeyValueIterator<K, V> iterator) {
    try (iterator) {
      var entries = new ArrayList<KeyValue<K, V>>();
      iterator.forEachRemaining(entries::add);
      return entries;
    }
  }

  @Override
  public String applicationId() {
    return "test";
  }

  @Override
  public TaskId taskId() {
    return new TaskId(0, 0);
  }

  @Override
  public Optional<RecordMetadata> recordMetadata() {
    return Optional.ofNullable(input);
  }

  @Override
  public Serde<?> keySerde() {
    return null;
  }

  @Override
  public Serde<?> valueSerde() {
    return null;
  }

  @Override
  public File stateDir() {
    return directory;
  }

  @Override
  public StreamsMetrics metrics() {
    return metrics;
  }

  @Override
  public void register(StateStore store, StateRestoreCallback callback) {
    restore = (RecordBatchingStateRestoreCallback) callback;
  }

  @Override
  public void register(StateStore store, StateRestoreCallback callback, CommitCallback commit) {
    register(store, callback);
  }

  @Override
  public Map<String, Object> appConfigs() {
    return configs;
  }

  @Override
  public Map<String, Object> appConfigsWithPrefix(String prefix) {
    throw new UnsupportedOperationException();
  }
}
