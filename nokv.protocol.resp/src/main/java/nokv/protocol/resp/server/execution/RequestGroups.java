package nokv.protocol.resp.server.execution;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;

/**
 * Divides the requests of a batch into groups that share no key, except those that no request writes. Keys count by
 * their hashes, in any database: a collision only joins two groups.
 */
final class RequestGroups {
  /** Makes collisions rare among a few long requests, where each would cost a lane. */
  private static final int MIN_BUCKETS = 1024;

  /** In the order of the batch. */
  final List<LaneRequest> requests = new ArrayList<>();
  private final List<LaneRequest> firsts = new ArrayList<>();
  /** Of each request, an earlier one of its group, or itself if it is the first. */
  private int[] earlier = {};
  /** By the hash of a key, a request that writes it, plus one; 0 = none does. */
  private int[] writers = {};
  private boolean hasUnwrittenKeys;

  private RequestGroups() {}

  /** Divides the first requests of the slices. Returns null if one of them does not fit into a lane. */
  static @Nullable RequestGroups of(List<PipelineSlice> slices, int maxRequests) {
    var groups = new RequestGroups();
    for (PipelineSlice slice : slices) {
      for (int i = slice.from; i < slice.to && groups.requests.size() < maxRequests; i++) {
        Request request = slice.pipeline.requests.get(i);
        if (!request.fitsLane()) return null;
        groups.requests.add(new LaneRequest(slice, request));
      }
    }
    groups.divide();
    return groups;
  }

  private void divide() {
    int count = requests.size();
    earlier = new int[count];
    writers = new int[Math.max(MIN_BUCKETS, 8 * Integer.highestOneBit(count))];
    for (int i = 0; i < count; i++) {
      int request = i;
      earlier[i] = i;
      requests.get(i).request.forEachWrittenKey(key -> writers[bucketOf(key)] = request + 1);
    }
    for (int i = 0; i < count; i++) {
      int request = i;
      requests.get(i).request.forEachKey((key, _) -> joinWriter(request, key));
    }
    var lasts = new LaneRequest[count];
    for (int i = 0; i < count; i++) {
      int first = firstOf(i);
      if (first == i) firsts.add(requests.get(i));
      else lasts[first].next = requests.get(i);
      lasts[first] = requests.get(i);
    }
  }

  private int bucketOf(byte[] key) {
    return Arrays.hashCode(key) * 0x9E3779B1 >>> Integer.numberOfLeadingZeros(writers.length - 1);
  }

  private void joinWriter(int request, byte[] key) {
    int writer = writers[bucketOf(key)] - 1;
    if (writer < 0) {
      hasUnwrittenKeys = true;
      return;
    }
    int one = firstOf(request);
    int other = firstOf(writer);
    earlier[Math.max(one, other)] = Math.min(one, other);
  }

  /**
   * Returns true if a lane has written a key that all requests had declared to read only. A read may repair a value, or
   * remove its expired fields. Thread-safe.
   */
  boolean isViolatedBy(WriteSet lane) {
    var violated = new AtomicBoolean();
    if (hasUnwrittenKeys) {
      lane.forEach((record, _) -> {
        if (writers[bucketOf(RedisKey.userKey(record.key()))] == 0) violated.set(true);
      });
    }
    return violated.get();
  }

  private int firstOf(int request) {
    int first = request;
    for (; earlier[first] != first; first = earlier[first]) earlier[first] = earlier[earlier[first]];
    return first;
  }

  /** Returns the number of groups. */
  int size() {
    return firsts.size();
  }

  /** Returns the first request of a group, which links to the others in order. */
  LaneRequest first(int group) {
    return firsts.get(group);
  }
}
