package nokv.engine.lsm.read;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import nokv.api.KeyRange;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.Kind;

/**
 * A cursor over every version of every key: keys ascending, newest version first. Collects all versions of a key before
 * it returns them, since range deletes must be sorted in.
 */
public final class AllVersionsCursor extends AbstractCursor {
  private static final Comparator<VersionCopy> NEWEST_FIRST = Comparator.comparingLong(VersionCopy::version)
      .thenComparingLong(VersionCopy::sequence).reversed();

  private final ValueHeader header = new ValueHeader();
  private final List<VersionCopy> versions = new ArrayList<>();
  private byte[] seekKey;
  private boolean sought;
  private int index = -1;

  /** @param after see {@link nokv.spi.StorageEngine#versionsAfter} */
  public AllVersionsCursor(PointReader reader, PinnedSuperVersion pin, int family, KeyRange range, long after,
      boolean cached) {
    super(reader, pin, family, range, after, cached);
    this.seekKey = rangeStart;
  }

  @Override
  public void seek(byte[] key) {
    seekKey = Arrays.compareUnsigned(key, range.start()) < 0 ? rangeStart : beforeKey(key);
    sought = false;
    versions.clear();
    index = -1;
  }

  @Override
  public boolean next() {
    if (!sought) {
      sought = true;
      afterMove(iterator.seek(seekKey));
    }
    if (++index < versions.size()) return true;
    index = 0;
    do {
      versions.clear();
      while (positioned && !isPastRange() && entry.version() <= after) afterMove(iterator.next());
      if (!positioned || isPastRange()) return false;
      rememberKey();
      collectVersions();
    } while (versions.isEmpty());
    return true;
  }

  private void collectVersions() {
    do {
      if (entry.sequence() <= pin.sequence()) add(VersionCopy.from(entry, header));
    } while (afterMove(iterator.next()) && isAtRememberedKey());
    if (versions.isEmpty() || !hasRangeTombstones) return;
    var rangeDeletes = new ArrayList<VersionCopy>();
    pin.superVersion.forEachRangeTombstone(family, rememberedKey(), delete -> {
      if (delete.sequence() <= pin.sequence())
        rangeDeletes.add(VersionCopy.delete(delete.version(), delete.sequence()));
    });
    if (!rangeDeletes.isEmpty()) sortIn(rangeDeletes);
  }

  /** Leaves out those that found the key deleted already. Otherwise each would list the keys of all earlier ones. */
  private void sortIn(List<VersionCopy> rangeDeletes) {
    rangeDeletes.sort(NEWEST_FIRST);
    var oldestFirst = new ArrayList<VersionCopy>();
    boolean deleted = false;
    while (!versions.isEmpty() || !rangeDeletes.isEmpty()) {
      boolean ofRange = versions.isEmpty()
          || !rangeDeletes.isEmpty() && NEWEST_FIRST.compare(rangeDeletes.getLast(), versions.getLast()) >= 0;
      VersionCopy next = (ofRange ? rangeDeletes : versions).removeLast();
      if (!ofRange || !deleted) oldestFirst.add(next);
      if (next.isFinal()) deleted = next.kind() == Kind.DELETE;
    }
    oldestFirst.reversed().forEach(this::add);
  }

  /** Among entries with the same version, the newest PUT or DELETE hides the others. */
  private void add(VersionCopy next) {
    // Tables with only such versions are not read. The others alone would be a history with gaps.
    if (next.version() <= after) return;
    VersionCopy previous = versions.isEmpty() ? null : versions.getLast();
    if (previous == null || previous.version() != next.version() || !previous.isFinal()) versions.add(next);
  }

  VersionCopy current() {
    return versions.get(index);
  }

  @Override
  public byte[] key() {
    return rememberedKey();
  }

  @Override
  public byte[] value() {
    return valueOf(versions.get(index));
  }

  @Override
  public long version() {
    return versions.get(index).version();
  }

  @Override
  public Kind kind() {
    return versions.get(index).kind();
  }

  @Override
  public long startTimestamp() {
    return versions.get(index).startTimestamp();
  }

  @Override
  public long expiryMillis() {
    return versions.get(index).expiryMillis();
  }
}
