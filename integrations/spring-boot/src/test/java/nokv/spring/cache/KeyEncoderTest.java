package nokv.spring.cache;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Goal: a key that only its {@code equals} identifies stays in memory no longer than its entry. */
final class KeyEncoderTest {
  private final AtomicLong nanos = new AtomicLong();
  private final KeyEncoder keys = new KeyEncoder("a", Duration.ofHours(1), true, nanos::get);

  private static Object key(int number) {
    return Map.entry(number, number);
  }

  private String found(int number) {
    return new String(keys.forRead(key(number)), UTF_8);
  }

  @Test
  void aKeyIsForgottenWithItsEntryAndNotKeptForAMiss() {
    String absent = found(0);
    assertEquals(absent, found(1));
    for (Consumer<Object> end : List.<Consumer<Object>>of(keys::forEvict, _ -> keys.clear(),
        _ -> nanos.addAndGet(Duration.ofMinutes(3).toNanos()))) {
      String stored = new String(keys.forLoad(key(1)), UTF_8);
      assertNotEquals(absent, stored);
      nanos.addAndGet(Duration.ofMinutes(59).toNanos());
      keys.forPut(key(1));
      nanos.addAndGet(Duration.ofMinutes(59).toNanos());
      assertEquals(stored, found(1));
      end.accept(key(1));
      assertEquals(absent, found(1));
    }
  }
}
