package nokv.protocol.resp.server.events;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.server.connection.Connection;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.server.connection.ReplyPlace;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.server.connection.SubscriptionKind;
import nokv.protocol.resp.server.gateways.GatewayLinks;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.Glob;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;

/**
 * Channels and their subscribers. Messages come from any thread and reach the connections subscribed at that moment,
 * here and, by {@link GatewayLinks}, at the other gateways.
 *
 * <p>A command that changes subscriptions has two steps. When it arrives, the {@link Session} changes, because commands
 * after it may depend on that, and the reply is prepared. When its turn comes among the client's commands, it takes
 * effect here ({@link #apply}). So a PUBLISH reaches its own connection if it stands between SUBSCRIBE and UNSUBSCRIBE.
 */
public final class PubSub {
  private final List<Map<ByteString, Set<Connection>>> subscribers = List.of(
      new ConcurrentHashMap<>(), new ConcurrentHashMap<>(), new ConcurrentHashMap<>());

  private record Subscription(SubscriptionKind kind, ByteString name) {
    boolean isOfKeyspace() {
      String text = new String(name.bytes(), StandardCharsets.ISO_8859_1);
      return text.startsWith("__key") || kind == SubscriptionKind.PATTERN && text.equals("*");
    }
  }

  private final Map<Connection, Set<Subscription>> subscriptions = new ConcurrentHashMap<>();
  private final Replication replication;
  private final GatewayLinks gateways;
  private final boolean showsAll;

  /**
   * @param replication sends published messages to replicas
   * @param showsAll true if PUBSUB shows the subscriptions at all gateways, false if only those at this one
   */
  public PubSub(Replication replication, GatewayLinks gateways, boolean showsAll) {
    this.showsAll = showsAll;
    this.replication = replication;
    this.gateways = gateways;
  }

  private Map<ByteString, Set<Connection>> subscribersOf(SubscriptionKind kind) {
    return subscribers.get(kind.ordinal());
  }

  public int channels() {
    return subscribersOf(SubscriptionKind.CHANNEL).size();
  }

  public int shardChannels() {
    return subscribersOf(SubscriptionKind.SHARD).size();
  }

  public int patterns() {
    return subscribersOf(SubscriptionKind.PATTERN).size();
  }

  private void add(SubscriptionKind kind, ByteString name, Connection connection) {
    subscribersOf(kind).compute(name, (same, before) -> {
      var after = before == null ? new LinkedHashSet<Connection>() : new LinkedHashSet<>(before);
      after.add(connection);
      gateways.announceSubscriptions(kind, name, after.size());
      return after;
    });
    // last, so that the end of a connection meanwhile is noticed by apply
    subscriptions.compute(connection, (same, before) -> {
      Set<Subscription> all = before == null ? ConcurrentHashMap.newKeySet() : before;
      all.add(new Subscription(kind, name));
      return all;
    });
  }

  private void remove(SubscriptionKind kind, ByteString name, Connection connection) {
    subscriptions.computeIfPresent(connection, (same, all) -> {
      all.remove(new Subscription(kind, name));
      return all.isEmpty() ? null : all;
    });
    subscribersOf(kind).computeIfPresent(name, (same, before) -> {
      var after = new LinkedHashSet<>(before);
      after.remove(connection);
      gateways.announceSubscriptions(kind, name, after.size());
      return after.isEmpty() ? null : after;
    });
  }

  /** Closes the connections that subscribe to keyspace events, which is the only way to report a gap to them. */
  public void disconnectKeyspaceSubscribers() {
    subscriptions.forEach((connection, all) -> {
      if (all.stream().anyMatch(Subscription::isOfKeyspace)) connection.closeGracefully();
    });
  }

  /** Ends all subscriptions of a connection, without a reply. */
  public void unsubscribeAll(Connection connection) {
    connection.session().unsubscribeAll();
    remove(connection, null);
  }

  /** @param kind null = all */
  private void remove(Connection connection, @Nullable SubscriptionKind kind) {
    for (Subscription each : List.copyOf(subscriptions.getOrDefault(connection, Set.of()))) {
      if (kind == null || each.kind == kind) remove(each.kind, each.name, connection);
    }
  }

  /** Applies a command that changes subscriptions; called when its turn has come. */
  void apply(Connection connection, RedisCommand command, byte[][] args) {
    if (command.has(Flag.RESETS) || command.has(Flag.CLOSES)) remove(connection, null);
    if (!command.has(Flag.PUBSUB)) return;
    SubscriptionKind kind = kind(command);
    boolean ends = !command.has(Flag.LISTENS);
    if (ends && args.length == 1) remove(connection, kind);
    for (int i = 1; i < args.length; i++) {
      if (ends) remove(kind, new ByteString(args[i]), connection);
      else add(kind, new ByteString(args[i]), connection);
    }
    if (connection.isClosed()) remove(connection, null); // closed meanwhile, and nothing else would remove them
  }

  /** Returns the number of subscriptions at all gateways that match a channel. */
  private int countReceivers(boolean shard, byte[] channel) {
    int receivers = gateways.countReceivers(shard, channel)
        + subscribersOf(shard ? SubscriptionKind.SHARD : SubscriptionKind.CHANNEL)
            .getOrDefault(new ByteString(channel), Set.of()).size();
    if (!shard) {
      for (var each : subscribersOf(SubscriptionKind.PATTERN).entrySet()) {
        if (new Glob(each.getKey().bytes()).matches(channel)) receivers += each.getValue().size();
      }
    }
    return receivers;
  }

  /** Sends a message to the subscribers at this gateway. Thread-safe. */
  public void publishHere(boolean shard, byte[] channel, byte[] message) {
    publishHere(shard, channel, message, null);
  }

  /** Sends a message that no client has sent to the subscribers at all gateways. */
  void publish(byte[] channel, byte[] message) {
    publish(false, channel, message, null);
  }

  /** @param origin contains the command that sends the message, and its client gets none; null = no such command */
  private void publish(boolean shard, byte[] channel, byte[] message, @Nullable Pipeline origin) {
    publishHere(shard, channel, message, origin == null ? null : origin.connection);
    gateways.publish(shard, channel, message);
    // So that publishers are not faster than the other gateways
    if (origin != null && gateways.isBusy() && !origin.isAwaiting()) origin.await(gateways.drained());
  }

  /** @param except gets no message; null = all subscribers get it */
  private void publishHere(boolean shard, byte[] channel, byte[] message, @Nullable Connection except) {
    for (Connection connection : subscribersOf(shard ? SubscriptionKind.SHARD : SubscriptionKind.CHANNEL)
        .getOrDefault(new ByteString(channel), Set.of())) {
      if (connection != except) connection.push(reply -> write(reply, shard, channel, message));
    }
    if (shard) return;
    subscribersOf(SubscriptionKind.PATTERN).forEach((pattern, all) -> {
      if (!new Glob(pattern.bytes()).matches(channel)) return;
      for (Connection connection : all) {
        if (connection != except) connection.push(reply -> write(reply, pattern, channel, message));
      }
    });
  }

  private static void write(ReplyWriter reply, boolean shard, byte[] channel, byte[] message) {
    reply.push(3);
    reply.bulk(shard ? "smessage" : "message");
    reply.bulk(channel);
    reply.bulk(message);
  }

  private static void write(ReplyWriter reply, ByteString pattern, byte[] channel, byte[] message) {
    reply.push(4);
    reply.bulk("pmessage");
    reply.bulk(pattern.bytes());
    reply.bulk(channel);
    reply.bulk(message);
  }

  /**
   * Sends a message that a command causes, after its commit. A subscription of the same connection receives it in the
   * place of the command.
   */
  void publish(Call call, boolean shard, byte[] channel, byte[] message) {
    Pipeline pipeline = call.client() instanceof Session session ? session.executing : null;
    List<Consumer<ReplyWriter>> own = pipeline == null
        ? List.of()
        : messages(subscriptions.getOrDefault(pipeline.connection, Set.of()), shard, channel, message);
    ReplyPlace place = own.isEmpty() ? null : Objects.requireNonNull(pipeline).place();
    call.changes.afterCommit(() -> {
      if (place != null) for (Consumer<ReplyWriter> each : own) place.send(false, each);
      publish(shard, channel, message, pipeline);
    });
  }

  /** Returns the messages that a connection with these subscriptions receives. */
  private static List<Consumer<ReplyWriter>> messages(Set<Subscription> subscriptions, boolean shard, byte[] channel,
      byte[] message) {
    if (subscriptions.isEmpty()) return List.of();
    var messages = new ArrayList<Consumer<ReplyWriter>>();
    SubscriptionKind kind = shard ? SubscriptionKind.SHARD : SubscriptionKind.CHANNEL;
    if (subscriptions.contains(new Subscription(kind, new ByteString(channel)))) {
      messages.add(reply -> write(reply, shard, channel, message));
    }
    if (shard) return messages;
    for (Subscription each : subscriptions) {
      if (each.kind != SubscriptionKind.PATTERN || !new Glob(each.name.bytes()).matches(channel)) continue;
      messages.add(reply -> write(reply, each.name, channel, message));
    }
    return messages;
  }

  // Commands

  public void bind(CommandTableBuilder commands) {
    commands.add("subscribe psubscribe ssubscribe", this::subscribe);
    commands.add("unsubscribe punsubscribe sunsubscribe", this::unsubscribe);
    commands.add("publish spublish", this::publish);
    commands.add("pubsub|channels pubsub|shardchannels", this::channels);
    commands.add("pubsub|numpat", call -> call.reply().integer(names(SubscriptionKind.PATTERN).size()));
    commands.add("pubsub|numsub pubsub|shardnumsub", this::numsub);
  }

  private void subscribe(Call call) {
    SubscriptionKind kind = kind(call.command());
    Session.of(call).subscribe(kind, arguments(call), name -> replySubscription(call, kind, "subscribe", name.bytes()));
    Session.of(call).answeredByPush = true;
  }

  private static List<ByteString> arguments(Call call) {
    var names = new ArrayList<ByteString>();
    for (int i = 1; i < call.count(); i++) names.add(new ByteString(call.arg(i)));
    return names;
  }

  private void unsubscribe(Call call) {
    Session.of(call).answeredByPush = true;
    SubscriptionKind kind = kind(call.command());
    List<ByteString> names = arguments(call);
    if (call.count() == 1) names.addAll(Session.of(call).subscriptions(kind));
    for (ByteString name : names) {
      Session.of(call).unsubscribe(kind, name);
      replySubscription(call, kind, "unsubscribe", name.bytes());
    }
    if (names.isEmpty()) replySubscription(call, kind, "unsubscribe", null);
  }

  private static SubscriptionKind kind(RedisCommand command) {
    if (command.has(Flag.PATTERNS)) return SubscriptionKind.PATTERN;
    return command.has(Flag.SHARDS) ? SubscriptionKind.SHARD : SubscriptionKind.CHANNEL;
  }

  private static void replySubscription(Call call, SubscriptionKind kind, String what, byte @Nullable [] name) {
    call.reply().push(3);
    call.reply().bulk(kind.prefix + what);
    call.reply().bulkOrNil(name);
    call.reply().integer(subscriptionCount(call, kind));
  }

  private static int subscriptionCount(Call call, SubscriptionKind kind) {
    Session session = Session.of(call);
    return kind == SubscriptionKind.SHARD
        ? session.subscriptions(kind).size()
        : session.subscriptions(
            SubscriptionKind.CHANNEL).size() + session.subscriptions(SubscriptionKind.PATTERN).size();
  }

  private void publish(Call call) {
    boolean shard = call.command().has(Flag.SHARDS);
    byte[] channel = call.arg(1);
    byte[] message = call.arg(2);
    call.reply().integer(countReceivers(shard, channel));
    publish(call, shard, channel, message);
    call.changes.afterCommit(() -> {
      replication.onPublished(shard, channel, message);
      gateways.replicate(shard, channel, message);
    });
  }

  private void channels(Call call) {
    if (call.count() > 3) throw RedisError.arity(call.name());
    var glob = new Glob(call.count() == 3 ? call.arg(2) : "*".getBytes(StandardCharsets.UTF_8));
    var found = new ArrayList<>(names(kind(call.command())));
    found.removeIf(name -> !glob.matches(name.bytes()));
    call.reply().array(found.size());
    for (ByteString name : found) call.reply().bulk(name.bytes());
  }

  /** Returns the names that PUBSUB shows. */
  private Set<ByteString> names(SubscriptionKind kind) {
    var names = new LinkedHashSet<>(subscribersOf(kind).keySet());
    if (showsAll) gateways.addNames(kind, names);
    return names;
  }

  private void numsub(Call call) {
    SubscriptionKind kind = kind(call.command());
    call.reply().array(2 * (call.count() - 2));
    for (int i = 2; i < call.count(); i++) {
      var name = new ByteString(call.arg(i));
      call.reply().bulk(name.bytes());
      int elsewhere = showsAll ? gateways.countSubscriptions(kind, name) : 0;
      call.reply().integer(subscribersOf(kind).getOrDefault(name, Set.of()).size() + elsewhere);
    }
  }
}
