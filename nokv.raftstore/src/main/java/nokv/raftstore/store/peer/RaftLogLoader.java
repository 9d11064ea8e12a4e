package nokv.raftstore.store.peer;

import java.util.concurrent.Executor;
import nokv.raftstore.log.RegionLog;
import nokv.raftstore.net.Admission;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** Reads log entries back for peers and appliers that lag, in I/O tasks: the store loop must not wait for the disk. */
public final class RaftLogLoader {
  /** A store that returns needs entries of all regions at once. */
  private static final long MAX_BYTES = 4 << 20;

  private final StoreLoop loop;
  private final Executor io;
  private final Admission admission;

  public RaftLogLoader(StoreLoop loop, Executor io) {
    this.loop = loop;
    this.io = io;
    admission = new Admission(io, MAX_BYTES);
  }

  /** Serves the log of a new peer, and returns the peer. */
  public RegionPeer serve(RegionPeer peer) {
    peer.log.setLoader(load -> admission.enter(load.bytes()).thenRunAsync(load::read, io)
        .whenComplete((done, failure) -> loop.post(() -> end(peer, load, failure))));
    return peer;
  }

  private void end(RegionPeer peer, RegionLog.Load load, @Nullable Throwable failure) {
    admission.leave(load.bytes());
    if (peer.isClosed()) load.end(null, () -> {});
    else peer.handle(() -> load.end(failure == null ? null : Stages.cause(failure), () -> use(peer)));
  }

  /** The applier comes first. It needs no further load until it has applied these entries, so both get their turn. */
  private static void use(RegionPeer peer) {
    peer.node.resumeApplying();
    peer.work();
    peer.node.sendAppends();
  }
}
