package nokv.engine.lsm.read;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import nokv.api.ClosedException;
import nokv.engine.lsm.level.Levels.TableAtLevel;
import nokv.engine.lsm.level.Levels;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.Manifest;
import nokv.engine.lsm.manifest.ManifestChange.AddTable;
import nokv.engine.lsm.manifest.ManifestChange.RemoveTable;
import nokv.engine.lsm.manifest.ManifestChange;

/**
 * The current {@link SuperVersion} and the transitions to the next. A change of tables is first a durable manifest
 * edit, then a new super version; {@code editLock} keeps both in the same order. {@code replaceLock} guards only the
 * replacement of the super version, so that sealing a memtable never waits for an edit. Thread-safe.
 */
public final class VersionSet implements AutoCloseable {
  private final Manifest manifest;
  private final Object editLock = new Object();
  private final Object replaceLock = new Object();
  private volatile SuperVersion current;
  private volatile boolean closed;

  /**
   * Takes ownership of the references to all arguments.
   *
   * @param sealed newest first
   */
  public VersionSet(Manifest manifest, FlushableMemtable active, List<FlushableMemtable> sealed,
      List<TableAtLevel> tables) {
    this.manifest = manifest;
    Levels levels = Levels.of(tables);
    current = new SuperVersion(active, sealed, levels);
    active.release();
    for (FlushableMemtable buffer : sealed) buffer.release();
    for (TableAtLevel placed : tables) placed.table().release();
    levels.release();
  }

  /** Enters the current super version. The caller must leave it by the same stripe. */
  public SuperVersion enter(int stripe) {
    while (true) {
      SuperVersion superVersion = current;
      superVersion.enter(stripe);
      if (superVersion == current && !closed) return superVersion;
      superVersion.leave(stripe);
      if (closed) throw new ClosedException("the store was closed");
    }
  }

  boolean isCurrent(SuperVersion superVersion) {
    return superVersion == current;
  }

  /**
   * The current super version without entering it. Use only its immutable parts that are never freed, such as shapes
   * and sizes.
   */
  public SuperVersion current() {
    return current;
  }

  /** Makes {@code next} the active memtable and takes ownership of it. Only the commit leader may call this. */
  public void seal(FlushableMemtable next) {
    synchronized (replaceLock) {
      SuperVersion previous = current;
      var sealed = new ArrayList<FlushableMemtable>(previous.sealed.size() + 1);
      sealed.add(previous.active);
      sealed.addAll(previous.sealed);
      replaceCurrent(new SuperVersion(next, List.copyOf(sealed), previous.levels));
      next.release();
    }
  }

  /**
   * Replaces memtables and tables by other tables, durably and atomically for all readers.
   *
   * @param flushed memtables whose content is in {@code added}
   * @param added ownership of their references passes to this object
   * @param further changes for the same edit
   * @throws nokv.api.DiskFullException nothing was changed
   * @throws nokv.api.ReadOnlyException the edit may or may not be durable: delete none of the files
   */
  public void install(List<FlushableMemtable> flushed, List<TableAtLevel> removed, List<TableAtLevel> added,
      List<ManifestChange> further) {
    synchronized (editLock) {
      List<FlushableMemtable> sealed = current.sealed;
      assert sealed.subList(sealed.size() - flushed.size(), sealed.size()).equals(flushed)
          : "memtables are flushed in the order of their writes";
      current.levels.checkEdit(removed, added);
      var edit = new ArrayList<ManifestChange>();
      for (TableAtLevel placed : removed) edit.add(new RemoveTable(placed.level(), placed.table().meta.number()));
      for (TableAtLevel placed : added) edit.add(new AddTable(placed.level(), placed.table().meta));
      edit.addAll(further);
      manifest.edit(edit);
      replaceTables(flushed, removed, added);
    }
  }

  /** Updates the first log segment needed. {@code flushed} is evaluated while no flush can change it. */
  public void editFlushed(Supplier<ManifestChange.Flushed> flushed) {
    synchronized (editLock) {
      manifest.edit(List.of(flushed.get()));
    }
  }

  /** Runs a short action while tables and manifest cannot change. */
  public void withoutEdits(Runnable action) {
    synchronized (editLock) {
      action.run();
    }
  }

  private void replaceTables(List<FlushableMemtable> flushed, List<TableAtLevel> removed, List<TableAtLevel> added) {
    Set<Long> removedNumbers = new HashSet<>();
    for (TableAtLevel placed : removed) removedNumbers.add(placed.table().meta.number());
    Set<Long> addedNumbers = new HashSet<>();
    for (TableAtLevel placed : added) addedNumbers.add(placed.table().meta.number());
    for (TableAtLevel placed : removed) {
      if (!addedNumbers.contains(placed.table().meta.number())) placed.table().markObsolete();
    }
    synchronized (replaceLock) {
      SuperVersion previous = current;
      Levels levels = previous.levels.with(removedNumbers, added);
      List<FlushableMemtable> sealed = previous.sealed.stream().filter(buffer -> !flushed.contains(buffer)).toList();
      replaceCurrent(new SuperVersion(previous.active, sealed, levels));
      levels.release();
    }
    for (TableAtLevel placed : added)
      if (!removedNumbers.contains(placed.table().meta.number())) placed.table().release();
  }

  private void replaceCurrent(SuperVersion next) {
    SuperVersion previous = current;
    next.numberAfter(previous);
    current = next;
    previous.retire();
  }

  public LevelLayout layout() {
    return current.levels.layout();
  }

  /** Releases the last super version. Readers that have entered it may continue. */
  @Override
  public void close() {
    closed = true;
    current.retire();
  }
}
