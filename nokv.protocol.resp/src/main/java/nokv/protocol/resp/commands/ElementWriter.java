package nokv.protocol.resp.commands;

import java.util.List;
import nokv.protocol.resp.commands.data.Keyspace;
import nokv.protocol.resp.commands.data.Metadata.Type;
import nokv.protocol.resp.commands.data.RankedCollection;
import nokv.protocol.resp.commands.data.RedisCollection;
import nokv.protocol.resp.commands.data.RedisList;
import nokv.protocol.resp.commands.data.SortedSet;
import nokv.protocol.resp.commands.rdb.ElementDecoder;
import nokv.protocol.resp.commands.rdb.RdbReader.RdbFormatException;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;

/** Writes collections that {@link ElementDecoder} has decoded, in the current transaction. */
public final class ElementWriter {
  private static final byte[] NO_VALUE = {};

  private ElementWriter() {}

  /**
   * Adds elements to the end of a collection, or creates it.
   *
   * @param items as in {@link ElementDecoder.Elements#add}
   * @throws RdbFormatException if a score is not a number
   */
  public static void append(Keyspace keys, byte[] key, Type type, List<byte[]> items) {
    if (type == Type.ZSET) {
      appendMembers(keys, key, items);
      return;
    }
    if (type == Type.LIST) {
      var list = RedisList.findOrCreate(keys, key);
      for (byte[] item : items) ListCommands.append(list, item);
      list.save();
      return;
    }
    var collection = RankedCollection.findOrCreate(keys, key, type);
    int step = type == Type.HASH ? 2 : 1;
    byte kind = type == Type.HASH ? RedisCollection.HASH_FIELD : RedisCollection.SET_MEMBER;
    collection.prefetch(kind, items.toArray(byte[][]::new), 0, step);
    for (int i = 0; i < items.size(); i += step) {
      byte[] value = step == 2 ? items.get(i + 1) : NO_VALUE;
      if (collection.get(kind, items.get(i)) == null) collection.add(kind, items.get(i), value);
      else collection.put(kind, items.get(i), value);
    }
    collection.save();
  }

  private static void appendMembers(Keyspace keys, byte[] key, List<byte[]> items) {
    var set = SortedSet.findOrCreate(keys, key);
    set.prefetch(items.toArray(byte[][]::new), 0, 2);
    for (int i = 0; i < items.size(); i += 2) {
      set.put(items.get(i), score(items.get(i + 1)), set.scoreOf(items.get(i)));
    }
    set.save();
  }

  static double score(byte[] text) {
    try {
      return RedisNumbers.parseDouble(text, RedisError.NOT_FLOAT);
    } catch (RedisError e) {
      throw new RdbFormatException("a score is not a number");
    }
  }
}
