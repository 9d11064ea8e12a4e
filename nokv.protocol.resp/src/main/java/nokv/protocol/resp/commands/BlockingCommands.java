package nokv.protocol.resp.commands;

import java.util.stream.IntStream;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.data.Metadata;
import nokv.protocol.resp.commands.data.Metadata.Type;
import nokv.protocol.resp.commands.data.RedisList;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;

/** Commands that block until a key is written, see {@code BlockedClients}. */
final class BlockingCommands {
  /** In Redis, the milliseconds of a longer timeout overflow and become negative. */
  private static final long MAX_TIMEOUT_SECONDS = Long.MAX_VALUE / 1000;

  private BlockingCommands() {}

  /** BLPOP and BRPOP. */
  static void pop(Call call) {
    int last = call.count() - 1;
    long timeout = timeoutMillis(call, last);
    for (int i = 1; i < last; i++) {
      var list = call.mayServe(i) ? RedisList.find(call.keys, call.arg(i)) : null;
      if (list == null) continue;
      byte[] item = ListCommands.pop(list, call.name().equals("blpop"));
      list.save();
      call.reply().array(2);
      call.reply().bulk(call.arg(i));
      call.reply().bulk(item);
      return;
    }
    if (!call.block(IntStream.range(1, last).toArray(), timeout)) call.reply().nilArray();
  }

  static void blmove(Call call) {
    move(call, ListCommands.isLeft(call, 3), ListCommands.isLeft(call, 4), 5);
  }

  static void brpoplpush(Call call) {
    move(call, false, true, 3);
  }

  private static void move(Call call, boolean fromLeft, boolean toLeft, int time) {
    long timeout = timeoutMillis(call, time);
    try {
      if (ListCommands.move(call, fromLeft, toLeft)) return;
    } catch (RedisError e) {
      byte[] source = call.record(1);
      // a blocked client keeps waiting while the source is not a list, but gets an error if the target is not one
      throw source != null && Metadata.type(source) == Type.LIST ? new RedisError(e.text()) : e;
    }
    if (!call.block(new int[] {1}, timeout)) call.reply().nil();
  }

  static void blmpop(Call call) {
    long timeout = timeoutMillis(call, 1);
    if (!ListCommands.popFirstNonEmpty(call, 2)) waitForCounted(call, timeout);
  }

  static void bzmpop(Call call) {
    long timeout = timeoutMillis(call, 1);
    if (!SortedSetCommands.popFirstNonEmpty(call, 2)) waitForCounted(call, timeout);
  }

  private static void waitForCounted(Call call, long timeout) {
    if (!call.block(IntStream.range(3, ListCommands.indexAfterKeys(call, 2)).toArray(), timeout))
      call.reply().nilArray();
  }

  /** BZPOPMIN and BZPOPMAX. */
  static void zpop(Call call) {
    int last = call.count() - 1;
    long timeout = timeoutMillis(call, last);
    for (int i = 1; i < last; i++)
      if (call.mayServe(i) && SortedSetCommands.popSingle(call, i, "bzpopmax".equals(call.name()))) return;
    if (!call.block(IntStream.range(1, last).toArray(), timeout)) call.reply().nilArray();
  }

  /** Parses a timeout in seconds and returns it in milliseconds, rounded up; 0 = no timeout. */
  static long timeoutMillis(Call call, int i) {
    var wrong = new RedisError("ERR timeout is not a float or out of range");
    var given = RedisNumbers.parseDecimal(call.arg(i), 0, call.arg(i).length, wrong);
    double seconds = given.doubleValue();
    if (seconds < 0 || seconds > MAX_TIMEOUT_SECONDS) throw new RedisError("ERR timeout is negative");
    long millis = (long) Math.ceil(seconds * 1000);
    return millis == 0 && given.signum() > 0 ? 1 : millis;
  }
}
