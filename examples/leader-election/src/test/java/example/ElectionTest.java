package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import nokv.api.Codec;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs in memory, or with {@code -Dmembers} on a cluster. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class ElectionTest {
  private final KvStore store = Election.open(new MetricRegistry());
  private final NamedMap<String, String> locks = newMap(Codec.TEXT);
  private final NamedMap<String, String> values = newMap(Codec.TEXT);
  private final NamedMap<String, Long> tokens = newMap(Codec.LONG);
  private final LeaseLock lock = new LeaseLock(locks, "leader", Duration.ofHours(1));

  private <V> NamedMap<String, V> newMap(Codec<V> codec) {
    return store.map(UUID.randomUUID().toString(), Codec.TEXT, codec);
  }

  @AfterEach
  void close() {
    for (String name : new String[] {locks.name(), values.name(), tokens.name()}) store.dropMap(name);
    store.close();
  }

  @Test
  void aLockHasOneHolderAtATime() {
    LeaseLock.Lease first = lock.tryAcquire().orElseThrow();
    assertEquals(Optional.empty(), lock.tryAcquire());
    assertTrue(lock.renew(first));
    lock.release(first);
    assertTrue(lock.tryAcquire().orElseThrow().token() > first.token());
  }

  @Test
  void aHolderWhoseLeaseHasEndedChangesNothing() throws InterruptedException {
    LeaseLock.Lease paused = lock.tryAcquire().orElseThrow();
    assertTrue(new LeaseLock(locks, "leader", Duration.ofMillis(50)).renew(paused));
    Optional<LeaseLock.Lease> next;
    while ((next = lock.tryAcquire()).isEmpty()) Thread.sleep(10);

    var fenced = new FencedMap(store, values, tokens);
    assertTrue(fenced.put(next.get().token(), "key", "new"));
    assertFalse(fenced.put(paused.token(), "key", "stale"));
    assertFalse(lock.renew(paused));
    lock.release(paused);
    assertTrue(lock.renew(next.get()));
    assertEquals("new", values.get("key"));
  }

  @Test
  void aWatchCatchesUpWithWhatItHasMissed() {
    values.put("a", "1");
    values.put("z", "outside");
    try (var watch = new Watch<>(values, values.range("a", "c"))) {
      await(watch, Map.of("a", "1"));
      watch.close();
      values.delete("a");
      values.put("b", "2");
      await(watch, Map.of("b", "2"));
    }
  }

  @Test
  void aWatchForgetsAnEntryWhenItExpires() {
    values.put("stays", "1", Duration.ofHours(1));
    try (var watch = new Watch<>(values, values.range("a", "z"))) {
      await(watch, Map.of("stays", "1"));
      values.put("ends", "2", Duration.ofMillis(50));
      values.put("later", "3");
      await(watch, Map.of("stays", "1", "later", "3"));
    }
  }

  private static void await(Watch<String, String> watch, Map<String, String> expected) {
    while (!watch.poll() || !watch.copy().equals(expected)) Thread.onSpinWait();
  }
}
