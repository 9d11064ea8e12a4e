package nokv.engine.lsm.compaction;

import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.engine.lsm.level.TableBuilder;
import nokv.engine.lsm.table.IteratorEntry;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.Kind;
import nokv.spi.ValuePointer;

/**
 * Holds consecutive entries whose values move to the value store, so that these share one write. Drain it before
 * anything else is added to the table. Not thread-safe.
 */
final class MovingEntries {
  private static final int MAX_BYTES = 128 << 10;

  private record Entry(byte[] internalKey, long version, Kind kind, long startTimestamp, long expiryMillis) {}

  private final JobValueWriter writer;
  private final List<Entry> entries = new ArrayList<>();
  private final List<JobValueWriter.Value> values = new ArrayList<>();
  private final MemorySegment encoded = MemorySegment.ofArray(new byte[ValueHeader.MAX_BYTES]);
  private long bytes;

  MovingEntries(JobValueWriter writer) {
    this.writer = writer;
  }

  void add(TableBuilder table, IteratorEntry entry, ValueHeader header, JobValueWriter.Value value) {
    entries.add(new Entry(Arrays.copyOf(entry.key(), entry.keyLength()), entry.version(), header.kind(),
        header.startTimestamp(), header.expiryMillis()));
    values.add(value);
    bytes += entry.keyLength() + value.bytes().length;
    if (bytes >= MAX_BYTES) drainTo(table);
  }

  /** Appends the values, and adds the entries with their pointers to the table. */
  void drainTo(TableBuilder table) {
    if (entries.isEmpty()) return;
    List<ValuePointer> pointers = writer.append(values);
    for (int i = 0; i < entries.size(); i++) {
      Entry entry = entries.get(i);
      table.add(entry.internalKey, encoded, (int) ValueHeader.writePointer(encoded, 0, entry.version, entry.kind,
          entry.startTimestamp, entry.expiryMillis, pointers.get(i)));
    }
    entries.clear();
    values.clear();
    bytes = 0;
  }
}
