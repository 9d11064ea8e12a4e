package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Map;
import nokv.runtime.commit.WriteThrottle;
import nokv.spi.EngineBatch;
import nokv.vfs.MemVfs;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BacklogTest {
  private static final int HEAVY_BYTES = 16 << 10;

  /** Method: flushes run only every 100 ms of simulated time, in which the heavy writer could fill all memtables. */
  @ParameterizedTest
  @CsvSource({"2, 5MiB", "3, 2MiB"})
  void aHeavyWriterIsSlowedSoThatNoWriteStalls(String memtables, String size) {
    try (var node = new SingleThreadedNode(MemVfs.plain(), 1,
        Map.of("memtables", memtables, "memtable_size", size, SingleThreadedNode.THRESHOLD, "1MiB"))) {
      var throttle = (WriteThrottle) node.engine;
      long version = 0;
      for (int flush = 0; flush < 2; flush++) {
        assertEquals(Duration.ZERO, throttle.reserve(HEAVY_BYTES), "there is no backlog");
        for (Duration waited = Duration.ZERO; waited.toMillis() < 100;) {
          Duration delay = throttle.reserve(HEAVY_BYTES);
          node.advance(delay);
          waited = waited.plus(delay);
          node.engine.apply(new EngineBatch().put(0, new byte[] {1}, ++version, 0, 0, new byte[HEAVY_BYTES]));
          var light = node.engine.apply(new EngineBatch().put(0, new byte[] {2}, ++version, 0, 0, new byte[10]));
          assertTrue(light.toCompletableFuture().isDone(), "version " + version);
        }
        node.runTasks();
      }
      assertEquals(0, node.count("write.stalls"));
    }
  }
}
