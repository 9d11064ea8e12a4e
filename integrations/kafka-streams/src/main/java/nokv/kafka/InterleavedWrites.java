package nokv.kafka;

import nokv.spi.MemoryBudget;

/**
 * Decides when one of the stores on a budget must flush early. Engines divide their memory anew only when one of them
 * seals a memtable. The stores of a topology begin together and fill evenly, so each would take a memtable of full size
 * before the first seal. Thread-safe.
 */
final class InterleavedWrites {
  /** A store reports its writes in portions of this size. */
  static final long REPORT_BYTES = 32 << 10;
  /** Memtables exceed their share of the budget by about this part of it at most. */
  private static final int PARTS_OF_BUDGET = 16;

  private final long limitBytes;
  private long bytes;
  private String firstWriter = "";
  private boolean interleaved;

  private InterleavedWrites(long limitBytes) {
    this.limitBytes = limitBytes;
  }

  static InterleavedWrites of(MemoryBudget memory) {
    return memory.shared(InterleavedWrites.class, () -> new InterleavedWrites(memory.limitBytes() / PARTS_OF_BUDGET));
  }

  /** Returns true if the store in this directory must flush. A store that writes alone never has to. */
  synchronized boolean report(String directory, long written) {
    if (bytes == 0) firstWriter = directory;
    interleaved |= !directory.equals(firstWriter);
    bytes += written;
    if (bytes < limitBytes) return false;
    boolean flush = interleaved;
    bytes = 0;
    interleaved = false;
    return flush;
  }
}
