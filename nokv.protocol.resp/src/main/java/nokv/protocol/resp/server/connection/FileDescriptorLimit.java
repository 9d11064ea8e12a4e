package nokv.protocol.resp.server.connection;

import com.sun.management.UnixOperatingSystemMXBean;
import io.netty.channel.ChannelHandler.Sharable;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.lang.management.ManagementFactory;
import java.util.concurrent.TimeUnit;
import nokv.spi.Clock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reserves file descriptors for the store. Connections may use the process limit ({@code ulimit -n}) minus the files
 * that are open and a reserve for further ones. Windows has no such limit.
 *
 * <p>Also the handler of the listening socket: it stops accepting for a second after a failed accept. Thread-safe.
 */
@Sharable
public final class FileDescriptorLimit extends ChannelInboundHandlerAdapter {
  private static final Logger LOG = LoggerFactory.getLogger(FileDescriptorLimit.class);
  private static final int MIN_RESERVE = 64;
  private static final int RESERVE_DIVISOR = 8;
  private static final long RETRY_SECONDS = 1;
  private static final long WARNING_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final @Nullable UnixOperatingSystemMXBean system = ManagementFactory
      .getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix ? unix : null;
  private final Clock clock;
  private final long limit;
  private final long reserve;
  private volatile long maxConnections = Long.MAX_VALUE;
  private long warnedNanos;

  public FileDescriptorLimit(Clock clock) {
    this.clock = clock;
    long max = system == null ? -1 : system.getMaxFileDescriptorCount();
    this.limit = max < 0 ? Long.MAX_VALUE : max;
    this.reserve = Math.max(MIN_RESERVE, limit / RESERVE_DIVISOR);
    this.warnedNanos = clock.nanos() - WARNING_INTERVAL_NANOS;
    update(0);
  }

  /** The number of connections the process has descriptors for. Changes with the number of open files. */
  public long maxConnections() {
    return maxConnections;
  }

  /**
   * Counts the open files again.
   *
   * @param present number of open connections
   */
  void update(long present) {
    if (system == null) return;
    try {
      maxConnections = maxConnections(limit, system.getOpenFileDescriptorCount(), reserve, present);
    } catch (InternalError _) {
      // Counting needs a descriptor itself. While none is free, the last result stays.
    }
  }

  static long maxConnections(long limit, long open, long reserve, long present) {
    return Math.max(1, limit - reserve - (open - present));
  }

  /** Logs why connections are refused or cannot be accepted, at most every 10 seconds. */
  synchronized void warn(String what) {
    long now = clock.nanos();
    if (now - warnedNanos < WARNING_INTERVAL_NANOS) return;
    warnedNanos = now;
    LOG.warn("{}; further warnings of this kind are suppressed for 10 s", what);
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    warn("cannot accept a connection: " + cause.getMessage());
    ctx.channel().config().setAutoRead(false);
    var _ = ctx.executor().schedule(() -> ctx.channel().config().setAutoRead(true), RETRY_SECONDS, TimeUnit.SECONDS);
  }
}
