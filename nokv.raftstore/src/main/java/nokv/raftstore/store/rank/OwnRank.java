package nokv.raftstore.store.rank;

import java.util.EnumMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/*
 * How a store turns its symptoms into a rank
 *
 * The store announces a symptom to the others at once, so that none of them sends it a leader. It hands its own leaders
 * over only when the symptom has lasted for its delay. One slow sync therefore moves nothing. And if all disks become
 * slow together, each store knows that of the others before it would act.
 *
 * The rank improves in steps. A store that can write again is slow until its recovery time has passed, so it can
 * already relieve a leader that cannot write. A relapse soon after a recovery doubles the recovery time. The store
 * announces each step a little later than it takes it. If all disks recover together, no store then finds the others
 * better than itself.
 */
/** The rank of this store. Updated by the store loop; {@link #status} is thread-safe. */
public final class OwnRank {
  /** Election timeouts for which a store must have been able to write before it counts as merely slow. */
  private static final int WRITABLE_ELECTIONS = 1;
  /** Election timeouts by which the announcement of a better rank is delayed. */
  private static final int ANNOUNCEMENT_ELECTIONS = 3;
  private static final int MAX_DOUBLINGS = 4;
  private static final long NEVER = Long.MIN_VALUE / 2;
  private static final Status SOUND = new Status(Rank.SOUND, null, "");

  /**
   * The rank by which the store acts.
   *
   * @param cause the symptom from which the store recovers last; null if it is sound
   * @param reason for the operator; empty if the store is sound
   */
  public record Status(Rank rank, @Nullable Symptom cause, String reason) {}

  private final int electionTicks;
  /** The present symptoms, each with the tick since which it has lasted. */
  private final Map<Symptom, Long> sinceTicks = new EnumMap<>(Symptom.class);
  private volatile Status status = SOUND;
  private @Nullable Symptom cause;
  private long writableTick = NEVER;
  private long recoveryTicks;
  private long recoveryEndTick = NEVER;
  private int doublings;

  public OwnRank(int electionTicks) {
    this.electionTicks = electionTicks;
  }

  public Status status() {
    return status;
  }

  /** Records the present symptoms. Returns the rank to announce, which is never better than that of the status. */
  public Rank update(Set<Symptom> found, long tick) {
    if (tick >= recoveryEndTick) cause = null;
    sinceTicks.keySet().retainAll(found);
    Rank measured = Rank.SOUND;
    Symptom worst = null;
    for (Symptom symptom : found) {
      measured = measured.worse(symptom.rank);
      long lasted = tick - sinceTicks.computeIfAbsent(symptom, first -> tick);
      if (lasted < (long) symptom.delayElections * electionTicks) continue;
      restartRecovery(symptom, tick);
      if (worst == null || symptom.compareTo(worst) < 0) worst = symptom;
    }
    status = cause == null
        ? SOUND
        : new Status(rankAt(tick), cause, worst != null ? worst.text : "it has lately found that " + cause.text);
    assert worst == null || !worst.rank.isWorseThan(status.rank) : "a lasting symptom lowers the rank";
    return measured.worse(rankAt(tick - (long) ANNOUNCEMENT_ELECTIONS * electionTicks));
  }

  private Rank rankAt(long tick) {
    return tick < writableTick ? Rank.CANNOT_WRITE : tick < recoveryEndTick ? Rank.SLOW : Rank.SOUND;
  }

  private void restartRecovery(Symptom symptom, long tick) {
    if (cause == null) {
      boolean isRelapse = tick - recoveryEndTick < 2 * recoveryTicks;
      doublings = isRelapse ? Math.min(MAX_DOUBLINGS, doublings + 1) : 0;
    }
    if (symptom.rank == Rank.CANNOT_WRITE) writableTick = tick + (long) WRITABLE_ELECTIONS * electionTicks;
    long ticks = ((long) symptom.recoveryElections * electionTicks) << doublings;
    if (tick + ticks <= recoveryEndTick) return;
    cause = symptom;
    recoveryTicks = ticks;
    recoveryEndTick = tick + ticks;
  }
}
