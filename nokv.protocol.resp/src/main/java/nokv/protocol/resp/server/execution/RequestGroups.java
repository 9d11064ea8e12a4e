package nokv.protocol.resp.server.execution;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.protocol.resp.commands.call.Request;
import org.jspecify.annotations.Nullable;

/**
 * Divides the requests of a batch into groups that share no key. Keys count by their hashes, in any database: a
 * collision only joins two groups.
 */
final class RequestGroups {
  /** Makes collisions rare among a few long requests, where each would cost a lane. */
  private static final int MIN_BUCKETS = 1024;

  /** In the order of the batch. */
  final List<LaneRequest> requests = new ArrayList<>();
  private final List<LaneRequest> firsts = new ArrayList<>();
  /** Of each request, an earlier one of its group, or itself if it is the first. */
  private int[] earlier = {};
  /** By the hash of a key, a request that uses it, plus one; 0 = none does. */
  private int[] users = {};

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
    users = new int[Math.max(MIN_BUCKETS, 8 * Integer.highestOneBit(count))];
    for (int i = 0; i < count; i++) {
      int request = i;
      earlier[i] = i;
      requests.get(i).request.forEachKey((key, _) -> use(request, key));
    }
    var lasts = new LaneRequest[count];
    for (int i = 0; i < count; i++) {
      int first = firstOf(i);
      if (first == i) firsts.add(requests.get(i));
      else lasts[first].next = requests.get(i);
      lasts[first] = requests.get(i);
    }
  }

  private void use(int request, byte[] key) {
    int bucket = Arrays.hashCode(key) * 0x9E3779B1 >>> Integer.numberOfLeadingZeros(users.length - 1);
    if (users[bucket] != 0) {
      int one = firstOf(request);
      int other = firstOf(users[bucket] - 1);
      earlier[Math.max(one, other)] = Math.min(one, other);
    }
    users[bucket] = request + 1;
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
