package nokv.raftstore.txn.client;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.UnavailableException;
import nokv.raftstore.client.Router;
import nokv.raftstore.client.UnchangedRegions;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.LockInfo;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.ScanLocks;
import nokv.spi.Oracle;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Resolves all locks of transactions that started before a given version, region by region. Regions that a majority
 * confirms to be free of locks stay asleep; all others are scanned at their leaders. Thread-safe; never blocks the
 * caller.
 */
public final class LockGarbageCollector {
  private static final int PAGE = 256;

  private final Router router;
  private final LockResolver locks;

  public LockGarbageCollector(Router router, Oracle oracle) {
    this.router = router;
    locks = new LockResolver(router, oracle::next);
  }

  /**
   * Completes when every region was found without such a lock. Fails if a lock cannot be resolved now.
   */
  public CompletionStage<@Nullable Void> resolveLocksBelow(long version) {
    return Stages.plain(askAndResolveFrom(new byte[0], version));
  }

  private CompletableFuture<@Nullable Void> askAndResolveFrom(byte[] from, long version) {
    return router.storeChanges().empty(router.stores().ids(), ColumnFamily.LOCK.id(), 0, KeyRange.ALL, version)
        .thenCompose(unlocked -> resolveFrom(from, version, unlocked, 0)).toCompletableFuture();
  }

  /** @param scans number of requests since the stores were asked */
  private CompletableFuture<@Nullable Void> resolveFrom(byte[] from, long version, UnchangedRegions unlocked,
      int scans) {
    if (scans == UnchangedRegions.RENEW_AFTER_READS) return askAndResolveFrom(from, version);
    KeyRange unknown = unlocked.skip(KeyRange.from(from));
    if (unknown == null) return CompletableFuture.completedFuture(null);
    byte[] key = unknown.start();
    var regions = router.sendEach(List.of(key), each -> each, (region, one) -> Request.newBuilder()
        .setScanLocks(
            ScanLocks.newBuilder().setStartKey(ProtoConversions.bytes(key)).setMaxVersion(version - 1).setLimit(PAGE)));
    return regions.thenCompose(answers -> {
      var answer = answers.getFirst();
      var found = answer.response().getScanLocks().getLocksList();
      byte[] end = RegionRange.end(answer.region().getEndKey());
      // After a full page, scan from the same key again: the resolved locks are gone.
      byte[] next = found.size() == PAGE ? key : end;
      var ended = CompletableFuture.allOf(found.stream().map(this::forceResolve).toArray(CompletableFuture[]::new));
      return next == null
          ? ended.<@Nullable Void>thenApply(ignored -> null)
          : ended.thenCompose(ignored -> resolveFrom(next, version, unlocked, scans + 1));
    }).toCompletableFuture();
  }

  private CompletableFuture<@Nullable Void> forceResolve(LockInfo lock) {
    return locks.forceResolve(lock).<@Nullable Void>thenApply(resolved -> {
      if (!resolved)
        throw new UnavailableException(
            "a lock of the transaction that started at " + lock.getStartVersion() + " cannot be resolved now");
      return null;
    }).toCompletableFuture();
  }
}
