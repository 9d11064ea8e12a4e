package nokv.protocol.resp.server.gateways;

import static nokv.runtime.version.PreviousRelease.ABLE;

import io.netty.channel.ChannelHandler;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.IntSupplier;
import nokv.protocol.resp.commands.storage.data.ChangeListener;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.commands.storage.data.DataSize;
import nokv.protocol.resp.server.connection.SocketTransport;
import nokv.protocol.resp.server.connection.SubscriptionKind;
import nokv.protocol.resp.server.gateways.LinkManager.Peer;
import nokv.protocol.resp.settings.RespOptions;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.spi.Environment;
import org.jspecify.annotations.Nullable;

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
 * Messages are not kept for a gateway without a link. So one that starts holds writes and subscriptions until it is
 * `ready`, and if a lost link returns, the subscribers of keyspace events are disconnected: they may have missed some.
 *
 * A gateway that owes a confirmation for a second is stalled, and clients stop waiting for it. Its link stays open, so
 * it loses no message. When it has caught up, the listener checks all keys again.
 *
 * `SharedCaches`, `SharedPause` and `SharedSettings` copy the state that a client expects on all its connections.
 *
 * Links use the port for Redis clients. `LinkManager` opens and checks them, `GatewayLink` describes the handshake, and
 * `LinkMessage` the messages.
 *
 * Thread-safe. Callbacks run without the lock, since the callers of this class hold locks of their own.
 */
public final class GatewayLinks implements ChangeListener {
  /** The command that turns a client connection into a link. */
  public static final String COMMAND = "GATEWAY";
  /** Publishers wait if a link has more unsent bytes. */
  private static final long BUSY_BYTES = 1 << 20;
  private static final CompletionStage<Void> CONFIRMED = CompletableFuture.completedStage(null);

  private final GatewayRegistry registry;
  private final boolean sharedStore;
  private final LinkManager manager;
  private final KeyTurns turns;
  private final SharedCaches caches;
  private final SharedPause pause;
  private volatile int sentinelPort;
  /** The fields below are guarded by this object. */
  private final LocalSubscriptions local = new LocalSubscriptions();
  private CompletionStage<Void> confirmation = CONFIRMED;
  private boolean announcing;
  private @Nullable LinkMessage settings;

  /** @param shared true if other gateways write to the store too; otherwise this object does nothing */
  public GatewayLinks(GatewayRegistry registry, Environment environment, RespOptions options, boolean shared) {
    this.registry = registry;
    this.sharedStore = shared;
    this.manager = new LinkManager(this::greet, this::received, this::lost, registry, environment, options, shared);
    this.turns = new KeyTurns(environment, this::report);
    this.caches = new SharedCaches(manager);
    this.pause = new SharedPause(manager);
    registry.setSwitch(new PrimarySwitch(manager, environment)::run);
  }

  public SharedCaches caches() {
    return caches;
  }

  public SharedPause pause() {
    return pause;
  }

  /** Returns the Sentinel port of another gateway; 0 = it has none, or is not linked. */
  public int sentinelPortOf(Gateway other) {
    return manager.sentinelPortOf(other.instance());
  }

  /**
   * Opens links to all other gateways, now and whenever one appears.
   *
   * @param ownSentinelPort 0 = none
   */
  public void start(GatewayListener listener, SocketTransport transport, int ownSentinelPort) {
    sentinelPort = ownSentinelPort;
    manager.start(listener, transport);
  }

  /** Returns the open links. */
  public List<LinkStatus> status() {
    return manager.status();
  }

  /** Makes this gateway {@link #ready} within a few seconds. Call it when the others can connect to it. */
  public void limitStart() {
    manager.limitStart();
  }

  public boolean isReady() {
    return manager.ready().isDone();
  }

  /** Completes when all other gateways are linked, or after a few seconds if one cannot be reached. */
  public CompletionStage<Void> ready() {
    return manager.ready();
  }

  /** Returns true if there may be other gateways. */
  @Override
  public boolean isActive() {
    return sharedStore;
  }

  /** Returns true if all changes by other gateways are received. */
  public boolean isComplete() {
    return manager.isComplete();
  }

  // Subscriptions of the clients of this gateway

  /** Announces the number of subscriptions to a name. */
  public synchronized void announceSubscriptions(SubscriptionKind kind, ByteString name, int count) {
    if (sharedStore) announce(local.subscriptions(kind, name, count));
  }

  /** Announces the keyspace events that are switched on here. Reads them under the lock, so the last change wins. */
  public synchronized void announceEvents(IntSupplier flags) {
    if (sharedStore) announce(local.keyspaceEvents(flags.getAsInt()));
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

  /** Completes when each linked gateway has confirmed the subscriptions announced so far, or is stalled. */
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

  /** Completes when each linked gateway has processed the messages so far, or is stalled. */
  public CompletionStage<Void> processed() {
    return manager.processed();
  }

  /** Like {@link #processed}, but fails with the reply to the client unless all gateways confirm the messages. */
  CompletionStage<Void> processedByAll() {
    return manager.settled().thenCompose(linked -> manager.processedByAll());
  }

  /** Like {@link #processed}, but also waits for a stalled gateway if further messages could overflow its link. */
  public CompletionStage<Void> drained() {
    return manager.onAll(
        link -> link.unsentBytes() > manager.maxUnsentBytes() / 3 ? link.sync() : link.syncUnlessStalled());
  }

  /** Returns true if messages are sent faster than another gateway processes them. */
  public boolean isBusy() {
    for (Peer peer : manager.connected()) {
      if (peer.outgoing instanceof GatewayLink link
          && link.unsentBytes() > Math.min(BUSY_BYTES, manager.maxUnsentBytes() / 4))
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
    for (Peer peer : manager.connected()) if (peer.subscriptions.includesKeys()) return true;
    return false;
  }

  @Override
  public void onChanged(ChangeSet.Command command) {
    if (command.flushedDatabase() != ChangeSet.Command.NONE) reportFlush(command.flushedDatabase());
    if (manager.connected().isEmpty()) return;
    long committed = command.commit().commitMillis();
    boolean late = false;
    for (ChangeSet.Change each : command.changes()) late |= each.hasExpiredAt(committed);
    if (!late) {
      reportChanges(command.changes(), command.readMillis());
      return;
    }
    // The others may have reported this expiry already. If they still wait for it, the later time makes it due.
    reportChanges(command.changes().stream()
        .map(each -> each.hasExpiredAt(committed) ? new ChangeSet.Change(each.database(), each.key(), 0, 0) : each)
        .toList(), committed);
  }

  /**
   * Reports written keys to the gateways whose clients have subscribed to them. Call it after the commit.
   *
   * @param now the store's time for which the command has read them, in milliseconds
   */
  public void reportChanges(List<ChangeSet.Change> changes, long now) {
    for (Peer peer : manager.connected()) {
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
    for (Peer peer : manager.connected()) {
      if (peer.subscriptions.includesKeys() && peer.outgoing instanceof GatewayLink link) {
        link.send(LinkMessage.of(LinkMessage.Type.FLUSHED, database));
      }
    }
  }

  /** Reports to all gateways that any key may have been written. */
  public void reportMissed() {
    report(LinkMessage.of(LinkMessage.Type.MISSED));
  }

  /** Reports to all gateways that ACL users were changed. Completes when each has read them, or is stalled. */
  public CompletionStage<Void> reportUsers() {
    report(LinkMessage.of(LinkMessage.Type.USERS));
    return processed();
  }

  /** Makes all gateways read the records of {@link GatewayRegistry} and of the followed Redis at once. */
  public void reportRecords() {
    report(LinkMessage.of(LinkMessage.Type.RECORDS));
  }

  private void report(LinkMessage message) {
    manager.sendToAll(message);
  }

  // Eviction of keys

  /**
   * Returns true if this gateway evicts keys: among those that are linked and can, it has the lowest number. None does
   * before it is {@link #ready}, because it may not have the limit yet.
   */
  public boolean isEvicting() {
    return manager.evicting() == null && isReady();
  }

  /**
   * Reports to the gateway that evicts keys how many bytes the commands here have added to the data.
   *
   * @param shrinksMillis see {@link DataSize#expectDecrease}
   * @return false if that gateway is not linked yet
   */
  public boolean reportGrowth(long bytes, long shrinksMillis) {
    if (!(manager.evicting() instanceof Peer peer && peer.outgoing instanceof GatewayLink link)) return false;
    link.send(LinkMessage.of(LinkMessage.Type.GREW, bytes, shrinksMillis));
    return true;
  }

  /** Reports the size of the data to all gateways. */
  public void reportData(DataReport report) {
    report(LinkMessage.of(LinkMessage.Type.DATA, report.bytes(), report.evictedKeys(),
        report.evicting() ? 1 : 0, report.full() ? 1 : 0, report.stale() ? 1 : 0));
  }

  /**
   * Requests the accesses of keys by the clients of the other gateways.
   *
   * @return for each gateway, completes with the reply of {@link GatewayListener#accesses}, or an empty one
   */
  public List<CompletableFuture<byte[]>> requestAccesses(byte[] hashes) {
    var replies = new ArrayList<CompletableFuture<byte[]>>();
    for (Peer peer : manager.connected()) {
      if (peer.outgoing instanceof GatewayLink link) replies.add(link.requestAccesses(hashes));
    }
    return replies;
  }

  /** Announces parameters that were changed for all gateways, also to those that are linked later. */
  void announceSettings(List<SharedSetting> changed) {
    var words = new ArrayList<Object>();
    for (SharedSetting each : changed) words.addAll(List.of(each.name(), each.value(), each.changedMillis()));
    synchronized (this) {
      settings = LinkMessage.of(LinkMessage.Type.SETTINGS, words.toArray());
      announce(settings);
    }
  }

  // Messages of clients

  /** Sends a message to the subscribers at other gateways. */
  public void publish(boolean shard, byte[] channel, byte[] message) {
    for (Peer peer : manager.connected()) {
      if (peer.subscriptions.receivers(shard, channel) > 0 && peer.outgoing instanceof GatewayLink link) {
        link.send(LinkMessage.of(LinkMessage.Type.PUBLISH, shard ? 1 : 0, channel, message));
      }
    }
  }

  /** Sends a message to the replicas of other gateways. */
  public void replicate(boolean shard, byte[] channel, byte[] message) {
    for (Peer peer : manager.connected()) {
      if (peer.subscriptions.hasReplicas() && peer.outgoing instanceof GatewayLink link) {
        link.send(LinkMessage.of(LinkMessage.Type.REPLICATE, shard ? 1 : 0, channel, message));
      }
    }
  }

  /** Reports that a client on this host has asked for the primary, and is about to connect to it. */
  public void reportAsked(String host) {
    for (Peer peer : manager.connected()) {
      if (peer.outgoing instanceof GatewayLink link) link.send(LinkMessage.of(LinkMessage.Type.ASKED, host));
    }
  }

  /** Returns the number of subscriptions at other gateways that match a channel. */
  public int countReceivers(boolean shard, byte[] channel) {
    int receivers = 0;
    for (Peer peer : manager.connected()) receivers += peer.subscriptions.receivers(shard, channel);
    return receivers;
  }

  /** Returns the number of subscriptions to a name at other gateways. */
  public int countSubscriptions(SubscriptionKind kind, ByteString name) {
    int count = 0;
    for (Peer peer : manager.connected()) count += peer.subscriptions.counts(kind).getOrDefault(name, 0);
    return count;
  }

  /** Adds the names with subscriptions at other gateways. */
  public void addNames(SubscriptionKind kind, Set<ByteString> names) {
    for (Peer peer : manager.connected()) names.addAll(peer.subscriptions.counts(kind).keySet());
  }

  // Links

  /**
   * Returns the handler that turns a client connection into a link.
   *
   * @param words the command {@link #COMMAND}
   * @throws RedisError if the connection is not meant for this process
   */
  public ChannelHandler accept(byte[][] words) {
    var request = new LinkMessage(words);
    if (!sharedStore || !registry.isRead() || words[3].length != GatewayAuthentication.NONCE_BYTES
        || !request.text(2).equals(String.valueOf(registry.self().instance()))) {
      throw new RedisError("ERR this is another gateway, or none");
    }
    try {
      return GatewayLink.incoming(manager, request.number(1), request.bytes(3));
    } catch (NumberFormatException e) {
      throw RedisError.NOT_INTEGER;
    }
  }

  /**
   * Sends a new link what was announced before it. The lock keeps an announcement from falling between the two.
   *
   * @return completes when the other gateway has confirmed that
   */
  private synchronized CompletionStage<byte[]> greet(GatewayLink link) {
    manager.addOutgoing(link);
    if (settings != null) link.send(settings);
    pause.greet(link);
    caches.greet(link);
    for (LinkMessage each : local.all()) link.send(each);
    // All writes from now on are sent. Last, so that a gateway that is ready knows the subscriptions.
    link.send(LinkMessage.of(LinkMessage.Type.READY, ABLE, ABLE, sentinelPort, ABLE));
    return link.sync();
  }

  private void lost(long gateway) {
    pause.onLinkLost(gateway);
  }

  /** Processes a message of another gateway. */
  private void received(GatewayLink link, LinkMessage message) {
    RemoteSubscriptions subscriptions = manager.subscriptionsOf(link);
    if (subscriptions == null) return; // replaced by a newer link
    LinkMessage.Type type = message.type();
    if (type == null) return; // sent by a newer build
    GatewayListener receiver = manager.listener();
    switch (type) {
      case READY -> manager.onReady(link, message);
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
        manager.updateEvents();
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
      case GREW -> receiver.onDataGrown(message.number(1), message.number(2));
      case DATA -> receiver.onDataReported(new DataReport(message.number(1), message.number(2),
          message.integer(3) == 1, message.integer(4) == 1, message.integer(5) == 1));
      case SETTINGS -> {
        var changed = new ArrayList<SharedSetting>();
        for (int i = 1; i < message.count(); i += 3) {
          changed.add(new SharedSetting(message.text(i), message.text(i + 1), message.number(i + 2)));
        }
        receiver.onSettingsShared(changed);
      }
      case MISSED -> receiver.onInterrupted();
      case USERS -> link.confirmAfter(receiver.onUsersChanged());
      case RECORDS -> link.confirmAfter(registry.refresh());
      case FLUSHED -> receiver.onFlushed(message.integer(1));
      case PUBLISH -> receiver.onPublished(message.integer(1) == 1, message.bytes(2), message.bytes(3));
      case REPLICAS -> subscriptions.setReplicas(message.integer(1) == 1);
      case REPLICATE -> receiver.onReplicated(message.integer(1) == 1, message.bytes(2), message.bytes(3));
      case CLAIM -> turns.onClaim(message);
      case ASKED -> receiver.onAskedForPrimary(message.text(1));
      case SWITCHING -> link.confirmAfter(receiver.onSwitching());
      case SWITCHED -> receiver.onSwitched();
      case CACHED -> caches.onCached(message);
      case USED -> caches.cursors.onUsed(message.number(1));
      case CLEARED -> caches.onCleared(message);
      case PAUSE -> pause.onPause(link.peer, message);
      case PAUSED -> pause.onConfirmed(link.peer, message.number(1));
      case UNPAUSE -> pause.onUnpause(message.number(1));
      case SYNC, SYNCED -> {}
    }
  }

  /** Closes all links, which shows the other gateways at once that this one has ended. */
  public void close() {
    manager.close();
    turns.close();
  }
}
