package nokv.engine.lsm.space;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;
import nokv.api.DiskFullException;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.runtime.health.RecurringProblem;
import nokv.spi.EngineLog;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import org.jspecify.annotations.Nullable;

/*
 * How a store keeps its disk from filling up
 *
 * Freeing space takes space: a delete is logged and flushed, and a job frees its inputs only at its end. So every
 * writer asks this ledger first, and must leave the floor of its class (`DiskWriter`) to the classes below it:
 *
 *   available = free and returning space (`FreeSpace`) + ballast - what admitted appends and snapshots will still write
 *
 * - An append is charged for its log record and for its later table. While there is ample space, that is one
 *   comparison.
 * - A job reserves its worst case, so parallel jobs never count on the same space. Its output replaces its input, and
 *   therefore does not lower `available`. If appends or another program take the space meanwhile, the job gives up.
 * - The ballast shrinks when an admitted writer needs its space, and grows again when there is enough (`Reserve`).
 */

/** The account of a store's disk space. Thread-safe; a method waits for the disk only if its comment says so. */
public final class DiskLedger {
  /** Space is scarce below this many times the largest reserve. */
  private static final int SCARCE_RESERVES = 32;
  /** A shortage lasts for this many calls of {@link #onTimer} after a write or a job did not fit. */
  private static final int SHORTAGE_PERIODS = 2;

  /** The engine as the ledger sees it. Sizes are bytes. No method may wait for a job or a commit. */
  public interface Store {
    /** Returns the size of the tables and the value store. */
    long dataBytes();

    long logBytes();

    long memtableBytes();

    /** Returns the size of the replaced tables that are not deleted yet. */
    long obsoleteBytes();

    /** Makes sure that {@link #onTimer} is called soon. */
    void startTimer();

    /** Receives {@link #maxFileBytes} at each review. */
    void limitFiles(long bytes);
  }

  private final StoreDirectory directory;
  private final long maxReserveBytes;
  private final Store store;
  /** The sum of all admitted appends, and of those that are written. Only the commit leader changes them. */
  private final AtomicLong charged = new AtomicLong();
  private final AtomicLong settled = new AtomicLong();
  /** The value of {@link #charged} up to which appends need no new measurement. */
  private volatile long chargeLimit;
  private volatile Balance balance = new Balance(0, 0, 0, 0, 0, false, false);
  private volatile int shortagePeriods;
  /** The largest refused write that does not fit yet, although the disk is not full; 0 = none. */
  private volatile long refusedBytes;

  /** Guards all that follows. Its holder may wait for the disk. */
  private final ReentrantLock lock = new ReentrantLock();
  private final Ballast ballast;
  private final FreeSpace free;
  private final List<Reservation> reservations = new ArrayList<>();
  private final Reserve reserve;
  private final RecurringProblem problem;
  /** True from a call of {@link #onTimer} until a quota is probed, which must wait until no job writes. */
  private boolean isProbeDue;
  /**
   * The output of jobs that have just ended, fading with time. It stands for their inputs, which readers may still
   * hold.
   */
  private long replacedBytes;

  /** @param maxReserveBytes 0 = no ballast, and appends go on until the file system refuses them */
  public DiskLedger(Environment environment, StoreDirectory directory, long maxReserveBytes, Store store) {
    this.directory = directory;
    this.maxReserveBytes = maxReserveBytes;
    this.store = store;
    ballast = new Ballast(directory);
    free = new FreeSpace(directory, store, ballast);
    reserve = new Reserve(environment, ballast, free, maxReserveBytes);
    problem = new RecurringProblem(environment.events(), environment.clock(), EventLog.Level.ERROR, "disk-full",
        "disk-free");
  }

  // The state

  /** Returns true if new data are refused. Freeing space then goes before all other work. */
  public boolean isFull() {
    return balance.isFull();
  }

  /** Returns true if the disk is full, or a write or a job has lately not fitted. */
  public boolean needsFreeing() {
    return isFull() || shortagePeriods > 0;
  }

  /** Returns true if so little is left that no job should trade space for speed. */
  public boolean isScarce() {
    return balance.isScarce();
  }

  /** Returns what a job of a class could reserve now; negative if that much is missing. */
  public long roomForJob(DiskWriter writer) {
    return balance.roomForJob(writer);
  }

  /** Returns what appends of a class could still take; negative if that much is missing. */
  public long roomForAppends(DiskWriter writer) {
    return balance.roomForAppends(writer);
  }

  /** Returns true if a write is too small to matter beside the reserve. */
  public boolean isTiny(long bytes) {
    return bytes <= balance.reserve() / 256;
  }

  /** Returns the state for a replicator. */
  public EngineLog.Space space() {
    Balance now = balance;
    if (!now.isFull()) return EngineLog.Space.ENOUGH;
    if (now.available() > now.floor(DiskWriter.LARGE_JOB)) return EngineLog.Space.LOW;
    return now.available() - now.floor(DiskWriter.REMOVAL) > now.reserve() / 4
        ? EngineLog.Space.RESERVE
        : EngineLog.Space.LAST_RESERVE;
  }

  /** Returns the size at which a memtable is sealed; {@code Long.MAX_VALUE} = the space sets no limit. */
  public long maxMemtableBytes() {
    return partOfReserve(DiskWriter.MEMTABLES_PER_RESERVE);
  }

  /** Returns the size at which a table or a segment ends; {@code Long.MAX_VALUE} = the space sets no limit. */
  public long maxFileBytes() {
    return partOfReserve(Reserve.FILES_PER_RESERVE);
  }

  private long partOfReserve(int parts) {
    Balance now = balance;
    return now.isScarce() && maxReserveBytes > 0 ? now.reserve() / parts : Long.MAX_VALUE;
  }

  /** Returns the size of the tables and the value store. */
  public long dataBytes() {
    return store.dataBytes();
  }

  /** Returns the available space, as of the last measurement. */
  public long availableBytes() {
    return Math.max(0, balance.available());
  }

  /** Measures the disk, and changes no file. Waits for the disk. */
  public void refresh() {
    lock.lock();
    try {
      measure();
    } finally {
      lock.unlock();
    }
  }

  /** Returns the classes that may write now. */
  public List<DiskWriter> admittedWriters() {
    Balance now = balance;
    return Stream.of(DiskWriter.values()).filter(writer -> now.roomForAppends(writer) > 0).toList();
  }

  /** Returns a sentence for the operator; null = all writes fit. */
  public @Nullable String warning() {
    Balance now = balance;
    if (now.isFull())
      return "the disk is full; only deletes and pops are accepted. " + describe(now, now.resumeBytes());
    long refused = refusedBytes;
    return refused > 0 ? "the disk has no space for a write of " + refused + " bytes" : null;
  }

  private String describe(Balance now, long neededBytes) {
    return directory.path() + " has " + Math.max(0, now.available()) + " bytes available, and needs " + neededBytes
        + "; if df shows more, check the quota";
  }

  // Appends. Only the commit leader calls these.

  /** Returns true if an append of any class fits without a new measurement. */
  public boolean fitsAtOnce(long bytes) {
    return charged.getPlain() + 2 * bytes <= chargeLimit;
  }

  /** Charges an append and returns true, if it {@link #fitsAtOnce}. */
  public boolean chargeAtOnce(long bytes) {
    if (!fitsAtOnce(bytes)) return false;
    charged.setRelease(charged.getPlain() + 2 * bytes);
    return true;
  }

  /**
   * Charges an append by a new measurement. Waits for the disk.
   *
   * @param tableBytes the part of {@code bytes} that a flush will write again
   * @throws DiskFullException it does not fit above the floor of its class
   */
  public void charge(DiskWriter writer, long bytes, long tableBytes) {
    lock.lock();
    try {
      measure();
      long cost = bytes + tableBytes;
      if (cost > balance.roomForAppends(writer) && maxReserveBytes > 0) throw refuse(writer, bytes, cost);
      release(bytes);
      if (awaitsSpace(cost)) throw refuse(writer, bytes, cost);
      charged.setRelease(charged.getPlain() + cost);
      measure();
    } finally {
      lock.unlock();
    }
  }

  private DiskFullException refuse(DiskWriter writer, long bytes, long cost) {
    Balance now = balance;
    String figures = describe(now, now.available() - now.roomForAppends(writer) + cost);
    String text = "no space for a write of " + bytes + " bytes: " + figures + ". ";
    if (writer == DiskWriter.NEW_DATA && !now.isFull()) refusedBytes = Math.max(refusedBytes, bytes);
    text += writer == DiskWriter.REMOVAL || writer == DiskWriter.DELETE
        ? "Removals take space before they free any. Remove less at a time, or try again in some seconds"
        : "Free some space or remove data; writes then resume";
    reportRefusal(text);
    return new DiskFullException(text);
  }

  private void reportRefusal(String text) {
    problem.onPresent(text);
    onShortage();
  }

  /** Called when the charged appends are in their files, so that the next measurement includes them. */
  public void settle() {
    settled.setRelease(charged.getPlain());
  }

  // Jobs

  /**
   * Reserves space for a job whose output replaces its input. Waits for the disk.
   *
   * @param expectedBytes must fit; 0 = the job is worth a try if there is any room
   * @param worstBytes is reserved, as far as it fits
   * @return null if the job does not fit
   */
  public @Nullable Reservation tryReserve(DiskWriter writer, long expectedBytes, long worstBytes) {
    return tryReserve(writer, expectedBytes, worstBytes, false);
  }

  /**
   * Reserves as much of its worst case as fits, for a job whose output may be much smaller. Waits for the disk.
   *
   * @throws DiskFullException there is no room at all
   */
  public Reservation reserve(DiskWriter writer, long worstBytes) {
    return reserve(writer, 0, worstBytes);
  }

  /**
   * Like {@link #tryReserve}.
   *
   * @throws DiskFullException the job does not fit
   */
  public Reservation reserve(DiskWriter writer, long expectedBytes, long worstBytes) {
    return require(tryReserve(writer, expectedBytes, worstBytes, false), writer, expectedBytes);
  }

  /**
   * Reserves space for a job that brings data from elsewhere. Waits for the disk.
   *
   * @param bytes 0 = not known
   * @throws DiskFullException they do not fit
   */
  public Reservation reserveForImport(long bytes) {
    // An idle store may not have adapted its files to the space yet.
    review();
    return require(tryReserve(DiskWriter.LARGE_JOB, bytes, bytes, true), DiskWriter.LARGE_JOB, bytes);
  }

  private Reservation require(@Nullable Reservation reservation, DiskWriter writer, long bytes) {
    if (reservation == null) throw noSpaceForJob(writer, bytes);
    return reservation;
  }

  private DiskFullException noSpaceForJob(DiskWriter writer, long bytes) {
    Balance now = balance;
    return new DiskFullException("no space for " + bytes + " bytes of tables: "
        + describe(now, now.floor(writer) + bytes) + ". Free some space or remove data, and try again");
  }

  private @Nullable Reservation tryReserve(DiskWriter writer, long expectedBytes, long worstBytes, boolean adds) {
    lock.lock();
    try {
      measure();
      long room = Math.max(0, writer == DiskWriter.FLUSH ? balance.unused() : balance.roomForJob(writer));
      // Replaced tables are about to make room for such a flush, which might meet the end of the disk now.
      boolean isEarly = writer == DiskWriter.FLUSH && worstBytes > room && worstBytes <= balance.available();
      if (expectedBytes > room || isEarly || (room == 0 && worstBytes > 0 && writer != DiskWriter.FLUSH)) {
        onShortage();
        return null;
      }
      var reservation = new Reservation(writer, writer == DiskWriter.FLUSH ? worstBytes : Math.min(worstBytes, room),
          adds);
      reservations.add(reservation);
      measure();
      release(0);
      if (!awaitsSpace(balance.reserved())) return reservation;
      reservations.remove(reservation);
      measure();
      onShortage();
      return null;
    } finally {
      lock.unlock();
    }
  }

  /** Returns true if a small file that replaces another can be written now. Waits for the disk. */
  public boolean makeRoom(long bytes) {
    lock.lock();
    try {
      measure();
      if (bytes > balance.roomForJob(DiskWriter.FLUSH)) return false;
      release(bytes);
      return !awaitsSpace(bytes);
    } finally {
      lock.unlock();
    }
  }

  /** Called when a job that is due does not fit. Jobs that free space then go first. */
  public void onShortage() {
    shortagePeriods = SHORTAGE_PERIODS;
    store.startTimer();
  }

  /** The space of one job. Used by one thread at a time; its methods wait for the disk. */
  public final class Reservation implements AutoCloseable {
    private final DiskWriter writer;
    private final long bytes;
    /** True if its output replaces nothing. */
    private final boolean adds;
    private volatile long written;
    /** True if the job has begun or has written since the last call of {@link #onTimer}. */
    private volatile boolean isActive = true;
    private long measuredAt;
    private boolean isExhausted;

    private Reservation(DiskWriter writer, long bytes, boolean adds) {
      this.writer = writer;
      this.bytes = bytes;
      this.adds = adds;
    }

    /**
     * Counts bytes that the job has written.
     *
     * @throws DiskFullException the space has fallen to the floor of the job, which must give up
     */
    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread at a time
    public void onWritten(long more) {
      written += more;
      isActive = true;
      Balance last = balance;
      long step = Math.max(last.reserve() / 32, (last.unused() - last.floor(writer)) / 4);
      if (writer == DiskWriter.FLUSH || written - measuredAt < step) return;
      measuredAt = written;
      lock.lock();
      try {
        measure();
        isExhausted = balance.unused() < balance.floor(writer);
        if (isExhausted) {
          onShortage();
          throw noSpaceForJob(writer, written);
        }
        if (writer == DiskWriter.FREEING_JOB) release(0);
      } finally {
        lock.unlock();
      }
    }

    private long unwritten() {
      return Math.max(0, bytes - written);
    }

    /** Returns true if {@link #onWritten} has ended the job. */
    public boolean isExhausted() {
      return isExhausted;
    }

    /** Call it when the job has replaced its input, or has deleted its output. */
    @Override
    public void close() {
      lock.lock();
      try {
        if (!reservations.remove(this)) return;
        if (!adds) replacedBytes += written;
        measure();
        probeQuota();
      } finally {
        lock.unlock();
      }
    }
  }

  /** Returns true if the disk is full, and a path seems to be on it, by its free space. Waits for the disk. */
  public boolean isFullAt(String path) {
    refresh();
    Vfs vfs = directory.vfs();
    return isFull() && Math.abs(vfs.freeBytes(path) - vfs.freeBytes(directory.path())) < balance.reserve();
  }

  // Failures

  /**
   * Called when the file system has had no space for a write, because another program or a quota has taken it. Waits
   * for the disk.
   *
   * @return true if a writer of this class got space from the ballast, so that the write is worth another attempt
   */
  public boolean onNoSpace(DiskWriter writer, long bytes, RuntimeException cause) {
    lock.lock();
    try {
      reportRefusal(
          (bytes == 0 ? "a write" : "a write of " + bytes + " bytes") + " was refused: " + cause.getMessage());
      free.onRefused(bytes + balance.reserve() / Reserve.FILES_PER_RESERVE);
      measure();
      if (!isFull()) refusedBytes = Math.max(refusedBytes, bytes);
      return bytes <= balance.roomForAppends(writer) && release(bytes);
    } finally {
      lock.unlock();
    }
  }

  /** Returns the exception for the caller of a job that had no space, otherwise null. Waits for the disk. */
  public @Nullable DiskFullException onJobFailure(Throwable failure) {
    Throwable cause = failure instanceof DiskFullException ? failure.getCause() : failure;
    if (!(cause instanceof VfsException refusal && refusal.kind() == VfsException.Cause.NO_SPACE)) {
      return failure instanceof DiskFullException full ? full : null;
    }
    onNoSpace(DiskWriter.FLUSH, 0, refusal);
    return new DiskFullException("no disk space for a table; writes resume when there is space again. "
        + refusal.getMessage(), refusal);
  }

  // Measurements

  /** Called about every second while the store is written, or this has returned true. Waits for the disk. */
  @SuppressWarnings("NonAtomicVolatileUpdate") // a lost shortage is reported again
  public boolean onTimer() {
    lock.lock();
    try {
      if (shortagePeriods > 0) shortagePeriods--;
      replacedBytes = Math.min(replacedBytes, store.obsoleteBytes()) / 2;
      isProbeDue = free.hasQuota();
      free.onTimer();
      review();
      for (Reservation each : reservations) each.isActive = false;
      return needsFreeing() || problem.isOpen();
    } finally {
      lock.unlock();
    }
  }

  /** Measures the disk, and adjusts the reserve. Called at the opening and after each job. Waits for the disk. */
  public void review() {
    lock.lock();
    try {
      measure();
      probeQuota();
      if (!isFull()) free.forgetQuota();
      reserve.resize(balance, dataBytes());
      measure();
      // A failed attempt takes all space for a moment, in which a job would fail.
      if (!free.hasQuota() && reservations.isEmpty()) reserve.refill(balance);
      measure();
      store.limitFiles(maxFileBytes());
      if (isFull() || refusedBytes <= balance.roomForAppends(DiskWriter.NEW_DATA) / 2) refusedBytes = 0;
      if (!isFull() && refusedBytes == 0) problem.onAbsent("the disk has space again; writes are accepted");
    } finally {
      lock.unlock();
    }
  }

  private void probeQuota() {
    // A probe takes all space for a moment, in which a job would fail. But a job may itself wait for the probe.
    if (!isProbeDue || reservations.stream().anyMatch(each -> each.isActive)) return;
    isProbeDue = false;
    reserve.probeQuota(balance);
    measure();
  }

  /** Returns true if so many bytes fit only when the space of the ballast has returned. */
  private boolean awaitsSpace(long bytes) {
    if (free.returningBytes() == 0) return false;
    measure();
    long beside = balance.unused() - ballast.bytes() - balance.reserve() / Reserve.FILES_PER_RESERVE;
    return free.returningBytes() > 0 && bytes > beside;
  }

  /** Shrinks the ballast until the reservations and so many further bytes fit. Returns true if it has shrunk. */
  private boolean release(long bytes) {
    long needed = bytes;
    // A large job gives up before it reaches the ballast.
    for (Reservation each : reservations) if (each.writer != DiskWriter.LARGE_JOB) needed += each.unwritten();
    return reserve.release(balance, needed);
  }

  private void measure() {
    assert lock.isHeldByCurrentThread();
    // Read before the disk: what is written meanwhile then counts twice, rather than not at all.
    long measured = settled.get();
    long reserved = 0;
    long jobsNet = Math.min(replacedBytes, store.obsoleteBytes());
    for (Reservation each : reservations) {
      reserved += each.unwritten();
      jobsNet += each.adds ? -each.unwritten() : each.written;
    }
    long freeBytes = free.measure();
    long charges = charged.get();
    long unused = freeBytes + ballast.bytes() - (charges - measured);
    long available = unused + jobsNet + free.returningBytes();
    long reserveBytes = reserve.bytes(balance, unused);
    var now = new Balance(unused, reserved, available, reserveBytes, store.memtableBytes(), false, false);
    boolean full = available < (balance.isFull() ? now.resumeBytes() : now.floor(DiskWriter.NEW_DATA));
    balance = new Balance(unused, reserved, available, reserveBytes, now.memtables(), full,
        full || available / SCARCE_RESERVES < maxReserveBytes);
    if (full) store.startTimer();
    long beside = unused - ballast.bytes() - reserved - reserveBytes / Reserve.FILES_PER_RESERVE;
    // The disk is measured again after a quarter of the room is used, so a replicator never sees far too much room.
    chargeLimit = full ? -1 : charges + Math.min((available - now.floor(DiskWriter.NEW_DATA)) / 4, beside);
  }
}
