package nokv.spi;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/**
 * Open file. Positional reads may run concurrently with each other and with one writer. Only one thread at a time may
 * call {@link #write}, {@link #truncate}, {@link #allocate} and {@link #sync}. All failures are {@link VfsException}s.
 */
public interface VfsFile extends AutoCloseable {
  /**
   * Returns the path with which the file was opened.
   *
   * @return the path
   */
  String path();

  /**
   * Returns the size of the file.
   *
   * @return bytes
   */
  long size();

  /**
   * Reads bytes from a position. Reads fewer bytes than requested only at the end of the file.
   *
   * @param position offset in bytes
   * @param target receives up to {@code target.byteSize()} bytes
   * @return number of bytes read; 0 at or beyond the end
   */
  int read(long position, MemorySegment target);

  /**
   * Returns whether a {@link #read} would be served from memory, such as the kernel's page cache. If not, the engine
   * reads on a thread for which no other client waits. Preview.
   *
   * <p>Implementers: neither wait nor throw, whatever the range and also after {@link #close}. A wrong answer costs
   * only time: true may stall an event loop, and false takes a thread switch.
   *
   * @param position offset in bytes
   * @param length length in bytes
   * @return false if the read would wait for a device or a network; by default true
   */
  default boolean isCached(long position, long length) {
    return true;
  }

  /**
   * Writes all of {@code source}. The position may be beyond the end; the gap reads as zeros. After a failure, a prefix
   * may have been written, and the rest of the range is undefined. {@link VfsException.Cause#NO_SPACE} leaves the file
   * usable.
   *
   * @param position offset in bytes
   * @param source the bytes
   */
  void write(long position, MemorySegment source);

  /**
   * Makes all bytes written to this file durable.
   *
   * <p>Implementers: return only when the device has confirmed. A failure is final for this file: the caller does not
   * call {@code sync} again, because a kernel may have dropped the dirty pages and report success the second time
   * (Rebello et al., USENIX ATC 2020). The file's directory entry is <em>not</em> covered; see
   * {@link Vfs#syncDirectory}.
   *
   * @throws VfsException with {@link VfsException.Cause#IO} or {@link VfsException.Cause#NO_SPACE}; the file stays
   *     readable
   */
  void sync();

  /**
   * Truncates the file or extends it with zeros.
   *
   * @param size the new size in bytes
   */
  void truncate(long size);

  /**
   * Reserves disk space, so that writes below {@code size} do not extend the file. Afterwards the file has at least
   * {@code size} bytes. An implementation may only extend the file.
   *
   * @param size bytes from the start of the file
   */
  void allocate(long size);

  /**
   * Maps a part of the file for reading. The memory is valid while {@code arena} is open; later accesses throw
   * {@link IllegalStateException} instead of crashing the JVM. Bytes written after the call may or may not be visible.
   * The file must not be truncated below the end of an active mapping. A file system that cannot map returns a copy.
   *
   * @param position offset in bytes
   * @param length length in bytes
   * @param arena the lifetime of the mapping
   * @return read-only memory
   * @throws IndexOutOfBoundsException if the range exceeds the file
   */
  MemorySegment map(long position, long length, Arena arena);

  /** Closes the file without a sync. Mappings stay valid. Has no effect if the file is closed. */
  @Override
  void close();
}
