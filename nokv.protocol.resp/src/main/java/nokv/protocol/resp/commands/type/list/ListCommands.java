package nokv.protocol.resp.commands.type.list;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.LongStream;
import nokv.api.Direction;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.type.Pops;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;

/** Commands on lists. */
public final class ListCommands {
  /** More items are read by an iterator, and then trimmed. */
  private static final int MAX_SINGLE_POPS = 128;

  private ListCommands() {}

  static void bind(CommandTableBuilder commands) {
    commands.add("lpush", call -> push(call, RedisList.findOrCreate(call.keys, call.arg(1)), true));
    commands.add("rpush", call -> push(call, RedisList.findOrCreate(call.keys, call.arg(1)), false));
    commands.add("lpushx", call -> push(call, list(call, 1), true));
    commands.add("rpushx", call -> push(call, list(call, 1), false));
    commands.add("lpop", call -> pop(call, true));
    commands.add("rpop", call -> pop(call, false));
    commands.add("llen", call -> call.reply().integer(list(call, 1) instanceof RedisList list ? list.size : 0));
    commands.add("lindex", ListCommands::lindex);
    commands.add("lset", ListCommands::lset);
    commands.add("lrange", ListCommands::lrange);
    commands.add("ltrim", ListCommands::ltrim);
    commands.add("linsert", ListCommands::linsert);
    commands.add("lrem", ListCommands::lrem);
    commands.add("rpoplpush", ListCommands::rpoplpush);
    commands.add("lmove", ListCommands::lmove);
    commands.add("lpos", ListCommands::lpos);
    commands.add("blpop", call -> Pops.singleOrBlock(call, i -> popSingle(call, i, true)));
    commands.add("brpop", call -> Pops.singleOrBlock(call, i -> popSingle(call, i, false)));
    commands.add("blmove", call -> moveOrBlock(call, isLeft(call, 3), isLeft(call, 4), 5));
    commands.add("brpoplpush", call -> moveOrBlock(call, false, true, 3));
    commands.add("lmpop blmpop", call -> Pops.multiple(call, "LEFT", "RIGHT", ListCommands::popSeveral));
  }

  private static @Nullable RedisList list(Call call, int i) {
    return RedisList.find(call.keys, call.arg(i));
  }

  private static void push(Call call, @Nullable RedisList list, boolean left) {
    if (list == null) {
      call.reply().integer(0);
      return;
    }
    call.keys.expectWrites(list.key, call.count() - 2);
    for (int i = 2; i < call.count(); i++) list.push(left, call.arg(i));
    list.save();
    call.reply().integer(list.size);
  }

  private static void pop(Call call, boolean left) {
    if (call.count() > 3) throw RedisError.arity(call.name());
    long count = Pops.count(call);
    var list = list(call, 1);
    if (list == null) {
      if (call.count() == 3) call.reply().nilArray();
      else call.reply().nil();
      return;
    }
    if (call.count() == 3) popAndReply(call, list, left, count);
    else call.reply().bulk(list.pop(left));
    if (count > 0) list.save();
  }

  /** Pops up to so many items, and replies them as an array. */
  private static void popAndReply(Call call, RedisList list, boolean left, long most) {
    int count = (int) Math.min(most, list.size);
    call.keys.limit.count(count);
    call.reply().array(count);
    if (count <= MAX_SINGLE_POPS) {
      for (int i = 0; i < count; i++) call.reply().bulk(list.pop(left));
      return;
    }
    try (var items = list.items(left ? Direction.FORWARD : Direction.REVERSE)) {
      for (int i = 0; i < count && items.next(); i++) call.reply().bulk(items.value());
    }
    list.keep(left ? count : 0, list.size - count);
  }

  /** Executes LMPOP on one key, see {@link Pops.Pop}. */
  private static boolean popSeveral(Call call, int i, boolean left, long count) {
    var list = list(call, i);
    if (list == null) return false;
    call.reply().array(2);
    call.reply().bulk(call.arg(i));
    popAndReply(call, list, left, count);
    call.nameEvents(left ? "lpop" : "rpop");
    list.save();
    return true;
  }

  /**
   * Replaces the value of the key with a list of these items; a null item becomes an empty one. Without items, deletes
   * the key.
   */
  public static void replace(Call call, byte[] key, List<byte @Nullable []> items) {
    var list = RedisList.create(call.keys, key);
    for (byte[] item : items) list.push(false, item == null ? new byte[0] : item);
    if (!items.isEmpty()) list.save();
  }

  private static void lindex(Call call) {
    call.view.pinSnapshot();
    var list = list(call, 1);
    if (list == null) {
      call.reply().nil();
      return;
    }
    long index = call.integer(2);
    if (index < 0) index += list.size;
    call.reply().bulkOrNil(index < 0 || index >= list.size ? null : list.get(index));
  }

  private static void lset(Call call) {
    var list = list(call, 1);
    if (list == null) throw RedisError.NO_SUCH_KEY;
    // Redis cuts the index to 32 bits, and has changed that item.
    long index = call.client().isPrimary() ? (int) call.integer(2) : call.integer(2);
    if (index < 0) index += list.size;
    if (index < 0 || index >= list.size) throw new RedisError("ERR index out of range");
    list.set(index, call.arg(3));
    list.save();
    call.reply().ok();
  }

  private static void lrange(Call call) {
    long start = call.integer(2);
    long end = call.integer(3);
    call.view.pinSnapshot();
    call.reply().bulks(items(list(call, 1), start, end));
  }

  /** Returns the items from one index to another, both inclusive; negative ones count from the end. */
  private static List<byte[]> items(@Nullable RedisList list, long start, long end) {
    if (list == null) return List.of();
    long from = start < 0 ? Math.max(0, start + list.size) : start;
    long to = Math.min(end < 0 ? end + list.size : end, list.size - 1);
    return from > to ? List.of() : list.items(from, to - from + 1);
  }

  private static void ltrim(Call call) {
    long start = call.integer(2);
    long end = call.integer(3);
    var list = list(call, 1);
    if (list != null) {
      long from = Math.min(start < 0 ? Math.max(0, start + list.size) : start, list.size);
      long to = Math.min(end < 0 ? end + list.size : end, list.size - 1);
      list.keep(from, Math.max(0, to - from + 1));
      list.save();
    }
    call.reply().ok();
  }

  private static void linsert(Call call) {
    boolean after = call.either(2, "AFTER", "BEFORE");
    var list = list(call, 1);
    if (list == null) {
      call.reply().integer(0);
      return;
    }
    long[] pivot = indexesOf(list, call.arg(3), 1);
    if (pivot.length == 0) {
      call.reply().integer(-1);
      return;
    }
    list.insert(after ? pivot[0] + 1 : pivot[0], call.arg(4));
    list.save();
    call.reply().integer(list.size);
  }

  private static void lrem(Call call) {
    long count = call.integer(2);
    var list = list(call, 1);
    long[] found = list == null ? new long[0] : indexesOf(list, call.arg(3), count);
    if (list != null && found.length > 0) {
      list.removeAll(found);
      list.save();
    }
    call.reply().integer(found.length);
  }

  /** Finds the first {@code count} items with a value, or the last if negative, or all if 0. The indexes ascend. */
  private static long[] indexesOf(RedisList list, byte[] value, long count) {
    long left = count == 0 || count == Long.MIN_VALUE ? Long.MAX_VALUE : Math.abs(count);
    LongStream.Builder found = LongStream.builder();
    try (ListCursor items = list.items(count < 0 ? Direction.REVERSE : Direction.FORWARD)) {
      while (left > 0 && items.find(value)) {
        found.add(items.index());
        left--;
      }
    }
    return found.build().sorted().toArray();
  }

  private static void rpoplpush(Call call) {
    if (!move(call, false, true)) call.reply().nil();
  }

  private static void lmove(Call call) {
    if (!move(call, isLeft(call, 3), isLeft(call, 4))) call.reply().nil();
  }

  private static boolean isLeft(Call call, int i) {
    return call.either(i, "LEFT", "RIGHT");
  }

  /**
   * Moves an item between the lists in arguments 1 and 2.
   *
   * @return false if the source is empty; no reply is written then
   */
  private static boolean move(Call call, boolean fromLeft, boolean toLeft) {
    var source = list(call, 1);
    if (source == null) return false;
    boolean same = Arrays.equals(call.arg(1), call.arg(2));
    var target = same ? source : RedisList.findOrCreate(call.keys, call.arg(2));
    byte[] item = source.pop(fromLeft);
    target.keepRecords();
    target.push(toLeft, item);
    if (!same) source.save();
    target.save();
    call.addEvent(call.arg(2), toLeft ? "lpush" : "rpush");
    call.addEvent(call.arg(1), fromLeft ? "lpop" : "rpop");
    if (source.size == 0) call.addEvent(call.arg(1), "del");
    call.reply().bulk(item);
    return true;
  }

  private static void lpos(Call call) {
    long rank = 1;
    long count = -1;
    long longest = 0;
    for (var args = call.reader(3); args.hasNext();) {
      if (args.accepts("RANK", 1)) {
        rank = args.nextInteger();
        if (rank == 0) {
          throw new RedisError(
              "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to "
                  + "start from the end of the list");
        }
      } else if (args.accepts("COUNT", 1)) {
        count = args.nextIntegerOr(0, "ERR COUNT can't be negative");
      } else if (args.accepts("MAXLEN", 1)) {
        longest = args.nextIntegerOr(0, "ERR MAXLEN can't be negative");
      } else {
        throw RedisError.SYNTAX;
      }
    }
    call.view.pinSnapshot();
    var list = list(call, 1);
    var found = new ArrayList<Long>();
    long skip = rank == Long.MIN_VALUE ? 0 : Math.abs(rank) - 1; // Redis negates the lowest rank in vain
    long wanted = count < 0 ? 1 : count == 0 ? Long.MAX_VALUE : count;
    if (list != null) {
      long searched = longest == 0 ? list.size : Math.min(longest, list.size);
      try (var iterator = rank > 0
          ? new ListCursor(list, 0, searched, Direction.FORWARD)
          : new ListCursor(list, list.size - searched, searched, Direction.REVERSE)) {
        while (found.size() < wanted && iterator.find(call.arg(2))) {
          if (skip-- <= 0) found.add(iterator.index());
        }
      }
    }
    if (count >= 0) {
      call.reply().array(found.size());
      for (long at : found) call.reply().integer(at);
    } else if (found.isEmpty()) {
      call.reply().nil();
    } else {
      call.reply().integer(found.getFirst());
    }
  }

  /** Executes BLPOP or BRPOP on the list in argument {@code i}. Returns false if it is empty, without a reply. */
  private static boolean popSingle(Call call, int i, boolean left) {
    var list = list(call, i);
    if (list == null) return false;
    byte[] item = list.pop(left);
    list.save();
    call.reply().array(2);
    call.reply().bulk(call.arg(i));
    call.reply().bulk(item);
    return true;
  }

  private static void moveOrBlock(Call call, boolean fromLeft, boolean toLeft, int time) {
    long timeout = Pops.timeoutMillis(call, time);
    try {
      if (move(call, fromLeft, toLeft)) return;
    } catch (RedisError e) {
      byte[] source = call.record(1);
      // a blocked client keeps waiting while the source is not a list, but gets an error if the target is not one
      throw source != null && Metadata.type(source) == Type.LIST ? new RedisError(e.text()) : e;
    }
    if (!call.block(new int[] {1}, timeout, null, 0, ReplyWriter::nilArray)) call.reply().nil();
  }
}
