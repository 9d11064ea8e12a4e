package nokv.runtime.assembly;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import nokv.api.BusyException;
import nokv.api.KvStore;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingKvStore;
import nokv.spi.Oracle;
import org.junit.jupiter.api.Test;

/**
 * Goal: writes that have waited for a timestamp are not refused because they arrive together. Method: a store with a
 * short queue, whose writes and first timestamp the test completes.
 */
final class TimestampGateTest {
  private static final int WRITES = 10;

  private final CompletableFuture<Long> timestamp = new CompletableFuture<>();
  private final ArrayDeque<Runnable> queue = new ArrayDeque<>();
  private final KvStore gate = new TimestampGate(new QueueingStore(), new LateOracle(), Runnable::run);
  private int capacity;
  private long lastVersion;

  @Test
  void moreHeldWritesThanTheQueueTakesAreAllWrittenInTheirOrder() {
    capacity = 3;
    List<CompletableFuture<Long>> writes = holdWrites();
    timestamp.complete(1L);
    while (!queue.isEmpty()) queue.remove().run();
    assertEquals(LongStream.rangeClosed(1, WRITES).boxed().toList(),
        writes.stream().map(CompletableFuture::resultNow).toList());
  }

  @Test
  void heldWritesAreRefusedIfTheStoreIsBusyWithoutThem() {
    capacity = 0;
    List<CompletableFuture<Long>> writes = holdWrites();
    timestamp.complete(1L);
    for (var write : writes) assertInstanceOf(BusyException.class, write.exceptionNow());
  }

  private List<CompletableFuture<Long>> holdWrites() {
    return Stream.generate(() -> gate.writeAsync(new WriteBatch().put(new byte[1], new byte[1])).toCompletableFuture())
        .limit(WRITES).toList();
  }

  private final class QueueingStore extends ForwardingKvStore {
    QueueingStore() {
      super((KvStore) Proxy.newProxyInstance(KvStore.class.getClassLoader(), new Class<?>[] {KvStore.class},
          (_, method, _) -> {
            throw new AssertionError("unexpected call of " + method);
          }));
    }

    @Override
    public CompletionStage<Long> writeAsync(WriteBatch batch) {
      if (queue.size() >= capacity) return CompletableFuture.failedFuture(new BusyException("the queue is full"));
      var written = new CompletableFuture<Long>();
      queue.add(() -> written.complete(++lastVersion));
      return written;
    }
  }

  private final class LateOracle implements Oracle {
    @Override
    public long tryNext() {
      return timestamp.getNow(0L);
    }

    @Override
    public CompletionStage<Long> next() {
      return timestamp;
    }

    @Override
    public Map<String, Object> stats() {
      return Map.of();
    }

    @Override
    public void close() {}
  }
}
