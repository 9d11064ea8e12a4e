package nokv.bench;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;

/** Metrics of this process from the kernel and the JVM. */
final class ProcessMetrics {
  private static final int CHILDREN_USER_TIME = 13;

  private ProcessMetrics() {}

  /**
   * Reads each metric once before the warm-up. This loads classes (channels, for example) that invalidate compiled
   * code; recompiling the read path would take a second of the measurement.
   */
  static void readAll() throws IOException {
    writtenBytes();
    cpuNanos();
    peakRssBytes();
    compilationMillis();
  }

  static long cpuNanos() {
    return ((com.sun.management.OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean())
        .getProcessCpuTime();
  }

  /** Returns the processor time of all child processes that have ended. */
  static double childrenCpuSeconds() throws IOException {
    String stat = Files.readString(Path.of("/proc/self/stat"));
    return ServerProcesses.sumStatFields(stat, CHILDREN_USER_TIME, CHILDREN_USER_TIME + 1)
        / ServerProcesses.TICKS_PER_SECOND;
  }

  /** Returns the time that the JIT compiler has worked. */
  static long compilationMillis() {
    return ManagementFactory.getCompilationMXBean().getTotalCompilationTime();
  }

  /** Returns the bytes that this process has written to the block layer, including dirty pages. */
  static long writtenBytes() throws IOException {
    return field(Path.of("/proc/self/io"), "write_bytes:");
  }

  static double peakRssBytes() throws IOException {
    return field(Path.of("/proc/self/status"), "VmHWM:") * 1024.0;
  }

  /** Returns a number from a file of {@code /proc}. */
  static long field(Path file, String name) throws IOException {
    for (String line : Files.readAllLines(file)) {
      if (line.startsWith(name)) return Long.parseLong(line.substring(name.length()).replace("kB", "").trim());
    }
    return 0;
  }
}
