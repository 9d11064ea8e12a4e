package nokv.testkit;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** A TCP proxy in front of a local port that can block, slow down, silence and break its connections. Thread-safe. */
public final class FaultyProxy implements AutoCloseable {
  private static final InetAddress HERE = InetAddress.getLoopbackAddress();
  private static final int BACKLOG = 100;
  private static final int CHUNK_BYTES = 64 << 10;

  /**
   * One direction of all connections of a proxy, or of several proxies. Data that are blocked arrive later, because TCP
   * would retransmit them. Thread-safe.
   */
  public static final class Direction {
    private boolean blocked;
    private Duration delay = Duration.ZERO;

    /** Delivers nothing until {@link #repair}. */
    public synchronized void block() {
      blocked = true;
    }

    /** Delays all data until {@link #repair}. */
    public synchronized void delay(Duration by) {
      delay = by;
    }

    /** Delivers the blocked data, and later ones without delay. */
    public synchronized void repair() {
      blocked = false;
      delay = Duration.ZERO;
      notifyAll();
    }

    private void pass() {
      try {
        Duration wait;
        synchronized (this) {
          while (blocked) wait();
          wait = delay;
        }
        Thread.sleep(wait);
      } catch (InterruptedException e) {
        throw new IllegalStateException("unexpected interrupt", e);
      }
    }
  }

  private static final class Connection {
    final Socket client;
    final Socket server;
    volatile boolean silent;
    private boolean halfClosed;

    Connection(Socket client, Socket server) {
      this.client = client;
      this.server = server;
    }

    void reset() {
      FaultyProxy.reset(client);
      FaultyProxy.reset(server);
    }

    /** Ends one direction. Returns true if the connection is closed. */
    synchronized boolean end(Socket to, boolean broken) {
      try {
        if (!broken) to.shutdownOutput();
        if (!broken && !halfClosed) {
          halfClosed = true;
          return false;
        }
        if (!broken) {
          client.close();
          server.close();
          return true;
        }
      } catch (IOException e) {
        // the other end is broken
      }
      reset();
      return true;
    }
  }

  private final ServerSocket listener;
  private final int target;
  private final Direction requests;
  private final Direction responses;
  private final Set<Connection> connections = ConcurrentHashMap.newKeySet();
  private final ReentrantLock transmission = new ReentrantLock(true);
  private volatile long bytesPerSecond = Long.MAX_VALUE;
  private volatile Duration connectionDelay = Duration.ZERO;
  private volatile boolean refusing;
  private volatile @Nullable InetAddress outgoing;
  private volatile @Nullable InetAddress exempt;
  private volatile @Nullable Connection newest;

  /** Listens on a free port and forwards connections to the port {@code target}. */
  public FaultyProxy(int target) throws IOException {
    this(0, target, new Direction(), new Direction());
  }

  /**
   * Forwards connections with faults that several proxies can share.
   *
   * @param port where to listen
   * @param target port of the server
   * @param requests direction to the server
   * @param responses direction from the server
   */
  public FaultyProxy(int port, int target, Direction requests, Direction responses) throws IOException {
    this.listener = new ServerSocket(port, BACKLOG, HERE);
    this.target = target;
    this.requests = requests;
    this.responses = responses;
    Thread.startVirtualThread(this::accept);
  }

  /** Returns the port on which the proxy listens. */
  public int port() {
    return listener.getLocalPort();
  }

  /** Returns host and port. */
  public String address() {
    return "127.0.0.1:" + port();
  }

  private void accept() {
    try {
      while (true) {
        Socket client = listener.accept();
        if (refusing) reset(client);
        else Thread.startVirtualThread(() -> connect(client));
      }
    } catch (IOException e) {
      // the proxy was closed
    }
  }

  private void connect(Socket client) {
    try {
      Thread.sleep(connectionDelay);
      var connection = new Connection(client,
          outgoing == null ? new Socket(HERE, target) : new Socket(HERE, target, outgoing, 0));
      client.setTcpNoDelay(true);
      connection.server.setTcpNoDelay(true);
      connections.add(connection);
      newest = connection;
      if (refusing || listener.isClosed()) connection.reset();
      boolean isExempt = client.getInetAddress().equals(exempt);
      Thread
          .startVirtualThread(() -> copy(connection, client, connection.server, isExempt ? new Direction() : requests));
      copy(connection, connection.server, client, isExempt ? new Direction() : responses);
    } catch (IOException | InterruptedException e) {
      reset(client);
    }
  }

  /** Copies data until {@code from} ends or breaks. The other end notices it only when this direction is not blocked. */
  private void copy(Connection connection, Socket from, Socket to, Direction direction) {
    boolean broken = false;
    try {
      byte[] chunk = new byte[CHUNK_BYTES];
      for (int count; (count = from.getInputStream().read(chunk)) >= 0;) {
        direction.pass();
        transmit(count);
        if (!connection.silent) to.getOutputStream().write(chunk, 0, count);
      }
    } catch (IOException e) {
      broken = true;
    }
    direction.pass();
    if (!connection.silent && connection.end(to, broken)) connections.remove(connection);
  }

  /** Takes the time that a slow network needs for some bytes. All connections share it and take turns. */
  private void transmit(int bytes) {
    if (bytesPerSecond == Long.MAX_VALUE) return;
    transmission.lock();
    try {
      Thread.sleep(Duration.ofNanos(bytes * 1_000_000_000L / bytesPerSecond));
    } catch (InterruptedException e) {
      throw new IllegalStateException("unexpected interrupt", e);
    } finally {
      transmission.unlock();
    }
  }

  /** Neither blocks nor delays the connections that come from this address from now on. Preview. */
  public void exempt(InetAddress source) {
    exempt = source;
  }

  /** Opens later connections to the server from this loopback address, so that it sees another host. Preview. */
  public void connectFrom(InetAddress source) {
    outgoing = source;
  }

  /** Makes each later connection wait before its first byte passes, as if it took several round trips. Preview. */
  public void delayConnections(Duration by) {
    connectionDelay = by;
  }

  /** Limits the speed of all connections together. */
  public void slowDown(long toBytesPerSecond) {
    bytesPerSecond = toBytesPerSecond;
  }

  /** Delivers nothing in both directions until {@link #repair}, as if the server were stopped. */
  public void block() {
    requests.block();
    responses.block();
  }

  /** Silences the current connections for ever: they stay open. New ones work. */
  public void silence() {
    for (var connection : connections) connection.silent = true;
  }

  /** Silences only the connection that was opened last. */
  public void silenceNewest() {
    if (newest instanceof Connection connection) connection.silent = true;
  }

  /** Resets all connections and refuses new ones until {@link #repair}, as if the server were killed. */
  public void cut() {
    refusing = true;
    connections.forEach(Connection::reset);
  }

  /** Refuses new connections until {@link #repair}, and keeps the open ones. Preview. */
  public void refuseNew() {
    refusing = true;
  }

  /** Ends {@link #block} and {@link #cut}. */
  public void repair() {
    refusing = false;
    requests.repair();
    responses.repair();
  }

  /** Shuts down the output of all connections at both ends. */
  public void halfClose() {
    for (var connection : connections) {
      for (Socket socket : new Socket[] {connection.client, connection.server}) {
        try {
          socket.shutdownOutput();
        } catch (IOException e) {
          // closed already
        }
      }
    }
  }

  private static void reset(Socket socket) {
    try {
      socket.setSoLinger(true, 0);
      socket.close();
    } catch (IOException e) {
      // closed already
    }
  }

  /** Closes the port and all connections. */
  @Override
  public void close() throws IOException {
    listener.close();
    cut();
    requests.repair();
    responses.repair();
  }
}
