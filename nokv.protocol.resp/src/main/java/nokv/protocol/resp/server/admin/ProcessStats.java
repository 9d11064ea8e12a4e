package nokv.protocol.resp.server.admin;

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Memory and processor usage of this process. The JVM reports neither the resident memory nor the split of processor
 * time, so these come from Linux, and are 0 on other systems.
 */
final class ProcessStats {
  /** USER_HZ, the unit of the times in {@code /proc/PID/stat}; 100 on every Linux. */
  private static final double TICKS_A_SECOND = 100;

  private ProcessStats() {}

  static long residentBytes() {
    return readFile("/proc/self/status").lines().filter(line -> line.startsWith("VmRSS:"))
        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) << 10).findFirst().orElse(0);
  }

  /** Returns the memory of the machine or container. */
  static long machineBytes() {
    return ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getTotalMemorySize();
  }

  /** Returns the processor time in user mode and in kernel mode. */
  static double[] cpuSeconds() {
    String text = readFile("/proc/self/stat");
    if (text.isEmpty()) return new double[2];
    String[] fields = text.substring(text.lastIndexOf(')') + 2).split(" "); // starts with field 3
    return new double[] {Long.parseLong(fields[11]) / TICKS_A_SECOND, Long.parseLong(fields[12]) / TICKS_A_SECOND};
  }

  private static String readFile(String file) {
    try {
      return Files.readString(Path.of(file));
    } catch (IOException e) {
      return "";
    }
  }
}
