package nokv.conformance;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.abort;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import nokv.api.CorruptException;
import nokv.api.InvalidArgumentException;
import nokv.spi.NodeConfig;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import nokv.spi.ValueStore.Live;
import nokv.spi.ValueStore.Segment;
import nokv.spi.ValueStore.Temperature;
import nokv.spi.ValueStoreProvider;
import nokv.testkit.StoredFiles;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.opentest4j.TestAbortedException;

/**
 * Contract of {@link ValueStore}. Choose small segments in {@link #options}, so that the tests, which write some 100
 * KiB, fill several.
 */
public abstract class ValueStoreContract extends OnDiskContract<ValueStoreProvider> {
  private static final int FAMILY = 3;

  private @Nullable ValueStore open;
  private ValueStore store;
  private int keys;

  @BeforeEach
  final void openNewStore() {
    reopen(false);
    store.recovered(List.of());
  }

  @AfterEach
  final void closeStore() {
    if (open != null) open.close();
    open = null;
  }

  private ValueStore open(String directory, boolean readOnly) {
    return provider().open(environment(), parsedOptions(), disk(), directory, readOnly);
  }

  private void reopen(boolean readOnly) {
    closeStore();
    store = open(DIRECTORY, readOnly);
    open = store;
  }

  private static byte[] key(int number) {
    return ("key" + number).getBytes(StandardCharsets.UTF_8);
  }

  private ValuePointer append(byte[] value) {
    return store.append(FAMILY, key(keys++), value, Temperature.WARM);
  }

  /** Appends values of all sizes and temperatures. */
  private Map<ValuePointer, byte[]> appendValues() {
    var values = new LinkedHashMap<ValuePointer, byte[]>();
    for (int length : new int[] {1, 40, 3000, 20_000, 150_000}) {
      for (Temperature temperature : Temperature.values()) {
        byte[] value = bytes(length, keys);
        values.put(store.append(FAMILY, key(keys++), value, temperature), value);
      }
    }
    return values;
  }

  private static List<Live> live(Collection<ValuePointer> pointers) {
    var segments = new LinkedHashMap<String, Live>();
    for (ValuePointer pointer : pointers)
      segments.merge(pointer.bucket() + "/" + pointer.segment(), Live.of(pointer), Live::plus);
    return List.copyOf(segments.values());
  }

  private static void assertReadable(Map<ValuePointer, byte[]> values, ValueStore store) {
    ValueStore.Pass pass = store.beginPass(64 << 10);
    values.forEach((pointer, value) -> {
      assertArrayEquals(value, pass.read(pointer), "pass " + pointer);
      assertTrue(store.verify(pointer), "verify " + pointer);
      assertArrayEquals(value, store.read(pointer), "read " + pointer);
    });
  }

  @Test
  void valuesCanBeReadAfterAWrite() {
    var values = appendValues();
    store.write();
    assertReadable(values, store);
    var first = values.entrySet().iterator().next();
    assertEquals(first.getValue().length, store.valueLength(first.getKey(), key(0).length), "valueLength");
  }

  @Test
  void syncedValuesSurviveARestart() {
    var values = appendValues();
    store.sync();
    reopen(false);
    assertReadable(values, store);
    store.recovered(live(values.keySet()));
    assertReadable(values, store);
    values.putAll(appendValues());
    store.write();
    assertReadable(values, store);
  }

  @Test
  void syncedValuesSurviveAPowerLoss() {
    var values = appendValues();
    store.sync();
    appendValues();
    store.write();
    losePower();
    reopen(false);
    assertReadable(values, store);
    store.recovered(live(values.keySet()));
    assertReadable(values, store);
  }

  /** Segments that were filled since the mark may remain as garbage. */
  @Test
  void aRewindRemovesWhatWasAppendedSinceTheMarkAndNothingElse() {
    var kept = appendValues();
    byte[] small = bytes(100, 1);
    kept.put(append(small), small);
    store.write();
    ValueStore.Mark mark = store.mark();
    ValuePointer removed = append(bytes(100, 0));
    store.write();
    store.rewind(mark);
    assertFalse(store.verify(removed), "verify returns true for a removed value");
    appendValues();
    store.write();
    store.rewind(mark);
    assertReadable(kept, store);
    kept.putAll(appendValues());
    store.sync();
    reopen(false);
    store.recovered(live(kept.keySet()));
    assertReadable(kept, store);
  }

  @Test
  void aPointerToNoCompleteRecordIsNotVerified() {
    ValuePointer last = append(bytes(100, 1));
    store.write();
    assertFalse(store.verify(new ValuePointer(last.bucket(), last.segment(), last.offset() + last.length(), 100)),
        "a record after the last one");
    assertFalse(store.verify(new ValuePointer(last.bucket(), last.segment() + 1000, last.offset(), last.length())),
        "a record of a segment that does not exist");
  }

  @Test
  void aDamagedValueIsReportedAndNeverReturned() {
    ValuePointer damaged = append(bytes(3000, 1));
    store.sync();
    assertEquals(List.of(), store.check(), "the intact store");
    String path = store.path(damaged.bucket(), damaged.segment());
    if (path == null) throw new TestAbortedException("the segments have no files of their own");
    StoredFiles.flipBit(disk(), path, damaged.offset() + damaged.length() / 2);
    assertFalse(store.verify(damaged), "verify");
    var e = assertThrows(CorruptException.class, () -> store.read(damaged));
    assertTrue(e.toString().contains(path), () -> "the message names the file " + path + ": " + e.getMessage());
    assertFalse(store.check().isEmpty(), "check finds the damage");
  }

  @Test
  void recoveryFreesTheSpaceOfSegmentsWithoutReferences() {
    var values = appendValues();
    store.sync();
    long before = totalBytes();
    reopen(false);
    store.recovered(List.of());
    for (ValuePointer pointer : values.keySet()) assertFalse(store.verify(pointer), "still there: " + pointer);
    assertTrue(totalBytes() < before / 10, () -> totalBytes() + " of " + before + " bytes are left");
  }

  private long totalBytes() {
    return store.segments().stream().mapToLong(Segment::bytes).sum();
  }

  @Test
  void recoveryReportsAReferenceToAMissingSegment() {
    ValuePointer last = append(bytes(3000, 1));
    store.sync();
    reopen(false);
    var missing = new ValuePointer(last.bucket(), last.segment() + 1000, last.offset(), last.length());
    assertThrows(CorruptException.class, () -> store.recovered(List.of(Live.of(missing))));
  }

  /** As garbage collection does. */
  @Test
  void aSegmentOfGarbageIsAVictimAndCanBeDropped() {
    var values = new LinkedHashMap<ValuePointer, byte[]>();
    for (int i = 0; i < 100; i++) values.put(append(bytes(3000, i)), bytes(3000, i));
    store.sync();
    Segment full = store.segments().stream().filter(Segment::sealed).findFirst().orElse(null);
    if (full == null) throw new TestAbortedException("no segment is full; choose smaller ones in options()");
    for (ValuePointer pointer : List.copyOf(values.keySet())) {
      if (pointer.bucket() != full.bucket() || pointer.segment() != full.segment()) continue;
      store.discard(pointer);
      values.remove(pointer);
    }
    Segment victim = store.victims(1).getFirst();
    assertEquals(full.segment(), victim.segment(), "the segment with the most garbage is the first victim");
    assertTrue(victim.discardedBytes() > victim.bytes() / 2, () -> "discarded bytes of " + victim);
    store.drop(victim.bucket(), victim.segment());
    assertFalse(store.segments().stream().anyMatch(s -> s.bucket() == full.bucket() && s.segment() == full.segment()),
        "the dropped segment is still listed");
    assertReadable(values, store);
  }

  @Test
  void aSegmentsRecordsAreVisitedInTheOrderOfTheAppends() {
    var appended = new ArrayList<ValuePointer>();
    for (int i = 0; i < 5; i++) appended.add(append(bytes(100, i)));
    store.sync();
    var visited = new ArrayList<ValuePointer>();
    ValuePointer first = appended.getFirst();
    store.records(first.bucket(), first.segment(), (family, key, pointer) -> {
      assertEquals(FAMILY, family);
      assertArrayEquals(key(visited.size()), key);
      visited.add(pointer);
    });
    assumeFalse(visited.isEmpty(), "records is not implemented, so a damaged tree cannot be repaired from the values");
    assertEquals(appended, visited);
  }

  @Test
  void aReadOnlyStoreChangesNoFile() {
    var values = appendValues();
    store.sync();
    closeStore();
    var before = files();
    reopen(true);
    store.recovered(live(List.of(values.keySet().iterator().next())));
    assertReadable(values, store);
    closeStore();
    assertEquals(before, files());
  }

  @Test
  void allFilesAreInTheDirectoryVlog() {
    appendValues();
    store.sync();
    for (String file : files().keySet())
      assertTrue(file.startsWith(DIRECTORY + "/vlog/"), () -> file + " is outside of " + DIRECTORY + "/vlog");
  }

  @Test
  void aCheckpointIsAnIndependentCopy() {
    var values = appendValues();
    store.sync();
    disk().createDirectories("copy");
    Runnable copying = checkpoint();
    appendValues();
    store.write();
    copying.run();
    try (ValueStore copy = open("copy", false)) {
      copy.recovered(live(values.keySet()));
      assertReadable(values, copy);
    }
  }

  private Runnable checkpoint() {
    try {
      return store.checkpoint("copy");
    } catch (InvalidArgumentException e) {
      return abort("checkpoint is not implemented: " + e.getMessage());
    }
  }

  @Test
  void aRealStoreRunsOnIt() {
    new RealStore(environment(), withOptions(NodeConfig.embedded("store"))).on(disk()).with(provider()).run();
  }
}
