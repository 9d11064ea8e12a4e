package nokv.runtime.assembly;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.stream.LongStream;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.UnavailableException;
import org.junit.jupiter.api.Test;

/** Goal: a burst of reads keeps only a window in progress, and every read ends. Method: answer by hand. */
final class ClientReadQueueTest {
  private static final int BURST = 20 * ClientReadQueue.WINDOW;

  private record Sent(byte[] key, CompletableFuture<byte[]> answer) {}

  private final ArrayDeque<Sent> sent = new ArrayDeque<>();
  private boolean closed;
  private final KvStore queue = new ClientReadQueue(
      (KvStore) Proxy.newProxyInstance(KvStore.class.getClassLoader(), new Class<?>[] {KvStore.class},
          (_, _, arguments) -> {
            sent.add(new Sent((byte[]) arguments[1], new CompletableFuture<>()));
            return sent.getLast().answer();
          }),
      task -> {
        if (closed) throw new RejectedExecutionException();
        task.run();
      });

  private CompletableFuture<byte[]> get(byte[] key) {
    return queue.getAsync(ColumnFamily.DEFAULT, key).toCompletableFuture();
  }

  /** Reuses one array for all keys. */
  private List<CompletableFuture<byte[]>> burst() {
    var key = new byte[Long.BYTES];
    return LongStream.range(0, BURST).mapToObj(i -> {
      System.arraycopy(Codec.LONG.encode(i), 0, key, 0, key.length);
      return get(key);
    }).toList();
  }

  private void echo() {
    assertTrue(sent.size() <= ClientReadQueue.WINDOW);
    Sent next = sent.remove();
    next.answer().complete(next.key());
  }

  @Test
  void eachReadOfABurstGetsItsAnswer() {
    var reads = burst();
    while (!sent.isEmpty()) echo();
    for (int i = 0; i < BURST; i++) assertArrayEquals(Codec.LONG.encode((long) i), reads.get(i).resultNow());
  }

  @Test
  void readsBeyondTheBoundAreRefusedUntilTheQueueHasRoom() {
    var key = new byte[60_000];
    var accepted = new ArrayList<CompletableFuture<byte[]>>();
    CompletableFuture<byte[]> last;
    while (!(last = get(key)).isDone()) accepted.add(last);
    assertInstanceOf(BusyException.class, last.exceptionNow());
    while (!sent.isEmpty()) sent.remove().answer().complete(key);
    assertTrue(accepted.stream().allMatch(CompletableFuture::isDone));
    assertFalse(get(key).isDone());
  }

  @Test
  void anOutageRefusesTheBacklogAfterOneWindow() {
    var reads = burst();
    int failed = 0;
    for (; !sent.isEmpty(); failed++) sent.remove().answer().completeExceptionally(new UnavailableException("down"));
    assertEquals(ClientReadQueue.WINDOW, failed);
    for (var read : reads) assertInstanceOf(UnavailableException.class, read.exceptionNow());
  }

  @Test
  void aReadOfAnUnavailableRegionFailsAloneWhileOthersSucceed() {
    var reads = burst();
    Sent unlucky = sent.remove();
    for (int i = 0; i < BURST / 2; i++) echo();
    unlucky.answer().completeExceptionally(new UnavailableException("no leader"));
    while (!sent.isEmpty()) echo();
    assertEquals(1, reads.stream().filter(CompletableFuture::isCompletedExceptionally).count());
  }

  @Test
  void closingEndsTheBacklog() {
    var reads = burst();
    closed = true;
    while (!sent.isEmpty()) sent.remove().answer().completeExceptionally(new ClosedException("closed"));
    for (var read : reads) assertInstanceOf(ClosedException.class, read.exceptionNow());
  }
}
