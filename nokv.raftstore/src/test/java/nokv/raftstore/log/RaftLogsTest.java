package nokv.raftstore.log;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import java.util.stream.LongStream;
import nokv.api.CorruptException;
import nokv.raftstore.raft.Configuration;
import nokv.raftstore.raft.HardState;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.RaftNode;
import nokv.spi.EngineLog;
import nokv.testkit.LongRun;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a restart gives a {@link RaftNode} every entry that it has acknowledged, wherever the engine's log begins and
 * ends. Method: a {@link LogModel}, and sequences of records, some of which only earlier releases wrote.
 */
final class RaftLogsTest {
  @Test
  void noCrashLosesAnAcknowledgedEntry() {
    LongStream.range(0, 1000).forEach(seed -> assertDoesNotThrow(() -> run(seed), "seed " + seed));
  }

  @Tag("long")
  @Test
  void noCrashLosesAnAcknowledgedEntryForManySeeds() {
    LongRun.forSeeds(300_000, RaftLogsTest::run);
  }

  private static void run(long seed) {
    var model = new LogModel(seed);
    for (int step = 0; step < 60; step++) model.step();
  }

  @ParameterizedTest
  @ValueSource(longs = {131, 132, 133, 134})
  void aCopyOfTheEntriesCountsWholeAlthoughSomeOriginalsRemain(long applied) {
    RegionLog log = start(applied, 1, entries(134, 135, 1), entries(132, 135, 1), state(1, 135, 131, 1));
    assertEquals(132, log.firstIndex());
    assertEquals(135, log.lastIndex());
  }

  @Test
  void entriesReplaceLaterOnesWhosePredecessorsAreDeleted() {
    RegionLog log = start(5, 1, state(2, 5, 5, 1), entries(8, 9, 1), entries(6, 6, 2));
    assertEquals(6, log.lastIndex());
    assertEquals(2, log.term(6));
  }

  @Test
  void entriesFollowASnapshotWhoseStateWasNeverWritten() {
    assertEquals(12, start(10, 1, entries(1, 3, 1), state(1, 3, 0, 0), entries(11, 12, 1)).lastIndex());
  }

  @Test
  void voidEntriesStayOnDiskUntilARecordReplacesThem() {
    var disk = new MemoryLog();
    disk.append(List.of(entries(6, 7, 1), state(1, 5, 5, 1), entries(8, 8, 1)));
    for (int start = 0; start < 2; start++) {
      RaftLogs logs = disk.open();
      logs.region(1).start(6, 2, Configuration.EMPTY, () -> null);
      assertEquals(6, logs.region(1).lastIndex());
      logs.release();
      disk.deleteOldest(3);
    }
  }

  @Test
  void aTruncationWithoutATermRemovesNoLaterEntry() {
    assertEquals(9, start(6, 1, entries(4, 9, 1), state(1, 7, 5, 0)).lastIndex());
  }

  @Test
  void aLogThatLacksEntriesAfterTheAppliedOneIsRefused() {
    assertThrows(CorruptException.class, () -> start(5, 1, entries(8, 9, 1), state(1, 5, 5, 1)));
    assertThrows(CorruptException.class, () -> start(5, 1, entries(8, 9, 1), state(2, 9, 5, 1)));
    assertThrows(CorruptException.class, () -> start(4, 1, state(2, 5, 5, 1)));
  }

  private static RegionLog start(long applied, long appliedTerm, EngineLog.Record... records) {
    var disk = new MemoryLog();
    disk.append(List.of(records));
    RegionLog log = disk.open().region(1);
    log.start(applied, appliedTerm, Configuration.EMPTY, () -> null);
    return log;
  }

  private static EngineLog.Record entries(long first, long last, long term) {
    return EntriesRecord.encode(1, LongStream.rangeClosed(first, last)
        .mapToObj(index -> new LogEntry(term, index, LogEntry.Kind.DATA, new byte[0])).toList());
  }

  private static EngineLog.Record state(long term, long commit, long truncatedIndex, long truncatedTerm) {
    return new StateRecord(1, new HardState(term, 0, commit), truncatedIndex, truncatedTerm).encode();
  }
}
