package nokv.engine.lsm.read;

import java.util.function.Supplier;

/**
 * Limits the bytes of the large values that wait for the disk at the same time. A read holds its buffer while it waits,
 * so the readers of a slow disk would otherwise fill the heap. Reads begin in the order of their arrival, and a read of
 * any size begins when no other one runs. Thread-safe.
 */
final class LargeReads {
  private final long limitBytes;
  private long runningBytes;
  private long arrived;
  private long begun;

  LargeReads(long limitBytes) {
    this.limitBytes = limitBytes;
  }

  /** Waits for the turn of a read, and runs it. An interrupt does not end the wait; the flag stays set. */
  byte[] run(long bytes, Supplier<byte[]> read) {
    begin(bytes);
    try {
      return read.get();
    } finally {
      end(bytes);
    }
  }

  private synchronized void begin(long bytes) {
    long number = arrived++;
    boolean interrupted = false;
    while (number != begun || runningBytes > 0 && runningBytes + bytes > limitBytes) {
      try {
        wait();
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    runningBytes += bytes;
    if (++begun < arrived) notifyAll();
    if (interrupted) Thread.currentThread().interrupt();
  }

  private synchronized void end(long bytes) {
    runningBytes -= bytes;
    if (begun < arrived) notifyAll();
  }
}
