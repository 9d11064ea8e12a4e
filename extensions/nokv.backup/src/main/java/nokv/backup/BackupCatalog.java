package nokv.backup;

import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongConsumer;
import nokv.api.CorruptException;
import nokv.api.InvalidArgumentException;
import nokv.runtime.Node;
import nokv.runtime.backup.Backup;
import nokv.runtime.backup.BackupChain;
import nokv.spi.StorageEngineProvider;
import nokv.spi.VfsException;
import org.jspecify.annotations.Nullable;

/**
 * Lists and verifies the backups at some locations. Each is a backup, a series, or a directory of those. Changes
 * nothing, and can run while a series grows. Preview.
 */
public final class BackupCatalog {
  /**
   * @param series the series that it belongs to; empty = none
   * @param backup null = the descriptor is missing or damaged
   * @param problem why it cannot be restored
   */
  private record Found(String path, String series, @Nullable Backup backup, @Nullable String problem) {}

  private final BackupFiles files;
  private final List<Found> found = new ArrayList<>();

  private BackupCatalog(BackupFiles files, List<String> locations) {
    this.files = files;
    for (String given : locations) {
      String location = files.mount(given);
      int before = found.size();
      if (!add(location) && files.exists(location)) {
        for (String name : files.list(location)) add(location + "/" + name);
      }
      if (found.size() == before) throw new InvalidArgumentException("\"" + location + "\" has no backups");
    }
  }

  /**
   * Describes the backups and the moments that they cover, as a JSON tree. Reads no tables. Blocks.
   *
   * @param node has the file system and the configuration; its store is not opened
   */
  public static Map<String, Object> list(Node node, List<String> locations) {
    try (var files = new BackupFiles(node)) {
      var catalog = new BackupCatalog(files, locations);
      var result = new LinkedHashMap<String, Object>();
      result.put("backups", catalog.found.stream().map(BackupCatalog::row).toList());
      result.put("bytes", catalog.bytes());
      result.put("restorable", catalog.restorable());
      return result;
    }
  }

  /**
   * Reads every block of the backups, and checks that each incremental one continues another, unless it is given alone.
   * Blocks.
   *
   * @param node as for {@link #list}
   * @return a JSON tree, whose {@code ok} is false if there are {@code problems}
   */
  public static Map<String, Object> verify(Node node, List<String> locations, Steps steps) {
    try (var files = new BackupFiles(node)) {
      var catalog = new BackupCatalog(files, locations);
      long bytes = catalog.bytes();
      steps.run("verify", bytes, catalog::readTables);
      List<String> problems = catalog.problems();
      var result = new LinkedHashMap<String, Object>();
      result.put("ok", problems.isEmpty());
      result.put("backups", catalog.found.stream().filter(each -> each.backup != null).count());
      result.put("bytes", bytes);
      result.put("restorable", catalog.restorable());
      if (!problems.isEmpty()) result.put("problems", problems);
      return result;
    }
  }

  /** Returns false if the path is neither a backup nor a series. */
  private boolean add(String path) {
    if (files.exists(path + "/" + Backup.DESCRIPTOR) || files.exists(path + "/" + Upload.MARK)) {
      found.add(read(path, ""));
      return true;
    }
    if (!files.exists(path + "/" + BackupSeries.NAME_FILE)) return false;
    files.prefetch(path);
    for (String backup : BackupChain.numbered(files, path)) {
      if (files.exists(backup + "/" + Backup.DESCRIPTOR)) found.add(read(backup, path));
      else if (!files.list(backup).isEmpty()) found.add(new Found(backup, path, null, null));
    }
    return true;
  }

  private Found read(String path, String series) {
    try {
      return new Found(path, series, Backup.read(files, path), null);
    } catch (CorruptException e) {
      return new Found(path, series, null, e.getMessage());
    } catch (InvalidArgumentException e) {
      return new Found(path, series, null, null);
    }
  }

  private long bytes() {
    return found.stream().mapToLong(each -> each.backup == null ? 0 : each.backup.bytes()).sum();
  }

  private static Map<String, Object> row(Found each) {
    var row = new LinkedHashMap<String, Object>();
    row.put("backup", each.path);
    if (!(each.backup instanceof Backup backup)) {
      row.put("kind", each.problem == null ? "unfinished" : "damaged");
      return row;
    }
    row.put("kind", backup.from() == 0 ? "full" : "incremental");
    row.put("state_of", time(backup));
    row.put("tables", backup.tables().size());
    row.put("bytes", backup.bytes());
    return row;
  }

  private static String time(Backup backup) {
    return Instant.ofEpochMilli(BackupSeries.endMillis(backup)).toString();
  }

  private void readTables(LongConsumer progress) {
    Node node = files.node;
    var tables = node.plugins().get(StorageEngineProvider.class, node.config().plugins().engine());
    long bytes = 0;
    for (int i = 0; i < found.size(); i++) {
      Found each = found.get(i);
      if (!(each.backup instanceof Backup backup)) continue;
      try {
        List<String> paths = backup.ownPaths(files, each.path, tables);
        for (int table = 0; table < paths.size(); table++) {
          tables.readTable(files, paths.get(table), version -> {});
          bytes += backup.tables().get(table).bytes();
          progress.accept(bytes);
        }
      } catch (CorruptException e) {
        found.set(i, afterFailure(each, backup, e));
      } catch (VfsException e) {
        if (e.kind() != VfsException.Cause.NOT_FOUND) throw e;
        found.set(i, afterFailure(each, backup, e));
      }
    }
  }

  /** A series deletes backups that have expired, and replaces those without changes. */
  private Found afterFailure(Found each, Backup backup, RuntimeException failure) {
    files.forget();
    Found now = read(each.path, each.series);
    return backup.equals(now.backup) ? new Found(each.path, each.series, backup, failure.getMessage()) : now;
  }

  private List<String> problems() {
    var ends = new HashSet<Long>();
    for (Found each : found) if (each.backup != null) ends.add(each.backup.to());
    var problems = new ArrayList<String>();
    for (Found each : found) {
      if (each.problem != null) problems.add(each.problem);
      else if (each.backup == null && each.series.isEmpty()) problems.add(each.path + " is unfinished");
      boolean alone = found.size() == 1 && each.series.isEmpty();
      if (each.backup instanceof Backup backup && backup.from() > 0 && !ends.contains(backup.from()) && !alone) {
        problems.add("the backup before " + each.path + " is missing: none ends at version " + backup.from());
      }
    }
    if (ends.isEmpty() && problems.isEmpty()) problems.add("no backup is complete");
    return problems;
  }

  /** Returns the periods from the end of a full backup to that of the last one that continues it. */
  private List<Map<String, Object>> restorable() {
    var byStart = new HashMap<Long, Backup>();
    var fulls = new ArrayList<Found>();
    for (Found each : found) {
      if (!(each.backup instanceof Backup backup) || each.problem != null) continue;
      if (backup.from() == 0) fulls.add(each);
      else if (backup.to() > backup.from()) {
        byStart.merge(backup.from(), backup, (one, other) -> one.to() > other.to() ? one : other);
      }
    }
    var periods = new ArrayList<Map<String, Object>>();
    String series = "";
    long end = 0;
    for (Found full : fulls) {
      Backup first = Objects.requireNonNull(full.backup);
      Backup last = first;
      while (byStart.get(last.to()) instanceof Backup next) last = next;
      // The chains of a series overlap, so that no moment is lost between them.
      if (series.isEmpty() || !series.equals(full.series) || first.to() > end) {
        periods.add(new LinkedHashMap<>(Map.of("from", time(first))));
        end = 0;
      }
      if (last.to() >= end) periods.getLast().put("to", time(last));
      series = full.series;
      end = Math.max(end, last.to());
    }
    return periods;
  }
}
