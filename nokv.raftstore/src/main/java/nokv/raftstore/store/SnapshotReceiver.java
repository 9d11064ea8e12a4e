package nokv.raftstore.store;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.net.MessageCodec;
import nokv.raftstore.net.StoreEndpoint;
import nokv.raftstore.proto.SnapshotChunk;
import nokv.raftstore.proto.SnapshotEntries;
import nokv.raftstore.proto.SnapshotHeader;
import nokv.spi.Environment;
import org.jspecify.annotations.Nullable;

/** Receives snapshots of other stores: admits those that are needed, stages them, and offers them to their peers. */
final class SnapshotReceiver {
  /** Maximum number of snapshots that are received at a time. */
  private static final int MAX_CONCURRENT_SNAPSHOTS = 2;
  /** Further ones wait this long for their turn. A refusal costs the sender a connection and the first chunks. */
  private static final Duration MAX_WAIT = Duration.ofSeconds(5);

  private record Admission(SnapshotHeader header, CompletableFuture<Void> done) {}

  private final Environment environment;
  private final StoreLoop loop;
  private final StoreIdentities identities;
  private final PeerRegistry peers;
  private final DiskHealth disk;
  private final SafePoint safePoint;
  private final SnapshotInstaller snapshotInstaller;
  /** By region id. Used by the store loop only. */
  private final Map<Long, SnapshotHeader> admitted = new HashMap<>();
  /** The network limits their number. Used by the store loop only. */
  private final ArrayDeque<Admission> waiting = new ArrayDeque<>();

  SnapshotReceiver(Environment environment, StoreLoop loop, StoreIdentities identities,
      PeerRegistry peers, DiskHealth disk, SafePoint safePoint, SnapshotInstaller snapshotInstaller) {
    this.environment = environment;
    this.loop = loop;
    this.identities = identities;
    this.peers = peers;
    this.disk = disk;
    this.safePoint = safePoint;
    this.snapshotInstaller = snapshotInstaller;
  }

  /** Admits a snapshot in its turn. Fails if its peer does not need it or already receives one. */
  private CompletionStage<Void> admit(SnapshotHeader header) {
    var admission = new Admission(header, new CompletableFuture<>());
    loop.post(() -> decide(admission));
    return admission.done;
  }

  private void decide(Admission admission) {
    SnapshotHeader header = admission.header;
    long region = header.getRegion().getId();
    boolean meant = identities.accepts(header.getMessage());
    RegionPeer peer = meant ? peers.findRegistered(region) : null;
    if (peer == null && meant && loop.stopReason() == null) peer = peers.createEmpty(header.getMessage());
    String unwritable = disk.problem();
    if (unwritable != null) {
      refuse(admission, "takes no snapshots while it cannot write: " + unwritable);
    } else if (admitted.containsKey(region) || !isNeeded(header, peer)) {
      refuse(admission, "does not need a snapshot of region " + region + " now");
    } else if (admitted.size() < MAX_CONCURRENT_SNAPSHOTS) {
      admitted.put(region, header);
      loop.complete(admission.done, null);
    } else {
      waiting.add(admission);
      loop.postLater(MAX_WAIT, () -> {
        if (waiting.remove(admission)) refuse(admission, "is receiving other snapshots");
      });
    }
  }

  private void refuse(Admission admission, String why) {
    loop.fail(admission.done, RegionErrors.busy("store " + peers.storeId + " " + why));
  }

  private boolean isNeeded(SnapshotHeader header, @Nullable RegionPeer peer) {
    return loop.stopReason() == null && peer != null && peer.snapshots.needs(header)
        && peers.isRangeFree(header.getRegion(), peer);
  }

  /** Offers a completely staged snapshot to its peer. Completes when it is installed durably. */
  private CompletionStage<Void> offer(SnapshotHeader header) {
    var done = new CompletableFuture<Void>();
    loop.post(() -> {
      RegionPeer peer = peers.findRegistered(header.getRegion().getId());
      if (peer == null || !isNeeded(header, peer)) {
        loop.fail(done, RegionErrors.busy("region " + header.getRegion().getId() + " no longer needs the snapshot"));
        return;
      }
      peer.handle(() -> peer.snapshots.offer(header, MessageCodec.decode(header.getMessage().getMessage()), done));
    });
    return done.whenComplete((taken, error) -> release(header));
  }

  private void release(SnapshotHeader header) {
    loop.post(() -> {
      admitted.remove(header.getRegion().getId(), header);
      while (admitted.size() < MAX_CONCURRENT_SNAPSHOTS && !waiting.isEmpty()) decide(waiting.remove());
    });
  }

  /** Starts to receive a snapshot. */
  StoreEndpoint.SnapshotSink receive() {
    return new Transfer();
  }

  /** One snapshot being received. Its chunks arrive one at a time and are staged in a file. */
  private final class Transfer implements StoreEndpoint.SnapshotSink {
    private @Nullable SnapshotHeader header;
    private @Nullable SnapshotFile file;
    private long entries;
    private volatile boolean ended;
    /** True once the staged file belongs to the region's peer. */
    private volatile boolean offered;
    /** Completes when the last received chunk has been processed. */
    private volatile CompletionStage<Void> lastChunk = CompletableFuture.completedFuture(null);

    @Override
    public CompletionStage<Void> chunk(SnapshotChunk chunk) {
      var current = new CompletableFuture<Void>();
      lastChunk = current;
      CompletionStage<Void> taken = switch (chunk.getPartCase()) {
        case HEADER -> begin(chunk.getHeader());
        case ENTRIES -> add(chunk.getEntries());
        case END -> finish(chunk.getEnd().getEntries());
        case PART_NOT_SET -> CompletableFuture.failedFuture(RegionErrors.busy("unknown kind of snapshot chunk"));
      };
      return taken.whenComplete((done, error) -> {
        current.complete(null);
        if (error != null) endTransfer();
      });
    }

    private CompletionStage<Void> begin(SnapshotHeader begun) {
      if (header != null) return unexpectedChunk();
      SnapshotFile staged = snapshotInstaller.file(begun.getRegion().getId());
      return admit(begun).thenCompose(needed -> {
        header = begun;
        file = staged;
        return safePoint.raise(begun.getSafePoint());
      }).thenCompose(raised -> run(() -> staged.create(begun.getBytes())));
    }

    private CompletionStage<Void> add(SnapshotEntries chunk) {
      SnapshotFile staged = file;
      if (staged == null || ended) return unexpectedChunk();
      entries += chunk.getEntriesCount();
      long began = environment.clock().nanos();
      return run(() -> staged.add(chunk.toByteArray()))
          .thenCompose(added -> yieldDisk(environment.clock().nanos() - began));
    }

    /** Pauses for as long as the last chunk took, to leave disk and CPU time to other work. */
    private CompletionStage<Void> yieldDisk(long nanos) {
      var over = new CompletableFuture<Void>();
      environment.timer().schedule(Duration.ofNanos(nanos), () -> over.completeAsync(() -> null, environment.io()));
      return over;
    }

    private CompletionStage<Void> finish(long expected) {
      SnapshotHeader begun = header;
      SnapshotFile staged = file;
      if (begun == null || staged == null || ended || expected != entries) return unexpectedChunk();
      return run(staged::sync).thenCompose(durable -> {
        offered = true;
        return offer(begun);
      });
    }

    private CompletionStage<Void> run(Runnable fileAccess) {
      return CompletableFuture.runAsync(fileAccess, environment.io());
    }

    private static CompletionStage<Void> unexpectedChunk() {
      return CompletableFuture.failedFuture(RegionErrors.busy("a snapshot chunk is missing or out of order"));
    }

    @Override
    public void aborted() {
      endTransfer();
    }

    /** Ends the transfer. Deletes an incomplete file at once, because the disk may be full. */
    private void endTransfer() {
      if (ended) return;
      ended = true;
      // Wait for the last chunk: it may be the one that is being admitted, and the next snapshot uses the same file.
      lastChunk.thenRun(() -> {
        SnapshotHeader begun = header;
        SnapshotFile staged = file;
        if (begun == null || staged == null) return;
        (offered ? CompletableFuture.<Void>completedFuture(null) : run(staged::delete))
            .whenComplete((discarded, error) -> release(begun));
      });
    }
  }
}
