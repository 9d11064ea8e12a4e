package nokv.protocol.resp.commands.rdb;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.protocol.resp.commands.rdb.RdbReader.RdbFormatException;
import nokv.protocol.resp.commands.storage.record.StreamId;
import nokv.protocol.resp.wire.RedisNumbers;

/**
 * Decodes streams in every encoding that Redis and Valkey write. Entries and pending entries are handed on one by one.
 * Only the delivery times and counts of one group are kept in memory, 32 bytes for each pending entry, because the
 * format names its consumer later.
 */
public final class StreamDecoder {
  private static final int DELETED = 1;
  private static final int SAME_FIELDS = 2;
  /** The flags and the two parts of the ID. An entry with its own field names also has their number. */
  private static final int ENTRY_HEAD_ITEMS = 3;
  /** The consumer of entries that others have released with XNACK, until they are claimed. */
  private static final byte[] RELEASED = {};
  /** Number of entries that a group has read, if the format does not tell. */
  public static final long MISSING_COUNT = -2;

  /** Receives the content of a stream in this order. */
  public interface Contents {
    void entry(StreamId id, List<byte[]> fields);

    /**
     * Called after the last entry.
     *
     * @param added number of entries ever added
     */
    void end(StreamId last, StreamId maxDeleted, long added);

    /**
     * Adds a group.
     *
     * @param read number of entries read; -1 = unknown to the source, {@link #MISSING_COUNT} = not in the data
     */
    void group(byte[] name, StreamId last, long read);

    /** Adds a consumer to the last group. */
    void consumer(byte[] name, long seenMillis);

    /** Adds a pending entry to the last consumer. */
    void pending(StreamId id, long deliveredMillis, long deliveries);

    /** Receives for how long, and how many, IDs of each idempotent producer are remembered. */
    default void producerLimits(long durationSeconds, long maxSize) {}

    /** Adds an ID that a producer has given to an entry. The oldest comes first. */
    default void produced(byte[] producer, byte[] given, StreamId id) {}

    /** Receives the numbers of entries that producers have ever added, and that were refused as duplicates. */
    default void producerCounts(long added, long duplicates) {}
  }

  private final RdbReader in;
  private final int code;
  private final Contents contents;
  private StreamId last = StreamId.MIN;
  private long entries;

  private StreamDecoder(RdbReader in, int code, Contents contents) {
    this.in = in;
    this.code = code;
    this.contents = contents;
  }

  public static boolean isStream(int code) {
    return code == ValueCode.STREAM_1 || code == ValueCode.STREAM_2 || code == ValueCode.STREAM_3
        || code == ValueCode.STREAM_4 || code == ValueCode.STREAM_5;
  }

  /**
   * Decodes a stream.
   *
   * @throws RdbFormatException if it is damaged; a part may have been handed on
   */
  public static void decode(RdbReader in, int code, Contents contents) {
    new StreamDecoder(in, code, contents).decode();
  }

  private void decode() {
    for (long nodes = in.readCount(); nodes > 0; nodes--) {
      byte[] first = in.readString();
      if (first.length != StreamId.BYTES) throw new RdbFormatException("a stream ID has " + first.length + " bytes");
      node(StreamId.of(first, 0), PackedListCodec.listpack(in.readString()));
    }
    long size = in.readLength();
    StreamId lastId = id();
    StreamId maxDeleted = StreamId.MIN;
    long added = size;
    if (code != ValueCode.STREAM_1) {
      id(); // the first, which the entries show
      maxDeleted = id();
      added = in.readLength();
    }
    if (size != entries || added < size) {
      throw new RdbFormatException("a stream has " + entries + " entries instead of " + size);
    }
    if (last.isAfter(lastId)) throw new RdbFormatException("stream entry " + last + " is after the stream's last ID");
    contents.end(lastId, maxDeleted, added);
    for (long groups = in.readCount(); groups > 0; groups--) group();
    if (code >= ValueCode.STREAM_4) producers();
  }

  private StreamId id() {
    return new StreamId(in.readLength(), in.readLength());
  }

  private StreamId rawId() {
    return StreamId.of(in.readBytes(StreamId.BYTES), 0);
  }

  private void node(StreamId first, List<byte[]> items) {
    var at = new ItemReader(items);
    long live = at.number();
    long deleted = at.number();
    List<byte[]> master = at.take(at.number());
    if (at.number() != 0) throw new RdbFormatException("the field names of a node of a stream have no terminator");
    while (!at.atEnd()) {
      long flags = at.number();
      if ((flags & ~(DELETED | SAME_FIELDS)) != 0) {
        throw new RdbFormatException("a stream entry has the unknown flags " + flags);
      }
      var id = new StreamId(first.millis() + at.number(), first.sequence() + at.number());
      boolean same = (flags & SAME_FIELDS) != 0;
      List<byte[]> given = at.take(same ? master.size() : 2 * at.number());
      if (at.number() != given.size() + (same ? ENTRY_HEAD_ITEMS : ENTRY_HEAD_ITEMS + 1)) {
        throw new RdbFormatException("stream entry " + id + " has a wrong count of items");
      }
      if ((flags & DELETED) != 0) {
        deleted--;
        continue;
      }
      var fields = new ArrayList<byte[]>();
      for (int i = 0; same && i < given.size(); i++) {
        fields.add(master.get(i));
        fields.add(given.get(i));
      }
      if (!same) fields.addAll(given);
      live--;
      if (entries > 0 && !id.isAfter(last)) throw new RdbFormatException("stream entry " + id + " is out of order");
      last = id;
      entries++;
      contents.entry(id, fields);
    }
    if (live != 0 || deleted != 0) throw new RdbFormatException("a node of a stream has a wrong count");
  }

  private void group() {
    contents.group(in.readString(), id(), code == ValueCode.STREAM_1 ? MISSING_COUNT : in.readLength());
    var pending = new PendingEntries();
    for (long count = in.readCount(); count > 0; count--) {
      pending.add(rawId(), in.readLittleEndian(Long.BYTES), in.readLength());
    }
    int owned = 0;
    for (long consumers = in.readCount(); consumers > 0; consumers--) {
      byte[] name = in.readString();
      long seen = in.readLittleEndian(Long.BYTES);
      if (code >= ValueCode.STREAM_3) in.readLittleEndian(Long.BYTES); // last activity
      contents.consumer(name, seen);
      owned += pendingEntries(in.readCount(), pending);
    }
    long released = code == ValueCode.STREAM_5 ? in.readCount() : 0;
    if (released > 0) {
      contents.consumer(RELEASED, 0);
      owned += pendingEntries(released, pending);
    }
    if (owned != pending.count) throw new RdbFormatException("a pending stream entry has no consumer");
  }

  /** Hands on the pending entries of one consumer, and returns their number. */
  private int pendingEntries(long count, PendingEntries pending) {
    int read = 0;
    for (; read < count; read++) {
      StreamId id = rawId();
      int index = pending.take(id);
      contents.pending(id, pending.deliveredMillis(index), pending.deliveries(index));
    }
    return read;
  }

  private void producers() {
    contents.producerLimits(in.readLength(), in.readLength());
    for (long producers = in.readCount(); producers > 0; producers--) {
      byte[] producer = in.readString();
      for (long count = in.readCount(); count > 0; count--) contents.produced(producer, in.readString(), id());
    }
    contents.producerCounts(in.readLength(), in.readLength());
  }

  /** The pending entries of a group, ordered by ID, with four numbers for each. */
  private static final class PendingEntries {
    private static final int FIELDS = 4;

    private long[] numbers = new long[16 * FIELDS];
    int count;

    void add(StreamId id, long deliveredMillis, long deliveries) {
      if (deliveries < 0) throw new RdbFormatException("stream entry " + id + " has a wrong number of deliveries");
      if (count > 0 && !id.isAfter(id(count - 1))) {
        throw new RdbFormatException("pending stream entry " + id + " is out of order");
      }
      int at = count * FIELDS;
      if (at == numbers.length) {
        if (at > Integer.MAX_VALUE / 2) throw new RdbFormatException("a group has too many pending entries");
        numbers = Arrays.copyOf(numbers, 2 * at);
      }
      numbers[at] = id.millis();
      numbers[at + 1] = id.sequence();
      numbers[at + 2] = deliveredMillis;
      numbers[at + 3] = deliveries;
      count++;
    }

    private StreamId id(int index) {
      return new StreamId(numbers[index * FIELDS], numbers[index * FIELDS + 1]);
    }

    /** Finds an entry, which must have no owner yet. The sign of its deliveries marks it as taken. */
    int take(StreamId id) {
      int low = 0;
      int high = count - 1;
      while (low <= high) {
        int middle = (low + high) >>> 1;
        int order = id(middle).compareTo(id);
        if (order == 0) {
          int deliveries = middle * FIELDS + 3;
          if (numbers[deliveries] < 0) throw new RdbFormatException("stream entry " + id + " is pending twice");
          numbers[deliveries] = ~numbers[deliveries];
          return middle;
        }
        if (order < 0) low = middle + 1;
        else high = middle - 1;
      }
      throw new RdbFormatException("stream entry " + id + " is not pending in its group");
    }

    long deliveredMillis(int index) {
      return numbers[index * FIELDS + 2];
    }

    long deliveries(int index) {
      return ~numbers[index * FIELDS + 3];
    }
  }

  /** Reads the items of a node in order. */
  private static final class ItemReader {
    private final List<byte[]> items;
    private int at;

    ItemReader(List<byte[]> items) {
      this.items = items;
    }

    boolean atEnd() {
      return at == items.size();
    }

    long number() {
      if (atEnd()) throw new RdbFormatException("a node of a stream ends too early");
      byte[] item = items.get(at++);
      if (!RedisNumbers.isLong(item)) throw new RdbFormatException("a node of a stream has text instead of a number");
      return RedisNumbers.parseLong(item, 0, item.length);
    }

    List<byte[]> take(long count) {
      if (count < 0 || count > items.size() - at) throw new RdbFormatException("a node of a stream ends too early");
      at += (int) count;
      return items.subList(at - (int) count, at);
    }
  }
}
