package nokv.launcher;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.nio.file.Files;
import java.nio.file.Path;
import nokv.spi.Topology;
import org.slf4j.LoggerFactory;

/**
 * Lowers the priority of the JVM's optimizing compiler where the processes of a cluster outnumber the processors of
 * their one machine. They all compile the same code for minutes, and a request would wait for a compiler at every hop.
 */
final class CompilerPriority {
  /** A tenth of a thread's share. With almost none, a busy cluster stays slower for minutes. */
  private static final int NICE = 10;
  private static final int PRIO_PROCESS = 0;

  private CompilerPriority() {}

  /** Returns true if all stores are on one host, and with a gateway and a timestamp service exceed the processors. */
  static boolean isCrowded(Topology topology, int processors) {
    var hosts = topology.stores().stream().map(store -> store.addr().replaceFirst(":\\d+$", "")).toList();
    return hosts.size() > 1 && hosts.stream().distinct().count() == 1 && hosts.size() + 2 > processors;
  }

  /** Has an effect only on Linux, where each thread has a priority of its own. */
  @SuppressWarnings("restricted") // the start script enables native access for this module
  static void lower() {
    try (var threads = Files.newDirectoryStream(Path.of("/proc/self/task"))) {
      Linker linker = Linker.nativeLinker();
      var setPriority = linker.downcallHandle(linker.defaultLookup().findOrThrow("setpriority"),
          FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT));
      for (Path thread : threads) {
        if (!isCompiler(thread)) continue;
        // Fails only if the priority is lower already.
        int _ = (int) setPriority.invokeExact(PRIO_PROCESS, Integer.parseInt(thread.getFileName().toString()), NICE);
      }
    } catch (Throwable e) {
      LoggerFactory.getLogger("nokv.launcher").debug("the compiler keeps its priority", e);
    }
  }

  private static boolean isCompiler(Path thread) {
    try {
      return Files.readString(thread.resolve("comm")).startsWith("C2 Compiler");
    } catch (IOException e) {
      return false; // it has ended
    }
  }
}
