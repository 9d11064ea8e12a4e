package nokv.protocol.resp.server.connection;

import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import nokv.protocol.resp.commands.acl.Acl;
import nokv.protocol.resp.commands.acl.AclDenial;
import nokv.protocol.resp.commands.acl.AclRights;
import nokv.protocol.resp.commands.acl.AclSelector;
import nokv.protocol.resp.commands.acl.Principal;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.MultiState;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.spi.Clock;
import org.jspecify.annotations.Nullable;

/**
 * The state of one connection: database, protocol, name, transaction, subscriptions. Confined to the connection's event
 * loop, except volatile fields; what the execution needs is copied into each {@code Request}.
 */
public final class Session extends Principal {
  /** Redis frees the buffer for requests of a client that is idle for longer. */
  private static final int MAX_BUFFER_IDLE_SECONDS = 2;
  /** Limits of the size of Redis's buffer for replies. */
  private static final int MIN_REPLY_BUFFER_BYTES = 1 << 10;
  private static final int MAX_REPLY_BUFFER_BYTES = 16 << 10;

  /** Memory of a subscription or a tracking prefix in all tables, besides its name. */
  private static final int SUBSCRIPTION_BYTES = 450;
  /** Replies such as that of CLIENT LIST copy all names several times. */
  private static final int COPIES_PER_NAME = 3;

  private final Acl acl;
  private final Clock clock;
  public final Connection connection;
  public final long id;
  public final String address;
  public final String localAddress;
  final long createdMillis;
  public volatile int db;
  public volatile boolean resp3;
  public volatile String name = "";
  public volatile String libraryName = "";
  public volatile String libraryVersion = "";
  public volatile String lastCommand = "NULL";
  /** Time of the last completed request, or of the last partial one received. */
  volatile long lastActiveNanos;
  /** Bytes of the last request as received. */
  volatile long lastRequestBytes;
  /** Bytes of the last replies that were sent together. */
  volatile long lastReplyBytes;
  /** True between MULTI and EXEC. */
  public boolean inMulti;
  /** Set by CLIENT REPLY. */
  public ReplyMode replyMode = ReplyMode.ON;
  public volatile boolean monitoring;
  /** Set by REPLCONF, SYNC and PSYNC; null = the client is no replica. */
  public volatile @Nullable ReplicaOptions replicaOptions;
  /** True if the connection carries a replication stream. */
  public volatile boolean replicating;
  /** Set by CLIENT NO-TOUCH: the client's commands do not count as accesses of their keys. */
  public volatile boolean noTouch;
  /** Set by CLIENT NO-EVICT: {@code maxmemory-clients} does not close the connection. */
  public volatile boolean noEvict;
  /** True if a sentinel has probably sent the client to this server as its master, see {@link SentinelClients}. */
  public volatile boolean cameBySentinel;
  /** Set by CLIENT CAPA REDIRECT. */
  public volatile boolean followsRedirects;
  /** Null = CLIENT TRACKING is off. */
  volatile @Nullable public TrackingOptions tracking;
  public @Nullable MultiState transaction;
  /** The pipeline with the command that is being executed; null = none. Belongs to the executing thread. */
  @Nullable
  public Pipeline executing;

  /** Modes of CLIENT REPLY. SKIPPING: neither CLIENT REPLY SKIP itself nor the next command gets a reply. */
  public enum ReplyMode {
    ON, OFF, SKIPPING
  }

  private final java.util.List<java.util.Set<ByteString>> subscriptions = java.util.List.of(newNameSet(), newNameSet(),
      newNameSet());

  private static java.util.Set<ByteString> newNameSet() {
    return java.util.Collections.synchronizedSet(new java.util.LinkedHashSet<>());
  }

  /** Cached, because it is checked for each request. */
  private volatile boolean subscribed;

  /** Returns the client's address without its port. */
  public String host() {
    return address.substring(0, Math.max(0, address.lastIndexOf(':')));
  }

  /** The subscribed names. Change them only with {@link #subscribe} and {@link #unsubscribe}. */
  public java.util.Set<ByteString> subscriptions(SubscriptionKind kind) {
    return subscriptions.get(kind.ordinal());
  }

  /** Returns the memory that {@link Connection#keep} counts for a subscription or a tracking prefix. */
  public static long keptBytes(ByteString name) {
    return SUBSCRIPTION_BYTES + (long) COPIES_PER_NAME * name.bytes().length;
  }

  /**
   * Subscribes to all names or to none.
   *
   * @param onEach called for each name, when it has been added
   * @throws RedisError if there is no memory for them
   */
  public void subscribe(SubscriptionKind kind, java.util.List<ByteString> names, Consumer<ByteString> onEach) {
    java.util.Set<ByteString> present = subscriptions(kind);
    long unused = names.stream().filter(name -> !present.contains(name)).mapToLong(Session::keptBytes).sum();
    connection.keep(unused);
    subscribed = true;
    try {
      for (ByteString name : names) {
        if (present.add(name)) unused -= keptBytes(name);
        onEach.accept(name);
      }
    } finally {
      connection.keep(-unused);
    }
  }

  public void unsubscribe(SubscriptionKind kind, ByteString name) {
    if (subscriptions(kind).remove(name)) connection.keep(-keptBytes(name));
    subscribed = !subscriptions.stream().allMatch(java.util.Set::isEmpty);
  }

  public void unsubscribeAll() {
    for (java.util.Set<ByteString> each : subscriptions) {
      each.forEach(name -> connection.keep(-keptBytes(name)));
      each.clear();
    }
    subscribed = false;
  }

  /** Returns the memory that counts for the names of the client and its library. */
  long nameBytes() {
    return COPIES_PER_NAME * ((long) name.length() + libraryName.length() + libraryVersion.length());
  }

  public boolean isSubscribed() {
    return subscribed;
  }

  /** True if the last request is answered by push messages, which CLIENT REPLY does not suppress. */
  public boolean answeredByPush;

  /** Returns {@link #answeredByPush} and clears it. */
  boolean takeAnsweredByPush() {
    boolean was = answeredByPush;
    answeredByPush = false;
    return was;
  }

  /**
   * Returns true if the reply to the request just received is suppressed.
   *
   * @param before the mode before this request
   * @param transaction true for EXEC. A mode that its commands set applies to the requests after it, as in Redis
   */
  boolean isMuted(ReplyMode before, boolean transaction) {
    if (transaction && before == ReplyMode.ON) return false;
    if (replyMode != ReplyMode.SKIPPING) return replyMode == ReplyMode.OFF;
    if (before == ReplyMode.SKIPPING) replyMode = ReplyMode.ON;
    return true;
  }

  Session(Connection connection, long id, Acl acl, Clock clock, String address, String localAddress) {
    super(acl);
    this.acl = acl;
    this.clock = clock;
    this.connection = connection;
    this.id = id;
    this.address = address;
    this.localAddress = localAddress;
    this.createdMillis = clock.millis();
    this.lastActiveNanos = clock.nanos();
  }

  /** Returns the session of the client that sent the request. */
  public static Session of(Call call) {
    return (Session) call.client();
  }

  /** Returns the server's access control. */
  public Acl acl() {
    return acl;
  }

  @Override
  public void delayReply(CompletionStage<?> stage) {
    if (executing instanceof Pipeline pipeline) pipeline.await(stage);
  }

  @Override
  public Consumer<CompletionStage<?>> replyDelay() {
    return executing instanceof Pipeline pipeline ? pipeline::await : super.replyDelay();
  }

  @Override
  public Consumer<CompletionStage<?>> replyOutcome(long start, long end) {
    return executing instanceof Pipeline pipeline ? pipeline.outcomeAt(start, end) : super.replyOutcome(start, end);
  }

  @Override
  protected boolean isInTransaction() {
    return inMulti;
  }

  /**
   * Returns true if the user still exists, and may have all that the connection receives without a request.
   *
   * @param replica true if that includes the replication stream
   */
  boolean isAllowed(boolean replica) {
    if (!acl.isCurrent(user())) return false;
    if (!acl.isAuthenticated(this)) {
      return !replica && !monitoring && tracking == null && !subscribed && connection.blockedRequest == null;
    }
    AclRights rights = user().rights();
    if (rights.isUnrestricted()) return true;
    if (replica && !rights.allowsCommand("psync") && !rights.allowsCommand("sync")) return false;
    if (monitoring && !rights.allowsCommand("monitor")) return false;
    if (tracking != null && !rights.allowsCommand("client|tracking")) return false;
    for (SubscriptionKind kind : SubscriptionKind.values()) {
      String command = switch (kind) {
        case CHANNEL -> "subscribe";
        case PATTERN -> "psubscribe";
        case SHARD -> "ssubscribe";
      };
      for (ByteString name : java.util.List.copyOf(subscriptions(kind))) {
        if (!rights.allows(command, name.bytes())) return false;
      }
    }
    return true;
  }

  /** Returns the error for a request, or a command of its transaction, that the user may no longer run; or null. */
  @Nullable
  RedisError refusal(Request request) {
    RedisCommand command = request.command();
    if (command == null) return null;
    AclDenial denial = user().rights().check(command, request.args());
    if (denial != null) return denial.toError(command);
    if (!command.has(Flag.EXECUTES_QUEUE) || !(request.transaction() instanceof MultiState queued)) return null;
    return queued.requests.stream().map(this::refusal).filter(Objects::nonNull).findFirst().orElse(null);
  }

  /** Returns the current transaction with its watches; creates it if necessary. */
  public MultiState transaction() {
    MultiState current = transaction;
    if (current == null) {
      current = new MultiState();
      transaction = current;
    }
    return current;
  }

  /** Ends MULTI and drops all watches. */
  public void discardTransaction() {
    inMulti = false;
    transaction = null;
  }

  public void reset() {
    discardTransaction();
    unsubscribeAll();
    db = 0;
    resp3 = false;
    name = "";
    replyMode = ReplyMode.ON;
    monitoring = false;
    noTouch = false;
    noEvict = false;
  }

  /** Returns the age of the connection at this wall-clock time. */
  public long ageSeconds(long nowMillis) {
    return (nowMillis - createdMillis) / 1000;
  }

  private String flags(boolean blocked) {
    TrackingOptions tracked = tracking;
    String flags = (monitoring ? "O" : "") + (replicating ? "S" : "") + (isSubscribed() ? "P" : "")
        + (inMulti ? "x" : "") + (blocked ? "b" : "") + (noEvict ? "e" : "") + (noTouch ? "T" : "")
        + (tracked == null ? "" : "t")
        + (tracked != null && tracked.redirectBroken ? "R" : "")
        + (tracked != null && tracked.broadcast ? "B" : "");
    return flags.isEmpty() ? "N" : flags;
  }

  /** Returns a line of CLIENT LIST. */
  @Override
  public String describe(long now) {
    MultiState current = transaction;
    TrackingOptions tracked = tracking;
    BlockedRequest blocked = connection.blockedRequest;
    long idleSeconds = (clock.nanos() - lastActiveNanos) / 1_000_000_000;
    boolean buffered = idleSeconds <= MAX_BUFFER_IDLE_SECONDS;
    long heldBytes = connection.memoryUsage.requestBytes(false);
    long unreadBytes = connection.memoryUsage.unreadBytes();
    return "id=" + id + " addr=" + address + " laddr=" + localAddress + " fd=" + (id + 7) + " name=" + name
        + " age=" + ageSeconds(now) + " idle=" + idleSeconds
        + " flags=" + flags(blocked != null) + (followsRedirects ? " capa=r" : "") + " db=" + db + " sub="
        + subscriptions(SubscriptionKind.CHANNEL).size()
        + " psub=" + subscriptions(SubscriptionKind.PATTERN).size()
        + " ssub=" + subscriptions(SubscriptionKind.SHARD).size()
        + " multi=" + (inMulti && current != null ? current.requests.size() : -1)
        + " qbuf=" + (buffered ? lastRequestBytes : 0) + " qbuf-free=" + (buffered ? 16 * 1024 : 0)
        + " argv-mem=" + heldBytes + " multi-mem=0 rbs="
        + Math.clamp(lastReplyBytes, MIN_REPLY_BUFFER_BYTES, MAX_REPLY_BUFFER_BYTES) + " rbp=0 obl=0 oll=0 omem="
        + unreadBytes + " tot-mem=" + (heldBytes + unreadBytes) + " events=r cmd="
        + (blocked == null ? lastCommand : blocked.command().name())
        + " user=" + AclSelector.decode(user().name) + " redir=" + (tracked == null ? -1 : tracked.redirectId)
        + " resp=" + (resp3 ? 3 : 2) + " lib-name=" + libraryName + " lib-ver=" + libraryVersion;
  }
}
