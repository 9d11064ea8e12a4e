package nokv.protocol.resp.commands.type.stream;

import static nokv.protocol.resp.wire.ByteString.concat;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.limit.Lookahead;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.StreamId;
import org.jspecify.annotations.Nullable;

/**
 * A consumer group of a stream. It has one record for itself, one per consumer, and two per pending entry: one by ID,
 * and one by consumer and ID. See {@code docs/reference/formats/redis.md} for the layout.
 *
 * <p>Changes of the group's record are buffered until {@link #save()}, those of a consumer's record until
 * {@link #save(Consumer)}. An instance lives for one command call.
 */
public final class StreamGroup {
  /** Value of {@link #entriesRead} if the number of entries read is unknown. */
  public static final long UNKNOWN = -1;
  /** Value of {@link Consumer#lastActiveMillis} before the first delivery. */
  static final long NEVER = -1;
  /** A poll is stored only if the consumer was last seen this long ago, so that frequent polls cost few writes. */
  private static final long POLL_RESOLUTION_MILLIS = 1000;
  private static final byte[] NOTHING = {};

  public static final class Consumer {
    public final byte[] name;
    /** When it last tried to read or claim. */
    public long lastSeenMillis;
    /** When it last received new or claimed entries. */
    long lastActiveMillis = NEVER;
    public long pendingCount;

    private Consumer(byte[] name) {
      this.name = name;
    }
  }

  /** An entry that was delivered and not acknowledged yet. */
  public record PendingEntry(StreamId id, byte[] consumer, long deliveredMillis, long deliveries) {
    /** Returns the number of deliveries after the next one. It stays at the maximum, which marks a failed entry. */
    public long nextDeliveries() {
      return deliveries == Long.MAX_VALUE ? deliveries : deliveries + 1;
    }

    /** Returns true if a consumer has given the entry back. */
    public boolean isReleased() {
      return consumer.length == 0 && deliveredMillis == 0;
    }
  }

  public final RedisStream stream;
  public final byte[] name;
  public StreamId lastId = StreamId.MIN;
  public long entriesRead = UNKNOWN;
  public long pendingCount;
  public long consumerCount;

  private StreamGroup(RedisStream stream, byte[] name) {
    this.stream = stream;
    this.name = name;
  }

  public static @Nullable StreamGroup find(@Nullable RedisStream stream, byte[] name) {
    if (stream == null) return null;
    byte[] record = stream.get(ElementKind.STREAM_GROUP, name);
    return record == null ? null : of(stream, name, record);
  }

  /** Returns the group that a record describes. */
  public static StreamGroup of(RedisStream stream, byte[] name, byte[] bytes) {
    var group = new StreamGroup(stream, name);
    var record = ByteBuffer.wrap(bytes);
    group.lastId = StreamId.of(record);
    group.entriesRead = record.getLong();
    group.pendingCount = record.getLong();
    group.consumerCount = record.getLong();
    return group;
  }

  /** Returns all groups, ordered by name. */
  public static List<StreamGroup> allOf(RedisStream stream) {
    var all = new ArrayList<StreamGroup>();
    if (stream.groupCount == 0) return all;
    stream.forEach(ElementKind.STREAM_GROUP, each -> all.add(of(stream, each.element(), each.value())));
    return all;
  }

  /** Returns a new group, which is stored by {@link #save()}. */
  public static StreamGroup create(RedisStream stream, byte[] name, StreamId last, long read) {
    var group = new StreamGroup(stream, name);
    group.lastId = last;
    group.entriesRead = read;
    stream.groupCount++;
    return group;
  }

  public void save() {
    byte[] record = ByteBuffer.allocate(StreamId.BYTES + 3 * Long.BYTES).put(lastId.bytes()).putLong(entriesRead)
        .putLong(pendingCount).putLong(consumerCount).array();
    stream.put(ElementKind.STREAM_GROUP, name, record);
    if (stream.hasChanges()) GroupHistory.keep(stream.keys, stream.key, this);
  }

  public void saveWithStream() {
    save();
    stream.save();
  }

  /** Deletes the group with its consumers and pending entries. */
  public void delete() {
    if (stream.hasChanges()) GroupHistory.release(stream.keys, stream.key, this);
    stream.delete(ElementKind.STREAM_GROUP, name);
    for (byte kind : new byte[] {ElementKind.STREAM_CONSUMER, ElementKind.STREAM_PENDING,
        ElementKind.STREAM_CONSUMER_PENDING}) {
      for (byte[] element : elementsWithPrefix(kind, lengthPrefixed(name))) stream.delete(kind, element);
    }
    stream.groupCount--;
  }

  private List<byte[]> elementsWithPrefix(byte kind, byte[] prefix) {
    var found = new ArrayList<byte[]>();
    try (var iterator = stream.iterator(kind, KeyRange.prefix(prefix), Direction.FORWARD)) {
      while (iterator.next()) found.add(iterator.element());
    }
    return found;
  }

  private static byte[] lengthPrefixed(byte[] name) {
    return ByteBuffer.allocate(Integer.BYTES + name.length).putInt(name.length).put(name).array();
  }

  // ---- consumers

  public @Nullable Consumer consumer(byte[] consumer) {
    byte[] record = stream.get(ElementKind.STREAM_CONSUMER, concat(lengthPrefixed(name), consumer));
    return record == null ? null : consumer(consumer, record);
  }

  private static Consumer consumer(byte[] name, byte[] bytes) {
    var consumer = new Consumer(name);
    var record = ByteBuffer.wrap(bytes);
    consumer.lastSeenMillis = record.getLong();
    consumer.pendingCount = record.getLong();
    // A record that 0.3.0 or earlier has stored lacks this field.
    consumer.lastActiveMillis = record.hasRemaining() ? record.getLong() : consumer.lastSeenMillis;
    return consumer;
  }

  /** Returns the consumer of this name, or a new one, which is stored by {@link #save(Consumer)}. */
  public Consumer findOrCreateConsumer(byte[] consumer, long now) {
    Consumer found = consumer(consumer);
    if (found == null) {
      found = new Consumer(consumer);
      stream.eventName("xgroup-createconsumer");
      consumerCount++;
    }
    found.lastSeenMillis = now;
    return found;
  }

  /** Like {@link #findOrCreateConsumer}, for a consumer that receives entries. */
  Consumer activeConsumer(byte[] consumer, long now) {
    Consumer found = findOrCreateConsumer(consumer, now);
    found.lastActiveMillis = now;
    return found;
  }

  /**
   * Stores that a consumer has tried to read or claim, and got nothing. Creates it if necessary.
   *
   * <p>For a known consumer, the stream's metadata record is not written, so blocked clients, WATCH and replicas see no
   * change. That is safe: every other change of the consumer writes its record too, and so conflicts with this one. A
   * concurrent copy of the stream can miss only the time.
   */
  void recordPoll(byte[] consumer, long now) {
    Consumer found = consumer(consumer);
    if (found == null) {
      save(findOrCreateConsumer(consumer, now));
      saveWithStream();
    } else if (Math.abs(now - found.lastSeenMillis) >= POLL_RESOLUTION_MILLIS) { // an imported time may lie ahead
      found.lastSeenMillis = now;
      save(found);
    }
  }

  public void save(Consumer consumer) {
    byte[] record = ByteBuffer.allocate(3 * Long.BYTES).putLong(consumer.lastSeenMillis).putLong(consumer.pendingCount)
        .putLong(consumer.lastActiveMillis).array();
    stream.put(ElementKind.STREAM_CONSUMER, concat(lengthPrefixed(name), consumer.name), record);
  }

  public List<Consumer> consumers() {
    var all = new ArrayList<Consumer>();
    byte[] prefix = lengthPrefixed(name);
    try (var iterator = stream.iterator(ElementKind.STREAM_CONSUMER, KeyRange.prefix(prefix), Direction.FORWARD)) {
      while (iterator.next()) {
        byte[] element = iterator.element();
        all.add(consumer(Arrays.copyOfRange(element, prefix.length, element.length), iterator.value()));
      }
    }
    return all;
  }

  /** Returns the consumers that clients know: not the one that owns the released entries. */
  public List<Consumer> namedConsumers() {
    return consumers().stream().filter(consumer -> consumer.name.length > 0).toList();
  }

  /** Deletes a consumer and its pending entries. */
  public void delete(Consumer consumer) {
    byte[] prefix = concat(lengthPrefixed(name), lengthPrefixed(consumer.name));
    for (byte[] element : elementsWithPrefix(ElementKind.STREAM_CONSUMER_PENDING, prefix)) {
      stream.delete(ElementKind.STREAM_CONSUMER_PENDING, element);
      stream.delete(ElementKind.STREAM_PENDING,
          concat(lengthPrefixed(name), Arrays.copyOfRange(element, prefix.length, element.length)));
    }
    stream.delete(ElementKind.STREAM_CONSUMER, concat(lengthPrefixed(name), consumer.name));
    pendingCount -= consumer.pendingCount;
    consumerCount--;
  }

  // ---- pending entries

  private byte[] pendingKey(StreamId id) {
    return concat(lengthPrefixed(name), id.bytes());
  }

  private byte[] pendingKey(byte[] consumer, StreamId id) {
    return concat(concat(lengthPrefixed(name), lengthPrefixed(consumer)), id.bytes());
  }

  /** Returns the IDs for a loop that reads how they are pending. */
  Lookahead<StreamId> reading(List<StreamId> ids) {
    return new Lookahead<>(ids, this::prefetch);
  }

  /** Announces that these entries are about to be delivered or acknowledged, so a cluster reads them together. */
  public void prefetch(List<StreamId> ids) {
    if (ids.size() < 2) return;
    var records = new ArrayList<byte[]>();
    for (StreamId id : ids) {
      records.add(stream.elementKey(ElementKind.STREAM_PENDING, pendingKey(id)));
      if (stream.hasChanges()) records.add(stream.elementKey(ElementKind.STREAM_ENTRY, id.bytes()));
    }
    stream.keys.prefetch(records);
  }

  public @Nullable PendingEntry pending(StreamId id) {
    byte[] record = stream.get(ElementKind.STREAM_PENDING, pendingKey(id));
    return record == null ? null : pending(id, record);
  }

  /** Returns the pending entry that a record describes. */
  public static PendingEntry pending(StreamId id, byte[] bytes) {
    var record = ByteBuffer.wrap(bytes);
    long delivered = record.getLong();
    long deliveries = record.getLong();
    return new PendingEntry(id, Arrays.copyOfRange(bytes, 2 * Long.BYTES, bytes.length), delivered, deliveries);
  }

  /**
   * Writes a pending entry for a consumer.
   *
   * @param old the current state of the entry, null = it is not pending yet
   */
  public void putPending(StreamId id, @Nullable PendingEntry old, Consumer consumer, long deliveredMillis,
      long deliveries) {
    if (old != null && !Arrays.equals(old.consumer, consumer.name)) {
      stream.delete(ElementKind.STREAM_CONSUMER_PENDING, pendingKey(old.consumer, id));
      Consumer other = consumer(old.consumer);
      if (other != null) {
        other.pendingCount--;
        save(other);
      }
    }
    if (old == null) pendingCount++;
    if (old == null || !Arrays.equals(old.consumer, consumer.name)) {
      consumer.pendingCount++;
      stream.put(ElementKind.STREAM_CONSUMER_PENDING, pendingKey(consumer.name, id), NOTHING);
    }
    byte[] record = ByteBuffer.allocate(2 * Long.BYTES + consumer.name.length).putLong(deliveredMillis)
        .putLong(deliveries).put(consumer.name).array();
    stream.put(ElementKind.STREAM_PENDING, pendingKey(id), record);
  }

  /**
   * Gives a pending entry back to the group, so that any consumer may claim it at once. It belongs to a consumer
   * without a name, which older versions and replicas treat like any other.
   *
   * @param old the current state of the entry, null = it is not pending yet
   */
  public void release(StreamId id, @Nullable PendingEntry old, long deliveries) {
    Consumer released = consumer(NOTHING);
    if (released == null) released = new Consumer(NOTHING);
    putPending(id, old, released, 0, deliveries);
    save(released);
  }

  /**
   * Removes a pending entry.
   *
   * @param current the consumer that the caller saves itself, or null
   */
  public void removePending(PendingEntry entry, @Nullable Consumer current) {
    stream.delete(ElementKind.STREAM_PENDING, pendingKey(entry.id));
    stream.delete(ElementKind.STREAM_CONSUMER_PENDING, pendingKey(entry.consumer, entry.id));
    pendingCount--;
    if (current != null && Arrays.equals(current.name, entry.consumer)) {
      current.pendingCount--;
      return;
    }
    Consumer owner = consumer(entry.consumer);
    if (owner == null) return;
    owner.pendingCount--;
    save(owner);
  }

  /** Passes pending entries to a visitor in the order of their IDs, until it returns false. */
  public void forEachPending(StreamId start, StreamId end, boolean reverse, Predicate<PendingEntry> visitor) {
    if (start.isAfter(end)) return;
    byte[] prefix = lengthPrefixed(name);
    KeyRange range = range(prefix, start, end);
    try (var iterator = stream.iterator(ElementKind.STREAM_PENDING, range,
        reverse ? Direction.REVERSE : Direction.FORWARD)) {
      while (iterator.next()) {
        if (!visitor.test(pending(StreamId.of(iterator.element(), prefix.length), iterator.value()))) return;
      }
    }
  }

  /** Returns the IDs of a consumer's pending entries in an interval. */
  public List<StreamId> pendingIds(byte[] consumer, StreamId start, StreamId end, long limit) {
    var ids = new ArrayList<StreamId>();
    if (start.isAfter(end)) return ids;
    byte[] prefix = concat(lengthPrefixed(name), lengthPrefixed(consumer));
    KeyRange range = range(prefix, start, end);
    try (var iterator = stream.iterator(ElementKind.STREAM_CONSUMER_PENDING, range, Direction.FORWARD)) {
      while ((limit < 0 || ids.size() < limit) && iterator.next()) {
        ids.add(StreamId.of(iterator.element(), prefix.length));
      }
    }
    return ids;
  }

  /** Returns the elements that consist of a prefix and an ID of an interval. */
  private static KeyRange range(byte[] prefix, StreamId start, StreamId end) {
    byte[] first = concat(prefix, start.bytes());
    byte[] stop = end.next() instanceof StreamId after ? concat(prefix, after.bytes()) : KeyRange.prefixEnd(prefix);
    return new KeyRange(first, stop);
  }

  // ---- delivery

  /** Records that the entry was delivered: moves {@link #lastId} to it and counts it. */
  public void advance(StreamId id) {
    if (!id.isAfter(lastId)) return;
    if (isCountExact()) entriesRead++;
    else if (stream.entriesAdded > 0) entriesRead = stream.countUpTo(id);
    lastId = id;
  }

  /**
   * Returns the number of entries not delivered yet, or null if it is unknown. Negative if a client set more entries as
   * read than the stream ever had.
   */
  public @Nullable Long lag() {
    if (stream.hasChanges()) return null;
    if (stream.entriesAdded == 0) return 0L;
    if (isCountExact()) return stream.entriesAdded - entriesRead;
    long upTo = stream.countUpTo(lastId);
    return upTo < 0 ? null : Long.valueOf(stream.entriesAdded - upTo);
  }

  /** Returns true if {@link #entriesRead} is known, and no entry was deleted or trimmed before it was delivered. */
  private boolean isCountExact() {
    return entriesRead != UNKNOWN && stream.entriesAdded - entriesRead <= stream.size()
        && !stream.hasDeletedFrom(lastId);
  }
}
