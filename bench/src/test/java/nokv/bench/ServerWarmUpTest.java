package nokv.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.function.DoubleSupplier;
import org.junit.jupiter.api.Test;

/** Goal: a warm-up ends when the compilers are quiet, or at its limit. Method: simulated rounds of a second. */
final class ServerWarmUpTest {
  private int seconds;

  private ServerWarmUp.Outcome warmUp(DoubleSupplier compilerSeconds) throws Exception {
    return new ServerWarmUp(60).run(() -> seconds, compilerSeconds, () -> seconds++);
  }

  @Test
  void itEndsWhenTheCompilersAreQuiet() throws Exception {
    assertEquals(new ServerWarmUp.Outcome(25, 0), warmUp(() -> Math.min(seconds, 20)));
  }

  @Test
  void gapsBetweenCompilationsDoNotEndIt() throws Exception {
    assertEquals(new ServerWarmUp.Outcome(60, 0.2), warmUp(() -> Math.floorDiv(seconds, 5)));
  }
}
