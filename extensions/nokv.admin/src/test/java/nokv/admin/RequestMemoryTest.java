package nokv.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import nokv.api.BusyException;
import nokv.testkit.Await;
import org.junit.jupiter.api.Test;

final class RequestMemoryTest {
  private static final int MIB = 1 << 20;

  private static void use(RequestMemory memory, long bytes) {
    try (var reservation = memory.reservation()) {
      reservation.acquire(bytes);
    }
  }

  @Test
  void requestsHoldNoMoreThanTheLimitAndAResponseCountsUntilItIsSent() {
    var memory = new RequestMemory(16 * MIB, Duration.ZERO);
    try (var first = memory.reservation()) {
      first.acquire(10 * MIB);
      assertThrows(BusyException.class, () -> use(memory, 7 * MIB));
      first.keep(9 * MIB);
      use(memory, 7 * MIB);
      first.keep(20 * MIB);
      assertThrows(BusyException.class, () -> use(memory, 1));
      use(memory, 0);
    }
    use(memory, Long.MAX_VALUE);
  }

  @Test
  void aFullQueueRefusesAtOnceButSmallRequestsPassIt() throws InterruptedException {
    var memory = new RequestMemory(16 * MIB, Duration.ofHours(1));
    var waiting = new ArrayList<Thread>();
    try (var largest = memory.reservation()) {
      largest.acquire(Long.MAX_VALUE);
      for (int i = 0; i < RequestMemory.MAX_WAITING; i++) {
        waiting.add(Thread.ofPlatform().daemon().start(() -> use(memory, 8 * MIB)));
      }
      Await.until("all wait", () -> waiting.stream().allMatch(each -> each.getState() == Thread.State.TIMED_WAITING));
      assertThrows(BusyException.class, () -> use(memory, 8 * MIB));
      use(memory, MIB);
    }
    for (Thread each : waiting) each.join();
  }

  @Test
  void theStructureOfABodyCountsButNotPunctuationInItsTexts() {
    long plain = RequestMemory.parsedBytes("[\"aaaaaaaa\",1]".getBytes(UTF_8));
    assertEquals(plain, RequestMemory.parsedBytes("[\"\\\"{[:,\\\\\",1]".getBytes(UTF_8)));
    assertTrue(RequestMemory.parsedBytes("[[[[[[[]]]]]]]".getBytes(UTF_8)) > 2 * plain);
  }
}
