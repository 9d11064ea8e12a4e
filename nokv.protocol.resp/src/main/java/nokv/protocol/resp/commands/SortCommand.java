package nokv.protocol.resp.commands;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.type.list.ListCommands;
import nokv.protocol.resp.commands.type.list.RedisList;
import nokv.protocol.resp.commands.type.zset.SortedSet;
import nokv.protocol.resp.commands.type.zset.SortedSetRange;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import org.jspecify.annotations.Nullable;

/**
 * SORT: returns the items of a list, set or sorted set, ordered by a number or a text: the item itself, or the value of
 * a key derived from it.
 */
final class SortCommand {
  private static final RedisError NOT_NUMBERS = new RedisError("ERR One or more scores can't be converted into double");
  /** The references to one result of a GET, in its column and in the growing list of all results. */
  private static final long CELL_BYTES = 24;

  private SortCommand() {}

  /**
   * @param by pattern of the sort keys; null = sort by the item itself
   * @param gets patterns of the values to return for each item; empty = return the item
   */
  private record Options(boolean descending, boolean alphabetic, long offset, long limit, byte @Nullable [] by,
      List<byte[]> gets, byte @Nullable [] store) {
    static Options parse(Call call) {
      boolean descending = false;
      boolean alphabetic = false;
      long offset = 0;
      long limit = -1;
      byte[] by = null;
      byte[] store = null;
      var gets = new ArrayList<byte[]>();
      for (var args = call.reader(2); args.hasNext();) {
        if (args.accepts("ASC")) {
          descending = false;
        } else if (args.accepts("DESC")) {
          descending = true;
        } else if (args.accepts("ALPHA")) {
          alphabetic = true;
        } else if (args.accepts("LIMIT", 2)) {
          offset = args.nextInteger();
          limit = args.nextInteger();
        } else if (call.command().has(Flag.WRITE) && args.accepts("STORE", 1)) {
          store = args.next();
        } else if (args.accepts("BY", 1)) {
          byte[] pattern = args.next();
          if (SortPattern.namesKeys(pattern)) checkReads(call, "BY");
          if (by == null || SortPattern.namesKeys(by)) by = pattern; // as in Redis, one without a star is final
        } else if (args.accepts("GET", 1)) {
          gets.add(args.next());
          checkReads(call, "GET");
        } else {
          throw RedisError.SYNTAX;
        }
      }
      return new Options(descending, alphabetic, offset, limit, by, gets, store);
    }
  }

  /**
   * Checks that the user may read keys that the command does not name.
   *
   * @throws RedisError if the user may not
   */
  private static void checkReads(Call call, String option) {
    if (call.client().mayReadAnyKey(call.command(), call.args())) return;
    throw new RedisError("ERR " + option + " option of SORT denied due to insufficient ACL permissions.");
  }

  /** An item and its sort key. A null text sorts first. */
  private record Item(byte[] value, double score, byte @Nullable [] text) {}

  static Access access(byte[][] args) {
    for (int i = 2; i < args.length; i++) if (ByteString.isWord(args[i], "STORE")) return Access.SERIAL;
    return Access.READ;
  }

  static void sort(Call call) {
    Options options = Options.parse(call);
    call.view.pinSnapshot();
    Entry entry = call.entry(1);
    Type type = entry == null ? Type.LIST : Metadata.type(entry.value());
    boolean unsorted = options.by != null && !SortPattern.namesKeys(options.by);
    // Redis sorts a set by its members if the result is stored, which is the order of their records.
    boolean reverse = unsorted && options.descending && (type != Type.SET || options.store != null);
    long needed = unsorted && options.limit >= 0
        ? Math.clamp(options.offset, 0, Integer.MAX_VALUE) + (long) Math.clamp(options.limit, 0, Integer.MAX_VALUE)
        : Long.MAX_VALUE;
    if (options.store != null && entry != null && (type == Type.LIST || type == Type.SET || type == Type.ZSET)) {
      long rest = Math.max(0, RedisCollection.of(call.keys, call.arg(1), entry).size - Math.max(0, options.offset));
      call.keys.expectWrites(options.store,
          (options.limit < 0 ? rest : Math.min(rest, options.limit)) * Math.max(1, options.gets.size()));
    }
    List<byte[]> values = values(call, entry, type, reverse, needed);
    if (!unsorted) values = sorted(call, values, options);
    int from = (int) Math.min(Math.max(options.offset, 0), values.size());
    int to = options.limit < 0
        ? values.size()
        : (int) Math.min(from + Math.min(options.limit, values.size()), values.size());
    reply(call, values.subList(from, to), options);
  }

  private static List<byte[]> values(Call call, @Nullable Entry entry, Type type, boolean reverse, long limit) {
    var values = new ArrayList<byte[]>();
    if (entry == null) return values;
    if (type == Type.ZSET) {
      var set = SortedSet.find(call.keys, call.arg(1));
      if (set != null) for (var member : set.range(SortedSetRange.ALL, reverse, 0, limit)) values.add(member.member());
      return values;
    }
    if (type != Type.LIST && type != Type.SET) throw RedisError.WRONG_TYPE;
    RedisCollection collection = RedisCollection.of(call.keys, call.arg(1), entry);
    Direction direction = reverse ? Direction.REVERSE : Direction.FORWARD;
    try (var iterator = collection instanceof RedisList list
        ? list.items(direction)
        : collection.iterator(ElementKind.SET_MEMBER, KeyRange.ALL, direction)) {
      while (values.size() < limit && iterator.next())
        values.add(type == Type.LIST ? iterator.value() : iterator.element());
    }
    return values;
  }

  private static List<byte[]> sorted(Call call, List<byte[]> values, Options options) {
    var items = new ArrayList<Item>(values.size());
    List<? extends byte @Nullable []> keys = options.by == null
        ? values
        : SortPattern.lookUp(call.keys, options.by, values);
    for (int i = 0; i < values.size(); i++) {
      byte[] key = keys.get(i);
      items.add(new Item(values.get(i), options.alphabetic || key == null ? 0 : score(key), key));
    }
    Comparator<Item> order = options.alphabetic
        ? Comparator.comparing(Item::text, Comparator.nullsFirst(Arrays::compareUnsigned))
        : Comparator.comparingDouble(Item::score).thenComparing(Item::value, Arrays::compareUnsigned);
    items.sort(options.descending ? order.reversed() : order);
    return items.stream().map(Item::value).toList();
  }

  private static double score(byte[] text) {
    String number = new String(text, StandardCharsets.ISO_8859_1).stripLeading();
    if (number.isEmpty() && text.length == 0) return 0;
    return RedisNumbers.parseDouble(number.getBytes(StandardCharsets.ISO_8859_1), NOT_NUMBERS) + 0.0;
  }

  private static void reply(Call call, List<byte[]> values, Options options) {
    call.keys.heap.expect(CELL_BYTES * values.size() * options.gets.size());
    var shown = new ArrayList<byte @Nullable []>();
    var columns = new ArrayList<List<byte @Nullable []>>();
    for (byte[] get : options.gets) columns.add(SortPattern.lookUp(call.keys, get, values));
    for (int i = 0; i < values.size(); i++) {
      if (columns.isEmpty()) shown.add(values.get(i));
      for (List<byte @Nullable []> column : columns) shown.add(column.get(i));
    }
    if (options.store != null) {
      ListCommands.replace(call, options.store, shown);
      call.reply().integer(shown.size());
      return;
    }
    call.reply().array(shown.size());
    for (byte[] value : shown) call.reply().bulkOrNil(value);
  }
}
