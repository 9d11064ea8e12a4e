package nokv.raftstore.txn.client;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import nokv.api.BusyException;
import nokv.api.Change;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.raftstore.client.FollowerReads;
import nokv.raftstore.client.Router;
import nokv.raftstore.client.UnchangedRegions;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.BatchGet;
import nokv.raftstore.proto.Get;
import nokv.raftstore.proto.KeyError;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Scan;
import nokv.raftstore.proto.ScanResult;
import nokv.raftstore.txn.server.LocalReader;
import nokv.raftstore.txn.server.SafeIndex;
import nokv.runtime.feed.ChangeSource.Detail;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Reads from the cluster at a version (0 = the newest committed state) and resolves locks in the way. Thread-safe;
 * never blocks the caller.
 */
final class ClusterReader {
  private static final int PAGE_BYTES = 1 << 20;
  /** Limit of one answer with several keys, well below that of a message. */
  private static final int BATCH_BYTES = 8 << 20;
  /** Keys that are only announced may have any size, and may never be read. */
  private static final long MAX_PREFETCHED_BYTES = Runtime.getRuntime().maxMemory() / 8;
  /** More keys would hold up a caller that must not block. */
  private static final int MAX_KEYS_HERE = 256;

  private final Operation.Parts parts;
  /** Null = read from leaders. */
  private final @Nullable FollowerReads followers;
  private final @Nullable LocalReader local;

  ClusterReader(Operation.Parts parts) {
    this(parts, null, parts.local());
  }

  private ClusterReader(Operation.Parts parts, @Nullable FollowerReads followers, @Nullable LocalReader local) {
    this.local = local;
    this.parts = parts;
    this.followers = followers;
  }

  /** Returns a reader for one version that any replica may answer. */
  ClusterReader fromReplicas(long version) {
    return new ClusterReader(parts, new FollowerReads(parts.router(), version), local);
  }

  /** Returns a reader for the timestamps of a safe index; null = there is none. */
  ClusterReader with(@Nullable SafeIndex index, boolean writes) {
    return index == null || local == null ? this : new ClusterReader(parts, followers, local.asFollower(index, writes));
  }

  private @Nullable FollowerReads followers(Operation operation) {
    return operation.metLock ? null : followers;
  }

  CompletionStage<@Nullable Entry> get(int family, byte[] key, long version) {
    Entry here = getHere(family, key.clone(), version);
    return isKnown(here) ? CompletableFuture.completedFuture(here) : get(family, key.clone(), version, parts.begin());
  }

  /** Returns null if this process has no store. */
  @Nullable
  LocalReader local() {
    return local;
  }

  /** Reads a key from the store of this process, see {@link LocalReader#getFromMemory}. */
  @Nullable
  Entry getHere(int family, byte[] key, long version) {
    return local != null ? local.getFromMemory(family, key, version) : LocalReader.UNKNOWN;
  }

  @SuppressWarnings("ReferenceEquality")
  static boolean isKnown(@Nullable Entry read) {
    return read != LocalReader.UNKNOWN;
  }

  /** Announces keys to the store of this process. Returns false unless all can be read there. */
  boolean prefetchHere(int family, List<byte[]> keys) {
    if (local == null) return false;
    for (byte[] key : keys) if (!local.has(key)) return false;
    local.prefetch(family, keys);
    return true;
  }

  CompletionStage<@Nullable Entry> get(int family, byte[] key, long version, Operation operation) {
    var request = Request.newBuilder()
        .setGet(Get.newBuilder().setKey(ProtoConversions.key(family, key)).setVersion(version));
    return operation.router.send(key, request, followers(operation)).thenCompose(response -> {
      var result = response.getGet();
      if (!result.hasError())
        return CompletableFuture.completedFuture(result.hasEntry() ? ProtoConversions.entry(result.getEntry()) : null);
      return awaitLock(result.getError(), version, operation)
          .thenCompose(ignored -> get(family, key, version, operation));
    });
  }

  /** Returns the entries in the order of the keys; null for a missing key. The keys must not change meanwhile. */
  CompletionStage<List<@Nullable Entry>> multiGet(int family, List<byte[]> given, long version) {
    if (given.size() > MAX_KEYS_HERE || !prefetchHere(family, given)) {
      return multiGet(family, given, version, parts.begin(), Long.MAX_VALUE);
    }
    var entries = new ArrayList<@Nullable Entry>(given.size());
    for (byte[] key : given) {
      Entry here = getHere(family, key, version);
      if (!isKnown(here)) return multiGet(family, given, version, parts.begin(), Long.MAX_VALUE);
      entries.add(here);
    }
    return CompletableFuture.completedFuture(entries);
  }

  /**
   * Like {@link #multiGet}, but fails if the values take much of the heap. It also fails earlier, so that there is time
   * left to read the keys one by one.
   */
  CompletionStage<List<@Nullable Entry>> prefetch(int family, List<byte[]> given, long version) {
    return multiGet(family, given, version, parts.begin().beforeEnding(), MAX_PREFETCHED_BYTES);
  }

  private CompletionStage<List<@Nullable Entry>> multiGet(int family, List<byte[]> keys, long version,
      Operation operation, long maxBytes) {
    var found = new HashMap<ByteBuffer, Entry>();
    return multiGet(family, keys, version, operation, maxBytes, found).thenApply(ignored -> {
      var entries = new ArrayList<@Nullable Entry>(keys.size());
      var returned = new HashSet<ByteBuffer>();
      for (byte[] key : keys) {
        var name = ByteBuffer.wrap(key);
        // The caller owns each array, also those of a key that it has named twice.
        entries.add(returned.add(name) ? found.get(name) : PrefetchedReads.copy(found.get(name)));
      }
      return entries;
    });
  }

  private CompletionStage<@Nullable Void> multiGet(
      int family, List<byte[]> keys, long version, Operation operation, long maxBytes, Map<ByteBuffer, Entry> found) {
    if (keys.isEmpty()) return CompletableFuture.completedFuture(null);
    if (maxBytes <= 0) return CompletableFuture.failedFuture(new BusyException("the values are too large to be kept"));
    return operation.router.sendEach(keys, key -> key, (region, group) -> {
      var batch = BatchGet.newBuilder().setFamily(family).setVersion(version).setMaxBytes(BATCH_BYTES);
      for (byte[] key : group) batch.addKeys(ProtoConversions.bytes(key));
      return Request.newBuilder().setBatchGet(batch);
    }, followers(operation)).thenCompose(answers -> {
      var unread = new ArrayList<byte[]>();
      KeyError error = null;
      long bytes = 0;
      for (var answer : answers) {
        var result = answer.response().getBatchGet();
        if (result.hasError()) {
          error = result.getError();
          unread.addAll(answer.items());
        } else {
          for (var entry : result.getEntriesList()) {
            found.put(ByteBuffer.wrap(entry.getKey().toByteArray()), ProtoConversions.entry(entry));
            bytes += entry.getValue().size();
          }
          unread.addAll(answer.items().subList(answer.items().size() - result.getUnread(), answer.items().size()));
        }
      }
      long leftBytes = maxBytes - bytes;
      return error == null
          ? multiGet(family, unread, version, unread.isEmpty() ? operation : operation.renewed(), leftBytes, found)
          : awaitLock(error, version, operation)
              .thenCompose(ignored -> multiGet(family, unread, version, operation, leftBytes, found));
    });
  }

  /**
   * A page of a range.
   *
   * @param <E> type of the entries
   * @param rest the unread part of the range; null = the range is finished
   * @param version the version that was read; if lower than requested, the page has some versions of the first key
   *     only, see {@link ScanResult#getUntil}
   * @param encrypted true if the store has said that it encrypts the entries
   */
  record Page<E>(List<E> entries, @Nullable KeyRange rest, long version, boolean encrypted) {
    Page(List<E> entries, @Nullable KeyRange rest, long version) {
      this(entries, rest, version, false);
    }
  }

  /** Reads the next entries of a range, in its direction. A page covers at most one region and may be empty. */
  CompletionStage<Page<Entry>> page(int family, int groups, KeyRange range, Direction direction, int limit,
      boolean keysOnly, long version) {
    if (range.isEmpty()) return CompletableFuture.completedFuture(new Page<>(List.of(), null, version));
    var scan = Scan.newBuilder().setFamily(family).setReverse(direction == Direction.REVERSE).setLimit(limit)
        .setMaxBytes(PAGE_BYTES).setVersion(version).setGroups(groups).setKeysOnly(keysOnly);
    return page(scan.build(), range, ProtoConversions::entry, parts.begin());
  }

  /**
   * Reads the first entries of a range, up to the first lock. Unlike {@link #page}, it does not wait for that: the page
   * may then be empty, with the whole range as its rest.
   *
   * @param first the first key of the range in this direction
   */
  CompletionStage<Page<Entry>> peek(FamilyKey first, KeyRange range, Direction direction, int limit, int bytes,
      long version) {
    var scan = Scan.newBuilder().setFamily(first.family()).setReverse(direction == Direction.REVERSE).setLimit(limit)
        .setMaxBytes(bytes).setVersion(version).build();
    return send(scan, range, first.key(), parts.begin()).thenApply(answer -> {
      ScanResult result = answer.response().getScan();
      if (result.hasError()) return new Page<>(List.of(), range, version);
      return new Page<>(result.getEntriesList().stream().map(ProtoConversions::entry).toList(),
          remainingRange(range, RegionRange.clip(range, answer.region()), direction, result), version);
    });
  }

  /** Finds regions in which a scan of a range would read nothing, without waking them. Never fails. */
  CompletionStage<UnchangedRegions> emptyRegions(int family, int groups, KeyRange range, long version) {
    return parts.router().storeChanges().empty(parts.router().stores().ids(), family, groups, range, version);
  }

  /**
   * Reads the next entries of a range, as they are in a backup.
   *
   * @param since 0 = all entries; otherwise this version and all later ones, with deletes, those of a key from new to
   *     old
   */
  CompletionStage<Page<EngineBatch.Entry>> changes(int family, KeyRange range, int limit, long since, long version) {
    var scan = Scan.newBuilder().setFamily(family).setLimit(limit).setMaxBytes(PAGE_BYTES).setVersion(version)
        .setSince(since).setHistory(since != 0).setNewestFirst(since != 0);
    return page(scan.build(), range,
        entry -> new EngineBatch.Entry(family, entry.getKey().toByteArray(), entry.getVersion(),
            entry.getDeleted() ? Kind.DELETE : Kind.PUT, 0, entry.getExpiryMillis(), entry.getValue().toByteArray()),
        parts.begin());
  }

  /**
   * Asks in which families {@link #changes} may find anything.
   *
   * @return completes with null if that is not known, because the request has failed or the region has changed
   */
  CompletionStage<@Nullable BitSet> families(KeyRange range, long since, long version) {
    var scan = Scan.newBuilder().setListFamilies(true).setStartKey(ProtoConversions.bytes(range.start()))
        .setEndKey(ProtoConversions.end(range.end())).setSince(since).setVersion(version).build();
    return parts.begin().router
        .sendEach(List.of(range.start()), key -> key, (region, one) -> Request.newBuilder().setScan(scan), followers)
        .<@Nullable BitSet>handle((answers, error) -> {
          if (error != null || !RegionRange.clip(range, answers.getFirst().region()).equals(range)) return null;
          ScanResult result = answers.getFirst().response().getScan();
          return result.hasFamilies() ? BitSet.valueOf(result.getFamilies().toByteArray()) : null;
        });
  }

  /**
   * Reads the next changes of a range, for a feed.
   *
   * @param after only later versions; 0 = the entries that exist at {@code version}
   * @param bytes size of the page, which has at least one change if there is any
   */
  CompletionStage<Page<Change>> history(ColumnFamily family, KeyRange range, long after, long version,
      Detail detail, long bytes) {
    var scan = Scan.newBuilder().setFamily(family.id()).setLimit(Integer.MAX_VALUE).setMaxBytes(bytes)
        .setVersion(version).setSince(after == 0 ? 0 : after + 1)
        .setHistory(detail == Detail.VERSIONS || detail == Detail.PREVIOUS_VALUES)
        .setSkipDeletedTails(detail == Detail.LAST_VERSION_WITHOUT_DELETED_TAILS)
        .setPrevious(detail == Detail.PREVIOUS_VALUES && after != 0);
    return page(scan.build(), range, entry -> ProtoConversions.change(family, entry), parts.begin());
  }

  /**
   * Divides a range at the bounds of the regions.
   *
   * @param limit the greatest number of parts; the rest of the range is left out
   */
  CompletionStage<List<KeyRange>> divide(KeyRange range, int limit) {
    return divide(range, limit, new ArrayList<>());
  }

  private CompletionStage<List<KeyRange>> divide(KeyRange range, int limit, List<KeyRange> found) {
    KeyRange rest = range;
    while (rest != null && found.size() < limit) {
      var region = parts.router().region(rest.start()).toCompletableFuture();
      KeyRange unknown = rest;
      // Only unknown regions take a recursion, because thousands would need too much stack.
      if (!region.isDone() || region.isCompletedExceptionally()) {
        return region.thenCompose(known -> divide(unknown, limit, found));
      }
      KeyRange part = RegionRange.clip(rest, region.join());
      found.add(part);
      byte[] end = part.end();
      rest = end == null || isAtOrAbove(end, range.end()) ? null : new KeyRange(end, range.end());
    }
    return CompletableFuture.completedFuture(found);
  }

  /** Reads a page with a scan that lacks only its keys. */
  private <E> CompletionStage<Page<E>> page(Scan scan, KeyRange range,
      Function<nokv.raftstore.proto.Entry, E> conversion, Operation operation) {
    Direction direction = scan.getReverse() ? Direction.REVERSE : Direction.FORWARD;
    return scanStartKey(range, direction, operation.router)
        .thenCompose(key -> send(scan, range, key, operation)).thenCompose(answer -> {
          ScanResult result = answer.response().getScan();
          if (result.hasError())
            return awaitLock(result.getError(), scan.getVersion(), operation)
                .thenCompose(ignored -> page(scan, range, conversion, operation));
          KeyRange part = RegionRange.clip(range, answer.region());
          // The region was split meanwhile, and this is its lower half.
          if (direction == Direction.REVERSE && !Arrays.equals(part.end(), range.end()))
            return page(scan, range, conversion, operation);
          List<E> entries = result.getEntriesList().stream().map(conversion).toList();
          return CompletableFuture.completedFuture(new Page<>(entries, remainingRange(range, part, direction, result),
              result.getUntil() == 0 ? scan.getVersion() : result.getUntil(), result.getEncrypted()));
        });
  }

  /** Sends a scan for the part of a range that belongs to the region of a key. */
  private CompletionStage<Router.Answer<byte[]>> send(Scan scan, KeyRange range, byte[] key, Operation operation) {
    return operation.router.sendEach(List.of(key), each -> each, (region, one) -> {
      KeyRange part = RegionRange.clip(range, region);
      return Request.newBuilder().setScan(scan.toBuilder().setStartKey(ProtoConversions.bytes(part.start()))
          .setEndKey(ProtoConversions.end(part.end())));
    }, followers(operation)).thenApply(List::getFirst);
  }

  private static @Nullable KeyRange remainingRange(KeyRange range, KeyRange part, Direction direction,
      ScanResult result) {
    byte[] last = result.getMore() && result.getEntriesCount() > 0
        ? result.getEntries(result.getEntriesCount() - 1).getKey().toByteArray()
        : null;
    if (direction == Direction.FORWARD) {
      byte[] from = !result.getNextKey().isEmpty()
          ? result.getNextKey().toByteArray()
          : last != null ? ReadSet.behind(last) : part.end();
      return from == null || isAtOrAbove(from, range.end()) ? null : new KeyRange(from, range.end());
    }
    byte[] to = last != null ? last : part.start();
    return Arrays.compareUnsigned(to, range.start()) <= 0 ? null : new KeyRange(range.start(), to);
  }

  /**
   * Returns a key in the region where the scan starts. Forwards this is the start of the range. Backwards it is the
   * last region that overlaps the range, which has to be searched because the end of the range is exclusive.
   */
  private static CompletionStage<byte[]> scanStartKey(KeyRange range, Direction direction, Router router) {
    return direction == Direction.FORWARD
        ? CompletableFuture.completedFuture(range.start())
        : router.lastRegion(range).thenApply(region -> RegionRange.clip(range, region).start());
  }

  static boolean isAtOrAbove(byte[] key, byte @Nullable [] end) {
    return end != null && Arrays.compareUnsigned(key, end) >= 0;
  }

  /** Resolves or waits for a lock; completes when the read can be retried. Fails on other errors. */
  private static CompletionStage<@Nullable Void> awaitLock(KeyError error, long version, Operation operation) {
    return error.hasLocked()
        ? operation.awaitLock(error, version).exceptionallyCompose(ClusterReader::failRead)
        : CompletableFuture.failedFuture(ProtoConversions.toException(error));
  }

  /** Resolving a lock is a write. Whether that took effect does not matter to the reader, which can read again. */
  private static CompletionStage<@Nullable Void> failRead(Throwable error) {
    return CompletableFuture.failedFuture(Stages.cause(error) instanceof OutcomeUnknownException unknown
        ? new UnavailableException("cannot resolve the lock of another transaction: " + unknown.getMessage(), unknown)
        : Stages.cause(error));
  }
}
