package nokv.raftstore.store.peer;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.net.StoreEndpoint;
import nokv.raftstore.proto.SnapshotEntries;
import nokv.raftstore.proto.SnapshotHeader;
import nokv.raftstore.proto.SnapshotPosition;
import nokv.raftstore.proto.SnapshotProgress;
import nokv.raftstore.store.snapshot.StagedSnapshot;
import org.jspecify.annotations.Nullable;

/** A snapshot that this store has admitted. It may arrive in several streams. Used by the store loop only. */
public final class IncomingSnapshot {
  public final SnapshotHeader header;
  /** The stream that may add chunks; null while the transfer waits to be resumed. */
  public StoreEndpoint.@Nullable SnapshotSink stream;
  /** The time of the last chunk. */
  public long chunkNanos;
  private final CompletableFuture<StagedSnapshot> staged;
  /** The last step on {@link #staged}. A stream may break while a step is running. */
  private CompletionStage<?> lastStep;
  private @Nullable SnapshotPosition position;
  private long entries;
  private long bytes;
  private long totalBytes;
  private boolean complete;
  private boolean taken;
  private boolean ended;

  public IncomingSnapshot(SnapshotHeader header, CompletionStage<StagedSnapshot> staged) {
    this.header = header;
    this.staged = staged.toCompletableFuture();
    lastStep = staged;
    totalBytes = header.getBytes();
  }

  public long region() {
    return header.getRegion().getId();
  }

  public long entries() {
    return entries;
  }

  /** Returns true if further chunks may follow. */
  public boolean isOpen() {
    return !complete && !ended;
  }

  public boolean isResumable() {
    return isOpen() && position != null;
  }

  /** Completes when all chunks so far are written. */
  public CompletionStage<?> written() {
    return lastStep;
  }

  public void add(SnapshotEntries chunk, long chunkBytes) {
    entries += chunk.getEntriesCount();
    bytes += chunkBytes;
    position = chunk.hasEnd() ? chunk.getEnd() : null;
    if (chunk.getTotalBytes() > 0) totalBytes = chunk.getTotalBytes();
    lastStep = lastStep.thenCompose(before -> staged.resultNow().add(chunk));
  }

  /** Completes when all chunks are durable. */
  public CompletionStage<?> finish() {
    complete = true;
    lastStep = lastStep.thenCompose(before -> staged.resultNow().finish());
    return lastStep;
  }

  /** Hands the finished chunks over to their installation, which may outlast the transfer. */
  StagedSnapshot take() {
    taken = true;
    return staged.resultNow();
  }

  /** Discards the chunks, unless they were taken. May be called again. */
  public CompletionStage<?> end() {
    if (!ended && !taken) {
      lastStep = lastStep.handle((result, error) -> true).thenCompose(idle -> staged)
          .thenCompose(StagedSnapshot::discard);
    }
    ended = true;
    return lastStep;
  }

  public SnapshotProgress progress() {
    var progress = SnapshotProgress.newBuilder().setId(header.getId()).setRegion(header.getRegion())
        .setDiskBytes(header.getBytes()).setReceivedBytes(bytes)
        .setRemainingBytes(complete ? 0 : Math.max(0, totalBytes - bytes));
    if (position != null && isOpen()) progress.setPosition(position);
    return progress.build();
  }
}
