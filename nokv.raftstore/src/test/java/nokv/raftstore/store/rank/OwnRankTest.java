package nokv.raftstore.store.rank;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Goal: a rank worsens quickly and improves slowly. Method: symptoms tick by tick; a tick is an election timeout. */
final class OwnRankTest {
  private final OwnRank own = new OwnRank(1);
  private long tick = 1000;
  private Rank announced = Rank.SOUND;

  private Rank pass(int ticks, Symptom... symptoms) {
    for (int i = 0; i < ticks; i++) announced = own.update(Set.of(symptoms), ++tick);
    return own.status().rank();
  }

  private int ticksUntilSound() {
    int ticks = 1;
    while (pass(1) != Rank.SOUND) assertTrue(++ticks < 10_000);
    return ticks;
  }

  @Test
  void oneSlowSyncIsAnnouncedButMovesNoLeader() {
    assertEquals(Rank.SOUND, pass(5, Symptom.SLOW_LOG));
    assertEquals(Rank.SLOW, announced);
    assertEquals(Rank.SOUND, pass(1));
    assertEquals(Rank.SOUND, announced);
    assertEquals(Rank.SOUND, pass(5, Symptom.SLOW_LOG));
    assertEquals(Rank.SLOW, pass(1, Symptom.SLOW_LOG));
  }

  @Test
  void aStoreThatCannotWriteKnowsItAtOnceAndRecoversInSteps() {
    assertEquals(Rank.CANNOT_WRITE, pass(1, Symptom.NEARLY_FULL, Symptom.FULL));
    assertEquals("its disk is full", own.status().reason());
    assertEquals(Rank.SLOW, pass(1));
    assertEquals("it has lately found that its disk is full", own.status().reason());
    assertEquals(24, ticksUntilSound());
    assertEquals("", own.status().reason());
  }

  @Test
  void relapsesDoubleTheRecoveryUpToALimitUntilTheStoreHasStayedSound() {
    for (int expected : List.of(25, 50, 100, 200, 400, 400)) {
      pass(1, Symptom.HANGING);
      assertEquals(expected, ticksUntilSound());
    }
    pass(800);
    pass(1, Symptom.HANGING);
    assertEquals(25, ticksUntilSound());
  }

  @Test
  void aSymptomWithAShortRecoveryDoesNotShortenALongerOne() {
    pass(1, Symptom.SLOW_READS);
    pass(1, Symptom.HANGING);
    assertEquals(499, ticksUntilSound());
  }

  @Test
  void eachImprovementIsAnnouncedAfterItHasTakenEffect() {
    pass(1, Symptom.FULL);
    assertEquals(Rank.SLOW, pass(3));
    assertEquals(Rank.CANNOT_WRITE, announced);
    pass(1);
    assertEquals(Rank.SLOW, announced);
    assertEquals(Rank.SOUND, pass(23));
    assertEquals(Rank.SLOW, announced);
    pass(1);
    assertEquals(Rank.SOUND, announced);
  }
}
