package nokv.redis.json;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.stream.LongStream;
import nokv.redis.json.Parts.Name;

/**
 * Finds the members of a large object by their names. It is a table with linear hashing (Litwin, VLDB 1980): the number
 * of buckets follows from the number of members, and one more bucket takes entries from only one other. A bucket is a
 * record of entries, each the CRC-32C of a quoted name and the member's position, 4 bytes each, big-endian. Positions
 * hardly change, because Redis fills the place of a deleted member with the last one.
 */
record MemberIndex(Parts parts, long id) {
  private static final int MEMBERS_PER_BUCKET = 96;

  static long entry(Json name, int position) {
    return (long) name.hashCode() << Integer.SIZE | position;
  }

  private static int buckets(int members) {
    return Math.ceilDiv(members, MEMBERS_PER_BUCKET);
  }

  private static int bucket(long entry, int buckets) {
    int half = Integer.highestOneBit(buckets);
    int bucket = (int) (entry >>> Integer.SIZE) & 2 * half - 1;
    return bucket < buckets ? bucket : bucket - half;
  }

  /** Writes the index of a new object, with an {@link #entry} for each member. */
  void create(long[] entries) {
    int buckets = buckets(entries.length);
    int[] sizes = new int[buckets];
    for (long entry : entries) sizes[bucket(entry, buckets)] += Long.BYTES;
    var contents = Arrays.stream(sizes).mapToObj(ByteBuffer::allocate).toList();
    for (long entry : entries) contents.get(bucket(entry, buckets)).putLong(entry);
    for (int i = 0; i < buckets; i++) parts.put(new Name(id, i), contents.get(i).array());
  }

  /** Returns the positions of the members whose names have the hash of this one. */
  int[] candidates(Json name, int members) {
    long wanted = entry(name, 0);
    int[] positions = {};
    for (long entry : read(bucket(wanted, buckets(members)))) {
      if ((entry ^ wanted) >>> Integer.SIZE != 0) continue;
      parts.budget.spendTime(positions.length);
      positions = Arrays.copyOf(positions, positions.length + 1);
      positions[positions.length - 1] = (int) entry;
    }
    return positions;
  }

  /** Adds the member that follows so many. */
  void add(Json name, int members) {
    resize(buckets(members), buckets(members + 1));
    add(entry(name, members), buckets(members + 1));
  }

  /** Removes a member, whose position the last one gets. */
  void remove(Item member, Item last) {
    int buckets = buckets(last.position() + 1);
    remove(entry(member.name(), member.position()), buckets);
    if (member.position() != last.position()) {
      remove(entry(last.name(), last.position()), buckets);
      add(entry(last.name(), member.position()), buckets);
    }
    if (last.position() > 0) resize(buckets, buckets(last.position()));
  }

  void delete(int members) {
    parts.removeAll(id, buckets(members));
  }

  private void add(long entry, int buckets) {
    int bucket = bucket(entry, buckets);
    write(bucket, LongStream.concat(Arrays.stream(read(bucket)), LongStream.of(entry)));
  }

  private void remove(long entry, int buckets) {
    int bucket = bucket(entry, buckets);
    write(bucket, Arrays.stream(read(bucket)).filter(other -> other != entry));
  }

  /** Splits or merges a bucket, if the numbers differ by one. */
  private void resize(int before, int after) {
    if (before == after) return;
    int high = Math.max(before, after) - 1;
    int low = high - Integer.highestOneBit(high);
    long[] entries = LongStream.concat(Arrays.stream(read(low)), Arrays.stream(read(high))).toArray();
    write(low, Arrays.stream(entries).filter(entry -> bucket(entry, after) == low));
    write(high, Arrays.stream(entries).filter(entry -> bucket(entry, after) == high));
  }

  private long[] read(int bucket) {
    byte[] content = parts.find(new Name(id, bucket));
    parts.budget.spendTime(content.length / 4);
    long[] entries = new long[content.length / Long.BYTES];
    ByteBuffer.wrap(content).asLongBuffer().get(entries);
    return entries;
  }

  private void write(int bucket, LongStream entries) {
    long[] all = entries.toArray();
    var content = ByteBuffer.allocate(all.length * Long.BYTES);
    content.asLongBuffer().put(all);
    parts.put(new Name(id, bucket), content.array());
  }
}
