package nokv.spi;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Locale;

/**
 * The memory that this process may take, and the budgets that fit into it.
 *
 * @param heapBytes the JVM's maximum heap
 * @param limitBytes what the machine or the container gives to the whole process
 */
record ProcessMemory(long heapBytes, long limitBytes) {
  private static final long MIB = 1 << 20;
  /** The default budget if there is room for it. */
  private static final long USUAL_BUDGET_BYTES = 512 * MIB;
  /** Holds the fixed claims of a store of a cluster. */
  private static final long MIN_BUDGET_BYTES = 48 * MIB;
  /** Classes, compiled code, the collector's tables, stacks and network buffers. */
  private static final long JVM_BYTES = 160 * MIB;
  /** Memtables are outside the heap. By default they take five eighths of a budget, and at most this. */
  private static final long MAX_MEMTABLES_BYTES = 320 * MIB;
  private static final String MAX_RAM = "-XX:MaxRAM=";

  static final ProcessMemory CURRENT = new ProcessMemory(Runtime.getRuntime().maxMemory(), limitBytes(""));

  /** @param sized true if the size of the memtables or of the cache is set, which a smaller budget may not hold */
  long defaultBudget(boolean sized) {
    return Math.max(heapBytes / 4, sized ? USUAL_BUDGET_BYTES : Math.min(USUAL_BUDGET_BYTES, heapBytes));
  }

  /** @param sized true if the size of the memtables or of the cache is set, so that the heap says nothing */
  long maxBudget(boolean sized) {
    long outside = outsideBytes();
    long fitting = outside >= MAX_MEMTABLES_BYTES ? outside + heapBytes : outside * 8 / 5;
    return Math.max(MIN_BUDGET_BYTES, sized ? fitting : Math.min(fitting, 2 * heapBytes));
  }

  /** Returns true if the limit has room for all of the heap, the JVM and memtables of the default size. */
  boolean holdsFullHeap() {
    return limitBytes - heapBytes >= JVM_BYTES + MAX_MEMTABLES_BYTES;
  }

  /** Returns what the heap and the JVM itself leave. */
  long outsideBytes() {
    // A heap that is set to more than the limit leaves nothing, but is mostly far from full.
    return Math.max(limitBytes - heapBytes - JVM_BYTES, limitBytes / 16);
  }

  /**
   * Returns the least of the limits that Linux and the JVM's command line set. Reads files, because the JVM's
   * management beans take longer to load than a store takes to open.
   *
   * @param root prefix of the paths
   */
  static long limitBytes(String root) {
    long limit = Long.MAX_VALUE;
    String machine = read(root + "/proc/meminfo").split("\n", 2)[0];
    if (machine.startsWith("MemTotal:")) limit = size(machine.substring("MemTotal:".length()).replace(" kB", "k"));
    for (String line : read(root + "/proc/self/cgroup").split("\n")) {
      String[] fields = line.split(":", 3);
      if (fields.length < 3 || !fields[1].isEmpty() && !fields[1].contains("memory")) continue;
      boolean unified = fields[1].isEmpty();
      for (var group = new File(fields[2]); group != null; group = group.getParentFile()) {
        limit = Math.min(limit, size(read(String.join("/", root, unified ? "sys/fs/cgroup" : "sys/fs/cgroup/memory",
            group.getPath(), unified ? "memory.max" : "memory.limit_in_bytes"))));
      }
    }
    long given = Long.MAX_VALUE;
    for (String argument : read(root + "/proc/self/cmdline").split("\0")) {
      if (argument.startsWith(MAX_RAM)) given = size(argument.substring(MAX_RAM.length()));
    }
    return Math.min(limit, given);
  }

  /** Parses a size such as {@code 512m}. Anything else is no limit. */
  private static long size(String text) {
    String size = text.strip().toLowerCase(Locale.ROOT);
    if (size.isEmpty() || !Character.isDigit(size.charAt(0))) return Long.MAX_VALUE;
    int unit = "kmgt".indexOf(size.charAt(size.length() - 1)) + 1;
    try {
      return Math.multiplyExact(Long.parseLong(size, 0, size.length() - Integer.signum(unit), 10), 1L << 10 * unit);
    } catch (NumberFormatException | ArithmeticException e) {
      return Long.MAX_VALUE;
    }
  }

  private static String read(String path) {
    try (var in = new FileInputStream(path)) {
      return new String(in.readAllBytes(), StandardCharsets.ISO_8859_1);
    } catch (IOException e) {
      return ""; // not Linux, or no such limit
    }
  }
}
