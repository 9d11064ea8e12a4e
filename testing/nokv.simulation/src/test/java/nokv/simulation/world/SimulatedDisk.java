package nokv.simulation.world;

import static nokv.simulation.world.World.MICRO;
import static nokv.simulation.world.World.MILLI;

import java.lang.foreign.MemorySegment;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import nokv.spi.ForwardingVfs;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.vfs.MemVfs;
import org.jspecify.annotations.Nullable;

/**
 * A disk whose operations take time and can fail. A sync takes effect at its end, so a power cut before that may lose
 * any part of its data. The disk also checks that no file is synced again after a failure, or by an event loop.
 */
public final class SimulatedDisk {
  /** All but the last change a disk. {@code CREATE} includes links and directories. */
  public enum Operation {
    WRITE, SYNC, RENAME_OR_DELETE, CREATE, RESIZE, READ
  }

  private record Write(String path, long position, MemorySegment bytes) {}

  /** Something that happens instead of a later operation. */
  private static final class Trap {
    final @Nullable Operation operation;
    final Consumer<String> action;
    int skipped;

    Trap(@Nullable Operation operation, int skipped, Consumer<String> action) {
      this.operation = operation;
      this.skipped = skipped;
      this.action = action;
    }

    boolean awaits(Operation next) {
      return operation == null ? next != Operation.READ : operation == next;
    }
  }

  /** Called by a task that is about to change the disk. It may block. */
  public BiConsumer<Operation, String> onOperation = (operation, path) -> {};
  /** Called when an operation finds the disk full. */
  public Consumer<VfsException> onNoSpace = refusal -> {};
  /** True once a process has started on it. */
  public boolean hasStore;
  /** How long the space of deleted and shortened files is missing on a limited disk, as on ZFS and btrfs. */
  public long spaceDelayNanos;
  /**
   * True if a lack of space for the file RESERVE shows only at its sync, as on NFS. A failed sync of any other file
   * stops the store, which {@link #interrupt} covers.
   */
  public boolean refusesAtSync;
  private final World world;
  private final long syncNanos;
  /** One in so many reads misses the page cache; 0 = none. */
  private final int coldReads;
  private MemVfs files;
  private long capacity = Long.MAX_VALUE;
  /** The space that has not returned yet. */
  private long delayedBytes;
  private long mountNanos;
  private long slowSyncNanos;
  private int stalls;
  private boolean wasLimited;
  private boolean wasInterrupted;
  private @Nullable Trap trap;
  /** Set while {@link #onOperation} runs for it. */
  private @Nullable Write nextWrite;

  public SimulatedDisk(World world, long syncNanos, int coldReads) {
    this.world = world;
    this.syncNanos = syncNanos;
    this.coldReads = coldReads;
    files = MemVfs.strict(world.random.nextLong());
  }

  public boolean isWriting() {
    return nextWrite != null;
  }

  /**
   * Returns a fast disk without faults that has the same files and unsynced changes, and a random prefix of the write
   * that is about to begin.
   */
  public SimulatedDisk copyInto(World other) {
    var copy = new SimulatedDisk(other, 0, 0);
    copy.files = files.afterProcessCrash();
    copy.free();
    if (!(nextWrite instanceof Write write) || !copy.files.exists(write.path)) return copy;
    try (VfsFile file = copy.files.open(write.path, Vfs.Mode.READ_WRITE)) {
      // Many records are small, so short prefixes matter as much as long ones.
      file.write(write.position, write.bytes.asSlice(0, world.between(1, write.bytes.byteSize() + 1) - 1));
    }
    return copy;
  }

  // Faults

  /** Keeps each unsynced part with a probability. The process must have ended. */
  public void losePower(double survival) {
    files = files.afterPowerLoss(survival);
  }

  /** Closes the files of a process that has ended. What it has not synced remains at risk. */
  public void unmount() {
    nextWrite = null;
    files = files.afterProcessCrash();
  }

  /** Adds this time to each sync; a negative one takes that back. */
  public void slowDown(long nanos) {
    slowSyncNanos += nanos;
  }

  /** Completes no operation until the result has run. */
  public Runnable stall() {
    stalls++;
    return () -> {
      stalls--;
      world.locks.signal(this);
    };
  }

  /** Leaves so many bytes free. The space of deleted files can be used again. */
  public void limit(long freeBytes) {
    setCapacity(usedBytes() + freeBytes);
    wasLimited = true;
  }

  private void setCapacity(long bytes) {
    capacity = bytes;
    files.capacity(bytes == Long.MAX_VALUE ? bytes : Math.max(0, bytes - delayedBytes));
  }

  private void release(Runnable operation) {
    if (spaceDelayNanos == 0 || capacity == Long.MAX_VALUE) {
      operation.run();
      return;
    }
    long before = usedBytes();
    operation.run();
    long freed = Math.max(0, before - usedBytes());
    delay(freed);
    world.after(world.between(spaceDelayNanos / 2, spaceDelayNanos), () -> delay(-freed));
  }

  private void delay(long bytes) {
    delayedBytes += bytes;
    setCapacity(capacity);
  }

  /** Leaves room for flushes, but not for a copy of all data. */
  public void shrink() {
    limit(world.between(5, 60) * usedBytes() / 100);
  }

  public long usedBytes() {
    long much = 1L << 40;
    files.capacity(much);
    long used = much - files.freeBytes("/");
    setCapacity(capacity);
    return used;
  }

  /** Fails every operation that needs space. */
  public void fill() {
    setCapacity(0);
    wasLimited = true;
  }

  /** Returns true if no further byte fits. */
  public boolean givesNoSpace() {
    return files.freeBytes("/") == 0;
  }

  /** Returns true if it has ever had little space. */
  public boolean wasLimited() {
    return wasLimited;
  }

  public void free() {
    setCapacity(Long.MAX_VALUE);
  }

  /**
   * Interrupts a later operation: a write stores a random prefix, any other has no effect. It fails with an I/O error,
   * unless the action has ended its process. Replaces an earlier trap.
   *
   * @param operation null = any that changes the disk
   * @param action receives a description of the operation
   * @return removes the trap
   */
  public Runnable interrupt(@Nullable Operation operation, int skipped, Consumer<String> action) {
    var set = new Trap(operation, skipped, action);
    trap = set;
    return () -> {
      if (set.equals(trap)) trap = null;
    };
  }

  // Operations

  /** Returns the file system for a process that starts. */
  public Vfs mount() {
    mountNanos = world.now();
    return new ForwardingVfs(files) {
      @Override
      public VfsFile open(String path, Mode mode) {
        if (mode == Mode.CREATE) begin(Operation.CREATE, path);
        return new TimedFile(inner.open(path, mode));
      }

      @Override
      public void createDirectories(String directory) {
        if (!inner.exists(directory)) begin(Operation.CREATE, directory);
        inner.createDirectories(directory);
      }

      @Override
      public void link(String existing, String link) {
        begin(Operation.CREATE, link);
        inner.link(existing, link);
      }

      @Override
      public void delete(String path) {
        begin(Operation.RENAME_OR_DELETE, path);
        release(() -> inner.delete(path));
      }

      @Override
      public void rename(String from, String to) {
        begin(Operation.RENAME_OR_DELETE, from + " to " + to);
        inner.rename(from, to);
      }

      @Override
      public void syncDirectory(String directory) {
        begin(Operation.SYNC, directory);
        inner.syncDirectory(directory);
      }
    };
  }

  private void begin(Operation operation, String path) {
    begin(operation, path, null, () -> {});
  }

  /** @param onInterrupt runs if the operation is interrupted */
  private void begin(Operation operation, String path, @Nullable Write write, Runnable onInterrupt) {
    Fiber fiber = Fiber.require();
    if (operation == Operation.SYNC) {
      if (fiber.kind == Fiber.Kind.EVENT_LOOP) {
        world.fail("an event loop of " + fiber.process + " syncs " + path, new IllegalStateException());
      }
      long usual = slowSyncNanos + syncNanos;
      if (usual > 0) Fiber.sleep(usual / 2 + world.random.nextLong(world.oneIn(100) ? 4 * usual : usual));
    } else if (syncNanos > 0 && world.oneIn(8)) {
      Fiber.sleep(world.between(10 * MICRO, MILLI));
    }
    awaitStall();
    nextWrite = write;
    onOperation.accept(operation, path);
    nextWrite = null;
    if (operation != Operation.WRITE) world.detail(fiber.process, operation + " " + path);
    springTrap(operation, path, onInterrupt);
  }

  private void springTrap(Operation operation, String path, Runnable onInterrupt) {
    if (!(trap instanceof Trap set) || !set.awaits(operation) || set.skipped-- > 0) return;
    Fiber fiber = Fiber.require();
    trap = null;
    wasInterrupted = true;
    try {
      onInterrupt.run();
    } catch (VfsException full) {
      // The prefix is shorter then.
    }
    set.action.accept(operation + " " + path);
    fiber.process.stopIfHalted(fiber);
    throw new VfsException(VfsException.Cause.IO, "cannot " + operation + " " + path + ": simulated error", null);
  }

  private void awaitStall() {
    while (stalls > 0) world.locks.await(Fiber.require(), this);
  }

  private final class TimedFile extends ForwardingVfs.File {
    private boolean syncFailed;
    /** See {@link #refusesAtSync}. */
    private @Nullable VfsException hiddenRefusal;
    /** The last answer of {@link #isCached}; null = no reader has asked. */
    private @Nullable Boolean cached;

    TimedFile(VfsFile inner) {
      super(inner);
    }

    @Override
    public boolean isCached(long position, long length) {
      cached = !missesCache();
      return cached;
    }

    private boolean missesCache() {
      return coldReads != 0 && world.oneIn(coldReads);
    }

    @Override
    public int read(long position, MemorySegment target) {
      if (Fiber.require().observes) return inner.read(position, target);
      if (cached == null ? missesCache() && !SimulatedProcess.holdsRealMonitor() : !cached) {
        if (cached != null) cached = true;
        Fiber.sleep(world.between(50 * MICRO, 5 * MILLI));
        awaitStall();
      }
      springTrap(Operation.READ, path(), () -> {});
      return inner.read(position, target);
    }

    @Override
    public void truncate(long size) {
      begin(Operation.RESIZE, path());
      release(() -> inner.truncate(size));
    }

    @Override
    public void allocate(long size) {
      begin(Operation.RESIZE, path());
      reporting(() -> inner.allocate(size));
    }

    @Override
    public void write(long position, MemorySegment source) {
      begin(Operation.WRITE, path(), new Write(path(), position, source),
          () -> inner.write(position, source.asSlice(0, world.random.nextLong(source.byteSize() + 1))));
      reporting(() -> inner.write(position, source));
    }

    private void reporting(Runnable operation) {
      try {
        operation.run();
      } catch (VfsException e) {
        if (e.kind() != VfsException.Cause.NO_SPACE) throw e;
        // A process cannot know what its predecessor has released, and its opening cannot wait for that.
        if (world.now() - mountNanos >= spaceDelayNanos) onNoSpace.accept(e);
        if (!refusesAtSync || !path().endsWith("RESERVE")) throw e;
        hiddenRefusal = e;
      }
    }

    @Override
    public void sync() {
      if (syncFailed) world.fail(SimulatedProcess.current() + " syncs " + path() + " again after a failure");
      VfsException refusal = hiddenRefusal;
      hiddenRefusal = null;
      begin(Operation.SYNC, path(), null, () -> syncFailed = true);
      syncFailed = refusal != null;
      if (refusal != null) throw refusal;
      inner.sync();
    }

    @Override
    public void close() {
      if (hiddenRefusal != null && !wasInterrupted)
        world.fail(path() + " is closed without a sync, and has less than it seems");
      inner.close();
    }
  }
}
