package nokv.raftstore.store.snapshot;

import com.codahale.metrics.Counter;
import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.locks.LockSupport;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.SnapshotHeader;
import nokv.raftstore.proto.SnapshotPosition;
import nokv.raftstore.proto.SnapshotReport;
import nokv.raftstore.proto.StoreStatusRequest;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.history.SafePoint;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.spi.Environment;
import nokv.spi.StorageEngine;
import nokv.spi.txn.Stages;

/** Does the part of an {@code OutgoingSnapshot} that waits for the disk or the network. No method blocks. */
public final class SnapshotTransport {
  private static final Duration STATUS_TIMEOUT = Duration.ofSeconds(2);
  /** The key and the routes keep the answer small. */
  private static final Request STATUS = Request.newBuilder()
      .setStoreStatus(StoreStatusRequest.newBuilder().setKey(ByteString.EMPTY).setRoutes(1)).build();

  /** A region to send, and the free bytes of this store's disk. */
  public record Pinned(PinnedRegion region, long freeBytes) {}

  public final Counter resumed;
  private final Counter sent;
  private final Counter failed;
  private final Environment environment;
  private final Network network;
  private final StoreIdentities identities;
  private final StorageEngine engine;
  private final String directory;
  private final SafePoint safePoint;

  public SnapshotTransport(Environment environment, Network network, StoreIdentities identities, StorageEngine engine,
      String directory, SafePoint safePoint) {
    this.environment = environment;
    this.network = network;
    this.identities = identities;
    this.engine = engine;
    this.directory = directory;
    this.safePoint = safePoint;
    sent = environment.metrics().counter("transport.snapshots_sent");
    failed = environment.metrics().counter("transport.snapshots_failed");
    resumed = environment.metrics().counter("transport.snapshots_resumed");
  }

  public long nanos() {
    return environment.clock().nanos();
  }

  /** Pins the engine's state at the time of this call, when it holds no entry of a later term than the request's. */
  public CompletionStage<Pinned> pin(RaftMessage.Builder envelope, Message.InstallSnapshot request) {
    StorageEngine.Pin pin = engine.pin();
    // The safe point is read after the pin was taken, so it covers all versions that are missing there.
    var header = SnapshotHeader.newBuilder().setMessage(identities.sign(envelope))
        .setSafePoint(safePoint.get()).setId(environment.random().getAsLong() | 1);
    return Stages.on(environment.syncs(),
        () -> new Pinned(PinnedRegion.load(engine, pin, header, request), engine.vfs().freeBytes(directory)))
        .whenComplete((pinned, error) -> {
          if (error != null) pin.close();
        });
  }

  public CompletionStage<Long> freeBytes() {
    return Stages.on(environment.syncs(), () -> engine.vfs().freeBytes(directory));
  }

  /** Closes the pin, and with it the files that were replaced meanwhile. */
  public void release(PinnedRegion region) {
    environment.syncs().execute(region.pin()::close);
  }

  public SnapshotStream open(PinnedRegion region, SnapshotPosition from) {
    return new SnapshotStream(region, from,
        new SnapshotPacer(environment.clock(), engine::maxVersion, LockSupport::parkNanos));
  }

  /** See {@link Network#sendSnapshot}. */
  public CompletionStage<Void> send(long store, SnapshotStream stream) {
    return Stages.on(environment.io(), () -> network.sendSnapshot(store, stream)).thenCompose(sending -> sending)
        .whenComplete((done, error) -> (error == null ? sent : failed).inc());
  }

  /** Asks a store for the snapshots that it receives. */
  public CompletionStage<SnapshotReport> ask(long store) {
    return network.call(store, STATUS, STATUS_TIMEOUT).thenApply(answer -> answer.getStoreStatus().getSnapshots());
  }
}
