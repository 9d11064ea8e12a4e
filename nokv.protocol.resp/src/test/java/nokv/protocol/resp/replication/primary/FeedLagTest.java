package nokv.protocol.resp.replication.primary;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

/** Goal: the lag is the age of the oldest change that replicas may lack. */
final class FeedLagTest {
  private final FeedLag lag = new FeedLag();

  private void step(long nanos, boolean hadChanges) {
    var _ = lag.request(nanos);
    lag.onSnapshot(nanos);
    lag.onReached(hadChanges);
  }

  @Test
  void writesDuringALongStepCountFromItsSnapshot() {
    step(10, true);
    var _ = lag.request(30);
    lag.onSnapshot(30);
    assertEquals(24, lag.nanos(34));
  }

  @Test
  void idleTimeDoesNotCount() {
    step(10, true);
    step(11, false);
    assertEquals(0, lag.nanos(30));
    var _ = lag.request(30);
    assertEquals(4, lag.nanos(34));
  }
}
