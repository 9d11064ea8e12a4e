package nokv.protocol.resp.commands.type.stream;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import nokv.protocol.resp.commands.rdb.RdbReader.RdbFormatException;
import nokv.protocol.resp.commands.rdb.StreamDecoder;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.StreamId;

/** Divides a decoded stream into parts, which may be written in one commit or in several. Not thread-safe. */
public abstract class StreamLoader implements StreamDecoder.Contents {
  private static final int MAX_STEPS = 256;
  private static final int MAX_BYTES = 256 << 10;
  /** Approximate memory of a name or value besides its bytes. */
  private static final int ITEM_BYTES = 100;

  private List<Consumer<RedisStream>> steps = new ArrayList<>();
  private List<byte[]> items = new ArrayList<>();
  private long bytes;
  private byte[] group = {};
  private byte[] consumer = {};
  /** The pending entries that the last step writes; empty = it is another step. */
  private List<StreamGroup.PendingEntry> pending = List.of();

  /**
   * Receives the next part.
   *
   * @param stored the names and values that it stores
   * @param write adds it to the stream at a key, or creates that; may be repeated in another transaction
   */
  protected abstract void addStreamPart(List<byte[]> stored, BiConsumer<Keyspace, byte[]> write);

  /** Ends the current part, if there is one. Call it after each stream. */
  public final void endStreamPart() {
    if (steps.isEmpty()) return;
    List<Consumer<RedisStream>> part = steps;
    addStreamPart(items, (keys, key) -> {
      var stream = RedisStream.findOrCreate(keys, key);
      for (Consumer<RedisStream> step : part) step.accept(stream);
      stream.save();
    });
    steps = new ArrayList<>();
    items = new ArrayList<>();
    pending = List.of();
    bytes = 0;
  }

  private void addStep(List<byte[]> stored, Consumer<RedisStream> step) {
    steps.add(step);
    pending = List.of();
    count(stored);
  }

  private void count(List<byte[]> stored) {
    items.addAll(stored);
    for (byte[] item : stored) bytes += item.length + ITEM_BYTES;
    if (steps.size() + pending.size() >= MAX_STEPS || bytes >= MAX_BYTES) endStreamPart();
  }

  @Override
  public void entry(StreamId id, List<byte[]> fields) {
    addStep(fields, stream -> stream.add(id, fields));
  }

  @Override
  public void end(StreamId last, StreamId maxDeleted, long added) {
    addStep(List.of(), stream -> {
      stream.lastId = last;
      stream.maxDeletedId = maxDeleted;
      stream.entriesAdded = added;
    });
  }

  @Override
  public void group(byte[] name, StreamId last, long read) {
    group = name;
    addStep(List.of(name), stream -> StreamGroup
        .create(stream, name, last, read == StreamDecoder.MISSING_COUNT ? stream.countUpTo(last) : read).save());
  }

  @Override
  public void consumer(byte[] name, long seenMillis) {
    consumer = name;
    addStep(List.of(group, name), inGroup(group,
        into -> into.save(into.activeConsumer(name, into.stream.keys.view.toStoreTime(seenMillis)))));
  }

  @Override
  public void pending(StreamId id, long deliveredMillis, long deliveries) {
    if (pending.isEmpty()) {
      var entries = new ArrayList<StreamGroup.PendingEntry>();
      pending = entries;
      steps.add(inGroup(group, into -> {
        StreamGroup.Consumer owner = Objects.requireNonNull(into.consumer(entries.getFirst().consumer()));
        for (var each : entries) {
          long delivered = into.stream.keys.view.toStoreTime(each.deliveredMillis());
          into.putPending(each.id(), null, owner, delivered, each.deliveries());
        }
        into.save(owner);
      }));
    }
    pending.add(new StreamGroup.PendingEntry(id, consumer, deliveredMillis, deliveries));
    count(List.of(group, consumer));
  }

  @Override
  public void producerLimits(long durationSeconds, long maxSize) {
    if (durationSeconds < 1 || durationSeconds > StreamProducers.MAX_DURATION_SECONDS || maxSize < 1
        || maxSize > StreamProducers.MAX_SIZE) {
      throw new RdbFormatException("a stream has invalid limits for its producers");
    }
    addStep(List.of(), stream -> {
      var producers = new StreamProducers(stream);
      if (producers.durationSeconds != durationSeconds || producers.maxSize != maxSize) {
        producers.configure((int) durationSeconds, (int) maxSize);
      }
    });
  }

  @Override
  public void produced(byte[] producer, byte[] given, StreamId id) {
    addStep(List.of(producer, given),
        stream -> new StreamProducers(stream).add(producer, given, id, stream.keys.view.now()));
  }

  @Override
  public void producerCounts(long added, long duplicates) {
    if (added == 0 && duplicates == 0) return;
    addStep(List.of(), stream -> {
      var producers = new StreamProducers(stream);
      producers.added = added;
      producers.duplicates = duplicates;
      producers.save();
    });
  }

  private static Consumer<RedisStream> inGroup(byte[] name, Consumer<StreamGroup> change) {
    return stream -> {
      StreamGroup found = Objects.requireNonNull(StreamGroup.find(stream, name));
      change.accept(found);
      found.save();
    };
  }
}
