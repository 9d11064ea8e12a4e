package nokv.bench;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Rows of the report: the initial data, the operations and their number. */
enum Row {
  FILLSEQ("fillseq", 100, InitialData.EMPTY, 1, 1),
  FILLRANDOM("fillrandom", 100, InitialData.EMPTY, 1, 1),
  FILLBATCH("fillbatch", 100, InitialData.EMPTY, 1, 1),
  OVERWRITE("overwrite", 100, InitialData.KEYS, 1, 1),
  READRANDOM_1("readrandom:1", 100, InitialData.KEYS, 1, 1),
  READRANDOM_2("readrandom:2", 100, InitialData.KEYS, 1, 2),
  READMISSING("readmissing", 100, InitialData.KEYS, 1, 1),
  SEEK10("seek10", 100, InitialData.KEYS, 5, 1),
  SEEK100("seek100", 100, InitialData.KEYS, 20, 1),
  SEEK10_WRITTEN("seek10:written", 100, InitialData.WRITTEN, 1, 1),
  SEEK100_WRITTEN("seek100:written", 100, InitialData.WRITTEN, 2, 1),
  READWHILEWRITING("readwhilewriting", 100, InitialData.KEYS, 1, 1),
  DELETERANDOM("deleterandom", 100, InitialData.KEYS, 1, 1),
  SYNC_1("sync:1", 100, InitialData.EMPTY, 250, 1),
  SYNC_8("sync:8", 100, InitialData.EMPTY, 50, 8),
  YCSB_A("ycsbA", 1024, InitialData.KEYS, 1, 1),
  YCSB_B("ycsbB", 1024, InitialData.KEYS, 1, 1),
  YCSB_C("ycsbC", 1024, InitialData.KEYS, 1, 1),
  YCSB_D("ycsbD", 1024, InitialData.KEYS, 1, 1),
  YCSB_E("ycsbE", 1024, InitialData.KEYS, 10, 1),
  YCSB_F("ycsbF", 1024, InitialData.KEYS, 1, 1),
  FILL4K("fill4k", 4096, InitialData.EMPTY, 1, 1),
  FILL64K("fill64k", 65536, InitialData.EMPTY, 1, 1),
  OVERWRITE3("overwrite3", 1024, InitialData.KEYS, 1, 1),
  REOPEN("reopen", 100, InitialData.KEYS, 1, 1),
  FILLRANDOM_LARGE("fillrandom:large", 100, InitialData.EMPTY, 1, 1),
  READRANDOM_LARGE("readrandom:large", 100, InitialData.KEYS, 10, 1),
  SEEK10_LARGE("seek10:large", 100, InitialData.KEYS, 50, 1);

  /** Content of the store before the measurement. Keys are compacted and reopened, unless they were just written. */
  enum InitialData {
    EMPTY, KEYS, WRITTEN
  }

  /** User data of a row with small values at scale 1, in bytes. */
  private static final long DATA_BYTES = 100L << 20;
  /** Large values are few, and a row of less than a second would measure nothing. */
  private static final int YCSB_ROUNDS = 5;

  final String label;
  final int valueBytes;
  final InitialData initialData;
  /** The number of operations is the number of keys divided by this, because some operations are long. */
  final int divisor;
  final int threads;

  Row(String label, int valueBytes, InitialData load, int divisor, int threads) {
    this.label = label;
    this.valueBytes = valueBytes;
    this.initialData = load;
    this.divisor = divisor;
    this.threads = threads;
  }

  /** Returns the number of keys. */
  int keys(double scale) {
    long bytes = switch (this) {
      case FILL4K, FILL64K -> 2 * DATA_BYTES;
      case SEEK10_WRITTEN, SEEK100_WRITTEN -> DATA_BYTES / 2;
      // Five million keys.
      case REOPEN -> 5 * DATA_BYTES;
      // Ten million keys: more than five times the size of the memtables, and more than heap, memtables and cache hold.
      case FILLRANDOM_LARGE, READRANDOM_LARGE, SEEK10_LARGE -> 10 * DATA_BYTES;
      default -> DATA_BYTES;
    };
    return (int) Math.max(1000, scale * bytes / (valueBytes + 5));
  }

  /** Returns the number of entries per write. Latencies are those of a batch, rates those of entries. */
  int batch() {
    return this == FILLBATCH ? 1000 : 1;
  }

  /** Returns the number of entries that a round processes. */
  int operations(double scale) {
    return Math.max(500, label.startsWith("ycsb") ? YCSB_ROUNDS * keys(scale) / divisor : keys(scale) / divisor);
  }

  boolean sync() {
    return this == SYNC_1 || this == SYNC_8;
  }

  boolean readsOnly() {
    return switch (this) {
      case READRANDOM_1, READRANDOM_2, READMISSING, READRANDOM_LARGE, SEEK10, SEEK100, SEEK10_LARGE, READWHILEWRITING,
          YCSB_C, SEEK10_WRITTEN, SEEK100_WRITTEN ->
        true;
      default -> false;
    };
  }

  /** Returns true if the row overwrites existing keys, so that the version in a value reveals stale reads. */
  boolean overwrites() {
    return switch (this) {
      case OVERWRITE, OVERWRITE3, READWHILEWRITING, YCSB_A, YCSB_B, YCSB_F -> true;
      default -> false;
    };
  }

  /** Returns true if each round needs the initial store; other rows continue with the store of the previous round. */
  boolean needsNewStore() {
    return initialData != InitialData.KEYS || this == DELETERANDOM || this == OVERWRITE3 || this == REOPEN;
  }

  /**
   * Returns true if the process is pinned to one processor. Rows with one thread are, because the cost of TLB misses on
   * a small virtual machine with two processors would hide everything else. Opening a store is not, because a starting
   * process uses all processors.
   */
  boolean pinned() {
    return threads == 1 && this != READWHILEWRITING && this != REOPEN;
  }

  static Row of(String label) {
    return Arrays.stream(values()).filter(row -> row.label.equals(label)).findFirst()
        .orElseThrow(() -> new IllegalArgumentException("no row named " + label + "; available: " + labels()));
  }

  static List<String> labels() {
    var labels = new ArrayList<String>();
    for (Row row : values()) labels.add(row.label);
    return labels;
  }
}
