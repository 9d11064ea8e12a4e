package nokv.protocol.resp.server.admin;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.KeyCommands;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.storage.record.HashSlots;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.server.gateways.Gateway;
import nokv.protocol.resp.server.gateways.GatewayHealth;
import nokv.protocol.resp.server.gateways.GatewayLinks;
import nokv.protocol.resp.server.gateways.GatewayRegistry;
import nokv.protocol.resp.server.gateways.LinkStatus;
import nokv.protocol.resp.settings.ClusterMode;
import nokv.protocol.resp.wire.Glob;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.runtime.health.ClusterHealth;

/*
 * How cluster clients see the gateways
 *
 * They see one shard: a master with all slots, and the other gateways as its replicas. Cluster clients add up SCAN and
 * DBSIZE over the masters, and subscribe to keyspace events at each. With one master they get everything once, because
 * every gateway shows the whole server. That holds for a map of any age, so no client has to learn of a change, and no
 * command is redirected. With a share of the slots for each gateway, a client with an old map would miss keys and
 * events without an error: Redis Cluster has no redirection for SCAN or for a subscriber.
 *
 * The master is the primary. Without one, it depends on the client's host, which spreads the clients over the gateways.
 */

/** CLUSTER and the other commands of cluster clients. */
record ClusterCommands(GatewayRegistry gateways, GatewayLinks links, ClusterMode mode) {
  /** The words of a Redis server without cluster mode. */
  private static final RedisError DISABLED = new RedisError("ERR This instance has cluster support disabled");
  /** Part of the names that StackExchange.Redis gives itself by CLIENT SETNAME and CLIENT SETINFO. */
  private static final String STACK_EXCHANGE = "SE.Redis";
  private static final RedisError NO_SLOT = new RedisError("ERR Invalid or out of range slot");
  private static final Pattern CURSOR = Pattern.compile("\\w+-\\{(?<tag>[^}]+)\\}-(?<number>\\d{1,18})");
  private static final long DEFAULT_COUNT = 10;
  /** Number of keys that one call examines to find those of a slot. */
  private static final long KEYS_EXAMINED_FOR_SLOT = 10_000;

  private void requireEnabled() {
    if (mode == ClusterMode.NO) throw DISABLED;
  }

  /** The check of the commands that are refused in any mode. */
  void requireEnabled(Call call) {
    requireEnabled();
  }

  /** READONLY, READWRITE and ASKING: accepted without effect, because every gateway may read and write every key. */
  void accept(Call call) {
    requireEnabled();
    call.reply().ok();
  }

  void info(Call call) {
    requireEnabled();
    int count = shard(call).size();
    ClusterHealth health = gateways.clusterHealth();
    // Regions are ranges of keys, so one without a majority has keys of any slot.
    int failed = health.state() == ClusterHealth.State.AVAILABLE ? 0 : HashSlots.COUNT;
    call.reply().verbatim("cluster_state:" + (failed == 0 ? "ok" : "fail") + "\r\ncluster_slots_assigned:"
        + HashSlots.COUNT + "\r\ncluster_slots_ok:" + (HashSlots.COUNT - failed) + "\r\ncluster_slots_pfail:0\r\n"
        + "cluster_slots_fail:" + failed + "\r\ncluster_known_nodes:" + count + "\r\ncluster_size:1"
        + "\r\ncluster_current_epoch:" + health.term() + "\r\ncluster_my_epoch:" + health.term() + "\r\n"
        + "cluster_stats_messages_sent:0\r\ncluster_stats_messages_received:0\r\n"
        + "total_cluster_links_buffer_limit_exceeded:0\r\n");
  }

  void keyslot(Call call) {
    requireEnabled();
    call.reply().integer(HashSlots.of(call.arg(2)));
  }

  void links(Call call) {
    requireEnabled();
    List<LinkStatus> open = links.status();
    ReplyWriter reply = call.reply();
    reply.array(open.size());
    for (LinkStatus link : open) {
      reply.map(6);
      reply.field("direction").bulk(link.outgoing() ? "to" : "from");
      reply.field("node").bulk(link.nodeId());
      reply.field("create-time").integer(link.openedMillis());
      reply.field("events").bulk("rw");
      for (String name : List.of("send-buffer-allocated", "send-buffer-used")) {
        reply.field(name).integer(link.unsentBytes());
      }
    }
  }

  void myid(Call call) {
    requireEnabled();
    call.reply().bulk(gateways.self().nodeId());
  }

  /** Returns the gateways as a client sees them, its master first. */
  private List<Gateway> shard(Call call) {
    Gateway master = master(call);
    return Stream.concat(Stream.of(master), gateways.except(master).stream()).toList();
  }

  Gateway master(Call call) {
    String host = call.client() instanceof Session client ? client.host() : "";
    return gateways.masterOf(host);
  }

  void slots(Call call) {
    requireEnabled();
    List<Gateway> shard = shard(call);
    ReplyWriter reply = call.reply();
    reply.array(1);
    reply.array(2 + shard.size());
    reply.integer(0);
    reply.integer(HashSlots.COUNT - 1);
    for (Gateway member : shard) {
      reply.array(4);
      reply.bulk(member.host());
      reply.integer(member.port());
      reply.bulk(member.nodeId());
      reply.array(0);
    }
  }

  void shards(Call call) {
    requireEnabled();
    List<Gateway> shard = shard(call);
    ReplyWriter reply = call.reply();
    reply.array(1);
    reply.map(2);
    reply.field("slots").array(2);
    reply.integer(0);
    reply.integer(HashSlots.COUNT - 1);
    reply.field("nodes").array(shard.size());
    for (Gateway member : shard) describeNode(reply, member, member.equals(shard.getFirst()));
  }

  private void describeNode(ReplyWriter reply, Gateway member, boolean isMaster) {
    reply.map(7);
    reply.field("id").bulk(member.nodeId());
    reply.field(gateways.usesTls() ? "tls-port" : "port").integer(member.port());
    for (String name : List.of("ip", "endpoint")) reply.field(name).bulk(member.host());
    reply.field("role").bulk(isMaster ? "master" : "replica");
    GatewayHealth health = gateways.health();
    reply.field("replication-offset").integer(health.offset(member));
    reply.field("health").bulk(health.isDown(member) ? "fail" : "online");
  }

  /**
   * CLUSTER NODES. StackExchange.Redis asks every server for it, and takes one that answers for a cluster with a single
   * database and without commands on keys of several slots. In mode AUTO it therefore gets the reply of a single
   * server.
   */
  void nodes(Call call) {
    requireEnabled();
    Session client = Session.of(call);
    if (mode == ClusterMode.AUTO
        && (client.name.contains(STACK_EXCHANGE) || client.libraryName.contains(STACK_EXCHANGE))) {
      throw DISABLED;
    }
    List<Gateway> shard = shard(call);
    var text = new StringBuilder(nodeLine(shard.getFirst(), "master", "-") + " 0-" + (HashSlots.COUNT - 1) + "\n");
    for (String replica : replicaLines(shard)) text.append(replica).append('\n');
    // As in Redis, a stopped node stays in the list. Lettuce ends the subscriptions at one that is missing, for good.
    for (Gateway each : gateways.departed()) {
      if (shard.stream().anyMatch(each::hasAddressOf)) continue; // it has just left
      text.append(nodeLine(each, "slave", shard.getFirst().nodeId(), true)).append('\n');
    }
    call.reply().verbatim(text.toString());
  }

  private String nodeLine(Gateway member, String role, String masterId) {
    return nodeLine(member, role, masterId, gateways.health().isDown(member));
  }

  private String nodeLine(Gateway member, String role, String masterId, boolean down) {
    return member.nodeId() + " " + member.host() + ":" + member.port() + "@" + member.port()
        + (member.hasAddressOf(gateways.self()) ? " myself," : " ") + role + (down ? ",fail " : " ") + masterId
        + " 0 0 " + gateways.clusterHealth().term() + (down ? " disconnected" : " connected");
  }

  private List<String> replicaLines(List<Gateway> shard) {
    return shard.stream().skip(1).map(each -> nodeLine(each, "slave", shard.getFirst().nodeId())).toList();
  }

  void replicas(Call call) {
    requireMember(call);
    List<Gateway> shard = shard(call);
    List<String> lines = shard.getFirst().nodeId().equals(call.text(2)) ? replicaLines(shard) : List.of();
    call.reply().texts(lines);
  }

  void countFailureReports(Call call) {
    Gateway member = requireMember(call);
    call.reply().integer(gateways.health().isDown(member) ? 1 : 0);
  }

  private Gateway requireMember(Call call) {
    requireEnabled();
    for (Gateway member : gateways.members()) if (member.nodeId().equals(call.text(2))) return member;
    throw new RedisError("ERR Unknown node " + call.text(2));
  }

  void countkeysinslot(Call call) {
    requireEnabled();
    long slot = call.integer(2);
    if (slot < 0 || slot >= HashSlots.COUNT) throw new RedisError("ERR Invalid slot");
    long found = 0;
    try (var keys = call.keys.keyIterator(KeyRange.ALL)) {
      while (keys.next()) if (HashSlots.of(keys.key()) == slot) found++;
    }
    call.reply().integer(found);
  }

  void getkeysinslot(Call call) {
    requireEnabled();
    long slot = call.integer(2);
    long limit = RedisNumbers.parseInteger(call.arg(3));
    if (slot < 0 || slot >= HashSlots.COUNT || limit < 0) {
      throw new RedisError("ERR Invalid slot or number of keys");
    }
    var found = new ArrayList<byte[]>();
    try (var keys = call.keys.keyIterator(KeyRange.ALL)) {
      while (found.size() < limit && keys.next()) if (HashSlots.of(keys.key()) == slot) found.add(keys.key());
    }
    call.reply().bulks(found);
  }

  /** CLUSTERSCAN of Valkey. A cursor names a slot by a hash tag: the slot that is scanned, or any. */
  void scan(Call call) {
    requireEnabled();
    Glob pattern = null;
    String type = null;
    long count = DEFAULT_COUNT;
    int slot = -1;
    for (var args = call.reader(2); args.hasNext();) {
      if (args.accepts("MATCH", 1)) pattern = new Glob(args.next());
      else if (args.accepts("COUNT", 1)) count = args.nextInteger(1, RedisError.SYNTAX.text());
      else if (args.accepts("TYPE", 1)) type = type(call, args.nextText());
      else if (args.accepts("SLOT", 1)) slot = slot(args.next());
      else throw RedisError.SYNTAX;
    }
    Matcher cursor = CURSOR.matcher(call.text(1));
    if (call.text(1).equals("0")) {
      reply(call, slot, 0, List.of());
      return;
    }
    if (!cursor.matches()) throw new RedisError("ERR Invalid cursor");
    if (slot >= 0 && HashSlots.of(cursor.group("tag").getBytes(StandardCharsets.UTF_8)) != slot) {
      throw new RedisError("ERR Cursor slot mismatch with SLOT argument");
    }
    long number = Long.parseLong(cursor.group("number"));
    var all = new KeyCommands.ScannedKeys(call, KeyRange.ALL);
    var page = call.context.scans().resolve(call, number, all);
    if (page == null) {
      reply(call, slot, number, List.of());
      return;
    }
    var found = new ArrayList<byte[]>();
    long asked = slot < 0 ? count : Math.max(count, KEYS_EXAMINED_FOR_SLOT);
    long maxExamined = page.progress().pageSize(asked);
    long maxFound = page.progress().pageSize(count);
    long next = -1;
    try (var keys = call.keys.keyIterator(KeyRange.from(page.position()))) {
      for (long examined = 0; keys.next(); examined++) {
        if (examined == maxExamined || found.size() == maxFound) {
          next = call.context.scans().next(call, page, Math.min(examined, asked), keys.encodedKey(), all);
          break;
        }
        boolean inSlot = slot < 0 || HashSlots.of(keys.key()) == slot;
        boolean ofType = type == null || Metadata.typeName(keys.record()).equalsIgnoreCase(type);
        if (inSlot && ofType && (pattern == null || pattern.matches(keys.key()))) found.add(keys.key());
      }
    }
    reply(call, slot, next, found);
  }

  private static String type(Call call, String name) {
    if (call.keys.modules.type(name) != null) return name;
    for (Metadata.Type type : Metadata.Type.values()) {
      if (type != Metadata.Type.MODULE && type.name().equalsIgnoreCase(name)) return name;
    }
    throw new RedisError("ERR unknown type name '" + name + "'");
  }

  private static int slot(byte[] text) {
    long slot = RedisNumbers.parseInteger(text, NO_SLOT);
    if (slot < 0 || slot >= HashSlots.COUNT) throw NO_SLOT;
    return (int) slot;
  }

  /**
   * Replies a page of CLUSTERSCAN.
   *
   * @param slot the scanned slot; -1 = all
   * @param next number of the position to continue at; -1 = at the end
   */
  private void reply(Call call, int slot, long next, List<byte[]> found) {
    call.reply().array(2);
    call.reply().bulk(next < 0 ? "0" : "0-{" + tagOf(slot) + "}-" + next);
    call.reply().bulks(found);
  }

  /** Returns a hash tag of a slot; -1 = of any. */
  private static String tagOf(int slot) {
    for (int i = 0;; i++) {
      String tag = Integer.toString(i, Character.MAX_RADIX);
      if (slot < 0 || HashSlots.of(tag.getBytes(StandardCharsets.ISO_8859_1)) == slot) return tag;
    }
  }

  /** CLUSTER SLOT-STATS: the number of keys in each slot. */
  void slotStats(Call call) {
    requireEnabled();
    int first = 0;
    int end = HashSlots.COUNT;
    long limit = HashSlots.COUNT;
    Comparator<Integer> order = null;
    var counts = new long[HashSlots.COUNT];
    if (call.is(2, "SLOTSRANGE") && call.count() == 5) {
      int from = slot(call.arg(3));
      int to = slot(call.arg(4));
      if (from > to) {
        throw new RedisError("ERR Start slot number " + from + " is greater than end slot number " + to);
      }
      first = from;
      end = to + 1;
    } else if (call.is(2, "ORDERBY")) {
      if (!call.is(3, "KEY-COUNT")) throw new RedisError("ERR Unrecognized sort metric for ORDERBY.");
      boolean limited = false;
      Boolean ascending = null;
      for (var args = call.reader(4); args.hasNext();) {
        boolean counted = args.accepts("LIMIT", 1);
        boolean rising = !counted && args.accepts("ASC");
        if (!counted && !rising && !args.accepts("DESC")) throw RedisError.SYNTAX;
        if (counted ? limited : ascending != null) {
          throw new RedisError("ERR Multiple filters of the same type are disallowed.");
        }
        if (counted) {
          var range = new RedisError("ERR Limit has to lie in between 1 and " + HashSlots.COUNT
              + " (maximum number of slots).");
          limit = RedisNumbers.parseInteger(args.next(), range);
          if (limit < 1 || limit > HashSlots.COUNT) throw range;
          limited = true;
        } else {
          ascending = rising;
        }
      }
      order = Comparator.comparingLong(slot -> counts[slot]);
      if (ascending == null || !ascending) order = order.reversed();
    } else {
      throw RedisError.subcommand("CLUSTER", "slot-stats");
    }
    try (var keys = call.keys.keyIterator(KeyRange.ALL)) {
      while (keys.next()) counts[HashSlots.of(keys.key())]++;
    }
    var slots = IntStream.range(first, end).boxed();
    List<Integer> shown = (order == null ? slots : slots.sorted(order)).limit(limit).toList();
    call.reply().array(shown.size());
    for (int slot : shown) {
      call.reply().array(2);
      call.reply().integer(slot);
      call.reply().map(1);
      call.reply().field("key-count").integer(counts[slot]);
    }
  }
}
