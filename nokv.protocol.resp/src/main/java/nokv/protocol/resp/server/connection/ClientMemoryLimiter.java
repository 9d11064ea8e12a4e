package nokv.protocol.resp.server.connection;

import io.netty.channel.EventLoop;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import nokv.protocol.resp.server.statistics.ServerMetrics;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.runtime.memory.SpareHeap;
import nokv.spi.Clock;
import nokv.spi.Environment;
import org.jspecify.annotations.Nullable;

/*
 * How the memory of clients is limited
 *
 * Each connection has limits for the requests it may send and the replies it may leave unread, but ten thousand
 * connections can hold ten thousand times as much. So the memory of all connections is limited together, in four sums:
 *
 * - `held`: requests that are not executed yet and replies that are not read. Buffers are counted after they were
 *   filled. `maxmemory-clients` limits this sum. Requests in execution free their memory soon; so from half the limit
 *   on, connections with a pipeline in execution are not read, which slows bursts down instead of storing them. The
 *   rest is freed only by the client: partial requests, commands queued between MULTI and EXEC, requests after a
 *   blocked one, names, unread replies. So beyond the limit, the client that holds the most of it is closed, until the
 *   limit is kept.
 * - `reserved`: large arguments. Their memory is reserved as soon as their length is known: for the argument itself and
 *   for the record that is written. If there is not enough, the connection waits and is not read meanwhile. After a
 *   timeout, or if the argument can never fit, the command is refused and the connection stays open.
 * - `replying`: values read from the value log for a request, and replies being built, beyond their first buffer. A
 *   read-only command that does not fit waits too and is executed again, unless it can never fit; a command that writes
 *   is refused.
 * - `kept`: what stays after its command until the client ends it: subscriptions and tracking prefixes. A command
 *   that would raise this sum beyond three quarters of the capacity is refused.
 *
 * Together they may not exceed `capacity`: half of the heap that the caches have not claimed. The other half is needed
 * because a large array must be contiguous, and the collector cannot always make room for it. The caches return what
 * they have borrowed as the sums grow. Netty's buffers are outside of the heap, with a limit of the same size, and each
 * connection has few of them.
 *
 * Connections that hold little are not counted, do not touch shared counters and are not closed; neither are those that
 * hold no more than an equal share.
 */
public final class ClientMemoryLimiter {
  /** Memory up to which a connection is not counted. */
  static final int UNCOUNTED_BYTES = 4096;
  /** Bytes read from a socket at once. */
  static final int READ_BUFFER_BYTES = 64 * 1024;
  /** Arguments from this length on reserve their memory before they are read. */
  static final int LARGE_ARGUMENT_BYTES = 1 << 20;
  /** The argument as received, and its copy in the record that is written. */
  private static final int COPIES_PER_ARGUMENT = 2;
  /**
   * A client that is idle for a second may be closed if others need its memory. That time is counted in ticks, not by
   * the clock: a pause of the process or the machine, in which no client can read, then counts as one tick at most.
   */
  static final int TICKS_PER_SECOND = 4;
  private static final long WAIT_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** The memory usage of one connection. Changed on its event loop, read by all threads. */
  final class ClientUsage {
    private volatile long requests;
    private volatile long idleRequests;
    private volatile long unread;
    private volatile long reserved;
    /** When the client last sent or read something; recorded only while it holds much memory. */
    private volatile long lastActiveTick;
    private long keptBytes;

    void markActive() {
      lastActiveTick = ticks.get();
    }

    boolean isIdle() {
      return ticks.get() - lastActiveTick > TICKS_PER_SECOND;
    }

    /** Adds to what the connection keeps, or subtracts if negative. Returns false if there is no room. */
    synchronized boolean keep(long bytes) {
      long counted = Math.max(0, keptBytes + bytes - UNCOUNTED_BYTES) - Math.max(0, keptBytes - UNCOUNTED_BYTES);
      if (counted > 0 && kept.addAndGet(counted) > capacity - capacity / 4) {
        adjust(kept, -counted);
        return false;
      }
      if (counted < 0) adjust(kept, counted);
      keptBytes += bytes;
      return true;
    }

    /** Frees all that a closed connection keeps. */
    synchronized void endKeeping() {
      keep(-keptBytes);
    }

    /** Returns true if a reply would fit if the other connections had no requests and replies. */
    boolean canFitReply(long bytes) {
      return requests + reserved + kept.get() + bytes <= capacity;
    }

    /**
     * Updates the memory usage of the requests.
     *
     * @param idle of requests that are not being executed
     * @param executing of requests that are
     * @param missing bytes of a partial argument that are still to come
     */
    void updateRequests(long idle, long executing, long missing) {
      if (reserved > 0) shrinkReservation(COPIES_PER_ARGUMENT * (idle + executing + missing));
      long large = reserved / COPIES_PER_ARGUMENT;
      long idleSmall = Math.max(0, idle - large);
      long small = Math.max(0, idle + executing - large);
      long before = requests;
      long now = small <= UNCOUNTED_BYTES ? 0 : small;
      if (now == 0 && before == 0) return;
      idleRequests = Math.min(idleSmall, now);
      if (now == before) return;
      requests = now;
      adjust(held, now - before);
    }

    /** Updates the memory usage of the replies that are not sent yet. */
    void updateUnread(long bytes) {
      long before = unread;
      long now = bytes <= UNCOUNTED_BYTES ? 0 : bytes;
      if (now == before) return;
      unread = now;
      adjust(held, now - before);
    }

    /** Adds the reservation of an argument, see {@link #reserve}. */
    void addReservation(long argumentBytes) {
      reserved = reserved + COPIES_PER_ARGUMENT * argumentBytes;
    }

    private void shrinkReservation(long bytes) {
      long before = reserved;
      if (before <= bytes) return;
      reserved = bytes;
      adjust(ClientMemoryLimiter.this.reserved, bytes - before);
    }

    boolean isCounted() {
      return requests > 0 || unread > 0;
    }

    long unreadBytes() {
      return unread;
    }

    boolean isReserved() {
      return reserved > 0;
    }

    /**
     * Memory usage of the requests.
     *
     * @param idle without the requests being executed
     */
    long requestBytes(boolean idle) {
      return idle ? idleRequests : requests;
    }
  }

  /**
   * A connection that waits for memory.
   *
   * @param reply true for a reply, false for an argument
   */
  private record MemoryWait(Connection connection, long bytes, boolean reply, long sinceNanos) {}

  private final Connections connections;
  private final ServerSettings settings;
  private final ServerMetrics metrics;
  private final Clock clock;
  private final long capacity;
  private final AtomicLong held = new AtomicLong();
  private final AtomicLong reserved = new AtomicLong();
  private final AtomicLong replying = new AtomicLong();
  private final AtomicLong kept = new AtomicLong();
  private final AtomicLong ticks = new AtomicLong();
  private final ThreadLocal<ReadReservation> threadReservation = ThreadLocal.withInitial(ReadReservation::new);
  private final Queue<MemoryWait> waits = new ArrayDeque<>();
  private volatile boolean hasWaits;

  public ClientMemoryLimiter(Connections connections, ServerSettings settings, ServerMetrics metrics,
      Environment environment) {
    this.connections = connections;
    this.settings = settings;
    this.metrics = metrics;
    this.clock = environment.clock();
    this.capacity = capacity(Runtime.getRuntime().maxMemory(), environment.memory().claimedHeapBytes());
    environment.memory().setReadLimiter(this::beforeRead);
    environment.metrics().gauge("resp.client_memory_bytes", () -> this::usedBytes);
    environment.metrics().gauge("resp.client_memory_limit_bytes", () -> () -> capacity);
  }

  static long capacity(long heap, long caches) {
    return Math.max(heap / 16, (heap - caches) / 2);
  }

  /** Sum of all counted memory. */
  long usedBytes() {
    return held.get() + reserved.get() + replying.get() + kept.get();
  }

  public long capacity() {
    return capacity;
  }

  /** The heap that a large command must leave free: a third of what the caches leave. */
  public long headroomBytes() {
    return capacity / 3 * 2;
  }

  /** Limit of the held memory. Large arguments and what is kept lower it, but not below a quarter of the capacity. */
  private long heldLimit() {
    return Math.min(settings.clientMemoryBytes(), Math.max(capacity / 4, capacity - reserved.get() - kept.get()));
  }

  private void adjust(AtomicLong sum, long bytes) {
    sum.addAndGet(bytes);
    if (bytes > 0) requireHeap();
    if (bytes < 0 && hasWaits) serveWaits();
  }

  private void requireHeap() {
    SpareHeap.OF_PROCESS.require(2 * usedBytes());
  }

  boolean isExhausted() {
    return usedBytes() > capacity;
  }

  /** Returns true if connections that hold much memory should wait until some of it is freed. */
  boolean isCrowded() {
    return held.get() > heldLimit() / 2;
  }

  // Replies

  /** The values that a thread has read for the request it is executing. */
  public final class ReadReservation {
    private boolean active;
    private long bytes;

    public void begin() {
      active = true;
    }

    /** Ends a request; its values are now part of its reply. */
    public void endRequest() {
      if (bytes > 0) adjust(replying, -bytes);
      bytes = 0;
    }

    public void end() {
      endRequest();
      active = false;
    }
  }

  /** Returns the account of the calling thread. */
  public ReadReservation threadReservation() {
    return threadReservation.get();
  }

  private void beforeRead(long bytes) {
    if (bytes < UNCOUNTED_BYTES) return;
    ReadReservation here = threadReservation.get();
    if (here.active) {
      if (!tryTake(bytes)) throw new ClientMemoryException(here.bytes + bytes);
      here.bytes += bytes;
    }
    SpareHeap.beforeRead(bytes);
  }

  private boolean tryTake(long bytes) {
    if (bytes > capacity) return false;
    adjust(replying, bytes);
    if (bytes <= 0 || usedBytes() <= capacity) return true;
    adjust(replying, -bytes);
    return false;
  }

  /**
   * Takes memory for a reply being built, or returns it if negative. A value that was read for the reply is already
   * counted.
   *
   * @throws ReplyWriter.OutputLimitException if there is not enough memory
   */
  void reserveForReply(long bytes) {
    ReadReservation here = threadReservation.get();
    long there = Math.clamp(bytes, 0, here.bytes);
    here.bytes -= there;
    if (bytes != there && !tryTake(bytes - there)) {
      here.bytes += there;
      throw new ReplyWriter.OutputLimitException(bytes);
    }
  }

  /** Queues a connection until there may be memory for its reply, see {@link PipelineDispatcher#onReplyDecided}. */
  void awaitReply(Connection connection, long bytes, long sinceNanos) {
    // Each execution may find that the reply needs more than it has waited for.
    if (clock.nanos() - sinceNanos > WAIT_TIMEOUT_NANOS) {
      connection.dispatcher.onReplyDecided(false);
      return;
    }
    synchronized (waits) {
      waits.add(new MemoryWait(connection, bytes, true, sinceNanos));
      hasWaits = true;
    }
    metrics.memoryWaits.inc();
    serveWaits();
  }

  // Large arguments

  /** Returns true if an argument of this length can ever fit, together with the reservations for the same request. */
  boolean canFit(ClientUsage share, long bytes) {
    return kept.get() + share.reserved + COPIES_PER_ARGUMENT * bytes <= capacity;
  }

  /**
   * Reserves the memory of an argument. Returns false if the connection has to wait for
   * {@link RequestReader#onArgumentDecided}.
   */
  boolean reserve(Connection connection, long bytes) {
    synchronized (waits) {
      if (waits.isEmpty() && reserve(bytes)) return true;
      waits.add(new MemoryWait(connection, bytes, false, clock.nanos()));
      hasWaits = true;
    }
    metrics.memoryWaits.inc();
    serveWaits(); // memory may have been freed just before
    return false;
  }

  private boolean reserve(long bytes) {
    if (usedBytes() + COPIES_PER_ARGUMENT * bytes > capacity) return false;
    adjust(reserved, COPIES_PER_ARGUMENT * bytes);
    return true;
  }

  /** Returns a reservation whose connection was closed meanwhile. */
  void unreserve(long bytes) {
    adjust(reserved, -COPIES_PER_ARGUMENT * bytes);
  }

  private void serveWaits() {
    synchronized (waits) {
      for (MemoryWait first; (first = waits.peek()) != null; waits.remove()) {
        if (first.connection.isClosed()) continue;
        if (first.reply) {
          if (usedBytes() + first.bytes > capacity) return;
          first.connection.dispatcher.onReplyDecided(true);
          waits.remove();
          // The size of the reply is unknown before the execution. The next connection follows when memory is freed, or
          // within a second.
          return;
        }
        if (first.connection.isDraining()) continue;
        if (!reserve(first.bytes)) return;
        first.connection.reader.onArgumentDecided(first.bytes, true);
      }
      hasWaits = false;
    }
  }

  /** Counts a tick. Returns true if it completes a second. */
  boolean tick() {
    requireHeap();
    return ticks.incrementAndGet() % TICKS_PER_SECOND == 0;
  }

  /** Called once a second: ends waits that last too long, and closes idle clients whose memory others wait for. */
  void enforceTimeouts() {
    long now = clock.nanos();
    if (held.get() > heldLimit()) enforceLimit(null);
    if (!hasWaits) return;
    for (Connection each : connections.all())
      if (each.isIdleHoldingMemory()) each.eventLoop().execute(each::evict);
    List<MemoryWait> refused = new ArrayList<>();
    synchronized (waits) {
      for (MemoryWait first; (first = waits.peek()) != null && now - first.sinceNanos > WAIT_TIMEOUT_NANOS;) {
        refused.add(waits.remove());
      }
    }
    for (MemoryWait each : refused) {
      if (each.reply) each.connection.dispatcher.onReplyDecided(false);
      else each.connection.reader.onArgumentDecided(each.bytes, false);
    }
    serveWaits();
  }

  // Held memory

  /**
   * Closes clients until the limit is kept.
   *
   * @param here event loop of the caller; null = none
   */
  void enforceLimit(@Nullable EventLoop here) {
    while (held.get() > heldLimit()) {
      Connection most = findLargestClient(here);
      if (most == null) return;
      if (!most.eventLoop().equals(here)) {
        most.eventLoop().execute(most::evict);
        return;
      }
      most.evict();
    }
  }

  /**
   * Returns the client to close. A client of this event loop is preferred to one that holds up to twice as much,
   * because its memory is free at once.
   */
  private @Nullable Connection findLargestClient(@Nullable EventLoop here) {
    long part = heldLimit() / Math.max(1, connections.size());
    Connection greatest = null;
    long most = 0;
    for (Connection each : connections.all()) {
      long bytes = each.idleBytes();
      if (bytes <= part || each.isDraining()) continue;
      // No client is spared at the price of the heap, which would end the server.
      if (each.session().noEvict && !isExhausted()) continue;
      long weight = each.eventLoop().equals(here) ? 2 * bytes : bytes;
      if (weight <= most) continue;
      greatest = each;
      most = weight;
    }
    return greatest;
  }
}
