package nokv.protocol.resp.commands.type.stream;

import java.util.ArrayList;
import java.util.List;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.changes.KeyChanges;
import nokv.protocol.resp.commands.limit.Lookahead;
import nokv.protocol.resp.commands.storage.record.ChangesName;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.StreamEntry;
import nokv.protocol.resp.commands.storage.record.StreamId;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;

/**
 * XREAD and XREADGROUP: read the entries after an ID from each of several streams. One instance executes one call.
 *
 * <p>The changes of keys may have to be read from the store first. Then a call without BLOCK waits, too, and has the
 * option SINCE when it is executed again: the version up to which it needs the changes.
 */
final class StreamReadCommands {
  private static final long MAX_LOAD_MILLIS = 30_000;
  /** A blocked request with CLAIM is executed again at least this often. */
  private static final long MAX_CLAIM_WAIT_MILLIS = 60_000;

  private final Call call;
  private final boolean grouped;
  private byte @Nullable [] group;
  private byte[] consumer = {};
  private boolean noAck;
  private long count = -1;
  /** Timeout of BLOCK: -1 = does not block, 0 = no timeout. */
  private long timeoutMillis = -1;
  /** Argument of CLAIM: -1 = pending entries are not claimed. */
  private long minIdleMillis = -1;
  /** When the next pending entry can be claimed, as far as known. */
  private long claimableMillis = Long.MAX_VALUE;
  /** The scan that has run for the large groups; null = they are read in the transaction. */
  private @Nullable ClaimScan scan;
  private int firstKey;
  private int keys;
  /** Argument of SINCE: -1 = it is not given. */
  private long since = -1;
  /** True if changes of keys are not in memory yet. */
  private boolean awaitsChanges;

  /**
   * Entries read from one stream.
   *
   * @param claimed how the first entries were pending before, see CLAIM; null = the entries are shown without that
   */
  private record ReadEntries(byte[] key, List<StreamEntry> entries,
      @Nullable List<StreamGroup.PendingEntry> claimed) {}

  /** What the blocked consumers of a group compete for. COUNT and NOACK do not decide whether there is an entry. */
  private record GroupDemand(ByteString group, long minIdleMillis) {}

  private StreamReadCommands(Call call) {
    this.call = call;
    this.grouped = call.command().has(Flag.WRITE);
  }

  static void read(Call call) {
    var reads = new StreamReadCommands(call);
    reads.parseOptions();
    reads.execute();
  }

  private void parseOptions() {
    for (var args = call.reader(1); args.hasNext() && firstKey == 0;) {
      if (args.accepts("BLOCK", 1)) {
        timeoutMillis = args.nextInteger(0, "ERR timeout is not an integer or out of range", "ERR timeout is negative");
      } else if (args.accepts("COUNT", 1)) {
        count = Math.max(0, args.nextInteger());
        if (count == 0) count = -1;
      } else if (args.accepts("STREAMS", 1)) {
        firstKey = args.position();
        if (args.remaining() % 2 != 0) {
          throw new RedisError(
              "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.");
        }
        keys = args.remaining() / 2;
      } else if (args.accepts("GROUP", 2)) {
        requireGrouped("GROUP");
        group = args.next();
        consumer = args.next();
      } else if (args.accepts("CLAIM", 1)) {
        requireGrouped("CLAIM");
        minIdleMillis = args.nextInteger(0, "ERR min-idle-time is not an integer or out of range",
            "ERR min-idle-time must be a positive integer");
      } else if (call.isRetried() && args.accepts("SINCE", 1)) {
        since = args.nextInteger();
      } else if (args.accepts("NOACK")) {
        requireGrouped("NOACK");
        noAck = true;
      } else {
        throw RedisError.SYNTAX;
      }
    }
    if (firstKey == 0) throw RedisError.SYNTAX;
    if (grouped && group == null) throw new RedisError("ERR Missing GROUP option for XREADGROUP");
  }

  private void requireGrouped(String option) {
    if (grouped) return;
    throw new RedisError("ERR The " + option + " option is only supported by XREADGROUP. You called XREAD instead.");
  }

  private void execute() {
    call.view.pinSnapshot();
    var streams = new ArrayList<@Nullable RedisStream>();
    var after = new ArrayList<@Nullable StreamId>();
    for (int i = 0; i < keys; i++) {
      boolean serves = serves(i);
      RedisStream stream = serves && !readsChanges(i) ? stream(call.arg(firstKey + i)) : null;
      if (grouped && serves && findGroup(stream, call.arg(firstKey + i)).stream.hasChanges()) {
        ChangesReader.requireAllKeys(call, call.arg(firstKey + i));
      }
      streams.add(stream);
      byte[] start = call.arg(firstKey + keys + i);
      after.add(readsChanges(i) ? ChangesReader.start(call, start) : startAfter(start, stream));
    }
    int claiming = claimingStreams(after);
    if (claiming > 0 && awaitsScan(streams.subList(0, claiming))) return;
    var answers = new ArrayList<ReadEntries>();
    for (int i = 0; i < keys; i++) {
      RedisStream stream = streams.get(i);
      byte[] key = call.arg(firstKey + i);
      StreamId start = after.get(i);
      if (readsChanges(i) && serves(i)) {
        List<StreamEntry> changes = changes(key, java.util.Objects.requireNonNull(start), count);
        if (!changes.isEmpty()) answers.add(new ReadEntries(key, changes, null));
      }
      if (stream == null) continue;
      List<StreamEntry> found;
      if (i < claiming) {
        ReadEntries read = claimAndReadNew(stream, key);
        if (!read.entries.isEmpty()) answers.add(read);
        continue;
      }
      if (grouped) {
        found = start == null ? readNew(stream, key, count) : readPending(stream, key, start);
      } else {
        found = start == null || start.next() == null
            ? List.of()
            : stream.range(java.util.Objects.requireNonNull(start.next()), StreamId.MAX, false, count);
      }
      if (!found.isEmpty() || grouped && start != null) answers.add(new ReadEntries(key, found, null));
    }
    if (!answers.isEmpty() || timeoutMillis < 0 && !awaitsChanges || !block(after)) reply(answers);
  }

  /** Returns to how many streams CLAIM applies. As in Redis, it ends at the first one whose history is read. */
  private int claimingStreams(List<@Nullable StreamId> after) {
    int streams = 0;
    while (minIdleMillis >= 0 && streams < keys && after.get(streams) == null) streams++;
    return streams;
  }

  /** Returns true if the call is executed again after a scan of the large groups from which it claims. */
  private boolean awaitsScan(List<@Nullable RedisStream> streams) {
    if (!call.mayBlock()) return false;
    var names = new ArrayList<byte[]>();
    var large = new ArrayList<StreamGroup>();
    for (int i = 0; i < streams.size(); i++) {
      if (streams.get(i) == null) continue;
      StreamGroup each = findGroup(streams.get(i), call.arg(firstKey + i));
      if (!ClaimScan.isLarge(each)) continue;
      names.add(call.arg(firstKey + i));
      large.add(each);
    }
    if (large.isEmpty()) return false;
    if (call.prepared() instanceof ClaimScan done) scan = done;
    return (scan == null || !scan.begin(call.keys, large, count))
        && call.prepare(new ClaimScan(call.keys, names, large.getFirst().name, minIdleMillis, count, scan));
  }

  private boolean block(List<@Nullable StreamId> after) {
    int[] positions = java.util.stream.IntStream.range(firstKey, firstKey + keys).toArray();
    if (timeoutMillis < 0) {
      // An empty reply would mean that there are no more changes.
      return call.block(positions, position -> new Object(), MAX_LOAD_MILLIS, withSince(resumeArguments(after)), 0,
          reply -> reply.error("TRYAGAIN the changes of keys are still being read; repeat the command"));
    }
    long retryMillis = awaitsChanges && grouped ? KeyChanges.SKIP_INTERVAL.toMillis() : 0;
    if (minIdleMillis >= 0) retryMillis = Math.clamp(claimableMillis - call.now(), 1, MAX_CLAIM_WAIT_MILLIS);
    return call.block(positions, position -> demand(position - firstKey, after), timeoutMillis, resumeArguments(after),
        retryMillis, ReplyWriter::nilArray);
  }

  /** Returns what a call with BLOCK needs from a stream, see {@link Call.Wait}. */
  private Object demand(int stream, List<@Nullable StreamId> after) {
    if (group != null) return new GroupDemand(new ByteString(group), minIdleMillis);
    // Which changes of keys a client gets depends on its permissions.
    return readsChanges(stream) ? new Object() : java.util.Objects.requireNonNull(after.get(stream));
  }

  /** Returns true if a stream can have entries for this execution, see {@link Call#mayServe}. */
  private boolean serves(int stream) {
    return timeoutMillis < 0 || call.mayServe(firstKey + stream);
  }

  /** Returns true if XREAD reads changes of keys. A group's stream also has a key of its own. */
  private boolean readsChanges(int stream) {
    return !grouped && ChangesName.isOne(call.arg(firstKey + stream));
  }

  /** Returns the next changes of keys; none if there are none, or if the call has to wait for them. */
  private List<StreamEntry> changes(byte[] stream, StreamId after, long limit) {
    if (timeoutMillis < 0 && since < 0) since = call.view.startVersion();
    List<StreamEntry> found = ChangesReader.read(call, stream, after, since, limit);
    if (found != null) return found;
    awaitsChanges = true;
    return List.of();
  }

  private byte[][] withSince(byte[][] args) {
    var changed = new byte[args.length + 2][];
    changed[0] = args[0];
    changed[1] = "SINCE".getBytes(java.nio.charset.StandardCharsets.ISO_8859_1);
    changed[2] = RedisNumbers.format(since);
    System.arraycopy(args, 1, changed, 3, args.length - 1);
    return changed;
  }

  /** Claims the entries that have been pending for long enough, the longest first, and then delivers new ones. */
  private ReadEntries claimAndReadNew(RedisStream stream, byte[] key) {
    StreamGroup of = findGroup(stream, key);
    long now = call.now();
    ClaimScan.Idle idle = scan != null && ClaimScan.isLarge(of)
        ? scan.confirm(of, count)
        : ClaimScan.scan(of, minIdleMillis, count);
    claimableMillis = Math.min(claimableMillis, idle.nextMillis());
    var entries = new ArrayList<StreamEntry>();
    List<StreamGroup.PendingEntry> claimed = idle.entries();
    if (!claimed.isEmpty()) {
      StreamGroup.Consumer reader = of.activeConsumer(consumer, now);
      for (StreamGroup.PendingEntry each : claimed) {
        entries.add(java.util.Objects.requireNonNull(stream.get(each.id())));
        of.putPending(each.id(), each, reader, now, each.nextDeliveries());
      }
      of.save(reader);
      of.saveWithStream();
    }
    if (count < 0 || entries.size() < count)
      entries.addAll(readNew(stream, key, count < 0 ? -1 : count - entries.size()));
    return new ReadEntries(key, entries, claimed);
  }

  /** Returns the arguments for the next attempt of a blocked call: {@code $} is replaced by the ID it had at first. */
  private byte[][] resumeArguments(List<@Nullable StreamId> after) {
    byte[][] args = call.args().clone();
    for (int i = 0; i < keys; i++) {
      StreamId id = after.get(i);
      if (id != null) args[firstKey + keys + i] = id.toString().getBytes(java.nio.charset.StandardCharsets.ISO_8859_1);
    }
    return args;
  }

  /** Returns the stream at the key. A blocked client treats a key of another type as missing. */
  private @Nullable RedisStream stream(byte[] key) {
    byte[] record = call.keys.record(key);
    if (call.isRetried() && record != null && Metadata.type(record) != Metadata.Type.STREAM) record = null;
    if (call.isRetried() && grouped && record == null)
      throw new RedisError("UNBLOCKED the stream key no longer exists");
    return record == null ? null : RedisStream.find(call.keys, key);
  }

  static Access readAccess(byte[][] args) {
    return access(args, Access.READ);
  }

  static Access groupAccess(byte[][] args) {
    return access(args, Access.UPDATE);
  }

  private static Access access(byte[][] args, Access least) {
    Access access = least;
    boolean blocks = false;
    int i = 1;
    for (; i < args.length && !ByteString.isWord(args[i], "STREAMS"); i++)
      blocks |= ByteString.isWord(args[i], "BLOCK");
    // It would find nothing as a read, and lose its place before the commands of other clients.
    if (blocks && ByteString.isWord(args[args.length - 1], "$")) access = Access.UPDATE;
    // In a transaction of its own, it sees the changes by the client's commands before it
    for (i++; i < args.length; i++) if (ChangesName.isOne(args[i])) access = Access.ALONE;
    return access;
  }

  private StreamGroup findGroup(@Nullable RedisStream stream, byte[] key) {
    byte[] name = java.util.Objects.requireNonNull(group);
    StreamGroup found = StreamGroup.find(stream, name);
    if (found == null && call.isRetried()) {
      throw new RedisError("NOGROUP the consumer group this client was blocked on no longer exists");
    }
    if (found == null) {
      throw new RedisError("NOGROUP No such key '" + StreamGroupCommands.text(key) + "' or consumer group '"
          + StreamGroupCommands.text(name) + "' in XREADGROUP with GROUP option");
    }
    return found;
  }

  /** Returns the ID that an argument denotes, or null for the entries that the group has not read yet. */
  private @Nullable StreamId startAfter(byte[] text, @Nullable RedisStream stream) {
    if (text.length == 1 && text[0] == '$') {
      if (grouped) {
        throw new RedisError(
            "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer "
                + "by specifying a proper ID, or use the > ID to get new"
                + " messages. The $ ID would just return an empty result set.");
      }
      return stream == null ? StreamId.MIN : stream.lastId;
    }
    if (text.length == 1 && text[0] == '+' && !grouped) {
      StreamEntry last = stream == null ? null : stream.endEntry(true);
      return last != null ? last.id().previous() : stream == null ? StreamId.MIN : stream.lastId;
    }
    if (text.length == 1 && text[0] == '>') {
      if (!grouped) {
        throw new RedisError(
            "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.");
      }
      return null;
    }
    return StreamId.parse(text, 0);
  }

  /** Delivers the entries that the group has not read yet. */
  private List<StreamEntry> readNew(RedisStream stream, byte[] key, long limit) {
    StreamGroup of = findGroup(stream, key);
    StreamId start = of.lastId.next();
    List<StreamEntry> found = stream.hasChanges()
        ? newChanges(of, key, limit)
        : start == null ? List.of() : stream.range(start, StreamId.MAX, false, limit);
    if (found.isEmpty()) {
      if (!call.isRetried()) of.recordPoll(consumer, call.now());
      return found;
    }
    StreamGroup.Consumer reader = of.activeConsumer(consumer, call.now());
    Iterable<StreamEntry> entries = noAck
        ? found
        : new Lookahead<>(found, next -> of.prefetch(next.stream().map(StreamEntry::id).toList()));
    for (StreamEntry entry : entries) {
      of.advance(entry.id());
      if (!noAck) of.putPending(entry.id(), of.pending(entry.id()), reader, call.now(), 1);
      if (!noAck && stream.hasChanges()) stream.keep(entry);
    }
    of.save(reader);
    of.saveWithStream();
    return found;
  }

  private List<StreamEntry> newChanges(StreamGroup group, byte[] key, long limit) {
    GroupHistory.requireOwnPosition(call.keys, key, group);
    List<StreamEntry> found = changes(key, group.lastId, limit);
    if (!found.isEmpty()) return found;
    StreamId next = call.context.changes().skipOthers(call.keys, key, group.lastId);
    if (next.isAfter(group.lastId)) {
      group.lastId = next;
      group.saveWithStream();
    }
    return found;
  }

  /** Returns the consumer's pending entries. An entry that has been deleted since has no fields. */
  private List<StreamEntry> readPending(RedisStream stream, byte[] key, StreamId start) {
    StreamGroup of = findGroup(stream, key);
    StreamId from = start.next();
    List<StreamId> ids = from == null ? List.of() : of.pendingIds(consumer, from, StreamId.MAX, count);
    var found = new ArrayList<StreamEntry>();
    if (ids.isEmpty()) {
      of.recordPoll(consumer, call.now());
      return found;
    }
    StreamGroup.Consumer reader = of.findOrCreateConsumer(consumer, call.now());
    of.save(reader);
    of.saveWithStream();
    for (StreamId id : ids) {
      StreamEntry entry = stream.get(id);
      found.add(entry == null ? new StreamEntry(id, List.of()) : entry);
      StreamGroup.PendingEntry pending = of.pending(id);
      if (entry != null && pending != null)
        of.putPending(id, pending, reader, call.now(), pending.nextDeliveries());
    }
    return found;
  }

  /** @param pending null = the entry is new */
  private void replyClaimed(ReplyWriter reply, StreamEntry entry, StreamGroup.@Nullable PendingEntry pending) {
    reply.array(4);
    StreamCommands.replyContent(reply, entry);
    reply.integer(pending == null ? 0 : call.now() - pending.deliveredMillis());
    reply.integer(pending == null ? 0 : pending.deliveries());
  }

  private void reply(List<ReadEntries> answers) {
    ReplyWriter reply = call.reply();
    if (answers.isEmpty()) {
      reply.nilArray();
      return;
    }
    if (reply.resp3()) reply.map(answers.size());
    else reply.array(answers.size());
    for (ReadEntries answer : answers) {
      if (!reply.resp3()) reply.array(2);
      reply.bulk(answer.key);
      reply.array(answer.entries.size());
      for (int i = 0; i < answer.entries.size(); i++) {
        StreamEntry entry = answer.entries.get(i);
        if (answer.claimed != null) {
          replyClaimed(reply, entry, i < answer.claimed.size() ? answer.claimed.get(i) : null);
        } else if (!entry.fields().isEmpty()) {
          StreamCommands.reply(reply, entry);
        } else {
          reply.array(2);
          reply.bulk(entry.id().toString());
          reply.nilArray();
        }
      }
    }
  }
}
