package nokv.protocol.resp.commands;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import nokv.api.Entry;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.type.string.StringValue;
import org.jspecify.annotations.Nullable;

/**
 * A pattern after BY or GET of SORT. An item replaces its first star, which gives the key of a string, or that of a
 * hash whose field follows {@code ->}.
 */
final class SortPattern {
  private final Keyspace keys;
  private final byte[] prefix;
  private final byte[] suffix;
  private final byte @Nullable [] field;

  private SortPattern(Keyspace keys, byte[] pattern) {
    this.keys = keys;
    int star = star(pattern);
    int arrow = star + 1;
    while (arrow + 1 < pattern.length && !(pattern[arrow] == '-' && pattern[arrow + 1] == '>')) arrow++;
    field = arrow + 2 < pattern.length ? Arrays.copyOfRange(pattern, arrow + 2, pattern.length) : null;
    prefix = Arrays.copyOf(pattern, star);
    suffix = Arrays.copyOfRange(pattern, star + 1, field == null ? pattern.length : arrow);
  }

  static boolean namesKeys(byte[] pattern) {
    return star(pattern) >= 0;
  }

  private static int star(byte[] pattern) {
    for (int i = 0; i < pattern.length; i++) if (pattern[i] == '*') return i;
    return -1;
  }

  /** Returns the value for each item, or null; for {@code #} the item itself. */
  static List<byte @Nullable []> lookUp(Keyspace keys, byte[] pattern, List<byte[]> items) {
    keys.heap.expect((long) Long.BYTES * items.size());
    var values = new ArrayList<byte @Nullable []>(items.size());
    if (!namesKeys(pattern)) {
      for (byte[] item : items) values.add(pattern.length == 1 && pattern[0] == '#' ? item : null);
      return values;
    }
    var parsed = new SortPattern(keys, pattern);
    if (items.size() > HeapGuard.MAX_READ_TOGETHER) {
      keys.expectReads(items.stream().map(parsed::key).filter(keys::canExist));
    }
    // The sizes of values are known only afterwards, so the groups grow with what the guard has seen.
    for (int from = 0; from < items.size(); from = values.size()) {
      int count = Math.min(items.size() - from, Math.clamp(from, 16, HeapGuard.MAX_READ_TOGETHER));
      parsed.read(items.subList(from, from + count), values);
    }
    return values;
  }

  private byte[] key(byte[] item) {
    return ByteBuffer.allocate(prefix.length + item.length + suffix.length).put(prefix).put(item).put(suffix).array();
  }

  /** Adds the values of a group. In a cluster this takes one request, and another for the fields of large hashes. */
  private void read(List<byte[]> items, List<byte @Nullable []> values) {
    List<byte[]> names = items.stream().map(this::key).toList();
    keys.prefetch(names.stream().filter(keys::canExist).map(keys::metadataKey).toList());
    var hashesByPosition = new TreeMap<Integer, RedisCollection>();
    for (byte[] key : names) {
      Entry entry = keys.canExist(key) ? keys.entry(key) : null;
      byte[] value = null;
      if (entry != null && field == null && Metadata.type(entry.value()) == Type.STRING) {
        value = StringValue.bytesOf(keys, key, entry);
      } else if (entry != null && field != null && Metadata.type(entry.value()) == Type.HASH) {
        RedisCollection hash = RedisCollection.read(keys, key, entry);
        if (hash.isInline()) value = hash.get(ElementKind.HASH_FIELD, field);
        else hashesByPosition.put(values.size(), hash);
      }
      values.add(counted(value));
    }
    if (field == null || hashesByPosition.isEmpty()) return;
    byte[] name = field;
    keys.prefetch(
        hashesByPosition.values().stream().map(hash -> hash.elementKey(ElementKind.HASH_FIELD, name)).toList());
    hashesByPosition.forEach((at, hash) -> values.set(at, counted(hash.get(ElementKind.HASH_FIELD, name))));
  }

  private byte @Nullable [] counted(byte @Nullable [] value) {
    if (value != null) keys.heap.count(value.length);
    return value;
  }
}
