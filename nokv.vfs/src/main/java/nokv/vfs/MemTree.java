package nokv.vfs;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Directory tree of a {@link MemVfs}: its current state, its last synced state and the changes of directory entries in
 * between. Guarded by the lock of its file system.
 *
 * <p>All directories share one ordered list of changes. A rename across directories consists of two changes: the new
 * entry and the removal of the old one. The removal never becomes durable without the new entry.
 */
@SuppressWarnings("ReferenceEquality") // two directories with equal entries are different directories
final class MemTree {
  final MemNode.Directory root = new MemNode.Directory();
  private final boolean strict;
  /** Unsynced changes of directory entries, oldest first. */
  private final List<DirectoryChange> unsyncedChanges = new ArrayList<>();
  /** The reachable files, each once; null after a change of entries. A disk of limited size sums them at each write. */
  private @Nullable List<MemNode.FileContent> files;

  /**
   * Unsynced change of one directory, which survives a power loss completely or not at all. Maps names to their new
   * nodes; null = removed.
   */
  static final class DirectoryChange {
    private final MemNode.Directory directory;
    private final Map<String, @Nullable MemNode> edits;
    /** The half of a rename that must be durable before this one. */
    private final @Nullable DirectoryChange prerequisite;
    private boolean synced;

    DirectoryChange(MemNode.Directory directory, Map<String, @Nullable MemNode> edits,
        @Nullable DirectoryChange first) {
      this.directory = directory;
      this.edits = edits;
      this.prerequisite = first;
    }

    void apply(Map<String, MemNode> names) {
      edits.forEach((name, node) -> {
        if (node == null) names.remove(name);
        else names.put(name, node);
      });
    }
  }

  /**
   * Creates an empty tree.
   *
   * @param strict true if the tree tracks unsynced changes, so that it can simulate a power loss
   */
  MemTree(boolean strict) {
    this.strict = strict;
  }

  /** Returns the names along a path from the root, with {@code .} and {@code ..} resolved. */
  static List<String> pathSegments(String path) {
    var names = new ArrayList<String>();
    for (String name : path.split("/")) {
      if (name.equals("..") && !names.isEmpty()) names.removeLast();
      else if (!name.isEmpty() && !name.equals(".") && !name.equals("..")) names.add(name);
    }
    return names;
  }

  @Nullable
  MemNode lookup(String path) {
    MemNode node = root;
    for (String name : pathSegments(path))
      node = node instanceof MemNode.Directory directory ? directory.entries().get(name) : null;
    return node;
  }

  /** Returns the edit that removes a name. */
  static Map<String, @Nullable MemNode> removal(String name) {
    var edits = new TreeMap<String, @Nullable MemNode>();
    edits.put(name, null);
    return edits;
  }

  /**
   * Changes entries of a directory.
   *
   * @param first the half of a rename that must be durable before this one
   */
  DirectoryChange applyChange(MemNode.Directory directory, Map<String, @Nullable MemNode> edits,
      @Nullable DirectoryChange first) {
    var change = new DirectoryChange(directory, edits, first);
    change.apply(directory.entries());
    files = null;
    if (strict) unsyncedChanges.add(change);
    return change;
  }

  /** Makes all changes of a directory so far durable. */
  void sync(MemNode.Directory directory) {
    for (int i = unsyncedChanges.size() - 1; i >= 0; i--) {
      if (unsyncedChanges.get(i).directory == directory) {
        makeDurable(unsyncedChanges.get(i));
        break;
      }
    }
  }

  /**
   * Makes a change durable, together with the earlier ones of its directory and the changes that these require: the
   * removal half of a rename never becomes durable without the new entry.
   */
  private void makeDurable(DirectoryChange last) {
    var needed = new ArrayList<DirectoryChange>();
    // The changes of one directory become durable in order, so the earlier ones come first.
    for (DirectoryChange change : List.copyOf(unsyncedChanges)) {
      if (change.directory == last.directory && !change.synced) {
        change.apply(change.directory.synced());
        change.synced = true;
        if (change.prerequisite != null && !change.prerequisite.synced) needed.add(change.prerequisite);
      }
      if (change == last) break;
    }
    unsyncedChanges.removeIf(change -> change.synced);
    for (DirectoryChange first : needed) if (!first.synced) makeDurable(first);
  }

  /** Returns the tree after a power loss. */
  MemTree afterPowerLoss(SplittableRandom random, double survival) {
    Set<DirectoryChange> kept = chooseSurvivingChanges(random, survival);
    var next = new MemTree(true);
    var survivors = new IdentityHashMap<MemNode, MemNode>();
    survivors.put(root, next.root);
    var left = new ArrayDeque<MemNode.Directory>(List.of(root));
    while (!left.isEmpty()) {
      MemNode.Directory directory = left.removeFirst();
      var names = new TreeMap<>(directory.synced());
      for (DirectoryChange change : unsyncedChanges)
        if (change.directory == directory && kept.contains(change)) change.apply(names);
      if (!(survivors.get(directory) instanceof MemNode.Directory survivor))
        throw new AssertionError("a directory survived as a file");
      names.forEach((name, node) -> {
        // A file with several names is copied once, so that its hard links still share it.
        MemNode copy = survivors.computeIfAbsent(node, n -> switch (n) {
          case MemNode.FileContent content -> content.afterPowerLoss(random, survival);
          case MemNode.Directory below -> {
            left.add(below);
            yield new MemNode.Directory();
          }
        });
        survivor.entries().put(name, copy);
        survivor.synced().put(name, copy);
      });
    }
    return next;
  }

  private Set<DirectoryChange> chooseSurvivingChanges(SplittableRandom random, double survival) {
    var kept = Collections.newSetFromMap(new IdentityHashMap<DirectoryChange, Boolean>());
    // Half of all losses keep a prefix of the changes, like a journaling file system.
    boolean inOrder = random.nextBoolean() && survival > 0 && survival < 1;
    int journal = inOrder ? random.nextInt(unsyncedChanges.size() + 1) : 0;
    for (int i = 0; i < unsyncedChanges.size(); i++) {
      DirectoryChange change = unsyncedChanges.get(i);
      boolean keep = inOrder ? i < journal : random.nextDouble() < survival;
      if (keep && (change.prerequisite == null || change.prerequisite.synced || kept.contains(change.prerequisite)))
        kept.add(change);
    }
    return kept;
  }

  /** Returns a copy with the same unsynced changes. */
  MemTree copy() {
    var next = new MemTree(strict);
    var copies = new IdentityHashMap<MemNode, MemNode>();
    copies.put(root, next.root);
    copyEntries(root, next.root, copies);
    var changes = new IdentityHashMap<DirectoryChange, DirectoryChange>();
    for (DirectoryChange change : unsyncedChanges) {
      var edits = new TreeMap<String, @Nullable MemNode>();
      change.edits.forEach((name, node) -> edits.put(name, node == null ? null : copy(node, copies)));
      DirectoryChange first = change.prerequisite == null || change.prerequisite.synced
          ? null
          : changes.get(change.prerequisite);
      if (!(copy(change.directory, copies) instanceof MemNode.Directory directory))
        throw new AssertionError("a directory was copied as a file");
      var copied = new DirectoryChange(directory, edits, first);
      changes.put(change, copied);
      next.unsyncedChanges.add(copied);
    }
    return next;
  }

  private static MemNode copy(MemNode node, Map<MemNode, MemNode> copies) {
    MemNode known = copies.get(node);
    if (known != null) return known;
    switch (node) {
      case MemNode.FileContent content -> {
        MemNode copy = content.copy();
        copies.put(node, copy);
        return copy;
      }
      case MemNode.Directory directory -> {
        var copy = new MemNode.Directory();
        copies.put(node, copy);
        copyEntries(directory, copy, copies);
        return copy;
      }
    }
  }

  private static void copyEntries(MemNode.Directory from, MemNode.Directory to, Map<MemNode, MemNode> copies) {
    from.entries().forEach((name, node) -> to.entries().put(name, copy(node, copies)));
    from.synced().forEach((name, node) -> to.synced().put(name, copy(node, copies)));
  }

  /** Returns the memory that the contents of all reachable files take, in bytes. */
  long allocatedBytes() {
    if (files == null) {
      var found = Collections.newSetFromMap(new IdentityHashMap<MemNode.FileContent, Boolean>());
      collectFiles(root, found);
      files = List.copyOf(found);
    }
    long bytes = 0;
    for (MemNode.FileContent file : files) bytes += file.allocatedBytes();
    return bytes;
  }

  private static void collectFiles(MemNode node, Set<MemNode.FileContent> found) {
    switch (node) {
      case MemNode.FileContent content -> found.add(content);
      case MemNode.Directory directory -> directory.entries().values().forEach(below -> collectFiles(below, found));
    }
  }
}
