package nokv.protocol.resp.commands.type.zset;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.storage.collection.MemberCollection;
import nokv.protocol.resp.commands.storage.collection.RankedCollection;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementIterator;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.redis.SortedSetValue.ScoredMember;
import org.jspecify.annotations.Nullable;

/**
 * A sorted set. In a large one, each member has two records: one by member, which holds its score, and one by score and member, which
 * is empty. Both are written together, so each order is a range of the store. A score is stored as eight bytes that
 * sort like numbers:
 * <pre>
 *  0               8
 *  +---------------+--------+
 *  | ordered score | member |   element of a ZSET_SCORE record; the score alone is the value of a ZSET_MEMBER record
 *  +---------------+--------+
 * </pre>
 * These are the bits of the IEEE 754 double: all inverted for a negative number, otherwise only the sign bit. Minus
 * zero is stored as zero. Ranks follow the order by score, see {@code RankTree}. An instance lives for one command
 * call.
 */
public final class SortedSet {
  static final int SCORE_BYTES = Long.BYTES;
  static final Comparator<ScoredMember> BY_MEMBER = (a, b) -> Arrays.compareUnsigned(a.member(), b.member());
  /** The order of ranks, in which -0 equals 0. */
  static final Comparator<ScoredMember> BY_SCORE = (a, b) -> a.score() == b.score()
      ? BY_MEMBER.compare(a, b)
      : Double.compare(a.score(), b.score());
  private static final byte[] NOTHING = {};
  /** A removal holds so many members at a time. */
  private static final int REMOVED_TOGETHER = 4096;
  /** Scanning so many records by member costs about as much as writing one out of order. */
  private static final int MAX_SCANNED_PER_KEPT = 4;

  /** A record by score to add or to remove. */
  private record ScoreChange(long orderedScore, byte[] member, boolean adds) {}

  private final RankedCollection elements;
  /** What {@link #putDeferred} has left to do. */
  private final List<ScoreChange> unsaved = new ArrayList<>();

  public SortedSet(RankedCollection elements) {
    this.elements = elements;
  }

  /**
   * Returns the sorted set at the key, or null.
   *
   * @throws RedisError if the key has another type
   */
  public static @Nullable SortedSet find(Keyspace keys, byte[] key) {
    var found = MemberCollection.find(keys, key, Type.ZSET);
    return found == null ? null : new SortedSet(found);
  }

  public static SortedSet findOrCreate(Keyspace keys, byte[] key) {
    return new SortedSet(MemberCollection.findOrCreate(keys, key, Type.ZSET));
  }

  /** Returns a new, empty sorted set that replaces the current value of the key. */
  public static SortedSet create(Keyspace keys, byte[] key) {
    keys.remove(key);
    return new SortedSet(new MemberCollection(keys, key, Type.ZSET));
  }

  /** Replaces the value of a key by distinct members. If one is too long for this key, nothing changes. */
  static void store(Keyspace keys, byte[] key, List<ScoredMember> members) {
    expectChanges(keys, key, members.size());
    var empty = new SortedSet(new MemberCollection(keys, key, Type.ZSET));
    for (ScoredMember each : members) empty.checkLength(each.member());
    SortedSet target = create(keys, key);
    members.stream().sorted(BY_MEMBER).forEachOrdered(each -> target.putDeferred(each.member(), each.score(), null));
    if (!members.isEmpty()) target.save();
  }

  /** Returns the score of one member, or null; see {@link RedisCollection#getWithoutSnapshot}. */
  public static @Nullable Double scoreOf(Keyspace keys, byte[] key, byte[] member) {
    var found = MemberCollection.find(keys, key, Type.ZSET);
    byte[] value = found == null ? null : found.getWithoutSnapshot(ElementKind.ZSET_MEMBER, member);
    return value == null ? null : score(value);
  }

  /** Like {@link Keyspace#expectWrites}, for a command that adds at least so many members. */
  static void expectChanges(Keyspace keys, byte[] key, long members) {
    keys.expectWrites(key, 2 * members);
  }

  public static long toOrderedBits(double score) {
    long bits = Double.doubleToLongBits(score + 0.0);
    return bits < 0 ? ~bits : bits ^ Long.MIN_VALUE;
  }

  /** Returns the score whose ordered form is at the start of these bytes. */
  public static double score(byte[] ordered) {
    long bits = ByteBuffer.wrap(ordered).getLong();
    return Double.longBitsToDouble(bits < 0 ? bits ^ Long.MIN_VALUE : ~bits);
  }

  public static byte[] bytes(long ordered) {
    return ByteBuffer.allocate(SCORE_BYTES).putLong(ordered).array();
  }

  public long size() {
    return elements.size;
  }

  public void save() {
    // The sort is stable, so the changes of one record keep their order.
    unsaved.sort((a, b) -> a.orderedScore() == b.orderedScore()
        ? Arrays.compareUnsigned(a.member(), b.member())
        : Long.compareUnsigned(a.orderedScore(), b.orderedScore()));
    for (ScoreChange each : unsaved) {
      byte[] element = orderedKey(each.orderedScore(), each.member());
      if (each.adds()) elements.add(ElementKind.ZSET_SCORE, element, NOTHING);
      else elements.remove(ElementKind.ZSET_SCORE, element);
    }
    unsaved.clear();
    elements.save();
  }

  /** See {@link RedisCollection#prefetch}. */
  public void prefetch(byte[][] args, int from, int step) {
    elements.prefetch(ElementKind.ZSET_MEMBER, args, from, step);
  }

  public @Nullable Double scoreOf(byte[] member) {
    byte[] value = elements.get(ElementKind.ZSET_MEMBER, member);
    return value == null ? null : score(value);
  }

  /**
   * Adds a member or changes its score.
   *
   * @param old the member's current score, null if the member is new
   */
  public void put(byte[] member, double score, @Nullable Double old) {
    byte[] byScore = scoreKey(score, member);
    elements.checkLength(ElementKind.ZSET_SCORE, byScore); // the longer record, before either is written
    if (old != null) elements.remove(ElementKind.ZSET_SCORE, scoreKey(old, member));
    elements.put(ElementKind.ZSET_MEMBER, member, bytes(toOrderedBits(score)));
    elements.add(ElementKind.ZSET_SCORE, byScore, NOTHING);
  }

  /**
   * Like {@link #put}, but {@link #save} writes the records by score, in their order, which saves a search for each.
   * Until then, only {@link #scoreOf(byte[])} sees the change. The member must have passed {@link #checkLength}.
   */
  void putDeferred(byte[] member, double score, @Nullable Double old) {
    if (elements.isInline() || elements.isEmpty()) {
      put(member, score, old);
      return;
    }
    elements.put(ElementKind.ZSET_MEMBER, member, bytes(toOrderedBits(score)));
    if (old != null) unsaved.add(new ScoreChange(toOrderedBits(old), member, false));
    unsaved.add(new ScoreChange(toOrderedBits(score), member, true));
  }

  /** Throws a {@link RedisError} if a member is too long for this key. An error reply undoes no write. */
  void checkLength(byte[] member) {
    if (elements.mayBeTooLong(SCORE_BYTES + member.length))
      elements.checkLength(ElementKind.ZSET_SCORE, scoreKey(0, member));
  }

  /** Removes the members of a range, and returns their number. */
  long removeRange(SortedSetRange range) {
    List<ScoredMember> some = range(range, false, 0, REMOVED_TOGETHER);
    if (some.size() == REMOVED_TOGETHER && inScoreOrder(range) instanceof KeyRange ranked) {
      long first = rank(ranked.start());
      return removeByRank(first, rank(ranked.end()) - 1);
    }
    long before = size();
    removeAll(some);
    while (some.size() == REMOVED_TOGETHER) {
      byte[] last = some.getLast().member();
      var rest = new SortedSetRange(range.kind(), Arrays.copyOf(last, last.length + 1), range.end());
      some = range(rest, false, 0, REMOVED_TOGETHER);
      removeAll(some);
    }
    return before - size();
  }

  /** Removes the members of {@link #rangeByRank}, and returns their number. */
  long removeByRank(long start, long stop) {
    long count = countByRank(start, stop);
    if (count < REMOVED_TOGETHER) {
      removeAll(rangeByRank(start, stop, false));
      return count;
    }
    elements.expectElements(count);
    long first = firstRank(start);
    byte[] element = elementAt(first);
    if (elements.isCheaperToRewrite(count, element)) rewriteWithout(first, count);
    else removeInSteps(element, count, first == 0, first + count == size());
    return count;
  }

  /** Writes the other members anew. */
  private void rewriteWithout(long first, long count) {
    var old = Objects.requireNonNull(MemberCollection.find(elements.keys, elements.key, Type.ZSET));
    long kept = size() - count;
    boolean inOrder = kept > size() / MAX_SCANNED_PER_KEPT;
    var removed = new KeyRange(recordAt(first), first == kept ? null : recordAt(first + count));
    elements.beginRewrite();
    if (inOrder) {
      old.forEach(ElementKind.ZSET_MEMBER, each -> {
        byte[] score = each.value();
        if (removed.contains(old.elementKey(ElementKind.ZSET_SCORE, ByteString.concat(score, each.element())))) return;
        elements.put(ElementKind.ZSET_MEMBER, each.element(), score);
      });
    }
    try (var iterator = old.rankIterator()) {
      for (long i = 0; i < kept; i++) {
        if (i == first) iterator.skipTo(first + count);
        if (!iterator.next()) throw old.missing(ElementKind.ZSET_SCORE);
        if (inOrder) elements.add(ElementKind.ZSET_SCORE, iterator.current().element(), NOTHING);
        else put(memberAt(iterator.current()).member(), score(iterator.current().element()), null);
      }
    }
  }

  /** Returns the element of the record by score that has a rank. */
  private byte[] elementAt(long rank) {
    ScoredMember found = rangeByRank(rank, rank, false).getFirst();
    return scoreKey(found.score(), found.member());
  }

  /** Returns the key of that record, which sorts like the ranks also for long members. */
  private byte[] recordAt(long rank) {
    return elements.elementKey(ElementKind.ZSET_SCORE, elementAt(rank));
  }

  /** Also moves the bounds past the removed members, so that the next pop skips none of their tombstones. */
  private void removeInSteps(byte[] from, long count, boolean lowest, boolean highest) {
    var some = new ArrayList<ScoredMember>();
    try (var iterator = elements.iterator(ElementKind.ZSET_SCORE, KeyRange.from(from), Direction.FORWARD)) {
      if (highest) elements.bounds.setLast(from);
      for (long left = count; left > 0; left--) {
        if (!iterator.next()) throw elements.missing(ElementKind.ZSET_SCORE);
        some.add(memberAt(iterator));
        if (left > 1 && some.size() < REMOVED_TOGETHER) continue;
        if (lowest) elements.bounds.setFirst(iterator.element());
        removeAll(some);
        some.clear();
      }
    }
  }

  /** Removes up to so many members from one end, and passes them to an action, the outermost first. */
  void pop(boolean highest, long most, Consumer<ScoredMember> action) {
    long count = Math.min(most, size());
    if (count < REMOVED_TOGETHER) {
      List<ScoredMember> popped = range(SortedSetRange.ALL, highest, 0, count);
      removeAll(popped);
      popped.forEach(action);
      return;
    }
    try (ElementIterator iterator = iterator(highest ? Direction.REVERSE : Direction.FORWARD)) {
      for (long i = 0; i < count; i++) {
        if (!iterator.next()) throw elements.missing(ElementKind.ZSET_SCORE);
        action.accept(memberAt(iterator));
      }
    }
    removeByRank(highest ? -count : 0, highest ? -1 : count - 1);
  }

  /** Removes members of this set, which are best in the order of their ranks. */
  private void removeAll(List<ScoredMember> members) {
    var names = new byte[members.size()][];
    Arrays.setAll(names, i -> members.get(i).member());
    Arrays.sort(names, Arrays::compareUnsigned);
    for (byte[] name : names) elements.delete(ElementKind.ZSET_MEMBER, name);
    for (ScoredMember each : members) elements.remove(ElementKind.ZSET_SCORE, scoreKey(each.score(), each.member()));
  }

  public boolean remove(byte[] member) {
    Double score = scoreOf(member);
    if (score == null) return false;
    remove(new ScoredMember(member, score));
    return true;
  }

  public void remove(ScoredMember member) {
    elements.delete(ElementKind.ZSET_MEMBER, member.member());
    elements.remove(ElementKind.ZSET_SCORE, scoreKey(member.score(), member.member()));
  }

  private static byte[] scoreKey(double score, byte[] member) {
    return orderedKey(toOrderedBits(score), member);
  }

  private static byte[] orderedKey(long orderedScore, byte[] member) {
    return ByteBuffer.allocate(SCORE_BYTES + member.length).putLong(orderedScore).put(member).array();
  }

  /** Returns the members with ranks {@code start} to {@code stop}; negative ranks count from the end. */
  public List<ScoredMember> rangeByRank(long start, long stop, boolean reverse) {
    long count = countByRank(start, stop);
    if (count == 0) return List.of();
    long from = firstRank(start);
    long to = from + count - 1;
    long after = size() - 1 - to;
    elements.expectElements(count);
    if (elements.isWorthSearching(Math.min(from, after))) return readByRank(reverse ? after : from, count, reverse);
    if (from <= after) return range(SortedSetRange.ALL, reverse, from, to - from + 1);
    List<ScoredMember> backwards = range(SortedSetRange.ALL, !reverse, after, to - from + 1);
    Collections.reverse(backwards);
    return backwards;
  }

  /** Returns the size of {@link #rangeByRank}. */
  long countByRank(long start, long stop) {
    long last = Math.min(size() - 1, stop < 0 ? stop + size() : stop);
    return firstRank(start) > last ? 0 : last - firstRank(start) + 1;
  }

  private long firstRank(long start) {
    return Math.max(0, start < 0 ? start + size() : start);
  }

  private List<ScoredMember> readByRank(long lowest, long count, boolean reverse) {
    var found = new ArrayList<ScoredMember>();
    try (var iterator = elements.rankIterator()) {
      iterator.skipTo(lowest);
      while (found.size() < count && iterator.next()) found.add(memberAt(iterator.current()));
    }
    if (reverse) Collections.reverse(found);
    return found;
  }

  /** Returns up to {@code limit} members of a range after the first {@code offset}; a negative limit means no limit. */
  public List<ScoredMember> range(SortedSetRange range, boolean reverse, long offset, long limit) {
    var found = new ArrayList<ScoredMember>();
    if (range.isEmpty() || offset < 0 || limit == 0) return found;
    boolean byScore = range.kind() == ElementKind.ZSET_SCORE;
    // An offset takes three searches.
    if (elements.isWorthSearching(offset / 2) && inScoreOrder(range) instanceof KeyRange ranked) {
      long first = rank(ranked.start());
      long end = rank(ranked.end());
      long left = end - first - offset;
      long count = limit < 0 ? left : Math.min(left, limit);
      if (left <= 0) return found;
      List<ScoredMember> page = readByRank(reverse ? end - offset - count : first + offset, count, reverse);
      if (byScore || page.stream().allMatch(each -> LexicalScan.isExact(each.member()))) return page;
    }
    if (!byScore) return new LexicalScan(reverse, offset, limit).read(elements, range.elements());
    try (var iterator = elements.iterator(range.kind(), range.elements(),
        reverse ? Direction.REVERSE : Direction.FORWARD)) {
      for (long seen = 0; (limit < 0 || found.size() < limit) && iterator.next(); seen++) {
        if (seen >= offset) found.add(memberAt(iterator));
      }
    }
    return found;
  }

  /** Returns an iterator over all members in score order, see {@link #memberAt}. */
  public ElementIterator iterator(Direction direction) {
    elements.expectElements(size());
    return elements.iterator(ElementKind.ZSET_SCORE, KeyRange.ALL, direction);
  }

  /** Returns an iterator in the order of the members, whose values are for {@link #score}. */
  ElementIterator byMember() {
    return elements.iterator(ElementKind.ZSET_MEMBER);
  }

  /** Returns the current member of an iterator in score order. */
  public static ScoredMember memberAt(ElementIterator iterator) {
    byte[] element = iterator.element();
    return new ScoredMember(Arrays.copyOfRange(element, SCORE_BYTES, element.length), score(element));
  }

  public long count(SortedSetRange range) {
    if (range.isEmpty()) return 0;
    if (range.kind() == ElementKind.ZSET_SCORE) return elements.count(range.elements());
    if (range.elements().equals(KeyRange.ALL)) return size();
    return elements.hasRankIndex() && inScoreOrder(range) instanceof KeyRange ranked
        ? elements.count(ranked)
        : LexicalScan.count(elements, range.elements());
  }

  /**
   * Returns a range in the order by score, which has ranks. A range by member is only defined if all members have the
   * same score, and both orders are then the same; otherwise, and for very long bounds, returns null.
   */
  private @Nullable KeyRange inScoreOrder(SortedSetRange range) {
    KeyRange given = range.elements();
    if (range.kind() == ElementKind.ZSET_SCORE) return given;
    if (!LexicalScan.isExact(given.start()) || !LexicalScan.isExact(given.end())) return null;
    double lowest = range(SortedSetRange.ALL, false, 0, 1).getFirst().score();
    double highest = range(SortedSetRange.ALL, true, 0, 1).getFirst().score();
    if (lowest != highest) return null;
    byte[] end = given.end();
    return new KeyRange(scoreKey(lowest, given.start()), end == null ? null : scoreKey(lowest, end));
  }

  private long rank(byte @Nullable [] place) {
    return place == null ? size() : elements.rank(place);
  }

  /** Returns the rank of the member, or -1 if it does not exist. */
  public long rank(byte[] member, boolean reverse) {
    Double score = scoreOf(member);
    if (score == null) return -1;
    long before = elements.rank(scoreKey(score, member));
    return reverse ? size() - 1 - before : before;
  }
}
