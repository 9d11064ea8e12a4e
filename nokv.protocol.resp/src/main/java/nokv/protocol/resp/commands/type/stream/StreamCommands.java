package nokv.protocol.resp.commands.type.stream;

import static nokv.protocol.resp.commands.call.RedisCommand.Handler.withoutChanges;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import nokv.protocol.resp.commands.call.Arguments;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.storage.record.StreamEntry;
import nokv.protocol.resp.commands.storage.record.StreamId;
import nokv.protocol.resp.commands.type.stream.StreamReferences.Policy;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;

/**
 * Commands on the entries of streams. {@link StreamReadCommands} and {@link StreamGroupCommands} have those of consumer
 * groups.
 */
final class StreamCommands {
  private static final int CONTENT_ID_BYTES = 16;
  private static final RedisError NOT_GREATER = new RedisError(
      "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  private static final String BAD_COUNT = "ERR Number of IDs must be a positive integer";
  private static final String TOO_FEW_IDS = "ERR The `numids` parameter must match the number of arguments";

  /**
   * An entry of a producer.
   *
   * @param id what the producer calls it
   */
  private record SentEntry(StreamProducers producers, byte[] producer, byte[] id) {}

  private StreamCommands() {}

  static void bind(CommandTableBuilder commands) {
    commands.add("xadd", withoutChanges(1, StreamCommands::xadd));
    commands.add("xtrim", withoutChanges(1, StreamCommands::xtrim));
    commands.add("xlen", withoutChanges(1, StreamCommands::xlen));
    commands.add("xdel", withoutChanges(1, StreamCommands::xdel));
    commands.add("xdelex", withoutChanges(1, StreamCommands::xdelex));
    commands.add("xackdel", withoutChanges(1, StreamGroupCommands::xackdel));
    commands.add("xnack", StreamGroupCommands::xnack);
    commands.add("xcfgset", withoutChanges(1, StreamCommands::xcfgset));
    commands.add("xidmprecord", withoutChanges(1, StreamCommands::xidmprecord));
    commands.add("xrange", withoutChanges(1, call -> xrange(call, false)));
    commands.add("xrevrange", withoutChanges(1, call -> xrange(call, true)));
    commands.add("xsetid", withoutChanges(1, StreamCommands::xsetid));
    commands.add("xread", StreamReadCommands::read, StreamReadCommands::readAccess);
    commands.add("xreadgroup", StreamReadCommands::read, StreamReadCommands::groupAccess);
    commands.add("xack", StreamGroupCommands::xack);
    commands.add("xpending", StreamGroupCommands::xpending);
    commands.add("xclaim", StreamGroupCommands::xclaim);
    commands.add("xautoclaim", StreamGroupCommands::xautoclaim);
    commands.add("xgroup|create", StreamGroupCommands::create);
    commands.add("xgroup|createconsumer", StreamGroupCommands::createconsumer);
    commands.add("xgroup|delconsumer", StreamGroupCommands::delconsumer);
    commands.add("xgroup|destroy", StreamGroupCommands::destroy);
    commands.add("xgroup|setid", StreamGroupCommands::setid);
    commands.add("xinfo|consumers", StreamInfoCommands::consumers);
    commands.add("xinfo|groups", StreamInfoCommands::groups);
    commands.add("xinfo|stream", withoutChanges(2, StreamInfoCommands::describeStream));
  }

  private static void xadd(Call call) {
    StreamTrim.ParsedOptions options = StreamTrim.parse(call, true);
    int at = options.next();
    if (at == call.count()) throw RedisError.arity(call.name());
    byte[] text = call.arg(at);
    boolean now = text.length == 1 && text[0] == '*';
    boolean numbered = text.length < 3 || text[text.length - 1] != '*' || text[text.length - 2] != '-';
    StreamId given = now ? StreamId.MIN : StreamId.parse(numbered ? text : Arrays.copyOf(text, text.length - 2), 0);
    if (call.count() - at - 1 < 2 || (call.count() - at - 1) % 2 != 0) throw RedisError.arity(call.name());
    if (!now && numbered && given.equals(StreamId.MIN)) {
      throw new RedisError("ERR The ID specified in XADD must be greater than 0-0");
    }
    StreamTrim.Produced produced = options.produced();
    if (produced != null && !now && !call.client().isPrimary()) {
      throw new RedisError("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
    }
    List<byte[]> fields = List.of(Arrays.copyOfRange(call.args(), at + 1, call.count()));
    RedisStream stream = options.make()
        ? RedisStream.findOrCreate(call.keys, call.arg(1))
        : RedisStream.find(call.keys, call.arg(1));
    if (stream == null) {
      call.reply().nil();
      return;
    }
    SentEntry sent = produced == null
        ? null
        : new SentEntry(new StreamProducers(stream), produced.producer(),
            produced.id() instanceof byte[] named ? named : contentId(fields));
    if (sent != null && now) {
      StreamId earlier = sent.producers.find(sent.producer, sent.id);
      // A primary sends the ID with every entry that it has added.
      if (earlier != null || call.client().isPrimary()) {
        sent.producers.duplicates++;
        sent.producers.save();
        call.nameEvents("");
        stream.save();
        call.reply().bulk((earlier == null ? stream.lastId : earlier).toString());
        return;
      }
    }
    if (stream.lastId.equals(StreamId.MAX)) {
      throw new RedisError("ERR The stream has exhausted the last possible ID, unable to add more items");
    }
    StreamId id = now
        ? nextId(stream.lastId, idMillis(call))
        : numbered
            ? given
            : nextIdWithin(stream.lastId, given.millis());
    if (!id.isAfter(stream.lastId)) throw NOT_GREATER;
    stream.add(id, fields);
    if (sent != null) sent.producers.add(sent.producer, sent.id, id, call.now());
    var added = new StreamEntry(id, fields);
    long trimmed = options.trim() == null ? 0 : options.trim().apply(call, stream, added);
    stream.save();
    if (trimmed > 0) call.addEvent(call.arg(1), "xtrim");
    call.reply().bulk(id.toString());
  }

  /** Returns an ID for what an entry contains, whatever the order of its fields. */
  private static byte[] contentId(List<byte[]> fields) {
    var pairs = new ArrayList<byte[]>();
    for (int i = 0; i < fields.size(); i += 2) {
      byte[] field = fields.get(i);
      byte[] value = fields.get(i + 1);
      pairs.add(ByteBuffer.allocate(2 * Integer.BYTES + field.length + value.length).putInt(field.length).put(field)
          .putInt(value.length).put(value).array());
    }
    pairs.sort(Arrays::compareUnsigned);
    var digest = ByteString.digest("SHA-256");
    for (byte[] pair : pairs) digest.update(pair);
    return Arrays.copyOf(digest.digest(), CONTENT_ID_BYTES);
  }

  private static void xcfgset(Call call) {
    int duration = 0;
    int size = 0;
    if (call.count() == 2) throw new RedisError("ERR At least one parameter must be specified");
    for (var args = call.reader(2); args.hasNext();) {
      boolean isDuration = args.accepts("IDMP-DURATION", 1);
      if (!isDuration && !args.accepts("IDMP-MAXSIZE", 1)) throw RedisError.SYNTAX;
      String name = isDuration ? "IDMP-DURATION" : "IDMP-MAXSIZE";
      if ((isDuration ? duration : size) != 0) throw new RedisError("ERR " + name + " specified multiple times");
      long value = args.nextInteger();
      int most = isDuration ? StreamProducers.MAX_DURATION_SECONDS : StreamProducers.MAX_SIZE;
      if (value < 1 || value > most) {
        throw new RedisError("ERR " + name + " must be between 1 and " + most + (isDuration ? " seconds" : " entries"));
      }
      if (isDuration) duration = (int) value;
      else size = (int) value;
    }
    RedisStream stream = require(call);
    var producers = new StreamProducers(stream);
    producers.configure(duration == 0 ? producers.durationSeconds : duration, size == 0 ? producers.maxSize : size);
    stream.save();
    call.reply().ok();
  }

  private static RedisStream require(Call call) {
    RedisStream stream = RedisStream.find(call.keys, call.arg(1));
    if (stream == null) throw RedisError.NO_SUCH_KEY;
    return stream;
  }

  private static void xidmprecord(Call call) {
    StreamId id = StreamId.parse(call.arg(4), 0);
    RedisStream stream = require(call);
    if (!stream.contains(id)) throw new RedisError("ERR No such message in stream");
    var producers = new StreamProducers(stream);
    if (producers.find(call.arg(2), call.arg(3)) == null) {
      producers.add(call.arg(2), call.arg(3), id, call.now());
      stream.save();
    }
    call.reply().ok();
  }

  /** Returns an ID for the current time, or the successor of the last ID if the clock lags. */
  private static StreamId nextId(StreamId last, long now) {
    return Long.compareUnsigned(now, last.millis()) > 0
        ? new StreamId(now, 0)
        : java.util.Objects.requireNonNull(last.next());
  }

  /**
   * Returns the time for a new ID. Clients compare IDs with their clocks, so it is that of the machine. In a cluster it
   * is at most the store's time: one gateway whose clock is ahead would otherwise move the IDs of all, for good.
   */
  private static long idMillis(Call call) {
    long millis = call.view.toMachineTime(call.now());
    return call.view.sharedStore ? Math.min(millis, call.now()) : millis;
  }

  /** Returns the next ID with the given milliseconds. */
  private static StreamId nextIdWithin(StreamId last, long millis) {
    if (millis != last.millis()) return new StreamId(millis, 0);
    if (last.sequence() == -1) throw NOT_GREATER;
    return new StreamId(millis, last.sequence() + 1);
  }

  private static void xtrim(Call call) {
    StreamTrim.ParsedOptions options = StreamTrim.parse(call, false);
    RedisStream stream = RedisStream.find(call.keys, call.arg(1));
    long trimmed = stream == null || options.trim() == null ? 0 : options.trim().apply(call, stream, null);
    if (stream != null && trimmed > 0) stream.save();
    call.reply().integer(trimmed);
  }

  private static void xlen(Call call) {
    RedisStream stream = RedisStream.find(call.keys, call.arg(1));
    call.reply().integer(stream == null ? 0 : stream.size());
  }

  private static void xdel(Call call) {
    RedisStream stream = RedisStream.find(call.keys, call.arg(1));
    if (stream == null) {
      call.reply().integer(0);
      return;
    }
    StreamId[] ids = ids(call, 2);
    long deleted = 0;
    for (StreamId id : ids) if (stream.delete(id)) deleted++;
    if (deleted > 0) stream.save();
    call.reply().integer(deleted);
  }

  private static void xdelex(Call call) {
    var ids = EntryIds.parse(call, 2);
    RedisStream stream = RedisStream.find(call.keys, call.arg(1));
    if (stream == null) {
      call.reply().array(ids.ids.length);
      for (int i = 0; i < ids.ids.length; i++) call.reply().integer(EntryIds.ABSENT);
      return;
    }
    delete(call, stream, ids, stream::contains, true);
  }

  /**
   * Deletes entries as far as their references allow it, saves the stream and replies the results.
   *
   * @param exists returns false for the IDs to reply as absent
   */
  static void delete(Call call, RedisStream stream, EntryIds ids, Predicate<StreamId> exists, boolean referencesFirst) {
    var references = new StreamReferences(stream, ids.references);
    long deleted = 0;
    call.reply().array(ids.ids.length);
    for (StreamId id : ids.ids) {
      boolean present = exists.test(id);
      boolean kept = !references.release(id);
      if (present && !kept && stream.delete(id)) deleted++;
      // XDELEX of Redis looks at the references first, so it also reports an absent entry as kept.
      if (kept && (present || referencesFirst)) call.reply().integer(EntryIds.KEPT);
      else call.reply().integer(present ? EntryIds.DELETED : EntryIds.ABSENT);
    }
    if (deleted == 0) call.nameEvents("");
    stream.save();
  }

  /**
   * The arguments of XDELEX and XACKDEL after the keys: {@code [KEEPREF | DELREF | ACKED] IDS number id …}, in any
   * order.
   */
  record EntryIds(StreamId[] ids, Policy references) {
    /** Replies for an entry that does not exist, was deleted, or was kept because it is referenced. */
    static final int ABSENT = -1;
    static final int DELETED = 1;
    static final int KEPT = 2;

    static EntryIds parse(Call call, int from) {
      List<byte[]> ids = null;
      Policy references = null;
      for (var args = call.reader(from); args.hasNext();) {
        if (args.accepts("IDS", 1)) ids = countedIds(args, BAD_COUNT, TOO_FEW_IDS);
        else if (references == null && args.acceptsAny(Policy.values(), 0) instanceof Policy given) references = given;
        else throw RedisError.SYNTAX;
      }
      if (ids == null) throw RedisError.SYNTAX;
      return new EntryIds(StreamCommands.ids(ids), references == null ? Policy.KEEPREF : references);
    }
  }

  /** Reads a number and as many IDs after it. Of several such lists, only the last one has to be valid. */
  static List<byte[]> countedIds(Arguments args, String badCount, String tooFew) {
    long count = args.nextIntegerOr(1, badCount);
    if (count > args.remaining()) throw new RedisError(tooFew);
    var ids = new ArrayList<byte[]>();
    for (int n = 0; n < count; n++) ids.add(args.next());
    return ids;
  }

  static StreamId[] ids(List<byte[]> arguments) {
    var ids = new StreamId[arguments.size()];
    for (int i = 0; i < ids.length; i++) ids[i] = StreamId.parse(arguments.get(i), 0);
    return ids;
  }

  /** Parses all arguments from one index on as IDs. */
  static StreamId[] ids(Call call, int from) {
    return ids(Arrays.asList(call.args()).subList(from, call.count()));
  }

  private static void xrange(Call call, boolean reverse) {
    StreamId start = StreamId.parseStart(call.arg(reverse ? 3 : 2));
    StreamId end = StreamId.parseEnd(call.arg(reverse ? 2 : 3));
    long count = -1;
    for (var args = call.reader(4); args.hasNext();) {
      if (!args.accepts("COUNT", 1)) throw RedisError.SYNTAX;
      count = Math.max(0, args.nextInteger());
    }
    call.view.pinSnapshot();
    RedisStream stream = RedisStream.find(call.keys, call.arg(1));
    if (stream == null) call.reply().array(0);
    else if (count == 0) call.reply().nilArray();
    else reply(call.reply(), stream.range(start, end, reverse, count));
  }

  static void reply(ReplyWriter reply, List<StreamEntry> entries) {
    reply.array(entries.size());
    for (StreamEntry entry : entries) reply(reply, entry);
  }

  static void reply(ReplyWriter reply, StreamEntry entry) {
    reply.array(2);
    replyContent(reply, entry);
  }

  /** Writes the ID and the fields, two elements of an array. */
  static void replyContent(ReplyWriter reply, StreamEntry entry) {
    reply.bulk(entry.id().toString());
    reply.bulks(entry.fields());
  }

  private static void xsetid(Call call) {
    StreamId id = StreamId.parse(call.arg(2), 0);
    long added = -1;
    StreamId maxDeleted = StreamId.MIN;
    for (var args = call.reader(3); args.hasNext();) {
      if (args.accepts("ENTRIESADDED", 1)) {
        added = args.nextInteger(0, "ERR entries_added must be positive");
      } else if (args.accepts("MAXDELETEDID", 1)) {
        maxDeleted = StreamId.parse(args.next(), 0);
        if (maxDeleted.isAfter(id)) {
          throw new RedisError("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
        }
      } else {
        throw RedisError.SYNTAX;
      }
    }
    RedisStream stream = require(call);
    StreamEntry top = stream.endEntry(true);
    if (top != null && top.id().isAfter(id)) {
      throw new RedisError("ERR The ID specified in XSETID is smaller than the target stream top item");
    }
    if (added >= 0 && stream.size() > added) {
      throw new RedisError("ERR The entries_added specified in XSETID is smaller than the target stream length");
    }
    stream.setLastId(id);
    if (added >= 0) stream.entriesAdded = added;
    if (!maxDeleted.equals(StreamId.MIN)) stream.maxDeletedId = maxDeleted;
    stream.save();
    call.reply().ok();
  }
}
