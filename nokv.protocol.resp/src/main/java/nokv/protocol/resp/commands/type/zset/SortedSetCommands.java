package nokv.protocol.resp.commands.type.zset;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.storage.collection.MemberCollection;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.type.ElementScan;
import nokv.protocol.resp.commands.type.Pops;
import nokv.protocol.resp.commands.type.RandomSample;
import nokv.protocol.resp.commands.type.ScanOptions;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.redis.SortedSetValue.ScoredMember;
import org.jspecify.annotations.Nullable;

/**
 * Commands on single members of sorted sets, and those that count or remove ranges. {@link SortedSetRangeCommands} has
 * the commands that return ranges.
 */
final class SortedSetCommands {
  private static final RedisError NAN = new RedisError("ERR resulting score is not a number (NaN)");

  private SortedSetCommands() {}

  static void bind(CommandTableBuilder commands) {
    commands.add("zadd", call -> add(call, AddOptions.of(call)));
    commands.add("zincrby", call -> add(call, new AddOptions(false, false, false, false, false, true, 2)));
    commands.add("zrem", SortedSetCommands::zrem);
    commands.add("zremrangebyrank", SortedSetCommands::zremrangebyrank);
    commands.add("zremrangebyscore", call -> remove(call, SortedSetRange.ofScores(call.arg(2), call.arg(3))));
    commands.add("zremrangebylex", call -> remove(call, SortedSetRange.ofMembers(call.arg(2), call.arg(3))));
    commands.add("zpopmin", call -> zpop(call, false));
    commands.add("zpopmax", call -> zpop(call, true));
    commands.add("zscore", call -> reply(call, SortedSet.scoreOf(call.keys, call.arg(1), call.arg(2))));
    commands.add("zmscore", SortedSetCommands::zmscore);
    commands.add("zcard", call -> call.reply().integer(set(call) instanceof SortedSet set ? set.size() : 0));
    commands.add("zcount", call -> count(call, SortedSetRange.ofScores(call.arg(2), call.arg(3))));
    commands.add("zlexcount", call -> count(call, SortedSetRange.ofMembers(call.arg(2), call.arg(3))));
    commands.add("zrank", call -> zrank(call, false));
    commands.add("zrevrank", call -> zrank(call, true));
    commands.add("zrandmember", SortedSetCommands::zrandmember);
    commands.add("zscan", SortedSetCommands::zscan);
    commands.add("zmpop bzmpop", call -> Pops.multiple(call, "MAX", "MIN", SortedSetCommands::popSeveral));
    commands.add("bzpopmin", call -> Pops.singleOrBlock(call, i -> popSingle(call, i, false)));
    commands.add("bzpopmax", call -> Pops.singleOrBlock(call, i -> popSingle(call, i, true)));
    SortedSetRangeCommands.bind(commands);
    SortedSetAlgebra.bind(commands);
  }

  /**
   * Options of ZADD.
   *
   * @param first index of the first score
   */
  private record AddOptions(boolean nx, boolean xx, boolean gt, boolean lt, boolean ch, boolean incr, int first) {
    static AddOptions of(Call call) {
      boolean nx = false;
      boolean xx = false;
      boolean gt = false;
      boolean lt = false;
      boolean ch = false;
      boolean incr = false;
      var args = call.reader(2);
      while (args.hasNext()) {
        if (args.accepts("NX")) nx = true;
        else if (args.accepts("XX")) xx = true;
        else if (args.accepts("GT")) gt = true;
        else if (args.accepts("LT")) lt = true;
        else if (args.accepts("CH")) ch = true;
        else if (args.accepts("INCR")) incr = true;
        else break;
      }
      int rest = args.remaining();
      if (rest == 0 || rest % 2 != 0) throw RedisError.SYNTAX;
      if (nx && xx) throw new RedisError("ERR XX and NX options at the same time are not compatible");
      if (gt && nx || lt && nx || gt && lt) {
        throw new RedisError("ERR GT, LT, and/or NX options at the same time are not compatible");
      }
      if (incr && rest > 2) throw new RedisError("ERR INCR option supports a single increment-element pair");
      return new AddOptions(nx, xx, gt, lt, ch, incr, args.position());
    }

    /** Returns the new score of a member, or null if the member stays unchanged. */
    @Nullable
    Double apply(@Nullable Double old, double given) {
      if (old == null) return xx ? null : Double.valueOf(given);
      if (nx) return null;
      double score = incr ? old + given : given;
      if (Double.isNaN(score)) throw NAN;
      return lt && score >= old || gt && score <= old ? null : Double.valueOf(score);
    }
  }

  private static void add(Call call, AddOptions options) {
    var scores = new double[(call.count() - options.first) / 2];
    for (int i = 0; i < scores.length; i++) {
      scores[i] = RedisNumbers.parseDouble(call.arg(options.first + 2 * i), RedisError.NOT_FLOAT);
    }
    var set = SortedSet.findOrCreate(call.keys, call.arg(1));
    for (int i = options.first + 1; i < call.count() && !options.xx; i += 2) set.checkLength(call.arg(i));
    set.prefetch(call.args(), options.first + 1, 2);
    long added = 0;
    long changed = 0;
    Double last = null;
    for (int i = 0; i < scores.length; i++) {
      byte[] member = call.arg(options.first + 2 * i + 1);
      Double old = set.scoreOf(member);
      last = options.apply(old, scores[i]);
      if (last == null) continue;
      if (old == null) added++;
      else if (old.doubleValue() != last.doubleValue()) changed++;
      else continue;
      set.putDeferred(member, last, old);
    }
    if (added + changed == 0) call.nameEvents("");
    else if (options.incr) call.nameEvents("zincr");
    if (added + changed > 0) set.save();
    if (!options.incr) call.reply().integer(options.ch ? added + changed : added);
    else reply(call, last);
  }

  private static @Nullable SortedSet set(Call call) {
    return SortedSet.find(call.keys, call.arg(1));
  }

  private static void zmscore(Call call) {
    call.view.pinSnapshot();
    var set = set(call);
    if (set != null) set.prefetch(call.args(), 2, 1);
    call.reply().array(call.count() - 2);
    for (int i = 2; i < call.count(); i++) reply(call, set == null ? null : set.scoreOf(call.arg(i)));
  }

  private static void reply(Call call, @Nullable Double score) {
    if (score == null) call.reply().nil();
    else call.reply().doubleNumber(score);
  }

  private static void count(Call call, SortedSetRange range) {
    call.view.pinSnapshot();
    var set = set(call);
    call.reply().integer(set == null ? 0 : set.count(range));
  }

  private static void zrank(Call call, boolean reverse) {
    call.view.pinSnapshot();
    var set = set(call);
    boolean withScore = call.count() == 4;
    if (call.count() > 4) throw RedisError.arity(call.name());
    if (withScore && !call.is(3, "WITHSCORE")) throw RedisError.SYNTAX;
    long rank = set == null ? -1 : set.rank(call.arg(2), reverse);
    if (rank < 0) {
      if (withScore) call.reply().nilArray();
      else call.reply().nil();
      return;
    }
    if (withScore) call.reply().array(2);
    call.reply().integer(rank);
    if (withScore && set != null) call.reply().doubleNumber(java.util.Objects.requireNonNull(set.scoreOf(call.arg(2))));
  }

  private static void zrem(Call call) {
    var set = set(call);
    if (set != null) set.prefetch(call.args(), 2, 1);
    long removed = 0;
    for (int i = 2; set != null && i < call.count(); i++) if (set.remove(call.arg(i))) removed++;
    if (set != null && removed > 0) set.save();
    call.reply().integer(removed);
  }

  private static void zremrangebyrank(Call call) {
    long start = call.integer(2);
    long stop = call.integer(3);
    var set = set(call);
    long removed = set == null ? 0 : set.removeByRank(start, stop);
    if (set != null && removed > 0) set.save();
    call.reply().integer(removed);
  }

  private static void remove(Call call, SortedSetRange range) {
    var set = set(call);
    long removed = set == null ? 0 : set.removeRange(range);
    if (set != null && removed > 0) set.save();
    call.reply().integer(removed);
  }

  private static void zpop(Call call, boolean max) {
    long count = Pops.count(call);
    var set = set(call);
    if (set == null || count == 0) call.reply().array(0);
    else popAndReply(call, set, max, count, call.count() == 3 && call.reply().resp3());
  }

  /** @param pairs true to reply each member and its score as an array of two, instead of a flat array */
  private static void popAndReply(Call call, SortedSet set, boolean max, long most, boolean pairs) {
    call.reply().array((int) Math.min(most, set.size()) * (pairs ? 1 : 2));
    set.pop(max, most, each -> reply(call, each, pairs));
    set.save();
  }

  private static void reply(Call call, ScoredMember member, boolean asPair) {
    if (asPair) call.reply().array(2);
    call.reply().bulk(member.member());
    call.reply().doubleNumber(member.score());
  }

  /**
   * Executes BZPOPMIN or BZPOPMAX on the set in argument {@code i}.
   *
   * @return false if the set is empty; no reply is written then
   */
  private static boolean popSingle(Call call, int i, boolean max) {
    var set = SortedSet.find(call.keys, call.arg(i));
    if (set == null) return false;
    call.reply().array(3);
    call.reply().bulk(call.arg(i));
    set.pop(max, 1, each -> reply(call, each, false));
    set.save();
    return true;
  }

  /** Executes ZMPOP on one key, see {@link Pops.Pop}. */
  private static boolean popSeveral(Call call, int i, boolean max, long count) {
    var set = SortedSet.find(call.keys, call.arg(i));
    if (set == null) return false;
    call.nameEvents(max ? "zpopmax" : "zpopmin");
    call.reply().array(2);
    call.reply().bulk(call.arg(i));
    popAndReply(call, set, max, count, true);
    return true;
  }

  private static void zrandmember(Call call) {
    RandomSample.reply(call, "WITHSCORES", () -> MemberCollection.find(call.keys, call.arg(1), Type.ZSET),
        SortedSet::memberAt, ScoredMember::member, each -> call.reply().doubleNumber(each.score()));
  }

  /** As in Redis, a small sorted set is a single page ordered by score, whatever the cursor. */
  private static void zscan(Call call) {
    var scan = new ElementScan(call, 2);
    var set = MemberCollection.find(call.keys, call.arg(1), Type.ZSET);
    if (set == null || set.size > call.setting("zset-max-listpack-entries")) {
      scan.replyPage(set, ElementKind.ZSET_MEMBER, SortedSetType::text);
      return;
    }
    ScanOptions options = scan.options();
    var found = new ArrayList<byte[]>();
    for (ScoredMember each : new SortedSet(set).rangeByRank(0, -1, false)) {
      if (!options.matches(each.member())) continue;
      found.add(each.member());
      if (options.values()) found.add(RedisNumbers.formatDouble(each.score()).getBytes(StandardCharsets.ISO_8859_1));
    }
    ScanOptions.reply(call, 0, found);
  }
}
