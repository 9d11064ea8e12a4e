package nokv.vfs;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Set;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import org.jspecify.annotations.Nullable;

/*
 * How a file survives interrupts
 *
 * Java closes a FileChannel for all its users when a thread is interrupted during an operation. Reopening the file by
 * name is not possible, because it may have been renamed or deleted. An interrupted sync would have an unknown outcome,
 * which is final for us. So each file has a second descriptor, an AsynchronousFileChannel that runs operations on the
 * calling thread and ignores interrupts:
 *
 *   - The asynchronous channel does all syncs. It is opened together with the file, so that it reports every write-back
 *     error since then. A sync from a virtual thread runs on another thread, because it would block the carrier.
 *   - The file channel does reads, writes and maps without copying, until an interrupt during an operation closes it.
 *     Then the asynchronous channel takes over. It does not accept memory of a confined arena, which is therefore
 *     copied through the heap, and it cannot map, so a map becomes a read into the arena.
 *
 * An interrupt that is already pending when an operation begins is cleared and restored afterwards, so only an
 * interrupt during these microseconds closes the fast channel.
 *
 * How small writes work
 *
 * A log that updates the page cache at every record pays about a microsecond for each system call. Small writes into
 * space that `allocate` reserved therefore go through a memory mapping. They reach the same page cache, so they survive
 * a process crash, are visible to all reads and are covered by `sync`. The mapping is a window that moves along the
 * reserved space. Only Linux does this: FileChannel.force does not promise to cover a mapping, and other systems need
 * msync for it.
 *
 * The first writes after a sync use system calls. The kernel caches a file in large folios after a large write, or when
 * it reads the file again. A mapped write makes its whole folio dirty, so a log that syncs each write would send
 * hundreds of kilobytes to the disk for each. Such a log also pays a page fault for each write, and so gains nothing.
 *
 * If a page cannot be allocated (device error; full disk with holes or copy-on-write), the copy ends early, and the JVM
 * throws InternalError at some later point, perhaps after the copy has returned. So each mapped write is compared with
 * its source. If they differ, it is repeated by a system call, which reports the cause.
 */
final class OsFile implements VfsFile {
  /** Runs a task on the submitting thread. */
  static final ExecutorService SAME_THREAD_EXECUTOR = new SameThreadExecutor();

  /**
   * Chunk size for heap memory. It reaches the kernel through a native buffer that the JDK keeps per thread, and this
   * limits the size of that buffer.
   */
  private static final int HEAP_CHUNK_BYTES = 128 << 10;
  /** Largest mapped write. System calls are cheaper for larger ones. */
  private static final int MAX_MAPPED_WRITE_BYTES = 16 << 10;
  private static final boolean MAPS_WRITES = syncCoversMappings(System.getProperty("os.name", ""));
  static final int UNMAPPED_WRITES_AFTER_SYNC = 16;
  private static final long PAGE_BYTES = 4096;
  /** Size of the mapping: a whole log segment. Without syncs, no thread would unmap earlier windows of a segment. */
  private static final long WINDOW_BYTES = 16 << 20;
  private static final int PENDING_ERROR_YIELDS = 10;
  private static final MemorySegment ZEROS = Arena.global().allocate(64 << 10, PAGE_BYTES).asReadOnly();

  private final String path;
  private final FileChannel channel;
  private final AsynchronousFileChannel interruptSafeChannel;
  private final PageCacheProbe pageCache;
  private final boolean writable;
  private final Executor syncExecutor;
  private volatile boolean closed;
  /** End of the space reserved by {@link #allocate}. Only the writer uses this field and {@link #window}. */
  private long allocatedBytes;
  private @Nullable MappedWindow window;
  /** Approximate, because a sync may run beside the writer. */
  private long unsyncedBytes;
  /** As approximate. */
  private int unmappedWritesLeft;
  /**
   * Previous window. The syncing thread unmaps it, because that takes about a millisecond and would delay the writer.
   */
  private final AtomicReference<@Nullable MappedWindow> retiredWindow = new AtomicReference<>();

  private record MappedWindow(long start, MemorySegment memory, Arena arena) {
    boolean covers(long position, long length) {
      return position >= start && position + length <= start + memory.byteSize();
    }
  }

  private OsFile(String path, FileChannel channel, AsynchronousFileChannel steady, boolean writable, Executor syncs,
      boolean probes) {
    this.path = path;
    this.channel = channel;
    this.interruptSafeChannel = steady;
    this.pageCache = new PageCacheProbe(channel);
    if (!probes) pageCache.close();
    this.writable = writable;
    this.syncExecutor = syncs;
  }

  /** Returns true if the sync of a file is known to write the pages that a mapping has changed. */
  static boolean syncCoversMappings(String system) {
    return system.equals("Linux");
  }

  static OsFile open(String path, LockedDirectories directories, Vfs.Mode mode, Executor syncs, boolean probes) {
    Set<OpenOption> existing = mode == Vfs.Mode.READ
        ? Set.of(StandardOpenOption.READ)
        : Set.of(StandardOpenOption.READ, StandardOpenOption.WRITE);
    try {
      Path file = directories.entry(path);
      FileChannel channel = mode == Vfs.Mode.CREATE ? OwnerOnly.createFile(file) : FileChannel.open(file, existing);
      try {
        return new OsFile(path, channel, AsynchronousFileChannel.open(file, existing, SAME_THREAD_EXECUTOR),
            mode != Vfs.Mode.READ, syncs, probes);
      } catch (IOException e) {
        channel.close();
        // Allow a retry, which must not find the new file.
        if (mode == Vfs.Mode.CREATE) Files.deleteIfExists(file);
        throw e;
      }
    } catch (IOException e) {
      throw OsVfs.exception(mode == Vfs.Mode.CREATE ? "create" : "open", path, e);
    }
  }

  @Override
  public String path() {
    return path;
  }

  @Override
  public long size() {
    try {
      return interruptSafeChannel.size();
    } catch (IOException e) {
      throw exception("get the size of", e);
    }
  }

  @Override
  public int read(long position, MemorySegment target) {
    if (!pageCache.isTrusted(target.byteSize())) return readFully(position, target);
    // The real time, whatever clock the node has: it shows whether the real device was needed.
    long start = System.nanoTime();
    int read = readFully(position, target);
    pageCache.onTrustedRead(System.nanoTime() - start);
    return read;
  }

  private int readFully(long position, MemorySegment target) {
    boolean interrupted = Thread.interrupted();
    try {
      ByteBuffer buffer = target.asByteBuffer();
      while (buffer.position() < buffer.capacity()) {
        limitToChunk(buffer);
        int n;
        try {
          n = channel.read(buffer, position + buffer.position());
        } catch (ClosedChannelException e) {
          interrupted |= Thread.interrupted();
          n = readInterruptSafe(position + buffer.position(), buffer);
        }
        if (n <= 0) break;
      }
      return buffer.position();
    } catch (IOException e) {
      throw exception("read at " + position + " of", e);
    } finally {
      if (interrupted) Thread.currentThread().interrupt();
    }
  }

  @Override
  public boolean isCached(long position, long length) {
    return pageCache.isCached(position, length);
  }

  @Override
  public void write(long position, MemorySegment source) {
    checkWritable("write");
    unsyncedBytes += source.byteSize();
    if (unmappedWritesLeft > 0) {
      unmappedWritesLeft--;
    } else
      if (MAPS_WRITES && source.byteSize() <= MAX_MAPPED_WRITE_BYTES
          && position + source.byteSize() <= allocatedBytes && writeMapped(position, source)) {
            return;
          }
    writeByCall(position, source);
  }

  private void writeByCall(long position, MemorySegment source) {
    boolean interrupted = Thread.interrupted();
    try {
      ByteBuffer buffer = source.asByteBuffer();
      while (buffer.position() < buffer.capacity()) {
        limitToChunk(buffer);
        try {
          channel.write(buffer, position + buffer.position());
        } catch (ClosedChannelException e) {
          interrupted |= Thread.interrupted();
          writeInterruptSafe(position + buffer.position(), buffer);
        }
      }
    } catch (IOException e) {
      throw exception("write at " + position + " of", e);
    } finally {
      if (interrupted) Thread.currentThread().interrupt();
    }
  }

  private boolean writeMapped(long position, MemorySegment source) {
    MappedWindow through = window;
    if (through == null || !through.covers(position, source.byteSize())) {
      long start = position & -WINDOW_BYTES;
      // A move costs a thousand system calls: not for a write across the edge, nor for one back to a header.
      if (position + source.byteSize() > start + WINDOW_BYTES || through != null && start < through.start) return false;
      through = moveWindow(start);
      if (through == null) return false;
    }
    long at = position - through.start;
    try {
      MemorySegment.copy(source, 0, through.memory, at, source.byteSize());
      if (MemorySegment.mismatch(source, 0, source.byteSize(), through.memory, at, at + source.byteSize()) < 0)
        return true;
      // Gives the JVM the chance to throw a pending InternalError here.
      for (int i = 0; i < PENDING_ERROR_YIELDS; i++) Thread.yield();
    } catch (InternalError e) {
      // The copy failed; repeat the write by a system call.
    }
    unmap(retiredWindow.getAndSet(window));
    window = null;
    allocatedBytes = 0;
    return false;
  }

  /** Maps the reserved space from {@code start} on. Returns null if it cannot be mapped any more. */
  private @Nullable MappedWindow moveWindow(long start) {
    unmap(retiredWindow.getAndSet(window));
    window = null;
    boolean interrupted = Thread.interrupted();
    @SuppressWarnings("MustBeClosedChecker") // closed by unmap()
    Arena arena = Arena.ofShared();
    try {
      window = new MappedWindow(
          start,
          channel.map(FileChannel.MapMode.READ_WRITE, start, Math.min(WINDOW_BYTES, allocatedBytes - start), arena),
          arena);
    } catch (IOException e) {
      arena.close();
      interrupted |= e instanceof ClosedChannelException && Thread.interrupted();
      allocatedBytes = 0;
    } finally {
      if (interrupted) Thread.currentThread().interrupt();
    }
    return window;
  }

  private static void unmap(@Nullable MappedWindow window) {
    if (window != null) window.arena.close();
  }

  private static void limitToChunk(ByteBuffer buffer) {
    if (!buffer.isDirect())
      buffer.limit((int) Math.min(buffer.capacity(), (long) buffer.position() + HEAP_CHUNK_BYTES));
  }

  private int readInterruptSafe(long position, ByteBuffer buffer) throws IOException {
    ByteBuffer heap = ByteBuffer.allocate(Math.min(buffer.remaining(), HEAP_CHUNK_BYTES));
    int n = resultOf(interruptSafeChannel.read(heap, position));
    buffer.put(heap.flip());
    return n;
  }

  private void writeInterruptSafe(long position, ByteBuffer buffer) throws IOException {
    ByteBuffer heap = ByteBuffer.allocate(Math.min(buffer.remaining(), HEAP_CHUNK_BYTES))
        .put(buffer.slice(buffer.position(), Math.min(buffer.remaining(), HEAP_CHUNK_BYTES))).flip();
    buffer.position(buffer.position() + resultOf(interruptSafeChannel.write(heap, position)));
  }

  /** Returns the result of an operation that has already run on this thread. */
  private static int resultOf(java.util.concurrent.Future<Integer> done) throws IOException {
    try {
      return done.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException io ? io : new IOException(e.getCause());
    } catch (InterruptedException e) {
      throw new AssertionError("interrupted while reading the result of a completed operation", e);
    }
  }

  @Override
  public void sync() {
    unsyncedBytes = 0;
    unmappedWritesLeft = UNMAPPED_WRITES_AFTER_SYNC;
    try {
      OsVfs.sync(interruptSafeChannel, false, syncExecutor);
    } catch (IOException e) {
      throw exception("sync", e);
    } finally {
      unmap(retiredWindow.getAndSet(null));
    }
  }

  @Override
  public void truncate(long size) {
    checkWritable("truncate");
    allocatedBytes = Math.min(allocatedBytes, size);
    try {
      if (size > interruptSafeChannel.size()) {
        write(size - 1, ZEROS.asSlice(0, 1));
        return;
      }
      // The probe maps the size that it has seen, and FileChannel.map would extend a file that has shrunk since.
      synchronized (pageCache) {
        interruptSafeChannel.truncate(size);
      }
    } catch (IOException e) {
      throw exception("truncate to " + size + " bytes", e);
    }
  }

  /**
   * Writes zeros from the current end, so that a later {@link #sync} finds the blocks allocated and the size unchanged,
   * and writes only data. A file that is synced often gets them page by page: the kernel may cache the data of one call
   * as one large folio, and a small write then makes all of it dirty. For other files, large pieces save a tenth of
   * each later write.
   */
  @Override
  public void allocate(long size) {
    long before = size();
    if (size > before) checkWritable("write");
    long piece = unsyncedBytes < ZEROS.byteSize() ? PAGE_BYTES : ZEROS.byteSize();
    try {
      for (long at = before, to; at < size; at = to) {
        to = Math.min(size, (at & -piece) + piece);
        writeByCall(at, ZEROS.asSlice(0, to - at));
      }
    } catch (VfsException e) {
      try {
        truncate(before);
      } catch (VfsException undo) {
        e.addSuppressed(undo);
      }
      throw e;
    }
    allocatedBytes = Math.max(allocatedBytes, size);
  }

  @Override
  public MemorySegment map(long position, long length, Arena arena) {
    if (position < 0 || length < 0 || length > size() - position) {
      throw new IndexOutOfBoundsException(
          "cannot map " + length + " bytes at " + position + " of " + path + ", which has " + size());
    }
    boolean interrupted = Thread.interrupted();
    try {
      return channel.map(FileChannel.MapMode.READ_ONLY, position, length, arena);
    } catch (ClosedChannelException e) {
      interrupted |= Thread.interrupted();
      if (closed) throw exception("map", e);
      MemorySegment copy = arena.allocate(length);
      for (long at = 0; at < length; at += 1 << 30)
        read(position + at, copy.asSlice(at, Math.min(1 << 30, length - at)));
      return copy.asReadOnly();
    } catch (IOException e) {
      throw exception("map " + length + " bytes at " + position + " of", e);
    } finally {
      if (interrupted) Thread.currentThread().interrupt();
    }
  }

  @Override
  public void close() {
    closed = true;
    pageCache.close();
    unmap(retiredWindow.getAndSet(null));
    unmap(window);
    window = null;
    try (interruptSafeChannel) {
      channel.close();
    } catch (IOException e) {
      throw exception("close", e);
    }
  }

  private void checkWritable(String operation) {
    if (!writable)
      throw new VfsException(
          VfsException.Cause.IO, "cannot " + operation + " " + path + ": the file was opened for reading", null);
  }

  private VfsException exception(String operation, IOException e) {
    return closed
        ? new VfsException(VfsException.Cause.IO, "cannot " + operation + " " + path + ": the file is closed", e)
        : OsVfs.exception(operation, path, e);
  }

  private static final class SameThreadExecutor extends AbstractExecutorService {
    @Override
    public void execute(Runnable task) {
      task.run();
    }

    @Override
    public void shutdown() {}

    @Override
    public List<Runnable> shutdownNow() {
      return List.of();
    }

    @Override
    public boolean isShutdown() {
      return false;
    }

    @Override
    public boolean isTerminated() {
      return false;
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) {
      return false;
    }
  }
}
