package nokv.protocol.resp.commands.type.stream;

import java.util.List;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.storage.record.StreamEntry;
import nokv.protocol.resp.commands.storage.record.StreamId;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;

/** XINFO: information about streams, groups and consumers. */
final class StreamInfoCommands {
  private static final long DEFAULT_COUNT = 10;

  private StreamInfoCommands() {}

  private static RedisStream stream(Call call) {
    call.view.pinSnapshot();
    RedisStream stream = RedisStream.find(call.keys, call.arg(2));
    if (stream == null) throw RedisError.NO_SUCH_KEY;
    return stream;
  }

  static void describeStream(Call call) {
    boolean full = call.count() > 3;
    long count = DEFAULT_COUNT;
    if (call.count() > 3 && (!call.is(3, "FULL") || call.count() != 4 && (call.count() != 6 || !call.is(4, "COUNT")))) {
      throw RedisError.subcommand("XINFO", "STREAM");
    }
    if (call.count() == 6) {
      count = call.integer(5);
      if (count < 0) count = DEFAULT_COUNT;
    }
    RedisStream stream = stream(call);
    ReplyWriter reply = call.reply();
    var producers = new StreamProducers(stream);
    reply.map((full ? 9 : 10) + (producers.isUsed() ? 6 : 0));
    reply.field("length").integer(stream.size());
    long nodes = (stream.size() + 99) / 100;
    reply.field("radix-tree-keys").integer(nodes);
    reply.field("radix-tree-nodes").integer(nodes + 1);
    reply.field("last-generated-id").bulk(stream.lastId.toString());
    reply.field("max-deleted-entry-id").bulk(stream.maxDeletedId.toString());
    reply.field("entries-added").integer(stream.entriesAdded);
    reply.field("recorded-first-entry-id").bulk(stream.firstId().toString());
    if (producers.isUsed()) {
      reply.field("idmp-duration").integer(producers.durationSeconds);
      reply.field("idmp-maxsize").integer(producers.maxSize);
      reply.field("pids-tracked").integer(producers.producerCount());
      reply.field("iids-tracked").integer(producers.idCount());
      reply.field("iids-added").integer(producers.added);
      reply.field("iids-duplicates").integer(producers.duplicates);
    }
    if (full) {
      StreamCommands.reply(reply.field("entries"),
          stream.range(StreamId.MIN, StreamId.MAX, false, count == 0 ? -1 : count));
      reply.bulk("groups");
      groups(call, stream, count == 0 ? Long.MAX_VALUE : count);
      return;
    }
    reply.field("groups").integer(stream.groupCount);
    entry(reply, "first-entry", stream.endEntry(false));
    entry(reply, "last-entry", stream.endEntry(true));
  }

  private static void entry(ReplyWriter reply, String name, @Nullable StreamEntry entry) {
    reply.bulk(name);
    if (entry == null) reply.nil();
    else StreamCommands.reply(reply, entry);
  }

  private static void progress(ReplyWriter reply, StreamGroup group) {
    reply.bulk("entries-read");
    if (group.entriesRead == StreamGroup.UNKNOWN) reply.nil();
    else reply.integer(group.entriesRead);
    reply.bulk("lag");
    Long lag = group.lag();
    if (lag == null) reply.nil();
    else reply.integer(lag);
  }

  private static void groups(Call call, RedisStream stream, long count) {
    ReplyWriter reply = call.reply();
    List<StreamGroup> groups = StreamGroup.allOf(stream);
    reply.array(groups.size());
    for (StreamGroup group : groups) {
      reply.map(7);
      reply.field("name").bulk(group.name);
      reply.field("last-delivered-id").bulk(group.lastId.toString());
      progress(reply, group);
      reply.field("pel-count").integer(group.pendingCount);
      reply.field("pending").array((int) Math.min(count, group.pendingCount));
      long[] shown = {0};
      group.forEachPending(StreamId.MIN, StreamId.MAX, false, pending -> {
        if (shown[0]++ == count) return false;
        reply.array(4);
        reply.bulk(pending.id().toString());
        reply.bulk(pending.consumer());
        reply.integer(group.stream.keys.view.toMachineTime(pending.deliveredMillis()));
        reply.integer(pending.deliveries());
        return true;
      });
      consumers(reply.field("consumers"), group, count);
    }
  }

  private static void consumers(ReplyWriter reply, StreamGroup group, long count) {
    List<StreamGroup.Consumer> consumers = group.namedConsumers();
    reply.array(consumers.size());
    for (StreamGroup.Consumer consumer : consumers) {
      reply.map(5);
      reply.field("name").bulk(consumer.name);
      reply.field("seen-time").integer(group.stream.keys.view.toMachineTime(consumer.lastSeenMillis));
      reply.field("active-time").integer(group.stream.keys.view.toMachineTime(consumer.lastActiveMillis));
      reply.field("pel-count").integer(consumer.pendingCount);
      reply.bulk("pending");
      List<StreamId> ids = group.pendingIds(consumer.name, StreamId.MIN, StreamId.MAX,
          count == Long.MAX_VALUE ? -1 : count);
      reply.array(ids.size());
      for (StreamId id : ids) {
        StreamGroup.PendingEntry pending = java.util.Objects.requireNonNull(group.pending(id));
        reply.array(3);
        reply.bulk(id.toString());
        reply.integer(group.stream.keys.view.toMachineTime(pending.deliveredMillis()));
        reply.integer(pending.deliveries());
      }
    }
  }

  static void groups(Call call) {
    ReplyWriter reply = call.reply();
    List<StreamGroup> groups = StreamGroup.allOf(stream(call));
    reply.array(groups.size());
    for (StreamGroup group : groups) {
      reply.map(6);
      reply.field("name").bulk(group.name);
      reply.field("consumers").integer(group.consumerCount);
      reply.field("pending").integer(group.pendingCount);
      reply.field("last-delivered-id").bulk(group.lastId.toString());
      progress(reply, group);
    }
  }

  static void consumers(Call call) {
    List<StreamGroup.Consumer> consumers = StreamGroupCommands.requireGroup(call, stream(call)).namedConsumers();
    call.reply().array(consumers.size());
    for (StreamGroup.Consumer consumer : consumers) {
      long idle = Math.max(0, call.now() - consumer.lastSeenMillis);
      long active = consumer.lastActiveMillis;
      call.reply().map(4);
      call.reply().field("name").bulk(consumer.name);
      call.reply().field("pending").integer(consumer.pendingCount);
      call.reply().field("idle").integer(idle);
      call.reply().field("inactive").integer(active == StreamGroup.NEVER ? -1 : Math.max(0, call.now() - active));
    }
  }
}
