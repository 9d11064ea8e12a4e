package nokv.spi;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.OperatingSystemMXBean;
import com.sun.management.VMOption;
import java.lang.management.ManagementFactory;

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

  static final ProcessMemory CURRENT = new ProcessMemory(Runtime.getRuntime().maxMemory(), askJvm());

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

  /** Returns the memory of the machine or container, or {@code -XX:MaxRAM} if that is less. */
  private static long askJvm() {
    // An application on the class path can run on a runtime image without this module.
    if (ModuleLayer.boot().findModule("jdk.management").isEmpty()) return Long.MAX_VALUE;
    long total = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getTotalMemorySize();
    try {
      VMOption given = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class).getVMOption("MaxRAM");
      return given.getOrigin() == VMOption.Origin.DEFAULT ? total : Math.min(total, Long.parseLong(given.getValue()));
    } catch (IllegalArgumentException _) {
      return total; // a JVM without that option
    }
  }
}
