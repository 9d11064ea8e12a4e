package nokv.engine.lsm.manifest;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import nokv.api.CorruptException;
import nokv.api.DiskFullException;
import nokv.api.ReadOnlyException;
import nokv.engine.lsm.manifest.ManifestChange.AddTable;
import nokv.engine.lsm.manifest.ManifestChange.NextFile;
import nokv.runtime.output.FileSuccession;
import nokv.spi.StorageEngine;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;
import org.jspecify.annotations.Nullable;

/**
 * The log of edits that determines which tables are live.
 *
 * <p>An edit is written and synced before {@link #edit} returns, and the engine acts on it only afterwards. So a crash
 * can tear at most the last record, and nothing depended on that one. A damaged record that is followed by a valid one
 * is therefore corruption, not a torn tail. Every opening for writing starts a new file whose first record is the whole
 * state; so does an edit that makes the file too long. Once the new file is durable, {@link CurrentFile} is changed to
 * name it. An opening without space for a new file continues the old one, after it has durably cut off a torn tail.
 *
 * <p>If a write finds the disk full, the file is truncated to its previous end and stays in use. If a sync fails, it is
 * unknown whether the edit is durable. The manifest then accepts no more edits, and the caller must keep both the files
 * that the edit adds and those that it removes. Thread-safe.
 */
public final class Manifest implements AutoCloseable {
  /** The last block of a new file, and the new CURRENT. */
  private static final long REWRITE_OVERHEAD_BYTES = 8192;
  /** Name of the value that identifies the file of a manifest, see {@code docs/reference/formats/feed.md}. */
  private static final String CREATED = "manifest.created";
  private final Vfs vfs;
  private final String directory;
  private final long rewriteBytes;
  private final ManifestState state;
  private volatile long sizeLimit = Long.MAX_VALUE;
  private volatile @Nullable LongPredicate room;
  private long number;
  private @Nullable VfsFile file;
  private long end;
  private long snapshotBytes;
  private @Nullable Throwable failure;
  private @Nullable SyncWatermark syncWatermark;
  private boolean mayBeUnsynced;
  private boolean endVerified;

  private Manifest(Vfs vfs, String directory, long rewriteBytes, ManifestState state, long number) {
    this.vfs = vfs;
    this.directory = directory;
    this.rewriteBytes = rewriteBytes;
    this.state = state;
    this.number = number;
  }

  /** Returns true if the directory has a manifest. */
  public static boolean exists(Vfs vfs, String directory) {
    return CurrentFile.exists(vfs, directory);
  }

  /** Returns true if a file name in the node's directory belongs to this package. */
  public static boolean isManifestFile(String name) {
    return name.equals(CurrentFile.NAME) || name.equals(CurrentFile.TEMPORARY) || name.startsWith("MANIFEST-");
  }

  public static String fileName(long number) {
    return "MANIFEST-" + VfsFiles.padded(number, 6);
  }

  /**
   * Reads the active manifest, or starts with an empty state if there is none. Changes no file.
   *
   * @param rewriteBytes length at which a file is replaced by a shorter one
   */
  public static Manifest read(Vfs vfs, String directory, long rewriteBytes) {
    var state = new ManifestState();
    if (!exists(vfs, directory)) return new Manifest(vfs, directory, rewriteBytes, state, 0);
    long number = CurrentFile.read(vfs, directory);
    String path = directory + "/" + fileName(number);
    byte[] bytes = readAll(vfs, path);
    ManifestFormat.checkHeader(path, bytes);
    int offset = ManifestFormat.HEADER_BYTES;
    for (int length; (length = ManifestFormat.recordBytes(bytes, offset)) > 0; offset += length) {
      state.apply(path + " at offset " + offset, ManifestFormat.decode(path, bytes, offset, length));
    }
    if (offset == ManifestFormat.HEADER_BYTES)
      throw new CorruptException(path + " is damaged at offset " + offset
          + ": its first record, which was synced, is not valid");
    for (int later = offset + 1; later < bytes.length; later++) {
      if (ManifestFormat.recordBytes(bytes, later) > 0) {
        throw new CorruptException(path + " is damaged at offset " + offset + ", before a valid record at " + later
            + ", so this is not a torn tail. Nothing was changed");
      }
    }
    var manifest = new Manifest(vfs, directory, rewriteBytes, state, number);
    manifest.end = offset;
    manifest.snapshotBytes = ManifestFormat.recordBytes(bytes, ManifestFormat.HEADER_BYTES);
    SyncWatermark.SyncedEnd synced = SyncWatermark.read(vfs, directory, SyncWatermark.OF_MANIFEST);
    manifest.endVerified = checkSyncedEnd(synced, path, number, offset);
    // Not the record's equals, whose first call loads three dozen classes while the store opens.
    manifest.mayBeUnsynced = synced == null || synced.number() != number || synced.offset() != offset;
    return manifest;
  }

  /**
   * Checks the end of the manifest against the recorded sync position. Returns false if that position is of another
   * file.
   *
   * @throws CorruptException the file ends before its synced end
   */
  private static boolean checkSyncedEnd(SyncWatermark.@Nullable SyncedEnd synced, String path, long number, long end) {
    if (synced == null) return false;
    if (synced.number() > number) {
      throw new CorruptException(path + " is not the newest manifest: " + fileName(synced.number())
          + " was active. Nothing was changed. Restore it with CURRENT, or run `repair`");
    }
    if (synced.number() == number && synced.offset() > end) {
      throw new CorruptException(path + " ends at offset " + end + ", but was synced up to " + synced.offset()
          + ": its last edits are missing. Nothing was changed. Run `repair`, or restore a backup");
    }
    return synced.number() == number;
  }

  /**
   * Returns true if certainly no edit is missing at the end. Tables that the manifest does not list are then garbage.
   */
  public boolean isEndVerified() {
    return endVerified;
  }

  /** The serialized state of a manifest, for a checkpoint. */
  public static final class ManifestSnapshot {
    private final long number;
    private final byte[] record;

    private ManifestSnapshot(long number, byte[] record) {
      this.number = number;
      this.record = record;
    }

    /** Writes it, durably, as the active manifest of a directory that has none. */
    public void write(Vfs vfs, String directory) {
      create(vfs, directory, number, () -> record).close();
      CurrentFile.replace(vfs, directory, number);
    }
  }

  /** Returns the current state, with one more named value unless it has one of that name. */
  public synchronized ManifestSnapshot snapshotWith(String name, byte[] value) {
    long number = state.allocateFileNumber();
    var changes = new ArrayList<>(state.snapshot());
    if (state.metadata(name) == null) changes.add(new ManifestChange.SetMetadata(name, value));
    return new ManifestSnapshot(number, ManifestFormat.encode(changes));
  }

  /**
   * Returns true if the file is not the one to which the manifest was written. Each opening writes a new file, so an
   * earlier state cannot be copied into the present one.
   */
  public synchronized boolean isCopy() {
    if (!(state.metadata(CREATED) instanceof byte[] value)) return false;
    var recorded = ByteBuffer.wrap(value);
    // Checkpoints and earlier releases carry the value over to a file with another number.
    return recorded.getLong() == number
        && !FileSuccession.descendsFrom(vfs, directory + "/" + fileName(number), recorded.getLong());
  }

  /** Returns true for the manifest of a checkpoint that has never been opened for writing. */
  public synchronized boolean isCheckpoint() {
    return state.metadata(StorageEngine.CHECKPOINT_TIME) != null
        && SyncWatermark.read(vfs, directory, SyncWatermark.OF_MANIFEST) == null;
  }

  /** Sets a named value, which becomes durable with the next new file. */
  public synchronized void preset(String name, byte[] value) {
    state.apply("a named value", List.of(new ManifestChange.SetMetadata(name, value)));
  }

  /** Returns the first record of a file that was just created. */
  private byte[] firstRecord(long next) {
    var changes = new ArrayList<>(state.snapshot());
    long created = vfs.creationNanos(directory + "/" + fileName(next));
    if (created != 0) {
      changes.add(new ManifestChange.SetMetadata(CREATED,
          ByteBuffer.allocate(2 * Long.BYTES).putLong(next).putLong(created).array()));
    }
    return ManifestFormat.encode(changes);
  }

  /** Creates a file with one record, durably. */
  private static VfsFile create(Vfs vfs, String directory, long number, Supplier<byte[]> record) {
    VfsFile created = vfs.open(directory + "/" + fileName(number), Vfs.Mode.CREATE);
    try {
      created.write(0, MemorySegment.ofArray(ManifestFormat.header()));
      created.write(ManifestFormat.HEADER_BYTES, MemorySegment.ofArray(record.get()));
      created.sync();
      vfs.syncDirectory(directory);
      return created;
    } catch (VfsException e) {
      created.close();
      throw e;
    }
  }

  /**
   * Returns a manifest with the given state that is not on disk yet. {@link #start} replaces any existing manifest with
   * it.
   */
  public static Manifest rebuild(Vfs vfs, String directory, List<ManifestChange> changes) {
    var state = new ManifestState();
    state.apply("a rebuilt manifest", changes);
    return new Manifest(vfs, directory, Long.MAX_VALUE, state, 0);
  }

  /**
   * The information recovered from a damaged or truncated manifest.
   *
   * @param metadata the named values
   * @param removedTables numbers of tables that were live earlier and were removed
   * @param liveTables numbers of the tables that were live after the last readable edit
   * @param flushedSequence the sequence up to which those tables replace the log
   */
  public record SalvagedState(List<ManifestChange> metadata, Set<Long> removedTables, Set<Long> liveTables,
      long flushedSequence) {
    public static final SalvagedState NONE = new SalvagedState(List.of(), Set.of(), Set.of(), 0);
  }

  /** Returns the number of the newest manifest that starts with a valid record, which holds the whole state. */
  static long newest(Vfs vfs, String directory) {
    for (String name : vfs.list(directory).reversed()) {
      if (name.matches("MANIFEST-\\d{6,18}")
          && ManifestFormat.recordBytes(readAll(vfs, directory + "/" + name), ManifestFormat.HEADER_BYTES) > 0) {
        return Long.parseLong(name.substring("MANIFEST-".length()));
      }
    }
    throw new CorruptException(directory + " has a CURRENT file, but no valid manifest. Nothing was changed. Run "
        + "`repair`, or restore a backup");
  }

  /** Reads the newest manifest file that starts with a valid record, up to its first damage. Changes no file. */
  public static SalvagedState salvage(Vfs vfs, String directory) {
    for (String name : vfs.list(directory).reversed()) {
      if (!name.startsWith("MANIFEST-")) continue;
      try {
        String path = directory + "/" + name;
        byte[] bytes = readAll(vfs, path);
        var named = new LinkedHashMap<String, ManifestChange>();
        var removed = new HashSet<Long>();
        var live = new HashSet<Long>();
        long flushed = 0;
        // The header is not checked: it holds nothing that is needed here.
        int offset = ManifestFormat.HEADER_BYTES;
        for (int length; (length = ManifestFormat.recordBytes(bytes, offset)) > 0; offset += length) {
          for (ManifestChange change : ManifestFormat.decode(path, bytes, offset, length)) {
            if (change instanceof ManifestChange.SetMetadata m) named.put(m.name(), m);
            else if (change instanceof ManifestChange.RemoveTable r) removed.add(r.number());
            else if (change instanceof ManifestChange.Flushed f) flushed = f.sequence();
            else if (change instanceof AddTable add) {
              removed.remove(add.table().number());
              live.add(add.table().number());
            }
          }
        }
        if (offset == ManifestFormat.HEADER_BYTES) continue;
        live.removeAll(removed);
        return new SalvagedState(List.copyOf(named.values()), removed, live, flushed);
      } catch (CorruptException e) {
        // Try the next older file.
      }
    }
    return SalvagedState.NONE;
  }

  private static byte[] readAll(Vfs vfs, String path) {
    try (VfsFile file = vfs.open(path, Vfs.Mode.READ)) {
      byte[] bytes = new byte[Math.toIntExact(file.size())];
      int read = file.read(0, MemorySegment.ofArray(bytes));
      if (read != bytes.length) throw new CorruptException(path + " ended at offset " + read + " while it was read");
      return bytes;
    } catch (VfsException e) {
      if (e.kind() == VfsException.Cause.NOT_FOUND)
        throw new CorruptException(path + " is missing, though CURRENT names it. Nothing was changed", e);
      throw e;
    }
  }

  /**
   * Makes the edits durable that {@link #read} has found. A killed process may have left the last in the page cache.
   * Must be called before the files that it releases are deleted, because a power loss could undo it.
   */
  public synchronized void syncFoundEdits() {
    if (!mayBeUnsynced) return;
    try (VfsFile found = vfs.open(directory + "/" + fileName(number), Vfs.Mode.READ_WRITE)) {
      found.sync();
    } catch (VfsException e) {
      throw fail(e);
    }
    mayBeUnsynced = false;
  }

  /** Starts a new file if there is space for it, accepts edits from now on, and deletes the other manifests. */
  public synchronized void start() {
    try {
      // Also before: a crash may have left a file with the next number.
      deleteStale();
      if (!startNewFileIfItFits()) continueFile();
      deleteStale();
    } catch (VfsException e) {
      throw fail(e);
    }
  }

  /** Returns false if the disk is full, and the old file, which holds every edit, is still the active one. */
  private boolean startNewFileIfItFits() {
    try {
      startNewFile();
      return true;
    } catch (VfsException e) {
      // If it is unclear which file is active, no further edit is allowed.
      if (e.kind() != VfsException.Cause.NO_SPACE || end == 0 || CurrentFile.read(vfs, directory) != number) throw e;
      // The unfinished file has taken the last space.
      deleteStale();
      return false;
    }
  }

  private void continueFile() {
    file = vfs.open(directory + "/" + fileName(number), Vfs.Mode.READ_WRITE);
    file.truncate(end);
    file.sync();
    markSyncedEnd();
  }

  private void deleteStale() {
    for (String name : vfs.list(directory)) {
      boolean stale = name.equals(CurrentFile.TEMPORARY)
          || (name.startsWith("MANIFEST-") && !name.equals(fileName(number)));
      if (stale) vfs.delete(directory + "/" + name);
    }
  }

  /**
   * Applies the changes atomically and durably.
   *
   * @throws DiskFullException nothing was changed
   * @throws ReadOnlyException an edit failed and may be durable, now or earlier
   */
  public synchronized void edit(List<ManifestChange> changes) {
    checkUsable();
    assert changes.stream()
        .noneMatch(change -> change instanceof ManifestChange.Flushed next && next.sequence() < flushedSequence())
        : "the flushed sequence never decreases";
    var edit = new ArrayList<>(changes);
    edit.add(new NextFile(state.nextFile()));
    byte[] record = ManifestFormat.encode(edit);
    try {
      append(record);
      state.apply("an edit", edit);
      if (end > Math.min(rewriteBytes, sizeLimit) && end > 2 * snapshotBytes) rewrite();
    } catch (DiskFullException | ReadOnlyException e) {
      throw e;
    } catch (RuntimeException | Error e) {
      // The file may have the edit, as after a failed sync.
      throw fail(e);
    }
  }

  /**
   * Replaces the file at a smaller length than configured, because the disk has little space. {@code Long.MAX_VALUE} =
   * no limit.
   *
   * @param ledger returns true if the disk has space for a new file of a size; null = it has
   */
  public void limitSize(long bytes, @Nullable LongPredicate ledger) {
    sizeLimit = bytes;
    room = ledger;
  }

  private void append(byte[] record) {
    VfsFile current = java.util.Objects.requireNonNull(file);
    try {
      current.write(end, MemorySegment.ofArray(record));
    } catch (VfsException e) {
      if (e.kind() != VfsException.Cause.NO_SPACE) throw fail(e);
      truncateTail(current);
      throw new DiskFullException("no space to record an edit in " + current.path() + "; nothing was changed: "
          + e.getMessage(), e);
    }
    try {
      current.sync();
    } catch (VfsException e) {
      throw fail(e);
    }
    end += record.length;
    if (syncWatermark != null) syncWatermark.advance(number, end);
  }

  private void truncateTail(VfsFile current) {
    try {
      current.truncate(end);
    } catch (VfsException e) {
      throw fail(e);
    }
  }

  private void rewrite() {
    long before = number;
    try {
      // A failed attempt takes all the space for a moment, in which other writes fail.
      LongPredicate ledger = room;
      if ((ledger == null || ledger.test(ManifestFormat.encode(state.snapshot()).length + REWRITE_OVERHEAD_BYTES))
          && startNewFileIfItFits()) {
        vfs.delete(directory + "/" + fileName(before));
      }
    } catch (VfsException e) {
      throw fail(e);
    }
  }

  /**
   * Writes the state to a new file and makes it the active one. The fields describe the old file until that has
   * succeeded.
   */
  private void startNewFile() {
    long next = state.allocateFileNumber();
    VfsFile created = create(vfs, directory, next, () -> firstRecord(next));
    long size;
    try {
      size = created.size();
      CurrentFile.replace(vfs, directory, next);
    } catch (VfsException e) {
      created.close();
      throw e;
    }
    if (file != null) file.close();
    file = created;
    number = next;
    end = size;
    snapshotBytes = end;
    markSyncedEnd();
  }

  private void markSyncedEnd() {
    if (syncWatermark == null) {
      syncWatermark = SyncWatermark.open(vfs, directory, SyncWatermark.OF_MANIFEST,
          new SyncWatermark.SyncedEnd(number, end));
    } else {
      syncWatermark.advance(number, end);
      syncWatermark.sync();
    }
  }

  private ReadOnlyException fail(Throwable cause) {
    failure = cause;
    return new ReadOnlyException("the manifest could not be written; the engine accepts no writes until it is "
        + "reopened: " + cause.getMessage(), cause);
  }

  private void checkUsable() {
    if (failure != null)
      throw new ReadOnlyException("the manifest failed earlier; the engine accepts no writes until it is reopened: "
          + failure.getMessage(), failure);
    if (file == null) throw new ReadOnlyException("opened read-only");
  }

  /** Returns an unused number for a new file. */
  public synchronized long allocateFileNumber() {
    return state.allocateFileNumber();
  }

  /** Returns all live tables with their levels. */
  public synchronized List<AddTable> tables() {
    return state.tables();
  }

  public synchronized byte @Nullable [] metadata(String name) {
    byte[] value = state.metadata(name);
    return value == null ? null : value.clone();
  }

  /** Returns the names of the stored values, sorted. */
  public synchronized List<String> metadataNames() {
    return state.metadataNames();
  }

  public long flushedSequence() {
    return state.flushed().sequence();
  }

  /** The first log segment that is still needed. */
  public long walSegment() {
    return state.flushed().walSegment();
  }

  public long maxVersion() {
    return state.maxVersion();
  }

  public long number() {
    return number;
  }

  @Override
  public synchronized void close() {
    if (file != null) file.close();
    file = null;
    if (syncWatermark != null) syncWatermark.close();
    syncWatermark = null;
  }
}
