package nokv.protocol.resp.server.events;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import nokv.protocol.resp.commands.acl.AclSelector;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.data.ChangeListener;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.server.connection.Connection;
import nokv.protocol.resp.server.connection.ReplyPlace;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.server.connection.TrackingOptions;
import nokv.protocol.resp.server.gateways.GatewayLinks;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import org.jspecify.annotations.Nullable;

/*
 * How client-side caching is kept valid (CLIENT TRACKING)
 *
 * The table maps the keys that tracking clients have read to these clients, by name alone as in Redis. A change of the
 * key sends an invalidation and removes the entry. Outside a transaction the keys are added before they are read, so
 * that any later commit finds them. Inside a transaction they are added after its commit, following the changes made
 * earlier in the same transaction. No other command writes these keys in between, because a batch owns the keys that it
 * writes until then. Changes are reported after the commit. A client that writes a key it has read itself gets
 * the invalidation directly after the reply to that command, as in Redis. The reply to a write waits until the messages
 * to other clients are on their way, so that a client which learns of the write from the writer does not find the old
 * value in its cache.
 *
 * Clients in broadcast mode register prefixes, and receive one message with all keys below a prefix that were written
 * together.
 *
 * The table is bounded: beyond tracking-table-max-keys or TABLE_BYTES, the oldest keys are invalidated as if they had
 * changed. The entries of a closed connection remain until then.
 *
 * Other gateways report their changes, see `GatewayLinks`. They have to know that a key is wanted before it is read, so
 * the first read of a key waits for their confirmation. While one of them is not linked, its changes are not visible
 * here. Entries are then valid for LEASE_MILLIS only: after that the key is invalidated in any case, and clients in
 * broadcast mode must drop all keys.
 *
 * Thread-safe. Messages are sent by `Connection.push`, in the order of the changes.
 */
public final class TrackingTable implements ChangeListener {
  private static final byte[] CHANNEL = AclSelector.bytes("__redis__:invalidate");
  private static final long TABLE_BYTES = HeapGuard.share(16, 64 << 20);
  private static final long ENTRY_BYTES = 200;
  /** Memory of each client of a key after the first. */
  private static final long READER_BYTES = 64;
  private static final long LEASE_MILLIS = 5000;
  private static final long LEASE_CHECK_MILLIS = 500;

  /** The clients that have read a key, by ID. */
  private record KeyReaders(Set<Long> clientIds, long sinceMillis) {}

  private final ServerSettings settings;
  private final Environment environment;
  private final GatewayLinks gateways;
  private final Map<Long, Connection> clients = new HashMap<>();
  private final Map<ByteString, KeyReaders> table = new LinkedHashMap<>();
  private final Map<ByteString, Set<Connection>> prefixes = new LinkedHashMap<>();
  private long tableBytes;
  private long readerCount;
  private final PeriodicTask leaseChecks;
  private long nextBroadcastMillis;
  private volatile boolean active;

  public TrackingTable(ServerSettings settings, Environment environment, GatewayLinks gateways) {
    this.settings = settings;
    this.environment = environment;
    this.gateways = gateways;
    this.leaseChecks = PeriodicTask.onDemand(environment, "tracking leases", Duration.ofMillis(LEASE_CHECK_MILLIS),
        this::expireLeases);
  }

  /** Returns true if any client uses tracking. */
  @Override
  public boolean isActive() {
    return active;
  }

  static boolean startsWith(byte[] key, byte[] prefix) {
    return key.length >= prefix.length && java.util.Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
  }

  // Clients

  /** Starts or changes the tracking of a connection. Called on its event loop. */
  synchronized void start(Connection connection, TrackingOptions tracking) {
    TrackingOptions before = connection.session().tracking;
    connection.keep(tracking.keptBytes() - (before == null ? 0 : before.keptBytes()));
    connection.session().tracking = tracking;
    clients.put(connection.session().id, connection);
    for (ByteString prefix : tracking.prefixes) {
      if (prefixes.computeIfAbsent(prefix, none -> new LinkedHashSet<>()).add(connection)) gateways.addPrefix(prefix);
    }
    active = true;
    scheduleLeaseCheck();
  }

  public synchronized void stop(Connection connection) {
    TrackingOptions tracking = connection.session().tracking;
    if (tracking == null) return;
    connection.session().tracking = null;
    connection.keep(-tracking.keptBytes());
    clients.remove(connection.session().id);
    for (ByteString prefix : tracking.prefixes) {
      Set<Connection> all = prefixes.get(prefix);
      if (all == null || !all.remove(connection)) continue;
      gateways.removePrefix(prefix);
      if (all.isEmpty()) prefixes.remove(prefix);
    }
    active = !clients.isEmpty();
    if (!active) clearTable();
  }

  private void clearTable() {
    if (gateways.isActive()) for (ByteString key : table.keySet()) gateways.removeKey(key.bytes());
    table.clear();
    tableBytes = 0;
    readerCount = 0;
  }

  public synchronized int clientCount() {
    return clients.size();
  }

  public synchronized int keyCount() {
    return table.size();
  }

  public synchronized long itemCount() {
    return readerCount;
  }

  public synchronized int prefixCount() {
    return prefixes.size();
  }

  // Reads

  /**
   * Remembers keys that the client of a request is about to read.
   *
   * @param keys their positions in the arguments
   */
  void rememberAfterCommit(Call call, Request request, int[] keys) {
    long id = Session.of(call).id;
    if (!gateways.isActive()) {
      call.changes.afterCommit(() -> remember(id, request.args(), keys));
      return;
    }
    remember(id, request.args(), keys);
    gateways.confirmed().toCompletableFuture().join(); // on a thread that also waits for the store
    if (call.changes.isOpen()) call.changes.afterCommit(() -> confirm(id, request.args(), keys));
  }

  /** Invalidates the keys of a transaction that have changed since it read them, by itself or at another gateway. */
  private synchronized void confirm(long id, byte[][] args, int[] keys) {
    Connection client = clients.get(id);
    if (client == null || !(client.session().tracking instanceof TrackingOptions tracking)) return;
    for (int position : keys) {
      var key = new ByteString(args[position]);
      KeyReaders readers = table.get(key);
      if (readers == null || !readers.clientIds.contains(id)) send(client, tracking, List.of(key), null);
    }
  }

  private synchronized void remember(long id, byte[][] args, int[] keys) {
    if (!clients.containsKey(id)) return;
    for (int position : keys) {
      var key = new ByteString(args[position]);
      KeyReaders readers = table.get(key);
      if (readers == null) {
        readers = new KeyReaders(new HashSet<>(), environment.clock().millis());
        table.put(key, readers);
        gateways.addKey(key.bytes());
        tableBytes += ENTRY_BYTES + key.bytes().length;
      }
      if (readers.clientIds.add(id)) readerCount++;
    }
    enforceLimits();
  }

  /** Invalidates the oldest keys until the table is within its bounds. */
  public synchronized void enforceLimits() {
    long max = settings.number("tracking-table-max-keys");
    while (tableBytes + (readerCount - table.size()) * READER_BYTES > TABLE_BYTES || max > 0 && table.size() > max) {
      invalidate(table.keySet().iterator().next(), null);
    }
  }

  // Changes

  /** Invalidates the changed keys. The first command of a commit triggers the broadcast of all keys in it. */
  @Override
  public void onChanged(ChangeSet.Command command) {
    if (!active) return;
    ReplyPlace place = place(command);
    if (command.flushedDatabase() != ChangeSet.Command.NONE) invalidateAll(place);
    var changed = new LinkedHashSet<ByteString>();
    for (ChangeSet.Change change : command.changes()) changed.add(new ByteString(change.key()));
    boolean first = command.number() == 0;
    for (ByteString key : changed) {
      invalidate(key, place);
      if (first) broadcast(writersByKey(command.commit()));
      first = false;
      if (place != null) awaitBroadcast(key, place);
    }
  }

  private static @Nullable ReplyPlace place(ChangeSet.Command command) {
    return command.source() instanceof ReplyPlace place ? place : null;
  }

  private static Map<ByteString, List<Long>> writersByKey(ChangeSet commit) {
    var writers = new LinkedHashMap<ByteString, List<Long>>();
    for (ChangeSet.Command command : commit.commands()) {
      ReplyPlace place = place(command);
      List<Long> writer = place == null ? List.of() : List.of(place.connection().session().id);
      for (ChangeSet.Change change : command.changes()) writers.put(new ByteString(change.key()), writer);
    }
    return writers;
  }

  /** Invalidates keys that no client of this gateway has changed: they have expired, or another gateway wrote them. */
  public void invalidate(List<byte[]> keys) {
    var written = new LinkedHashMap<ByteString, List<Long>>();
    for (byte[] key : keys) written.put(new ByteString(key), List.of());
    for (ByteString key : written.keySet()) invalidate(key, null);
    broadcast(written);
  }

  /**
   * Sends the invalidation of a key to the clients that have read it.
   *
   * @param place of the command that wrote it; null = none
   */
  private synchronized void invalidate(ByteString key, @Nullable ReplyPlace place) {
    KeyReaders readers = table.remove(key);
    if (readers == null) return;
    gateways.removeKey(key.bytes());
    tableBytes -= ENTRY_BYTES + key.bytes().length;
    readerCount -= readers.clientIds.size();
    for (long id : readers.clientIds) {
      Connection client = clients.get(id);
      if (client != null && client.session().tracking instanceof TrackingOptions tracking && !tracking.broadcast
          && !(tracking.noLoop && place != null && client == place.connection())) {
        send(client, tracking, List.of(key), place);
      }
    }
  }

  /**
   * Sends the written keys to the clients in broadcast mode whose prefixes match.
   *
   * @param written the keys, each with the clients that wrote it
   */
  private synchronized void broadcast(Map<ByteString, List<Long>> written) {
    prefixes.forEach((prefix, all) -> {
      for (Connection client : all) {
        TrackingOptions tracking = client.session().tracking;
        if (tracking == null) continue;
        var keys = new ArrayList<ByteString>();
        written.forEach((key, origin) -> {
          if (startsWith(key.bytes(), prefix.bytes()) && !(tracking.noLoop && origin.contains(client.session().id))) {
            keys.add(key);
          }
        });
        if (!keys.isEmpty()) send(client, tracking, keys, null);
      }
    });
  }

  /** Delays the reply to a write until the broadcasts of its key are on their way. */
  private synchronized void awaitBroadcast(ByteString key, ReplyPlace place) {
    prefixes.forEach((prefix, all) -> {
      if (!startsWith(key.bytes(), prefix.bytes())) return;
      for (Connection client : all) {
        TrackingOptions tracking = client.session().tracking;
        place.awaitMessagesTo(tracking != null && tracking.redirect instanceof Connection redirect ? redirect : client);
      }
    });
  }

  /** @param place of the command that has deleted a database; null = none */
  private synchronized void invalidateAll(@Nullable ReplyPlace place) {
    for (Connection client : clients.values()) {
      if (client.session().tracking instanceof TrackingOptions tracking) send(client, tracking, null, place);
    }
    clearTable();
  }

  /**
   * Invalidates all keys of all clients: a database was deleted at another gateway, or changes there may have been
   * missed.
   */
  public synchronized void invalidateAll() {
    invalidateAll(null);
    scheduleLeaseCheck();
  }

  /**
   * Sends an invalidation to a client, or to the connection it redirects to.
   *
   * @param keys null = all keys
   * @param place of the command that has changed them; null = the message has no place
   */
  private void send(Connection client, TrackingOptions tracking, @Nullable List<ByteString> keys,
      @Nullable ReplyPlace place) {
    Connection redirect = tracking.redirect;
    if (redirect != null && redirect.isDraining()) {
      tracking.redirectBroken = true;
      client.push(reply -> {
        if (!reply.resp3()) return;
        reply.push(2);
        reply.bulk("tracking-redir-broken");
        reply.integer(tracking.redirectId);
      });
      return;
    }
    Connection target = redirect == null ? client : redirect;
    Consumer<ReplyWriter> message = reply -> {
      if (reply.resp3()) {
        reply.push(2);
        reply.bulk("invalidate");
      } else if (redirect != null && target.session().isSubscribed()) {
        reply.push(3);
        reply.bulk("message");
        reply.bulk(CHANNEL);
      } else {
        return;
      }
      if (keys == null) {
        reply.nil();
        return;
      }
      reply.array(keys.size());
      for (ByteString key : keys) reply.bulk(key.bytes());
    };
    if (place != null && target == place.connection()) {
      place.send(true, message);
      return;
    }
    target.push(message);
    if (place != null) place.awaitMessagesTo(target);
  }

  // Leases, while the changes of another gateway are not visible

  private void scheduleLeaseCheck() {
    if (active && !gateways.isComplete()) leaseChecks.wake();
  }

  private synchronized boolean expireLeases() {
    if (gateways.isComplete()) return false;
    long now = environment.clock().millis();
    while (!table.isEmpty()) {
      var oldest = table.entrySet().iterator().next();
      if (oldest.getValue().sinceMillis + LEASE_MILLIS > now) break;
      invalidate(oldest.getKey(), null);
    }
    if (now >= nextBroadcastMillis) {
      nextBroadcastMillis = now + LEASE_MILLIS;
      for (Connection client : clients.values()) {
        if (client.session().tracking instanceof TrackingOptions tracking && tracking.broadcast) {
          send(client, tracking, null, null);
        }
      }
    }
    return active;
  }
}
