package nokv.clients;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.redisson.Redisson;
import org.redisson.api.RateType;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Redisson's distributed objects do between two applications what they do between two threads. */
final class RedissonIT {
  private static final int TIMEOUT_SECONDS = 60;

  private static RedissonClient connect(TestNode node) {
    var config = new Config().setThreads(4).setNettyThreads(2);
    int timeout = TIMEOUT_SECONDS * 1000;
    if (node == TestNode.CLUSTER) config.useClusterServers().addNodeAddress(node.url()).setTimeout(timeout);
    else config.useSingleServer().setAddress(node.url()).setTimeout(timeout);
    return Redisson.create(config);
  }

  /** Goal: a lock excludes. Method: two applications increment a counter in two steps, which loses updates without. */
  @ParameterizedTest
  @EnumSource
  void aLockExcludesAnotherApplication(TestNode node) throws Exception {
    RedissonClient one = connect(node);
    RedissonClient other = connect(node);
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var lock = one.getLock("lock");
      lock.lock();
      assertFalse(other.getLock("lock").tryLock());
      assertTrue(lock.remainTimeToLive() > 0, "the lock ends with its application");
      var increments = List.of(one, other).stream().map(client -> threads.submit(() -> {
        for (int i = 0; i < 10; i++) {
          client.getLock("lock").lock();
          try {
            var counter = client.<Integer>getBucket("counter");
            counter.set(counter.isExists() ? counter.get() + 1 : 1);
          } finally {
            client.getLock("lock").unlock();
          }
        }
      })).toList();
      assertFalse(one.getBucket("counter").isExists(), "both wait");
      lock.unlock();
      for (var each : increments) each.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
      assertEquals(20, one.getBucket("counter").get());
      assertFalse(lock.isLocked());
    } finally {
      one.shutdown();
      other.shutdown();
    }
  }

  @ParameterizedTest
  @EnumSource
  void mapsQueuesTopicsAndLimitsAreShared(TestNode node) throws Exception {
    RedissonClient one = connect(node);
    RedissonClient other = connect(node);
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var users = one.<String, Map<String, Integer>>getMapCache("users");
      users.put("ada", Map.of("age", 36));
      users.put("guest", Map.of(), 100, TimeUnit.MILLISECONDS);
      assertEquals(Map.of("age", 36), other.getMapCache("users").get("ada"));
      while (other.getMapCache("users").containsKey("guest")) Thread.sleep(20);

      var queue = other.<String>getBlockingQueue("queue");
      var taken = threads.submit(() -> queue.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS));
      one.getBlockingQueue("queue").add("job");
      assertEquals("job", taken.get(TIMEOUT_SECONDS, TimeUnit.SECONDS));
      assertNull(queue.poll());

      var heard = new CompletableFuture<String>();
      other.getTopic("news").addListener(String.class, (_, message) -> heard.complete(message));
      assertEquals(1, one.getTopic("news").publish("hello"));
      assertEquals("hello", heard.get(TIMEOUT_SECONDS, TimeUnit.SECONDS));

      assertTrue(one.getRateLimiter("limit").trySetRate(RateType.OVERALL, 2, Duration.ofMinutes(1)));
      assertTrue(one.getRateLimiter("limit").tryAcquire());
      assertTrue(other.getRateLimiter("limit").tryAcquire());
      assertFalse(one.getRateLimiter("limit").tryAcquire(), "two a minute for all applications together");
    } finally {
      one.shutdown();
      other.shutdown();
    }
  }
}
