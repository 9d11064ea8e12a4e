package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;

import nokv.spi.Environment;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("extended")
final class FollowerWarmUpTest {
  private final ManualClock clock = new ManualClock();
  private final Environment environment = clock.environment();

  @Test
  @Tag("slow")
  void aStoreWithoutClientsWarmsUpOnceAndCountsNoCommand() {
    try (var warmUp = new FollowerWarmUp(environment)) {
      clock.advance(FollowerWarmUp.DELAY);
      for (int i = 0; i < FollowerWarmUp.ROUNDS; i++) clock.advance(FollowerWarmUp.PAUSE);
      assertEquals(FollowerWarmUp.ROUNDS, warmUp.rounds());
      assertEquals(0, clock.waitingTimers());
      assertEquals(0, environment.metrics().counter("resp.commands").getCount());
    }
  }

  @Test
  void theWarmUpEndsWhenClientsCome() {
    try (var warmUp = new FollowerWarmUp(environment)) {
      clock.advance(FollowerWarmUp.DELAY);
      environment.metrics().counter("resp.commands").inc(FollowerWarmUp.ENOUGH_COMMANDS);
      clock.advance(FollowerWarmUp.DELAY);
      assertEquals(1, warmUp.rounds());
      assertEquals(0, clock.waitingTimers());
    }
  }
}
