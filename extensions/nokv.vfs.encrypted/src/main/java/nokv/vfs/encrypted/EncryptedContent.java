package nokv.vfs.encrypted;

import static nokv.vfs.encrypted.Xts.BLOCK_BYTES;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.StampedLock;
import java.util.function.Consumer;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import org.jspecify.annotations.Nullable;

/*
 * How the content of a file is encrypted
 *
 * Problem: callers write at any position and length, also over old content, and next to synced bytes that no crash may
 * damage. Decision 0005 has the alternatives.
 *
 * Idea: XTS encrypts each block of 16 bytes on its own, by key and position, so a block can be replaced any number of
 * times. A write that covers a block in part decrypts it, changes it and encrypts it again.
 *
 * Invariants:
 * - The stored file is its header and 16 bytes longer than the content. So the last block is whole at any size that a
 *   crash leaves, and there is no length field that could disagree with the size.
 * - No block crosses a sector. A power loss leaves the old block or the new one, and both have the synced bytes.
 * - A kill or a failed write can end within a block. The undo record, which is written before, restores the old one.
 * - A stored block of zeros stands for zeros, so gaps and allocated space need no writes.
 * - The bytes after the end of the content are undefined. They are cleared before the content grows over them.
 * - A change holds the lock that all handles of the file share. A read that overlaps a change in time is repeated under
 *   the lock, because it may have seen half a block.
 */

/** The content of an encrypted file, through one handle. Thread-safe as far as a {@link VfsFile} must be. */
final class EncryptedContent {
  /** Bytes of content for one read or write of the stored file. */
  static final int CHUNK_BYTES = 64 << 10;

  private final VfsFile stored;
  private final int offset;
  private final byte[] key;
  private final StampedLock lock;
  /** At most one for each thread that has decrypted at the same time. */
  private final Queue<Xts> idleCiphers = new ConcurrentLinkedQueue<>();
  private volatile @Nullable UndoRecord undo;
  private @Nullable BlockWriter writer;
  /** Valid as long as the writer knows the stored file: no change has failed, and none came from another handle. */
  private long lastChange;

  /** @param offset where the content begins in the stored file */
  EncryptedContent(VfsFile stored, int offset, byte[] key, StampedLock lock, @Nullable UndoRecord undo) {
    this.stored = stored;
    this.offset = offset;
    this.key = key;
    this.lock = lock;
    this.undo = undo;
  }

  long size() {
    return Math.max(0, stored.size() - offset - BLOCK_BYTES);
  }

  static int wholeBlocks(int bytes) {
    return (bytes + BLOCK_BYTES - 1) & -BLOCK_BYTES;
  }

  int read(long position, MemorySegment target) {
    int wanted = Math.toIntExact(target.byteSize());
    var blocks = new byte[Math.min(wanted, CHUNK_BYTES) + 2 * BLOCK_BYTES];
    int skipped = (int) (position % BLOCK_BYTES);
    for (int done = 0;;) {
      long start = position + done - skipped;
      int length = Math.min(wanted - done, CHUNK_BYTES);
      // The 16 bytes that follow show where the content ends, without a call for the size.
      int found = Math.max(0, readStored(start, blocks, skipped + length + BLOCK_BYTES) - BLOCK_BYTES - skipped);
      if (found == 0) return done;
      decrypt(blocks, wholeBlocks(skipped + found), start);
      MemorySegment.copy(blocks, skipped, target, ValueLayout.JAVA_BYTE, done, found);
      done += found;
      if (found < length || done == wanted) return done;
    }
  }

  boolean isCached(long position, long length) {
    long skipped = position % BLOCK_BYTES;
    return stored.isCached(offset + position - skipped, skipped + length + BLOCK_BYTES);
  }

  private int readStored(long start, byte[] blocks, int length) {
    MemorySegment target = MemorySegment.ofArray(blocks).asSlice(0, length);
    long stamp = lock.tryOptimisticRead();
    if (stamp != 0) {
      int found = stored.read(offset + start, target);
      if (lock.validate(stamp)) return found;
    }
    stamp = lock.readLock();
    try {
      return stored.read(offset + start, target);
    } finally {
      lock.unlockRead(stamp);
    }
  }

  private void decrypt(byte[] blocks, int length, long start) {
    if (undo instanceof UndoRecord last) last.restore(blocks, length, start);
    Xts cipher = idleCiphers.poll();
    if (cipher == null) cipher = new Xts(key);
    cipher.decrypt(blocks, 0, length, start);
    idleCiphers.add(cipher);
  }

  void write(long position, MemorySegment source) {
    // In chunks, so that readers wait for one at most. All but the last end with a block.
    for (long done = 0; done < source.byteSize();) {
      long at = position + done;
      MemorySegment chunk = source.asSlice(done, Math.min(source.byteSize() - done, CHUNK_BYTES - at % BLOCK_BYTES));
      change(blocks -> blocks.write(at, chunk));
      done += chunk.byteSize();
    }
  }

  void truncate(long size) {
    change(blocks -> blocks.truncate(size));
  }

  void allocate(long size) {
    change(blocks -> blocks.allocate(size));
  }

  private void change(Consumer<BlockWriter> change) {
    if (writer == null) writer = new BlockWriter(stored, offset, new Xts(key));
    BlockWriter blocks = writer;
    boolean known = lock.validate(lastChange);
    long stamp = lock.writeLock();
    try {
      if (!known) recover(blocks);
      change.accept(blocks);
    } catch (Throwable e) {
      try {
        if (e instanceof VfsException) recover(blocks);
      } catch (VfsException again) {
        e.addSuppressed(again);
      } finally {
        lock.unlockWrite(stamp);
      }
      throw e;
    }
    lastChange = lock.tryConvertToOptimisticRead(stamp);
  }

  private void recover(BlockWriter blocks) {
    var header = new FileHeader(stored);
    UndoRecord last = header.undo();
    undo = last;
    blocks.recover(size(), last);
    header.restoreCopy(stored);
  }
}
