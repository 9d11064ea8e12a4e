package nokv.protocol.resp.commands.type.stream;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.function.Predicate;
import nokv.protocol.resp.commands.call.Arguments;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.storage.record.ChangesName;
import nokv.protocol.resp.commands.storage.record.StreamEntry;
import nokv.protocol.resp.commands.storage.record.StreamId;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;

/** XGROUP, and the commands on pending entries. */
final class StreamGroupCommands {
  /** The errors that Redis has for the IDs of XNACK. */
  private static final String BAD_NUMIDS = "ERR numids must be a positive integer";
  private static final String TOO_FEW_IDS = "ERR number of IDs doesn't match numids";

  private StreamGroupCommands() {}

  static String text(byte[] name) {
    return new String(name, StandardCharsets.UTF_8);
  }

  /**
   * Returns the group that two arguments name.
   *
   * @throws RedisError if it does not exist
   */
  private static StreamGroup group(Call call, int key) {
    StreamGroup group = StreamGroup.find(RedisStream.find(call.keys, call.arg(key)), call.arg(key + 1));
    if (group == null) {
      throw new RedisError("NOGROUP No such key '" + call.text(key) + "' or consumer group '" + call.text(key + 1)
          + "'");
    }
    return group;
  }

  // ---- XGROUP

  static void create(Call call) {
    boolean make = false;
    long read = StreamGroup.UNKNOWN;
    for (var args = call.reader(5); args.hasNext();) {
      if (args.accepts("MKSTREAM")) make = true;
      else if (args.accepts("ENTRIESREAD", 1)) read = entriesRead(args);
      else throw RedisError.subcommand("XGROUP", call.text(1));
    }
    RedisStream stream = RedisStream.find(call.keys, call.arg(2));
    if (stream == null && !make && !ChangesName.isOne(call.arg(2))) throw keyRequired();
    StreamId last = last(call, stream, false);
    if (stream == null) stream = RedisStream.findOrCreate(call.keys, call.arg(2));
    if (StreamGroup.find(stream, call.arg(3)) != null) {
      throw new RedisError("BUSYGROUP Consumer Group name already exists");
    }
    StreamGroup group = StreamGroup.create(stream, call.arg(3), last, read);
    if (stream.hasChanges()) GroupHistory.begin(call.keys, call.arg(2), group);
    group.save();
    stream.save();
    call.reply().ok();
  }

  private static long entriesRead(Arguments args) {
    return args.nextInteger(StreamGroup.UNKNOWN, "ERR value for ENTRIESREAD must be positive or -1");
  }

  private static RedisError keyRequired() {
    return new RedisError(
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM "
            + "option to create an empty stream automatically.");
  }

  private static StreamId last(Call call, @Nullable RedisStream stream, boolean takesBounds) {
    if (ChangesName.isOne(call.arg(2))) return ChangesReader.groupStart(call, call.arg(2), call.arg(4));
    if (call.arg(4).length == 1 && call.arg(4)[0] == '$') return stream == null ? StreamId.MIN : stream.lastId;
    return takesBounds ? StreamId.parseBound(call.arg(4), 0) : StreamId.parse(call.arg(4), 0);
  }

  /** Returns the group that an XGROUP subcommand requires. */
  private static StreamGroup requireGroup(Call call) {
    RedisStream stream = RedisStream.find(call.keys, call.arg(2));
    if (stream == null) throw keyRequired();
    return requireGroup(call, stream);
  }

  static StreamGroup requireGroup(Call call, RedisStream stream) {
    StreamGroup group = StreamGroup.find(stream, call.arg(3));
    if (group == null) {
      throw new RedisError("NOGROUP No such consumer group '" + call.text(3) + "' for key name '" + call.text(2) + "'");
    }
    return group;
  }

  static void setid(Call call) {
    long read = StreamGroup.UNKNOWN;
    var args = call.reader(5);
    if (call.count() == 7 && args.accepts("ENTRIESREAD")) read = entriesRead(args);
    if (args.hasNext()) throw RedisError.subcommand("XGROUP", call.text(1));
    StreamGroup group = requireGroup(call);
    group.lastId = last(call, group.stream, true);
    group.entriesRead = read;
    if (group.stream.hasChanges()) GroupHistory.begin(call.keys, call.arg(2), group);
    group.saveWithStream();
    call.reply().ok();
  }

  /** Saves a stream some of whose entries are no longer pending. */
  private static void saveUsed(RedisStream stream) {
    if (stream.hasChanges()) stream.dropAcknowledged(stream.ids());
    stream.save();
  }

  static void destroy(Call call) {
    RedisStream stream = RedisStream.find(call.keys, call.arg(2));
    if (stream == null) throw keyRequired();
    StreamGroup group = StreamGroup.find(stream, call.arg(3));
    if (group != null) {
      group.delete();
      if (stream.hasChanges() && stream.groupCount == 0) call.keys.remove(call.arg(2));
      else saveUsed(stream);
    }
    call.reply().integer(group == null ? 0 : 1);
  }

  static void createconsumer(Call call) {
    StreamGroup group = requireGroup(call);
    boolean created = group.consumer(call.arg(4)) == null;
    if (created) {
      group.save(group.findOrCreateConsumer(call.arg(4), call.now()));
      group.saveWithStream();
    }
    call.reply().integer(created ? 1 : 0);
  }

  static void delconsumer(Call call) {
    StreamGroup group = requireGroup(call);
    StreamGroup.Consumer consumer = group.consumer(call.arg(4));
    if (consumer != null) {
      group.delete(consumer);
      group.save();
      saveUsed(group.stream);
    }
    call.reply().integer(consumer == null ? 0 : consumer.pendingCount);
  }

  // ---- pending entries

  static void xack(Call call) {
    StreamGroup group = StreamGroup.find(RedisStream.find(call.keys, call.arg(1)), call.arg(2));
    if (group == null) {
      call.reply().integer(0);
      return;
    }
    StreamId[] ids = StreamCommands.ids(call, 3);
    long acknowledged = 0;
    for (StreamId id : group.reading(List.of(ids))) {
      StreamGroup.PendingEntry pending = group.pending(id);
      if (pending == null) continue;
      group.removePending(pending, null);
      acknowledged++;
    }
    if (acknowledged > 0) {
      if (group.stream.hasChanges()) group.stream.dropAcknowledged(List.of(ids));
      group.saveWithStream();
    }
    call.reply().integer(acknowledged);
  }

  static void xnack(Call call) {
    var args = call.reader(3);
    boolean silent = args.accepts("SILENT");
    boolean fatal = !silent && args.accepts("FATAL");
    if (!silent && !fatal && !args.accepts("FAIL")) throw new RedisError("ERR mode must be SILENT, FAIL, or FATAL");
    List<byte[]> named = null;
    long deliveries = -1;
    boolean force = false;
    while (args.hasNext()) {
      if (args.accepts("IDS")) named = StreamCommands.countedIds(args, BAD_NUMIDS, TOO_FEW_IDS);
      else if (args.accepts("FORCE")) force = true;
      else
        if (args.accepts("RETRYCOUNT", 1))
          deliveries = args.nextInteger(0, "ERR Invalid RETRYCOUNT value, must be >= 0");
        else
          throw RedisError.SYNTAX;
    }
    if (named == null) throw RedisError.SYNTAX;
    StreamId[] ids = StreamCommands.ids(named);
    StreamGroup group = group(call, 1);
    long released = 0;
    for (StreamId id : group.reading(List.of(ids))) {
      StreamGroup.PendingEntry pending = group.pending(id);
      if (pending == null && !(force && group.stream.contains(id))) continue;
      long before = pending == null ? 0 : pending.deliveries();
      group.release(id, pending, deliveries >= 0
          ? deliveries
          : fatal ? Long.MAX_VALUE : silent ? Math.max(0, before - 1) : before);
      released++;
    }
    if (released > 0) group.saveWithStream();
    call.reply().integer(released);
  }

  static void xackdel(Call call) {
    var ids = StreamCommands.EntryIds.parse(call, 3);
    StreamGroup group = StreamGroup.find(RedisStream.find(call.keys, call.arg(1)), call.arg(2));
    var acknowledged = new HashSet<StreamId>();
    if (group != null) {
      for (StreamId id : group.reading(List.of(ids.ids()))) {
        if (!(group.pending(id) instanceof StreamGroup.PendingEntry pending)) continue;
        group.removePending(pending, null);
        acknowledged.add(id);
      }
    }
    if (group == null || acknowledged.isEmpty()) {
      call.reply().array(ids.ids().length);
      for (int i = 0; i < ids.ids().length; i++) call.reply().integer(StreamCommands.EntryIds.ABSENT);
      return;
    }
    group.save();
    StreamCommands.delete(call, group.stream, ids, acknowledged::remove, false);
  }

  static void xpending(Call call) {
    int count = call.count();
    if (count != 3 && (count < 6 || count > 9)) throw RedisError.SYNTAX;
    if (count == 3) {
      call.view.pinSnapshot();
      summary(call.reply(), group(call, 1));
      return;
    }
    int first = 3;
    long idle = 0;
    if (call.is(3, "IDLE")) {
      idle = call.integer(4);
      if (count < 8) throw RedisError.SYNTAX;
      first = 5;
    }
    long limit = Math.max(0, call.integer(first + 2));
    StreamId start = StreamId.parseStart(call.arg(first));
    StreamId end = StreamId.parseEnd(call.arg(first + 1));
    call.view.pinSnapshot();
    StreamGroup group = group(call, 1);
    long minIdle = idle;
    var found = new ArrayList<StreamGroup.PendingEntry>();
    Predicate<StreamGroup.PendingEntry> take = pending -> {
      if (found.size() < limit && call.now() - pending.deliveredMillis() >= minIdle) found.add(pending);
      return found.size() < limit;
    };
    if (first + 3 == count) {
      group.forEachPending(start, end, false, take);
    } else {
      for (StreamId id : group.pendingIds(call.arg(first + 3), start, end, -1)) {
        if (group.pending(id) instanceof StreamGroup.PendingEntry pending && !take.test(pending)) break;
      }
    }
    call.reply().array(found.size());
    for (StreamGroup.PendingEntry pending : found) {
      call.reply().array(4);
      call.reply().bulk(pending.id().toString());
      call.reply().bulk(pending.consumer());
      call.reply().integer(pending.isReleased() ? -1 : Math.max(0, call.now() - pending.deliveredMillis()));
      call.reply().integer(pending.deliveries());
    }
  }

  private static void summary(ReplyWriter reply, StreamGroup group) {
    reply.array(4);
    reply.integer(group.pendingCount);
    if (group.pendingCount == 0) {
      reply.nil();
      reply.nil();
      reply.nilArray();
      return;
    }
    for (boolean reverse : new boolean[] {false, true}) {
      group.forEachPending(StreamId.MIN, StreamId.MAX, reverse, pending -> {
        reply.bulk(pending.id().toString());
        return false;
      });
    }
    List<StreamGroup.Consumer> consumers = group.namedConsumers().stream()
        .filter(consumer -> consumer.pendingCount > 0).toList();
    reply.array(consumers.size());
    for (StreamGroup.Consumer consumer : consumers) {
      reply.array(2);
      reply.bulk(consumer.name);
      reply.bulk(Long.toString(consumer.pendingCount));
    }
  }

  private static long minIdle(Call call) {
    return Math.max(0, RedisNumbers.parseInteger(call.arg(4),
        new RedisError("ERR Invalid min-idle-time argument for " + call.name().toUpperCase(java.util.Locale.ROOT))));
  }

  /** Converts a client's time to that of the store. As in Redis, a negative or future time is the present. */
  private static long deliveryTime(Call call, long millis) {
    return millis < 0 || millis > call.view.toMachineTime(call.now()) ? call.now() : call.view.toStoreTime(millis);
  }

  static void xclaim(Call call) {
    StreamGroup group = group(call, 1);
    if (group.stream.hasChanges()) ChangesReader.requireAllKeys(call, call.arg(1));
    long minIdle = minIdle(call);
    int options = 5;
    while (options < call.count() && StreamId.parseOrNull(call.arg(options), 0) != null) options++;
    if (options == 5) StreamId.parse(call.arg(5), 0);
    long now = call.now();
    long delivered = now;
    long deliveries = -1;
    boolean force = false;
    boolean justId = false;
    StreamId last = StreamId.MIN;
    for (var args = call.reader(options); args.hasNext();) {
      if (args.accepts("FORCE")) force = true;
      else if (args.accepts("JUSTID")) justId = true;
      else if (args.accepts("IDLE", 1)) delivered = now - number(args, "IDLE");
      else if (args.accepts("TIME", 1)) delivered = deliveryTime(call, number(args, "TIME"));
      else if (args.accepts("RETRYCOUNT", 1)) deliveries = number(args, "RETRYCOUNT");
      else if (args.accepts("LASTID", 1)) last = StreamId.parse(args.next(), 0);
      else throw new RedisError("ERR Unrecognized XCLAIM option '" + args.nextText() + "'");
    }
    boolean advances = last.isAfter(group.lastId);
    if (advances) group.lastId = last;
    long pendingBefore = group.pendingCount;
    if (delivered < 0 || delivered > now) delivered = now;
    StreamGroup.Consumer consumer = null;
    var claimed = new ArrayList<StreamId>();
    for (int i = 5; i < options; i++) {
      StreamId id = StreamId.parse(call.arg(i), 0);
      StreamGroup.PendingEntry pending = group.pending(id);
      if (!group.stream.contains(id)) {
        if (pending != null) group.removePending(pending, consumer);
        continue;
      }
      if (pending == null && !force || pending != null && minIdle > 0 && now - pending.deliveredMillis() < minIdle) {
        continue;
      }
      if (consumer == null) consumer = group.activeConsumer(call.arg(3), now);
      group.putPending(id, pending, consumer, delivered, deliveries >= 0
          ? deliveries
          : pending == null ? justId ? 1 : 2 : justId ? pending.deliveries() : pending.nextDeliveries());
      claimed.add(id);
    }
    if (consumer != null) group.save(consumer);
    else group.recordPoll(call.arg(3), now);
    if (consumer != null || advances || group.pendingCount != pendingBefore) group.saveWithStream();
    reply(call.reply(), group.stream, claimed, justId);
  }

  private static long number(Arguments args, String option) {
    return RedisNumbers.parseInteger(args.next(),
        new RedisError("ERR Invalid " + option + " option argument for XCLAIM"));
  }

  private static void reply(ReplyWriter reply, RedisStream stream, List<StreamId> ids, boolean justId) {
    reply.array(ids.size());
    for (StreamId id : ids) {
      StreamEntry entry = justId ? null : stream.get(id);
      if (entry == null) reply.bulk(id.toString());
      else StreamCommands.reply(reply, entry);
    }
  }

  static void xautoclaim(Call call) {
    long minIdle = minIdle(call);
    StreamId start = StreamId.parseStart(call.arg(5));
    long count = 100;
    boolean justId = false;
    for (var args = call.reader(6); args.hasNext();) {
      if (args.accepts("JUSTID")) {
        justId = true;
      } else if (args.accepts("COUNT", 1)) {
        String tooFew = "ERR COUNT must be > 0";
        count = args.nextIntegerOr(1, tooFew);
        if (count > Long.MAX_VALUE / StreamId.BYTES) throw new RedisError(tooFew);
      } else {
        throw RedisError.SYNTAX;
      }
    }
    StreamGroup group = group(call, 1);
    if (group.stream.hasChanges()) ChangesReader.requireAllKeys(call, call.arg(1));
    long now = call.now();
    var examined = new ArrayList<StreamGroup.PendingEntry>();
    long attempts = Math.min(10 * count, Long.MAX_VALUE - 1);
    group.forEachPending(start, StreamId.MAX, false, pending -> {
      examined.add(pending);
      return examined.size() <= attempts;
    });
    StreamGroup.Consumer consumer = null;
    var claimed = new ArrayList<StreamId>();
    var deleted = new ArrayList<StreamId>();
    StreamId next = StreamId.MIN;
    for (int i = 0; i < examined.size(); i++) {
      StreamGroup.PendingEntry each = examined.get(i);
      StreamId id = each.id();
      if (claimed.size() + deleted.size() == count || i == attempts) {
        next = id;
        break;
      }
      if (!group.stream.contains(id)) {
        group.removePending(each, consumer);
        deleted.add(id);
      } else if (minIdle == 0 || now - each.deliveredMillis() >= minIdle) {
        if (consumer == null) consumer = group.activeConsumer(call.arg(3), now);
        group.putPending(id, each, consumer, now, justId ? each.deliveries() : each.nextDeliveries());
        claimed.add(id);
      }
    }
    if (consumer != null) group.save(consumer);
    else group.recordPoll(call.arg(3), now);
    if (claimed.size() + deleted.size() > 0) group.saveWithStream();
    call.reply().array(3);
    call.reply().bulk(next.toString());
    reply(call.reply(), group.stream, claimed, justId);
    reply(call.reply(), group.stream, deleted, true);
  }
}
