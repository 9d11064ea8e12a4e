package nokv.vfs.encrypted;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.security.SecureRandom;
import java.util.Objects;
import nokv.api.CorruptException;
import nokv.spi.ForwardingVfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import org.jspecify.annotations.Nullable;

/**
 * A handle of a file. The header decides what the file is:
 * <ul>
 * <li>With a key, it has {@link EncryptedContent}.
 * <li>With a header that is missing, cut, lost in a power loss or destroyed, it is empty. The first change gives it a
 *     new key. Only the format that refers to the file can tell whether it had content.
 * <li>Any other file is plain. It is read as it is, so that plain backups can be restored, and accepts no change but
 *     the truncation to nothing. If it may be an encrypted one with garbage over its header, the cause of the refusal
 *     is a {@link CorruptException}.
 * </ul>
 */
final class EncryptedFile extends ForwardingVfs.File {
  /** Not the environment's random numbers, which follow from a seed. */
  private static final SecureRandom RANDOM = new SecureRandom();

  private final MasterKeys keys;
  private final FileLocks locks;
  private volatile @Nullable EncryptedContent content;
  private volatile boolean plain;
  private FileLocks.@Nullable Shared shared;
  private boolean closed;

  private EncryptedFile(VfsFile stored, MasterKeys keys, FileLocks locks) {
    super(stored);
    this.keys = keys;
    this.locks = locks;
  }

  /**
   * Takes over a stored file.
   *
   * @throws nokv.api.ConfigException if its master key was not given
   */
  static EncryptedFile open(VfsFile stored, MasterKeys keys, FileLocks locks) {
    var file = new EncryptedFile(stored, keys, locks);
    try {
      file.readHeader();
      return file;
    } catch (RuntimeException e) {
      stored.close();
      throw e;
    }
  }

  /** Returns null unless the file has a key, which another handle may have given it since the last call. */
  private @Nullable EncryptedContent content() {
    if (content == null && !plain) readHeader();
    return content;
  }

  private synchronized void readHeader() {
    if (content != null) return;
    var header = new FileHeader(inner);
    if (header.hasKey()) useKey(header.contentOffset(), header.dataKey(keys), header.undo());
    else plain = header.isPlain() && !header.isZero();
  }

  private synchronized EncryptedContent useKey(int offset, byte[] dataKey, @Nullable UndoRecord undo) {
    FileLocks.Shared ofFile = locks.share(dataKey);
    if (closed) ofFile.release();
    else shared = ofFile;
    var created = new EncryptedContent(inner, offset, dataKey, ofFile.lock, undo);
    content = created;
    return created;
  }

  private EncryptedContent contentToChange(long position) {
    requireNotNegative(position);
    return content() instanceof EncryptedContent existing ? existing : writeHeader();
  }

  private synchronized EncryptedContent writeHeader() {
    if (plain) {
      throw new VfsException(VfsException.Cause.IO, "cannot change " + path() + ": it is not encrypted, or its header "
          + "is damaged. Run `nokv-launcher encryption convert`, or `check`",
          new FileHeader(inner).hasPlainMagic() ? null : new CorruptException(path() + " has no valid key record"));
    }
    if (inner.size() > 0) inner.truncate(0);
    var dataKey = new byte[Xts.KEY_BYTES];
    RANDOM.nextBytes(dataKey);
    inner.write(0, FileHeader.encode(keys, dataKey));
    return useKey(FileHeader.BYTES, dataKey, null);
  }

  /** A negative position would reach the header. */
  private void requireNotNegative(long position) {
    if (position < 0) throw new IllegalArgumentException("position " + position + " in " + path());
  }

  @Override
  public long size() {
    return content() instanceof EncryptedContent existing ? existing.size() : plain ? inner.size() : 0;
  }

  @Override
  public int read(long position, MemorySegment target) {
    requireNotNegative(position);
    if (content() instanceof EncryptedContent existing) return existing.read(position, target);
    return plain ? inner.read(position, target) : 0;
  }

  @Override
  public boolean isCached(long position, long length) {
    return content instanceof EncryptedContent existing
        ? existing.isCached(position, length)
        : inner.isCached(position, length);
  }

  @Override
  public void write(long position, MemorySegment source) {
    contentToChange(position).write(position, source);
  }

  @Override
  public void truncate(long size) {
    if (size == 0 && content() == null) {
      inner.truncate(0);
      plain = false;
    } else {
      contentToChange(size).truncate(size);
    }
  }

  @Override
  public void allocate(long size) {
    contentToChange(size).allocate(size);
  }

  /** Returns a decrypted copy, which takes memory of its length. */
  @Override
  public MemorySegment map(long position, long length, Arena arena) {
    Objects.checkFromIndexSize(position, length, size());
    MemorySegment copy = arena.allocate(length);
    for (long at = 0; at < length; at += 1 << 30) read(position + at, copy.asSlice(at, Math.min(1 << 30, length - at)));
    return copy.asReadOnly();
  }

  @Override
  public synchronized void close() {
    if (closed) return;
    closed = true;
    if (shared != null) shared.release();
    inner.close();
  }
}
