package nokv.runtime.assembly;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.stream.IntStream;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.Codec;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.OutcomeUnknownException;
import nokv.api.Snapshot;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.spi.Clock;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.junit.jupiter.api.Test;

/** Goal: every write that waits for a cluster ends, and a refused one was never sent. Method: answer by hand. */
final class ClientWriteQueueTest {
  private record Sent(WriteBatch batch, CompletableFuture<Long> answer) {}

  private final ArrayDeque<Sent> sent = new ArrayDeque<>();
  private boolean closed;
  private final KvStore queue = ClientWriteQueue.of(
      (KvStore) Proxy.newProxyInstance(KvStore.class.getClassLoader(), new Class<?>[] {KvStore.class},
          (_, _, arguments) -> {
            sent.add(new Sent((WriteBatch) arguments[0], new CompletableFuture<>()));
            return sent.getLast().answer();
          }),
      task -> {
        if (closed) throw new RejectedExecutionException();
        task.run();
      }, Clock.SYSTEM);

  private CompletableFuture<Long> put(long key, byte[] value) {
    return queue.writeAsync(new WriteBatch().put(Codec.LONG.encode(key), value)).toCompletableFuture();
  }

  private List<CompletableFuture<Long>> putMany(int writes, int keys) {
    return IntStream.range(0, writes).mapToObj(i -> put(i % keys, new byte[1])).toList();
  }

  @Test
  void writesBeyondTheBoundAreRefusedUntilTheQueueHasRoom() {
    var value = new byte[1 << 20];
    var accepted = new ArrayList<CompletableFuture<Long>>();
    CompletableFuture<Long> last;
    while (!(last = put(accepted.size(), value)).isDone()) accepted.add(last);
    assertInstanceOf(BusyException.class, last.exceptionNow());
    assertEquals(ClientWriteQueue.MAX_HELD_BYTES / value.length, accepted.size() - sent.size());
    while (!sent.isEmpty()) sent.remove().answer().complete(1L);
    for (var write : accepted) assertEquals(1L, write.resultNow());
    assertFalse(put(0, value).isDone());
  }

  @Test
  void aSmallWritePassesTheBacklogOfLargeOnes() {
    for (int i = 0; i < 150; i++) assertFalse(put(i, new byte[400_000]).isDone());
    int large = sent.size();
    assertTrue(large < 50, large + " were sent");
    assertFalse(put(1000, new byte[10]).isDone());
    assertEquals(large + 1, sent.size());
  }

  @Test
  void anOutageRefusesTheBacklogAfterTwoWindows() {
    var writes = putMany(20 * ClientWriteQueue.WINDOW, 10 * ClientWriteQueue.WINDOW);
    int unknown = 0;
    for (; !sent.isEmpty(); unknown++)
      sent.remove().answer().completeExceptionally(new OutcomeUnknownException("lost"));
    assertTrue(unknown <= 2 * ClientWriteQueue.WINDOW);
    assertEquals(writes.size() - unknown,
        writes.stream().filter(write -> write.exceptionNow() instanceof UnavailableException).count());
    assertFalse(put(0, new byte[1]).isDone());
    assertEquals(1, sent.size());
  }

  @Test
  void eachWriteOfAKeyHasItsOwnCommitInOrderAndFailsAlone() {
    var writes = new ArrayList<>(putMany(50, 1));
    var invalid = put(0, new byte[2]);
    writes.addAll(putMany(50, 1));
    for (long version = 1; !sent.isEmpty(); version++) {
      assertEquals(1, sent.size());
      Sent next = sent.remove();
      if (next.batch().writes().stream().anyMatch(write -> ((WriteBatch.Put) write).value().length == 2))
        next.answer().completeExceptionally(new InvalidArgumentException("too long"));
      else
        next.answer().complete(version);
    }
    assertInstanceOf(InvalidArgumentException.class, invalid.exceptionNow());
    var versions = writes.stream().map(CompletableFuture::resultNow).toList();
    assertEquals(versions.stream().sorted().toList(), versions);
    assertEquals(writes.size(), versions.stream().distinct().count());
  }

  @Test
  void aTransactionWaitsForEarlierWritesOfItsKeysOnlyWithinItsTimeLimit() {
    var waiting = (ClientWriteQueue) queue;
    assertFalse(put(1, new byte[1]).isDone());
    waiting.awaitEarlier(() -> List.of(new FamilyKey(0, Codec.LONG.encode(2L))));
    assertThrows(BusyException.class, () -> RequestDeadline.run(Clock.SYSTEM, Duration.ofMillis(20),
        () -> waiting.awaitEarlier(() -> List.of(new FamilyKey(0, Codec.LONG.encode(1L))))));
  }

  @Test
  void closingEndsAllWaitingWrites() {
    var writes = putMany(50_000, 1000);
    closed = true;
    while (!sent.isEmpty()) sent.remove().answer().completeExceptionally(new ClosedException("closed"));
    for (var write : writes) assertInstanceOf(ClosedException.class, write.exceptionNow());
  }

  @Test
  void aSnapshotThatArrivesAfterACancellationIsClosed() {
    var calls = new ArrayList<String>();
    var opening = new CompletableFuture<Snapshot>();
    Stages.plain(new Callbacks(Runnable::run).isolate(opening)).toCompletableFuture().cancel(true);
    new Callbacks(Runnable::run).isolate(opening).toCompletableFuture().cancel(true);
    opening.complete((Snapshot) Proxy.newProxyInstance(Snapshot.class.getClassLoader(),
        new Class<?>[] {Snapshot.class}, (_, method, _) -> calls.add(method.getName())));
    assertEquals(List.of("close", "close"), calls);
  }
}
