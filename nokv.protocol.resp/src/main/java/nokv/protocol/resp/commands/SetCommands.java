package nokv.protocol.resp.commands;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import nokv.protocol.resp.commands.call.Arguments;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.data.ElementIterator;
import nokv.protocol.resp.commands.data.Metadata.Type;
import nokv.protocol.resp.commands.data.RedisCollection;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import org.jspecify.annotations.Nullable;

/** Commands on sets. Each member is one record. */
final class SetCommands {
  private static final byte MEMBER = RedisCollection.SET_MEMBER;
  private static final byte[] EMPTY = {};

  private SetCommands() {}

  private static @Nullable RedisCollection set(Call call, int i) {
    return RedisCollection.find(call.keys, call.arg(i), Type.SET);
  }

  private static boolean contains(@Nullable RedisCollection set, byte[] member) {
    return set != null && set.get(MEMBER, member) != null;
  }

  private static boolean add(RedisCollection set, byte[] member) {
    if (contains(set, member)) return false;
    set.add(MEMBER, member, EMPTY);
    return true;
  }

  private static boolean remove(@Nullable RedisCollection set, byte[] member) {
    if (set == null || !contains(set, member)) return false;
    set.remove(MEMBER, member);
    return true;
  }

  static void sadd(Call call) {
    var set = RedisCollection.findOrCreate(call.keys, call.arg(1), Type.SET);
    set.prefetch(MEMBER, call.args(), 2, 1);
    long added = 0;
    for (int i = 2; i < call.count(); i++) if (add(set, call.arg(i))) added++;
    if (added > 0) set.save();
    call.reply().integer(added);
  }

  static void srem(Call call) {
    var set = set(call, 1);
    if (set != null) set.prefetch(MEMBER, call.args(), 2, 1);
    long removed = 0;
    for (int i = 2; i < call.count(); i++) if (remove(set, call.arg(i))) removed++;
    if (set != null && removed > 0) set.save();
    call.reply().integer(removed);
  }

  static void sismember(Call call) {
    call.reply()
        .integer(RedisCollection.element(call.keys, call.arg(1), Type.SET, MEMBER, call.arg(2)) == null ? 0 : 1);
  }

  static void smismember(Call call) {
    call.view.pinSnapshot();
    var set = set(call, 1);
    if (set != null) set.prefetch(MEMBER, call.args(), 2, 1);
    call.reply().array(call.count() - 2);
    for (int i = 2; i < call.count(); i++) call.reply().integer(contains(set, call.arg(i)) ? 1 : 0);
  }

  static void scard(Call call) {
    var set = set(call, 1);
    call.reply().integer(set == null ? 0 : set.size);
  }

  static void smembers(Call call) {
    call.view.pinSnapshot();
    reply(call, members(set(call, 1)));
  }

  private static void reply(Call call, java.util.Collection<byte[]> members) {
    call.reply().set(members.size());
    List<byte[]> integers = sortedIntegers(call, members);
    for (byte[] member : integers == null ? members : integers) call.reply().bulk(member);
  }

  /**
   * Returns the members by value if they are integers, and few enough for Redis to store them sorted. Otherwise returns
   * null: Redis then has no defined order.
   */
  static @Nullable List<byte[]> sortedIntegers(Call call, java.util.Collection<byte[]> members) {
    if (!isSmall(call, members.size())) return null;
    for (byte[] member : members) if (!RedisNumbers.isLong(member)) return null;
    var sorted = new ArrayList<>(members);
    sorted.sort(Comparator.comparingLong(member -> RedisNumbers.parseLong(member, 0, member.length)));
    return sorted;
  }

  private static boolean isSmall(Call call, long size) {
    return size <= call.context.settings().number("set-max-intset-entries");
  }

  /** Like {@link #sortedIntegers(Call, java.util.Collection)}, for a stored set. */
  static @Nullable List<byte[]> sortedIntegers(Call call, RedisCollection set) {
    return isSmall(call, set.size) ? sortedIntegers(call, members(set)) : null;
  }

  private static TreeSet<byte[]> members(@Nullable RedisCollection set) {
    var members = new TreeSet<byte[]>(Arrays::compareUnsigned);
    if (set == null) return members;
    try (var iterator = set.iterator(MEMBER)) {
      while (iterator.next()) members.add(iterator.element());
    }
    return members;
  }

  static void smove(Call call) {
    var source = set(call, 1);
    if (source == null) {
      // before the type of the other key is checked, as in Redis
      call.reply().integer(0);
      return;
    }
    var target = set(call, 2);
    byte[] member = call.arg(3);
    boolean same = Arrays.equals(call.arg(1), call.arg(2));
    if (same || !contains(source, member)) {
      call.reply().integer(contains(source, member) ? 1 : 0);
      return;
    }
    remove(source, member);
    call.changes.events.nameNext("srem");
    source.save();
    call.changes.events.nameNext("sadd");
    if (target == null) target = RedisCollection.findOrCreate(call.keys, call.arg(2), Type.SET);
    if (add(target, member)) target.save();
    call.reply().integer(1);
  }

  static void spop(Call call) {
    if (call.count() > 3) throw RedisError.SYNTAX;
    long count = call.count() == 3
        ? RedisNumbers.parseInteger(call.arg(2), new RedisError("ERR value is out of range, must be positive"))
        : 1;
    if (count < 0) throw new RedisError("ERR value is out of range, must be positive");
    var set = set(call, 1);
    long size = set == null ? 0 : set.size;
    var sample = RandomSample.of(set, count, call, ElementIterator::element);
    for (byte[] member : sample.elements()) remove(set, member);
    if (set != null && !sample.isEmpty()) set.save();
    if (call.count() == 2) {
      first(call, sample);
      return;
    }
    if (sample.order().length == size) {
      reply(call, sample.elements());
      return;
    }
    call.reply().set(sample.order().length);
    for (int i : sample.order()) call.reply().bulk(sample.elements().get(i));
  }

  private static void first(Call call, RandomSample<byte[]> sample) {
    if (sample.isEmpty()) call.reply().nil();
    else call.reply().bulk(sample.first());
  }

  static void srandmember(Call call) {
    if (call.count() > 3) throw RedisError.SYNTAX;
    long count = call.count() == 3 ? call.integer(2) : 1;
    if (count < -Long.MAX_VALUE / 2 || count > Long.MAX_VALUE / 2) throw new RedisError("ERR value is out of range");
    call.view.pinSnapshot();
    var set = set(call, 1);
    var sample = RandomSample.of(set, count, call, ElementIterator::element);
    if (call.count() == 2) {
      first(call, sample);
      return;
    }
    List<byte[]> integers = set != null && count >= set.size ? sortedIntegers(call, sample.elements()) : null;
    call.reply().array(sample.order().length);
    if (integers != null) for (byte[] member : integers) call.reply().bulk(member);
    else for (int i : sample.order()) call.reply().bulk(sample.elements().get(i));
  }

  static void sinter(Call call) {
    call.view.pinSnapshot();
    reply(call, intersection(call, 1, call.count(), Long.MAX_VALUE));
  }

  static void sunion(Call call) {
    call.view.pinSnapshot();
    reply(call, union(call, 1));
  }

  static void sdiff(Call call) {
    call.view.pinSnapshot();
    reply(call, difference(call, 1));
  }

  static void sinterstore(Call call) {
    store(call, intersection(call, 2, call.count(), Long.MAX_VALUE));
  }

  static void sunionstore(Call call) {
    store(call, union(call, 2));
  }

  static void sdiffstore(Call call) {
    store(call, difference(call, 2));
  }

  private static void store(Call call, java.util.Collection<byte[]> members) {
    var set = RedisCollection.create(call.keys, call.arg(1), Type.SET);
    for (byte[] member : members) set.add(MEMBER, member, EMPTY);
    if (set.size > 0) set.save();
    call.reply().integer(set.size);
  }

  static void sintercard(Call call) {
    long keys = RedisNumbers.parseInteger(call.arg(1), new RedisError("ERR numkeys should be greater than 0"));
    if (keys <= 0) throw new RedisError("ERR numkeys should be greater than 0");
    if (keys > call.count() - 2) throw new RedisError("ERR Number of keys can't be greater than number of args");
    int end = (int) (2 + keys);
    long limit = 0;
    for (var args = new Arguments(call, end); args.hasNext();) {
      if (!args.accepts("LIMIT", 1)) throw RedisError.SYNTAX;
      limit = args.nextIntegerOr(0, "ERR LIMIT can't be negative");
    }
    call.view.pinSnapshot();
    call.reply().integer(intersection(call, 2, end, limit == 0 ? Long.MAX_VALUE : limit).size());
  }

  private static List<byte[]> intersection(Call call, int from, int to, long limit) {
    var sets = new ArrayList<@Nullable RedisCollection>();
    for (int i = from; i < to; i++) sets.add(set(call, i));
    var found = new ArrayList<byte[]>();
    RedisCollection smallest = null;
    for (RedisCollection set : sets) {
      if (set == null) return found;
      if (smallest == null || set.size < smallest.size) smallest = set;
    }
    if (smallest == null) return found;
    try (var iterator = smallest.iterator(MEMBER)) {
      while (found.size() < limit && iterator.next()) {
        byte[] member = iterator.element();
        boolean everywhere = true;
        for (RedisCollection set : sets) everywhere &= set == smallest || contains(set, member);
        if (everywhere) found.add(member);
      }
    }
    return found;
  }

  private static TreeSet<byte[]> union(Call call, int from) {
    var all = new TreeSet<byte[]>(Arrays::compareUnsigned);
    for (int i = from; i < call.count(); i++) all.addAll(members(set(call, i)));
    return all;
  }

  private static TreeSet<byte[]> difference(Call call, int from) {
    var others = new ArrayList<@Nullable RedisCollection>();
    for (int i = from + 1; i < call.count(); i++) others.add(set(call, i));
    var rest = members(set(call, from));
    for (RedisCollection other : others) rest.removeIf(member -> contains(other, member));
    return rest;
  }

  static void sscan(Call call) {
    ElementScan.scan(call, Type.SET, MEMBER, (iterator, found) -> found.add(iterator.element()));
  }
}
