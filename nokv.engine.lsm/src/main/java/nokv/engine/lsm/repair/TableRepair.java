package nokv.engine.lsm.repair;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.locks.ReentrantLock;
import nokv.api.CorruptException;
import nokv.engine.lsm.compaction.CompactionRunner;
import nokv.engine.lsm.compaction.FilteringIterator;
import nokv.engine.lsm.compaction.JobValueWriter;
import nokv.engine.lsm.compaction.ObsoleteVersionFilter;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.level.TableFileManager;
import nokv.engine.lsm.level.ValueSegmentRefCounts;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.engine.lsm.manifest.Manifest;
import nokv.engine.lsm.manifest.ManifestChange;
import nokv.engine.lsm.manifest.SegmentId;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.engine.lsm.manifest.ValueSegmentReference;
import nokv.engine.lsm.pacing.DiskPacer;
import nokv.engine.lsm.table.BlockCache;
import nokv.engine.lsm.table.Compression;
import nokv.engine.lsm.table.Fetcher;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.IteratorEntry;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.TableReader;
import nokv.engine.lsm.table.TableSalvage;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.ValueStore;
import nokv.spi.Vfs;
import org.jspecify.annotations.Nullable;

/**
 * Repairs the tables of a damaged store. Intact tables stay as they are. From a damaged table, the readable blocks are
 * written to a new table, without the entries whose values are lost. The damaged file moves to {@code lost}, together
 * with the value-store segments that the missing entries referred to: the versions of those values are unknown, so
 * their use is left to the operator.
 */
final class TableRepair {
  private final StoreDirectory directory;
  private final Vfs vfs;
  private final ValueStore values;
  private final RepairReport report;
  private final LostFileDirectory lostFiles;
  private final ValueHeader header = new ValueHeader();
  private final List<ValueRecovery.LostTable> lostTables = new ArrayList<>();
  private long nextFile;

  /** @param nextFile file number of the first new table */
  TableRepair(StoreDirectory directory, ValueStore values, RepairReport report, long nextFile) {
    this.directory = directory;
    this.vfs = directory.vfs();
    this.values = values;
    this.report = report;
    this.lostFiles = new LostFileDirectory(directory);
    this.nextFile = nextFile;
  }

  long nextFile() {
    return nextFile;
  }

  /**
   * Recovers values whose keys were lost with a table.
   *
   * @param kept all other tables
   */
  List<TableMeta> recoverValues(List<TableMeta> kept) {
    var found = new ArrayList<TableMeta>();
    for (ValueRecovery.LostTable loss : lostTables) {
      List<TableMeta> tables = new ValueRecovery(directory, values, report, kept, loss).run(nextFile);
      nextFile += tables.size();
      found.addAll(tables);
    }
    return found;
  }

  /** Renames tables back to the names in the manifest. */
  void restoreNames(List<TableMeta> named) {
    var misnamed = new ArrayList<TableMeta>();
    for (TableMeta meta : named) if (!hasContent(meta, meta.fileName())) misnamed.add(meta);
    if (misnamed.isEmpty()) return;
    var moves = new HashMap<String, String>();
    for (String name : vfs.list(directory.tablesPath())) {
      if (!name.endsWith(".sst") || named.stream().anyMatch(meta -> meta.fileName().equals(name)
          && !misnamed.contains(meta))) {
        continue;
      }
      for (TableMeta meta : misnamed) {
        if (!moves.containsValue(meta.fileName()) && hasContent(meta, name)) moves.put(name, meta.fileName());
      }
    }
    moves.forEach((from, to) -> {
      // The file that has the name now may be a misnamed table as well.
      if (!moves.containsKey(to)) lostFiles.moveToLost(directory.tablePath(to));
    });
    moves.forEach((from, to) -> vfs.rename(directory.tablePath(from), directory.tablePath(to + ".moved")));
    moves.forEach((from, to) -> {
      vfs.rename(directory.tablePath(to + ".moved"), directory.tablePath(to));
      report.addRepaired(directory.tablePath(from) + " has the content of " + to + " and was renamed back");
    });
    vfs.syncDirectory(directory.tablesPath());
  }

  private boolean hasContent(TableMeta meta, String name) {
    if (!vfs.exists(directory.tablePath(name))) return false;
    try (TableReader table = open(directory.tablePath(name))) {
      return TableFileManager.matches(meta, table);
    } catch (CorruptException e) {
      // A damaged table cannot be identified, so its name counts.
      return meta.fileName().equals(name);
    }
  }

  private TableReader open(String path) {
    return TableReader.open(vfs.open(path, Vfs.Mode.READ), new BlockCache(0));
  }

  /**
   * Repairs one table and returns the tables that replace it.
   *
   * @param described the manifest's description, or null without a manifest
   */
  List<TableMeta> repair(long number, @Nullable TableMeta described) {
    String path = directory.tablePath(TableMeta.fileName(number));
    if (!vfs.exists(path)) return lose(path, described, " is missing");
    String reason;
    boolean isAnother = false;
    try (TableReader table = open(path)) {
      table.verify();
      TableMeta found = described != null
          ? described
          : TableFileManager.describe(number, table.properties().maxSequence(), table);
      isAnother = !TableFileManager.matches(found, table);
      if (!isAnother && (found.valueReferences().isEmpty() || !hasLostValues(table))) return List.of(found);
      reason = path + " has entries whose values are lost";
    } catch (CorruptException e) {
      reason = String.valueOf(e.getMessage());
    }
    if (isAnother) {
      lostFiles.moveToLost(path);
      return lose(path, described, " is not the table that the manifest describes");
    }
    SalvagedTables salvaged = salvage(path, described);
    String message = reason + (salvaged.tables.isEmpty()
        ? ""
        : "; the readable part was written to "
            + String.join(", ", salvaged.tables.stream().map(TableMeta::fileName).toList()));
    if (salvaged.complete) report.addRepaired(message);
    else report.addLost(message);
    lostFiles.moveToLost(path);
    return salvaged.tables;
  }

  /** Records that nothing is left of a table. */
  private List<TableMeta> lose(String path, @Nullable TableMeta described, String reason) {
    report.addLost(path + reason);
    if (described != null) {
      report.addMissingRange(path, described.span().start(), described.span().end(), described.entries());
      lostTables.add(new ValueRecovery.LostTable(List.of(described.span()), described.valueReferences(),
          described.maxVersion(), described.maxSequence(), described.order()));
    }
    return List.of();
  }

  /**
   * The result of salvaging a damaged table.
   *
   * @param complete true if nothing is missing
   */
  private record SalvagedTables(List<TableMeta> tables, boolean complete) {}

  private boolean hasLostValues(TableReader table) {
    try (InternalIterator entries = table.uncachedIterator()) {
      for (boolean valid = entries.seekToFirst(); valid; valid = entries.next()) {
        if (isLost(entries.entry())) return true;
      }
    }
    return false;
  }

  private boolean isLost(IteratorEntry entry) {
    return entry.header(header).isPointer() && !values.verify(header.pointer());
  }

  private SalvagedTables salvage(String path, @Nullable TableMeta described) {
    try (var source = new TableSalvage(vfs.open(path, Vfs.Mode.READ))) {
      var properties = source.properties();
      boolean rangesLost = source.rangeTombstones() == null && (described == null || described.rangeTombstones() > 0);
      if (rangesLost) report.setOldVersionsMayReappear();
      var filter = new IntactEntryFilter(path, source, described != null ? described.span() : Span.ALL,
          described != null
              ? described.entries()
              : properties != null ? properties.entries() : -1);
      long order = described != null ? described.order() : properties != null ? properties.maxSequence() : 0;
      List<TableMeta> kept = write(source, filter,
          new CompactionRunner.OutputOptions(Long.MAX_VALUE, order, described == null
              || described.outOfOrder(), Compression.NONE, List.of()));
      boolean complete = filter.finish() && !rangesLost;
      var references = new ArrayList<ValueSegmentReference>();
      if (described != null) {
        references.addAll(described.valueReferences());
      } else if (properties != null) {
        for (var r : properties.references()) {
          references.add(new ValueSegmentReference(r.bucket(), r.segment(), r.bytes(), r.lastOffset(), r.lastLength()));
        }
      }
      preserveValues(references, kept);
      long version = described != null ? described.maxVersion() : properties != null ? properties.maxVersion() : 0;
      long sequence = described != null ? described.maxSequence() : properties != null ? properties.maxSequence() : 0;
      if (!complete && !filter.gaps.isEmpty() && !references.isEmpty()) {
        lostTables.add(new ValueRecovery.LostTable(filter.gaps, references, version, sequence, order));
      }
      return new SalvagedTables(kept, complete);
    }
  }

  private List<TableMeta> write(TableSalvage source, IntactEntryFilter selection,
      CompactionRunner.OutputOptions target) {
    var unstarted = Manifest.rebuild(vfs, directory.path(), List.of(new ManifestChange.NextFile(nextFile)));
    var files = new TableFileManager(directory, unstarted, new BlockCache(0), Fetcher.direct(),
        DiskPacer.withoutClients(), new ValueSegmentRefCounts(), true, TableFileManager::deleteObsolete);
    var unused = new JobValueWriter(values, new ReentrantLock(), files.valueRefCounts(),
        files.pacer().lane(DiskPacer.Priority.COPY),
        (family, key) -> ValueStore.Temperature.WARM);
    var ranges = Objects.requireNonNullElse(source.rangeTombstones(), List.<RangeTombstone>of());
    var merge = new CompactionRunner(files, ObsoleteVersionFilter.forCopy(), ranges, target,
        CompactionRunner.ValueMoves.NONE, unused, bytes -> {});
    List<TableFile> written = merge.run(FilteringIterator.filtered(source, selection::accept));
    files.syncDirectory();
    nextFile = unstarted.allocateFileNumber();
    List<TableMeta> kept = written.stream().map(table -> table.meta).toList();
    written.forEach(TableFile::release);
    return kept;
  }

  /** Preserves the segments to which the new tables refer with fewer bytes than the old one. */
  private void preserveValues(List<ValueSegmentReference> before, List<TableMeta> kept) {
    Map<SegmentId, Long> remainingBytes = new HashMap<>();
    for (TableMeta table : kept) {
      for (ValueSegmentReference value : table.valueReferences()) {
        remainingBytes.merge(new SegmentId(value.bucket(), value.segment()), value.bytes(), Long::sum);
      }
    }
    var shrunk = before.stream()
        .filter(
            value -> remainingBytes.getOrDefault(new SegmentId(value.bucket(), value.segment()), 0L) < value.bytes())
        .toList();
    report.addPreservedSegments(lostFiles.preserve(values, shrunk));
  }

  /** Selects the intact entries, and records where others are missing. */
  private final class IntactEntryFilter {
    private final String path;
    private final TableSalvage source;
    private final Span span;
    private final long entries;
    private final List<Span> gaps = new ArrayList<>();
    private @Nullable KeyBound last;
    private long read;
    private @Nullable KeyBound firstWithoutValue;
    private @Nullable KeyBound lastWithoutValue;
    private long withoutValue;

    /** @param entries number of entries that the table had, or -1 */
    IntactEntryFilter(String path, TableSalvage source, Span span, long entries) {
      this.path = path;
      this.source = source;
      this.span = span;
      this.entries = entries;
    }

    boolean accept(IteratorEntry entry) {
      var key = new KeyBound(entry.family(), entry.userKey());
      if (source.isAfterGap()) gaps.add(new Span(last == null ? span.start() : last, key));
      last = key;
      read++;
      if (!isLost(entry)) return true;
      if (firstWithoutValue == null) firstWithoutValue = key;
      lastWithoutValue = key;
      withoutValue++;
      return false;
    }

    /** Records the losses at the end. Returns true if all entries were present, with their values. */
    boolean finish() {
      if (source.isAfterGap()) gaps.add(new Span(last == null ? span.start() : last, span.end()));
      long absent = entries < 0 ? -1 : entries - read;
      if (absent > 0 && gaps.isEmpty()) gaps.add(span);
      if (absent != 0) {
        for (Span gap : gaps) report.addMissingRange(path, gap.start(), gap.end(), gaps.size() == 1 ? absent : -1);
      }
      if (firstWithoutValue != null && lastWithoutValue != null) {
        report.addMissingRange(path, firstWithoutValue, lastWithoutValue, withoutValue);
      }
      report.addEntriesWithoutValues(withoutValue);
      return (gaps.isEmpty() || absent == 0) && withoutValue == 0;
    }
  }
}
