package nokv.redis;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A sorted set of Redis. The server stores the changes when the handler ends. Not thread-safe.
 *
 * <p>Preview.
 */
public interface SortedSetValue {
  /**
   * A member with its score. Preview.
   *
   * @param member the member
   * @param score never NaN
   */
  record ScoredMember(byte[] member, double score) {}

  /** Returns the number of members; 0 = the key does not exist. */
  long size();

  /** Returns the score of a member, or null. */
  @Nullable
  Double score(byte[] member);

  /** See {@link RedisValue#prefetch}. */
  void prefetch(List<byte[]> members);

  /**
   * Adds a member or changes its score.
   *
   * @return its previous score, or null
   */
  @Nullable
  Double put(byte[] member, double score);

  /**
   * Removes a member.
   *
   * @return true if it existed
   */
  boolean remove(byte[] member);

  /** Returns the members from score {@code start}, inclusive, to {@code end}, exclusive, in order. */
  List<ScoredMember> range(double start, double end);

  /**
   * Returns a part of {@link #range(double, double)}, without reading the members after it. Preview.
   *
   * @param offset the number of members to skip
   * @param limit the greatest number of members to return
   * @throws IllegalArgumentException if the offset or the limit is negative
   */
  default List<ScoredMember> range(double start, double end, long offset, long limit) {
    return range(start, end).stream().skip(offset).limit(limit).toList();
  }
}
