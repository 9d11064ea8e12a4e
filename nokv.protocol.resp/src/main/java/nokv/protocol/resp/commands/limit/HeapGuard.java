package nokv.protocol.resp.commands.limit;

import java.util.Arrays;
import nokv.api.NoKVException;
import nokv.runtime.memory.SpareHeap;

/**
 * Ends a command before it fills the heap, which would end the process. What a command holds cannot be told from what
 * it reads and writes: a scan keeps nothing, a union everything. So these bytes only decide when the guard looks at the
 * heap, and a command that handles little is never ended. Not thread-safe.
 */
public final class HeapGuard {
  /** What a record in a transaction or a collection takes besides its bytes. */
  public static final int RECORD_BYTES = 128;
  /** A command reads no more records at once, because their sizes are known only afterwards. */
  public static final int MAX_READ_TOGETHER = 1024;
  public static final int MAX_ARRAY_BYTES = Integer.MAX_VALUE - 16;
  private static final long HEAP_BYTES = Runtime.getRuntime().maxMemory();
  private static final long FIRST_CHECK_BYTES = HEAP_BYTES / 16;
  private static final long CHECK_INTERVAL_BYTES = HEAP_BYTES / 64;

  /** The command needs more memory than the heap has left. It has had no effect. */
  public static final class ExhaustedException extends NoKVException {
    private static final long serialVersionUID = 1L;

    /** @param message what is full, and what to do */
    public ExhaustedException(String message) {
      super(message);
    }

    private ExhaustedException() {
      super("the command needs more memory than the heap of " + (HEAP_BYTES >> 20) + " MiB has left; nothing was "
          + "written. Handle less at a time, or raise the heap (-Xmx)");
    }
  }

  private long limitBytes;
  private long bytesUntilCheck = Long.MAX_VALUE;

  /** Returns a limit in bytes for something that the server keeps: the heap divided by a number. */
  public static long share(int divisor) {
    return HEAP_BYTES / divisor;
  }

  /** Like the other method, up to a maximum. */
  public static long share(int divisor, long maxBytes) {
    return Math.min(share(divisor), maxBytes);
  }

  /**
   * Checks the heap before a large allocation outside a watched command.
   *
   * @throws ExhaustedException if it would leave less than an eighth free
   */
  public static void requireRoom(long bytes) {
    if (bytes >= FIRST_CHECK_BYTES && !hasRoom(bytes, HEAP_BYTES - HEAP_BYTES / 8)) throw new ExhaustedException();
  }

  /** Like {@link Arrays#copyOf}, after {@link #requireRoom}. */
  public static byte[] copyOf(byte[] bytes, long length) {
    if (length > MAX_ARRAY_BYTES) throw new ExhaustedException("a value of more than 2 GiB cannot be sent at once");
    if (length < FIRST_CHECK_BYTES) return Arrays.copyOf(bytes, (int) length);
    synchronized (HeapGuard.class) { // otherwise several threads find the same room
      requireRoom(length);
      return Arrays.copyOf(bytes, (int) length);
    }
  }

  /**
   * Begins to watch the commands of a batch or a pipeline.
   *
   * @param freeBytes the part of the heap that must stay free, for their commit and for other clients
   */
  public void begin(long freeBytes) {
    limitBytes = HEAP_BYTES - freeBytes;
    bytesUntilCheck = FIRST_CHECK_BYTES;
  }

  /**
   * Counts bytes that the command has handled. One large value alone causes no check: its memory was reserved when it
   * arrived or was read.
   *
   * @throws ExhaustedException if the heap is nearly full
   */
  public void count(long bytes) {
    bytesUntilCheck -= Math.min(bytes, CHECK_INTERVAL_BYTES);
    if (bytesUntilCheck < 0) check(0);
  }

  /**
   * Counts bytes that the command is about to allocate.
   *
   * @throws ExhaustedException if the heap has no room for them
   */
  public void expect(long bytes) {
    bytesUntilCheck -= bytes;
    if (bytesUntilCheck < 0) check(bytes);
  }

  /**
   * Allocates an array whose length does not follow from the size of the request.
   *
   * @throws ExhaustedException if the heap has no room for it
   */
  public byte[] newBytes(int length) {
    if (length < CHECK_INTERVAL_BYTES) {
      expect(length);
      return new byte[length];
    }
    synchronized (HeapGuard.class) { // otherwise several commands find the same room
      expect(length);
      return new byte[length];
    }
  }

  private void check(long comingBytes) {
    bytesUntilCheck = CHECK_INTERVAL_BYTES;
    if (!hasRoom(comingBytes, limitBytes)) throw new ExhaustedException();
  }

  private static boolean hasRoom(long comingBytes, long limitBytes) {
    if (usedBytes() + comingBytes <= limitBytes) return true;
    if (comingBytes > limitBytes) return false;
    // The command may go on growing, and each collection is a pause, so the caches return all they have borrowed.
    SpareHeap.OF_PROCESS.require(HEAP_BYTES);
    // Only a collection tells garbage from what is in use. Its pause is the lesser evil here.
    System.gc();
    return usedBytes() + comingBytes <= limitBytes;
  }

  private static long usedBytes() {
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }
}
