package nokv.raftstore.client;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.ClosedException;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.AwaitWrite;
import nokv.raftstore.proto.FindChanges;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.SampleKeys;
import nokv.raftstore.store.history.RecentWrites;
import nokv.spi.Timer;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Asks each store once about the changes of all its regions, which stay asleep. A store that does not answer causes no
 * failure: its regions are then read one by one, or its writes are noticed later. Thread-safe; never blocks the caller.
 */
public final class StoreChanges {
  private static final Duration MAX_WRITE_WAIT = Duration.ofSeconds(1);
  private static final Duration FIND_TIMEOUT = Duration.ofMillis(300);
  /** The alternative is to wake every region. */
  private static final Duration EMPTY_TIMEOUT = Duration.ofSeconds(5);
  /** How long samples that cover all regions wait for the other stores, which may be further ahead. */
  private static final Duration SAMPLE_TIMEOUT = Duration.ofMillis(200);
  /** A reader whose versions are closer than this follows a steady flow of writes. */
  private static final long BUSY_DISTANCE = Timestamp.of(50, 0);

  private record Watched(long store, int family, ByteString start, ByteString end) {}

  /** @param version completes with {@link nokv.raftstore.proto.AwaitWriteResult#getVersion} */
  private record WriteWait(long since, CompletableFuture<Long> version) {}

  private final Timer timer;
  private final Network network;
  private final RegionCache cache;
  /** The requests that stores have not answered yet. */
  private final Map<Watched, WriteWait> waits = new ConcurrentHashMap<>();

  StoreChanges(Timer timer, Network network, RegionCache cache) {
    this.timer = timer;
    this.network = network;
    this.cache = cache;
  }

  /**
   * Finds regions in which no key of a range has a version above {@code after} and up to {@code until}, or will get
   * one.
   *
   * @param until a timestamp that the oracle has returned, or an earlier one
   * @return completes with some of these regions; never fails
   */
  public CompletionStage<UnchangedRegions> unchanged(int family, KeyRange range, long after, long until) {
    var find = FindChanges.newBuilder().setFamily(family).setStartKey(ByteString.copyFrom(range.start()))
        .setEndKey(end(range)).setSince(after + 1).setVersion(until).build();
    List<Route> routes = cache.overlapping(find.getStartKey(), find.getEndKey());
    Set<Long> stores = storesOf(routes);
    // A few busy regions are awake, and asking them takes no more requests.
    if (routes.isEmpty() || routes.size() <= stores.size() && until - after < BUSY_DISTANCE) {
      return CompletableFuture.completedFuture(UnchangedRegions.NONE);
    }
    return find(stores, find, range, FIND_TIMEOUT);
  }

  /**
   * Finds regions that have no locks, and in a range no entry of a family that a reader at a version could see.
   *
   * @param family that of the locks to ask only for them
   * @param groups not 0 = only these {@link KeyGroups} matter
   * @param version a timestamp that the oracle has returned, or an earlier one
   * @return completes with some of these regions; never fails
   */
  public CompletionStage<UnchangedRegions> empty(Collection<Long> stores, int family, int groups, KeyRange range,
      long version) {
    var find = FindChanges.newBuilder().setFamily(family).setStartKey(ByteString.copyFrom(range.start()))
        .setEndKey(end(range)).setVersion(version).setGroups(groups).build();
    return stores.isEmpty()
        ? CompletableFuture.completedFuture(UnchangedRegions.NONE)
        : find(stores, find, range, EMPTY_TIMEOUT);
  }

  private CompletionStage<UnchangedRegions> find(Collection<Long> stores, FindChanges find, KeyRange range,
      Duration timeout) {
    var answers = new UnchangedRegions.Answers(range, stores.size(), cache);
    var found = new CompletableFuture<UnchangedRegions>();
    Request request = Request.newBuilder().setFindChanges(find).build();
    for (long store : stores) {
      network.call(store, request, timeout).whenComplete((response, error) -> {
        if (found.isDone()) return;
        UnchangedRegions complete = answers.add(store,
            error == null ? response.getFindChanges().getPeersList() : List.of());
        if (complete != null) found.complete(complete);
      });
    }
    return found;
  }

  /**
   * Draws samples of the grouped keys of all regions.
   *
   * @param version decides which keys have expired
   * @return completes with null if no store that answers can draw those of some region; never fails
   */
  public CompletionStage<@Nullable List<KeyGroups.Sample>> sampleKeys(Collection<Long> stores, long version) {
    var samples = new StoreSamples();
    var enough = new CompletableFuture<Boolean>();
    var missing = new AtomicInteger(stores.size());
    var covered = new AtomicBoolean();
    Request request = Request.newBuilder().setSampleKeys(SampleKeys.newBuilder().setVersion(version)).build();
    if (stores.isEmpty()) enough.complete(true);
    for (long store : stores) {
      network.call(store, request, EMPTY_TIMEOUT).whenComplete((response, error) -> {
        if (error == null) samples.add(store, response.getSampleKeys());
        if (missing.decrementAndGet() == 0) {
          enough.complete(true);
        } else if (!covered.get() && samples.combine() != null && !covered.getAndSet(true)) {
          timer.completeAfter(SAMPLE_TIMEOUT).whenComplete((over, closed) -> enough.complete(true));
        }
      });
    }
    return enough.<@Nullable List<KeyGroups.Sample>>thenApply(done -> samples.combine());
  }

  /** Completes when a key of the range may have been written after a version, or after a second. */
  public CompletionStage<Void> awaitWrite(int family, KeyRange range, long version) {
    var written = new CompletableFuture<Void>();
    // Unlike a scheduled task, this stage also ends when the store is closed.
    timer.completeAfter(MAX_WRITE_WAIT).whenComplete((over, closed) -> {
      if (closed == null) written.complete(null);
      else written.completeExceptionally(closed);
    });
    ByteString start = ByteString.copyFrom(range.start());
    ByteString end = end(range);
    if (!range.isEmpty()) {
      for (long store : storesOf(cache.overlapping(start, end))) {
        awaitWrite(new Watched(store, family, start, end), version + 1, written);
      }
    }
    return written;
  }

  private void awaitWrite(Watched watched, long since, CompletableFuture<Void> written) {
    writeWait(watched, since).whenComplete((version, error) -> {
      if (error != null) {
        if (Stages.cause(error) instanceof ClosedException closed) written.completeExceptionally(closed);
      } else if (version >= since) {
        written.complete(null);
      } else if (!written.isDone()) {
        awaitWrite(watched, since, written);
      }
    });
  }

  /** While one store answers often, the others still have the request that they got first. */
  private CompletionStage<Long> writeWait(Watched watched, long since) {
    WriteWait known = waits.get(watched);
    if (known != null && known.since <= since) return known.version;
    var wait = new WriteWait(since, new CompletableFuture<>());
    waits.put(watched, wait);
    var request = AwaitWrite.newBuilder().setFamily(watched.family).setStartKey(watched.start).setEndKey(watched.end)
        .setSince(since);
    network
        .call(watched.store, Request.newBuilder().setAwaitWrite(request).build(), RecentWrites.MAX_WAIT.multipliedBy(2))
        .whenComplete((response, error) -> {
          waits.remove(watched, wait);
          if (error != null) wait.version.completeExceptionally(Stages.cause(error));
          else if (response.hasAwaitWrite()) wait.version.complete(response.getAwaitWrite().getVersion());
          else wait.version.cancel(false);
        });
    return wait.version;
  }

  private static Set<Long> storesOf(List<Route> routes) {
    var stores = new TreeSet<Long>();
    for (Route route : routes) for (Peer peer : route.region.getPeersList()) stores.add(peer.getStoreId());
    return stores;
  }

  private static ByteString end(KeyRange range) {
    byte[] end = range.end();
    return end == null ? ByteString.EMPTY : ByteString.copyFrom(end);
  }
}
