package nokv.engine.lsm.memtable;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.NavigableSet;
import java.util.concurrent.ConcurrentSkipListSet;
import nokv.engine.lsm.table.InternalKey;
import nokv.engine.lsm.table.KeyRuns;
import nokv.engine.lsm.table.KeyRuns.KeyVersion;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;

/**
 * What {@link KeyRuns} is for a table: the items of each small group in a memtable, and a sample of the heads of each
 * group. A write to a large group costs an increment and a hash of that number. One thread writes at a time; readers
 * see at least the writes that are visible to them in the memtable.
 */
public final class WrittenKeys {
  /** Limit of the listed keys of a group, and of its samples: about 500 short keys each. */
  private static final int MAX_BYTES = 48 << 10;
  private static final int KEY_BYTES = 72;
  /** Above {@code MAX_BYTES / KEY_BYTES}, so that a search ends. */
  private static final int SLOTS = 1024;

  /** A sample of so many written heads. */
  public record Drawn(long records, List<KeyVersion> samples) {}

  private final @Nullable Group[] groups = new Group[KeyGroups.COUNT + 1];

  /** Adds a value of the grouped family by its internal key. */
  void add(byte[] key, int keyLength, long version, long expiryMillis) {
    int end = KeyRuns.prefixEnd(key, keyLength);
    if (end == 0) return;
    Group own = group(key[end - 1]);
    own.include(key, end);
    if (KeyRuns.isHead(key, keyLength, end)) own.count(key, end, version, expiryMillis);
    if (expiryMillis != 0) group(KeyGroups.COUNT).include(key, end);
  }

  private Group group(int number) {
    Group group = groups[number];
    if (group == null) groups[number] = group = new Group();
    return group;
  }

  /** Returns the prefixes of a group; null = it has too many to list them. */
  public @Nullable NavigableSet<byte[]> prefixes(int number) {
    Group group = groups[number];
    if (group == null) return Collections.emptyNavigableSet();
    return group.overflowed ? null : group.prefixes;
  }

  public Drawn sample(int number) {
    Group group = groups[number];
    return group == null ? new Drawn(0, List.of()) : group.drawn();
  }

  private static final class Group {
    /** @param zeros the leading zeros of its random number; it stays while they reach {@link #minZeros} */
    private record Candidate(KeyVersion sample, int zeros) {}

    final NavigableSet<byte[]> prefixes = new ConcurrentSkipListSet<>(Arrays::compareUnsigned);
    volatile boolean overflowed;
    /** The prefixes as a hash table, which finds a known one without an allocation. */
    private final byte[] @Nullable [] slots = new byte[SLOTS][];
    private int prefixBytes;
    private final List<Candidate> candidates = new ArrayList<>();
    private int candidateBytes;
    private int minZeros;
    private int records;

    void include(byte[] key, int end) {
      if (overflowed) return;
      int hash = 0;
      for (int i = 0; i < end; i++) hash = 31 * hash + key[i];
      int slot = (int) (KeyRuns.scramble(hash) >>> 32) & SLOTS - 1;
      for (byte[] known; (known = slots[slot]) != null; slot = slot + 1 & SLOTS - 1) {
        if (Arrays.equals(known, 0, known.length, key, InternalKey.USER_KEY_OFFSET, end)) return;
      }
      prefixBytes += KEY_BYTES + end;
      if (prefixBytes > MAX_BYTES) {
        overflowed = true;
        return;
      }
      byte[] prefix = Arrays.copyOfRange(key, InternalKey.USER_KEY_OFFSET, end);
      slots[slot] = prefix;
      prefixes.add(prefix);
    }

    void count(byte[] key, int end, long version, long expiryMillis) {
      int zeros = Long.numberOfLeadingZeros(KeyRuns.scramble(++records + version));
      if (zeros < minZeros) return;
      byte[] prefix = Arrays.copyOfRange(key, InternalKey.USER_KEY_OFFSET, end);
      add(new Candidate(new KeyVersion(prefix, version, expiryMillis), zeros));
    }

    private synchronized void add(Candidate candidate) {
      candidates.add(candidate);
      candidateBytes += KEY_BYTES + candidate.sample.prefix().length;
      if (candidateBytes <= MAX_BYTES) return;
      minZeros++;
      candidates.removeIf(each -> each.zeros < minZeros);
      candidateBytes = 0;
      for (Candidate each : candidates) candidateBytes += KEY_BYTES + each.sample.prefix().length;
    }

    synchronized Drawn drawn() {
      return new Drawn(records, candidates.stream().map(Candidate::sample).toList());
    }
  }
}
