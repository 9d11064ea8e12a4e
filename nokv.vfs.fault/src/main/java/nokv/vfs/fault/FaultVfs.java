package nokv.vfs.fault;

import com.codahale.metrics.MetricRegistry;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import org.jspecify.annotations.Nullable;

/**
 * File system that forwards to another one and injects faults by rule. Thread-safe. For a given order of operations,
 * the faults depend only on the seed.
 *
 * <p>Each operation tries the rules in order. A delay continues with the next rule; any other fault ends the operation.
 * A failed sync has lost its pages: like on Linux, a later sync of the same open file reports success without writing
 * anything. After a power cut, all operations fail.
 */
public final class FaultVfs implements Vfs {
  /** Exit code of a process whose power a rule cut. */
  public static final int POWER_CUT_EXIT_CODE = 86;

  private final Vfs inner;
  private final long seed;
  private final List<FaultRule> rules;
  private final MetricRegistry metrics;
  private final Consumer<String> onPowerCut;
  /** State that a power cut rolls back; null if no rule cuts the power. */
  private final @Nullable PowerCutUndoLog undoLog;
  /** Shared by all operations if power cuts are possible; the power cut holds it exclusively. */
  private final ReentrantReadWriteLock powerLock = new ReentrantReadWriteLock();
  private volatile boolean poweredOff;

  FaultVfs(Vfs inner, long seed, List<FaultRule> rules, MetricRegistry metrics, Consumer<String> onPowerCut) {
    this.inner = inner;
    this.seed = seed;
    this.rules = rules;
    this.metrics = metrics;
    this.onPowerCut = onPowerCut;
    this.undoLog = rules.stream().anyMatch(rule -> rule.action == FaultRule.Action.POWER_CUT)
        ? new PowerCutUndoLog(inner)
        : null;
  }

  /**
   * Wraps a file system, for tests. Closing the result closes {@code inner}.
   *
   * @param inner the file system to wrap
   * @param seed seed for probabilities and torn write lengths
   * @param rules the rules, as in the config file
   * @param metrics registry for the counters of injected faults
   * @param onPowerCut receives the message of a power cut, instead of the process ending; all operations fail
   *     afterwards
   * @return the file system
   * @throws nokv.api.ConfigException if a rule is invalid; the message names its index and the key
   */
  public static FaultVfs over(Vfs inner, long seed, List<? extends Map<String, ?>> rules, MetricRegistry metrics,
      Consumer<String> onPowerCut) {
    return new FaultVfs(inner, seed, FaultRule.parse("fault.rules", rules, seed), metrics, onPowerCut);
  }

  /**
   * Wraps a file system, for tests without metrics. A power cut does not end the process.
   *
   * @param inner the file system to wrap
   * @param seed seed for probabilities and torn write lengths
   * @param rules the rules, as in the config file
   * @return the file system
   */
  public static FaultVfs over(Vfs inner, long seed, List<? extends Map<String, ?>> rules) {
    return over(inner, seed, rules, new MetricRegistry(), message -> {});
  }

  /** Prints the message on standard error and ends the process without shutdown hooks, like a power cut. */
  static void halt(String message) {
    System.err.println(message);
    System.err.flush();
    Runtime.getRuntime().halt(POWER_CUT_EXIT_CODE);
  }

  /**
   * Returns the number of faults injected so far, including delays.
   *
   * @return the number of faults
   */
  public long injected() {
    return rules.stream().mapToLong(FaultRule::injectedCount).sum();
  }

  /**
   * Returns the number of faults that one rule injected so far.
   *
   * @param rule index of the rule
   * @return the number of faults
   */
  public long injected(int rule) {
    return rules.get(rule).injectedCount();
  }

  // --- injection ---

  private void injectFaults(FileOperation operation, String path) {
    injectFaults(operation, path, null, null);
  }

  /**
   * Applies the rules to an operation.
   *
   * @param orPath second path of the operation, which rules match too
   * @param write the write, of which a rule may execute a prefix; null for other operations
   */
  private void injectFaults(FileOperation operation, String path, @Nullable String orPath,
      @Nullable PendingWrite write) {
    if (poweredOff) throw powerOffException(operation, path);
    for (FaultRule rule : rules) {
      // An existing directory takes no further space.
      if (rule.action == FaultRule.Action.FULL && operation == FileOperation.CREATE_DIRECTORIES && inner.exists(path))
        continue;
      if (!rule.isDue(operation, path, orPath)) continue;
      metrics.counter("fault.injected").inc();
      metrics.counter("fault." + rule.action.configName.replace('-', '_')).inc();
      switch (rule.action) {
        case DELAY -> sleep(rule.delay);
        case FAIL -> throw injectedException(VfsException.Cause.IO, operation, path, "injected failure", rule);
        case TEAR, FULL -> {
          long written = write == null ? 0 : write.writePrefix(rule);
          boolean full = rule.action == FaultRule.Action.FULL;
          String what = (full ? "no space left on device, injected" : "injected torn write")
              + (write == null ? "" : ", " + written + " of " + write.source.byteSize() + " bytes written");
          throw injectedException(full ? VfsException.Cause.NO_SPACE : VfsException.Cause.IO, operation, path, what,
              rule);
        }
        case NO_DESCRIPTORS ->
          throw injectedException(VfsException.Cause.NO_DESCRIPTORS, operation, path, "too many open files, injected",
              rule);
        case POWER_CUT -> {
          cutPower(rule, operation, path);
          throw powerOffException(operation, path);
        }
      }
    }
  }

  private record PendingWrite(FaultFile file, long position, MemorySegment source) {
    long writePrefix(FaultRule rule) {
      long length = rule.tornLength(source.byteSize());
      file.writeToInner(position, source.asSlice(0, length));
      return length;
    }
  }

  static void sleep(Duration time) {
    try {
      Thread.sleep(time);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private VfsException injectedException(VfsException.Cause cause, FileOperation operation, String path, String what,
      FaultRule rule) {
    return new VfsException(cause, "cannot " + operation.configName + " " + path + ": " + what + " (" + rule + ", seed "
        + seed + ")", null);
  }

  private static VfsException powerOffException(FileOperation operation, String path) {
    return new VfsException(VfsException.Cause.IO, "cannot " + operation.configName + " " + path + ": power is off",
        null);
  }

  private void cutPower(FaultRule rule, FileOperation operation, String path) {
    powerLock.writeLock().lock();
    try {
      if (poweredOff || undoLog == null) return;
      String rolledBack = undoLog.rollBack(rule.splitRandom(), rule.survival);
      onPowerCut.accept("fault: power cut at " + operation.configName + " of " + path + " (" + rule + ", seed " + seed
          + "); rolled back: " + rolledBack);
    } finally {
      // Reached only if the process survives. Until then, other operations wait: after a real power cut, no caller
      // would have received an error.
      poweredOff = true;
      powerLock.writeLock().unlock();
    }
  }

  /** Runs an operation completely before a power cut, or fails it after one. */
  private <T> T whilePowered(FileOperation operation, String path, Supplier<T> effect) {
    if (undoLog == null) return effect.get();
    powerLock.readLock().lock();
    try {
      if (poweredOff) throw powerOffException(operation, path);
      return effect.get();
    } finally {
      powerLock.readLock().unlock();
    }
  }

  private void modify(FileOperation operation, String path, Runnable plain, Consumer<PowerCutUndoLog> tracked) {
    whilePowered(operation, path, () -> {
      if (undoLog == null) plain.run();
      else tracked.accept(undoLog);
      return this;
    });
  }

  // --- Vfs ---

  @Override
  public VfsFile open(String path, Mode mode) {
    FileOperation operation = mode == Mode.CREATE ? FileOperation.CREATE : FileOperation.OPEN;
    injectFaults(operation, path);
    return whilePowered(operation, path, () -> {
      if (undoLog == null) return new FaultFile(inner.open(path, mode), null);
      if (mode == Mode.CREATE) undoLog.beforeCreate(path);
      VfsFile file = inner.open(path, mode);
      return new FaultFile(file, mode == Mode.READ ? null : undoLog.onOpen(path));
    });
  }

  @Override
  public boolean exists(String path) {
    return whilePowered(FileOperation.LIST, path, () -> inner.exists(path));
  }

  @Override
  public List<String> list(String directory) {
    injectFaults(FileOperation.LIST, directory);
    return whilePowered(FileOperation.LIST, directory, () -> undoLog == null
        ? inner.list(directory)
        : undoLog.list(directory));
  }

  @Override
  public void createDirectories(String directory) {
    injectFaults(FileOperation.CREATE_DIRECTORIES, directory);
    modify(FileOperation.CREATE_DIRECTORIES, directory, () -> inner.createDirectories(directory),
        u -> u.createDirectories(directory));
  }

  @Override
  public void delete(String path) {
    injectFaults(FileOperation.DELETE, path);
    modify(FileOperation.DELETE, path, () -> inner.delete(path), u -> u.delete(path));
  }

  @Override
  public void rename(String from, String to) {
    injectFaults(FileOperation.RENAME, from, to, null);
    modify(FileOperation.RENAME, from, () -> inner.rename(from, to), u -> u.rename(from, to));
  }

  @Override
  public void link(String existing, String link) {
    injectFaults(FileOperation.LINK, existing, link, null);
    modify(FileOperation.LINK, existing, () -> inner.link(existing, link), u -> u.link(existing, link));
  }

  @Override
  public void syncDirectory(String directory) {
    injectFaults(FileOperation.SYNC_DIRECTORY, directory);
    modify(FileOperation.SYNC_DIRECTORY, directory, () -> inner.syncDirectory(directory),
        u -> u.syncDirectory(directory));
  }

  @Override
  public AutoCloseable lock(String path) {
    injectFaults(FileOperation.LOCK, path);
    return whilePowered(FileOperation.LOCK, path, () -> undoLog == null ? inner.lock(path) : undoLog.lock(path));
  }

  @Override
  public long freeBytes(String path) {
    return whilePowered(FileOperation.LIST, path, () -> inner.freeBytes(path));
  }

  @Override
  public @Nullable Vfs unencrypted() {
    return inner.unencrypted();
  }

  @Override
  public void close() {
    if (undoLog != null) undoLog.close();
    inner.close();
  }

  // --- files ---

  private final class FaultFile implements VfsFile {
    private final VfsFile file;
    private final @Nullable FileUndoLog fileUndoLog;
    private final boolean delaysReads;
    private volatile boolean syncFailed;
    private boolean closed;

    FaultFile(VfsFile file, @Nullable FileUndoLog tracked) {
      this.file = file;
      this.fileUndoLog = tracked;
      this.delaysReads = rules.stream().anyMatch(rule -> rule.delaysReads(file.path()));
    }

    @Override
    public String path() {
      return file.path();
    }

    @Override
    public long size() {
      return whilePowered(FileOperation.READ, path(), file::size);
    }

    @Override
    public int read(long position, MemorySegment target) {
      injectFaults(FileOperation.READ, path());
      return whilePowered(FileOperation.READ, path(), () -> file.read(position, target));
    }

    @Override
    public boolean isCached(long position, long length) {
      return !delaysReads && file.isCached(position, length);
    }

    @Override
    public void write(long position, MemorySegment source) {
      injectFaults(FileOperation.WRITE, path(), null, new PendingWrite(this, position, source));
      writeToInner(position, source);
    }

    void writeToInner(long position, MemorySegment source) {
      whilePowered(
          FileOperation.WRITE, path(),
          () -> modify(position, position + source.byteSize(), () -> file.write(position, source)));
    }

    @Override
    public void sync() {
      try {
        injectFaults(FileOperation.SYNC, path());
      } catch (VfsException e) {
        syncFailed = true;
        throw e;
      }
      if (syncFailed) return;
      whilePowered(FileOperation.SYNC, path(), () -> {
        if (fileUndoLog == null) file.sync();
        else fileUndoLog.sync(file);
        return this;
      });
    }

    @Override
    public void truncate(long size) {
      injectFaults(FileOperation.TRUNCATE, path());
      whilePowered(FileOperation.TRUNCATE, path(), () -> modify(size, Long.MAX_VALUE, () -> file.truncate(size)));
    }

    @Override
    public void allocate(long size) {
      injectFaults(FileOperation.ALLOCATE, path());
      whilePowered(FileOperation.ALLOCATE, path(),
          () -> modify(Long.MAX_VALUE, Long.MAX_VALUE, () -> file.allocate(size)));
    }

    private FaultFile modify(long from, long to, Runnable effect) {
      if (fileUndoLog == null) effect.run();
      else fileUndoLog.modify(from, to, effect);
      return this;
    }

    @Override
    public MemorySegment map(long position, long length, Arena arena) {
      injectFaults(FileOperation.MAP, path());
      return whilePowered(FileOperation.MAP, path(), () -> file.map(position, length, arena));
    }

    @Override
    public void close() {
      synchronized (this) {
        if (closed) return;
        closed = true;
      }
      file.close();
      if (fileUndoLog != null && undoLog != null) undoLog.onClose(fileUndoLog);
    }
  }
}
