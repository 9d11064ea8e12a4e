package nokv.raftstore.store.loop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.internal.TxnOptions;
import nokv.testkit.Simulation;
import org.junit.jupiter.api.Test;

/** Goal: a round does its work after its events, and a defect stops the loop. Method: the loop alone, in one thread. */
class StoreLoopTest {
  private final Simulation world = new Simulation(1);
  private final Environment environment = world.start().environment();
  private final List<String> seen = new ArrayList<>();
  private final StoreLoop loop = new StoreLoop(1, environment, environment.io(), environment.timer(),
      StoreOptions.of("raft", Options.parse("raft", StoreOptions.DECLARED, Map.of("mailbox_size", "64KiB")),
          TxnOptions.of(NodeConfig.embedded("unused"))),
      () -> seen.add("end of round"), reason -> seen.add("stopped"));

  private void run() {
    while (world.runTask()) {}
  }

  @Test
  void theWorkOfARoundFollowsAllItsEvents() {
    loop.post(() -> loop.atEndOfRound(() -> seen.add("work")));
    loop.post(() -> seen.add("event"));
    run();
    assertEquals(List.of("event", "work", "end of round"), seen);
  }

  @Test
  void ticksThatAreLeftOutCountAndWorkEndsTheGap() {
    var gap = new int[] {10};
    loop.startTicks(() -> {
      seen.add("tick " + loop.ticksRun());
      return gap[0];
    });
    pass(700);
    assertEquals(14, loop.ticksRun());
    gap[0] = 1;
    loop.post(loop::resumeTicks);
    pass(110);
    assertEquals(List.of("tick 1", "tick 11", "tick 15", "tick 16"),
        seen.stream().filter(each -> each.startsWith("tick")).toList());
  }

  private void pass(long millis) {
    for (long end = world.nanos() + millis * 1_000_000; world.nanos() < end;) {
      if (!world.runTask()) world.advanceToNextTimer(Duration.ofMillis(1));
    }
  }

  @Test
  void anExceptionStopsAllFurtherWork() {
    loop.post(() -> {
      throw new IllegalStateException("a defect");
    });
    assertThrows(IllegalStateException.class, this::run);
    loop.post(() -> loop.atEndOfRound(() -> seen.add("work")));
    run();
    assertEquals(List.of("stopped"), seen);
    assertTrue(loop.stopReason().error().hasReadOnly());
  }

  @Test
  void externalEventsAreRefusedWhileTooManyArePending() {
    assertTrue(loop.offer(70_000, () -> seen.add("first")));
    assertFalse(loop.offer(1, () -> seen.add("second")));
    run();
    assertTrue(loop.offer(1, () -> seen.add("third")));
  }

  @Test
  void heartbeatsHaveRoomWhenNewWorkIsRefused() {
    assertTrue(loop.offer(200 << 10, () -> {}));
    assertFalse(loop.offer(100, () -> {}));
    int urgent = 0;
    while (urgent < 10_000 && loop.offerUrgent(100, () -> {})) urgent++;
    assertTrue(urgent > 1000 && urgent < 10_000, urgent + " messages");
  }
}
