package nokv.protocol.resp.commands.type.stream;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import nokv.protocol.resp.commands.rdb.PackedListCodec;
import nokv.protocol.resp.commands.rdb.RdbReader;
import nokv.protocol.resp.commands.rdb.RdbWriter;
import nokv.protocol.resp.commands.rdb.StreamDecoder;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.StreamEntry;
import nokv.protocol.resp.commands.storage.record.StreamId;
import nokv.protocol.resp.commands.type.DecodedValue;
import nokv.protocol.resp.wire.RedisNumbers;

/**
 * A stream in RDB format. It starts with nodes of entries: each is a listpack, stored under the ID of its first entry,
 * with IDs relative to it. Then follow the stream's own IDs and counts, and the consumer groups, each with its pending
 * entries and, per consumer, their IDs. {@link StreamDecoder} reads it.
 */
public final class StreamDump {
  private static final int NODE_ENTRIES = 100;
  /** A node ends after the entry that exceeds this size, so that large entries are not held together. */
  private static final int NODE_BYTES = 64 << 10;
  /** Number of a consumer's pending entries that are read together. */
  private static final int PENDING_PAGE = 1000;
  private static final int SAME_FIELDS = 2;

  private StreamDump() {}

  public static void write(RdbWriter out, RedisStream stream) {
    var nodes = new long[1];
    forEachNode(stream, node -> nodes[0]++);
    out.writeLength(nodes[0]);
    forEachNode(stream, node -> node(out, node));
    out.writeLength(stream.size());
    id(out, stream.lastId);
    id(out, stream.firstId());
    id(out, stream.maxDeletedId);
    out.writeLength(stream.entriesAdded);
    List<StreamGroup> groups = StreamGroup.allOf(stream);
    out.writeLength(groups.size());
    for (StreamGroup group : groups) group(out, group);
  }

  /** Divides the entries into nodes and passes each. The list is reused after the call. */
  private static void forEachNode(RedisStream stream, Consumer<List<StreamEntry>> action) {
    var node = new ArrayList<StreamEntry>();
    var bytes = new long[1];
    stream.forEach(entry -> {
      if (node.size() == NODE_ENTRIES || bytes[0] > NODE_BYTES) {
        action.accept(node);
        node.clear();
        bytes[0] = 0;
      }
      node.add(entry);
      for (byte[] field : entry.fields()) bytes[0] += field.length;
      return true;
    });
    if (!node.isEmpty()) action.accept(node);
  }

  private static void id(RdbWriter out, StreamId id) {
    out.writeLength(id.millis());
    out.writeLength(id.sequence());
  }

  private static byte[] number(long value) {
    return RedisNumbers.format(value);
  }

  private static void node(RdbWriter out, List<StreamEntry> entries) {
    StreamId first = entries.getFirst().id();
    List<byte[]> master = names(entries.getFirst());
    var items = new ArrayList<byte[]>();
    items.add(number(entries.size()));
    items.add(number(0));
    items.add(number(master.size()));
    items.addAll(master);
    items.add(number(0));
    for (StreamEntry entry : entries) {
      boolean same = same(master, names(entry));
      items.add(number(same ? SAME_FIELDS : 0));
      items.add(number(entry.id().millis() - first.millis()));
      items.add(number(entry.id().sequence() - first.sequence()));
      int count = entry.fields().size() / 2;
      if (!same) items.add(number(count));
      for (int i = 0; i < entry.fields().size(); i++) if (!same || i % 2 == 1) items.add(entry.fields().get(i));
      items.add(number(same ? count + 3 : 2 * count + 4));
    }
    out.writeString(first.bytes());
    out.writeString(PackedListCodec.listpack(items, out.dialect()));
  }

  private static List<byte[]> names(StreamEntry entry) {
    var names = new ArrayList<byte[]>();
    for (int i = 0; i < entry.fields().size(); i += 2) names.add(entry.fields().get(i));
    return names;
  }

  private static boolean same(List<byte[]> a, List<byte[]> b) {
    boolean same = a.size() == b.size();
    for (int i = 0; same && i < a.size(); i++) same = java.util.Arrays.equals(a.get(i), b.get(i));
    return same;
  }

  private static void group(RdbWriter out, StreamGroup group) {
    out.writeString(group.name);
    id(out, group.lastId);
    out.writeLength(group.entriesRead);
    out.writeLength(group.pendingCount);
    group.forEachPending(StreamId.MIN, StreamId.MAX, false, pending -> {
      out.writeBytes(pending.id().bytes(), 0, StreamId.BYTES);
      out.writeLittleEndian(group.stream.keys.view.toMachineTime(pending.deliveredMillis()), Long.BYTES);
      out.writeLength(pending.deliveries());
      return true;
    });
    List<StreamGroup.Consumer> consumers = group.consumers();
    out.writeLength(consumers.size());
    for (StreamGroup.Consumer consumer : consumers) {
      out.writeString(consumer.name);
      out.writeLittleEndian(group.stream.keys.view.toMachineTime(consumer.lastSeenMillis), Long.BYTES);
      out.writeLength(consumer.pendingCount);
      for (StreamId start = StreamId.MIN; start != null;) {
        List<StreamId> page = group.pendingIds(consumer.name, start, StreamId.MAX, PENDING_PAGE);
        for (StreamId id : page) out.writeBytes(id.bytes(), 0, StreamId.BYTES);
        start = page.size() < PENDING_PAGE ? null : page.getLast().next();
      }
    }
  }

  /** Decodes a whole stream for a key, so that nothing is written if it is damaged. */
  public static DecodedValue read(RdbReader in, int code, byte[] key) {
    var parts = new ArrayList<List<byte[]>>();
    var writes = new ArrayList<BiConsumer<Keyspace, byte[]>>();
    var loader = new StreamLoader() {
      @Override
      protected void addStreamPart(List<byte[]> stored, BiConsumer<Keyspace, byte[]> write) {
        parts.add(stored);
        writes.add(write);
      }
    };
    StreamDecoder.decode(in, code, loader);
    loader.endStreamPart();
    return new DecodedValue(parts, keys -> {
      keys.remove(key);
      for (var write : writes) write.accept(keys, key);
    });
  }
}
