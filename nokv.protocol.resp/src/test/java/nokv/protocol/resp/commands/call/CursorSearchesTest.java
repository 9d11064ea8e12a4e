package nokv.protocol.resp.commands.call;

import static nokv.protocol.resp.commands.call.CursorSearches.STEP_POSITIONS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Test;

/** Goal: every search for a forgotten cursor ends. Method: room for one search, and numbers as the positions. */
final class CursorSearchesTest {
  private final ManualClock clock = new ManualClock();
  private final CursorSearches searches = new CursorSearches(1, clock);
  private int size = 3 * STEP_POSITIONS;

  private final ScanCursors.Elements numbers = new ScanCursors.Elements() {
    @Override
    public void visit(byte[] start, Predicate<byte[]> visitor) {
      for (int i = start.length == 0 ? 0 : ByteBuffer.wrap(start).getInt(); i < size; i++) {
        if (!visitor.test(ByteBuffer.allocate(Integer.BYTES).putInt(i).array())) return;
      }
    }

    @Override
    public long size(long sinceMillis) {
      return size;
    }
  };

  private boolean ends(int sought) {
    return searches.search(sought, numbers, position -> ByteBuffer.wrap(position).getInt() == sought, 0) != null;
  }

  @Test
  void moreSearchesThanFitEndInTurn() {
    var waiting = new ArrayList<>(IntStream.range(size - 5, size).boxed().toList());
    for (int round = 0; round < 15; round++) waiting.removeIf(this::ends);
    assertEquals(List.of(), waiting);
  }

  @Test
  void anAbandonedSearchLosesItsPlace() {
    assertFalse(ends(size - 1));
    clock.advance(Duration.ofNanos(CursorSearches.IDLE_NANOS));
    assertEquals(List.of(false, false, true), List.of(ends(size - 2), ends(size - 2), ends(size - 2)));
  }

  @Test
  void aSearchOvertakesAscendingNames() {
    for (int calls = 0; !ends(-1); calls++) {
      assertTrue(calls < 20, "no end");
      size += 2 * STEP_POSITIONS;
    }
  }
}
