package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import java.util.function.IntUnaryOperator;
import nokv.api.KeyRange;
import nokv.spi.EngineBatch;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: many scans leave one source, within a bound on writes; few scans, and scans between writes, change nothing. */
final class ScanCompactionsTest {
  private static final int KEYS = 900;

  private final MemVfs disk = MemVfs.plain();
  private SingleThreadedNode node = open();
  private long version;

  private SingleThreadedNode open() {
    return new SingleThreadedNode(disk, 1, Map.of("memtable_size", "256KiB", "level_size", "1MiB"));
  }

  @AfterEach
  void close() {
    node.close();
  }

  private void put(int key) {
    node.write(new EngineBatch().put(0, Integer.toString(10_000 + key).getBytes(), ++version, 0, 0, new byte[100]));
  }

  private void writeTwoTablesAndAMemtable(IntUnaryOperator order) {
    for (int i = 0; i < KEYS; i++) {
      if (i > 0 && i % (KEYS / 3) == 0) node.await(node.engine.flush());
      put(order.applyAsInt(i));
    }
  }

  private long figure(String name) {
    return ((Number) ((Map<?, ?>) node.engine.stats().get("lsm")).get(name)).longValue();
  }

  private long jobs() {
    return node.count("flush.for_scans") + node.count("compaction.for_scans");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 7})
  void manyScansLeaveOneSourceAndThenWriteNothing(int stride) {
    writeTwoTablesAndAMemtable(i -> i * stride % KEYS);
    node.scanOften(0, 61);
    assertEquals(0, jobs());
    node.scanOften(0, 1000);
    assertEquals(0, figure("memtable_entries"));
    assertEquals(0, figure("level0_tables"));
    long jobs = jobs();
    node.scanOften(0, 1000);
    assertEquals(jobs, jobs());
  }

  @Test
  void scansBetweenWritesCauseNoFlush() {
    for (int i = 0; i < 100; i++) {
      put(i);
      node.scanOften(0, 20);
    }
    assertEquals(0, node.count("flush.count"));
  }

  /** Each write alone would make a flush and a rewrite of all tables worthwhile. */
  @Test
  void scansRewriteTheStoreOnceAndEachFlushTwiceAtMost() {
    writeTwoTablesAndAMemtable(i -> i);
    node.await(node.engine.compact(KeyRange.ALL));
    node.close();
    node = open();
    long opened = figure("table_bytes");
    for (int i = 0; i < 5; i++) {
      put(0);
      put(KEYS - 1);
      node.scanOften(0, 1000);
    }
    assertTrue(node.count("compaction.for_scans") > 0);
    assertTrue(node.count("compaction.bytes_written") <= opened + 2 * node.count("flush.bytes"));
    assertTrue(node.count("flush.count") <= 2);
  }

  @Test
  void scansTakeNoSpaceOnANearlyFullDisk() {
    disk.capacity(100 << 20);
    writeTwoTablesAndAMemtable(i -> i * 7 % KEYS);
    node.scanOften(0, 1000);
    assertEquals(0, jobs());
  }
}
