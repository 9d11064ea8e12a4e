package nokv.raftstore.net;

import static nokv.simulation.world.World.MILLI;

import com.google.protobuf.TextFormat;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;
import nokv.api.ClosedException;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.RegionError;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.SnapshotChunk;
import nokv.raftstore.raft.Message;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.SimulatedNetwork;
import nokv.simulation.world.SimulatedNetwork.Link;
import nokv.simulation.world.SimulatedProcess;
import nokv.simulation.world.World;
import nokv.spi.Timer;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Hides the product's class of this name: its {@link Network} over simulated links. It does all that this interface
 * allows, which is more than TCP does: single messages are lost, duplicated and overtaken.
 */
public final class GrpcNetwork implements Network {
  private static final long DROP_REPORT_NANOS = 20 * MILLI;

  private final GrpcTransport transport;
  private final SimulatedProcess process;
  private final World world;
  private final LongFunction<@Nullable String> addresses;
  /** By store: the time before which no further loss is reported. */
  private final long[] nextReport = new long[SimulatedNetwork.MAX_HOSTS];
  private LongConsumer unreachable = store -> {};
  private boolean closed;

  /** A line of the trace. */
  private record Sent(long to, Object message) {
    @Override
    public String toString() {
      String text = switch (message) {
        case RaftMessage raft when raft.getPreloadId() == 0 && !raft.getMessage().isEmpty() ->
          "region " + raft.getRegionId() + " " + describe(MessageCodec.decode(raft.getMessage()));
        case com.google.protobuf.Message proto -> TextFormat.printer().emittingSingleLine(true).printToString(proto);
        default -> message.toString();
      };
      return "to " + to + ": " + (text.length() > 400 ? text.substring(0, 400) + "…" : text);
    }

    private static String describe(Message message) {
      return message instanceof Message.Append append
          ? "Append[from=%d, to=%d, term=%d, after=%d/%d, entries=%d, commit=%d]".formatted(append.from(), append.to(),
              append.term(), append.previousIndex(), append.previousTerm(), append.entries().size(), append.commit())
          : message.toString();
    }
  }

  /** The id of a store is also its host. */
  public GrpcNetwork(GrpcTransport transport, long ownStoreId, LongFunction<@Nullable String> addresses) {
    this.transport = transport;
    this.addresses = addresses;
    process = transport.process;
    world = process.world;
  }

  private Link linkTo(long store) {
    return world.network.link(process.host, (int) store);
  }

  private Link linkFrom(long store) {
    return world.network.link((int) store, process.host);
  }

  private @Nullable GrpcServer server(long store) {
    return addresses.apply(store) instanceof String address
        && world.network.listener(address) instanceof SimulatedNetwork.Listener listener
            ? (GrpcServer) listener.service()
            : null;
  }

  // Requests

  @Override
  public CompletionStage<Response> call(long to, Request request, Duration timeout) {
    if (closed) return CompletableFuture.failedFuture(new ClosedException("the network is closed"));
    // A connection needs some time to notice that its link is cut, or that no answers arrive.
    if (addresses.apply(to) == null || ((linkTo(to).isCut() || linkFrom(to).isCut()) && !world.oneIn(4))) {
      return CompletableFuture.failedFuture(unavailable(to));
    }
    world.detail(process, new Sent(to, request));
    var call = new Call(to, request, timeout);
    boolean commits = request.hasPrewrite() || request.hasSeries() || request.hasCommit();
    long lateness = commits ? world.network.lateness(process) : 0;
    if (lateness > 0) world.after(lateness, () -> linkTo(to).carry(call::arrive));
    else if (!losesCall()) linkTo(to).carry(call::arrive);
    return call.answer;
  }

  /** Rarer than the loss of a raft message, because the caller waits for seconds. */
  private boolean losesCall() {
    return world.network.loses() && world.oneIn(4);
  }

  private static UnavailableException unavailable(long store) {
    return new UnavailableException("store " + store + " cannot be reached");
  }

  private final class Call {
    final CompletableFuture<Response> answer = new CompletableFuture<>();
    private final long to;
    private final Request request;
    private final Timer.Cancellable limit;

    Call(long to, Request request, Duration timeout) {
      this.to = to;
      this.request = request;
      limit = transport.schedule(timeout, this::giveUp);
    }

    private void giveUp() {
      answer.completeExceptionally(new OutcomeUnknownException("store " + to + " has not answered"));
    }

    void arrive() {
      if (!(server(to) instanceof GrpcServer server)) {
        reply(() -> answer.completeExceptionally(unavailable(to)));
        return;
      }
      Runnable broken = () -> reply(this::giveUp);
      server.openCalls.add(broken);
      Consumer<Response> observer = world.network.observer.apply(request);
      server.transport
          .executeOnLoop(() -> server.endpoint.handle(request).exceptionally(this::failed).thenAccept(response -> {
            observer.accept(response);
            if (!server.openCalls.remove(broken) || losesCall()) return;
            world.detail(server.transport.process, new Sent(process.host, response));
            if (isWrite() && world.network.losesAnswer()) reply(this::giveUp);
            else reply(() -> answer.complete(response));
          }));
    }

    private boolean isWrite() {
      return switch (request.getCommandCase()) {
        case PREWRITE, SERIES, COMMIT, BATCH_ROLLBACK, RESOLVE_LOCK, CHECK_TXN_STATUS, CHECK_SECONDARY_LOCKS, REGISTER,
            SPLIT_REGION, MERGE_REGION, CHANGE_PEER, TRANSFER_LEADER, CHANGE_STORE ->
          true;
        default -> false;
      };
    }

    private Response failed(Throwable error) {
      return Response.newBuilder().setRegionError(RegionError.newBuilder().setMessage("internal error: " + error)
          .setUndetermined(RegionError.Undetermined.getDefaultInstance())).build();
    }

    private void reply(Runnable completion) {
      linkFrom(to).carry(() -> {
        limit.cancel();
        transport.executeOnLoop(completion);
      });
    }
  }

  // Raft messages

  @Override
  public void send(long to, RaftMessage message) {
    if (closed) return;
    if (message.getRegionId() != 0) world.detail(process, new Sent(to, message));
    Link link = linkTo(to);
    if (link.isCut() || server(to) == null) {
      reportLoss(to);
    } else if (link.holdsAppends() && isAppend(message)) {
      link.hold(() -> carry(to, message));
    } else if (isHandOver(message) && world.network.delaysHandOver()) {
      world.after(world.between(50 * MILLI, 4000 * MILLI), () -> carry(to, message));
    } else if (!world.network.loses()) {
      carry(to, message);
      if (world.network.duplicates()) carry(to, message);
    }
  }

  private static boolean isHandOver(RaftMessage message) {
    return message.getLastIndex() != 0 && MessageCodec.decode(message.getMessage()) instanceof Message.TimeoutNow;
  }

  private static boolean isAppend(RaftMessage message) {
    return !message.getMessage().isEmpty()
        && (message.getPreloadId() != 0 || MessageCodec.decode(message.getMessage()) instanceof Message.Append);
  }

  private void carry(long to, RaftMessage message) {
    linkTo(to).carry(() -> {
      if (!(server(to) instanceof GrpcServer server)) return;
      server.transport.executeOnLoop(() -> server.endpoint.handleRaftMessage(message));
    });
  }

  private void reportLoss(long store) {
    if (world.now() < nextReport[(int) store]) return;
    // A cut link is silent, so its loss may stay unknown for a while.
    nextReport[(int) store] = world.now() + DROP_REPORT_NANOS;
    if (!linkTo(store).isCut() || world.oneIn(8)) transport.executeOnLoop(() -> unreachable.accept(store));
  }

  @Override
  public void onUnreachable(LongConsumer listener) {
    unreachable = listener;
  }

  // Snapshots

  @Override
  public CompletionStage<Void> sendSnapshot(long to, Chunks chunks) {
    return Stages.on(task -> process.start(Fiber.Kind.PLATFORM, task), () -> {
      try (chunks) {
        stream(to, chunks);
        return null;
      }
    });
  }

  private void stream(long to, Chunks chunks) {
    if (closed || linkTo(to).isCut() || !(server(to) instanceof GrpcServer server)) throw unavailable(to);
    world.note(process, "sends a snapshot to " + to);
    var transfer = new Transfer(to, server);
    process.onExit(transfer::abort);
    try {
      for (SnapshotChunk chunk; (chunk = chunks.next()) != null;) transfer.send(chunk);
      transfer.ended = true;
    } finally {
      transfer.abort();
    }
  }

  private final class Transfer {
    private final long to;
    private final GrpcServer server;
    private StoreEndpoint.@Nullable SnapshotSink sink;
    boolean ended;

    Transfer(long to, GrpcServer server) {
      this.to = to;
      this.server = server;
    }

    void send(SnapshotChunk chunk) {
      travel(linkTo(to));
      var taken = new CompletableFuture<Void>();
      Runnable broken = () -> taken.completeExceptionally(unavailable(to));
      server.openCalls.add(broken);
      server.transport.executeOnLoop(() -> {
        if (sink == null) sink = server.endpoint.receiveSnapshot();
        sink.chunk(chunk).whenComplete((done, error) -> {
          server.openCalls.remove(broken);
          ended |= error != null || chunk.hasEnd();
          if (error == null) taken.complete(null);
          else taken.completeExceptionally(new UnavailableException("store " + to + " refuses: " + error.getMessage()));
        });
      });
      Fiber.await(taken);
      travel(linkFrom(to));
    }

    private void travel(Link link) {
      Fiber.sleep(link.extraNanos + world.between(MILLI / 10, 30 * MILLI));
      if (closed || server.closed || link.isCut() || losesCall() || world.network.breaksStream()) throw unavailable(to);
    }

    void abort() {
      if (ended) return;
      ended = true;
      server.transport.executeOnLoop(() -> {
        if (sink != null) sink.aborted();
      });
    }
  }

  @Override
  public void runOnNetwork(Runnable work) {
    transport.executeOnLoop(work);
  }

  @Override
  public void close() {
    closed = true;
  }
}
