package nokv.engine.lsm;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import nokv.api.CorruptException;
import nokv.api.InvalidArgumentException;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.engine.lsm.table.BlockCache;
import nokv.engine.lsm.table.Compression;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.InternalKey;
import nokv.engine.lsm.table.IteratorEntry;
import nokv.engine.lsm.table.TableReader;
import nokv.engine.lsm.table.TableWriter;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.EngineBatch;
import nokv.spi.TableExport;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Standalone tables, without references to a value log, sequences or range deletes. */
final class ExportedTables implements TableExport {
  /** Sequences are local to a store. The store that ingests the table assigns its own. */
  private static final long NO_SEQUENCE = 0;

  private static final Logger LOG = LoggerFactory.getLogger(ExportedTables.class);

  private final Vfs vfs;
  private final String directory;
  private final long tableBytes;
  private final Compression compression;
  private final LongSupplier numbers;
  private final List<String> files = new ArrayList<>();
  private @Nullable TableWriter currentTable;
  private int lastFamily;
  private byte[] lastKey = {};
  private long finishedBytes;
  private boolean complete;

  /** @param tableBytes size at which the next table begins */
  ExportedTables(Vfs vfs, String directory, long tableBytes, Compression compression, LongSupplier numbers) {
    this.vfs = vfs;
    this.directory = directory;
    this.tableBytes = tableBytes;
    this.compression = compression;
    this.numbers = numbers;
  }

  @Override
  public void add(EngineBatch.Entry version) {
    // Split only between keys, so that one table has all versions of a key.
    if (currentTable != null && currentTable.bytes() >= tableBytes
        && (version.family() != lastFamily || !Arrays.equals(version.key(), lastKey)))
      finishTable();
    lastFamily = version.family();
    lastKey = version.key();
    byte[] key = InternalKey.of(version.family(), version.key(), version.version(), NO_SEQUENCE);
    byte[] value = version.value();
    byte[] encoded = new byte[ValueHeader.bytes(version.version(), version.startTimestamp(), version.expiryMillis())
        + value.length];
    MemorySegment target = MemorySegment.ofArray(encoded);
    long valueAt = ValueHeader.write(target, 0, version.version(), version.kind(), version.startTimestamp(),
        version.expiryMillis());
    MemorySegment.copy(value, 0, target, ValueLayout.JAVA_BYTE, valueAt, value.length);
    currentTable().add(key, key.length, target, 0, encoded.length);
  }

  private TableWriter currentTable() {
    if (currentTable == null) {
      String name = TableMeta.fileName(numbers.getAsLong());
      currentTable = new TableWriter(vfs.open(directory + "/" + name, Vfs.Mode.CREATE), compression);
      files.add(name);
    }
    return currentTable;
  }

  private void finishTable() {
    if (currentTable == null) return;
    try (TableWriter finished = currentTable) {
      currentTable = null;
      finished.finish();
      finishedBytes += finished.bytes();
    }
  }

  @Override
  public long bytes() {
    return finishedBytes + (currentTable == null ? 0 : currentTable.bytes());
  }

  @Override
  public List<String> finish() {
    finishTable();
    complete = true;
    return List.copyOf(files);
  }

  /** Deletes the tables of an export that failed. They would keep space, and the next export needs their names. */
  @Override
  public void close() {
    if (currentTable != null) currentTable.close();
    if (complete) return;
    for (String name : files) {
      try {
        vfs.delete(directory + "/" + name);
      } catch (VfsException e) {
        LOG.warn("{}/{} is left from a failed export; delete it: {}", directory, name, e.getMessage());
      }
    }
    files.clear();
  }

  /** Passes all versions of an exported table to {@code versions}, in order. */
  static void read(Vfs vfs, String path, Consumer<EngineBatch.Entry> versions) {
    use(vfs, path, table -> {
      InternalIterator iterator = table.uncachedIterator();
      var header = new ValueHeader();
      for (boolean valid = iterator.seekToFirst(); valid; valid = iterator.next()) {
        IteratorEntry entry = iterator.entry();
        entry.header(header);
        versions.accept(new EngineBatch.Entry(entry.family(), entry.userKey(), entry.version(), header.kind(),
            header.startTimestamp(), header.expiryMillis(), header.value()));
      }
      return true;
    });
  }

  /** Opens a table that must have been exported, and applies a function to it. */
  static <T> T use(Vfs vfs, String path, Function<TableReader, T> action) {
    try (TableReader table = open(vfs, path)) {
      return action.apply(table);
    } catch (CorruptException e) {
      // The table belongs to no store that could be checked or repaired.
      String message = String.valueOf(e.getMessage());
      if (!message.startsWith(path)) throw e;
      var reworded = new CorruptException(message.replace(TableReader.REMEDY,
          "Use another copy of this file, or another backup or export."));
      reworded.addSuppressed(e); // commands would print a cause, with its advice
      throw reworded;
    }
  }

  private static TableReader open(Vfs vfs, String path) {
    TableReader table = TableReader.open(vfs.open(path, Vfs.Mode.READ), new BlockCache(0));
    if (table.properties().references().isEmpty() && table.rangeTombstones().isEmpty()) return table;
    table.close();
    throw new InvalidArgumentException(path + " belongs to a store: it refers to a value log or has range deletes. "
        + "Export the store and ingest the result");
  }
}
