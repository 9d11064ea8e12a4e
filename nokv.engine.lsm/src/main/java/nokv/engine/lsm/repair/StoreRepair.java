package nokv.engine.lsm.repair;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import nokv.api.CorruptException;
import nokv.api.TooNewException;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.Manifest;
import nokv.engine.lsm.manifest.ManifestChange;
import nokv.engine.lsm.manifest.ManifestChange.AddTable;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.engine.lsm.wal.Wal;
import nokv.engine.lsm.wal.WalSalvage;
import nokv.runtime.fence.UnfinishedMark;
import nokv.spi.Command;
import nokv.spi.ValueStore;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsFiles;
import org.jspecify.annotations.Nullable;

/*
 * How a damaged directory is repaired
 *
 * The result is a store that opens and has all data that are still intact. Each part is checked on its own. Files that
 * cannot be kept are moved to `lost/`, never deleted, and a file that is changed or replaced is first copied to
 * `lost/replaced/`. A directory in which no file is recognized is refused: it is not damaged, but read in the wrong
 * way.
 *
 * - Manifest. A manifest that reads to its end is trusted. If it is missing, damaged or truncated, every table in sst/
 *   counts as live, except those known to be removed. Their levels are unknown: tables that overlap no other go to the
 *   last level, all others to level 0, marked as out of order. Readers then search each of them and take the greatest
 *   version, and compaction restores the levels later. A table that had been replaced but not yet deleted may come
 *   back: versions that a compaction had dropped may reappear.
 * - Tables: see {@code TableRepair}. Log: see {@code LogRepair}.
 *
 * The directory is marked as unfinished meanwhile. The new manifest is written last, so an interrupted repair can be
 * run again.
 */

/** Repairs the directory of a stopped node. Used once. */
public final class StoreRepair {
  private final StoreDirectory directory;
  private final Vfs vfs;
  private final ValueStore values;
  private final Command.Progress progress;
  private final RepairReport report = new RepairReport();
  private final LostFileDirectory lostFiles;
  private final List<AddTable> tables = new ArrayList<>();
  private @Nullable Manifest manifest;
  private Manifest.SalvagedState salvagedManifest = Manifest.SalvagedState.NONE;
  private long bytesRead;

  /** @param repaired repairs made to the value store before it was opened */
  private StoreRepair(StoreDirectory directory, ValueStore values, List<String> repaired, Command.Progress progress) {
    this.directory = directory;
    this.vfs = directory.vfs();
    this.values = values;
    this.progress = progress;
    this.lostFiles = new LostFileDirectory(directory);
    repaired.forEach(report::addRepaired);
  }

  /**
   * Repairs a store, whose directory the caller has locked, and returns a report.
   *
   * @param openValues opens the value store for reading
   * @throws CorruptException no file is recognized; nothing was changed
   * @throws TooNewException a later release wrote a part of the store
   */
  public static Map<String, Object> run(StoreDirectory store, ValueStoreProvider provider,
      Function<StoreDirectory, ValueStore> openValues, Command.Progress progress) {
    var mark = new UnfinishedMark(store.vfs(), store.path(), UnfinishedMark.Operation.REPAIR);
    store.requireRecognized();
    var files = new PreservingVfs(store, mark);
    var directory = new StoreDirectory(files, store.path());
    if (mark.isInherited()) finishRenames(directory);
    List<String> repaired = provider.repair(files, store.path());
    Map<String, Object> result;
    try (ValueStore values = openValues.apply(directory)) {
      result = new StoreRepair(directory, values, repaired, progress).repair(mark.isInherited());
    }
    mark.clear();
    result.put("replaced_files_kept_in", files.copiesPath());
    return result;
  }

  /** Misnamed files get their names back through temporary ones, which an interrupted repair may have left. */
  private static void finishRenames(StoreDirectory directory) {
    for (String path : directory.paths()) {
      String target = path.replaceFirst("\\.moved$", "");
      if (directory.vfs().exists(target)) continue;
      directory.vfs().rename(path, target);
      directory.vfs().syncDirectory(path.substring(0, path.lastIndexOf('/')));
    }
  }

  private Map<String, Object> repair(boolean repeated) {
    if (repeated) {
      report.addLost("an earlier repair was interrupted, and the losses that it had found may be missing here; the "
          + "damaged files are in " + directory.lostPath());
    }
    String manifestState = readManifest();
    var tableRepair = new TableRepair(directory, values, report, greatestFileNumber() + 1);
    if (manifest != null) repairNamedTables(manifest, tableRepair);
    else repairFoundTables(tableRepair);
    for (TableMeta recovered : tableRepair.recoverValues(tables.stream().map(AddTable::table).toList())) {
      tables.add(new AddTable(0, recovered));
    }
    long flushedSequence = manifest != null ? manifest.flushedSequence() : salvagedFlushedSequence();
    long walSegment = manifest != null
        ? Math.max(1, manifest.walSegment())
        : WalSalvage.firstContiguousSegment(vfs, directory.path());
    var log = new LogRepair(directory, values, report, flushedSequence, walSegment);
    log.run();
    writeManifest(tableRepair.nextFile(), new ManifestChange.Flushed(flushedSequence, log.firstSegment()));
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", report.isLossless());
    result.put("manifest", manifestState);
    if (manifest == null) result.put("manifest_note", "without a sound manifest, a missing table can go unnoticed");
    result.put("log", log.outcome());
    result.put("tables_kept", tables.size());
    report.addTo(result);
    return result;
  }

  // --- manifest ---

  private String readManifest() {
    String state = "missing";
    if (Manifest.exists(vfs, directory.path())) {
      try {
        Manifest read = Manifest.read(vfs, directory.path(), Long.MAX_VALUE);
        if (!isTruncated(read)) {
          manifest = read;
          return "sound";
        }
        state = "cut";
        report.addRepaired("the manifest names missing files and does not name existing ones: its last edits are lost");
      } catch (CorruptException e) {
        state = "damaged";
        report.addRepaired(String.valueOf(e.getMessage()));
      }
    }
    salvagedManifest = Manifest.salvage(vfs, directory.path());
    return state + "; rebuilt from the tables";
  }

  /**
   * Returns true if a manifest of unknown length is truncated: there are tables it does not name, while tables or log
   * segments that it needs are missing.
   */
  private boolean isTruncated(Manifest read) {
    if (read.isEndVerified() || unnamedTables(read).isEmpty()) return false;
    if (read.tables().stream().anyMatch(add -> !vfs.exists(directory.tablePath(add.table().fileName())))) return true;
    try {
      Wal.replay(vfs, directory.path(), Math.max(1, read.walSegment()), (type, payload, position, durable) -> true);
      return false;
    } catch (CorruptException e) {
      return true;
    }
  }

  /**
   * The tables lack the last flushed writes if a compaction has dropped them, with their values. The log may still have
   * those, which is no loss. But if a table is missing, the log may replace it.
   */
  private long salvagedFlushedSequence() {
    long ofTables = tables.stream().mapToLong(add -> add.table().maxSequence()).max().orElse(0);
    boolean complete = tableFileNumbers().containsAll(salvagedManifest.liveTables());
    return complete ? Math.max(ofTables, salvagedManifest.flushedSequence()) : ofTables;
  }

  private List<Long> unnamedTables(Manifest read) {
    Set<Long> found = tableFileNumbers();
    for (AddTable add : read.tables()) found.remove(add.table().number());
    return List.copyOf(found);
  }

  private Set<Long> tableFileNumbers() {
    var found = new TreeSet<Long>();
    if (!vfs.exists(directory.tablesPath())) return found;
    for (String name : vfs.list(directory.tablesPath())) {
      if (name.matches("\\d{6,17}\\.sst")) {
        found.add(Long.parseLong(name.substring(0, name.length() - ".sst".length())));
      }
    }
    return found;
  }

  private long greatestFileNumber() {
    long greatest = tableFileNumbers().stream().mapToLong(Long::longValue).max().orElse(0);
    // A renamed table gets its number back.
    if (manifest != null) for (AddTable add : manifest.tables()) greatest = Math.max(greatest, add.table().number());
    var names = new ArrayList<>(vfs.list(directory.path()));
    if (vfs.exists(directory.lostPath())) names.addAll(vfs.list(directory.lostPath()));
    for (String name : names) {
      String digits = name.replaceAll("\\.sst.*|MANIFEST-|\\..*", "");
      if ((name.contains(".sst") || name.startsWith("MANIFEST-")) && digits.matches("\\d{1,17}")) {
        greatest = Math.max(greatest, Long.parseLong(digits));
      }
    }
    return greatest;
  }

  // --- tables ---

  private void repairNamedTables(Manifest known, TableRepair repair) {
    repair.restoreNames(known.tables().stream().map(AddTable::table).toList());
    long bytesToRead = known.tables().stream().mapToLong(add -> add.table().bytes()).sum();
    for (AddTable add : known.tables()) {
      for (TableMeta kept : repair.repair(add.table().number(), add.table()))
        tables.add(new AddTable(add.level(), kept));
      bytesRead += add.table().bytes();
      progress.report(bytesRead, bytesToRead);
    }
    // The new manifest will be trusted, and the next opening deletes the files it does not name.
    if (!known.isEndVerified()) {
      for (long orphan : unnamedTables(known)) {
        if (tables.stream().noneMatch(add -> add.table().number() == orphan)) {
          lostFiles.moveToLost(directory.tablePath(TableMeta.fileName(orphan)));
        }
      }
    }
  }

  private void repairFoundTables(TableRepair repair) {
    Set<Long> found = tableFileNumbers();
    found.removeAll(salvagedManifest.removedTables());
    // A table that the manifest does not name may have replaced the missing ones, in an edit that is lost.
    if (salvagedManifest.liveTables().containsAll(found)) {
      salvagedManifest.liveTables().stream().filter(number -> !found.contains(number)).sorted()
          .forEach(number -> report.addLost(directory.tablePath(TableMeta.fileName(number)) + " is missing"));
    }
    long bytesToRead = found.stream().mapToLong(this::fileSize).sum();
    var kept = new ArrayList<TableMeta>();
    for (long number : found) {
      long bytes = fileSize(number);
      for (TableMeta table : repair.repair(number, null)) kept.add(asOutOfOrder(table));
      bytesRead += bytes;
      progress.report(bytesRead, bytesToRead);
    }
    for (TableMeta table : kept) {
      boolean alone = kept.stream().noneMatch(other -> !other.equals(table) && other.span().overlaps(table.span()));
      tables.add(new AddTable(alone ? LevelLayout.LAST_LEVEL : 0, table));
      if (!alone) report.setOldVersionsMayReappear();
    }
  }

  private long fileSize(long table) {
    return VfsFiles.size(vfs, directory.tablePath(TableMeta.fileName(table)));
  }

  /** Marks a table as out of order, so that readers continue to older sources. */
  private static TableMeta asOutOfOrder(TableMeta t) {
    return new TableMeta(t.number(), t.bytes(), t.span(), t.entries(), t.deletes(), t.rangeTombstones(),
        t.minSequence(), t.maxSequence(), t.maxVersion(), t.order(), true, t.valueReferences());
  }

  private void writeManifest(long nextFile, ManifestChange.Flushed flushed) {
    var state = new ArrayList<ManifestChange>(tables);
    state.add(new ManifestChange.NextFile(nextFile));
    state.add(flushed);
    long tablesMaxVersion = tables.stream().mapToLong(add -> add.table().maxVersion()).max().orElse(0);
    state.add(new ManifestChange.MaxVersion(Math.max(manifest == null ? 0 : manifest.maxVersion(), tablesMaxVersion)));
    if (manifest == null) {
      state.addAll(salvagedManifest.metadata());
    } else {
      for (String name : manifest.metadataNames())
        state.add(new ManifestChange.SetMetadata(name, manifest.metadata(name)));
    }
    try (var rebuilt = Manifest.rebuild(vfs, directory.path(), state)) {
      if (manifest == null) {
        for (String name : vfs.list(directory.path())) {
          if (Manifest.isManifestFile(name)) lostFiles.moveToLost(directory.path() + "/" + name);
        }
      }
      rebuilt.start();
    }
  }
}
