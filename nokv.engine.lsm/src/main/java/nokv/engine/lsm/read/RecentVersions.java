package nokv.engine.lsm.read;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import nokv.api.KeyRange;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.memtable.WriteOrderIterator;
import nokv.engine.lsm.table.IteratorEntry;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.EngineBatch;

/** The latest versions in the order in which they were written, as far as memtables have them. */
public final class RecentVersions {
  private RecentVersions() {}

  /** See {@link nokv.spi.StorageEngine#visitRecent}. */
  public static boolean visit(PointReader reader, PinnedSuperVersion pin, long after, int family, KeyRange range,
      Predicate<EngineBatch.Entry> visitor) {
    SuperVersion superVersion = pin.superVersion;
    if (superVersion.hasRangeTombstonesAfter(after)) return false;
    for (TableFile table : superVersion.levels.all()) if (table.meta.maxVersion() > after) return false;
    var newestFirst = new ArrayList<>(List.of(superVersion.active));
    newestFirst.addAll(superVersion.sealed);
    newestFirst.removeIf(memtable -> memtable.maxVersion() <= after);
    var oldestFirst = new ArrayList<WriteOrderIterator>();
    for (FlushableMemtable memtable : newestFirst.reversed()) {
      WriteOrderIterator entries = memtable.inWriteOrder(after);
      if (entries == null) return false;
      oldestFirst.add(entries);
    }
    for (WriteOrderIterator entries : oldestFirst) {
      if (!visit(reader, entries, pin.sequence(), family, range, visitor)) break;
    }
    return true;
  }

  /** Returns false to end the visit. */
  private static boolean visit(PointReader reader, WriteOrderIterator entries, long sequence, int family,
      KeyRange range, Predicate<EngineBatch.Entry> visitor) {
    var header = new ValueHeader();
    while (entries.next()) {
      IteratorEntry entry = entries.entry();
      // Later entries are not visible yet.
      if (entry.sequence() > sequence) return false;
      if (entry.family() != family) continue;
      byte[] key = entry.userKey();
      if (!range.contains(key)) continue;
      entry.header(header);
      byte[] value = header.isPointer() ? reader.values().readOnce(header.pointer()) : header.value();
      if (!visitor.test(new EngineBatch.Entry(family, key, entry.version(), header.kind(), header.startTimestamp(),
          header.expiryMillis(), value))) {
        return false;
      }
    }
    return true;
  }
}
