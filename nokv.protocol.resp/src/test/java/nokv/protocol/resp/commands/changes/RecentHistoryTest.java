package nokv.protocol.resp.commands.changes;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.spi.Clock;
import org.junit.jupiter.api.Test;

final class RecentHistoryTest {
  /** A cluster accepts any version for a stream, and reports at the first read that it is too old. */
  @Test
  void aVersionThatWasFoundTooOldIsNotOfferedAsTheOldest() {
    try (KvStore store = NoKV.options().vfs("mem").set("txn.keep_versions", "1h").open()) {
      long lost = store.put(new byte[] {1}, new byte[0]);
      long kept = store.put(new byte[] {2}, new byte[0]);
      long present = store.put(new byte[] {3}, new byte[0]);
      var history = new RecentHistory(store, Clock.SYSTEM, Duration.ofMinutes(5));
      history.keep(lost);
      history.onLost(lost);
      assertEquals(present, history.oldest(present));
      history.keep(kept);
      assertEquals(kept, history.oldest(present));
      history.close();
    }
  }

  @Test
  void aClientThatRepeatsOneVersionKeepsNoMoreThanAFeed() {
    try (KvStore store = NoKV.options().vfs("mem").set("txn.feed_history_size", "4MiB").open()) {
      var history = new RecentHistory(store, Clock.SYSTEM, Duration.ofMinutes(5));
      long stuck = store.put(new byte[1], new byte[0]);
      long present = stuck;
      for (int i = 0; i < 12; i++) {
        history.keep(stuck);
        present = store.put(new byte[1], new byte[1 << 20]);
      }
      assertEquals(present, history.oldest(present));
      history.close();
    }
  }
}
