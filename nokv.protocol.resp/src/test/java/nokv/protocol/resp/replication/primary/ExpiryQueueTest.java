package nokv.protocol.resp.replication.primary;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

final class ExpiryQueueTest {
  /** More than fit: an expiry takes over 200 bytes. */
  private static final int KEYS = 350_000;

  private final ExpiryQueue queue = new ExpiryQueue();

  private static byte[] key(long number) {
    return ByteBuffer.allocate(Long.BYTES).putLong(number).array();
  }

  /** Adds the keys that expire from a time on, in any order, like a scan of the store. */
  private void scan(long fromMillis) {
    for (long i = 0; i < KEYS; i++) {
      long millis = 1 + i * 31 % KEYS;
      if (millis >= fromMillis) queue.putOlder(key(i), millis);
    }
  }

  private long takeDue(long now) {
    long taken = 0;
    for (ExpiryQueue.Expiry each : queue.due(now, Integer.MAX_VALUE)) {
      queue.put(each.key().bytes(), 0);
      taken++;
    }
    return taken;
  }

  @Tag("slow")
  @Test
  void expiriesThatDoNotFitAreMissedInTime() {
    scan(0);
    long held = 1;
    while (!queue.isMissing(held)) held++;
    assertTrue(held > KEYS / 2 && held < KEYS, held + " are held");
    assertEquals(held - 1, takeDue(KEYS), "the earliest, without a gap");
    assertEquals(held, queue.nextMillis(), "when the store has to be scanned again");
    queue.expectAll();
    scan(held);
    assertFalse(queue.isMissing(KEYS));
    assertEquals(KEYS - held + 1, takeDue(KEYS), "all others");
  }

  @Test
  void aNewerExpiryReplacesAnOlderOneButNotTheOtherWayRound() {
    queue.put(key(1), 10);
    queue.put(key(1), 20);
    queue.putOlder(key(1), 5);
    assertEquals(0, takeDue(19));
    queue.put(key(1), 0);
    assertEquals(0, takeDue(Long.MAX_VALUE));
  }
}
