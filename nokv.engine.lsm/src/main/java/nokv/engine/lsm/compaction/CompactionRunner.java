package nokv.engine.lsm.compaction;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.LongConsumer;
import nokv.engine.lsm.level.TableBuilder;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.level.TableFileManager;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.engine.lsm.manifest.SegmentId;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.table.Compression;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.IteratorEntry;
import nokv.engine.lsm.table.KeyRuns;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.Kind;
import nokv.spi.ValuePointer;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;

/**
 * Writes the surviving entries of a sorted input to tables: the common part of flush, compaction and value collection.
 * Tables are split only between user keys, so at one level a single table has all versions of a key. Range deletes are
 * split at the same places. Used once, by one thread.
 */
public final class CompactionRunner {
  /**
   * Properties of the output tables.
   *
   * @param tableBytes approximate size at which a table ends
   * @param order the tables' age at level 0, see {@link nokv.engine.lsm.manifest.TableMeta#order}
   * @param boundaries keys at which a new table begins, however small the last one is; ascending
   */
  public record OutputOptions(long tableBytes, long order, boolean outOfOrder, Compression compression,
      List<KeyBound> boundaries) {}

  /**
   * Selects the values that move.
   *
   * @param inlineThreshold minimum length of an inline value that moves to the value store
   * @param mediumThreshold the same, but not for elements of Redis collections, which are read by scans
   * @param relocatedSegments segments whose values are moved to other segments
   */
  public record ValueMoves(int inlineThreshold, int mediumThreshold, Set<SegmentId> relocatedSegments) {
    public static final ValueMoves NONE = new ValueMoves(Integer.MAX_VALUE, Set.of());

    public ValueMoves(int inlineThreshold, Set<SegmentId> relocatedSegments) {
      this(inlineThreshold, Integer.MAX_VALUE, relocatedSegments);
    }

    private boolean separates(IteratorEntry entry, int valueLength) {
      if (valueLength >= inlineThreshold) return true;
      return valueLength >= mediumThreshold && (entry.family() != KeyGroups.FAMILY
          || KeyRuns.isHead(entry.key(), entry.keyLength(), KeyRuns.prefixEnd(entry.key(), entry.keyLength())));
    }

    private boolean relocates(ValuePointer pointer) {
      return relocatedSegments.contains(new SegmentId(pointer.bucket(), pointer.segment()));
    }
  }

  private static final int ENTRIES_BETWEEN_REPORTS = 256;
  private static final long MOVED_BETWEEN_REPORTS = 256 << 10;

  private final TableFileManager files;
  private final ObsoleteVersionFilter versionFilter;
  private final List<RangeTombstone> rangeTombstones;
  private final OutputOptions outputOptions;
  private final ValueMoves moves;
  private final JobValueWriter values;
  private final MovingEntries moving;
  private final LongConsumer onProgress;
  private final List<TableFile> outputs = new ArrayList<>();
  private final ValueHeader header = new ValueHeader();

  private @Nullable TableBuilder currentTable;
  private KeyBound currentTableStart = Span.ALL.start();
  private byte[] currentKey = new byte[64];
  private int currentKeyLength;
  private byte[] userKey = {};
  private long entriesRead;
  private long entriesKept;
  private int boundariesPassed;
  private long finishedBytes;
  private long movedBytes;
  private long reportedBytes;
  /** The value of {@link #movedBytes} after which the next report is due. */
  private long nextReportAt = MOVED_BETWEEN_REPORTS;

  /**
   * @param rangeTombstones the surviving ones
   * @param onProgress called regularly with the bytes written since the last call. May block, to limit the write rate,
   *     and throws {@link nokv.api.ClosedException} if the merge must stop
   */
  public CompactionRunner(TableFileManager files, ObsoleteVersionFilter versionFilter,
      List<RangeTombstone> rangeTombstones, OutputOptions outputOptions,
      ValueMoves moves, JobValueWriter values, LongConsumer onProgress) {
    this.files = files;
    this.versionFilter = versionFilter;
    this.rangeTombstones = rangeTombstones;
    this.outputOptions = outputOptions;
    this.moves = moves;
    this.values = values;
    this.moving = new MovingEntries(values);
    this.onProgress = onProgress;
  }

  /** The rule by which these range deletes cover entries. */
  public static ObsoleteVersionFilter.RangeTombstoneCheck tombstoneCheck(RangeTombstoneIndex deletes) {
    if (deletes.isEmpty()) return (family, key, version, sequence, limit) -> false;
    return (family, key, version, sequence, limit) -> {
      RangeTombstone newest = deletes.newestCovering(family, key, limit, Long.MAX_VALUE);
      return newest != null && RangeTombstoneIndex.isNewer(newest, version, sequence);
    };
  }

  /**
   * Returns the tables, which are verified and synced, except for their directory entries. The caller owns the
   * references. On failure all tables are deleted.
   */
  public List<TableFile> run(InternalIterator input) {
    try {
      add(input);
      return finish();
    } catch (Throwable e) {
      abandon();
      throw e;
    }
  }

  /** Writes one part of an input that arrives over time. End with {@link #run} or {@link #abandon}. */
  public void add(InternalIterator input) {
    for (boolean valid = input.seekToFirst(); valid; valid = input.next()) {
      if (++entriesRead % ENTRIES_BETWEEN_REPORTS == 0 || movedBytes > nextReportAt) reportProgress();
      IteratorEntry entry = input.entry();
      if (currentKeyLength == 0 || !entry.isOfUserKey(currentKey, currentKeyLength)) startKey(entry);
      processEntry(entry);
    }
  }

  private List<TableFile> finish() {
    finishTable(Span.ALL.end());
    var finished = new ArrayList<>(outputs);
    outputs.clear();
    return finished;
  }

  /** Deletes the tables that {@link #run} has not returned. */
  public void abandon() {
    if (currentTable != null) currentTable.abandon();
    currentTable = null;
    outputs.forEach(files::discard);
    outputs.clear();
  }

  private void reportProgress() {
    // Yields to waiting readers and writers. Without it they wait for the rest of a time slice, which can be
    // milliseconds.
    Thread.yield();
    long bytes = finishedBytes + movedBytes + (currentTable == null ? 0 : currentTable.bytes());
    onProgress.accept(bytes - reportedBytes);
    reportedBytes = bytes;
    nextReportAt = movedBytes + MOVED_BETWEEN_REPORTS;
  }

  private void startKey(IteratorEntry entry) {
    currentKeyLength = entry.keyLength();
    if (currentKey.length < currentKeyLength) currentKey = new byte[2 * currentKeyLength];
    System.arraycopy(entry.key(), 0, currentKey, 0, currentKeyLength);
    userKey = entry.userKey();
    int family = entry.family();
    boolean cut = crossesBoundary(family);
    if (currentTable != null && (cut || currentTable.bytes() >= outputOptions.tableBytes)) {
      finishTable(new KeyBound(family, userKey));
      reportProgress(); // a few large entries can fill a table
    }
    versionFilter.startKey(family, userKey);
  }

  private boolean crossesBoundary(int family) {
    int before = boundariesPassed;
    while (boundariesPassed < outputOptions.boundaries.size()
        && outputOptions.boundaries.get(boundariesPassed).compareTo(family, userKey) <= 0)
      boundariesPassed++;
    return boundariesPassed > before;
  }

  private void processEntry(IteratorEntry entry) {
    entry.header(header);
    Kind kind = header.kind();
    if (!versionFilter.keep(entry.version(), entry.sequence(), kind, header.expiryMillis())) {
      if (header.isPointer()) values.dropped.add(header.pointer());
      return;
    }
    entriesKept++;
    TableBuilder table = currentTable();
    if (header.isPointer() && !moves.relocatedSegments.isEmpty() && moves.relocates(header.pointer())) {
      ValuePointer pointer = header.pointer();
      values.dropped.add(pointer);
      movedBytes += pointer.length();
      moving.add(table, entry, header, values.relocated(entry.family(), userKey, pointer));
    } else if (!header.isPointer() && kind == Kind.PUT && moves.separates(entry, header.valueLength())) {
      movedBytes += header.valueLength();
      moving.add(table, entry, header, values.separated(entry.family(), userKey, header.value()));
    } else {
      moving.drainTo(table);
      table.add(entry);
    }
  }

  private TableBuilder currentTable() {
    if (currentTable == null) currentTable = files.newTable(outputOptions.compression, values.lane);
    return currentTable;
  }

  /** Finishes the current table at {@code end}, with its part of the range deletes. */
  private void finishTable(KeyBound end) {
    var span = new Span(currentTableStart, end);
    for (RangeTombstone delete : rangeTombstones) {
      RangeTombstone clipped = RangeTombstoneIndex.clip(delete, span);
      if (clipped != null) currentTable().add(clipped);
    }
    currentTableStart = end;
    if (currentTable == null) return;
    moving.drainTo(currentTable);
    TableBuilder finished = currentTable;
    currentTable = null;
    outputs.add(finished.finish(outputOptions.order, outputOptions.outOfOrder));
    finishedBytes += outputs.getLast().meta.bytes();
  }

  public long entriesKept() {
    return entriesKept;
  }
}
