package nokv.raftstore.store.peer;

import java.time.Duration;
import nokv.api.UnavailableException;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.SnapshotHeader;
import nokv.raftstore.proto.SnapshotPosition;
import nokv.raftstore.proto.SnapshotProgress;
import nokv.raftstore.proto.SnapshotReport;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.region.RegionTransitions;
import nokv.raftstore.store.snapshot.PinnedRegion;
import nokv.raftstore.store.snapshot.SnapshotTransport;
import nokv.spi.txn.Stages;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How a snapshot survives a broken connection, and is not sent in vain
 *
 * Each chunk names the position of its end. When a stream breaks, the sender keeps its pin and the receiver its chunks.
 * The sender asks for the receiver's status, which lists the last position, and opens a stream from there. A receiver
 * that has restarted does not list the transfer. The leader then starts anew.
 *
 * The follower needs all entries after the snapshot. So the leader holds its log until the follower has caught up. The
 * hold is limited to the size of the snapshot, beyond which another snapshot costs less, and to half of the free disk
 * space. Both the transfer and the hold end when the follower makes no progress.
 *
 * A snapshot is committed state, so its stream goes on when another peer becomes the leader. The receiver refuses that
 * leader's snapshots meanwhile, and then needs its log. So the sender announces the snapshot to the other peers, which
 * hold their logs too. A crash of the sender loses the pin, and the transfer begins anew.
 */
/** A snapshot that a leader sends, until its receiver has caught up. Used by the store loop only. */
public final class OutgoingSnapshot {
  /** Time without progress after which a broken transfer or a catch-up is given up. */
  public static final Duration RESUME_TIMEOUT = Duration.ofMinutes(5);
  /**
   * Pause after a failed stream. Without it, a store without space would be sent the beginning of a snapshot several
   * times a second.
   */
  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);
  /** A smaller snapshot costs too little to be announced. */
  private static final long LEAST_ANNOUNCED_BYTES = 1 << 20;
  private static final Logger LOG = LoggerFactory.getLogger(OutgoingSnapshot.class);

  private final StoreLoop loop;
  private final SnapshotQueue queue;
  private final SnapshotTransport transport;
  private final RegionPeer leader;
  private final Peer to;
  private final Message.InstallSnapshot request;
  private final LogHold hold;
  private boolean sending = true;
  private boolean ended;
  /** What the follower has: entries of the snapshot at first, then the index in the log. */
  private long progress;
  private long progressNanos;

  OutgoingSnapshot(StoreLoop loop, SnapshotQueue queue, SnapshotTransport transport, RegionPeer leader, Peer to,
      Message.InstallSnapshot request) {
    this.loop = loop;
    this.queue = queue;
    this.transport = transport;
    this.leader = leader;
    this.to = to;
    this.request = request;
    hold = new LogHold(queue, leader.log);
  }

  boolean isSending() {
    return sending;
  }

  /** Returns the index up to which the log may be truncated for this follower, at most {@code limit}. */
  long truncationIndex(long limit) {
    long matched = leader.node.matchIndex(to.getPeerId());
    // The follower may have installed the older snapshot of a former leader.
    boolean followsLog = matched >= leader.log.truncatedIndex();
    return hold.truncationIndex(followsLog ? matched : Math.max(request.snapshot().index(), matched), limit);
  }

  void start() {
    progressNanos = transport.nanos();
    queue.onSending();
    transport.pin(leader.messageTo(to), request).whenComplete((pinned, error) -> loop.post(() -> {
      if (error != null) {
        queue.onSent();
        onFailure(error);
        sending = false;
        loop.postLater(RETRY_DELAY, this::report);
        return;
      }
      SnapshotHeader header = pinned.region().header();
      if (!ended) hold.take(header.getBytes(), pinned.freeBytes());
      if (hold.bytes() >= LEAST_ANNOUNCED_BYTES) announce(header);
      stream(pinned.region(), SnapshotPosition.getDefaultInstance());
    }));
  }

  private void announce(SnapshotHeader header) {
    if (leader.isClosed() || (ended && !sending)) return;
    // This peer may lead again, and replace this snapshot by one that the receiver refuses.
    if (!leadsInTerm()) leader.snapshots.onAnnounced(header.getIndex(), header.getBytes());
    for (Peer other : leader.region().getPeersList()) {
      if (other.getPeerId() == leader.peerId || other.getPeerId() == to.getPeerId()) continue;
      leader.notify(other, note -> note.setCommittedIndex(header.getIndex()).setCommittedTerm(header.getTerm())
          .setHoldBytes(header.getBytes()));
    }
    loop.postLater(RETRY_DELAY, () -> announce(header));
  }

  private void stream(PinnedRegion region, SnapshotPosition from) {
    var stream = transport.open(region, from);
    long began = transport.nanos();
    transport.send(to.getStoreId(), stream).whenComplete((sent, error) -> loop.post(() -> {
      queue.onSent();
      if (error == null) {
        progressNanos = transport.nanos();
        release(region);
        report();
        return;
      }
      onFailure(error);
      // Only the pauses count against the timeout.
      progressNanos += transport.nanos() - began;
      if (stream.isWorthResuming() && Stages.cause(error) instanceof UnavailableException && isWanted()) {
        loop.postLater(RETRY_DELAY, () -> ask(region));
      } else {
        release(region);
        loop.postLater(RETRY_DELAY, this::report);
      }
    }));
  }

  private void onFailure(Throwable error) {
    if (!queue.isTimeToLog(to.getStoreId(), loop.ticks())) return;
    LOG.info("cannot send a snapshot of region {} to store {}, will retry: {}", leader.region().getId(),
        to.getStoreId(), Stages.cause(error).getMessage());
  }

  private void ask(PinnedRegion region) {
    if (!isWanted() || leader.log.truncatedIndex() > region.header().getIndex()) {
      release(region);
      report();
      return;
    }
    transport.ask(to.getStoreId()).whenComplete((answer, error) -> loop.post(() -> {
      if (error == null) onAnswer(region, answer);
      else loop.postLater(RETRY_DELAY, () -> ask(region));
    }));
  }

  private void onAnswer(PinnedRegion region, SnapshotReport answer) {
    SnapshotProgress known = answer.getTransfersList().stream()
        .filter(each -> each.getId() == region.header().getId()).findFirst().orElse(null);
    if (known == null) {
      release(region);
      report();
    } else if (known.hasPosition()) {
      onProgress(known.getPosition().getEntries());
      transport.resumed.inc();
      queue.onSending();
      stream(region, known.getPosition());
    } else {
      // The snapshot is being installed or discarded.
      loop.postLater(RETRY_DELAY, () -> ask(region));
    }
  }

  private void release(PinnedRegion region) {
    sending = false;
    transport.release(region);
  }

  /** Lets the node find out what the follower has. A transfer may have succeeded although its stream broke. */
  private void report() {
    if (ended) return;
    if (!leader.isClosed()) leader.handle(() -> leader.node.reportSnapshot(to.getPeerId()));
    progress = leader.node.matchIndex(to.getPeerId());
    awaitCatchUp();
  }

  private void awaitCatchUp() {
    onProgress(leader.node.matchIndex(to.getPeerId()));
    if (isWanted() && !leader.membership.hasCaughtUp(to)) loop.postLater(RETRY_DELAY, this::awaitCatchUp);
    else end();
  }

  private void onProgress(long reached) {
    if (reached != progress) progressNanos = transport.nanos();
    progress = reached;
  }

  private boolean isWanted() {
    return !ended && !leader.isClosed() && leadsInTerm()
        && RegionTransitions.contains(leader.region(), to.getPeerId())
        && transport.nanos() - progressNanos < RESUME_TIMEOUT.toNanos();
  }

  private boolean leadsInTerm() {
    return leader.leads() && leader.node.term() == request.term();
  }

  /** Releases the log. A running stream continues, but is not resumed. */
  void end() {
    ended = true;
    hold.release();
    leader.snapshots.onEnded(to, this);
  }
}
