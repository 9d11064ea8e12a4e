package nokv.protocol.resp.server.gateways;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import nokv.protocol.resp.commands.data.ChangeListener;
import nokv.protocol.resp.commands.data.ChangeSet;
import nokv.protocol.resp.server.connection.SocketTransport;
import nokv.protocol.resp.server.connection.SubscriptionKind;
import nokv.protocol.resp.settings.RespOptions;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How several gateways act as one server
 *
 * Every gateway opens a link to every other one. Over this link it announces the subscriptions of its clients:
 * channels, keys of blocked clients and of client-side caches, and keyspace events. Then it sends the writes and
 * messages that match the subscriptions of the other gateway. So a write or a PUBLISH costs a lookup in memory, and a
 * message only if a client of another gateway needs it. The number of receivers of a PUBLISH is known without a
 * request.
 *
 * No write is missed, because a client subscribes to a key in three steps: announce the key, wait until all other
 * gateways have confirmed it (`confirmed`), read the key again. A write is matched with the subscriptions after its
 * commit. So either the writing gateway has the subscription and sends a message, or the commit came before the
 * confirmation and the second read returns it.
 *
 * A gateway is linked if it has confirmed all subscriptions of this one and has sent READY. While a registered gateway
 * is not linked, `isComplete` is false: blocked clients poll their keys, and cached keys expire. Whenever a link is
 * lost or established, the listener checks all keys again. Both ends close a link that has received nothing for some
 * seconds.
 *
 * Links use the port for Redis clients; `GatewayLink` describes the handshake, `LinkMessage` the messages.
 *
 * Thread-safe. Callbacks run without the lock, since the callers of this class hold locks of their own.
 */
public final class GatewayLinks implements ChangeListener {
  /** The command that turns a client connection into a link. */
  public static final String COMMAND = "GATEWAY";
  private static final Logger LOG = LoggerFactory.getLogger(GatewayLinks.class);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);
  private static final long MAX_IDLE_NANOS = Duration.ofSeconds(5).toNanos();
  /** Longer than the record of a dead gateway remains. */
  private static final int CHECKS_BEFORE_WARNING = 15;
  /** The unsent messages of a link may take the heap divided by this, and not more than those of a client. */
  private static final int HEAP_DIVISOR = 16;
  /** Publishers wait if a link has more unsent bytes. */
  private static final long BUSY_BYTES = 1 << 20;
  private static final int CONNECT_MILLIS = 2000;
  private static final Duration START_TIMEOUT = Duration.ofSeconds(3);
  private static final CompletionStage<Void> CONFIRMED = CompletableFuture.completedStage(null);

  /** Another gateway. Fields are written under the lock; volatile ones are read without it. */
  private static final class Peer {
    private volatile RemoteSubscriptions subscriptions = new RemoteSubscriptions();
    private boolean connecting;
    /** The link for messages to this gateway; null = not open. */
    private volatile @Nullable GatewayLink outgoing;
    /** True if it has confirmed all subscriptions that were announced when the link was opened. */
    private boolean confirmed;
    /** The link for its messages; null = not open. */
    private @Nullable GatewayLink incoming;
    /** True if it has sent READY over that link. */
    private boolean reporting;
    /** True if it also reports how it changes the size of the data, and can evict keys. */
    private boolean evicts;

    private boolean isLinked() {
      return confirmed && reporting;
    }

    private List<GatewayLink> links() {
      return Stream.of(outgoing, incoming).filter(Objects::nonNull).map(Objects::requireNonNull).toList();
    }
  }

  private final GatewayRegistry registry;
  private final Environment environment;
  private final RespOptions options;
  private final boolean sharedStore;
  private final long maxUnsentBytes;
  private final KeyTurns turns;
  private final PeriodicTask checks;
  private final CompletableFuture<Void> ready = new CompletableFuture<>();
  /** The fields below are guarded by this object. */
  private final LocalSubscriptions local = new LocalSubscriptions();
  private final Map<Long, Peer> peers = new HashMap<>();
  private final Map<Long, Integer> failedChecks = new HashMap<>();
  private CompletionStage<Void> confirmation = CONFIRMED;
  private boolean announcing;
  private @Nullable LinkMessage settings;
  private @Nullable GatewayListener listener;
  private @Nullable SocketTransport sockets;
  /** The peers with an outgoing link. */
  private volatile List<Peer> connected = List.of();
  private volatile String lastFailure = "";
  private volatile boolean complete;
  /** The gateway that evicts keys; null = this one. */
  private volatile @Nullable Peer evicting;
  private volatile boolean growthComplete = true;
  private volatile boolean closed;

  /** @param shared true if other gateways write to the store too; otherwise this object does nothing */
  public GatewayLinks(GatewayRegistry registry, Environment environment, RespOptions options, boolean shared) {
    this.registry = registry;
    this.environment = environment;
    this.options = options;
    this.sharedStore = shared;
    this.complete = !shared;
    this.maxUnsentBytes = Math.min(options.outputLimitBytes(), Runtime.getRuntime().maxMemory() / HEAP_DIVISOR);
    this.turns = new KeyTurns(environment, this::report);
    this.checks = PeriodicTask.onDemand(environment, "gateway links", CHECK_INTERVAL, this::check);
  }

  /** Opens links to all other gateways, now and whenever one appears. */
  public void start(GatewayListener receiver, SocketTransport transport) {
    if (!sharedStore) {
      ready.complete(null);
      return;
    }
    synchronized (this) {
      listener = receiver;
      sockets = transport;
    }
    registry.onRead(this::connect);
    checks.wake();
    environment.timer().schedule(START_TIMEOUT, () -> ready.complete(null));
  }

  /**
   * A link, for CLUSTER LINKS.
   *
   * @param outgoing true if this gateway has opened it
   * @param nodeId of the other gateway
   * @param openedMillis wall clock time
   * @param unsentBytes memory of the messages that wait
   */
  public record Status(boolean outgoing, String nodeId, long openedMillis, long unsentBytes) {}

  /** Returns the open links. */
  public List<Status> status() {
    var found = new ArrayList<Status>();
    for (Gateway gateway : registry.others()) {
      Peer peer;
      synchronized (this) {
        peer = peers.get(gateway.instance());
      }
      if (peer == null) continue;
      for (GatewayLink link : peer.links()) {
        found.add(new Status(link.outgoing, gateway.nodeId(), link.openedMillis, link.unsentBytes()));
      }
    }
    return found;
  }

  /** Completes when all other gateways are linked, or after a few seconds if one cannot be reached. */
  public CompletionStage<Void> ready() {
    return ready;
  }

  /** Returns true if there may be other gateways. */
  @Override
  public boolean isActive() {
    return sharedStore;
  }

  /** Returns true if all changes by other gateways are received. */
  public boolean isComplete() {
    return complete;
  }

  // Subscriptions of the clients of this gateway

  /** Announces the number of subscriptions to a name. */
  public synchronized void announceSubscriptions(SubscriptionKind kind, ByteString name, int count) {
    if (sharedStore) announce(local.subscriptions(kind, name, count));
  }

  /** Announces the keyspace events that are switched on here. */
  public synchronized void announceEvents(int flags) {
    if (sharedStore) announce(local.keyspaceEvents(flags));
  }

  /** Announces whether this gateway has replicas, to which the messages of all clients are sent. */
  public synchronized void announceReplicas(boolean exist) {
    if (sharedStore) announce(local.replicas(exist));
  }

  /** Subscribes a client to writes of a key, until {@link #removeKey}. */
  public void addKey(byte[] key) {
    if (!sharedStore) return;
    synchronized (this) {
      announce(local.addKey(key));
    }
  }

  public void removeKey(byte[] key) {
    if (!sharedStore) return;
    synchronized (this) {
      local.removeKey(key);
    }
  }

  /** Subscribes a client to writes of all keys with a prefix, until {@link #removePrefix}. */
  public synchronized void addPrefix(ByteString prefix) {
    if (sharedStore) announce(local.addPrefix(prefix));
  }

  public synchronized void removePrefix(ByteString prefix) {
    if (sharedStore) announce(local.removePrefix(prefix));
  }

  private void announce(@Nullable LinkMessage message) {
    if (message == null) return;
    report(message);
    announcing = true;
  }

  /** Completes when all linked gateways have confirmed the subscriptions announced so far. */
  public CompletionStage<Void> confirmed() {
    if (!sharedStore) return CONFIRMED;
    synchronized (this) {
      if (announcing) {
        announcing = false;
        confirmation = processed();
      }
      return confirmation;
    }
  }

  /** Completes when all linked gateways have processed the messages so far. */
  public CompletionStage<Void> processed() {
    var all = new ArrayList<CompletableFuture<?>>();
    for (Peer peer : connected) {
      if (peer.outgoing instanceof GatewayLink link) all.add(link.sync().toCompletableFuture());
    }
    return CompletableFuture.allOf(all.toArray(CompletableFuture[]::new));
  }

  /** Returns true if messages are sent faster than another gateway processes them. */
  public boolean isBusy() {
    for (Peer peer : connected) {
      if (peer.outgoing instanceof GatewayLink link && link.unsentBytes() > Math.min(BUSY_BYTES, maxUnsentBytes / 4))
        return true;
    }
    return false;
  }

  // Writes of this gateway

  public KeyTurns turns() {
    return turns;
  }

  /** Returns true if clients of other gateways have subscribed to keys. */
  @Override
  public boolean needsTime() {
    for (Peer peer : connected) if (peer.subscriptions.includesKeys()) return true;
    return false;
  }

  @Override
  public void onChanged(ChangeSet.Command command) {
    if (command.flushedDatabase() != ChangeSet.Command.NONE) reportFlush(command.flushedDatabase());
    reportChanges(command.changes(), command.readMillis());
  }

  /**
   * Reports written keys to the gateways whose clients have subscribed to them. Call it after the commit.
   *
   * @param now the store's time for which the command has read them, in milliseconds
   */
  public void reportChanges(List<ChangeSet.Change> changes, long now) {
    for (Peer peer : connected) {
      if (!peer.subscriptions.includesKeys() || !(peer.outgoing instanceof GatewayLink link)) continue;
      List<Object> words = null;
      for (ChangeSet.Change change : changes) {
        if (!peer.subscriptions.includes(change)) continue;
        if (words == null) words = new ArrayList<>(List.of(now));
        words.add(change.database());
        words.add(change.key());
        words.add(change.expiryMillis());
        words.add(change.fieldExpiryMillis());
      }
      if (words != null) link.send(LinkMessage.of(LinkMessage.Type.CHANGED, words.toArray()));
    }
  }

  private void reportFlush(int database) {
    for (Peer peer : connected) {
      if (peer.subscriptions.includesKeys() && peer.outgoing instanceof GatewayLink link) {
        link.send(LinkMessage.of(LinkMessage.Type.FLUSHED, database));
      }
    }
  }

  /** Reports to all gateways that any key may have been written. */
  public void reportMissed() {
    report(LinkMessage.of(LinkMessage.Type.MISSED));
  }

  /** Reports to all gateways that ACL users were changed. */
  public void reportUsers() {
    report(LinkMessage.of(LinkMessage.Type.USERS));
  }

  /** Makes all gateways read the records of {@link GatewayRegistry} and of the followed Redis at once. */
  public void reportRecords() {
    report(LinkMessage.of(LinkMessage.Type.RECORDS));
  }

  private void report(LinkMessage message) {
    for (Peer peer : connected) if (peer.outgoing instanceof GatewayLink link) link.send(message);
  }

  // Eviction of keys

  /**
   * Returns true if this gateway evicts keys: among those that are linked and can, it has the lowest number. None does
   * before it is {@link #ready}, because it may not have the limit yet.
   */
  public boolean isEvicting() {
    return evicting == null && ready.isDone();
  }

  /** Returns true if every other process reports how it changes the size of the data. */
  public boolean isGrowthComplete() {
    return growthComplete;
  }

  /**
   * Reports to the gateway that evicts keys how many bytes the commands here have added to the data.
   *
   * @return false if that gateway is not linked yet
   */
  public boolean reportGrowth(long bytes) {
    if (!(evicting instanceof Peer peer && peer.outgoing instanceof GatewayLink link)) return false;
    link.send(LinkMessage.of(LinkMessage.Type.GREW, bytes));
    return true;
  }

  /** Reports the size of the data to all gateways. */
  public void reportData(DataReport report) {
    report(LinkMessage.of(LinkMessage.Type.DATA, report.bytes(), report.evictedKeys(),
        report.evicting() ? 1 : 0, report.full() ? 1 : 0));
  }

  /**
   * Requests the accesses of keys by the clients of the other gateways.
   *
   * @return for each gateway, completes with the reply of {@link GatewayListener#accesses}, or an empty one
   */
  public List<CompletableFuture<byte[]>> requestAccesses(byte[] hashes) {
    var replies = new ArrayList<CompletableFuture<byte[]>>();
    for (Peer peer : connected) {
      if (peer.outgoing instanceof GatewayLink link) replies.add(link.requestAccesses(hashes));
    }
    return replies;
  }

  /** Announces parameters that were changed for all gateways, also to those that are linked later. */
  public void announceSettings(List<SharedSetting> changed) {
    var words = new ArrayList<Object>();
    for (SharedSetting each : changed) words.addAll(List.of(each.name(), each.value(), each.changedMillis()));
    synchronized (this) {
      settings = LinkMessage.of(LinkMessage.Type.SETTINGS, words.toArray());
      announce(settings);
    }
  }

  byte[] accesses(byte[] hashes) {
    return Objects.requireNonNull(listener).accesses(hashes);
  }

  // Messages of clients

  /** Sends a message to the subscribers at other gateways. */
  public void publish(boolean shard, byte[] channel, byte[] message) {
    for (Peer peer : connected) {
      if (peer.subscriptions.receivers(shard, channel) > 0 && peer.outgoing instanceof GatewayLink link) {
        link.send(LinkMessage.of(LinkMessage.Type.PUBLISH, shard ? 1 : 0, channel, message));
      }
    }
  }

  /** Sends a message to the replicas of other gateways. */
  public void replicate(boolean shard, byte[] channel, byte[] message) {
    for (Peer peer : connected) {
      if (peer.subscriptions.hasReplicas() && peer.outgoing instanceof GatewayLink link) {
        link.send(LinkMessage.of(LinkMessage.Type.REPLICATE, shard ? 1 : 0, channel, message));
      }
    }
  }

  /** Returns the number of subscriptions at other gateways that match a channel. */
  public int countReceivers(boolean shard, byte[] channel) {
    int receivers = 0;
    for (Peer peer : connected) receivers += peer.subscriptions.receivers(shard, channel);
    return receivers;
  }

  /** Returns the number of subscriptions to a name at other gateways. */
  public int countSubscriptions(SubscriptionKind kind, ByteString name) {
    int count = 0;
    for (Peer peer : connected) count += peer.subscriptions.counts(kind).getOrDefault(name, 0);
    return count;
  }

  /** Adds the names with subscriptions at other gateways. */
  public void addNames(SubscriptionKind kind, Set<ByteString> names) {
    for (Peer peer : connected) names.addAll(peer.subscriptions.counts(kind).keySet());
  }

  // Links

  private void connect() {
    for (Gateway gateway : registry.others()) {
      if (!gateway.isListening()) continue;
      synchronized (this) {
        Peer peer = peers.computeIfAbsent(gateway.instance(), none -> new Peer());
        if (closed || peer.connecting || peer.outgoing != null) continue;
        peer.connecting = true;
      }
      open(gateway);
    }
    if (update()) Objects.requireNonNull(listener).onInterrupted();
  }

  private void open(Gateway gateway) {
    GatewayLink link = GatewayLink.outgoing(this, gateway.instance());
    SocketTransport transport = Objects.requireNonNull(sockets);
    var address = new InetSocketAddress(gateway.linkHost(), gateway.linkPort());
    if (address.isUnresolved()) { // an event loop must not block on another lookup
      lastFailure = " (unknown host)";
      closed(link);
      return;
    }
    new Bootstrap().group(transport.loops()).channel(transport.clientChannel())
        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS)
        .option(ChannelOption.TCP_NODELAY, true)
        .handler(new ChannelInitializer<Channel>() {
          @Override
          protected void initChannel(Channel channel) {
            if (options.linkTls() != null) channel.pipeline().addLast(options.linkTls().newHandler(channel.alloc()));
            channel.pipeline().addLast(link);
          }
        })
        .connect(address).addListener(done -> {
          if (done.isSuccess()) return;
          lastFailure = " (" + done.cause().getMessage() + ")";
          closed(link);
        });
  }

  /**
   * Returns the handler that turns a client connection into a link.
   *
   * @param words the command {@link #COMMAND}
   * @throws RedisError if the connection is not meant for this process
   */
  public ChannelHandler accept(byte[][] words) {
    var request = new LinkMessage(words);
    if (!sharedStore || !registry.isRead() || words[3].length != GatewayAuthentication.NONCE_BYTES
        || !request.text(2).equals(String.valueOf(self().instance()))) {
      throw new RedisError("ERR this is another gateway, or none");
    }
    try {
      return GatewayLink.incoming(this, request.number(1), request.bytes(3));
    } catch (NumberFormatException e) {
      throw RedisError.NOT_INTEGER;
    }
  }

  /** A handshake is complete. */
  void opened(GatewayLink link) {
    if (!link.outgoing) {
      synchronized (this) {
        Peer peer = peers.computeIfAbsent(link.peer, none -> new Peer());
        peer.incoming = link;
        peer.reporting = false;
        peer.subscriptions = new RemoteSubscriptions(); // it announces them again
      }
      registry.refresh(); // the gateway may be new
      return;
    }
    CompletionStage<byte[]> confirmed;
    synchronized (this) {
      Peer peer = Objects.requireNonNull(peers.get(link.peer));
      peer.connecting = false;
      peer.outgoing = link;
      connected = peers.values().stream().filter(each -> each.outgoing != null).toList();
      if (settings != null) link.send(settings);
      // All writes from now on are sent
      link.send(LinkMessage.of(LinkMessage.Type.READY, 1));
      for (LinkMessage each : local.all()) link.send(each);
      confirmed = link.sync();
    }
    confirmed.thenRun(() -> {
      synchronized (this) {
        Peer peer = Objects.requireNonNull(peers.get(link.peer));
        if (peer.outgoing != link) return;
        peer.confirmed = true;
      }
      registry.trust(link.peer);
      interrupted();
    });
  }

  /** A link was closed or could not be opened. */
  void closed(GatewayLink link) {
    boolean wasLinked;
    synchronized (this) {
      Peer peer = peers.get(link.peer);
      if (peer == null) return;
      wasLinked = peer.isLinked();
      if (link.outgoing) {
        peer.connecting = false;
        if (peer.outgoing == link) {
          peer.outgoing = null;
          peer.confirmed = false;
        }
        connected = peers.values().stream().filter(each -> each.outgoing != null).toList();
      } else if (peer.incoming == link) {
        peer.incoming = null;
        peer.reporting = false;
        peer.subscriptions = new RemoteSubscriptions();
      }
      if (peer.outgoing == null && peer.incoming == null && !peer.connecting) peers.remove(link.peer);
    }
    if (closed || !wasLinked) return;
    registry.suspect(link.peer);
    interrupted();
    updateEvents();
  }

  /** Handles a lost or new link, before which writes may have been missed. */
  private void interrupted() {
    var _ = update();
    Objects.requireNonNull(listener).onInterrupted();
  }

  /** Returns true if all other gateways are linked from now on. One that was not may have ended. */
  private boolean update() {
    List<Gateway> others = registry.others();
    boolean before;
    synchronized (this) {
      before = complete;
      complete = registry.isRead()
          && others.stream().allMatch(each -> peers.get(each.instance()) instanceof Peer peer && peer.isLinked());
      growthComplete = complete && peers.values().stream().allMatch(peer -> peer.evicts);
      evicting = peers.entrySet().stream().filter(each -> each.getValue().isLinked() && each.getValue().evicts
          && each.getKey() < self().instance()).min(Map.Entry.comparingByKey()).map(Map.Entry::getValue).orElse(null);
    }
    if (complete) ready.complete(null);
    return complete && !before;
  }

  private void updateEvents() {
    int flags = 0;
    synchronized (this) {
      for (Peer peer : peers.values()) flags |= peer.subscriptions.keyspaceEvents();
    }
    Objects.requireNonNull(listener).onEventsWanted(flags);
  }

  /** Closes silent links, and sends a SYNC over the others, to which the other end replies. */
  private boolean check() {
    var links = new ArrayList<GatewayLink>();
    synchronized (this) {
      for (Peer peer : peers.values()) links.addAll(peer.links());
    }
    long now = nanos();
    for (GatewayLink link : links) {
      if (link.idleNanos(now) > MAX_IDLE_NANOS) link.close();
      else if (link.outgoing) link.sync();
    }
    warnOfUnlinked();
    return true;
  }

  /** Logs once that a gateway is running but cannot be linked. */
  private synchronized void warnOfUnlinked() {
    List<Gateway> others = registry.others();
    failedChecks.keySet().retainAll(others.stream().map(Gateway::instance).toList());
    for (Gateway each : others) {
      if (!each.isListening() || peers.get(each.instance()) instanceof Peer peer && peer.isLinked()) {
        failedChecks.remove(each.instance());
      } else if (failedChecks.merge(each.instance(), 1, Integer::sum) == CHECKS_BEFORE_WARNING) {
        LOG.warn("no link with gateway {}:{}{}; its messages do not arrive here, and blocked clients and client-side "
            + "caches notice its changes later. Gateways must reach each other at their listen_addr",
            each.linkHost(), each.linkPort(), lastFailure);
      }
    }
  }

  /** Processes a message of another gateway. */
  void received(GatewayLink link, LinkMessage message) {
    RemoteSubscriptions subscriptions;
    synchronized (this) {
      Peer peer = peers.get(link.peer);
      if (peer == null || peer.incoming != link) return; // replaced by a newer link
      subscriptions = peer.subscriptions;
    }
    LinkMessage.Type type = message.type();
    if (type == null) return; // sent by a newer build
    GatewayListener receiver = Objects.requireNonNull(listener);
    switch (type) {
      case READY -> {
        synchronized (this) {
          Peer peer = peers.get(link.peer);
          if (peer != null && peer.incoming == link) {
            peer.reporting = true;
            peer.evicts = message.count() > 1;
          }
        }
        interrupted();
      }
      case SUBSCRIPTIONS -> subscriptions.setSubscriptions(
          SubscriptionKind.valueOf(message.text(1)), new ByteString(message.bytes(2)), message.integer(3));
      case PREFIX -> subscriptions.setPrefix(new ByteString(message.bytes(1)), message.integer(2) == 1);
      case KEYS, NO_KEYS -> {
        for (int i = 1; i < message.count(); i++) {
          subscriptions.setKeyHash(message.integer(i), type == LinkMessage.Type.KEYS);
        }
      }
      case EVENTS -> {
        subscriptions.setKeyspaceEvents(message.integer(1));
        updateEvents();
      }
      case CHANGED -> {
        var changes = new ArrayList<ChangeSet.Change>();
        for (int i = 2; i < message.count(); i += 4) {
          changes.add(new ChangeSet.Change(message.integer(i), message.bytes(i + 1), message.number(i + 2),
              message.number(i + 3)));
        }
        synchronized (this) {
          for (ChangeSet.Change change : changes) announce(local.endIfUnused(change.key()));
        }
        receiver.onChanged(changes, message.number(1));
      }
      case GREW -> receiver.onDataGrown(message.number(1));
      case DATA -> receiver.onDataReported(
          new DataReport(message.number(1), message.number(2), message.integer(3) == 1, message.integer(4) == 1));
      case SETTINGS -> {
        var changed = new ArrayList<SharedSetting>();
        for (int i = 1; i < message.count(); i += 3) {
          changed.add(new SharedSetting(message.text(i), message.text(i + 1), message.number(i + 2)));
        }
        receiver.onSettingsShared(changed);
      }
      case MISSED -> receiver.onInterrupted();
      case USERS -> receiver.onUsersChanged();
      case RECORDS -> registry.refresh();
      case FLUSHED -> receiver.onFlushed(message.integer(1));
      case PUBLISH -> receiver.onPublished(message.integer(1) == 1, message.bytes(2), message.bytes(3));
      case REPLICAS -> subscriptions.setReplicas(message.integer(1) == 1);
      case REPLICATE -> receiver.onReplicated(message.integer(1) == 1, message.bytes(2), message.bytes(3));
      case CLAIM -> turns.onClaim(message);
      case SYNC, SYNCED -> {}
    }
  }

  Gateway self() {
    return registry.self();
  }

  byte[] secret() {
    return registry.secret();
  }

  long nanos() {
    return environment.clock().nanos();
  }

  long millis() {
    return environment.clock().millis();
  }

  long maxUnsentBytes() {
    return maxUnsentBytes;
  }

  /** Closes all links, which shows the other gateways at once that this one has ended. */
  public void close() {
    closed = true;
    checks.close();
    var links = new ArrayList<GatewayLink>();
    synchronized (this) {
      for (Peer peer : peers.values()) links.addAll(peer.links());
    }
    for (GatewayLink link : links) link.close();
    turns.close();
  }
}
