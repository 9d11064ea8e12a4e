package nokv.standby;

import nokv.runtime.standby.SourceFacts;
import nokv.runtime.standby.StandbyStore;

/** Keeps the {@link SourceFacts} of a standby up to date. Used by the task that follows the source. */
final class SourceWatch {
  private final StandbyStore standby;
  private final RoundApplier applier;
  private final boolean portsOpen;

  /** @param portsOpen true if clients of this process need no credentials */
  SourceWatch(StandbyStore standby, RoundApplier applier, boolean portsOpen) {
    this.standby = standby;
    this.applier = applier;
    this.portsOpen = portsOpen;
  }

  /** This process applies the changes from now on. Its ports may have got credentials since the facts were stored. */
  void onTakeOver() {
    standby.refresh();
    if (!portsOpen) store(new SourceFacts(false, standby.facts().clockBehind()));
  }

  void onLoginRefused() {
    store(new SourceFacts(portsOpen, standby.facts().clockBehind()));
  }

  /**
   * Learns from an answer. The source read its time between the other two, so a slow answer proves nothing.
   *
   * @param sentMillis the standby's time before the request
   * @param receivedMillis the standby's time after the answer
   */
  void onAnswer(long sentMillis, long sourceMillis, long receivedMillis) {
    long limit = sourceMillis + SourceFacts.MAX_CLOCK_LEAD.toMillis();
    store(new SourceFacts(false, sentMillis > limit || (receivedMillis > limit && standby.facts().clockBehind())));
  }

  private void store(SourceFacts next) {
    if (next.equals(standby.facts())) return;
    applier.put(SourceFacts.key(), next.encode());
    standby.learn(next);
  }
}
