package nokv.raftstore.store.rank;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.store.rank.LeaderRule.Action;
import nokv.raftstore.store.rank.LeaderRule.Decision;
import nokv.raftstore.store.rank.LeaderRule.Facts;
import nokv.raftstore.store.rank.LeaderRule.Reason;
import nokv.raftstore.store.rank.LeaderRule.Request;
import nokv.raftstore.store.rank.LeaderRule.Voter;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Goal: the rule decides as its table says. Method: examples of each row, and the promises of the rule for all facts
 * that a region of up to four voters can have.
 */
final class LeaderRuleTest {
  /** A voter is a rank or UNHEARD, and may be marked as one that /declines or /lags. The first is on store 2. */
  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      SOUND        | SLOW SOUND                   | LEAVE   |         | REQUESTED       | 3
      SLOW         | CANNOT_WRITE SLOW            | LEAVE   |         | REQUESTED       | 3
      SOUND        | SLOW SOUND/lags              | LEAVE   |         | REQUESTED       | 2
      CANNOT_WRITE | CANNOT_WRITE SOUND/lags      | LEAVE   |         | NO_SUCCESSOR    | 0
      SOUND        | SOUND SOUND                  | BALANCE |         | REQUESTED       | 2
      SLOW         | SLOW SOUND/declines          | BALANCE |         | NO_SUCCESSOR    | 0
      SOUND        | SOUND SOUND                  | NONE    | stalled | COMMITS_NOTHING | 0
      SOUND        | SOUND SOUND                  | NONE    |         | NOT_OUTRANKED   | 0
      SLOW         | SLOW SLOW                    | NONE    |         | NOT_OUTRANKED   | 0
      SLOW         | SOUND SLOW                   | NONE    |         | NOT_OUTRANKED   | 0
      SLOW         | SOUND                        | NONE    |         | NOT_OUTRANKED   | 0
      CANNOT_WRITE | UNHEARD UNHEARD              | NONE    | waited  | NOT_OUTRANKED   | 0
      CANNOT_WRITE | SOUND/declines UNHEARD       | NONE    | waited  | NO_SUCCESSOR    | 0
      CANNOT_WRITE | SOUND/lags UNHEARD           | NONE    | waited  | WAITED_IN_VAIN  | 0
      CANNOT_WRITE | SLOW SOUND                   | NONE    |         | OUTRANKED       | 3
      CANNOT_WRITE | SLOW SOUND/lags              | NONE    |         | OUTRANKED       | 2
      SLOW         | UNHEARD SOUND                | NONE    | waited  | OUTRANKED       | 3
      SLOW         | SLOW SOUND SOUND SOUND       | NONE    |         | OUTRANKED       | 3
      SLOW         | SLOW SLOW SOUND SOUND        | NONE    |         | NOT_OUTRANKED   | 0
      SLOW         | SOUND/lags SOUND/lags        | NONE    | waited  | SUCCESSOR_LAGS  | 0
      CANNOT_WRITE | SOUND/lags SOUND/declines    | NONE    |         | SUCCESSOR_LAGS  | 0
      """)
  void eachRowDecidesAsTheTableSays(Rank own, String others, Request request, @Nullable String state, Reason reason,
      long successor) {
    var voters = new ArrayList<Voter>();
    for (String word : others.split(" ", -1)) {
      Rank rank = word.equals("UNHEARD") ? null : Rank.valueOf(word.replaceAll("/.*", ""));
      voters.add(new Voter(peer(voters.size() + 2), rank, rank != null && !word.endsWith("/declines"),
          !word.endsWith("/lags")));
    }
    assertEquals(new Decision(reason, successor == 0 ? null : peer(successor)),
        LeaderRule.decide(new Facts(own, voters, request, "stalled".equals(state), "waited".equals(state))));
  }

  @Test
  void thePromisesHoldForAllFacts() {
    var reasons = EnumSet.noneOf(Reason.class);
    for (int count = 0; count <= 3; count++) {
      for (int code = 0; code < 1 << (4 * count); code++) {
        for (Rank own : Rank.values()) {
          for (Request request : Request.values()) {
            for (int flags = 0; flags < 4; flags++) {
              reasons.add(check(new Facts(own, voters(count, code), request, flags % 2 == 1, flags >= 2)));
            }
          }
        }
      }
    }
    assertEquals(EnumSet.allOf(Reason.class), reasons);
  }

  /** Each voter takes four bits of the code. */
  private static List<Voter> voters(int count, int code) {
    var voters = new ArrayList<Voter>();
    for (int i = 0; i < count; i++) {
      int bits = code >> (4 * i);
      Rank rank = bits % 4 == 3 ? null : Rank.values()[bits % 4];
      voters.add(new Voter(peer(i + 2), rank, (bits & 4) != 0, (bits & 8) != 0));
    }
    return voters;
  }

  private static Reason check(Facts facts) {
    Decision decision = LeaderRule.decide(facts);
    Action action = decision.reason().action;
    boolean isAsked = facts.request() != Request.NONE;
    if (decision.successor() instanceof Peer peer) checkSuccessor(facts, peer);
    if (action == Action.STEP_DOWN) {
      assertTrue(!isAsked && (facts.commitsNothing() || facts.own() == Rank.CANNOT_WRITE && facts.hasWaited()),
          facts::toString);
    }
    if (isAsked || facts.commitsNothing()) return decision.reason();
    if (facts.others().stream().noneMatch(voter -> isBetter(voter, facts.own()))) {
      assertEquals(Action.STAY, action, facts::toString);
    } else
      if (facts.others().size() > 1
          && facts.others().stream().allMatch(voter -> canLead(voter) && isBetter(voter, facts.own()))) {
            assertTrue(action != Action.STAY, facts::toString);
          }
    return decision.reason();
  }

  private static void checkSuccessor(Facts facts, Peer peer) {
    Voter successor = facts.others().stream().filter(voter -> voter.peer().equals(peer)).findFirst().orElseThrow();
    Rank rank = Objects.requireNonNull(successor.rank());
    assertTrue(canLead(successor), facts::toString);
    assertNotEquals(Rank.CANNOT_WRITE, rank, facts::toString);
    assertTrue(facts.request() != Request.NONE || facts.own().isWorseThan(rank), facts::toString);
    assertTrue(facts.request() != Request.BALANCE || rank == Rank.SOUND, facts::toString);
    assertTrue(facts.others().stream().noneMatch(voter -> canLead(voter) && isBetter(voter, rank)), facts::toString);
  }

  private static boolean canLead(Voter voter) {
    return voter.isReady() && voter.hasCaughtUp();
  }

  private static boolean isBetter(Voter voter, Rank than) {
    return voter.rank() instanceof Rank rank && than.isWorseThan(rank);
  }

  private static Peer peer(long store) {
    return Peer.newBuilder().setStoreId(store).setPeerId(100 + store).build();
  }
}
