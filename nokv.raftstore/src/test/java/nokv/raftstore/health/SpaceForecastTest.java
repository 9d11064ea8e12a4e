package nokv.raftstore.health;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

/** Goal: the operator learns in time that a disk fills up, and is not alarmed by a burst. */
final class SpaceForecastTest {
  private final SpaceForecast forecast = new SpaceForecast();

  private String at(long second, long freeMebibytes) {
    return String.valueOf(forecast.update(freeMebibytes << 20, 4000L << 20, second * 1_000_000_000));
  }

  @Test
  void steadyGrowthIsReportedWithTheTimeThatRemainsUntilItStops() {
    for (int second = 0; second < 600; second++) assertEquals("null", at(second, 3600 - second));
    assertEquals("has 3000 MiB left and will be full in about 50 min", at(600, 3000));
    for (int second = 601; second < 900; second++) at(second, 3000);
    assertEquals("null", at(900, 3000));
  }

  @Test
  void littleSpaceIsReportedAtOnceAndDoesNotFlap() {
    assertEquals("has 790 MiB left", at(0, 790));
    assertEquals("has 810 MiB left", at(1, 810));
    assertEquals("null", at(2, 900));
  }

  @Test
  void aFullDiskGetsNoForecast() {
    at(0, 100);
    assertEquals("is full", at(60, 0));
  }
}
