package nokv.protocol.resp.server.gateways;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import nokv.protocol.resp.server.connection.SocketTransport;
import nokv.protocol.resp.settings.RespOptions;
import nokv.protocol.resp.wire.RedisError;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a link open to every registered gateway, closes silent links, and knows which gateways are linked. Thread-safe.
 * It calls its handlers and the listener without its lock.
 */
final class LinkManager {
  private static final Logger LOG = LoggerFactory.getLogger(LinkManager.class);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);
  private static final long MAX_IDLE_NANOS = Duration.ofSeconds(5).toNanos();
  /** Longer than the record of a dead gateway remains. */
  private static final int CHECKS_BEFORE_WARNING = 15;
  /** The unsent messages of a link may take the heap divided by this, and not more than those of a client. */
  private static final int HEAP_DIVISOR = 16;
  private static final int MAX_LOST = 1024;
  private static final int CONNECT_MILLIS = 2000;
  private static final Duration SETTLE_INTERVAL = Duration.ofMillis(50);
  private static final Duration START_TIMEOUT = Duration.ofSeconds(3);

  /** Another gateway. Fields are written under the lock; volatile ones are read without it. */
  static final class Peer {
    volatile RemoteSubscriptions subscriptions = new RemoteSubscriptions();
    private boolean connecting;
    /** The link for messages to this gateway; null = not open. */
    volatile @Nullable GatewayLink outgoing;
    /** True if it has confirmed all subscriptions that were announced when the link was opened. */
    private boolean confirmed;
    /** The link for its messages; null = not open. */
    private @Nullable GatewayLink incoming;
    /** True if it has sent READY over that link. */
    private boolean reporting;
    /** 0 = none. */
    private int sentinelPort;

    private boolean isLinked() {
      return confirmed && reporting;
    }

    private List<GatewayLink> links() {
      return Stream.of(outgoing, incoming).filter(Objects::nonNull).map(Objects::requireNonNull).toList();
    }
  }

  private final Function<GatewayLink, CompletionStage<?>> greeter;
  private final BiConsumer<GatewayLink, LinkMessage> onMessage;
  private final LongConsumer onLost;
  private final GatewayRegistry registry;
  private final Environment environment;
  private final RespOptions options;
  private final boolean sharedStore;
  private final long maxUnsentBytes;
  private final PeriodicTask checks;
  private final CompletableFuture<Void> ready = new CompletableFuture<>();
  /** The three collections are guarded by this object. */
  private final Map<Long, Peer> peers = new HashMap<>();
  private final Map<Long, Integer> failedChecks = new HashMap<>();
  /** The last gateways whose links were lost. */
  private final LinkedHashSet<Long> lost = new LinkedHashSet<>();
  private volatile @Nullable GatewayListener listener;
  private volatile @Nullable SocketTransport sockets;
  private volatile List<Peer> connected = List.of();
  private volatile String lastFailure = "";
  private volatile boolean complete;
  private volatile @Nullable Peer evicting;
  private volatile boolean closed;

  /**
   * @param greeter sends the first messages over a new outgoing link, and completes when they are confirmed
   * @param onLost receives the number of a gateway after a link with it was closed
   */
  LinkManager(Function<GatewayLink, CompletionStage<?>> greeter, BiConsumer<GatewayLink, LinkMessage> onMessage,
      LongConsumer onLost, GatewayRegistry registry, Environment environment, RespOptions options, boolean shared) {
    this.greeter = greeter;
    this.onMessage = onMessage;
    this.onLost = onLost;
    this.registry = registry;
    this.environment = environment;
    this.options = options;
    this.sharedStore = shared;
    this.complete = !shared;
    this.maxUnsentBytes = Math.min(options.outputLimitBytes(), Runtime.getRuntime().maxMemory() / HEAP_DIVISOR);
    this.checks = PeriodicTask.onDemand(environment, "gateway links", CHECK_INTERVAL, this::check);
  }

  void start(GatewayListener receiver, SocketTransport transport) {
    if (!sharedStore) {
      ready.complete(null);
      return;
    }
    listener = receiver;
    sockets = transport;
    registry.setPaused(() -> receiver.pause() != null);
    registry.onRead(this::connect);
    checks.wake();
  }

  void limitStart() {
    if (!ready.isDone()) environment.timer().schedule(START_TIMEOUT, this::startUnlinked);
  }

  /** Only a link brings CLIENT PAUSE here, so without one this gateway waits until the others have ended it. */
  private void startUnlinked() {
    if (closed || !registry.isAnotherPaused()) ready.complete(null);
    else if (!ready.isDone()) environment.timer().schedule(CHECK_INTERVAL, this::startUnlinked);
  }

  CompletableFuture<Void> ready() {
    return ready;
  }

  boolean isComplete() {
    return complete;
  }

  /** Returns the gateways with an outgoing link. */
  List<Peer> connected() {
    return connected;
  }

  void sendToAll(LinkMessage message) {
    for (Peer peer : connected) if (peer.outgoing instanceof GatewayLink link) link.send(message);
  }

  /** Sends a message to one gateway, if the link to it is open. */
  void sendTo(long gateway, LinkMessage message) {
    for (Peer peer : connected)
      if (peer.outgoing instanceof GatewayLink link && link.peer == gateway) link.send(message);
  }

  /** Completes when each connected gateway has processed the messages so far, or is stalled. */
  CompletionStage<Void> processed() {
    return onAll(GatewayLink::syncUnlessStalled);
  }

  /**
   * Completes when each gateway with clients is linked, or after {@link #START_TIMEOUT}. So a gateway that is just
   * starting or stopping does not fail a command for all gateways. Nor does one that has crashed and restarted: the
   * record of its earlier run may expire first.
   */
  CompletionStage<?> settled() {
    var done = new CompletableFuture<Boolean>();
    settle(done, Duration.ZERO);
    return done;
  }

  private void settle(CompletableFuture<Boolean> done, Duration waited) {
    List<Gateway> missing = othersWithClients().stream().filter(other -> !isLinked(other)).toList();
    Duration limit = missing.stream().allMatch(registry::sharesAddress) ? GatewayRegistry.EXPIRY_SEEN : START_TIMEOUT;
    if (closed || missing.isEmpty() || waited.compareTo(limit) >= 0) done.complete(true);
    else environment.timer().schedule(SETTLE_INTERVAL, () -> settle(done, waited.plus(SETTLE_INTERVAL)));
  }

  private synchronized boolean isLinked(Gateway other) {
    return peers.get(other.instance()) instanceof Peer peer && peer.isLinked();
  }

  /**
   * Completes when each gateway with clients has processed the messages so far. Fails with {@link #unconfirmed} if one
   * has no link, or loses it before its answer.
   */
  CompletionStage<Void> processedByAll() {
    var all = new ArrayList<CompletableFuture<?>>();
    for (Gateway other : othersWithClients()) {
      GatewayLink link = linkTo(other);
      CompletionStage<?> synced = link == null ? CompletableFuture.completedStage(null) : link.sync();
      all.add(synced.thenRun(() -> {
        if (link == null || link.isClosed()) throw unconfirmed(other);
      }).toCompletableFuture());
    }
    return CompletableFuture.allOf(all.toArray(CompletableFuture[]::new));
  }

  List<Gateway> othersWithClients() {
    return registry.others().stream().filter(Gateway::isListening).toList();
  }

  synchronized @Nullable GatewayLink linkTo(Gateway other) {
    return peers.get(other.instance()) instanceof Peer peer ? peer.outgoing : null;
  }

  /** Returns the reply to a command for all gateways that one of them may not have got. */
  static RedisError unconfirmed(Gateway other) {
    return new RedisError("ERR the gateway at " + other.address() + " has not confirmed this command, which now holds "
        + "only at the other gateways. Repeat it when that gateway is reachable, or has been stopped for 10 s");
  }

  /** Completes when a request has completed on all outgoing links. */
  CompletionStage<Void> onAll(Function<GatewayLink, CompletionStage<?>> request) {
    var all = new ArrayList<CompletableFuture<?>>();
    for (Peer peer : connected) {
      if (peer.outgoing instanceof GatewayLink link) all.add(request.apply(link).toCompletableFuture());
    }
    return CompletableFuture.allOf(all.toArray(CompletableFuture[]::new));
  }

  synchronized int sentinelPortOf(long gateway) {
    return peers.get(gateway) instanceof Peer peer ? peer.sentinelPort : 0;
  }

  synchronized boolean confirmsPauses(long gateway) {
    return peers.get(gateway) instanceof Peer peer && peer.outgoing != null && peer.reporting;
  }

  /** Returns the gateway that evicts keys; null = this one. */
  @Nullable
  Peer evicting() {
    return evicting;
  }

  /** Returns the subscriptions that arrive over a link; null = a newer link has replaced it. */
  synchronized @Nullable RemoteSubscriptions subscriptionsOf(GatewayLink link) {
    return peers.get(link.peer) instanceof Peer peer && peer.incoming == link ? peer.subscriptions : null;
  }

  List<LinkStatus> status() {
    var found = new ArrayList<LinkStatus>();
    for (Gateway gateway : registry.others()) {
      Peer peer;
      synchronized (this) {
        peer = peers.get(gateway.instance());
      }
      if (peer == null) continue;
      for (GatewayLink link : peer.links()) {
        found.add(new LinkStatus(link.outgoing, gateway.nodeId(), link.openedMillis, link.unsentBytes()));
      }
    }
    return found;
  }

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
    if (update()) listener().onInterrupted();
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
    greeter.apply(link).thenRun(() -> {
      synchronized (this) {
        Peer peer = Objects.requireNonNull(peers.get(link.peer));
        if (peer.outgoing != link) return;
        peer.confirmed = true;
      }
      registry.trust(link.peer);
      interrupted();
    });
  }

  synchronized void addOutgoing(GatewayLink link) {
    Peer peer = Objects.requireNonNull(peers.get(link.peer));
    peer.connecting = false;
    peer.outgoing = link;
    connected = peers.values().stream().filter(each -> each.outgoing != null).toList();
  }

  /** The other gateway has sent READY over a link. */
  void onReady(GatewayLink link, LinkMessage message) {
    synchronized (this) {
      if (peers.get(link.peer) instanceof Peer peer && peer.incoming == link) {
        peer.reporting = true;
        peer.sentinelPort = message.integer(3);
      }
    }
    interrupted();
  }

  /** A link was closed or could not be opened. */
  void closed(GatewayLink link) {
    boolean wasLinked;
    synchronized (this) {
      Peer peer = peers.get(link.peer);
      if (peer == null) return;
      wasLinked = peer.isLinked();
      if (wasLinked && lost.add(link.peer) && lost.size() > MAX_LOST) lost.removeFirst();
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
    onLost.accept(link.peer);
    if (closed || !wasLinked) return;
    registry.suspect(link.peer);
    interrupted();
    updateEvents();
  }

  /** Handles a lost, new or stalled link, before which writes may have been missed. */
  void interrupted() {
    var _ = update();
    listener().onInterrupted();
  }

  /** Returns true if all other gateways are linked from now on. One that was not may have ended. */
  private boolean update() {
    List<Gateway> others = registry.others();
    boolean before;
    boolean reachesAll;
    boolean relinked;
    synchronized (this) {
      before = complete;
      complete = registry.isRead()
          && others.stream().allMatch(each -> peers.get(each.instance()) instanceof Peer peer && peer.isLinked());
      reachesAll = registry.isRead() && isEachAddressLinked(others);
      relinked = lost.removeIf(each -> peers.get(each) instanceof Peer peer && peer.isLinked());
      evicting = peers.entrySet().stream().filter(each -> each.getValue().isLinked()
          && each.getKey() < self().instance()).min(Map.Entry.comparingByKey()).map(Map.Entry::getValue).orElse(null);
    }
    if (reachesAll) ready.complete(null);
    if (relinked) listener().onRelinked();
    return complete && !before;
  }

  /** The record of a crashed gateway remains for some seconds, beside that of the next process at its address. */
  private boolean isEachAddressLinked(List<Gateway> others) {
    List<Gateway> running = Stream.concat(Stream.of(self()),
        others.stream().filter(each -> peers.get(each.instance()) instanceof Peer peer && peer.isLinked())).toList();
    return others.stream().filter(Gateway::isListening).allMatch(each -> running.stream()
        .anyMatch(one -> one.linkPort() == each.linkPort() && one.linkHost().equals(each.linkHost())));
  }

  void updateEvents() {
    int flags = 0;
    synchronized (this) {
      for (Peer peer : peers.values()) flags |= peer.subscriptions.keyspaceEvents();
    }
    listener().onEventsWanted(flags);
  }

  /** Closes silent links, and sends a SYNC over the others, to which the other end replies. */
  private boolean check() {
    long now = nanos();
    for (GatewayLink link : links()) {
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

  private synchronized List<GatewayLink> links() {
    return peers.values().stream().flatMap(peer -> peer.links().stream()).toList();
  }

  void received(GatewayLink link, LinkMessage message) {
    onMessage.accept(link, message);
  }

  GatewayListener listener() {
    return Objects.requireNonNull(listener);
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

  void close() {
    closed = true;
    checks.close();
    List<GatewayLink> open = links();
    open.forEach(GatewayLink::close);
    // With io_uring, an event loop that ends while it closes a socket leaves that open.
    open.forEach(GatewayLink::awaitClosed);
  }
}
