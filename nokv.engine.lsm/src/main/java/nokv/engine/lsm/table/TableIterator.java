package nokv.engine.lsm.table;

import org.jspecify.annotations.Nullable;

/** Iterates over a table, partition by partition and block by block. */
final class TableIterator implements InternalIterator {
  /** Supplies the partitions and blocks. */
  interface BlockSource {
    IndexPartition partition(int number);

    Block block(IndexPartition part, int number);
  }

  private final TableIndex partitions;
  private final BlockSource source;
  private final BlockIterator cursor;
  private @Nullable IndexPartition partition;
  private int partitionNumber = -1;
  private int blockNumber = -1;
  /** Number of the block that the current seek will enter. */
  private int soughtBlock;

  TableIterator(TableIndex parts, BlockSource source, IteratorEntry entry) {
    this.partitions = parts;
    this.source = source;
    cursor = new BlockIterator(entry);
  }

  /** Moves to a partition and returns it, or null if there is none. The cursor has no block afterwards. */
  private @Nullable IndexPartition enterPartition(int number) {
    if (number == partitionNumber) return partition;
    boolean inside = number >= 0 && number < partitions.blocks();
    partition = inside ? source.partition(number) : null;
    partitionNumber = inside ? number : -1;
    blockNumber = -1;
    cursor.reset(null);
    return partition;
  }

  private void enterBlock(IndexPartition of, int number) {
    if (number != blockNumber) cursor.reset(source.block(of, number));
    blockNumber = number;
  }

  @Override
  public boolean valid() {
    return cursor.valid();
  }

  @Override
  public boolean seekToFirst() {
    return firstOf(enterPartition(0));
  }

  @Override
  public boolean seekToLast() {
    return lastOf(enterPartition(partitions.blocks() - 1));
  }

  private boolean firstOf(@Nullable IndexPartition entered) {
    if (entered == null) return false;
    enterBlock(entered, 0);
    return cursor.first();
  }

  private boolean lastOf(@Nullable IndexPartition entered) {
    if (entered == null) return false;
    enterBlock(entered, entered.index.blocks() - 1);
    return cursor.last();
  }

  @Override
  public boolean seek(byte[] internalKey) {
    seekStep(internalKey, 0);
    return seekStep(internalKey, LAST_SEEK_STEP);
  }

  @Override
  public boolean seekStep(byte[] internalKey, int step) {
    IndexPartition at = step == 0 ? enterPartition(partitions.find(internalKey, internalKey.length)) : partition;
    if (at == null) return false;
    if (step == 0) soughtBlock = Math.min(at.index.find(internalKey, internalKey.length), at.index.blocks() - 1);
    else enterBlock(at, soughtBlock);
    if (step == 2) cursor.load();
    if (step != LAST_SEEK_STEP) return false;
    // The next block may begin before the key, too: see TableIndex#find.
    while (!cursor.seek(internalKey)) if (!firstOfNext()) return false;
    return true;
  }

  @Override
  public boolean seekForPrev(byte[] internalKey) {
    if (!seek(internalKey)) return seekToLast();
    return cursor.entry().compareTo(internalKey, internalKey.length) == 0 || prev();
  }

  @Override
  public boolean next() {
    return cursor.next() || firstOfNext();
  }

  @Override
  public boolean prev() {
    return cursor.prev() || lastOfPrevious();
  }

  private boolean firstOfNext() {
    IndexPartition at = partition;
    if (at == null || blockNumber + 1 == at.index.blocks()) return firstOf(enterPartition(partitionNumber + 1));
    enterBlock(at, blockNumber + 1);
    return cursor.first();
  }

  private boolean lastOfPrevious() {
    IndexPartition at = partition;
    if (at == null || blockNumber == 0) return lastOf(enterPartition(partitionNumber - 1));
    enterBlock(at, blockNumber - 1);
    return cursor.last();
  }

  @Override
  public IteratorEntry entry() {
    return cursor.entry();
  }
}
