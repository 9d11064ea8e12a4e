package nokv.protocol.resp.server.admin;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.HelpReply;
import nokv.protocol.resp.server.ServerComponents;
import nokv.protocol.resp.server.connection.Connection;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.server.connection.SentinelPort;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.server.connection.SubscriptionKind;
import nokv.protocol.resp.server.gateways.Gateway;
import nokv.protocol.resp.server.gateways.GatewayHealth;
import nokv.protocol.resp.server.gateways.GatewayRegistry;
import nokv.protocol.resp.server.gateways.ManualFailover;
import nokv.protocol.resp.settings.RespOptions;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.spi.txn.Primary;

/**
 * SENTINEL, for clients that ask a Redis Sentinel for the address of their master. Every gateway answers as a sentinel.
 * The master of every name is the primary. Without one, the gateways agree on one of them for each name, so the names
 * are distributed over the gateways. The others are its replicas. Subscribers of {@code +switch-master} receive each
 * change.
 */
final class SentinelCommands {
  private static final ByteString SWITCH = new ByteString("+switch-master".getBytes(StandardCharsets.UTF_8));
  private static final int MAX_NAMES = 1000;
  /** A reply waits at most this long until the primary expects the client. A gateway may have failed. */
  private static final Duration REPORT_LIMIT = Duration.ofMillis(100);
  /** Within this time after a switch, all sentinels have read the new name. */
  private static final Duration SETTLING = Duration.ofMillis(1500);
  /** For this time, a primary that is cut off still tries to answer its Sentinel clients. */
  private static final Duration LAST_REPLIES = Duration.ofMillis(500);

  private final ServerComponents server;
  private final GatewayRegistry gateways;
  private final ManualFailover failover;
  /** The masters that clients have asked for, by name. Guarded by this object. */
  private final Map<String, Gateway> masters = new TreeMap<>();
  /** Guarded by this object. */
  private boolean wasPrimary;

  SentinelCommands(ServerComponents server) {
    this.server = server;
    this.gateways = server.gateways();
    this.failover = new ManualFailover(gateways, server.context().environment().timer());
    gateways.onChange(this::announceMasters);
    if (gateways.ownStore() instanceof Primary own) own.listen(() -> endHoldIfPrimary(own));
  }

  /** A successor that crashed during its failover never ends the hold, which would then close this primary's clients. */
  private void endHoldIfPrimary(Primary own) {
    if (own.isHere()) server.connections().sentinelClients.release();
  }

  /** Returns the gateway for a master name, whose changes are announced from now on. */
  private synchronized Gateway master(String name) {
    Gateway master = gateways.masterOf(name);
    if (masters.size() < MAX_NAMES || name.equals(gateways.masterName())) masters.putIfAbsent(name, master);
    return master;
  }

  private synchronized void announceMasters() {
    var before = new TreeMap<>(masters);
    masters.clear();
    before.forEach((name, old) -> {
      Gateway next = master(name);
      if (next.address().equals(old.address())) return;
      String message = String.join(" ", name, old.host(), String.valueOf(old.port()), next.host(),
          String.valueOf(next.port()));
      server.pubSub().publishHere(false, SWITCH.bytes(), message.getBytes(StandardCharsets.UTF_8));
    });
    Gateway primary = gateways.primary();
    if (primary == null) return;
    master(gateways.masterName()); // A subscriber may have asked another sentinel.
    boolean isPrimary = primary.hasAddressOf(gateways.self());
    if (wasPrimary && !isPrimary || gateways.isDeposed()) closeSentinelClients(Connection::closeGracefully);
    if (gateways.isDeposed()) server.context().environment().timer().schedule(LAST_REPLIES, this::closeStuckClients);
    if (wasPrimary && !isPrimary) server.context().environment().timer().schedule(SETTLING, this::closeLateClients);
    wasPrimary = isPrimary;
  }

  /** A sentinel that did not know of the switch yet may have sent a client back. */
  private void closeLateClients() {
    if (!gateways.self().hasAddressOf(gateways.primary())) closeSentinelClients(Connection::closeGracefully);
  }

  /** Without a majority, their commands would wait until the deadline. */
  private void closeStuckClients() {
    if (gateways.isDeposed()) closeSentinelClients(Connection::closeNow);
  }

  /** Makes the clients of a former primary ask again. */
  private void closeSentinelClients(Consumer<Connection> close) {
    for (Connection each : server.connections().all()) {
      if (!each.isAdmitted() || !each.session().cameBySentinel || each.isReplicating()) continue;
      if (!each.session().subscriptions(SubscriptionKind.CHANNEL).contains(SWITCH)) close.accept(each);
    }
  }

  /** Lets the primary recognize the next connections of this client. This one leads to a sentinel, and stays. */
  private void expectClient(Call call) {
    if (!(gateways.primary() instanceof Gateway primary) || !(call.client() instanceof Session client)) return;
    client.cameBySentinel = false;
    if (primary.hasAddressOf(gateways.self())) {
      server.connections().sentinelClients.onAsked(client.host(), call.context.environment().clock().nanos());
    } else {
      server.links().reportAsked(client.host());
      if (!(client.executing instanceof Pipeline pipeline)) return;
      // The client must not be faster than the report.
      CompletableFuture<Void> reported = server.links().processed().toCompletableFuture();
      call.context.environment().timer().schedule(REPORT_LIMIT, () -> reported.complete(null));
      pipeline.await(reported);
    }
  }

  /** FAILOVER. As in Redis, it replies before the other store has taken over. */
  void failover(Call call) {
    if (!(gateways.ownStore() instanceof Primary local && local.isEnabled()) && gateways.primary() == null) {
      throw new RedisError("ERR FAILOVER requires connected replicas.");
    }
    if (call.count() == 2 && call.is(1, "ABORT")) {
      if (!failover.abort()) throw new RedisError("ERR No failover in progress.");
      call.reply().ok();
      return;
    }
    if (call.count() > 1)
      throw new RedisError("ERR the cluster chooses the next primary; send FAILOVER without options");
    if (!(gateways.ownStore() instanceof Primary own) || !own.isHere()) {
      throw new RedisError("ERR FAILOVER is not valid when server is a replica.");
    }
    handOver(call);
  }

  void sentinelFailover(Call call) {
    // An operator who has named the cluster means another one.
    if (!gateways.masterName().equals(RespOptions.DEFAULT_MASTER_NAME) && !gateways.masterName().equals(call.text(2))) {
      throw new RedisError("ERR No such master with that name");
    }
    handOver(call);
  }

  private void handOver(Call call) {
    if (!(gateways.ownStore() instanceof Primary own) || !own.isEnabled()) {
      throw new RedisError("ERR only a store with resp.in_stores = true and raft.leaders = together can start a "
          + "failover; send it to one");
    }
    if (gateways.members().size() == 1 || gateways.health().stale()) {
      throw new RedisError("NOGOODSLAVE No suitable replica to promote");
    }
    if (call.client() instanceof Session client) client.cameBySentinel = false;
    failover.start(own);
    call.reply().ok();
  }

  void getMasterAddrByName(Call call) {
    if (gateways.isDeposed()) {
      // A lost connection sends clients to the next sentinel: Redisson gives up at nil, redis-rb 4 at an error.
      if (call.client() instanceof Session client) client.connection.closeNow();
      call.reply().nilArray();
      return;
    }
    expectClient(call);
    Gateway master = master(call.text(2));
    call.reply().array(2);
    call.reply().bulk(master.host());
    call.reply().bulk(Integer.toString(master.port()));
  }

  void masters(Call call) {
    expectClient(call);
    master(gateways.masterName());
    List<String> names;
    synchronized (this) {
      names = List.copyOf(masters.keySet());
    }
    call.reply().array(names.size());
    for (String name : names) describeMaster(call, name);
  }

  void master(Call call) {
    expectClient(call);
    describeMaster(call, call.text(2));
  }

  private void describeMaster(Call call, String name) {
    Gateway master = master(name);
    GatewayHealth health = gateways.health();
    Map<String, Object> fields = fields(name, master, health,
        isDown(gateways, master) ? "s_down,o_down,master" : "master");
    fields.put("role-reported", "master");
    fields.put("config-epoch", health.cluster().term());
    fields.put("num-slaves", replicasOf(gateways, master).size());
    fields.put("num-other-sentinels", gateways.members().size() - 1);
    fields.put("quorum", Math.min(gateways.members().size() + health.lost().size(), health.cluster().voters() / 2 + 1));
    write(call, fields);
  }

  private static boolean isDown(GatewayRegistry gateways, Gateway master) {
    return gateways.isDeposed() || gateways.health().isMasterDown(master);
  }

  /** As in Redis, a replica that is down stays in the list. */
  private static List<Gateway> replicasOf(GatewayRegistry gateways, Gateway master) {
    var replicas = new ArrayList<>(gateways.except(master));
    for (Gateway lost : gateways.health().lost()) {
      if (!lost.hasAddressOf(master) && replicas.stream().noneMatch(lost::hasAddressOf)) replicas.add(lost);
    }
    return replicas;
  }

  /** Returns the fields of INFO sentinel. */
  static Map<String, Object> info(GatewayRegistry gateways) {
    Gateway master = gateways.masterOf(gateways.masterName());
    var fields = new LinkedHashMap<String, Object>();
    fields.put("sentinel_masters", 1);
    fields.put("master0", "name=" + gateways.masterName() + ",status=" + (isDown(gateways, master) ? "odown" : "ok")
        + ",address=" + master.address() + ",slaves=" + replicasOf(gateways, master).size() + ",sentinels="
        + gateways.members().size());
    return fields;
  }

  void replicas(Call call) {
    Gateway master = master(call.text(2));
    GatewayHealth health = gateways.health();
    List<Gateway> others = replicasOf(gateways, master);
    call.reply().array(others.size());
    for (Gateway each : others) {
      Map<String, Object> fields = fields(each.address(), each, health,
          health.isDown(each) ? "s_down,slave,disconnected" : "slave");
      fields.put("role-reported", "slave");
      fields.put("master-link-status", health.isLinked(each, master) ? "ok" : "err");
      fields.put("master-host", master.host());
      fields.put("master-port", master.port());
      fields.put("slave-priority", 100);
      fields.put("slave-repl-offset", health.offset(each));
      fields.put("replica-announced", 1);
      write(call, fields);
    }
  }

  void sentinels(Call call) {
    var others = new LinkedHashMap<Gateway, Integer>();
    for (Gateway each : gateways.except(gateways.self())) {
      int port = SentinelPort.serves(call) ? server.links().sentinelPortOf(each) : each.port();
      if (port != 0) others.put(each, port);
    }
    call.reply().array(others.size());
    GatewayHealth health = gateways.health();
    others.forEach((each, port) -> {
      var fields = fields(each.nodeId(), each, health, health.isDown(each) ? "s_down,sentinel" : "sentinel");
      fields.put("port", port);
      write(call, fields);
    });
  }

  private static Map<String, Object> fields(String name, Gateway gateway, GatewayHealth health, String flags) {
    var fields = new LinkedHashMap<String, Object>();
    fields.put("name", name);
    fields.put("ip", gateway.host());
    fields.put("port", gateway.port());
    fields.put("runid", gateway.nodeId());
    fields.put("flags", flags);
    for (String field : List.of("link-pending-commands", "last-ping-sent")) fields.put(field, 0);
    for (String field : List.of("last-ok-ping-reply", "last-ping-reply"))
      fields.put(field, health.quietMillis(gateway));
    return fields;
  }

  private static void write(Call call, Map<String, Object> fields) {
    call.reply().map(fields.size());
    fields.forEach((name, value) -> {
      call.reply().bulk(name);
      call.reply().bulk(value.toString());
    });
  }

  void ckquorum(Call call) {
    GatewayHealth health = gateways.health();
    if (!health.isAvailable()) throw new RedisError("NOQUORUM this gateway reaches no majority of the stores");
    call.reply().simple("OK " + gateways.members().stream().filter(each -> !health.isDown(each)).count()
        + " usable Sentinels. Quorum and failover authorization can be reached");
  }

  void myid(Call call) {
    call.reply().bulk(gateways.self().nodeId());
  }

  /** Replies whether the address belongs to no running gateway, without a vote for a leader. */
  void isMasterDownByAddr(Call call) {
    String port = call.text(3);
    boolean up = gateways.members().stream().filter(each -> !gateways.health().isDown(each))
        .anyMatch(each -> each.host().equals(call.text(2)) && Integer.toString(each.port()).equals(port));
    call.reply().array(3);
    call.reply().integer(up ? 0 : 1);
    call.reply().bulk("*");
    call.reply().integer(0);
  }

  static void help(Call call) {
    HelpReply.reply(call, "CKQUORUM <master-name>", "    Return the number of gateways.",
        "FAILOVER <master-name>", "    Make another store the primary.",
        "GET-MASTER-ADDR-BY-NAME <master-name>", "    Return the address of the gateway for this name. Every name has "
            + "one.",
        "IS-MASTER-DOWN-BY-ADDR <ip> <port> <current-epoch> <runid>", "    Check if no gateway has this address.",
        "MASTER <master-name>", "    Show the gateway for this name.", "MASTERS",
        "    Show resp.master_name and the names that clients have asked for, and their gateways.", "MYID",
        "    Return the ID of this gateway.", "REPLICAS <master-name>", "    Show the other gateways.",
        "SENTINELS <master-name>", "    Show the gateways except this one.");
  }
}
