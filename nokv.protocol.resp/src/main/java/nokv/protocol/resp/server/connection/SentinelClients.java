package nokv.protocol.resp.server.connection;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import nokv.spi.Timer;

/**
 * The hosts that a sentinel has just sent to this server. A client does not say that it came by Sentinel, but it asks
 * one right before each new connection. A wrong guess costs a reconnection after a switch, or leaves a client with a
 * server that is slower. Thread-safe.
 */
public final class SentinelClients {
  private static final long WINDOW_NANOS = TimeUnit.SECONDS.toNanos(1);
  /** The new primary may fail before it ends the hold. */
  private static final Duration HOLD_LIMIT = Duration.ofSeconds(2);

  /** The time of the last question by host, the oldest first. */
  private final LinkedHashMap<String, Long> asked = new LinkedHashMap<>();
  /** Incomplete while the clients are held. */
  private volatile CompletableFuture<Boolean> released = CompletableFuture.completedFuture(true);

  /** Notes that a client on this host has asked for the master. */
  public synchronized void onAsked(String host, long nanos) {
    asked.putLast(host, nanos);
    while (nanos - asked.firstEntry().getValue() > WINDOW_NANOS) asked.pollFirstEntry();
  }

  /** Returns true if a connection that is opened now has probably come by Sentinel. */
  synchronized boolean isExpected(String host, long nanos) {
    return asked.get(host) instanceof Long last && nanos - last <= WINDOW_NANOS;
  }

  /**
   * Executes no further commands of Sentinel clients, and closes their connections at {@link #release}.
   *
   * @return completes when their earlier commands are answered
   */
  public CompletionStage<?> hold(Collection<Connection> connections, Timer timer) {
    synchronized (this) {
      if (released.isDone()) {
        var next = new CompletableFuture<Boolean>();
        timer.schedule(HOLD_LIMIT, () -> next.complete(false));
        released = next;
      }
    }
    var replies = new ArrayList<CompletableFuture<?>>();
    for (Connection each : connections) if (each.isAdmitted() && holdIfDue(each)) replies.add(each.answered);
    return CompletableFuture.allOf(replies.toArray(CompletableFuture[]::new));
  }

  /** Holds a connection if it has to be, and returns true then. A subscriber goes on, or it would miss messages. */
  boolean holdIfDue(Connection connection) {
    Session session = connection.session();
    if (released.isDone() || !session.cameBySentinel || session.replicating || session.isSubscribed()) return false;
    connection.closeGracefullyAfter(released);
    return true;
  }

  /** Closes the connections that are held. */
  public void release() {
    released.complete(true);
  }
}
