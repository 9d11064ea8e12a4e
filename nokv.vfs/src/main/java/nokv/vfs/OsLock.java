package nokv.vfs;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import nokv.spi.VfsException;
import org.jspecify.annotations.Nullable;

/*
 * How a directory stays locked
 *
 * POSIX locks belong to the process, and closing any descriptor of a file releases all its locks on it. An application
 * that copies the directory of its own open store reads the lock file too, and loses the lock without notice. So the
 * file also names its holder: process ID, start time and the file's own identity, because the copy is not locked. A
 * process that gets the lock looks for that process, and refuses if it is alive. The name stays behind after a crash,
 * and its process is gone then.
 *
 * Within the process, a second attempt is rejected before it opens the file.
 */

/** A lock on a file, which this or another process can hold. */
final class OsLock implements AutoCloseable {
  private static final Set<Path> HELD_BY_THIS_PROCESS = ConcurrentHashMap.newKeySet();
  private static final int MAX_HOLDER_BYTES = 100;

  private final Path file;
  private final FileChannel channel;
  private final boolean shared;

  private OsLock(Path file, FileChannel channel, boolean shared) {
    this.file = file;
    this.channel = channel;
    this.shared = shared;
  }

  /**
   * Acquires the lock.
   *
   * @param file the lock file, by its real path; created if it is missing and {@code shared} is false
   * @param shared true to exclude only exclusive holders; needs no write permission
   * @throws VfsException with {@link VfsException.Cause#LOCKED}, naming {@code path}
   */
  static OsLock acquire(Path file, boolean shared, String path) throws IOException {
    if (!HELD_BY_THIS_PROCESS.add(file)) throw locked(path, "this process", null);
    FileChannel channel = null;
    try {
      channel = shared ? FileChannel.open(file, StandardOpenOption.READ) : openOrCreate(file);
      FileLock lock = channel.tryLock(0, Long.MAX_VALUE, shared);
      if (lock == null) throw locked(path, "another process", null);
      String holder = read(channel);
      if (isAlive(holder, file)) throw locked(path, "process " + holder.substring(0, holder.indexOf(' ')), null);
      if (!shared) write(channel, describe(ProcessHandle.current(), file));
      return new OsLock(file, channel, shared);
    } catch (IOException | RuntimeException e) {
      try {
        if (channel != null) channel.close();
      } finally {
        HELD_BY_THIS_PROCESS.remove(file);
      }
      if (e instanceof OverlappingFileLockException) throw locked(path, "this process", e);
      throw e;
    }
  }

  private static FileChannel openOrCreate(Path file) throws IOException {
    try {
      return OwnerOnly.createFile(file);
    } catch (FileAlreadyExistsException _) {
      return FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE);
    }
  }

  private static VfsException locked(String path, String holder, @Nullable Exception cause) {
    return new VfsException(VfsException.Cause.LOCKED, path + " is locked by " + holder, cause);
  }

  /** The holder of a lock file, as the file names it. */
  private static String describe(ProcessHandle process, Path file) throws IOException {
    Object identity = Files.readAttributes(file, BasicFileAttributes.class).fileKey();
    Instant start = process.info().startInstant().orElse(Instant.EPOCH);
    return process.pid() + " " + LocalDateTime.ofInstant(start, ZoneOffset.UTC) + "Z " + identity;
  }

  private static boolean isAlive(String holder, Path file) throws IOException {
    int end = holder.indexOf(' ');
    if (end <= 0) return false;
    long pid;
    try {
      pid = Long.parseLong(holder.substring(0, end));
    } catch (NumberFormatException e) {
      return false;
    }
    var process = ProcessHandle.of(pid);
    return pid != ProcessHandle.current().pid() && process.isPresent() && describe(process.get(), file).equals(holder)
        && !isZombie(pid);
  }

  /** Returns true if Linux says that a process has ended, and only its parent has not noticed. */
  private static boolean isZombie(long pid) {
    try {
      String stat = Files.readString(Path.of("/proc/" + pid + "/stat"), StandardCharsets.ISO_8859_1);
      return stat.startsWith(") Z", stat.lastIndexOf(')'));
    } catch (IOException e) {
      return false;
    }
  }

  private static String read(FileChannel channel) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(MAX_HOLDER_BYTES);
    channel.read(bytes, 0);
    return StandardCharsets.US_ASCII.decode(bytes.flip()).toString();
  }

  private static void write(FileChannel channel, String holder) {
    try {
      channel.truncate(0);
      channel.write(StandardCharsets.US_ASCII.encode(holder), 0);
    } catch (IOException e) {
      // On a full disk a store must open all the same. The name matters only if the POSIX lock is lost.
    }
  }

  @Override
  public void close() throws IOException {
    if (!channel.isOpen()) return;
    // An interrupted thread could not change the file.
    boolean interrupted = Thread.interrupted();
    try (channel) {
      if (!shared) channel.truncate(0);
    } finally {
      HELD_BY_THIS_PROCESS.remove(file);
      if (interrupted) Thread.currentThread().interrupt();
    }
  }
}
