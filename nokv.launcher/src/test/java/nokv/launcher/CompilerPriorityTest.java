package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import nokv.spi.Topology;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/**
 * Goal: only the compilers of a cluster that crowds one machine yield to its requests. Method: topologies, and a thread
 * with the compiler's name, since tests run without that compiler.
 */
final class CompilerPriorityTest {
  /** Index of the nice value among the fields after a thread's name in its file stat. */
  private static final int NICE_FIELD = 16;

  private static Topology storesAt(String... addresses) {
    return new Topology(8, null, IntStream.range(0, addresses.length)
        .mapToObj(i -> new Topology.Store(i + 1, addresses[i], addresses[i], "", "")).toList(), List.of());
  }

  private static int ownNice() throws IOException {
    String stat = Files.readString(Path.of("/proc/thread-self/stat"));
    return Integer.parseInt(stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1)[NICE_FIELD]);
  }

  @Test
  void aMachineIsCrowdedOnlyIfItHasAllStoresAndTooFewProcessors() {
    assertTrue(CompilerPriority.isCrowded(storesAt("127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"), 4));
    assertTrue(CompilerPriority.isCrowded(storesAt("[::1]:1", "[::1]:2"), 2));
    assertFalse(CompilerPriority.isCrowded(storesAt("127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"), 5));
    assertFalse(CompilerPriority.isCrowded(storesAt("a:1", "b:1", "c:1"), 1));
    assertFalse(CompilerPriority.isCrowded(storesAt("a:1"), 1));
    assertFalse(CompilerPriority.isCrowded(Topology.EMBEDDED, 1));
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void theCompilerYieldsAndOtherThreadsKeepTheirPriority() throws Exception {
    int before = ownNice();
    var nice = new CompletableFuture<Integer>();
    Thread.ofPlatform().name("C2 CompilerThread9").start(() -> {
      CompilerPriority.lower();
      try {
        nice.complete(ownNice());
      } catch (IOException e) {
        nice.completeExceptionally(e);
      }
    });
    assertEquals(Math.max(10, before), nice.get());
    assertEquals(before, ownNice());
  }
}
