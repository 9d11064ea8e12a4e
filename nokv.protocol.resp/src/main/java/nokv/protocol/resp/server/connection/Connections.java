package nokv.protocol.resp.server.connection;

import java.util.Collection;
import java.util.Comparator;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import nokv.protocol.resp.server.statistics.ServerMetrics;
import nokv.protocol.resp.settings.ServerSettings;

/** The open client connections: as many as {@code maxclients} and the limit of open files allow. Thread-safe. */
public final class Connections {
  /** Lua prints numbers with 14 digits. */
  private static final long MAX_FIRST_ID = 1L << 46;

  public final SentinelClients sentinelClients = new SentinelClients();
  private final ServerSettings settings;
  private final FileDescriptorLimit descriptors;
  private final ServerMetrics metrics;
  /** Ordered, so that a simulation visits them alike in each run. */
  private final Set<Connection> open = new ConcurrentSkipListSet<>(Comparator.comparingLong(each -> each.id));
  private final AtomicLong clientIds = new AtomicLong();

  public Connections(ServerSettings settings, FileDescriptorLimit descriptors, ServerMetrics metrics,
      LongSupplier random) {
    // An ID of another gateway, as in CLIENT KILL or UNBLOCK, must not name a client of this one.
    if (settings.sharedStore) clientIds.set(Math.floorMod(random.getAsLong(), MAX_FIRST_ID));
    this.settings = settings;
    this.descriptors = descriptors;
    this.metrics = metrics;
  }

  /** Registers a connection. Returns false if the limit is reached; the connection is then refused. */
  boolean register(Connection connection) {
    long most = Math.min(settings.maxClients(), descriptors.maxConnections());
    if (open.size() >= most) {
      metrics.connectionsRejected.inc();
      descriptors.warn("client refused: " + most
          + " connections are open, the most that maxclients and the limit of open files allow");
      return false;
    }
    open.add(connection);
    metrics.connections.inc();
    metrics.connectionsTotal.inc();
    return true;
  }

  /** Removes a closed connection; has no effect the second time. */
  void unregister(Connection connection) {
    if (open.remove(connection)) metrics.connections.dec();
  }

  long nextClientId() {
    return clientIds.incrementAndGet();
  }

  public int size() {
    return open.size();
  }

  /** A live view, ordered by ID. */
  public Collection<Connection> all() {
    return open;
  }

  /** Closes all connections at once, without waiting for replies. */
  public void closeAll() {
    for (Connection connection : open) connection.closeNow();
  }

  /** Ends what the users of the connections may no longer do. */
  public void closeForbidden() {
    for (Connection connection : open) {
      if (connection.isAdmitted()) connection.enforceRights();
    }
  }
}
