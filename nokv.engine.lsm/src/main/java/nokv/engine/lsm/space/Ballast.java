package nokv.engine.lsm.space;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.SplittableRandom;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file RESERVE, which keeps the last space of a disk from other programs. It has a sector of zeros, and then random
 * bytes, which no file system can compress. Not thread-safe.
 */
public final class Ballast {
  private static final Logger LOG = LoggerFactory.getLogger(Ballast.class);
  private static final int SECTOR_BYTES = 512;
  private static final int CHUNK_BYTES = 1 << 20;
  /**
   * To open on a full disk, a store frees the file's size divided by this, and at least OPENING_BYTES. It needs the
   * space for a new log segment and manifest.
   */
  private static final int OPENINGS_PER_FILE = 8;
  private static final long OPENING_BYTES = 64 << 10;

  private final Vfs vfs;
  private final String path;
  private long bytes;

  Ballast(StoreDirectory directory) {
    vfs = directory.vfs();
    path = directory.ballastPath();
    bytes = vfs.exists(path) ? VfsFiles.size(vfs, path) : 0;
  }

  /**
   * Frees the space that an opening needs, and deletes a file that must be rewritten. Returns the free space and the
   * size of the file together.
   */
  public static long prepareOpening(StoreDirectory directory) {
    var ballast = new Ballast(directory);
    long free = Math.min(FreeSpace.MAX_BYTES, directory.vfs().freeBytes(directory.path()));
    long before = ballast.bytes;
    long needed = Math.max(OPENING_BYTES, before / OPENINGS_PER_FILE);
    if (before == 0) return free;
    // An encrypted file whose key is damaged could not be shortened. Releases up to 0.5.0 have written only zeros.
    if (!ballast.hasZerosAt(0) || (free > before && ballast.hasZerosAt(Math.max(0, before - SECTOR_BYTES)))) {
      ballast.shrinkTo(0);
    } else if (free < needed) {
      LOG.warn("{}: the disk has only {} bytes free; a part of the reserve was released for the opening", ballast.path,
          free);
      ballast.shrinkTo(Math.max(0, before - needed));
    }
    return free + before;
  }

  private boolean hasZerosAt(long position) {
    var sector = new byte[SECTOR_BYTES];
    try (VfsFile file = vfs.open(path, Vfs.Mode.READ)) {
      file.read(position, MemorySegment.ofArray(sector));
    }
    return Arrays.equals(sector, new byte[SECTOR_BYTES]);
  }

  long bytes() {
    return bytes;
  }

  /** After a failure, the file keeps its size. */
  void shrinkTo(long size) {
    try {
      if (size > 0) {
        try (VfsFile file = vfs.open(path, Vfs.Mode.READ_WRITE)) {
          file.truncate(size);
        }
      } else if (vfs.exists(path)) {
        vfs.delete(path);
      }
      bytes = size;
    } catch (VfsException e) {
      LOG.warn("cannot shorten {}: {}", path, e.getMessage());
    }
  }

  /** Returns false if the disk has no space for it. After any failure, the file keeps its size. */
  boolean growTo(long size, long seed) {
    var random = new SplittableRandom(seed);
    var chunk = new byte[(int) Math.min(CHUNK_BYTES, size)];
    try (VfsFile file = vfs.open(path, vfs.exists(path) ? Vfs.Mode.READ_WRITE : Vfs.Mode.CREATE)) {
      file.allocate(size);
      for (long at = Math.max(SECTOR_BYTES, bytes); at < size; at += chunk.length) {
        random.nextBytes(chunk);
        file.write(at, MemorySegment.ofArray(chunk).asSlice(0, Math.min(chunk.length, size - at)));
      }
      // NFS may refuse the space only now.
      file.sync();
      bytes = size;
      return true;
    } catch (VfsException e) {
      shrinkTo(bytes);
      if (e.kind() == VfsException.Cause.NO_SPACE) return false;
      LOG.warn("cannot enlarge {}: {}", path, e.getMessage());
      return true;
    }
  }
}
