package nokv.tso;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import nokv.api.Timestamp;
import nokv.testkit.LongRun;
import nokv.tso.SimulatedServers.Variant;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a timestamp is greater than all timestamps received before its request, regardless of the faults of servers,
 * clocks and register operations.
 */
@Timeout(120)
@Execution(ExecutionMode.CONCURRENT)
final class TimestampServerTest {
  @Test
  void timestampsNeverDecreaseUnderPausesKillsClockJumpsAndLostResponses() {
    disturbed(1, LongRun.choose(60, 200));
  }

  @Tag("long")
  @Test
  void timestampsNeverDecreaseForManySeeds() {
    LongRun.forSeeds(10_000, seed -> disturbed(seed));
  }

  private static SimulatedServers disturbed(long seed) {
    var world = new SimulatedServers(seed, 2 + (int) (seed % 3), seed % 2 == 0 ? 20 : 150);
    world.run(Duration.ofSeconds(60), true);
    return world;
  }

  private static void disturbed(long from, long to) {
    long answers = 0;
    long takeovers = 0;
    for (long seed = from; seed <= to; seed++) {
      try {
        var world = disturbed(seed);
        answers += world.answers;
        takeovers += world.takeovers();
      } catch (Throwable e) {
        throw new AssertionError("seed " + seed, e);
      }
    }
    assertTrue(answers > (to - from) * 500, "only " + answers + " answers: the servers hardly served");
    assertTrue(takeovers > (to - from) * 5, "only " + takeovers + " take-overs: nothing was tested");
  }

  @Test
  void timestampsNeverDecreaseWhileLeasesAreHandedOverToPrimaries() {
    long takeovers = 0;
    for (long seed = 1; seed <= LongRun.choose(60, 5000); seed++) {
      var world = SimulatedServers.withPrimary(seed, 2 + (int) (seed % 3), seed % 2 == 0 ? 20 : 150);
      assertDoesNotThrow(() -> world.run(Duration.ofSeconds(60), true), "seed " + seed);
      takeovers += world.takeovers();
    }
    assertTrue(takeovers > 300, "only " + takeovers + " take-overs: nothing was tested");
  }

  private static void disturbedWith(Variant... variants) {
    long answers = 0;
    for (long seed = 1; seed <= LongRun.choose(20, 1000); seed++) {
      var world = seed % 2 == 0 ? SimulatedServers.withPrimary(seed, 3, 0) : new SimulatedServers(seed, 3, 0, true);
      world.vary(variants);
      assertDoesNotThrow(() -> world.run(Duration.ofSeconds(60), true), "seed " + seed);
      answers += world.answers;
    }
    assertTrue(answers > 5_000, "only " + answers + " answers: the servers hardly served");
  }

  private static void assertOldTimestampWith(Variant... variants) {
    var found = assertThrows(AssertionError.class, () -> disturbedWith(variants));
    assertTrue(found.getMessage().contains("had been answered before"), found::toString);
  }

  @Test
  void aTakeoverWaitsForTheLeaseThatTheHolderHasPublished() {
    disturbedWith(Variant.LEASES_DIFFER);
    assertOldTimestampWith(Variant.LEASES_DIFFER, Variant.LEASES_HIDDEN);
  }

  @Test
  void theWallClockEndsTheLeaseOfASuspendedServer() {
    disturbedWith(Variant.MONOTONIC_CLOCK_STOPS);
    assertOldTimestampWith(Variant.MONOTONIC_CLOCK_STOPS, Variant.WALL_CLOCK_STOPS);
  }

  @Test
  void serversThatConfirmRelyOnNoClock() {
    disturbedWith(Variant.MONOTONIC_CLOCK_STOPS, Variant.WALL_CLOCK_STOPS, Variant.CONFIRMED);
  }

  @Test
  void timestampsNeverDecreaseOrOverlapWhileWritesAreSlowOrStalled() {
    disturbedOnSlowDisks(Variant.DISKS_VARY);
    disturbedOnSlowDisks(Variant.DISKS_VARY, Variant.LEASES_DIFFER);
  }

  private static void disturbedOnSlowDisks(Variant... variants) {
    long lagging = 0;
    long takeovers = 0;
    for (long seed = 1; seed <= LongRun.choose(24, 2500); seed++) {
      int trouble = List.of(0, 20, 150).get((int) (seed % 3));
      var world = seed % 2 == 0
          ? SimulatedServers.withPrimary(seed, 3, trouble)
          : new SimulatedServers(seed, 3, trouble);
      world.vary(variants);
      assertDoesNotThrow(() -> world.run(Duration.ofSeconds(90), true), "seed " + seed);
      lagging += world.laggingAnswers;
      takeovers += world.takeovers();
    }
    assertTrue(lagging > 1_000, "only " + lagging + " timestamps from a reserve: nothing was tested");
    assertTrue(takeovers > 50, "only " + takeovers + " take-overs: nothing was tested");
  }

  @Test
  void aConfirmationNeedsALinearizableRead() {
    var found = assertThrows(AssertionError.class, () -> disturbedOnSlowDisks(Variant.DISKS_VARY, Variant.READS_STALE));
    assertTrue(found.getMessage().contains("had been answered before"), found::toString);
  }

  @ParameterizedTest
  @ValueSource(ints = {500, 1_000, 3_000, 12_000})
  void slowSyncsStopNeitherTimestampsNorTheTime(int syncMillis) {
    for (long seed = 1; seed <= 4; seed++) {
      var world = seed % 2 == 0 ? SimulatedServers.withPrimary(seed, 3, 0) : new SimulatedServers(seed, 3, 0, true);
      world.run(Duration.ofSeconds(5), false);
      world.longestGap = 0;
      world.setSyncs(Duration.ofMillis(syncMillis));
      world.proceed(Duration.ofSeconds(60));
      assertTrue(world.aheadMillis() > -4 * syncMillis - 1_000, "seed " + seed + ": " + world.aheadMillis() + " ms");
      world.setSyncs(Duration.ZERO);
      world.proceed(Duration.ofMillis(2L * syncMillis + 3_000));
      assertTrue(world.longestGap < 500_000_000, "seed " + seed + ": no timestamp for " + world.longestGap + " ns");
      assertEquals(0, world.aheadMillis(), 200.0, "seed " + seed);
      assertEquals(List.of(), world.clockReports(), "seed " + seed);
    }
  }

  private static SimulatedServers withAccurateClocks(long seed) {
    var world = seed % 2 == 0 ? SimulatedServers.withPrimary(seed, 3, 0) : new SimulatedServers(seed, 3, 0, true);
    world.run(Duration.ofSeconds(5), false);
    return world;
  }

  /** Timestamps decide about expiry, so entries would expire late or early otherwise. */
  @ParameterizedTest
  @ValueSource(ints = {300, 500, 700, 1_000, 1_300, 1_700})
  void timestampsKeepUpWithTheTimeOnSlowDisksAndATakeoverDoesNotJumpAhead(int syncMillis) {
    for (long seed = 1; seed <= 6; seed++) {
      var world = withAccurateClocks(seed);
      world.setSyncs(Duration.ofMillis(syncMillis));
      world.proceed(Duration.ofMillis(6L * syncMillis + 1_000));
      world.greatestLagMillis = 0;
      world.proceed(Duration.ofMillis(30_000 + 777 * seed));
      assertTrue(world.greatestLagMillis < 20, "seed " + seed + ": " + world.greatestLagMillis + " ms behind");
      world.setSyncs(Duration.ZERO);
      if (seed % 2 == 0) world.switchPrimary(seed == 2 ? 0 : 800);
      else world.killActiveServer();
      world.proceed(Duration.ofSeconds(2));
      assertEquals(2, world.takeovers(), "seed " + seed);
      assertTrue(world.greatestLeadMillis < 20, "seed " + seed + ": " + world.greatestLeadMillis + " ms ahead");
    }
  }

  @Test
  void aTakeoverIsQuickAgainAfterSlowDisksAndAfterASingleStall() {
    for (long seed = 1; seed <= 8; seed++) {
      var world = withAccurateClocks(seed);
      boolean stall = seed > 4;
      world.setSyncs(Duration.ofSeconds(6));
      world.proceed(Duration.ofMillis(stall ? 400 : 40_000));
      world.setSyncs(Duration.ZERO);
      world.proceed(Duration.ofSeconds(stall ? 6 : 45));
      long millis = seed % 2 == 0 ? world.switchPrimary(800) : world.killActiveServer();
      assertTrue(millis < 2 * SimulatedServers.LEASE.toMillis(), "seed " + seed + ": " + millis + " ms");
    }
  }

  @Test
  void timestampsGoOnBelowTheCeilingWhileAllDisksAreStalled() {
    var world = SimulatedServers.withPrimary(1, 3, 0);
    world.run(Duration.ofSeconds(5), false);
    long ceiling = world.value(TimestampServer.CEILING);
    world.setSyncs(Duration.ofHours(1));
    world.proceed(Duration.ofMinutes(2));
    assertTrue(world.value(TimestampServer.CEILING) - ceiling < Timestamp.of(500, 0));
    assertTrue(world.issued.getLast() < world.value(TimestampServer.CEILING));
    long before = world.answers;
    world.proceed(Duration.ofSeconds(1));
    assertTrue(world.answers > before);
  }

  @Test
  void serversStartAndTakeOverOnSlowDisks() {
    for (long seed = 1; seed <= 10; seed++) {
      var world = seed % 2 == 0 ? SimulatedServers.withPrimary(seed, 3, 0) : new SimulatedServers(seed, 3, 0, true);
      world.setSyncs(Duration.ofSeconds(3));
      world.run(Duration.ofSeconds(60), false);
      long millis = seed % 2 == 0 ? world.switchPrimary(800) : world.killActiveServer();
      assertTrue(millis < 20_000, "seed " + seed + ": " + millis + " ms");
    }
  }

  @Test
  void aPlannedSwitchWaitsForNoLeaseAndKeepsTheTime() {
    for (long seed = 1; seed <= 20; seed++) {
      var world = SimulatedServers.withPrimary(seed, 3, 0);
      world.run(Duration.ofSeconds(2), false);
      for (int round = 0; round < 20; round++) {
        long millis = world.switchPrimary(0);
        assertTrue(millis < 100, "seed " + seed + ": " + millis + " ms");
        world.proceed(Duration.ofMillis(300));
      }
      assertTrue(world.aheadMillis() < 100, "seed " + seed + ": " + world.aheadMillis() + " ms ahead");
    }
  }

  @Test
  void theServersFollowWhenARunningClusterLosesAndGetsItsPrimary() {
    for (long seed = 1; seed <= 10; seed++) {
      var world = SimulatedServers.withPrimary(seed, 3, 0);
      world.run(Duration.ofSeconds(2), false);
      world.setPrimary(-1);
      world.proceed(Duration.ofSeconds(3));
      assertTrue(world.serves(0) && world.longestGap < 500_000_000, "the holder goes on, seed " + seed);

      world.stopClients();
      world.proceed(Duration.ofSeconds(30));
      int operations = world.registerOperations;
      world.proceed(Duration.ofSeconds(5));
      assertEquals(operations, world.registerOperations, "without a primary, all become idle, seed " + seed);

      world.setPrimary(2);
      world.proceed(Duration.ofSeconds(2));
      assertTrue(world.serves(2), "the primary takes over without a request, seed " + seed);
      assertEquals(2, world.askFrom(0));

      world.setPrimary(-1);
      world.resumeClients();
      assertTrue(world.killActiveServer() < 2500, "any server takes over, seed " + seed);
    }
  }

  @Test
  void aStopDoesNotAddThePauseOfTheLeaseToThatOfTheLeaders() {
    for (long seed = 1; seed <= 50; seed++) {
      var world = SimulatedServers.withPrimary(seed, 3, 0);
      world.run(Duration.ofMillis(2000 + 7 * seed), false);
      long millis = world.stopFormerPrimary();
      assertTrue(millis >= 100 && millis < 300, "seed " + seed + ": " + millis + " ms");
      world.proceed(Duration.ofMillis(100));
      assertEquals(2, world.takeovers(), "seed " + seed);
    }
  }

  @Test
  void theLeaseOfAKilledPrimaryEndsDuringTheElection() {
    for (long seed = 1; seed <= 50; seed++) {
      var world = SimulatedServers.withPrimary(seed, 3, 0);
      world.run(Duration.ofMillis(2000 + 7 * seed), false);
      long millis = world.switchPrimary(800);
      assertTrue(millis < 1200, "seed " + seed + ": " + millis + " ms");
    }
  }

  @Test
  @Tag("extended")
  void pausesAndLateResponsesAreNotReportedAsDifferencesOfTheClocks() {
    for (long seed = 1; seed <= 100; seed++) {
      var world = new SimulatedServers(seed, 2 + (int) (seed % 3), seed % 2 == 0 ? 20 : 150, true);
      world.run(Duration.ofSeconds(60), true);
      assertEquals(List.of(), world.clockReports(), "seed " + seed);
    }
  }

  @Test
  void everyServerReportsThatItsClockDiffers() {
    for (long seed = 1; seed <= 10; seed++) {
      var world = new SimulatedServers(seed, 3, 0, true);
      world.run(Duration.ofSeconds(5), false);
      world.scatterClocks();
      world.proceed(Duration.ofSeconds(5));
      assertEquals(3, world.clockReports().size(), "seed " + seed + ": " + world.clockReports());
    }
  }

  @Test
  void withoutFaultsASingleServerServesPermanently() {
    for (long seed = 1; seed <= 20; seed++) {
      var world = new SimulatedServers(seed, 4, 0);
      world.run(Duration.ofSeconds(60), false);
      assertEquals(1, world.takeovers(), "seed " + seed);
      assertTrue(world.longestGap < 3_000_000_000L, "seed " + seed + ": no timestamp for " + world.longestGap + " ns");
    }
  }

  @Test
  void anotherServerTakesOverWithinTwoLeasesOfAKill() {
    for (long seed = 1; seed <= 100; seed++) {
      var world = new SimulatedServers(seed, 4, 0);
      world.run(Duration.ofSeconds(5), false);
      for (int kill = 0; kill < 3; kill++) {
        long millis = world.killActiveServer();
        assertTrue(millis < 2 * SimulatedServers.LEASE.toMillis(),
            "seed " + seed + ", kill " + kill + ": " + millis + " ms");
        world.proceed(Duration.ofSeconds(2));
      }
    }
  }

  /** Otherwise a backup or a feed would be refused although the cluster has lost nothing. */
  @Test
  void noTimestampLiesInAGap() {
    long gaps = 0;
    for (long seed = 1; seed <= LongRun.choose(70, 2000); seed++) {
      var world = new SimulatedServers(seed, 3, 50);
      world.run(Duration.ofSeconds(30), true);
      gaps += checkGaps(world, seed);
    }
    assertTrue(gaps > 0);
  }

  /** Returns the number of gaps. */
  private static long checkGaps(SimulatedServers world, long seed) {
    long gaps = world.value("tso.gaps");
    for (long gap = 1; gap <= gaps; gap++) {
      long from = world.value("tso.gap." + gap + ".from");
      long to = world.value("tso.gap." + gap + ".to");
      assertTrue(from == 0 || world.issued.stream().noneMatch(each -> from < each && each <= to), "seed " + seed);
    }
    return gaps;
  }

  /** In these histories, a server still notes its gap when its successor does. */
  @Test
  void twoServersNeverShareTheRecordOfAGap() {
    for (long seed : List.of(330L, 1696L)) {
      var world = SimulatedServers.withPrimary(seed, 3, 50);
      world.run(Duration.ofSeconds(60), true);
      assertTrue(checkGaps(world, seed) > 1);
    }
  }

  @Test
  void idleServersReplicateNothingAndServeTheNextRequest() {
    for (long seed = 1; seed <= 100; seed++) {
      var world = new SimulatedServers(seed, 4, 0);
      world.run(Duration.ofSeconds(5), false);
      world.stopClients();
      world.proceed(Duration.ofSeconds(15));
      int before = world.registerOperations;
      world.proceed(Duration.ofMinutes(10));
      assertEquals(before, world.registerOperations, "seed " + seed);
      long millis = world.resumeClients();
      assertTrue(millis < 2 * SimulatedServers.LEASE.toMillis(), "seed " + seed + ": " + millis + " ms");
    }
  }

  /** Method: a request every two seconds, and now and then a new client that tries the other servers first. */
  @Test
  void rareRequestsCostOneRenewalEachAndNewClientsCauseNoTakeover() {
    for (long seed = 1; seed <= 20; seed++) {
      var world = new SimulatedServers(seed, 4, 0);
      world.run(Duration.ofSeconds(5), false);
      world.stopClients();
      int holder = world.askFrom(0);
      world.proceed(Duration.ofSeconds(15));
      int before = world.registerOperations;
      for (int request = 0; request < 20; request++) {
        assertEquals(holder, world.askFrom(holder));
        world.proceed(Duration.ofSeconds(2));
      }
      assertEquals(20, world.registerOperations - before, "seed " + seed);
      for (int request = 0; request < 20; request++) {
        assertEquals(holder, world.askFrom(holder));
        if (request % 4 == 0) assertEquals(holder, world.askFrom((holder + 1) % 4));
        world.proceed(Duration.ofSeconds(2));
      }
      assertEquals(1, world.takeovers(), "seed " + seed);
    }
  }

  /** Monotonic clocks are up to a twentieth too fast or too slow here. */
  @Test
  void theTimeStaysSteadyWhenServersWithWrongClocksTakeOver() {
    for (long seed = 1; seed <= 50; seed++) {
      var world = new SimulatedServers(seed, 4, 0);
      world.run(Duration.ofSeconds(5), false);
      world.scatterClocks();
      long ahead = world.aheadMillis();
      for (int kill = 0; kill < 3; kill++) {
        world.proceed(Duration.ofSeconds(3));
        world.killActiveServer();
      }
      world.proceed(Duration.ofSeconds(3));
      assertEquals(ahead, world.aheadMillis(), 3.0 * SimulatedServers.LEASE.toMillis(), "seed " + seed);
    }
  }

  @Test
  void takeoversDoNotMoveTimestampsAwayFromTheClock() {
    for (long seed = 1; seed <= 20; seed++) {
      var world = new SimulatedServers(seed, 4, 0);
      world.run(Duration.ofSeconds(5), false);
      for (int kill = 0; kill < 3; kill++) {
        world.killActiveServer();
        world.proceed(Duration.ofSeconds(3));
      }
      // The clocks of the four servers differ by up to five seconds in either direction.
      assertTrue(world.aheadMillis() < 5_000 + 2 * SimulatedServers.LEASE.toMillis(),
          "seed " + seed + ": " + world.aheadMillis() + " ms");
    }
  }
}
