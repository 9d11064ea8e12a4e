package nokv.vfs.fault;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import org.jspecify.annotations.Nullable;

/*
 * How a power cut is simulated on a real disk
 *
 * The wrapped file system keeps every write. So before the process ends, everything that a real power cut would have
 * lost must be rolled back. Each file has an undo log for its bytes; this class does the same for directory entries.
 *
 * The first change of an entry since its directory was synced records what the name referred to then: nothing, a
 * directory, or a file. A hidden hard link preserves the file, so that a deleted or replaced file can be restored; the
 * file's undo log then restores the content. Syncing the directory discards these records and links. The cost is one
 * link for each changed name, and the rollback does not depend on the order of the changes.
 *
 *   - Rename across directories: syncing the old directory also makes the new name durable, so that the file always
 *     keeps a name.
 *   - Renamed directory: directories cannot be hard-linked, so the rename is recorded as a move and reversed. All
 *     recorded paths below it are updated.
 *   - Deleted directory: it must be empty, so its hidden links move to the parent.
 *   - A directory that is deleted and recreated between two syncs of its parent counts as unchanged.
 *   - A killed process does not delete its hidden links. A listing hides all links. It deletes the unknown ones only
 *     below a directory that this process has locked, because elsewhere they may belong to a running process.
 *
 * A file counts as synced when it is first opened. Hard links created by an earlier process are not tracked. The lock
 * of this object guards all state. Each file's undo log has its own lock, which is acquired after this one.
 */
final class PowerCutUndoLog {
  private static final String HIDDEN_LINK_PREFIX = ".fault-undo-";

  /** State of a name when its directory was last synced. */
  private sealed interface SyncedState {
    record Absent() implements SyncedState {}

    record Directory() implements SyncedState {}

    record LinkedFile(String hiddenLink, @Nullable FileUndoLog undoLog) implements SyncedState {}
  }

  private record ChangedName(SyncedState syncedState, @Nullable String renameTarget) {}

  private record DirectoryMove(String from, String to) {}

  private final Vfs inner;
  private final TreeMap<String, ChangedName> changedNames = new TreeMap<>();
  private final List<DirectoryMove> directoryMoves = new ArrayList<>();
  /** Files that are open for writing, have unsynced bytes or have several names, by current path. */
  private final Map<String, FileUndoLog> filesByPath = new HashMap<>();
  /** The same files, and those that have lost their name. */
  private final Set<FileUndoLog> allFiles = Collections.newSetFromMap(new IdentityHashMap<>());
  private final List<String> lockedDirectories = new ArrayList<>();
  private long nextHiddenLink;

  PowerCutUndoLog(Vfs inner) {
    this.inner = inner;
  }

  // --- paths ---

  private static String normalize(String path) {
    var names = new ArrayList<String>();
    for (String name : path.split("/")) {
      if (name.equals("..") && !names.isEmpty() && !names.getLast().equals("..")) names.removeLast();
      else if (!name.isEmpty() && !name.equals(".")) names.add(name);
    }
    return (path.startsWith("/") ? "/" : "") + String.join("/", names);
  }

  private static String parent(String normal) {
    int slash = normal.lastIndexOf('/');
    return slash > 0 ? normal.substring(0, slash) : slash == 0 ? "/" : "";
  }

  private static String resolve(String directory, String name) {
    return directory.isEmpty() || directory.endsWith("/") ? directory + name : directory + "/" + name;
  }

  private String newHiddenLink(String directory) {
    String hidden;
    do hidden = resolve(directory, HIDDEN_LINK_PREFIX + nextHiddenLink++);
    while (inner.exists(hidden));
    return hidden;
  }

  private boolean isDirectory(String path) {
    if (!inner.exists(path)) return false;
    try {
      inner.list(path);
      return true;
    } catch (VfsException e) {
      if (e.kind() == VfsException.Cause.IO) return false; // a file
      throw e;
    }
  }

  // --- changes of names ---

  /** Records the state of a name before its first change. */
  private void recordSyncedState(String path) {
    if (changedNames.containsKey(path)) return;
    SyncedState before;
    if (!inner.exists(path)) {
      before = new SyncedState.Absent();
    } else if (isDirectory(path)) {
      before = new SyncedState.Directory();
    } else {
      String hidden = newHiddenLink(parent(path));
      inner.link(path, hidden);
      before = new SyncedState.LinkedFile(hidden, filesByPath.get(path));
    }
    changedNames.put(path, new ChangedName(before, null));
  }

  synchronized void beforeCreate(String path) {
    String name = normalize(path);
    if (!inner.exists(name)) recordSyncedState(name);
  }

  synchronized void createDirectories(String directory) {
    for (String path = normalize(directory); !path.isEmpty() && !path.equals("/")
        && !inner.exists(path); path = parent(path))
      recordSyncedState(path);
    inner.createDirectories(directory);
  }

  synchronized void delete(String path) {
    String name = normalize(path);
    if (!inner.exists(name)) {
      inner.delete(path); // throws the expected exception
      return;
    }
    if (isDirectory(name)) {
      deleteUnknownLinks(name, inner.list(name));
      moveHiddenLinksToParent(name);
    }
    recordSyncedState(name);
    inner.delete(path);
    releaseIfUnused(filesByPath.remove(name));
  }

  private void moveHiddenLinksToParent(String directory) {
    for (var entry : new ArrayList<>(changedNames.entrySet())) {
      if (!(entry.getValue().syncedState() instanceof SyncedState.LinkedFile linked)
          || !parent(linked.hiddenLink()).equals(directory))
        continue;
      String hidden = newHiddenLink(parent(directory));
      inner.rename(linked.hiddenLink(), hidden);
      changedNames.put(entry.getKey(),
          new ChangedName(new SyncedState.LinkedFile(hidden, linked.undoLog()), entry.getValue().renameTarget()));
    }
  }

  synchronized void rename(String from, String to) {
    String source = normalize(from);
    String target = normalize(to);
    if (source.equals(target) || !inner.exists(source)) {
      inner.rename(from, to);
    } else if (isDirectory(source)) {
      inner.rename(from, to);
      directoryMoves.add(new DirectoryMove(source, target));
      updatePathsAfterMove(source, target);
    } else {
      FileUndoLog moved = track(source);
      recordSyncedState(source);
      recordSyncedState(target);
      inner.rename(from, to);
      if (inner.exists(source)) return; // both names were links to one file, so the rename had no effect
      filesByPath.remove(source);
      releaseIfUnused(filesByPath.put(target, moved));
      releaseIfUnused(moved);
      if (!parent(source).equals(parent(target)) && changedNames.get(source) instanceof ChangedName name)
        changedNames.put(source, new ChangedName(name.syncedState(), target));
    }
  }

  /** Updates all recorded paths below a renamed directory. */
  private void updatePathsAfterMove(String from, String to) {
    for (var file : Map.copyOf(filesByPath).entrySet()) {
      if (!file.getKey().startsWith(from + "/")) continue;
      filesByPath.remove(file.getKey());
      filesByPath.put(to + file.getKey().substring(from.length()), file.getValue());
    }
    for (String path : List.copyOf(changedNames.keySet())) {
      if (!path.startsWith(from + "/") || !(changedNames.remove(path) instanceof ChangedName name)) continue;
      SyncedState before = name.syncedState() instanceof SyncedState.LinkedFile l
          && l.hiddenLink().startsWith(from + "/")
              ? new SyncedState.LinkedFile(to + l.hiddenLink().substring(from.length()), l.undoLog())
              : name.syncedState();
      String companion = name.renameTarget() != null && name.renameTarget().startsWith(from + "/")
          ? to + name.renameTarget().substring(from.length())
          : name.renameTarget();
      changedNames.put(to + path.substring(from.length()), new ChangedName(before, companion));
    }
  }

  synchronized void link(String existing, String link) {
    String name = normalize(link);
    if (!inner.exists(name)) recordSyncedState(name);
    inner.link(existing, link);
    filesByPath.put(name, track(normalize(existing)));
  }

  synchronized AutoCloseable lock(String path) {
    beforeCreate(path);
    AutoCloseable lock = inner.lock(path);
    String directory = parent(normalize(path));
    lockedDirectories.add(directory);
    return () -> {
      synchronized (this) {
        lockedDirectories.remove(directory);
      }
      lock.close();
    };
  }

  synchronized List<String> list(String directory) {
    String listed = normalize(directory);
    List<String> names = inner.list(directory);
    if (lockedDirectories.stream().anyMatch(locked -> resolve(listed, "").startsWith(resolve(locked, ""))))
      deleteUnknownLinks(listed, names);
    return names.stream().filter(name -> !name.startsWith(HIDDEN_LINK_PREFIX)).toList();
  }

  private void deleteUnknownLinks(String directory, List<String> names) {
    var links = new HashSet<String>();
    for (String name : names) if (name.startsWith(HIDDEN_LINK_PREFIX)) links.add(resolve(directory, name));
    for (ChangedName name : changedNames.values())
      if (name.syncedState() instanceof SyncedState.LinkedFile linked) links.remove(linked.hiddenLink());
    links.forEach(inner::delete);
  }

  synchronized void syncDirectory(String directory) {
    inner.syncDirectory(directory);
    String synced = normalize(directory);
    for (String path : List.copyOf(changedNames.keySet())) {
      if (!parent(path).equals(synced) || !(changedNames.get(path) instanceof ChangedName name)) continue;
      discardUndo(path);
      if (name.renameTarget() != null) discardUndo(name.renameTarget());
    }
    directoryMoves.removeIf(move -> parent(move.from()).equals(synced) || parent(move.to()).equals(synced));
  }

  private void discardUndo(String path) {
    if (!(changedNames.remove(path) instanceof ChangedName name)
        || !(name.syncedState() instanceof SyncedState.LinkedFile linked))
      return;
    inner.delete(linked.hiddenLink());
    releaseIfUnused(linked.undoLog());
  }

  // --- files ---

  /** Tracks a file that was opened for writing. */
  synchronized FileUndoLog onOpen(String path) {
    FileUndoLog file = track(normalize(path));
    file.attach(() -> inner.open(path, Vfs.Mode.READ_WRITE));
    file.openHandles++;
    return file;
  }

  private FileUndoLog track(String name) {
    return filesByPath.computeIfAbsent(name, n -> {
      var file = new FileUndoLog();
      allFiles.add(file);
      return file;
    });
  }

  synchronized void onClose(FileUndoLog file) {
    file.openHandles--;
    releaseIfUnused(file);
  }

  /**
   * Releases the resources of a file without open handles: its own handle if the file is clean or unreachable, and its
   * identity if it has no second name.
   */
  private void releaseIfUnused(@Nullable FileUndoLog file) {
    if (file == null || file.openHandles > 0) return;
    long present = filesByPath.values().stream().filter(known -> known == file).count();
    boolean hidden = changedNames.values().stream()
        .anyMatch(name -> name.syncedState() instanceof SyncedState.LinkedFile linked && linked.undoLog() == file);
    if (present == 0 && !hidden || !file.dirty()) file.detach();
    if (hidden || present > 1 || file.dirty()) return;
    filesByPath.values().removeIf(known -> known == file);
    allFiles.remove(file);
  }

  // --- the end ---

  /**
   * Rolls back unsynced changes: each page with probability {@code 1 - survival}, and all directory entries together
   * with the same probability.
   *
   * @return summary for the message
   */
  synchronized String rollBack(SplittableRandom random, double survival) {
    long bytes = 0;
    for (FileUndoLog file : allFiles) bytes += file.rollBack(random, survival);
    boolean namesSurvive = random.nextDouble() < survival;
    int changed = 0;
    if (!namesSurvive) {
      changed = changedNames.size() + directoryMoves.size();
      // Move directories back first, so that the recorded paths below them are valid again.
      for (DirectoryMove move : directoryMoves.reversed()) {
        if (inner.exists(move.to())) inner.rename(move.to(), move.from());
        updatePathsAfterMove(move.to(), move.from());
      }
    }
    for (var entry : changedNames.entrySet()) rollBack(entry.getKey(), entry.getValue().syncedState(), namesSurvive);
    changedNames.clear();
    directoryMoves.clear();
    return bytes + " bytes, " + changed + " names";
  }

  private void rollBack(String path, SyncedState before, boolean survives) {
    switch (before) {
      case SyncedState.LinkedFile(String hidden, _) when survives || isParentRolledBack(parent(path)) -> {
        if (inner.exists(hidden)) inner.delete(hidden);
      }
      case SyncedState _ when survives || isParentRolledBack(parent(path)) -> {}
      case SyncedState.Absent _ -> deleteTree(path);
      case SyncedState.Directory _ -> {
        if (!isDirectory(path)) deleteTree(path);
        inner.createDirectories(path);
      }
      case SyncedState.LinkedFile linked -> {
        deleteTree(path); // renaming onto another link to the same file would have no effect
        inner.rename(linked.hiddenLink(), path);
      }
    }
  }

  /** Returns true if the rollback has removed the parent directory. Names are processed in order, parents first. */
  private boolean isParentRolledBack(String directory) {
    return !directory.isEmpty() && !inner.exists(directory);
  }

  private void deleteTree(String path) {
    if (!inner.exists(path)) return;
    if (isDirectory(path)) for (String name : inner.list(path)) deleteTree(resolve(path, name));
    inner.delete(path);
  }

  /** Deletes the hidden links, when the file system closes without a power cut. */
  synchronized void close() {
    for (ChangedName name : changedNames.values())
      if (name.syncedState() instanceof SyncedState.LinkedFile linked) inner.delete(linked.hiddenLink());
    changedNames.clear();
    directoryMoves.clear();
    for (FileUndoLog file : allFiles) file.detach();
    allFiles.clear();
    filesByPath.clear();
  }
}
