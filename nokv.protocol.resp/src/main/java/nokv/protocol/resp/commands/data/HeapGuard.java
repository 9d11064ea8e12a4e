package nokv.protocol.resp.commands.data;

import nokv.api.NoKVException;

/**
 * Ends a command before it fills the heap, which would end the process. What a command holds cannot be told from what
 * it reads and writes: a scan keeps nothing, a union everything. So these bytes only decide when the guard looks at the
 * heap, and a command that handles little is never ended. Not thread-safe.
 */
public final class HeapGuard {
  /** What a record in a transaction or a collection takes besides its bytes. */
  static final int RECORD_BYTES = 128;
  private static final long HEAP_BYTES = Runtime.getRuntime().maxMemory();
  private static final long FIRST_CHECK_BYTES = HEAP_BYTES / 16;
  private static final long CHECK_INTERVAL_BYTES = HEAP_BYTES / 64;

  /** The command needs more memory than the heap has left. It has had no effect. */
  public static final class ExhaustedException extends NoKVException {
    private static final long serialVersionUID = 1L;

    private ExhaustedException() {
      super("the command needs more memory than the heap of " + (HEAP_BYTES >> 20) + " MiB has left; nothing was "
          + "written. Handle less at a time, or raise the heap (-Xmx)");
    }
  }

  private long limitBytes;
  private long bytesUntilCheck = Long.MAX_VALUE;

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

  private void check(long comingBytes) {
    bytesUntilCheck = CHECK_INTERVAL_BYTES;
    if (usedBytes() + comingBytes <= limitBytes) return;
    // Only a collection tells garbage from what is in use. Its pause is the lesser evil here.
    if (comingBytes <= limitBytes) System.gc();
    if (usedBytes() + comingBytes > limitBytes) throw new ExhaustedException();
  }

  private static long usedBytes() {
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }
}
