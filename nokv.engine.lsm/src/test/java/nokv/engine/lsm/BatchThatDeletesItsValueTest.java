package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import nokv.api.CorruptException;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.spi.EngineBatch;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a store needs no value that a range delete of the same batch has removed. Method: the value fills a segment of
 * its own, which the engine drops while the batch is still in the log.
 */
public final class BatchThatDeletesItsValueTest {
  private static final byte[] DELETED = {'a'};
  private static final byte[] KEPT = {'b'};
  private static final byte[] LATER = {'c'};
  private static final byte[] SMALL = {1};
  private static final byte[] LARGE = new byte[100 << 10];
  private static final KeyRange RANGE = new KeyRange(DELETED, KEPT);
  private static final String FIRST_SEGMENT = "db/vlog/bucket-000/000001.vlog";

  /** Returns a closed store whose log points into a dropped segment. */
  public static MemVfs closedStore(String sync) {
    var disk = MemVfs.strict(1);
    try (var node = new SingleThreadedNode(disk, 1, Map.of("sync", sync, "memtable_size", "1MiB"))) {
      writeAndDrop(node, disk);
    }
    return disk;
  }

  private static void writeAndDrop(SingleThreadedNode node, MemVfs disk) {
    node.write(new EngineBatch().put(0, LATER, 1, 0, 0, SMALL));
    // The end of a flush drops segments. The next write waits until the memtable is sealed, but not for its flush.
    var flush = node.engine.flush();
    node.write(new EngineBatch().put(0, LATER, 1, 0, 0, SMALL));
    var batch = new EngineBatch().put(0, DELETED, 2, 0, 0, LARGE);
    batch.deleteRange(0, RANGE, 2);
    node.write(batch.put(0, KEPT, 2, 0, 0, LARGE));
    node.write(new EngineBatch().put(0, LATER, 3, 0, 0, LARGE));
    assertTrue(disk.exists(FIRST_SEGMENT));
    node.awaitThrottled(flush);
    // The file waits some seconds to be recycled.
    node.advance(Duration.ofSeconds(6));
    node.fireTimers();
    assertFalse(disk.exists(FIRST_SEGMENT));
  }

  public static void assertOpensWhole(MemVfs disk) {
    assertEquals(List.of(), EngineOpeningTest.problems(disk));
    try (var node = new SingleThreadedNode(disk, 2, Map.of())) {
      assertNull(node.engine.get(0, DELETED, Timestamp.MAX));
      assertArrayEquals(LARGE, node.engine.get(0, KEPT, Timestamp.MAX));
      assertArrayEquals(LARGE, node.engine.get(0, LATER, Timestamp.MAX));
      assertTrue(node.count("recovery.batches_replayed") >= 2, "the batches must come from the log");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"always", "none"})
  void aClosedStoreOpensWhole(String sync) {
    MemVfs disk = closedStore(sync);
    assertOpensWhole(disk);
    assertOpensWhole(disk);
  }

  /** Replay must not take the missing value for the torn end of the log. */
  @ParameterizedTest
  @ValueSource(strings = {"always", "none"})
  void aKilledStoreOpensWhole(String sync) {
    var disk = MemVfs.strict(1);
    try (var node = new SingleThreadedNode(disk, 1, Map.of("sync", sync, "memtable_size", "1MiB"))) {
      writeAndDrop(node, disk);
      assertOpensWhole(disk.afterProcessCrash());
    }
  }

  @Test
  void aValueThatFollowsTheRangeDeleteIsStillNeeded() {
    var disk = MemVfs.plain();
    try (var node = new SingleThreadedNode(disk, 1, Map.of())) {
      var batch = new EngineBatch();
      batch.deleteRange(0, RANGE, 1);
      node.write(batch.put(0, DELETED, 1, 0, 0, LARGE));
    }
    disk.delete(FIRST_SEGMENT);
    assertThrows(CorruptException.class, () -> new SingleThreadedNode(disk, 1, Map.of()));
  }
}
