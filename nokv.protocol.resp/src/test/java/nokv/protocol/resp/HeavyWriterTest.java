package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.runtime.commit.WriteThrottle;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Test;

final class HeavyWriterTest {
  @Test
  void aDelayedHeavyWriteHoldsNoOtherClientNotEvenOnItsKey() throws IOException {
    var clock = new ManualClock();
    var asked = new CompletableFuture<Long>();
    WriteThrottle throttle = bytes -> {
      asked.complete(bytes);
      return Duration.ofMillis(100);
    };
    KvStore store = NoKV.options().vfs("mem").open();
    assertTrue(store.unwrap(WriteThrottle.class).isPresent());
    var lagging = new ForwardingKvStore(store) {
      @Override
      public <T> Optional<T> unwrap(Class<T> type) {
        return type.isInstance(throttle) ? Optional.of(type.cast(throttle)) : super.unwrap(type);
      }
    };
    try (var served = TestServer.withTime(lagging, clock, clock);
        var heavy = served.client();
        var light = served.client()) {
      heavy.send("SET k " + "x".repeat(20_000) + " GET\r\n");
      assertTrue(asked.orTimeout(1, TimeUnit.MINUTES).join() >= 20_000);
      assertEquals("+OK\r\n", light.call("SET k light"));
      while (light.call("STRLEN k").equals(":5\r\n")) clock.advance(Duration.ofMillis(100));
      assertEquals("$5\r\nlight\r\n", heavy.reply());
    }
  }
}
