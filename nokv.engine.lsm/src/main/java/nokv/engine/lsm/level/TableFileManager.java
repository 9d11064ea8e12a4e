package nokv.engine.lsm.level;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import nokv.api.CorruptException;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.engine.lsm.manifest.Manifest;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.engine.lsm.manifest.ValueSegmentReference;
import nokv.engine.lsm.pacing.DiskPacer;
import nokv.engine.lsm.table.BlockCache;
import nokv.engine.lsm.table.Compression;
import nokv.engine.lsm.table.Fetcher;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.engine.lsm.table.TableProperties;
import nokv.engine.lsm.table.TableReader;
import nokv.engine.lsm.table.TableWriter;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates, opens and deletes table files. Thread-safe. */
public final class TableFileManager {
  private static final Logger LOG = LoggerFactory.getLogger(TableFileManager.class);

  private final StoreDirectory directory;
  private final Manifest manifest;
  private final BlockCache cache;
  private final Fetcher fetcher;
  private final DiskPacer pacer;
  private final ValueSegmentRefCounts valueRefCounts;
  private final boolean verify;
  private final Consumer<TableFileManager> onObsolete;
  /** See {@link #obsoleteBytes()}. */
  final AtomicLong obsoleteBytes = new AtomicLong();
  /** Tables that are open; guarded by this. */
  private final Set<TableFile> open = new HashSet<>();
  /** Obsolete tables without readers, whose files are still to be deleted; guarded by this. */
  private List<TableMeta> obsolete = new ArrayList<>();

  /**
   * @param verify true if new tables are read back
   * @param onObsolete schedules a call of {@link #deleteObsolete}
   */
  public TableFileManager(StoreDirectory directory, Manifest manifest, BlockCache cache, Fetcher fetcher,
      DiskPacer pacer, ValueSegmentRefCounts valueRefCounts, boolean verify, Consumer<TableFileManager> onObsolete) {
    this.directory = directory;
    this.manifest = manifest;
    this.cache = cache;
    this.fetcher = fetcher;
    this.pacer = pacer;
    this.valueRefCounts = valueRefCounts;
    this.verify = verify;
    this.onObsolete = onObsolete;
  }

  public StoreDirectory directory() {
    return directory;
  }

  public ValueSegmentRefCounts valueRefCounts() {
    return valueRefCounts;
  }

  public BlockCache cache() {
    return cache;
  }

  public Fetcher fetcher() {
    return fetcher;
  }

  public DiskPacer pacer() {
    return pacer;
  }

  public TableBuilder newTable(Compression compression, DiskPacer.Lane lane) {
    long number = manifest.allocateFileNumber();
    VfsFile file = lane.paced(directory.vfs()).open(path(number), Vfs.Mode.CREATE);
    return new TableBuilder(this, number, new TableWriter(file, compression));
  }

  /** Opens a table that the manifest names. */
  public TableFile open(TableMeta meta) {
    TableReader reader;
    try {
      reader = TableReader.open(directory.vfs().open(path(meta.number()), Vfs.Mode.READ), cache, fetcher);
    } catch (VfsException e) {
      if (e.kind() != VfsException.Cause.NOT_FOUND) throw e;
      throw new CorruptException(path(meta.number()) + " is missing, but the manifest names it. Nothing was changed. "
          + "Restore the file or a backup", e);
    }
    if (!matches(meta, reader)) {
      reader.close();
      throw new CorruptException(path(meta.number()) + " is not the table that the manifest describes: it has "
          + reader.size() + " bytes, expected " + meta.bytes());
    }
    return new TableFile(meta, reader, this);
  }

  /** Opens a newly written table after reading all of it back. Deletes the file on failure. */
  TableFile openWritten(long number, long order) {
    TableReader reader = null;
    try {
      reader = TableReader.open(directory.vfs().open(path(number), Vfs.Mode.READ), cache, fetcher);
      if (verify) reader.verify();
      return new TableFile(describe(number, order, reader), reader, this);
    } catch (Throwable e) {
      if (reader != null) reader.close();
      delete(number);
      throw e;
    }
  }

  /**
   * Returns true if the file is the table that the manifest describes. The size alone is not enough: two swapped files
   * may have the same.
   */
  public static boolean matches(TableMeta meta, TableReader reader) {
    TableMeta found = describe(meta.number(), meta.order(), reader);
    return found.bytes() == meta.bytes() && found.entries() == meta.entries()
        && found.minSequence() == meta.minSequence() && found.maxSequence() == meta.maxSequence()
        && found.maxVersion() == meta.maxVersion() && found.span().equals(meta.span());
  }

  public static TableMeta describe(long number, long order, TableReader reader) {
    TableProperties p = reader.properties();
    var values = p.references().stream()
        .map(r -> new ValueSegmentReference(r.bucket(), r.segment(), r.bytes(), r.lastOffset(), r.lastLength()))
        .toList();
    return new TableMeta(number, reader.size(), span(p, reader.rangeTombstones()), p.entries(), p.deletes(),
        p.rangeTombstones(), p.minSequence(), p.maxSequence(), p.maxVersion(), order, p.outOfOrder(), values);
  }

  private static Span span(TableProperties p, List<RangeTombstone> rangeDeletes) {
    Span span = null;
    byte[] smallest = p.smallest();
    byte[] largest = p.largest();
    if (smallest != null && largest != null) {
      span = new Span(bound(smallest), KeyBound.after(largest[0] & 0xff, userKey(largest)));
    }
    for (RangeTombstone delete : rangeDeletes) {
      span = span == null ? RangeTombstoneIndex.span(delete) : span.cover(RangeTombstoneIndex.span(delete));
    }
    if (span == null) throw new IllegalStateException("a table without entries");
    return span;
  }

  private static KeyBound bound(byte[] familyAndKey) {
    return new KeyBound(familyAndKey[0] & 0xff, userKey(familyAndKey));
  }

  private static byte[] userKey(byte[] familyAndKey) {
    return Arrays.copyOfRange(familyAndKey, 1, familyAndKey.length);
  }

  /** Syncs the directory entries of new tables. */
  public void syncDirectory() {
    directory.vfs().syncDirectory(directory.tablesPath());
  }

  /** Deletes a new table that was not installed. */
  public void discard(TableFile table) {
    table.markObsolete();
    table.release();
  }

  synchronized void onOpened(TableFile table) {
    open.add(table);
  }

  /**
   * Closes a table without references, unless {@link #close} has done so. An obsolete file is deleted later, so that
   * readers do not wait for it.
   */
  void onReleased(TableFile table) {
    boolean isObsolete;
    synchronized (this) {
      if (!open.remove(table)) return;
      isObsolete = table.closeFile();
      if (isObsolete) obsolete.add(table.meta);
    }
    if (isObsolete) onObsolete.accept(this);
  }

  /** Returns the size of the replaced tables whose files are not deleted yet. */
  public long obsoleteBytes() {
    return obsoleteBytes.get();
  }

  /** Deletes the files of obsolete tables. Returns true if one of them referred to the value store. */
  public boolean deleteObsolete() {
    List<TableMeta> deleted;
    synchronized (this) {
      deleted = obsolete;
      obsolete = new ArrayList<>();
    }
    boolean referred = false;
    for (TableMeta meta : deleted) {
      delete(meta.number());
      obsoleteBytes.addAndGet(-meta.bytes());
      referred |= !meta.valueReferences().isEmpty();
    }
    return referred;
  }

  /**
   * Closes all tables, also those that a cursor still holds, and deletes the obsolete ones. Another process may use the
   * directory afterwards. No {@link #deleteObsolete} may be running.
   */
  public void close() {
    synchronized (this) {
      for (TableFile table : open) if (table.closeFile()) obsolete.add(table.meta);
      open.clear();
    }
    deleteObsolete();
  }

  /** A file that cannot be deleted is left for the next opening. */
  void delete(long number) {
    try {
      pacer.lane(DiskPacer.Priority.COMPACTION).paced(directory.vfs()).delete(path(number));
    } catch (VfsException e) {
      LOG.warn("cannot delete the obsolete file {}; the next opening retries: {}", path(number), e.getMessage());
    }
  }

  /** Deletes files in the table directory that are not live. Returns their number. */
  public int deleteOrphans(Set<String> live) {
    var orphans = new ArrayList<String>();
    for (String name : directory.vfs().list(directory.tablesPath())) if (!live.contains(name)) orphans.add(name);
    for (String name : orphans) directory.vfs().delete(directory.tablePath(name));
    // File numbers may be reused, so a power loss must not bring the old content back under a new table's name.
    if (!orphans.isEmpty()) syncDirectory();
    return orphans.size();
  }

  private String path(long number) {
    return directory.tablePath(TableMeta.fileName(number));
  }
}
