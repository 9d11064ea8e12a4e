package nokv.protocol.resp.server.eviction;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.storage.data.DataSize;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.replication.RedisReplication;
import nokv.protocol.resp.server.ServerComponents;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class DataLimitTest {
  @Test
  void writersDoNotWaitForAnotherGatewayOnceTheLimitIsLifted() throws IOException {
    try (var server = TestServer.inMemory(true, "maxmemory", "1MiB", "maxmemory_policy", "allkeys-lru");
        var client = server.client()) {
      ServerComponents parts = RedisReplication.of(server.frontend()).context().server();
      var size = new DataSize();
      size.measureFor(1);
      var limit = new DataLimit(parts.context().settings(), size, () -> true, parts.links(),
          server.threads().environment().timer(), parts.metrics());
      limit.correct(2 << 20);
      limit.setEvicting(true);
      assertTrue(limit.lags());
      client.call("CONFIG SET maxmemory 0");
      assertFalse(limit.lags());
    }
  }

  /** Method: a writer asks without a pause while another thread begins and ends the pass that corrects the estimate. */
  @Test
  void expiredDataJustifyNoRefusalWhileAPassBeginsOrEnds() throws IOException {
    try (var server = TestServer.inMemory(false, "maxmemory", "1MiB", "maxmemory_policy", "noeviction")) {
      ServerComponents parts = RedisReplication.of(server.frontend()).context().server();
      Environment environment = server.threads().environment();
      var size = new DataSize();
      var scan = new KeyScan(new Keyspace(server.store(), environment.clock()));
      var meter = new DataMeter(parts.context().settings(), size, scan, environment.clock());
      var limit = new DataLimit(parts.context().settings(), size, meter::isTrusted, parts.links(), environment.timer(),
          parts.metrics());
      limit.correct(2 << 20);
      assertTrue(limit.refusesData());
      for (int pass = 0; pass < 2000; pass++) {
        size.set(2 << 20);
        size.expectDecrease(1);
        var measured = CompletableFuture.runAsync(() -> {
          while (!meter.step(true)) {}
          meter.endPass(limit);
        }, environment.io());
        boolean refused = false;
        while (!measured.isDone()) refused |= limit.refusesData();
        measured.join();
        assertFalse(refused, "pass " + pass);
      }
    }
  }

  /** Method: a clock by which a pass takes minutes, as on a large store. */
  @Tag("slow")
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aStaleEstimateEvictsOrRefusesOnlyALittleBeforeTheNextPass(boolean refuses) throws IOException {
    try (var server = TestServer.inMemory(false, "maxmemory", "16MiB"); var client = server.client()) {
      for (int i = 0; i < 1600; i++) assertEquals("+OK\r\n", client.call("SET k" + i + " " + "x".repeat(10_000)));
      ServerComponents parts = RedisReplication.of(server.frontend()).context().server();
      var time = new SlowPasses();
      var size = new DataSize();
      var meter = new DataMeter(parts.context().settings(), size, new KeyScan(new Keyspace(server.store(), time)),
          time);
      while (!meter.step(true)) {}
      meter.endPass(new DataLimit(parts.context().settings(), size, meter::isTrusted, parts.links(),
          server.threads().environment().timer(), parts.metrics()));
      time.stepNanos = 0;
      size.expectDecrease(1);
      meter.onEvicted(1 << 20);
      time.nanos += Duration.ofSeconds(9).toNanos();
      assertFalse(meter.isDue(true, refuses));
      if (refuses) time.nanos += Duration.ofSeconds(1).toNanos();
      else meter.onEvicted(1);
      assertTrue(meter.isDue(true, refuses));
    }
  }

  /** Advances with each reading. */
  private static final class SlowPasses implements Clock {
    long stepNanos = Duration.ofMinutes(1).toNanos();
    long nanos;

    @Override
    public long millis() {
      return ManualClock.BEGIN_MILLIS;
    }

    @Override
    public long nanos() {
      nanos += stepNanos;
      return nanos;
    }
  }
}
