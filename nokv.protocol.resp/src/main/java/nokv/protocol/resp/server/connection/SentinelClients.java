package nokv.protocol.resp.server.connection;

import java.util.LinkedHashMap;
import java.util.concurrent.TimeUnit;

/**
 * The hosts that a sentinel has just sent to this server. A client does not say that it came by Sentinel, but it asks
 * one right before each new connection. A wrong guess costs a reconnection after a switch, or leaves a client with a
 * server that is slower. Thread-safe.
 */
public final class SentinelClients {
  private static final long WINDOW_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** The time of the last question by host, the oldest first. */
  private final LinkedHashMap<String, Long> asked = new LinkedHashMap<>();

  /** Notes that a client on this host has asked for the master. */
  public synchronized void onAsked(String host, long nanos) {
    asked.putLast(host, nanos);
    while (nanos - asked.firstEntry().getValue() > WINDOW_NANOS) asked.pollFirstEntry();
  }

  /** Returns true if a connection that is opened now has probably come by Sentinel. */
  synchronized boolean isExpected(String host, long nanos) {
    return asked.get(host) instanceof Long last && nanos - last <= WINDOW_NANOS;
  }
}
