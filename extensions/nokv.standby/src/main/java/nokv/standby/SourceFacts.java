package nokv.standby;

import java.time.Duration;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;

/**
 * The facts about a source that make its standby refuse reads. They are stored, so that they hold after a restart
 * without the source, and at the gateways that do not follow it. Thread-safe.
 */
final class SourceFacts {
  /** A standby ends entries by its own time. Below this lead, that is no earlier than a lagging renewal would be. */
  static final Duration MAX_CLOCK_LEAD = Duration.ofSeconds(1);

  private static final byte[] KEY = {8};
  private static final byte FORMAT = 1;
  private static final int DEMANDS_LOGIN = 1;
  private static final int CLOCK_BEHIND = 2;

  private final KvStore store;
  private final RoundApplier applier;
  private volatile int flags;
  private int stored;

  SourceFacts(KvStore store, RoundApplier applier) {
    this.store = store;
    this.applier = applier;
    refresh();
  }

  /** Reads what this or another process has stored. Blocks. */
  synchronized void refresh() {
    byte[] value = store.get(ColumnFamily.STANDBY, KEY);
    int read = value == null ? 0 : value[1];
    if (read != stored) flags = read;
    stored = read;
  }

  boolean demandsLogin() {
    return (flags & DEMANDS_LOGIN) != 0;
  }

  /** Returns true if the standby's time leads by more than {@link #MAX_CLOCK_LEAD}. */
  boolean isClockBehind() {
    return (flags & CLOCK_BEHIND) != 0;
  }

  synchronized void onLoginRefused() {
    store(flags | DEMANDS_LOGIN);
  }

  /**
   * Learns from an answer. The source read its time between the other two, so a slow answer proves nothing.
   *
   * @param sentMillis the standby's time before the request
   * @param receivedMillis the standby's time after the answer
   */
  synchronized void onAnswer(long sentMillis, long sourceMillis, long receivedMillis) {
    long limit = sourceMillis + MAX_CLOCK_LEAD.toMillis();
    store(sentMillis > limit || (receivedMillis > limit && isClockBehind()) ? CLOCK_BEHIND : 0);
  }

  private void store(int next) {
    if (next == stored) return;
    // First, so that this process refuses reads even if the write fails.
    flags = next;
    applier.put(KEY, new byte[] {FORMAT, (byte) next});
    stored = next;
  }
}
