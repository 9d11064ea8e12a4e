package nokv.raftstore.placement;

import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs what operators do. Beyond a few lines a minute it logs only their number, because a new store or a deletion can
 * change thousands of regions. Thread-safe.
 */
final class OperatorLog {
  private static final Logger LOG = LoggerFactory.getLogger(OperatorScheduler.class);
  private static final Duration PERIOD = Duration.ofMinutes(1);
  private static final int LINES_PER_PERIOD = 40;

  private long periodStartNanos;
  private int lines;

  OperatorLog(long nowNanos) {
    periodStartNanos = nowNanos;
  }

  /** @param text follows the name of the operator */
  synchronized void add(Operator operator, String text) {
    if (++lines <= LINES_PER_PERIOD) LOG.info("region {}: {} {}", operator.regionId(), operator, text);
    else LOG.debug("region {}: {} {}", operator.regionId(), operator, text);
  }

  synchronized void tick(long nowNanos) {
    if (nowNanos - periodStartNanos < PERIOD.toNanos()) return;
    if (lines > LINES_PER_PERIOD) {
      LOG.info("placement has started or ended {} further changes of regions in the last minute; the command scheduler "
          + "shows the latest", lines - LINES_PER_PERIOD);
    }
    periodStartNanos = nowNanos;
    lines = 0;
  }
}
