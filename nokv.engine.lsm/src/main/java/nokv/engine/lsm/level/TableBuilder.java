package nokv.engine.lsm.level;

import java.lang.foreign.MemorySegment;
import nokv.engine.lsm.table.IteratorEntry;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.TableWriter;
import nokv.engine.lsm.table.ValueHeader;

/** A table that is being written. Not thread-safe. */
public final class TableBuilder {
  private final TableFileManager fileManager;
  private final long number;
  private final TableWriter writer;

  TableBuilder(TableFileManager fileManager, long number, TableWriter writer) {
    this.fileManager = fileManager;
    this.number = number;
    this.writer = writer;
  }

  public void add(IteratorEntry entry) {
    writer.add(entry);
  }

  /** Adds an entry whose {@link ValueHeader} and value or pointer are the first {@code length} bytes of a segment. */
  public void add(byte[] internalKey, MemorySegment value, int length) {
    writer.add(internalKey, internalKey.length, value, 0, length);
  }

  public void add(RangeTombstone delete) {
    writer.addRangeTombstone(delete);
  }

  public long bytes() {
    return writer.bytes();
  }

  /**
   * Syncs, verifies and opens the table. Deletes the file on failure.
   *
   * @param order age of the table at level 0
   * @param outOfOrder true if readers must continue to older sources after this table
   */
  public TableFile finish(long order, boolean outOfOrder) {
    try (writer) {
      if (outOfOrder) writer.setOutOfOrder();
      writer.finish();
    } catch (Throwable e) {
      fileManager.delete(number);
      throw e;
    }
    return fileManager.openWritten(number, order);
  }

  public void abandon() {
    writer.close();
    fileManager.delete(number);
  }
}
