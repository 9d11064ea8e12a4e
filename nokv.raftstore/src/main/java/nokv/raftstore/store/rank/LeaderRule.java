package nokv.raftstore.store.rank;

import java.util.List;
import java.util.function.Predicate;
import nokv.raftstore.proto.Peer;
import org.jspecify.annotations.Nullable;

/*
 * Who leads a region
 *
 * The first row that fits decides. A successor is a voter that is ready and has caught up; of several, the one with the
 * best rank is chosen.
 *
 *   the leader                            the other voters                         decision
 *   is asked to leave                     there is a successor                     transfer
 *   is asked to balance                   a successor is sound                     transfer
 *   is asked either                                                                stay
 *   commits nothing                                                                step down
 *   is sound                                                                       stay
 *   is not sound                          no majority can have a better rank       stay
 *   is not sound                          no ready voter has a better rank         stay
 *   cannot write, and has waited in vain                                           step down
 *   is not sound                          a successor has a better rank            transfer
 *   is not sound                                                                   stay, and wait for that voter
 *
 * - Without a better majority, commits would wait for a bad disk under any leader, and the election would stop reads.
 * - A voter that the leader does not hear may be sound behind a broken link, so it counts towards that majority. The
 *   successor decides: it is ready only if it hears a majority that can vote.
 * - A voter may be unable to catch up because its entries are on the leader's failing disk. After the leader has stepped
 *   down, that voter can elect a peer with a longer log.
 */
/** Decides whether a leader stays, transfers its leadership or steps down. A pure function. */
public final class LeaderRule {
  /** What the leader is asked to do. */
  public enum Request {
    NONE,
    /** Placement spreads the leaders, or they gather at the primary. */
    BALANCE,
    /** A stop, a drain, the removal of the leader's peer, a merge that it cannot end, or an operator's command. */
    LEAVE
  }

  public enum Action { STAY, TRANSFER, STEP_DOWN }

  /** Why a decision was made. */
  public enum Reason {
    REQUESTED(Action.TRANSFER),
    NO_SUCCESSOR(Action.STAY),
    COMMITS_NOTHING(Action.STEP_DOWN),
    NOT_OUTRANKED(Action.STAY),
    WAITED_IN_VAIN(Action.STEP_DOWN),
    OUTRANKED(Action.TRANSFER),
    SUCCESSOR_LAGS(Action.STAY);

    public final Action action;

    Reason(Action action) {
      this.action = action;
    }
  }

  /**
   * Another voter of the region.
   *
   * @param rank null if the leader does not hear its store
   * @param isReady true if it would take over
   */
  public record Voter(Peer peer, @Nullable Rank rank, boolean isReady, boolean hasCaughtUp) {}

  /**
   * What a leader knows.
   *
   * @param others the preferred ones first. With a request, only those that it allows
   * @param hasWaited true if a ready voter of a better rank has not taken over in time
   */
  public record Facts(Rank own, List<Voter> others, Request request, boolean commitsNothing, boolean hasWaited) {
    /** Returns the facts of a request. */
    public static Facts of(Request request, Rank own, List<Voter> allowed) {
      return new Facts(own, allowed, request, false, false);
    }
  }

  /** What a leader does, and why. The successor is null unless the action is a transfer. */
  public record Decision(Reason reason, @Nullable Peer successor) {
    /** Checks that exactly the transfers have a successor. */
    public Decision {
      assert (successor != null) == (reason.action == Action.TRANSFER);
    }
  }

  private LeaderRule() {}

  public static Decision decide(Facts facts) {
    Rank own = facts.own;
    if (facts.request != Request.NONE) {
      Rank least = facts.request == Request.LEAVE ? Rank.SLOW : Rank.SOUND;
      Peer successor = best(facts.others, rank -> !rank.isWorseThan(least));
      return new Decision(successor != null ? Reason.REQUESTED : Reason.NO_SUCCESSOR, successor);
    }
    if (facts.commitsNothing) return new Decision(Reason.COMMITS_NOTHING, null);
    if (!isOutranked(own, facts.others)) return new Decision(Reason.NOT_OUTRANKED, null);
    if (facts.others.stream().noneMatch(voter -> voter.isReady && isBetter(voter, own))) {
      return new Decision(Reason.NO_SUCCESSOR, null);
    }
    if (own == Rank.CANNOT_WRITE && facts.hasWaited) return new Decision(Reason.WAITED_IN_VAIN, null);
    Peer successor = best(facts.others, own::isWorseThan);
    return new Decision(successor != null ? Reason.OUTRANKED : Reason.SUCCESSOR_LAGS, successor);
  }

  /** Returns true if a voter has a better rank than the leader, and a majority can have one. */
  public static boolean isOutranked(Rank own, List<Voter> others) {
    long better = others.stream().filter(voter -> isBetter(voter, own)).count();
    long unheard = others.stream().filter(voter -> voter.rank == null).count();
    return better > 0 && 2 * (better + unheard) > others.size() + 1;
  }

  private static boolean isBetter(Voter voter, Rank own) {
    return voter.rank != null && own.isWorseThan(voter.rank);
  }

  private static @Nullable Peer best(List<Voter> voters, Predicate<Rank> isGoodEnough) {
    for (Rank rank : Rank.values()) {
      for (Voter voter : voters) {
        if (voter.rank == rank && voter.isReady && voter.hasCaughtUp && isGoodEnough.test(rank)) return voter.peer;
      }
    }
    return null;
  }
}
