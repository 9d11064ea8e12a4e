package nokv.engine.lsm.space;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.zip.Deflater;
import nokv.api.ColumnFamily;
import nokv.api.DiskFullException;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.ForwardingVfs;
import nokv.spi.Vfs;
import nokv.spi.Vfs.Mode;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;
import nokv.testkit.ManualClock;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: each class of writers leaves its floor, and the ballast follows. Method: a ledger without an engine. */
final class DiskLedgerTest {
  private static final int RESERVE = 1 << 20;

  private final MemVfs disk = MemVfs.plain();
  private final FakeStore store = new FakeStore();
  private final ManualClock clock = new ManualClock();
  private final Environment environment = clock.environment(Runnable::run, Runnable::run, 1);

  DiskLedgerTest() {
    disk.createDirectories("db");
    store.dataBytes = 1L << 30;
  }

  private DiskLedger open(Vfs files, long maxReserve) {
    var directory = new StoreDirectory(files, "db");
    Ballast.prepareOpening(directory);
    var ledger = new DiskLedger(environment, directory, maxReserve, store);
    ledger.review();
    return ledger;
  }

  private DiskLedger openWithFree(long bytes) {
    DiskLedger ledger = open(disk, RESERVE);
    leaveFree(bytes);
    ledger.onTimer();
    return ledger;
  }

  private void leaveFree(long bytes) {
    long much = 1L << 40;
    disk.capacity(much);
    disk.capacity(much - disk.freeBytes("db") + bytes);
  }

  private long ballastBytes() {
    return disk.exists("db/RESERVE") ? VfsFiles.size(disk, "db/RESERVE") : 0;
  }

  /** Fails if an admitted append finds no space. */
  private long appendUntilRefused(DiskLedger ledger, DiskWriter writer) {
    try (VfsFile log = disk.open("db/" + writer, Vfs.Mode.CREATE)) {
      try {
        while (true) {
          if (!ledger.chargeAtOnce(4096)) ledger.charge(writer, 4096, 4096);
          log.write(log.size(), MemorySegment.ofArray(new byte[4096]));
          ledger.settle();
        }
      } catch (DiskFullException e) {
        return log.size();
      }
    }
  }

  @Test
  void eachClassWritesDownToItsFloorAndNoneMeetsTheEndOfTheDisk() {
    store.memtableBytes = RESERVE / 8;
    DiskLedger ledger = openWithFree(4 * RESERVE);
    for (DiskWriter writer : List.of(DiskWriter.NEW_DATA, DiskWriter.REMOVAL, DiskWriter.DELETE, DiskWriter.UPKEEP)) {
      assertTrue(appendUntilRefused(ledger, writer) > 0, writer.toString());
      assertEquals((double) writer.floor(RESERVE, store.memtableBytes), (double) ledger.availableBytes(), 8192,
          writer.toString());
      assertTrue(ledger.isFull() && store.hasTimer);
      assertEquals(writer == DiskWriter.NEW_DATA, ballastBytes() == RESERVE, writer.toString());
    }
    assertEquals(1, environment.metrics().counter("write.reserve_spent").getCount());
    leaveFree(4 * RESERVE);
    ledger.onTimer();
    assertEquals(RESERVE, ballastBytes());
    assertEquals(List.of(DiskWriter.values()), ledger.admittedWriters());
    assertEquals(List.of("disk-free", "disk-full"),
        environment.events().after(0).stream().map(EventLog.Event::kind).toList());
  }

  @Test
  void aDiskThatFillsAgainAndAgainIsReportedAsOneProblem() {
    DiskLedger ledger = openWithFree(0);
    for (int second = 0; second < 20; second++) {
      leaveFree(0);
      assertThrows(DiskFullException.class, () -> ledger.charge(DiskWriter.NEW_DATA, 100, 100));
      leaveFree(4 * RESERVE);
      assertTrue(ledger.onTimer());
      assertFalse(ledger.isFull());
      clock.advance(Duration.ofSeconds(1));
    }
    assertEquals(1, countEvents("disk-free"));
    clock.advance(Duration.ofSeconds(30));
    ledger.onTimer();
    assertEquals(2, countEvents("disk-free"));
    assertFalse(ledger.onTimer());
  }

  @Test
  void onlyARemovalIsAdvisedToRemoveLess() {
    DiskLedger ledger = openWithFree(0);
    for (DiskWriter writer : List.of(DiskWriter.NEW_DATA, DiskWriter.REMOVAL, DiskWriter.DELETE, DiskWriter.UPKEEP)) {
      var refusal = assertThrows(DiskFullException.class, () -> ledger.charge(writer, RESERVE, RESERVE));
      assertEquals(writer == DiskWriter.REMOVAL || writer == DiskWriter.DELETE,
          String.valueOf(refusal.getMessage()).contains("Remove less"), writer.toString());
    }
  }

  private long countEvents(String kind) {
    return environment.events().after(0).stream().filter(event -> event.kind().equals(kind)).count();
  }

  @Test
  void theBallastServesRemovalsWhenAnotherProgramHasTakenTheRest() {
    DiskLedger ledger = openWithFree(0);
    assertEquals(0, appendUntilRefused(ledger, DiskWriter.NEW_DATA));
    assertEquals(RESERVE, ballastBytes());
    assertTrue(appendUntilRefused(ledger, DiskWriter.REMOVAL) > RESERVE / 3);
    leaveFree(0);
    open(disk, RESERVE);
    assertTrue(disk.freeBytes("db") > 0, "the next opening has its part");
  }

  @Test
  void parallelJobsDoNotCountOnTheSameSpace() {
    DiskLedger ledger = openWithFree(10 * RESERVE);
    try (var _ = ledger.reserve(DiskWriter.LARGE_JOB, 6 * RESERVE, 6 * RESERVE)) {
      assertNull(ledger.tryReserve(DiskWriter.LARGE_JOB, 6 * RESERVE, 6 * RESERVE));
      assertThrows(DiskFullException.class, () -> ledger.reserveForImport(6 * RESERVE));
      assertTrue(ledger.needsFreeing() && !ledger.isFull());
    }
    Objects.requireNonNull(ledger.tryReserve(DiskWriter.LARGE_JOB, 6 * RESERVE, 6 * RESERVE)).close();
  }

  @Test
  void aFlushWaitsForTheSpaceOfReplacedTables() {
    DiskLedger ledger = openWithFree(10 * RESERVE);
    try (var job = ledger.reserve(DiskWriter.LARGE_JOB, 9 * RESERVE, 9 * RESERVE)) {
      job.onWritten(9 * RESERVE);
      leaveFree(0);
      store.obsoleteBytes = 9 * RESERVE;
    }
    assertThrows(DiskFullException.class, () -> ledger.reserve(DiskWriter.FLUSH, 2 * RESERVE));
    // A reader may hold them for long, and the table may be much smaller than its memtable.
    for (int second = 0; second < 4; second++) ledger.onTimer();
    ledger.reserve(DiskWriter.FLUSH, 2 * RESERVE).close();
  }

  @Test
  void aCompactionDoesNotMakeTheDiskFullAndGivesUpIfItsSpaceIsTaken() {
    DiskLedger ledger = openWithFree(10 * RESERVE);
    try (var job = ledger.reserve(DiskWriter.LARGE_JOB, 9 * RESERVE, 9 * RESERVE)) {
      leaveFree(RESERVE / 2);
      job.onWritten(19 * RESERVE / 2);
      assertFalse(ledger.isFull());
      store.obsoleteBytes = 19 * RESERVE / 2;
    }
    assertFalse(ledger.isFull(), "a reader still holds the input");
    leaveFree(10 * RESERVE);
    try (var job = ledger.reserve(DiskWriter.LARGE_JOB, 9 * RESERVE, 9 * RESERVE)) {
      leaveFree(0);
      assertThrows(DiskFullException.class, () -> job.onWritten(4 * RESERVE));
      assertTrue(job.isExhausted());
    }
  }

  @Test
  void aQuotaEndsEvenIfAJobRunsAtEachCallOfTheTimer() {
    DiskLedger ledger = openUnderQuota();
    leaveFree(0);
    ledger.onNoSpace(DiskWriter.FLUSH, 0, new DiskFullException("quota"));
    leaveFree(4 * RESERVE);
    try (var _ = ledger.reserve(DiskWriter.FLUSH, 100)) {
      assertTrue(ledger.onTimer() && ledger.isFull());
    }
    assertFalse(ledger.isFull());
  }

  /** A staged snapshot keeps its reservation while its installation waits for a flush. */
  @Test
  void aQuotaEndsBesideAJobThatWaitsButNotBesideOneThatWrites() {
    DiskLedger ledger = openUnderQuota();
    try (var job = ledger.reserveForImport(1000)) {
      leaveFree(0);
      ledger.onNoSpace(DiskWriter.FLUSH, 0, new DiskFullException("quota"));
      leaveFree(4 * RESERVE);
      for (int second = 0; second < 3; second++) {
        job.onWritten(1);
        assertTrue(ledger.onTimer() && ledger.isFull());
      }
      ledger.onTimer();
      assertFalse(ledger.isFull());
    }
  }

  private DiskLedger openUnderQuota() {
    return open(new ForwardingVfs(disk) {
      @Override
      public long freeBytes(String path) {
        return 1L << 40;
      }
    }, RESERVE);
  }

  @Test
  void aQuotaEndsWhenTheBallastProvesThatNewDataFit() {
    DiskLedger ledger = openUnderQuota();
    leaveFree(0);
    assertTrue(ledger.onNoSpace(DiskWriter.REMOVAL, 100, new DiskFullException("quota")));
    for (long free : new long[] {RESERVE / 8, RESERVE, RESERVE}) {
      leaveFree(free);
      assertTrue(ledger.onTimer() && ledger.isFull());
      assertNotNull(ledger.warning());
    }
    leaveFree(4 * RESERVE);
    ledger.onTimer();
    assertFalse(ledger.isFull());
    assertEquals(RESERVE, ballastBytes());
  }

  /** A refusal looks like that of a quota if space has returned before the ledger measures the disk. */
  @ParameterizedTest
  @ValueSource(ints = {RESERVE / 4, RESERVE, 2 * RESERVE})
  void aSupposedQuotaEndsAlsoIfTheReportedSpaceIsTooLittleForNewData(int free) {
    DiskLedger ledger = openWithFree(free);
    ledger.onNoSpace(DiskWriter.FLUSH, 0, new DiskFullException("another program"));
    assertTrue(ledger.availableBytes() <= RESERVE);
    ledger.onTimer();
    assertEquals((double) RESERVE + free, (double) ledger.availableBytes(), 8192);
    assertEquals(RESERVE, ballastBytes());
    assertTrue(ledger.isFull());
  }

  @Test
  void theReserveShrinksWithTheStoreAndLimitsFilesOnlyWhileSpaceIsScarce() {
    DiskLedger ledger = open(disk, 64 << 20);
    assertEquals(16 << 20, ballastBytes());
    store.dataBytes = 64 << 20;
    ledger.review();
    assertEquals(RESERVE, ballastBytes());
    assertEquals(Long.MAX_VALUE, store.fileLimit);
    leaveFree(32 << 20);
    ledger.review();
    assertEquals(4 * RESERVE, ballastBytes());
    assertEquals(RESERVE / 2, store.fileLimit);
  }

  @Test
  void theBallastCannotBeCompressedEvenIfAnEarlierReleaseHasWrittenIt() {
    try (VfsFile zeros = disk.open("db/RESERVE", Vfs.Mode.CREATE)) {
      zeros.allocate(RESERVE);
    }
    open(disk, RESERVE);
    var content = new byte[RESERVE];
    try (VfsFile file = disk.open("db/RESERVE", Vfs.Mode.READ); var deflater = new Deflater()) {
      assertEquals(RESERVE, file.read(0, MemorySegment.ofArray(content)));
      deflater.setInput(content);
      deflater.finish();
      assertTrue(deflater.deflate(new byte[2 * RESERVE]) > RESERVE - 1024);
    }
  }

  @Test
  void withoutAReserveOnlyTheFileSystemRefusesAppends() {
    DiskLedger ledger = open(disk, 0);
    leaveFree(0);
    ledger.charge(DiskWriter.NEW_DATA, 100, 100);
    assertTrue(ledger.isFull());
    assertFalse(disk.exists("db/RESERVE"));
  }

  @Test
  void batchesAreClassedByWhatTheyDoToTheSpace() {
    assertEquals(DiskWriter.NEW_DATA, DiskWriter.of(put(0, 1)));
    assertEquals(DiskWriter.REMOVAL, DiskWriter.of(put(0, 1000).delete(0, new byte[1], 1, 0)));
    assertEquals(DiskWriter.NEW_DATA, DiskWriter.of(put(0, 10_000).delete(0, new byte[1], 1, 0)));
    EngineBatch marked = put(0, 10_000);
    marked.markAsRemoval();
    assertEquals(DiskWriter.REMOVAL, DiskWriter.of(marked));
    assertEquals(DiskWriter.DELETE, DiskWriter.of(new EngineBatch().delete(0, new byte[10_000], 1, 0)));
    assertEquals(DiskWriter.UPKEEP, DiskWriter.of(put(ColumnFamily.FEED.id(), 100)));
    assertEquals(DiskWriter.NEW_DATA, DiskWriter.of(put(ColumnFamily.STANDBY.id(), 10_000)));
  }

  private static EngineBatch put(int family, int bytes) {
    return new EngineBatch().put(family, new byte[1], 1, 0, 0, new byte[bytes]);
  }

  /** Method: the space of the ballast returns only when the test says so. */
  @Test
  void deletesGoOnWhereSpaceReturnsLate() {
    long[] delayed = {0};
    Vfs late = new ForwardingVfs(disk) {
      @Override
      public VfsFile open(String path, Mode mode) {
        return new ForwardingVfs.File(inner.open(path, mode)) {
          @Override
          public void truncate(long size) {
            withhold(() -> inner.truncate(size));
          }
        };
      }

      @Override
      public void delete(String path) {
        withhold(() -> inner.delete(path));
      }

      private void withhold(Runnable release) {
        long free = disk.freeBytes("db");
        release.run();
        delayed[0] += disk.freeBytes("db") - free;
        leaveFree(free);
      }
    };
    DiskLedger ledger = open(late, RESERVE);
    leaveFree(4 * RESERVE);
    ledger.onTimer();
    appendUntilRefused(ledger, DiskWriter.NEW_DATA);
    appendUntilRefused(ledger, DiskWriter.REMOVAL);
    assertTrue(ballastBytes() >= RESERVE / 4, "only a part is released while that is on its way");
    assertTrue(ledger.availableBytes() >= RESERVE);
    leaveFree(disk.freeBytes("db") + delayed[0]);
    ledger.onTimer();
    assertTrue(appendUntilRefused(ledger, DiskWriter.DELETE) > RESERVE / 4);
  }

  @Test
  void theBallastCountsOnlyWhatASyncHasAccepted() {
    Vfs refusing = new ForwardingVfs(disk) {
      @Override
      public VfsFile open(String path, Mode mode) {
        return new ForwardingVfs.File(inner.open(path, mode)) {
          @Override
          public void sync() {
            throw new VfsException(VfsException.Cause.NO_SPACE, "the server has no space", null);
          }
        };
      }
    };
    leaveFree(8 * RESERVE);
    assertTrue(open(refusing, RESERVE).isFull());
    assertEquals(0, ballastBytes());
  }
}
