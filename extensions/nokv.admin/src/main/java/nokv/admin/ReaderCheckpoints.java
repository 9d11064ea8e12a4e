package nokv.admin;

import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import nokv.admin.client.CheckpointReader;
import nokv.api.LockedException;
import nokv.api.NoKVException;
import nokv.runtime.Node;
import nokv.spi.PeriodicTask;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes and deletes a running node's checkpoints. Those that another process only reads, see {@link CheckpointReader},
 * are also deleted if that process has ended without asking for it: nothing else would free the disk space they keep.
 *
 * <p>A reader locks the checkpoint while it is open. It has a minute to do so, in which its checkpoint is left alone.
 * After that, a checkpoint without a lock is deleted before the next one is made for a reader, and otherwise within two
 * minutes. A reader that finds its checkpoint deleted asks for another one. Thread-safe.
 */
final class ReaderCheckpoints implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ReaderCheckpoints.class);
  /** Long enough that no operator chooses such a name. */
  private static final Pattern NAME = Pattern.compile("read-\\d+-[0-9a-f]{16}");
  private static final Duration INTERVAL = Duration.ofMinutes(1);

  private final Node node;
  private final Vfs vfs;
  private final String parent;
  /** When the checkpoints were made whose readers may not have locked them yet. */
  private final Map<String, Long> madeNanos = new HashMap<>();
  private Set<String> unlockedBefore = Set.of();
  private final PeriodicTask checks;
  private boolean closed;

  ReaderCheckpoints(Node node) {
    this.node = node;
    this.vfs = node.vfs();
    this.parent = node.config().directory() + "/checkpoints";
    checks = PeriodicTask.start(node.environment(), "checkpoints of readers", INTERVAL,
        () -> node.environment().background().execute(this::deleteUnlocked));
  }

  static boolean isForReader(String name) {
    return NAME.matcher(name).matches();
  }

  /** Makes a checkpoint and returns its directory. */
  synchronized String make(String name) {
    boolean forReader = isForReader(name);
    if (forReader) unlocked().forEach(this::delete);
    String directory = Checkpoints.make(node, name);
    // Creates the lock file, for readers without the permission to do so.
    if (forReader) {
      isLocked(name);
      madeNanos.put(name, node.environment().clock().nanos());
    }
    return directory;
  }

  /** Deletes a checkpoint. Returns false if it is missing, except for that of a reader, which may be gone already. */
  synchronized boolean delete(String name) {
    madeNanos.remove(name);
    return Checkpoints.delete(node, name) || isForReader(name);
  }

  /** Throws a {@link LockedException} if any process has a checkpoint open. */
  synchronized void requireClosed(String name) {
    String directory = Checkpoints.directory(node.config().directory(), name);
    if (vfs.exists(directory + "/LOCK") && isLocked(name)) {
      throw new LockedException(directory + " is in use as a store; close that, then delete the checkpoint");
    }
  }

  private synchronized void deleteUnlocked() {
    if (closed) return;
    try {
      Set<String> unlocked = unlocked();
      for (String name : unlocked) {
        if (!unlockedBefore.contains(name)) continue;
        delete(name);
        LOG.info("deleted {}/{}, whose reader has ended", parent, name);
      }
      unlockedBefore = unlocked;
    } catch (NoKVException e) {
      LOG.warn("cannot delete the checkpoints of ended readers in {}; delete them, because they keep old files", parent,
          e);
    }
  }

  /** Returns the readers' checkpoints that no process has open, or is about to open. */
  private Set<String> unlocked() {
    var names = new HashSet<String>();
    if (!vfs.exists(parent)) return names;
    long now = node.environment().clock().nanos();
    madeNanos.values().removeIf(made -> now - made >= INTERVAL.toNanos());
    for (String name : vfs.list(parent)) {
      // Even the test of the lock would get in the way of the reader.
      if (isForReader(name) && !madeNanos.containsKey(name) && !isLocked(name)) names.add(name);
    }
    return names;
  }

  private boolean isLocked(String name) {
    try (AutoCloseable _ = vfs.lockForReading(parent + "/" + name + "/LOCK")) {
      return false;
    } catch (VfsException e) {
      if (e.kind() == VfsException.Cause.LOCKED) return true;
      throw e;
    } catch (RuntimeException e) {
      throw e;
    } catch (Exception e) {
      throw new NoKVException("releasing the lock of " + parent + "/" + name + ": " + e.getMessage(), e);
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    checks.close();
  }
}
