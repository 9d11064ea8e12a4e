package nokv.raftstore.net;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.raftstore.proto.Preload;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.raft.Message;
import nokv.spi.Environment;
import org.jspecify.annotations.Nullable;

/** The data that leaders have sent ahead of their entries, see {@link EntryPreloader}. Thread-safe. */
public final class PreloadedEntries {
  /** Data are dropped this long after their first part: their entry may never be proposed. */
  private static final Duration LIFETIME = Duration.ofSeconds(12);

  private final Environment environment;
  private final Map<Long, byte[]> entries = new HashMap<>();
  /** Includes the arrays that are being allocated. */
  private long heldBytes;

  public PreloadedEntries(Environment environment) {
    this.environment = environment;
  }

  /**
   * Keeps a part. Completes with false if there is no memory for its entry, or the earlier parts are gone.
   *
   * @param pendingBytes see {@link StoreEndpoint#pendingEntryBytes}
   */
  public CompletionStage<Boolean> receive(Preload part, Supplier<CompletionStage<Long>> pendingBytes) {
    if (part.getOffset() != 0) return CompletableFuture.completedFuture(copy(part));
    // Fresh memory of this size takes too long for an event loop.
    return pendingBytes.get().thenApplyAsync(
        pending -> allocate(part.getId(), part.getTotalBytes(), pending) && copy(part), environment.io());
  }

  private boolean allocate(long id, int bytes, long pendingBytes) {
    long limit = ReceiveMemory.of(environment.memory()).limitBytes();
    synchronized (this) {
      if (bytes <= 0 || pendingBytes + heldBytes + bytes > limit) return false;
      heldBytes += bytes;
      ReceiveMemory.requireHeap(pendingBytes + heldBytes);
    }
    byte[] data = new byte[bytes];
    synchronized (this) {
      if (entries.putIfAbsent(id, data) != null) heldBytes -= bytes;
    }
    environment.timer().schedule(LIFETIME, () -> take(id));
    return true;
  }

  /** Holds the monitor, so that no late part changes data that have become an entry. */
  private synchronized boolean copy(Preload part) {
    byte[] data = entries.get(part.getId());
    if (data == null || part.getOffset() < 0 || part.getData().size() > data.length - part.getOffset()) return false;
    part.getData().copyTo(data, part.getOffset());
    return true;
  }

  private synchronized byte @Nullable [] take(long id) {
    byte[] data = entries.remove(id);
    if (data != null) heldBytes -= data.length;
    return data;
  }

  /** Like {@link MessageCodec#decode}. Returns null if the message needs data that this store no longer has. */
  public @Nullable Message decode(RaftMessage message) {
    if (message.getPreloadId() == 0) return MessageCodec.decode(message.getMessage());
    byte[] data = take(message.getPreloadId());
    return data == null ? null : MessageCodec.decodePreloaded(message.getMessage(), data);
  }
}
