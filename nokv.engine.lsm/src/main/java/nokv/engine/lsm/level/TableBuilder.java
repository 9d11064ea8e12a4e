package nokv.engine.lsm.level;

import java.lang.foreign.MemorySegment;
import nokv.engine.lsm.table.IteratorEntry;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.TableWriter;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.ValuePointer;

/** A table that is being written. Not thread-safe. */
public final class TableBuilder {
  private final TableFileManager fileManager;
  private final long number;
  private final TableWriter writer;
  private final MemorySegment header = MemorySegment.ofArray(new byte[ValueHeader.MAX_BYTES]);

  TableBuilder(TableFileManager fileManager, long number, TableWriter writer) {
    this.fileManager = fileManager;
    this.number = number;
    this.writer = writer;
  }

  public void add(IteratorEntry entry) {
    writer.add(entry);
  }

  /** Adds an entry whose value has moved to {@code pointer}. */
  public void addWithPointer(IteratorEntry entry, ValueHeader oldHeader, ValuePointer pointer) {
    int length = (int) ValueHeader.writePointer(header, 0, entry.version(), oldHeader.kind(),
        oldHeader.startTimestamp(), oldHeader.expiryMillis(), pointer);
    writer.add(entry.key(), entry.keyLength(), header, 0, length);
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
