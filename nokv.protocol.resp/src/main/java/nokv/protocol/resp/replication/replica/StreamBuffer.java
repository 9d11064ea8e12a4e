package nokv.protocol.resp.replication.replica;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.SeekableByteChannel;
import java.util.ArrayDeque;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Buffers the replication stream until it is applied, in memory up to a limit and beyond it in a file. So the output
 * buffer of the primary stays small, and the primary does not disconnect a slow replica. One thread fills the buffer,
 * another one takes from it.
 */
final class StreamBuffer implements AutoCloseable {
  private static final int PIECE_BYTES = 64 << 10;
  private static final long MEMORY_BYTES = 4 << 20;

  /** Older than everything in the file. */
  private final ArrayDeque<byte[]> memory = new ArrayDeque<>();
  private long memoryBytes;
  private final SeekableByteChannel file;
  private long fileStart;
  private long fileEnd;
  private @Nullable IOException failure;

  /** @param file empty; closed with the buffer */
  StreamBuffer(SeekableByteChannel file) {
    this.file = file;
  }

  /** Copies a stream until it ends or fails. */
  void fill(InputStream in) {
    var piece = new byte[PIECE_BYTES];
    try {
      for (int n; (n = in.read(piece)) >= 0;) add(piece, n);
      fail(new IOException("the connection was closed"));
    } catch (IOException e) {
      fail(e);
    }
  }

  private synchronized void add(byte[] piece, int length) throws IOException {
    if (fileStart == fileEnd && memoryBytes < MEMORY_BYTES) {
      memory.add(Arrays.copyOf(piece, length));
      memoryBytes += length;
    } else {
      file.position(fileEnd);
      for (var bytes = ByteBuffer.wrap(piece, 0, length); bytes.hasRemaining();) fileEnd += file.write(bytes);
    }
    notifyAll();
  }

  private synchronized void fail(IOException reason) {
    failure = reason;
    notifyAll();
  }

  /** Returns the number of buffered bytes. */
  synchronized long size() {
    return memoryBytes + fileEnd - fileStart;
  }

  /**
   * Returns the next bytes; waits for them.
   *
   * @throws IOException if the stream has ended and everything was taken
   */
  synchronized byte[] take() throws IOException {
    while (size() == 0) {
      if (failure != null) throw failure;
      try {
        wait();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new IOException("interrupted", e);
      }
    }
    byte[] next = memory.poll();
    if (next != null) {
      memoryBytes -= next.length;
      return next;
    }
    var bytes = ByteBuffer.allocate((int) Math.min(PIECE_BYTES, fileEnd - fileStart));
    file.position(fileStart);
    while (bytes.hasRemaining()) {
      if (file.read(bytes) < 0) throw new IOException("the buffer file is too short");
    }
    fileStart += bytes.capacity();
    if (fileStart == fileEnd) {
      file.truncate(0);
      fileStart = 0;
      fileEnd = 0;
    }
    return bytes.array();
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
