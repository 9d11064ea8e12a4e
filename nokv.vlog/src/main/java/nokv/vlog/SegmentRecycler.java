package nokv.vlog;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import org.jspecify.annotations.Nullable;

/*
 * How files are recycled
 *
 * Problem: large values that are overwritten soon make the kernel allocate and free pages and blocks all the time.
 *
 * Idea: the file of a dropped segment is renamed and overwritten by the next one. Only a file that was written in the
 * last seconds is: a write to a part of a page that has left the cache would first read it.
 *
 * Invariants:
 * - All checksums in a recycled file are salted with the number of their segment, which is never reused. So no stale
 *   record or footer is valid in the next segment.
 * - No recycled file has a second link: this process has created it, and no checkpoint has included it.
 * - A new file is created only if there is no spare one, so a bucket is never larger than it was before a drop.
 * - A spare file keeps its name. After a crash it is a segment without references, which recovery deletes.
 */
/** Creates the segments of a bucket, in the files of dropped ones if possible. Thread-safe. */
final class SegmentRecycler implements AutoCloseable {
  private static final long RECENT_NANOS = 5_000_000_000L;

  private final Environment environment;
  private final Vfs vfs;
  private final String directory;
  /** Dropped segments with closed files, the latest first: a surplus then grows old and is deleted. */
  private final Deque<ValueLogSegment> spares = new ArrayDeque<>();
  /** The last segment in a recycled file, until its stale bytes are cut. */
  private @Nullable ValueLogSegment recycled;
  /** Null until it is needed, which saves time in opening a store. */
  private @Nullable PeriodicTask cleanup;

  SegmentRecycler(Environment environment, Vfs vfs, String directory) {
    this.environment = environment;
    this.vfs = vfs;
    this.directory = directory;
  }

  /** Takes over the closed file of a dropped segment. Returns false if it has to be deleted instead. */
  synchronized boolean offer(ValueLogSegment dropped) {
    if (!dropped.isRecyclable() || !isRecent(dropped)) return false;
    spares.push(dropped);
    if (cleanup == null) cleanup = PeriodicTask.onDemand(environment, "value log", Duration.ofSeconds(1), this::clean);
    cleanup.wake();
    return true;
  }

  private boolean isRecent(ValueLogSegment segment) {
    return environment.clock().nanos() - segment.createdNanos() < RECENT_NANOS;
  }

  /** Creates a segment, not synced. After a failure there is no file with its name. */
  synchronized ValueLogSegment create(int bucket, int number) {
    String path = ValueLogSegment.path(directory, number);
    long now = environment.clock().nanos();
    try {
      if (spares.isEmpty()) return ValueLogSegment.create(vfs.open(path, Vfs.Mode.CREATE), bucket, number, 0, now);
      vfs.rename(spares.getFirst().file.path(), path);
      long staleEnd = spares.pop().end();
      var created = ValueLogSegment.create(vfs.open(path, Vfs.Mode.READ_WRITE), bucket, number, staleEnd, now);
      environment.metrics().counter(ValueLog.RECYCLED_SEGMENTS).inc();
      recycled = created;
      return created;
    } catch (VfsException e) {
      if (vfs.exists(path)) vfs.delete(path);
      throw e;
    }
  }

  /** Frees the space that was not used in time. Returns true if there is more. */
  private synchronized boolean clean() {
    for (var each = spares.iterator(); each.hasNext();) {
      ValueLogSegment spare = each.next();
      if (isRecent(spare)) continue;
      each.remove();
      vfs.delete(spare.file.path());
    }
    if (recycled != null && !isRecent(recycled)) trimRecycled();
    return recycled != null || !spares.isEmpty();
  }

  private void trimRecycled() {
    ValueLogSegment segment = recycled;
    recycled = null;
    if (segment != null) segment.trim();
  }

  /** Frees all space. Call before the segments are closed. */
  @Override
  public synchronized void close() {
    if (cleanup == null) return;
    cleanup.close();
    try {
      trimRecycled();
      while (!spares.isEmpty()) vfs.delete(spares.pop().file.path());
    } catch (VfsException e) {
      spares.clear(); // the next opening deletes them
    }
  }
}
