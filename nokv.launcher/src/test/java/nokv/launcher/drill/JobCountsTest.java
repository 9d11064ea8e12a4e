package nokv.launcher.drill;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Goal: the drill notices what a faulty cluster does to jobs. */
final class JobCountsTest {
  @Test
  void theSummaryExplainsUnacknowledgedJobsAndNeverSetsThemOffAgainstLostOnes() {
    assertEquals("Jobs: 3 acknowledged, 0 lost, 0 run twice.", new JobCounts(3, 3, 0, 0).summary());
    assertEquals("Jobs: 3 acknowledged, 1 lost, 0 run twice. Another 2 ran without an acknowledgement, which is "
        + "expected: a failure can cut off the reply after the commit.", new JobCounts(3, 4, 1, 0).summary());
  }

  @Test
  void anAcknowledgedJobThatTheClusterForgotIsLostEvenIfAWorkerGotIt() {
    assertEquals(new JobCounts(3, 1, 2, 0), JobCounts.of(List.of("1", "2", "3"), List.of("1", "2"), List.of("1")));
  }

  @Test
  void aJobThatIsStoredOrDeliveredTwiceHasRunTwice() {
    assertEquals(new JobCounts(2, 2, 0, 2),
        JobCounts.of(List.of("1", "2"), List.of("1", "1", "2"), List.of("1", "2", "2")));
  }

  @Test
  void aReplyThatDidNotArriveIsNoFault() {
    assertEquals(new JobCounts(1, 2, 0, 0), JobCounts.of(List.of("1"), List.of("2"), List.of("1", "2")));
  }
}
