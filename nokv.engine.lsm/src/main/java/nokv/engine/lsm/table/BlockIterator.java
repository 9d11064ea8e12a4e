package nokv.engine.lsm.table;

import org.jspecify.annotations.Nullable;

/** Iterates over the entries of one block at a time, in both directions. Not thread-safe. */
final class BlockIterator {
  private @Nullable Block block;
  private final IteratorEntry entry;
  /** Number of the current entry. */
  private int number;
  private boolean valid;
  /** Offsets of the next entry's head and value. */
  private int headAt;
  private int valueAt;
  /** Accumulates the bytes that are read, so that the compiler does not remove the reads. */
  @SuppressWarnings("UnusedVariable")
  private int loadSink;

  BlockIterator() {
    this(new IteratorEntry());
  }

  /** @param entry the object that is updated to each current entry */
  BlockIterator(IteratorEntry entry) {
    this.entry = entry;
  }

  /** Changes to another block, or to none. There is no current entry afterwards. */
  void reset(@Nullable Block next) {
    block = next;
    valid = false;
  }

  /** Loads the start of the block, where a search begins. */
  void load() {
    loadSink += block().bytes[0];
  }

  boolean valid() {
    return valid;
  }

  IteratorEntry entry() {
    return entry;
  }

  private Block block() {
    if (block == null) throw new IllegalStateException("no block");
    return block;
  }

  boolean first() {
    toRestart(0);
    return next();
  }

  boolean last() {
    return to(block().entries - 1);
  }

  /**
   * Moves to the first entry at or after the target. Like {@link Block#find}, it skips entries without building their
   * keys.
   */
  boolean seek(byte[] target) {
    Block b = block();
    byte[] bytes = b.bytes;
    toRestart(b.lastRestartBefore(target, target.length));
    for (int matched = 0; number + 1 < b.entries; number++) {
      int at = headAt;
      int shared = bytes[at++];
      if (shared < 0) {
        shared = (int) Varint.get(bytes, at - 1);
        at += Varint.bytes(shared) - 1;
      }
      int unshared = bytes[at++];
      if (unshared < 0) {
        unshared = (int) Varint.get(bytes, at - 1);
        at += Varint.bytes(unshared) - 1;
      }
      int length = bytes[at++];
      if (length < 0) {
        length = (int) Varint.get(bytes, at - 1);
        at += Varint.bytes(length) - 1;
      }
      if (shared <= matched) {
        matched = b.commonPrefixIfBefore(target, shared, at, unshared, number + 1);
        if (matched < 0) {
          // The previous entry begins with these bytes of the target, so this one does too.
          entry.setPrefix(target, shared);
          return next();
        }
      }
      headAt = at + unshared;
      valueAt += length;
    }
    valid = false;
    return false;
  }

  boolean prev() {
    return to(number - 1);
  }

  private boolean to(int entryNumber) {
    if (entryNumber < 0) {
      valid = false;
      return false;
    }
    toRestart(entryNumber / Block.RESTART_INTERVAL);
    while (next() && number < entryNumber) { /* skip */ }
    return valid;
  }

  /** Moves to the position before a restart. */
  private void toRestart(int restart) {
    number = restart * Block.RESTART_INTERVAL - 1;
    headAt = block().headAt(restart);
    valueAt = block().valueAt(restart);
  }

  /** Moves to the entry whose head is at {@code headAt}. Its shared bytes must still be in the key. */
  boolean next() {
    Block b = block();
    if (++number >= b.entries) {
      valid = false;
      return false;
    }
    byte[] bytes = b.bytes;
    int at = headAt;
    int shared = bytes[at++];
    if (shared < 0) {
      shared = (int) Varint.get(bytes, at - 1);
      at += Varint.bytes(shared) - 1;
    }
    int unshared = bytes[at++];
    if (unshared < 0) {
      unshared = (int) Varint.get(bytes, at - 1);
      at += Varint.bytes(unshared) - 1;
    }
    int length = bytes[at++];
    if (length < 0) {
      length = (int) Varint.get(bytes, at - 1);
      at += Varint.bytes(length) - 1;
    }
    entry.setKey(shared, bytes, at, unshared, b.trailerAt(number));
    entry.setValue(bytes, valueAt, length);
    headAt = at + unshared;
    valueAt += length;
    valid = true;
    return true;
  }
}
