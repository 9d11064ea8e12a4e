/**
 * State stores for Kafka Streams. {@link nokv.kafka.NoKVStores} is the only public class.
 *
 * <p>The three kinds of store translate Kafka's calls into keys and ranges; {@code Segments} does so for windows and
 * sessions. {@code StoreLifecycle} has what all kinds share: life cycle, offsets, position and restoring.
 * {@code StoreEngine} commits and rolls back on one engine, which {@code StoreHost} opens with the threads and memory
 * of the process. {@code TaskFiles} lets a store take the place of one on RocksDB. {@code KafkaVersion} says what Kafka
 * offers.
 */
@NullMarked
package nokv.kafka;

import org.jspecify.annotations.NullMarked;
