package nokv.protocol.resp.commands.changes;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * The versions and keys of the oldest changes of a stream, without values and without an object for each. They are
 * added in any order. When there is no room, the newest transactions are left out whole. Thread-safe after
 * {@link #finish}.
 */
final class BacklogIndex {
  /** Memory of a change besides its record. */
  private static final int OWN_BYTES = Long.BYTES + Integer.BYTES;
  private static final int CHANGES_PER_MARK = 64;

  private final int database;
  private final long after;
  private final int maxBytes;
  /** Changes above this version are left out. */
  private long limit = Long.MAX_VALUE;
  private long newest;
  private int count;
  private long[] versions = new long[0];
  /** Where the record of each change begins, and the last one ends. */
  private int[] starts = new int[1];
  /** For each change 0 for a deletion or 1 for a write, and its key. */
  private byte[] records = new byte[0];
  /** In ascending order, the version of every {@value #CHANGES_PER_MARK}th change. */
  private long[] marks = new long[0];

  /** @param after all changes above this version will be added, up to some later one */
  BacklogIndex(int database, long after, int maxBytes) {
    this.database = database;
    this.after = after;
    this.maxBytes = maxBytes;
  }

  /** Returns false if a change with this version would be left out. */
  boolean accepts(long version) {
    return version <= limit;
  }

  /** Returns true if the changes that follow a version are listed. */
  boolean continues(long version) {
    return version >= after && version < newest;
  }

  void add(KeyChange change) {
    if (!accepts(change.version())) return;
    byte[] key = change.key();
    int start = starts[count];
    int end = start + 1 + key.length;
    if (count == versions.length) {
      versions = Arrays.copyOf(versions, count + count / 4 + 16);
      starts = Arrays.copyOf(starts, versions.length + 1);
    }
    if (end > records.length) records = Arrays.copyOf(records, end + end / 4);
    records[start] = (byte) (change.type() == null ? 0 : 1);
    System.arraycopy(key, 0, records, start + 1, key.length);
    versions[count++] = change.version();
    starts[count] = end;
    newest = Math.max(newest, change.version());
    while (bytes() > maxBytes) dropFrom(sortedVersions()[count * 3 / 4]);
  }

  private long[] sortedVersions() {
    return Arrays.stream(versions, 0, count).sorted().toArray();
  }

  /** Prepares for reading, after the last {@link #add}. */
  void finish() {
    long[] sorted = sortedVersions();
    marks = new long[count / CHANGES_PER_MARK];
    Arrays.setAll(marks, i -> sorted[i * CHANGES_PER_MARK]);
  }

  long bytes() {
    return starts[count] + (long) count * OWN_BYTES;
  }

  private void dropFrom(long version) {
    limit = version - 1;
    newest = 0;
    int kept = 0;
    for (int i = 0, start = 0; i < count; i++) {
      int end = starts[i + 1];
      if (versions[i] <= limit) {
        System.arraycopy(records, start, records, starts[kept], end - start);
        starts[kept + 1] = starts[kept] + end - start;
        versions[kept++] = versions[i];
        newest = Math.max(newest, versions[i]);
      }
      start = end;
    }
    count = kept;
  }

  /**
   * Returns the oldest changes above a version that it {@link #continues}, in order, without values and expiries.
   *
   * @param wanted about this many, and the rest of the last transaction
   */
  List<KeyChange> oldestAfter(long version, int wanted) {
    long last = Arrays.stream(marks).filter(mark -> mark > version).skip(wanted / CHANGES_PER_MARK).findFirst()
        .orElse(newest);
    var changes = new ArrayList<KeyChange>();
    for (int i = 0; i < count; i++) {
      if (versions[i] <= version || versions[i] > last) continue;
      changes.add(new KeyChange(versions[i], database, Arrays.copyOfRange(records, starts[i] + 1, starts[i + 1]),
          records[starts[i]] == 0 ? null : KeyChange.UNREAD, null, 0));
    }
    changes.sort(KeyChange.ORDER);
    return changes;
  }
}
