package nokv.vfs;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** File or directory in a {@link MemVfs}. Guarded by the lock of its file system. */
sealed interface MemNode {
  /**
   * Directory. {@link MemTree} has the list of changes between its synced and its current entries.
   *
   * @param entries current entries
   * @param synced entries at the last sync
   */
  record Directory(TreeMap<String, MemNode> entries, TreeMap<String, MemNode> synced) implements MemNode {
    Directory() {
      this(new TreeMap<>(), new TreeMap<>());
    }
  }

  /**
   * Content of a file, in pages. The first write to a page after a sync copies the page and keeps the synced version
   * until the next sync. A null page is all zeros. Bytes of the last page beyond the size are zero.
   */
  final class FileContent implements MemNode {
    static final int PAGE_BYTES = 4096;
    static final int SECTOR_BYTES = 512;

    private final boolean strict;
    private final ArrayList<byte @Nullable []> pages = new ArrayList<>();
    private final TreeMap<Integer, byte @Nullable []> syncedPages = new TreeMap<>();
    /** Number of the pages that are not null. */
    private int allocatedPages;
    private long size;
    private long syncedSize;

    FileContent(boolean strict) {
      this.strict = strict;
    }

    long size() {
      return size;
    }

    /** Returns the memory that the pages take, in bytes. */
    long allocatedBytes() {
      return (long) allocatedPages * PAGE_BYTES;
    }

    int read(long position, MemorySegment target) {
      int length = (int) Math.max(0, Math.min(target.byteSize(), size - position));
      for (int done = 0; done < length;) {
        int offset = (int) ((position + done) % PAGE_BYTES);
        int n = Math.min(PAGE_BYTES - offset, length - done);
        byte[] page = page((int) ((position + done) / PAGE_BYTES));
        if (page == null) target.asSlice(done, n).fill((byte) 0);
        else MemorySegment.copy(page, offset, target, ValueLayout.JAVA_BYTE, done, n);
        done += n;
      }
      return length;
    }

    void write(long position, MemorySegment source) {
      long length = source.byteSize();
      for (long done = 0; done < length;) {
        int offset = (int) ((position + done) % PAGE_BYTES);
        int n = (int) Math.min(PAGE_BYTES - offset, length - done);
        MemorySegment.copy(source, ValueLayout.JAVA_BYTE, done, writablePage((int) ((position + done) / PAGE_BYTES)),
            offset, n);
        done += n;
      }
      if (length > 0) size = Math.max(size, position + length);
    }

    /**
     * Returns the number of bytes from {@code position} on, at most {@code length}, that can be written with at most
     * {@code free} bytes of new pages.
     */
    long writableBytes(long position, long length, long free) {
      long end = position;
      while (end < position + length) {
        if (page((int) (end / PAGE_BYTES)) == null && (free -= PAGE_BYTES) < 0) break;
        end = (end / PAGE_BYTES + 1) * PAGE_BYTES;
      }
      return Math.min(length, end - position);
    }

    void allocate(long newSize) {
      for (long at = size; at < newSize; at = (at / PAGE_BYTES + 1) * PAGE_BYTES) writablePage((int) (at / PAGE_BYTES));
      size = Math.max(size, newSize);
    }

    void truncate(long newSize) {
      int whole = (int) (newSize / PAGE_BYTES);
      if (newSize % PAGE_BYTES != 0 && page(whole) != null && newSize < size)
        Arrays.fill(writablePage(whole++), (int) (newSize % PAGE_BYTES), PAGE_BYTES, (byte) 0);
      else
        if (newSize % PAGE_BYTES != 0) whole++;
      while (pages.size() > whole) {
        int last = pages.size() - 1;
        byte[] page = pages.remove(last);
        if (page != null) allocatedPages--;
        if (strict && !syncedPages.containsKey(last)) syncedPages.put(last, page);
      }
      size = newSize;
    }

    void sync() {
      syncedPages.clear();
      syncedSize = size;
    }

    private byte @Nullable [] page(int index) {
      return index < pages.size() ? pages.get(index) : null;
    }

    /** Returns a page to modify in place. */
    private byte[] writablePage(int index) {
      byte[] page = page(index);
      if (!strict || syncedPages.containsKey(index)) {
        if (page != null) return page;
      } else {
        syncedPages.put(index, page);
      }
      page = page == null ? new byte[PAGE_BYTES] : page.clone();
      setPage(index, page);
      return page;
    }

    private void setPage(int index, byte @Nullable [] page) {
      while (pages.size() <= index) pages.add(null);
      if (pages.set(index, page) != null) allocatedPages--;
      if (page != null) allocatedPages++;
    }

    /** Copies the pages. Pages that the next write on either side copies anyway are shared. */
    private void copyPages(FileContent to) {
      for (int i = 0; i < pages.size(); i++) {
        byte[] page = pages.get(i);
        to.setPage(i, page == null || (strict && !syncedPages.containsKey(i)) ? page : page.clone());
      }
    }

    /** Returns a copy with the same unsynced changes. */
    FileContent copy() {
      var copy = new FileContent(strict);
      copyPages(copy);
      copy.syncedPages.putAll(syncedPages);
      copy.size = size;
      copy.syncedSize = syncedSize;
      return copy;
    }

    /**
     * Returns the content after a power loss. Each page written since the last sync is, with probability
     * {@code survival}, the new one; otherwise it is the synced one, or torn between both.
     */
    FileContent afterPowerLoss(SplittableRandom random, double survival) {
      var left = new FileContent(strict);
      copyPages(left);
      for (var changed : syncedPages.entrySet()) {
        byte[] old = changed.getValue();
        byte[] now = page(changed.getKey());
        left.setPage(changed.getKey(), old == null && now == null ? null : tornPage(old, now, random, survival));
      }
      left.size = Math.max(size, syncedSize);
      left.truncate(sizeAfterPowerLoss(random, survival));
      left.sync();
      return left;
    }

    private static byte[] tornPage(byte @Nullable [] old, byte @Nullable [] now, SplittableRandom random,
        double survival) {
      byte[] page = old == null ? new byte[PAGE_BYTES] : old.clone();
      boolean bySector = random.nextInt(4) == 0;
      boolean keep = random.nextDouble() < survival;
      for (int at = 0; at < PAGE_BYTES; at += SECTOR_BYTES) {
        if (bySector) keep = random.nextDouble() < survival;
        if (!keep) continue;
        if (now == null) Arrays.fill(page, at, at + SECTOR_BYTES, (byte) 0);
        else System.arraycopy(now, at, page, at, SECTOR_BYTES);
      }
      return page;
    }

    private long sizeAfterPowerLoss(SplittableRandom random, double survival) {
      if (random.nextDouble() < survival) return size;
      if (survival == 0 || size <= syncedSize || random.nextBoolean()) return syncedSize;
      return Math.min(size, syncedSize + random.nextLong((size - syncedSize) / SECTOR_BYTES + 1) * SECTOR_BYTES);
    }
  }
}
