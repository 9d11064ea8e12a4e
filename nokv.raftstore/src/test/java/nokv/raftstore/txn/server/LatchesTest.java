package nokv.raftstore.txn.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import nokv.raftstore.key.RegionOrderedKey;
import org.junit.jupiter.api.Test;

class LatchesTest {
  private static final int KEYS = 12;

  private record Command(BitSet covered, CompletableFuture<Latches.LatchRequest<Command>> held) {}

  @Test
  void aCommandWaitsExactlyWhileAnEarlierOneOverlapsIt() {
    var random = new SplittableRandom(1);
    var latches = new Latches<Command>();
    var commands = new ArrayList<Command>();
    for (int step = 0; step < 5_000; step++) {
      if (random.nextInt(12) >= commands.size()) {
        commands.add(acquire(latches, random));
      } else {
        int ending = random.nextInt(commands.size());
        if (commands.get(ending).held.isDone()) latches.release(commands.remove(ending).held.resultNow());
      }
      var earlier = new BitSet();
      for (Command command : commands) {
        assertEquals(!earlier.intersects(command.covered), command.held.isDone(), "step " + step);
        earlier.or(command.covered);
      }
    }
  }

  /** A full disk or a new leader refuses all commands of a hot key, each on the thread that gives it the latch. */
  @Test
  void anyNumberOfWaitingCommandsCanBeRefusedInTurn() {
    var latches = new Latches<Command>();
    var hotKey = List.of(new RegionOrderedKey(0, new byte[] {1}));
    var first = new CompletableFuture<Latches.LatchRequest<Command>>();
    latches.acquire(new Latches.LatchRequest<>(hotKey, List.of(), null, first::complete));
    for (int i = 0; i < 100_000; i++)
      latches.acquire(new Latches.LatchRequest<>(hotKey, List.of(), null, latches::release));
    latches.release(first.resultNow());
    assertFalse(latches.isRequested(hotKey.getFirst()));
  }

  private static Command acquire(Latches<Command> latches, SplittableRandom random) {
    var command = new Command(new BitSet(), new CompletableFuture<>());
    var keys = new ArrayList<RegionOrderedKey>();
    var ranges = new ArrayList<FamilyRange>();
    for (int left = random.nextInt(4); left > 0; left--) {
      int family = random.nextInt(2);
      int from = random.nextInt(KEYS);
      int to = random.nextInt(4) == 0 ? random.nextInt(from, KEYS) + 1 : from + 1;
      byte[] start = {(byte) from};
      if (to == from + 1) keys.add(new RegionOrderedKey(family, start));
      else ranges.add(new FamilyRange(family, start, to == KEYS ? null : new byte[] {(byte) to}));
      command.covered.set(family * KEYS + from, family * KEYS + to);
    }
    latches.acquire(new Latches.LatchRequest<>(keys, ranges, null, command.held::complete));
    return command;
  }
}
