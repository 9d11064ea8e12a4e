package nokv.raftstore.store;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.net.StoreEndpoint;
import nokv.raftstore.proto.SnapshotChunk;
import nokv.raftstore.proto.SnapshotHeader;
import nokv.raftstore.proto.SnapshotReport;
import nokv.raftstore.proto.SnapshotResume;
import nokv.raftstore.store.disk.DiskHealth;
import nokv.raftstore.store.history.SafePoint;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.peer.IncomingSnapshot;
import nokv.raftstore.store.peer.OutgoingSnapshot;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.snapshot.SnapshotInstaller;
import nokv.spi.Environment;
import org.jspecify.annotations.Nullable;

/**
 * Receives snapshots of other stores: admits those that are needed, stages them, and offers them to their peers. Keeps
 * the chunks of a broken stream, see {@link OutgoingSnapshot}. Used by the store loop only, except for the streams and
 * {@link #report}.
 */
final class SnapshotReceiver {
  /** Maximum number of snapshots that are received at a time. */
  private static final int MAX_CONCURRENT_SNAPSHOTS = 2;
  /** Further ones wait this long for their turn. A refusal costs the sender a connection and the first chunks. */
  private static final Duration MAX_WAIT = Duration.ofSeconds(5);
  /** Maximum number that wait to be resumed. They take disk space, but no turn. */
  private static final int MAX_SUSPENDED_SNAPSHOTS = 4;
  /** While a chunk up to this size is being written, the next one is already received. */
  private static final long MAX_OVERLAP_BYTES = 1 << 20;
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);
  /** Snapshots with shorter pauses between them are reported as one rebuild. */
  private static final long MAX_PAUSE_NANOS = Duration.ofSeconds(15).toNanos();
  /** A stream without data for this long counts as stalled: other streams may then take its turn and its region. */
  private static final long STALLED_NANOS = Duration.ofSeconds(30).toNanos();

  private record Admission(ChunkStream stream, SnapshotHeader header, CompletableFuture<Void> done) {}

  private final Environment environment;
  private final StoreLoop loop;
  private final StoreIdentities identities;
  private final PeerRegistry peers;
  private final DiskHealth disk;
  private final SafePoint safePoint;
  private final SnapshotInstaller snapshotInstaller;
  /** By region id. */
  private final Map<Long, IncomingSnapshot> admitted = new HashMap<>();
  /** The network limits their number. */
  private final ArrayDeque<Admission> waiting = new ArrayDeque<>();
  private long firstNanos;
  private volatile long lastNanos;
  private volatile SnapshotReport report = SnapshotReport.getDefaultInstance();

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

  /** Returns the progress of the present snapshots; empty if there have been none lately. */
  SnapshotReport report() {
    SnapshotReport last = report;
    boolean over = last.getTransfersCount() == 0 && environment.clock().nanos() - lastNanos > MAX_PAUSE_NANOS;
    return over ? SnapshotReport.getDefaultInstance() : last;
  }

  private void publish(long addedBytes) {
    long before = report().getReceivedBytes();
    lastNanos = environment.clock().nanos();
    if (before == 0) firstNanos = lastNanos;
    var next = SnapshotReport.newBuilder().setReceivedBytes(before + addedBytes)
        .setMillis((lastNanos - firstNanos) / 1_000_000);
    admitted.values().forEach(snapshot -> next.addTransfers(snapshot.progress()));
    report = next.build();
  }

  /** Admits a snapshot in its turn. Refuses it if its peer does not need it or already receives one. */
  private void decide(Admission admission) {
    SnapshotHeader header = admission.header;
    long region = header.getRegion().getId();
    boolean meant = identities.accepts(header.getMessage());
    RegionPeer peer = meant ? peers.findRegistered(region) : null;
    if (peer == null && meant && loop.stopReason() == null) peer = peers.createEmpty(header.getMessage());
    String unwritable = disk.takesPart() ? null : disk.problem();
    IncomingSnapshot earlier = admitted.get(region);
    if (admission.stream.broken) {
      refuse(admission, "has lost the stream");
    } else if (peer != null && offersOldCopy(header, peer)) {
      refuse(admission, "has no space for a snapshot of region " + region + " beside its old copy");
    } else if (unwritable != null) {
      refuse(admission, "takes no snapshots while it cannot write: " + unwritable);
    } else if ((earlier != null && earlier.stream != null && !isStalled(earlier)) || !isNeeded(header, peer)) {
      refuse(admission, "does not need a snapshot of region " + region + " now");
    } else if (earlier == null && hasTurn()) {
      var snapshot = new IncomingSnapshot(header,
          safePoint.raise(header.getSafePoint()).thenCompose(raised -> snapshotInstaller.stage(header)));
      admitted.put(region, snapshot);
      publish(0);
      admission.stream.attach(snapshot, admission.done);
    } else {
      // Its sender has given it up, or no longer leads.
      if (earlier != null) end(earlier);
      waiting.add(admission);
      loop.postLater(MAX_WAIT, () -> {
        if (waiting.remove(admission)) refuse(admission, "is receiving other snapshots");
      });
    }
  }

  /** Returns true if a snapshot fits only in place of the peer's copy, whose removal is then offered to the leader. */
  private boolean offersOldCopy(SnapshotHeader header, RegionPeer peer) {
    return admitted.isEmpty() && isNeeded(header, peer)
        && disk.outdated.offerIfInTheWay(peer, header.getMessage().getFrom(), header.getBytes());
  }

  private boolean isStalled(IncomingSnapshot snapshot) {
    return snapshot.isOpen() && snapshot.written().toCompletableFuture().isDone()
        && environment.clock().nanos() - snapshot.chunkNanos > STALLED_NANOS;
  }

  /** Returns true if the peer has got the entries of a snapshot from the log, after the snapshot of a former leader. */
  private boolean isOvertaken(IncomingSnapshot snapshot) {
    return peers.findRegistered(snapshot.region()) instanceof RegionPeer peer
        && peer.node.committed() >= snapshot.header.getIndex();
  }

  private boolean hasTurn() {
    return admitted.values().stream().filter(snapshot -> snapshot.stream != null && !isStalled(snapshot))
        .count() < MAX_CONCURRENT_SNAPSHOTS;
  }

  private long suspended() {
    return admitted.values().stream().filter(snapshot -> snapshot.stream == null).count();
  }

  private void admitWaiting() {
    for (int left = waiting.size(); left > 0 && hasTurn(); left--) decide(waiting.remove());
  }

  private void refuse(Admission admission, String why) {
    loop.fail(admission.done, RegionErrors.busy("store " + peers.storeId + " " + why));
  }

  private boolean isNeeded(SnapshotHeader header, @Nullable RegionPeer peer) {
    return loop.stopReason() == null && peer != null && peer.snapshots.needs(header)
        && peers.isRangeFree(header.getRegion(), peer);
  }

  /** Offers a completely staged snapshot to its peer. Completes when it is installed durably. */
  private CompletionStage<Void> offer(IncomingSnapshot snapshot) {
    var done = new CompletableFuture<Void>();
    loop.post(() -> {
      RegionPeer peer = peers.findRegistered(snapshot.region());
      if (peer != null && isNeeded(snapshot.header, peer)) peer.handle(() -> peer.snapshots.offer(snapshot, done));
      else loop.fail(done, RegionErrors.busy("region " + snapshot.region() + " no longer needs the snapshot"));
    });
    return done.whenComplete((taken, error) -> loop.post(() -> end(snapshot)));
  }

  private void suspend(IncomingSnapshot snapshot) {
    snapshot.stream = null;
    if (!snapshot.isResumable() || suspended() > MAX_SUSPENDED_SNAPSHOTS) end(snapshot);
    else awaitResume(snapshot, snapshot.entries(), OutgoingSnapshot.RESUME_TIMEOUT);
    admitWaiting();
  }

  private void awaitResume(IncomingSnapshot snapshot, long entries, Duration left) {
    if (snapshot.stream != null || snapshot.entries() != entries || !snapshot.isOpen()) return;
    if (!left.isPositive() || !disk.takesPart() || loop.stopReason() != null) end(snapshot);
    else loop.postLater(CHECK_INTERVAL, () -> awaitResume(snapshot, entries, left.minus(CHECK_INTERVAL)));
  }

  /** The next snapshot of the region waits until the chunks are gone: it needs their space, and perhaps their file. */
  private void end(IncomingSnapshot snapshot) {
    snapshot.end().whenComplete((discarded, error) -> loop.post(() -> {
      admitted.remove(snapshot.region(), snapshot);
      publish(0);
      admitWaiting();
    }));
  }

  /** Starts to receive a stream. */
  StoreEndpoint.SnapshotSink receive() {
    return new ChunkStream();
  }

  private final class ChunkStream implements StoreEndpoint.SnapshotSink {
    private @Nullable IncomingSnapshot attached;
    private boolean broken;

    @Override
    public CompletionStage<Void> chunk(SnapshotChunk chunk) {
      var done = new CompletableFuture<Void>();
      long bytes = chunk.getSerializedSize();
      loop.post(() -> onChunk(chunk, bytes, done));
      return done;
    }

    private void onChunk(SnapshotChunk chunk, long bytes, CompletableFuture<Void> done) {
      IncomingSnapshot snapshot = current();
      if (attached == null && chunk.hasHeader()) {
        decide(new Admission(this, chunk.getHeader(), done));
      } else if (attached == null && chunk.hasResume()) {
        resume(chunk.getResume(), done);
      } else if (snapshot != null && isOvertaken(snapshot)) {
        end(snapshot);
        loop.fail(done, RegionErrors.busy("region " + snapshot.region() + " no longer needs the snapshot"));
      } else if (snapshot != null && chunk.hasEntries()) {
        CompletionStage<?> previous = snapshot.written();
        snapshot.add(chunk.getEntries(), bytes);
        publish(bytes);
        answer(snapshot, bytes <= MAX_OVERLAP_BYTES ? previous : snapshot.written(), done);
      } else if (snapshot != null && chunk.hasEnd() && chunk.getEnd().getEntries() == snapshot.entries()) {
        answer(snapshot, snapshot.finish().thenCompose(durable -> offer(snapshot)), done);
        publish(0);
      } else {
        if (snapshot != null) end(snapshot);
        loop.fail(done, RegionErrors.busy("a snapshot chunk is missing, out of order or of an unknown kind"));
      }
    }

    /** Returns the snapshot to which this stream may add, or null. */
    private @Nullable IncomingSnapshot current() {
      return attached != null && attached.isOpen() && equals(attached.stream) ? attached : null;
    }

    /** Replaces the earlier stream, whose end this store may not have noticed yet. */
    private void resume(SnapshotResume resume, CompletableFuture<Void> done) {
      IncomingSnapshot snapshot = admitted.get(resume.getRegionId());
      if (snapshot != null && snapshot.isResumable() && snapshot.header.getId() == resume.getId()
          && snapshot.entries() == resume.getEntries()) {
        attach(snapshot, done);
      } else {
        loop.fail(done, RegionErrors.busy("the snapshot of region " + resume.getRegionId()
            + " cannot be resumed after " + resume.getEntries() + " entries"));
      }
    }

    private void attach(IncomingSnapshot snapshot, CompletableFuture<Void> done) {
      attached = snapshot;
      snapshot.stream = this;
      answer(snapshot, snapshot.written(), done);
    }

    private void answer(IncomingSnapshot snapshot, CompletionStage<?> step, CompletableFuture<Void> done) {
      snapshot.chunkNanos = environment.clock().nanos();
      step.whenComplete((result, error) -> {
        if (error == null) {
          done.complete(null);
        } else {
          loop.post(() -> end(snapshot));
          done.completeExceptionally(error);
        }
      });
    }

    @Override
    public void aborted() {
      loop.post(() -> {
        broken = true;
        if (current() instanceof IncomingSnapshot snapshot) suspend(snapshot);
      });
    }
  }
}
