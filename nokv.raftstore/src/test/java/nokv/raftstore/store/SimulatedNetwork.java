package nokv.raftstore.store;

import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.function.UnaryOperator;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.raftstore.net.MessageCodec;
import nokv.raftstore.net.Network;
import nokv.raftstore.net.StoreEndpoint;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.SnapshotChunk;
import nokv.spi.VfsException;
import nokv.testkit.Simulation;
import nokv.vfs.MemVfs;
import org.jspecify.annotations.Nullable;

/**
 * The network between simulated stores. Randomly loses, duplicates, delays and thereby reorders messages, and can
 * isolate stores.
 */
final class SimulatedNetwork {
  private final Simulation world;
  /** Owns the timers that deliver messages. Outlives every store. */
  private final Simulation.Node carrier;
  private final Map<Long, StoreEndpoint> stores = new HashMap<>();
  /** By store id: the listener for stores that the store does not reach. */
  private final Map<Long, LongConsumer> lossListeners = new HashMap<>();
  long sent;
  double loss;
  double duplication;
  int delayMillis = 1;
  /** The store that is isolated; 0 if none. */
  long isolated;
  /** Links that deliver nothing in the given direction. */
  final Set<NetworkLink> brokenLinks = new HashSet<>();
  /** By store id: the time until which a paused store does not read its messages. */
  private final Map<Long, Long> pausedUntil = new HashMap<>();
  /** Stores whose heartbeats are those of a release before 0.6.0. */
  final Set<Long> outdated = new HashSet<>();
  /** Sees each chunk of a snapshot, and returns what arrives. */
  UnaryOperator<SnapshotChunk> onChunk = UnaryOperator.identity();
  /** By sending store: the time that each chunk of a snapshot takes. */
  final Map<Long, Duration> chunkDelays = new HashMap<>();
  /** Returns the time that a response takes in addition to the usual delay. */
  Function<Response, Duration> responseDelay = response -> Duration.ZERO;
  /** Selects further messages that a script drops; null if none. */
  @Nullable
  MessageFilter filter;

  record NetworkLink(long from, long to) {}

  /** Sees every raft message, request and response when it is sent, and returns true to drop it. */
  @FunctionalInterface
  interface MessageFilter {
    boolean drops(long from, long to, Object said);
  }

  private boolean isDropped(long from, long to, Object said) {
    MessageFilter given = filter;
    return given != null && given.drops(from, to, said);
  }

  SimulatedNetwork(Simulation world) {
    this.world = world;
    carrier = world.start();
  }

  void up(long store, StoreEndpoint receiver) {
    stores.put(store, receiver);
  }

  void down(long store) {
    stores.remove(store);
  }

  /** Reports to all stores that their connections to a store broke. */
  void breakConnections(long store) {
    for (long other : stores.keySet()) if (other != store) lossListeners.get(other).accept(store);
  }

  /** Returns the network as seen from a client that can reach every store. */
  Network of(long from) {
    return of(from, to -> true);
  }

  /**
   * Returns the network as seen from a store or a client. A stopped store cannot send.
   *
   * @param knows returns true for the stores whose addresses the sender knows
   */
  Network of(long from, LongPredicate knows) {
    return new Network() {
      @Override
      public CompletionStage<Response> call(long to, Request request, Duration timeout) {
        var answer = new CompletableFuture<Response>();
        if (!knows.test(to)) {
          answer.completeExceptionally(new UnavailableException("store " + to + " is unknown"));
          return answer;
        }
        carrier.schedule(timeout, () -> answer.completeExceptionally(new OutcomeUnknownException("store " + to
            + " has not answered")));
        if (isDropped(from, to, request)) return answer;
        carrier.schedule(delay(), () -> {
          StoreEndpoint receiver = findReceiver(from, to);
          if (receiver == null) {
            answer.completeExceptionally(new UnavailableException("store " + to + " cannot be reached"));
          } else if (world.random().nextDouble() >= loss / 4) {
            receiver.handle(request).thenAccept(response -> reply(from, to, response, answer));
          }
        });
        return answer;
      }

      @Override
      public void send(long to, RaftMessage message) {
        sent++;
        world.trace(Arrays.hashCode(message.toByteArray()));
        if (!knows.test(to) || !stores.containsKey(from) || world.random().nextDouble() < loss) return;
        if (filter != null && !message.getMessage().isEmpty()
            && isDropped(from, to, message.getPreloadId() != 0 ? message : MessageCodec.decode(message.getMessage()))) {
          return;
        }
        RaftMessage delivered = outdated.contains(from) ? message.toBuilder().clearRank().build() : message;
        int copies = world.random().nextDouble() < duplication ? 2 : 1;
        for (int i = 0; i < copies; i++) {
          carrier.schedule(delay(), () -> deliver(from, to, delivered));
        }
      }

      @Override
      public CompletionStage<Void> sendSnapshot(long to, Chunks chunks) {
        StoreEndpoint receiver = knows.test(to) ? findReceiver(from, to) : null;
        var done = new CompletableFuture<Void>();
        if (receiver == null) {
          chunks.close();
          done.completeExceptionally(new UnavailableException("store " + to + " cannot be reached"));
        } else {
          StoreEndpoint sender = stores.get(from);
          stream(from, to, () -> receiver.equals(findReceiver(from, to)) && Objects.equals(sender, stores.get(from)),
              receiver.receiveSnapshot(), chunks, done);
        }
        return done;
      }

      @Override
      public void onUnreachable(LongConsumer listener) {
        lossListeners.put(from, listener);
      }

      @Override
      public void close() {}
    };
  }

  private void deliver(long from, long to, RaftMessage message) {
    long wait = pausedUntil.getOrDefault(to, 0L) - world.nanos();
    if (wait > 0) {
      carrier.schedule(delay().plusNanos(wait), () -> deliver(from, to, message));
      return;
    }
    StoreEndpoint receiver = findReceiver(from, to);
    if (receiver != null) receiver.handleRaftMessage(message);
  }

  /** Leaves the messages to a store unread for some time. */
  void pause(long store, Duration time) {
    pausedUntil.put(store, world.nanos() + time.toNanos());
  }

  /** Delivers a response or loses it. To the caller, a lost response looks like a lost request. */
  private void reply(long asker, long store, Response response, CompletableFuture<Response> answer) {
    if (!stores.containsKey(store) || world.random().nextDouble() < loss / 4 || isDropped(store, asker, response)) {
      return;
    }
    carrier.schedule(delay().plus(responseDelay.apply(response)), () -> {
      if (!isCut(store, asker)) answer.complete(response);
    });
  }

  /** @param connected returns false when one of the two stores has crashed or cannot be reached */
  private void stream(long from, long to, BooleanSupplier connected, StoreEndpoint.SnapshotSink sink,
      Network.Chunks chunks,
      CompletableFuture<Void> done) {
    carrier.schedule(delay().plus(chunkDelays.getOrDefault(from, Duration.ZERO)), () -> {
      if (!connected.getAsBoolean() || world.random().nextDouble() < loss / 4) {
        abortStream(to, sink, chunks, done);
        return;
      }
      SnapshotChunk chunk;
      try {
        chunk = chunks.next();
      } catch (VfsException e) {
        if (!MemVfs.isPowerOff(e)) throw e;
        abortStream(to, sink, chunks, done);
        return;
      }
      if (chunk == null) {
        chunks.close();
        done.complete(null);
        return;
      }
      sink.chunk(onChunk.apply(chunk)).whenComplete((taken, error) -> {
        if (error == null) {
          stream(from, to, connected, sink, chunks, done);
        } else {
          chunks.close();
          done.completeExceptionally(error);
        }
      });
    });
  }

  private static void abortStream(long to, StoreEndpoint.SnapshotSink sink, Network.Chunks chunks,
      CompletableFuture<Void> done) {
    chunks.close();
    sink.aborted();
    done.completeExceptionally(new UnavailableException("the stream to store " + to + " broke"));
  }

  private Duration delay() {
    return Duration.ofNanos(100_000 + world.random().nextInt(delayMillis * 1_000_000));
  }

  private StoreEndpoint findReceiver(long from, long to) {
    return isCut(from, to) ? null : stores.get(to);
  }

  private boolean isCut(long from, long to) {
    return from == isolated || to == isolated || brokenLinks.contains(new NetworkLink(from, to));
  }
}
