package nokv.runtime.assembly;

import static java.util.Objects.requireNonNull;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import nokv.api.BusyException;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.UnavailableException;
import nokv.spi.ForwardingKvStore;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Limits the asynchronous reads that a client of a cluster has in progress. The others wait here, where their time
 * limit has not begun. Otherwise a burst would fill the connections, and time out together with all other calls. Like
 * {@link ClientWriteQueue}, it refuses the backlog in an outage. Thread-safe.
 */
final class ClientReadQueue extends ForwardingKvStore {
  /** Keys in progress: enough to hide a round trip. */
  static final int WINDOW = 1024;
  static final long MAX_HELD_BYTES = 128 << 20;
  /** Memory of a waiting read for each key, besides the key itself. */
  private static final long KEY_BYTES = 192;
  /** A scan or a read of many keys takes this many places in the window at most. */
  private static final int MAX_PLACES = WINDOW / 16;

  private record Read<T extends @Nullable Object>(Supplier<CompletionStage<T>> start, int places, long bytes,
      CompletableFuture<T> result) {}

  private final Executor executor;
  private final ArrayDeque<Read<?>> waiting = new ArrayDeque<>();
  private int usedPlaces;
  private long heldBytes;
  /** Counts the reads that have succeeded. */
  private long answers;

  /** @param executor sends the reads that had to wait */
  ClientReadQueue(KvStore client, Executor executor) {
    super(client);
    this.executor = executor;
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    byte[] copy = key.clone();
    return this.<byte @Nullable []>read(1, KEY_BYTES + key.length, () -> inner.getAsync(family, copy));
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    byte[] copy = key.clone();
    return this.<@Nullable Entry>read(1, KEY_BYTES + key.length, () -> inner.getEntryAsync(family, copy));
  }

  @Override
  public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
    byte[] copy = key.clone();
    return this.<@Nullable Entry>read(1, KEY_BYTES + key.length, () -> inner.getAtAsync(family, copy, version));
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    List<byte[]> copies = keys.stream().map(byte[]::clone).toList();
    long bytes = KEY_BYTES;
    for (byte[] key : copies) bytes += KEY_BYTES + key.length;
    return read(keys.size(), bytes, () -> inner.multiGetAsync(family, copies));
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
    byte[] end = range.end();
    var copy = new KeyRange(range.start().clone(), end == null ? null : end.clone());
    long bytes = KEY_BYTES + range.start().length + (end == null ? 0 : end.length);
    return read(limit, bytes, () -> inner.scanAsync(family, copy, direction, limit));
  }

  private <T extends @Nullable Object> CompletionStage<T> read(int keys, long bytes,
      Supplier<CompletionStage<T>> start) {
    var read = new Read<T>(start, Math.clamp(keys, 1, MAX_PLACES), bytes, new CompletableFuture<>());
    synchronized (this) {
      if (usedPlaces >= WINDOW || !waiting.isEmpty()) {
        if (heldBytes >= MAX_HELD_BYTES) {
          return CompletableFuture.failedFuture(new BusyException(
              waiting.size() + " reads are waiting for the cluster. Wait for earlier reads, then try again"));
        }
        heldBytes += bytes;
        waiting.add(read);
        return read.result;
      }
      usedPlaces += read.places;
    }
    send(read);
    return read.result;
  }

  private <T extends @Nullable Object> void send(Read<T> read) {
    long answersBefore = answers();
    CompletionStage<T> sent;
    try {
      sent = read.start.get();
    } catch (RuntimeException | Error e) {
      sent = CompletableFuture.failedFuture(e);
    }
    sent.whenComplete((value, error) -> {
      Throwable failure = error == null ? null : Stages.cause(error);
      if (failure == null) read.result.complete(value);
      else read.result.completeExceptionally(failure);
      onEnded(read, failure, answersBefore);
    });
  }

  private synchronized long answers() {
    return answers;
  }

  private void onEnded(Read<?> read, @Nullable Throwable failure, long answersBefore) {
    var due = new ArrayList<Read<?>>(0);
    boolean isOutage;
    synchronized (this) {
      if (failure == null) answers++;
      usedPlaces -= read.places;
      assert usedPlaces >= 0;
      // Reads of other regions go on while one region is down.
      isOutage = failure instanceof UnavailableException && answers - answersBefore < WINDOW;
      // Half a window at a time, so that one task sends many.
      if (!isOutage && usedPlaces > WINDOW / 2) return;
      while (!waiting.isEmpty() && (isOutage || usedPlaces < WINDOW)) {
        Read<?> next = waiting.remove();
        heldBytes -= next.bytes;
        if (!isOutage) usedPlaces += next.places;
        due.add(next);
      }
    }
    if (due.isEmpty()) return;
    if (isOutage) {
      var refusal = new UnavailableException("the cluster did not answer an earlier read", requireNonNull(failure));
      for (Read<?> refused : due) refused.result.completeExceptionally(refusal);
      return;
    }
    try {
      // Not on this thread, which may be an event loop.
      executor.execute(() -> due.forEach(this::send));
    } catch (RejectedExecutionException closed) {
      refuseAll(due, Stages.cause(closed));
    }
  }

  private void refuseAll(List<Read<?>> admitted, Throwable reason) {
    synchronized (this) {
      for (Read<?> read : admitted) usedPlaces -= read.places;
      admitted.addAll(waiting);
      waiting.clear();
      heldBytes = 0;
    }
    for (Read<?> read : admitted) read.result.completeExceptionally(reason);
  }
}
