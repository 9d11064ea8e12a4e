package nokv.vlog;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.ConfigException;
import nokv.api.CorruptException;
import nokv.api.ReadOnlyException;
import nokv.api.TooNewException;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.MemoryBudget;
import nokv.spi.Options;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import nokv.spi.ValueStore.Live;
import nokv.spi.ValueStore.Temperature;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.testkit.LongRun;
import nokv.testkit.StoredFiles;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: synced values are read back unchanged after any failure, unsynced values are intact or gone, and corrupt bytes
 * are never returned.
 */
final class ValueLogTest {

  private static Environment environment(Executor io) {
    return new Environment(Clock.SYSTEM, io, Runnable::run, (delay, task) -> () -> {}, () -> 1,
        new MemoryBudget(1 << 30), new MetricRegistry());
  }

  private static ValueStore open(Vfs vfs, boolean readOnly, String... options) {
    return open(new VlogProvider(), vfs, readOnly, options);
  }

  private static ValueStore open(ValueStoreProvider provider, Vfs vfs, boolean readOnly, String... options) {
    return open(provider, Runnable::run, vfs, readOnly, options);
  }

  private static ValueStore open(ValueStoreProvider provider, Executor io, Vfs vfs, boolean readOnly,
      String... options) {
    var raw = new HashMap<String, Object>(Map.of("segment_size", "64KiB"));
    for (int i = 0; i < options.length; i += 2) raw.put(options[i], options[i + 1]);
    if (!readOnly) {
      vfs.createDirectories("node");
      vfs.syncDirectory(".");
    }
    return provider.open(environment(io), Options.parse("test", provider.options(), raw), vfs, "node", readOnly);
  }

  private static byte[] key(long n) {
    return ("key" + n).getBytes();
  }

  private static byte[] value(long n, int length) {
    var value = new byte[length];
    new SplittableRandom(n).nextBytes(value);
    return value;
  }

  /** The expected content of the store: values by pointer. */
  private static final class Model {
    final Map<ValuePointer, byte[]> values = new LinkedHashMap<>();

    List<Live> live() {
      return values.keySet().stream().map(Live::of).toList();
    }

    void assertAllReadable(ValueStore store, String where) {
      values.forEach((pointer, value) -> assertArrayEquals(value, store.read(pointer), where + ": " + pointer));
    }
  }

  /**
   * Appends, rewinds, syncs and drops at random. After each sync, {@code synced} holds everything appended before it,
   * and {@code unsynced} the rest.
   */
  private static void workload(Vfs vfs, Model synced, Model unsynced, long seed) {
    var random = new SplittableRandom(seed);
    // Background tasks may run at any moment between appends, or too late.
    var tasks = new ArrayDeque<Runnable>();
    try (ValueStore store = open(new VlogProvider(), tasks::add, vfs, false)) {
      store.recovered(synced.live());
      long n = 0;
      for (int group = 0; group < 14; group++) {
        if (random.nextBoolean()) while (!tasks.isEmpty()) tasks.poll().run();
        ValueStore.Mark mark = store.mark();
        var appended = new LinkedHashMap<ValuePointer, byte[]>();
        for (int i = random.nextInt(4); i >= 0; i--) {
          byte[] value = value(n, 1 + random.nextInt(group % 5 == 4 ? 40_000 : 3000));
          appended.put(store.append(3, key(n), value, n % 3 == 0 ? Temperature.HOT : Temperature.COLD), value);
          n++;
        }
        if (random.nextInt(4) == 0) {
          if (random.nextBoolean()) store.write();
          store.rewind(mark);
          continue;
        }
        unsynced.values.putAll(appended);
        store.write();
        if (random.nextInt(3) > 0) {
          store.sync();
          synced.values.putAll(unsynced.values);
          unsynced.values.clear();
        }
        var sealed = store.segments().stream().filter(s -> s.bucket() == 1 && s.sealed()).findFirst();
        if (group >= 10 && sealed.isPresent()) {
          int victim = sealed.get().segment();
          synced.values.keySet().removeIf(p -> p.bucket() == 1 && p.segment() == victim);
          unsynced.values.keySet().removeIf(p -> p.bucket() == 1 && p.segment() == victim);
          store.drop(1, victim);
        }
      }
    }
  }

  @ParameterizedTest
  @ValueSource(doubles = {0, 0.5, 1})
  void syncedValuesSurvivePowerLossAtEveryOperation(double survival) {
    loseThePowerEverywhere(survival, 1, LongRun.choose(1, 4));
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(doubles = {0, 0.5, 1})
  void syncedValuesSurvivePowerLossAtEveryOperationOfManyRuns(double survival) {
    LongRun.forSeeds(150, seed -> loseThePowerEverywhere(survival, seed, seed));
  }

  private static void loseThePowerEverywhere(double survival, long firstSeed, long lastSeed) {
    for (long seed = firstSeed; seed <= lastSeed; seed++) {
      var dry = MemVfs.strict(seed);
      workload(dry, new Model(), new Model(), seed);
      for (long at = 1; at <= dry.operations(); at++) {
        String where = "power lost at operation " + at + " of " + dry.operations() + ", seed " + seed + ", survival "
            + survival;
        var disk = MemVfs.strict(seed);
        disk.cutPowerAt(at);
        var synced = new Model();
        var unsynced = new Model();
        try {
          workload(disk, synced, unsynced, seed);
        } catch (RuntimeException e) {
          assertTrue(MemVfs.isPowerOff(e), where);
        }
        // Closing ignores a failure to free spare files.
        assertTrue(disk.poweredOff(), where);
        MemVfs after = disk.afterPowerLoss(survival);
        secondLife(after, synced, unsynced, where);
      }
      assertEquals(0, dry.openFiles());
    }
  }

  private static void secondLife(MemVfs disk, Model synced, Model unsynced, String where) {
    var known = new Model();
    try (ValueStore store = open(disk, false)) {
      known.values.putAll(synced.values);
      // Like a replay, which ends at the first lost value.
      for (var entry : unsynced.values.entrySet()) {
        if (!store.verify(entry.getKey())) break;
        known.values.put(entry.getKey(), entry.getValue());
      }
      known.assertAllReadable(store, where);
      store.recovered(known.live());
      known.assertAllReadable(store, where);
      for (int i = 0; i < 3; i++)
        known.values.put(store.append(0, key(i), value(-i, 2000), Temperature.COLD), value(-i, 2000));
      store.sync();
      known.assertAllReadable(store, where);
      assertEquals(List.of(), store.check(), where);
    }
    try (ValueStore store = open(disk.afterPowerLoss(0), false)) {
      known.assertAllReadable(store, where + ", then again");
      store.recovered(known.live());
      known.assertAllReadable(store, where + ", then again");
    }
  }

  /**
   * Method: a map of pointers to values beside the store, through thousands of random steps with reopening, dropping
   * and collection.
   */
  @Test
  void theStoreBehavesAsAMap() {
    long seed = LongRun.seed();
    var random = new SplittableRandom(seed);
    var disk = MemVfs.strict(seed);
    var model = new Model();
    ValueStore store = open(disk, false, "space_amplification", "1.4");
    store.recovered(List.of());
    for (int step = 0; step < LongRun.choose(1000, 3000); step++) {
      String where = "step " + step + ", seed " + seed;
      switch (random.nextInt(40)) {
        case 0 -> {
          store.sync();
          store.close();
          disk = random.nextBoolean() ? disk.afterPowerLoss(0.5) : disk.afterProcessCrash();
          store = open(disk, false, "space_amplification", "1.4");
          store.recovered(model.live());
          model.assertAllReadable(store, where);
        }
        case 1, 2 -> collect(store, model, where);
        case 3, 4, 5, 6, 7, 8 -> {
          if (model.values.isEmpty()) continue;
          ValuePointer garbage = new ArrayList<>(model.values.keySet()).get(random.nextInt(model.values.size()));
          store.discard(garbage);
          model.values.remove(garbage);
        }
        default -> {
          byte[] value = value(step, random.nextInt(random.nextInt(8) == 0 ? 20_000 : 800));
          ValuePointer pointer = store.append(1, key(step), value, random.nextBoolean()
              ? Temperature.HOT
              : Temperature.COLD);
          store.write();
          assertArrayEquals(value, store.read(pointer), where);
          assertEquals(value.length, store.valueLength(pointer, key(step).length), where);
          model.values.put(pointer, value);
        }
      }
    }
    assertEquals(List.of(), store.check(), "seed " + seed);
    long live = model.values.keySet().stream().mapToLong(ValuePointer::length).sum();
    long known = store.segments().stream().mapToLong(s -> s.bytes() - SegmentHeader.BYTES - s.discardedBytes()).sum();
    assertEquals(live, known, "what is not garbage, seed " + seed);
    store.close();
  }

  private static void collect(ValueStore store, Model model, String where) {
    for (ValueStore.Segment victim : store.victims(100_000)) {
      assertTrue(victim.sealed() && victim.discardedBytes() > 0, where + ": " + victim);
      for (ValuePointer old : List.copyOf(model.values.keySet())) {
        if (old.bucket() != victim.bucket() || old.segment() != victim.segment()) continue;
        byte[] value = store.read(old);
        model.values.remove(old);
        model.values.put(store.append(1, key(0), value, Temperature.COLD), value);
      }
      store.sync();
      store.drop(victim.bucket(), victim.segment());
      model.assertAllReadable(store, where);
    }
  }

  @Test
  void corruptValuesAreReportedWithFileAndOffsetAndNeverReturned() {
    var disk = MemVfs.plain();
    var pointers = new ArrayList<ValuePointer>();
    try (ValueStore store = open(disk, false)) {
      store.recovered(List.of());
      for (int i = 0; i < 3; i++) pointers.add(store.append(0, key(i), value(i, 60), Temperature.COLD));
      store.sync();
      ValuePointer middle = pointers.get(1);
      String path = "node/vlog/bucket-001/000001.vlog";
      for (long offset = middle.offset(); offset < middle.offset() + middle.length(); offset++) {
        StoredFiles.flipBit(disk, path, offset);
        var e = assertThrows(CorruptException.class, () -> store.read(middle));
        assertTrue(e.getMessage().startsWith(path + " is damaged at offset " + middle.offset() + " "), e.getMessage());
        assertFalse(store.verify(middle));
        assertEquals(1, store.check().size());
        StoredFiles.flipBit(disk, path, offset);
      }
      for (int i : new int[] {-1, 1}) {
        var wrong = new ValuePointer(1, 1, middle.offset(), middle.length() + i);
        assertThrows(CorruptException.class, () -> store.read(wrong));
        assertFalse(store.verify(wrong));
      }
      assertThrows(CorruptException.class, () -> store.read(new ValuePointer(1, 9, 24, 100)));
      assertThrows(CorruptException.class, () -> store.read(new ValuePointer(1, 1, 24, Integer.MAX_VALUE)));
      assertThrows(CorruptException.class, () -> store.read(new ValuePointer(7, 1, 24, 100)));
      assertArrayEquals(value(2, 60), store.read(pointers.get(2)));
    }
    disk.delete("node/vlog/bucket-001/000001.vlog");
    try (ValueStore store = open(disk, false)) {
      var e = assertThrows(CorruptException.class, () -> store.recovered(pointers.stream().map(Live::of).toList()));
      assertTrue(e.getMessage().contains("000001.vlog is missing"), e.getMessage());
    }
  }

  @Test
  void aFullDiskIsLeftByRewindingAndAppendsResume() {
    var disk = MemVfs.strict(1);
    try (ValueStore store = open(disk, false)) {
      store.recovered(List.of());
      ValuePointer first = store.append(0, key(1), value(1, 5000), Temperature.COLD);
      store.sync();
      disk.capacity(60_000);
      for (int size : new int[] {30_000, 50_000, 500_000}) {
        ValueStore.Mark mark = store.mark();
        var e = assertThrows(VfsException.class, () -> {
          for (int i = 0; i < 4; i++) store.append(0, key(i), value(i, size), Temperature.COLD);
          store.sync();
        });
        assertEquals(VfsException.Cause.NO_SPACE, e.kind());
        store.rewind(mark);
        assertArrayEquals(value(1, 5000), store.read(first));
      }
      disk.capacity(Long.MAX_VALUE);
      ValuePointer second = store.append(0, key(2), value(2, 70_000), Temperature.COLD);
      store.sync();
      assertArrayEquals(value(2, 70_000), store.read(second));
      assertEquals(List.of(), store.check());
    }
  }

  @Test
  void aSegmentWithoutReferencesDoesNotKeepTheLogFromOpeningOnAFullDisk() {
    var disk = MemVfs.strict(1);
    try (ValueStore store = open(disk, false)) {
      store.recovered(List.of());
      store.append(0, key(1), value(1, 100), Temperature.COLD);
      store.sync();
    }
    disk.capacity(0);
    for (int start = 0; start < 2; start++) {
      try (ValueStore store = open(disk, false)) {
        store.recovered(List.of());
        assertEquals(List.of(), store.check());
      }
    }
    try (ValueStore store = open(disk, false)) {
      store.recovered(List.of());
      disk.capacity(Long.MAX_VALUE);
      ValuePointer pointer = store.append(0, key(2), value(2, 100), Temperature.COLD);
      store.sync();
      assertEquals(2, pointer.segment());
      assertArrayEquals(value(2, 100), store.read(pointer));
      assertEquals(List.of(), store.check());
    }
  }

  @Test
  void segmentNumbersAreNotReusedWhilePointersMayExist() {
    var disk = MemVfs.strict(1);
    try (ValueStore store = open(disk, false)) {
      store.recovered(List.of());
      for (int i = 0; i < 3; i++) store.append(0, key(i), value(i, 40_000), Temperature.COLD);
      store.sync();
      assertEquals(List.of(1, 2, 3), store.segments().stream().map(ValueStore.Segment::segment).toList());
      assertThrows(IllegalArgumentException.class, () -> store.drop(1, 3), "it takes appends");
    }
    try (ValueStore store = open(disk, false)) {
      store.recovered(List.of());
      assertEquals(List.of(3),
          store.segments().stream().map(ValueStore.Segment::segment).toList(), "the file is kept for its number");
      for (int i = 0; i < 2; i++) store.append(0, key(i), value(i, 40_000), Temperature.COLD);
      store.drop(1, 3);
      store.sync();
    }
    try (ValueStore store = open(disk, false)) {
      store.recovered(
          List.of(Live.of(new ValuePointer(1, 4, SegmentHeader.BYTES, ValueRecord.HEADER_BYTES + 4 + 40_000))));
      assertEquals(1, store.segments().size());
      assertEquals(5, store.append(0, key(1), value(1, 60_000), Temperature.COLD).segment());
    }
  }

  @Test
  void aFullSegmentIsSealedBesideAppendsOrByTheNextSync() {
    var disk = MemVfs.strict(1);
    var tasks = new ArrayDeque<Runnable>();
    try (ValueStore store = open(new VlogProvider(), tasks::add, disk, false)) {
      store.recovered(List.of());
      for (int i = 0; i < 3; i++) store.append(0, key(i), value(i, 40_000), Temperature.COLD);
      assertEquals(List.of(false, false, false), sealed(store));
      tasks.poll().run();
      assertEquals(List.of(true, true, false), sealed(store));
      store.append(0, key(3), value(3, 40_000), Temperature.COLD);
      store.sync();
      assertEquals(List.of(true, true, true, false), sealed(store));
    }
    // Late tasks find nothing to do.
    tasks.forEach(Runnable::run);
  }

  /** A commit that waits behind the sealer reaches the segment before the value log knows of the failure. */
  @Test
  void aSegmentNeverRepeatsASyncThatHasFailed() {
    var syncs = new AtomicInteger();
    var file = new ForwardingVfs.File(MemVfs.strict(1).open("1.vlog", Vfs.Mode.CREATE)) {
      @Override
      public void sync() {
        if (syncs.incrementAndGet() == 1) throw new VfsException(VfsException.Cause.IO, "lost pages", null);
      }
    };
    try (file) {
      var segment = ValueLogSegment.create(file, 0, 1, 0, 0);
      assertThrows(ReadOnlyException.class, segment::seal);
      assertThrows(ReadOnlyException.class, segment::seal);
      assertThrows(ReadOnlyException.class, segment::sync);
      assertFalse(segment.sealed());
      assertEquals(1, syncs.get());
    }
  }

  private static List<Boolean> sealed(ValueStore store) {
    return store.segments().stream().map(ValueStore.Segment::sealed).toList();
  }

  @Test
  void unreferencedValuesCountAsGarbageAfterARestart() {
    var disk = MemVfs.strict(1);
    var pointers = new ArrayList<ValuePointer>();
    try (ValueStore store = open(disk, false)) {
      store.recovered(List.of());
      for (int i = 0; i < 5; i++) pointers.add(store.append(0, key(i), value(i, 30_000), Temperature.COLD));
      store.sync();
    }
    List<Live> live = pointers.subList(1, 5).stream().map(Live::of).toList();
    for (boolean readOnly : new boolean[] {true, false}) {
      try (ValueStore store = open(disk, readOnly)) {
        store.recovered(live);
        assertEquals(List.of((long) pointers.getFirst().length(), 0L, 0L),
            store.segments().stream().map(ValueStore.Segment::discardedBytes).toList());
        if (readOnly) assertThrows(ReadOnlyException.class, () -> store.append(0, key(1), key(1), Temperature.HOT));
      }
    }
  }

  @Test
  void inlineKeepsNewValuesInTheTreeAndReadsSeparatedOnes() {
    var disk = MemVfs.strict(1);
    ValuePointer pointer;
    try (ValueStore store = open(disk, false)) {
      store.recovered(List.of());
      assertEquals(2048, store.thresholdBytes());
      pointer = store.append(0, key(1), value(1, 5000), Temperature.HOT);
      store.sync();
    }
    try (ValueStore store = open(new InlineProvider(), disk, false, "threshold", "1KiB")) {
      assertEquals(Integer.MAX_VALUE, store.thresholdBytes());
      store.recovered(List.of(Live.of(pointer)));
      assertArrayEquals(value(1, 5000), store.read(pointer));
    }
  }

  @Test
  void aLaterFormatAndOptionsOutOfRangeAreRefused() {
    var disk = MemVfs.plain();
    try (ValueStore store = open(disk, false)) {
      store.recovered(List.of());
      store.append(0, key(1), key(1), Temperature.WARM);
      store.sync();
    }
    try (VfsFile file = disk.open("node/vlog/bucket-000/000001.vlog", Vfs.Mode.READ_WRITE)) {
      file.write(SegmentHeader.VERSION_OFFSET, MemorySegment.ofArray(new byte[] {9}));
      try (ValueStore damaged = open(disk, true)) {
        assertEquals(1, damaged.check().size(), "under a wrong checksum the version says nothing");
      }
      var header = MemorySegment.ofArray(new byte[SegmentHeader.BYTES]);
      file.read(0, header);
      header.set(SegmentHeader.INT, SegmentHeader.CRC_OFFSET, SegmentHeader.checksum(header, SegmentHeader.CRC_OFFSET));
      file.write(0, header);
    }
    assertThrows(TooNewException.class, () -> open(disk, true));
    assertEquals(0, disk.openFiles(), "nothing is left open");
    assertThrows(ConfigException.class, () -> open(disk, true, "space_amplification", "1"));
    assertThrows(ConfigException.class, () -> open(disk, true, "segment_size", "1KiB"));
    assertThrows(ConfigException.class, () -> open(disk, true, "threshold", "1"));
  }
}
