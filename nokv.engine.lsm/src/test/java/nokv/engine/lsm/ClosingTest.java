package nokv.engine.lsm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: {@code close} keeps all data and leaves nothing behind, also with work in progress. Method: a disk that deletes
 * slowly, small memtables, values in the value log, and cursors that are open or forgotten.
 */
@Timeout(60)
@Tag("extended")
class ClosingTest {
  private static final int KEYS = 300;

  @TempDir
  private Path directory;
  private final SplittableRandom random = new SplittableRandom(1);
  private final Map<Integer, byte[]> written = new HashMap<>();

  private KvStore open() {
    var slowDelete = Map.of("op", "delete", "path", "sst/*.sst", "action", "delay", "delay", "20ms");
    var slowRead = Map.of("op", "read", "probability", 0.02, "action", "delay", "delay", "20ms");
    return NoKV.options().directory(directory).vfs("fault").set("fault.rules", List.of(slowDelete, slowRead))
        .set("engine.block_cache_size", "64KiB")
        .set("engine.sync", "none").set("engine.memtable_size", "64KiB").set("engine.level0_compaction_trigger", 1)
        .set("vlog.threshold", 64).set("vlog.segment_size", "64KiB").open();
  }

  private static byte[] key(int number) {
    return ("key" + number).getBytes(UTF_8);
  }

  private void write(KvStore store, int writes) {
    for (int i = 0; i < writes; i++) {
      int key = random.nextInt(KEYS);
      byte[] value = new byte[random.nextInt(1000)];
      random.nextBytes(value);
      store.put(key(key), value);
      written.put(key, value);
    }
  }

  private void checkAll(KvStore store) {
    written.forEach((key, value) -> assertArrayEquals(value, store.get(key(key)), "key " + key));
  }

  private static Cursor openCursor(KvStore store) {
    Cursor cursor = store.scan(ColumnFamily.DEFAULT, KeyRange.ALL, Direction.FORWARD);
    cursor.next();
    return cursor;
  }

  private List<Path> descriptors() throws IOException {
    Path own = Path.of("/proc/self/fd");
    var found = new ArrayList<Path>();
    if (!Files.exists(own)) return found;
    try (Stream<Path> all = Files.list(own)) {
      for (Path descriptor : all.toList()) {
        try {
          Path target = Files.readSymbolicLink(descriptor);
          if (target.startsWith(directory.toRealPath())) found.add(target);
        } catch (IOException e) {
          // Closed meanwhile.
        }
      }
    }
    return found;
  }

  @AfterEach
  void nothingIsLeft() throws IOException {
    assertEquals(List.of(), descriptors());
  }

  @Test
  void closingACursorJustBeforeTheStoreLosesNoValue() {
    for (int round = 0; round < 8; round++) {
      try (KvStore store = open()) {
        checkAll(store);
        Cursor old = openCursor(store);
        write(store, 1000);
        old.close();
      }
    }
    try (KvStore store = open()) {
      checkAll(store);
    }
  }

  @Test
  void aForgottenCursorKeepsNeitherFilesNorObsoleteTables() throws IOException {
    KvStore store = open();
    write(store, 1000);
    Cursor forgotten = openCursor(store);
    write(store, 2000);
    store.close();
    assertEquals(List.of(), descriptors());
    assertThrows(ClosedException.class, forgotten::next);
    long tables = count("sst");
    forgotten.close();
    try (KvStore again = open()) {
      checkAll(again);
      assertTrue(tables < 60, tables + " tables were left for the next opening");
    }
  }

  private long count(String part) throws IOException {
    try (Stream<Path> files = Files.list(directory.resolve(part))) {
      return files.count();
    }
  }

  @Test
  void closeSucceedsInAnInterruptedThread() {
    KvStore store = open();
    write(store, 500);
    Thread.currentThread().interrupt();
    store.close();
    assertTrue(Thread.interrupted(), "the interrupt was swallowed");
    try (KvStore again = open()) {
      checkAll(again);
    }
  }

  @Test
  void everyConcurrentCallerOfCloseWaitsUntilNothingRuns() throws Exception {
    KvStore store = open();
    write(store, 2000);
    var failures = new ConcurrentLinkedQueue<Throwable>();
    var callers = new ArrayList<Thread>();
    for (int i = 0; i < 4; i++) {
      callers.add(Thread.ofPlatform().start(() -> {
        store.close();
        try {
          assertEquals(List.of(), descriptors());
        } catch (IOException | AssertionError e) {
          failures.add(e);
        }
      }));
    }
    for (Thread caller : callers) caller.join();
    assertEquals(List.of(), List.copyOf(failures));
  }

  /** Reads use memory and files that close frees. */
  @Test
  void readsDuringCloseAreRightOrReportTheClosedStore() throws Exception {
    for (int round = 0; round < 15; round++) {
      KvStore store = open();
      write(store, 300);
      var failures = new ConcurrentLinkedQueue<Throwable>();
      var started = new CountDownLatch(3);
      var readers = new ArrayList<Thread>();
      for (int i = 0; i < 3; i++) {
        int reader = i;
        readers.add(Thread.ofPlatform().start(() -> {
          started.countDown();
          try {
            while (true) {
              if (reader == 0) checkAll(store);
              else scan(store, reader == 1 ? Direction.FORWARD : Direction.REVERSE);
            }
          } catch (ClosedException e) {
            // Expected at some point.
          } catch (Throwable e) {
            failures.add(e);
          }
        }));
      }
      started.await();
      Thread.sleep(random.nextInt(10));
      store.close();
      for (Thread reader : readers) reader.join();
      assertEquals(List.of(), List.copyOf(failures), "round " + round);
    }
  }

  private void scan(KvStore store, Direction direction) {
    int entries = 0;
    try (Cursor cursor = store.scan(ColumnFamily.DEFAULT, KeyRange.ALL, direction)) {
      while (cursor.next()) {
        int key = Integer.parseInt(new String(cursor.key(), UTF_8).substring(3));
        assertArrayEquals(written.get(key), cursor.value(), "key " + key);
        entries++;
      }
    }
    assertEquals(written.size(), entries);
  }

  @Test
  void aWaitForTheNextWriteEndsWithTheStore() throws Exception {
    for (int millis : new int[] {0, 1, 10, 50}) {
      KvStore store = open();
      store.put(key(0), new byte[1]);
      var wait = store.snapshot().awaitWriteAsync(ColumnFamily.DEFAULT, KeyRange.ALL).toCompletableFuture();
      Thread.sleep(millis);
      store.close();
      wait.get(10, TimeUnit.SECONDS);
    }
  }
}
