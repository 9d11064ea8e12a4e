package nokv.protocol.resp.replication.replica;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.SeekableByteChannel;
import java.util.function.LongSupplier;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;

/** A file of a {@link nokv.spi.Vfs} as a channel. Not thread-safe, except for {@link #close}. */
final class VfsChannel implements SeekableByteChannel {
  private final VfsFile file;
  private long position;
  private volatile boolean open = true;

  VfsChannel(VfsFile file) {
    this.file = file;
  }

  private static long call(LongSupplier operation) throws IOException {
    try {
      return operation.getAsLong();
    } catch (VfsException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  private static void run(Runnable operation) throws IOException {
    call(() -> {
      operation.run();
      return 0;
    });
  }

  @Override
  public int read(ByteBuffer target) throws IOException {
    int read = (int) call(() -> file.read(position, MemorySegment.ofBuffer(target)));
    return read == 0 && target.hasRemaining() ? -1 : advance(target, read);
  }

  @Override
  public int write(ByteBuffer source) throws IOException {
    run(() -> file.write(position, MemorySegment.ofBuffer(source)));
    return advance(source, source.remaining());
  }

  private int advance(ByteBuffer buffer, int bytes) {
    buffer.position(buffer.position() + bytes);
    position += bytes;
    return bytes;
  }

  @Override
  public long position() {
    return position;
  }

  @Override
  public VfsChannel position(long changed) {
    position = changed;
    return this;
  }

  @Override
  public long size() throws IOException {
    return call(file::size);
  }

  @Override
  public VfsChannel truncate(long size) throws IOException {
    if (size < size()) run(() -> file.truncate(size));
    position = Math.min(position, size);
    return this;
  }

  void sync() throws IOException {
    run(file::sync);
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  @Override
  public void close() throws IOException {
    open = false;
    run(file::close);
  }
}
