package nokv.raftstore.txn.server;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import nokv.api.KeyRange;
import nokv.raftstore.proto.SafeIndexResult;
import nokv.raftstore.store.peer.Replica;
import org.jspecify.annotations.Nullable;

/*
 * How a follower reads its own replica
 *
 * In one round trip, the primary takes a new timestamp, registers it as a read, confirms that it leads, and returns
 * the index that it has applied in each region. Later commits get greater versions, also under a later leader. So once
 * the follower has applied as far, its engine has each commit up to the timestamp as a version or a lock.
 *
 * The exceptions are the commits that have their version, but are still being replicated. Waiting for these would make
 * every read as slow as a write. So the answer names their keys, and only a read of such a key asks a second time, for
 * the indexes after these commits.
 *
 * Reads are linearizable: the timestamp is taken after they began. They show no commit that the primary could still
 * hide from a later read, because it has applied all that they see, or holds the latch of its lock.
 */
/** The right to read a follower's replicas at the timestamps of one answer. Thread-safe. */
public final class SafeIndex {
  public static final int MAX_TIMESTAMPS = 1024;

  private final List<Replica> replicas;
  private final Supplier<CompletionStage<SafeIndexResult>> secondRequest;
  private final BooleanSupplier revoked;
  private volatile SafeIndexResult answer;
  private volatile List<KeyRange> pending;
  private @Nullable CompletableFuture<?> secondAnswer;

  /**
   * @param answer the replicas have applied its indexes
   * @param secondRequest completes with such an answer without pending commits, or fails, within a short time
   * @param revoked returns true while further reads should go to the leader
   */
  public SafeIndex(List<Replica> replicas, SafeIndexResult answer,
      Supplier<CompletionStage<SafeIndexResult>> secondRequest, BooleanSupplier revoked) {
    this.revoked = revoked;
    this.replicas = replicas;
    this.answer = answer;
    this.secondRequest = secondRequest;
    var ranges = new ArrayList<KeyRange>(answer.getPendingPrefixesCount());
    for (var prefix : answer.getPendingPrefixesList()) ranges.add(KeyRange.prefix(prefix.toByteArray()));
    pending = ranges;
  }

  boolean isRevoked() {
    return revoked.getAsBoolean();
  }

  @Nullable
  Replica replicaOf(byte[] key) {
    if (isRevoked()) return null;
    for (Replica each : replicas) if (each.keys().contains(key)) return each.hasEnded() ? null : each;
    return null;
  }

  /** Returns true if no lock concerns a reader. Call it after {@code isPending} has returned false. */
  boolean isLockFree() {
    return answer.getLockFree();
  }

  boolean isPending(byte[] key) {
    for (KeyRange each : pending) if (each.contains(key)) return true;
    return false;
  }

  /** @param range not empty */
  boolean isPending(KeyRange range) {
    for (KeyRange each : pending) if (each.contains(range.start()) || range.contains(each.start())) return true;
    return false;
  }

  /** Completes when no key is pending any more, or when that takes too long. Never fails. */
  synchronized CompletableFuture<?> afterCommits() {
    if (secondAnswer == null) {
      secondAnswer = secondRequest.get().thenAccept(later -> {
        answer = later;
        pending = List.of();
      }).exceptionally(late -> null).toCompletableFuture();
    }
    return secondAnswer;
  }
}
