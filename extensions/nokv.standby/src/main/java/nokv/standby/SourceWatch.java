package nokv.standby;

import nokv.runtime.standby.SourceFacts;
import nokv.runtime.standby.StandbyStore;

/** Keeps the {@link SourceFacts} of a standby up to date. Used by the task that follows the source. */
final class SourceWatch {
  /** What the clients of this process need. */
  enum Ports {
    OPEN, PROTECTED,
    /** The process is a command. It does not know the ports of the standby's servers. */
    UNKNOWN
  }

  private final StandbyStore standby;
  private final RoundApplier applier;
  private final Ports ports;
  private boolean writeFailed;

  SourceWatch(StandbyStore standby, RoundApplier applier, Ports ports) {
    this.standby = standby;
    this.applier = applier;
    this.ports = ports;
  }

  /** This process applies the changes from now on. Its ports may have got credentials since the facts were stored. */
  void onTakeOver() {
    standby.refresh();
    if (ports == Ports.PROTECTED) store(new SourceFacts(false, standby.facts().clockBehind()));
  }

  /** Another process applies the changes, and finds out for itself. */
  void onHandOver() {
    standby.assume(SourceFacts.NONE);
  }

  void onLoginRefused() {
    if (ports == Ports.OPEN) store(new SourceFacts(true, standby.facts().clockBehind()));
  }

  /**
   * Learns from an answer. The source read its time between the other two, so a slow answer proves nothing.
   *
   * @param sentMillis the standby's time before the request
   * @param receivedMillis the standby's time after the answer
   */
  void onAnswer(long sentMillis, long sourceMillis, long receivedMillis) {
    long limit = sourceMillis + SourceFacts.MAX_CLOCK_LEAD.toMillis();
    SourceFacts known = standby.facts();
    store(new SourceFacts(ports == Ports.UNKNOWN && known.loginBypassed(),
        sentMillis > limit || (receivedMillis > limit && known.clockBehind())));
  }

  private void store(SourceFacts next) {
    if (next.equals(standby.facts()) && !writeFailed) return;
    // First, so that this process refuses reads even if its disk is full.
    standby.assume(next);
    writeFailed = true;
    applier.put(SourceFacts.key(), next.encode());
    writeFailed = false;
    standby.learn(next);
    standby.assume(SourceFacts.NONE);
  }
}
