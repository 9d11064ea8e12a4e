package nokv.protocol.resp;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.storage.collection.MemberCollection;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.storage.record.StringBody;
import nokv.protocol.resp.commands.type.list.RedisList;
import nokv.spi.Clock;

/**
 * Gives the stored values the layouts of format level 1, which the server only reads: a record for each item and
 * member, marks for ranks, and strings without a body. See {@code docs/reference/formats/redis.md}.
 */
public final class OldLayouts {
  private static final int MIN_MARKED = 4096;
  private static final int PER_MARK = 1024;
  private static final int BATCH_BYTES = 16 << 10;
  private static final byte[] NOTHING = {};

  private final KvStore store;
  private final Keyspace keys;
  private final Entry metadata;
  private WriteBatch writes = new WriteBatch();

  private OldLayouts(KvStore store, Entry metadata) {
    this.store = store;
    this.metadata = metadata;
    keys = new Keyspace(store, Clock.SYSTEM);
    keys.database(RedisKey.db(metadata.key()));
  }

  /** Rewrites all keys, in small commits. No command may run meanwhile. */
  public static void rewriteAll(KvStore store) {
    List<Entry> all;
    try (var records = store.stream(ColumnFamily.REDIS, KeyRange.ALL)) {
      all = records.filter(each -> RedisKey.isMetadata(each.key(), RedisKey.db(each.key()))).toList();
    }
    for (Entry each : all) new OldLayouts(store, each).rewrite();
  }

  private void rewrite() {
    byte[] record = metadata.value();
    if (record[Metadata.VERSION_OFFSET] > 9) return;
    byte[] old = switch (Metadata.type(record)) {
      case STRING -> StringBody.isReference(record) ? withoutBody() : record;
      case LIST -> record[Metadata.VERSION_OFFSET] == Metadata.FORMAT_VERSION ? record : asOneRun();
      case SET, ZSET -> Metadata.isInline(record) ? unpacked() : withMarks();
      case HASH -> Metadata.isInline(record) ? record : withMarks();
      default -> record;
    };
    if (Arrays.equals(old, record)) return;
    store.write(writes.put(ColumnFamily.REDIS, metadata.key(), old, metadata.expiryMillis()));
  }

  private byte[] withoutBody() {
    writes.delete(ColumnFamily.REDIS, StringBody.key(metadata.key()));
    return store.get(ColumnFamily.REDIS, StringBody.key(metadata.key()));
  }

  /** Begins a record with a new element version. */
  private ByteBuffer begin(long size, int moreBytes) {
    return ByteBuffer.allocate(Metadata.COLLECTION_BYTES + moreBytes).put(Metadata.FORMAT_VERSION)
        .put(metadata.value()[1]).putLong(metadata.version()).putLong(size);
  }

  private void put(byte[] record, byte kind, byte[] element, byte[] value) {
    writes.put(ColumnFamily.REDIS, RedisKey.element(metadata.key(), record, kind, element), value);
    if (writes.byteSize() < BATCH_BYTES) return;
    store.write(writes);
    writes = new WriteBatch();
  }

  private byte[] asOneRun() {
    var items = new ArrayList<byte[]>();
    try (var cursor = new RedisList(keys, RedisKey.userKey(metadata.key()), metadata).items(Direction.FORWARD)) {
      while (cursor.next()) items.add(cursor.value());
    }
    KeyRange all = RedisKey.records(metadata.key());
    store.write(new WriteBatch().deleteRange(ColumnFamily.REDIS, all));
    byte[] record = begin(items.size(), Long.BYTES).array();
    for (int i = 0; i < items.size(); i++) put(record, ElementKind.LIST_ITEM, bytes(i ^ Long.MIN_VALUE), items.get(i));
    return record;
  }

  private byte[] unpacked() {
    var members = new MemberCollection(keys, RedisKey.userKey(metadata.key()), Metadata.type(metadata.value()),
        metadata);
    List<byte[]> elements = members.elementsOf(orderedKind());
    byte[] record = begin(elements.size(), 0).array();
    for (byte[] element : elements) {
      put(record, orderedKind(), element, NOTHING);
      if (orderedKind() == ElementKind.SET_MEMBER) continue;
      put(record, ElementKind.ZSET_MEMBER, Arrays.copyOfRange(element, Long.BYTES, element.length),
          Arrays.copyOf(element, Long.BYTES));
    }
    return record;
  }

  private byte[] withMarks() {
    byte[] record = metadata.value().clone();
    List<byte[]> nodes = storedElements(ElementKind.TREE_NODE);
    if (nodes.isEmpty()) return record;
    for (byte[] node : nodes) {
      writes.delete(ColumnFamily.REDIS, RedisKey.element(metadata.key(), record, ElementKind.TREE_NODE, node));
    }
    List<byte[]> elements = storedElements(orderedKind());
    boolean marked = elements.size() >= MIN_MARKED && elements.size() == Metadata.length(record);
    for (int at = 0; marked && at < elements.size(); at += PER_MARK) {
      put(record, ElementKind.RANK_PARTITION, at == 0 ? NOTHING : elements.get(at),
          bytes(Math.min(PER_MARK, elements.size() - at)));
    }
    return ByteBuffer.wrap(record).putLong(Metadata.COLLECTION_BYTES, marked ? metadata.version() : 0).array();
  }

  private byte orderedKind() {
    return switch (Metadata.type(metadata.value())) {
      case SET -> ElementKind.SET_MEMBER;
      case ZSET -> ElementKind.ZSET_SCORE;
      default -> ElementKind.HASH_FIELD;
    };
  }

  private List<byte[]> storedElements(byte kind) {
    byte[] prefix = RedisKey.element(metadata.key(), metadata.value(), kind, NOTHING);
    try (var records = store.stream(ColumnFamily.REDIS, KeyRange.prefix(prefix))) {
      return records.map(each -> Arrays.copyOfRange(each.key(), prefix.length, each.key().length)).toList();
    }
  }

  private static byte[] bytes(long number) {
    return ByteBuffer.allocate(Long.BYTES).putLong(number).array();
  }
}
