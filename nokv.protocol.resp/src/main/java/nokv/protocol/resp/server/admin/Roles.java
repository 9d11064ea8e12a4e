package nokv.protocol.resp.server.admin;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.server.ServerComponents;
import nokv.protocol.resp.server.events.Replication;
import nokv.protocol.resp.server.gateways.Gateway;
import nokv.protocol.resp.server.gateways.GatewayHealth;
import nokv.protocol.resp.server.gateways.GatewayRegistry;
import nokv.protocol.resp.settings.ClusterMode;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.runtime.health.StoreHealth;
import org.jspecify.annotations.Nullable;

/**
 * ROLE and INFO replication. If the cluster has a primary, they show the other stores as its replicas, unless it
 * follows a Redis itself. Offsets count log entries, except while a Redis follows this gateway and compares its own.
 *
 * @param primary the gateway that is shown as the master; null = each one is a master without replicas
 * @param alwaysMaster true if each gateway shows itself as the master of the others
 */
record Roles(Replication replication, GatewayRegistry gateways, @Nullable Gateway primary, boolean alwaysMaster) {
  private static final Pattern ONLINE = Pattern.compile("ip=(.*),port=(\\d+),state=online,offset=(-?\\d+),.*");

  /** Returns the roles that the client of a call sees. In cluster mode, they are those of CLUSTER NODES. */
  static Roles of(ServerComponents server, Call call) {
    ServerSettings settings = call.context.settings();
    Gateway master = settings.clusterMode() == ClusterMode.YES
        && !server.gateways().except(server.gateways().self()).isEmpty()
            ? new ClusterCommands(server.gateways(), server.links(), ClusterMode.YES).master(call)
            : server.gateways().primary();
    return new Roles(server.replication(), server.gateways(), master, settings.alwaysMaster);
  }

  /** Returns true if this gateway is shown as the replica of another one. */
  boolean isFollower() {
    return primary != null && !alwaysMaster && (!primary.hasAddressOf(gateways.self()) || gateways.isDeposed());
  }

  Map<String, Object> info() {
    Map<String, Object> own = replication.info();
    if (primary == null || !"master".equals(own.get("role"))) return own;
    var fields = new LinkedHashMap<String, Object>();
    GatewayHealth health = gateways.health();
    boolean streams = own.get("repl_backlog_active") instanceof Number active && active.intValue() == 1;
    long offset = streams && own.get("master_repl_offset") instanceof Number bytes
        ? bytes.longValue()
        : health.cluster().committedEntries();
    if (!isFollower()) {
      int count = ((Number) own.getOrDefault("connected_slaves", 0)).intValue();
      fields.put("role", "master");
      fields.put("connected_slaves", count);
      for (int i = 0; i < count; i++) fields.put("slave" + i, own.getOrDefault("slave" + i, ""));
      for (Gateway each : followers(health)) {
        long lagSeconds = health.storeOf(each) instanceof StoreHealth store ? store.lagMillis() / 1000 : 0;
        fields.put("slave" + count++, "ip=" + each.host() + ",port=" + each.port() + ",state=online,offset="
            + health.offset(each, offset) + ",lag=" + lagSeconds);
      }
      fields.put("connected_slaves", count);
    } else {
      fields.put("role", "slave");
      fields.put("master_host", primary.host());
      fields.put("master_port", primary.port());
      boolean linked = health.isLinked(gateways.self(), primary);
      StoreHealth store = health.storeOf(gateways.self());
      long quietMillis = Math.max(health.quietMillis(), health.quietMillis(primary));
      fields.put("master_link_status", linked ? "up" : "down");
      fields.put("master_last_io_seconds_ago", linked ? health.quietMillis(primary) / 1000 : -1);
      fields.put("master_sync_in_progress", store != null && store.state() == StoreHealth.State.LAGGING ? 1 : 0);
      fields.put("slave_repl_offset", health.offset(gateways.self(), offset));
      if (!linked) {
        fields.put("master_link_down_since_seconds",
            Math.max(quietMillis, store == null ? 0 : store.lagMillis()) / 1000);
      }
      fields.put("slave_read_only", 0);
    }
    own.forEach(fields::putIfAbsent);
    fields.put("master_repl_offset", offset);
    return fields;
  }

  /** Locks send WAIT for as many replicas as INFO lists, so it lists no more than can acknowledge a write. */
  private List<Gateway> followers(GatewayHealth health) {
    List<Gateway> others = gateways.except(gateways.self());
    if (health.cluster().stores().isEmpty()) return others;
    return others.stream().filter(each -> health.storeOf(each) instanceof StoreHealth store && store.replicates())
        .limit(health.cluster().followersWithin(Long.MAX_VALUE)).toList();
  }

  void role(ReplyWriter reply) {
    if (primary == null || !"master".equals(replication.info().get("role"))) {
      replication.role(reply);
      return;
    }
    Map<String, Object> fields = info();
    long offset = ((Number) fields.getOrDefault("master_repl_offset", 0)).longValue();
    if (fields.get("master_port") instanceof Number port) {
      reply.array(5);
      reply.bulk("slave");
      reply.bulk(String.valueOf(fields.get("master_host")));
      reply.integer(port.longValue());
      reply.bulk("up".equals(fields.get("master_link_status")) ? "connected" : "connect");
      reply.integer(((Number) fields.getOrDefault("slave_repl_offset", 0)).longValue());
      return;
    }
    var replicas = new ArrayList<MatchResult>();
    for (Object value : fields.values()) ONLINE.matcher(value.toString()).results().forEach(replicas::add);
    reply.array(3);
    reply.bulk("master");
    reply.integer(offset);
    reply.array(replicas.size());
    for (MatchResult replica : replicas) {
      reply.array(3);
      for (int group = 1; group <= 3; group++) reply.bulk(replica.group(group));
    }
  }
}
