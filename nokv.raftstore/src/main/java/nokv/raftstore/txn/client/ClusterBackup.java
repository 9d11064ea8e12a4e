package nokv.raftstore.txn.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;
import nokv.api.BusyException;
import nokv.api.KeyRange;
import nokv.api.SnapshotTooOldException;
import nokv.api.UnavailableException;
import nokv.changes.ClusterHistory;
import nokv.raftstore.client.Router;
import nokv.raftstore.key.RegionRange;
import nokv.runtime.backup.Backup;
import nokv.runtime.output.OutputVfs;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.TableExport;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.txn.Limits;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How a cluster is backed up
 *
 * A backup contains the state of all regions at one timestamp, so it is a snapshot that is read to its end. Each column
 * family of each region is one part. A few copiers take regions in turn. Each asks which families of its region have
 * anything, reads these parts page by page, from any replica, and writes them to tables of their own. The descriptor
 * lists the tables in the order of the parts, which is that of the keys. A region that splits or merges meanwhile
 * changes nothing: a part is a range of keys.
 *
 * An incremental backup has every version since the earlier one, so that the state at any moment can be restored. The
 * stores must still have all of them, so both timestamps are pinned. Tables need the versions of a key from new to old:
 * a key with more of them than fit on a page is read again at lower versions, until all are written.
 *
 * Each page says if its store is encrypted. A question to all stores beforehand would miss one that is down just then.
 *
 * Memory: one page per copier, at most 1 MiB or one entry. Tables are written on the background executor, never on a
 * thread of the network.
 */
/**
 * Copies the state of a cluster at one timestamp, or what has changed since an earlier one, to the directory of a
 * backup. Used once.
 */
final class ClusterBackup {
  private static final int COPIERS = 4;
  private static final int PAGE_ENTRIES = 16 << 10;
  /** An attempt itself waits up to ten seconds for a leader or a lock. */
  private static final int PAGE_ATTEMPTS = 30;
  private static final Duration RETRY_PAUSE = Duration.ofSeconds(1);
  private static final List<Integer> FAMILIES = IntStream.range(0, 256).filter(id -> !Limits.isInternal(id)).boxed()
      .toList();

  private final RaftStore store;
  private final ClusterReader reader;
  private final long since;
  private final long timestamp;
  private final Environment environment;
  private final BackupTarget target;
  private final Vfs files;
  private final String directory;
  private final LongConsumer progress;
  private final List<KeyRange> regions = new ArrayList<>();
  private final AtomicLong fileNumbers = new AtomicLong();
  /** The tables of the finished parts by number of the part. */
  private final TreeMap<Integer, List<String>> tables = new TreeMap<>();
  private int regionsTaken;
  private long bytes;
  private boolean failed;

  /** @param since the first version; 0 = all */
  ClusterBackup(RaftStore store, long since, long timestamp, BackupTarget target, String directory,
      LongConsumer progress) {
    this.store = store;
    this.reader = store.clusterReader.fromReplicas(timestamp);
    this.since = since;
    this.timestamp = timestamp;
    this.environment = store.environment;
    this.target = target;
    this.files = new OutputVfs(target.vfs());
    this.directory = directory;
    this.progress = progress;
  }

  /** Completes with the descriptor when the backup is durable. After a failure, the directory has only its mark. */
  CompletionStage<Backup> run(Router router) {
    CompletionStage<?> continued = since == 0
        ? CompletableFuture.completedFuture(true)
        : new ClusterHistory(name -> new RaftRegister(router, name), environment.clock()).check(since - 1, true);
    return continued.thenCompose(ok -> findRegions(router, new byte[0])).thenCompose(found -> {
      var copiers = new CompletableFuture<?>[COPIERS];
      for (int i = 0; i < COPIERS; i++) copiers[i] = new Copier().start();
      return CompletableFuture.allOf(copiers);
    }).handleAsync((done, error) -> {
      List<String> names = tables.values().stream().flatMap(List::stream).toList();
      if (error == null) return Backup.complete(target.vfs(), directory, since, timestamp + 1, names, since != 0);
      Throwable failure = Stages.cause(error);
      try {
        // They would keep space that a store may need.
        for (String name : names) files.delete(directory + "/" + name);
      } catch (VfsException e) {
        failure.addSuppressed(e);
      }
      throw new CompletionException(failure);
    }, environment.background());
  }

  private CompletionStage<@Nullable Void> findRegions(Router router, byte[] from) {
    // Asynchronous, because a chain of completed stages would use one stack frame per region.
    return router.region(from).thenComposeAsync(region -> {
      byte[] end = RegionRange.end(region.getEndKey());
      regions.add(new KeyRange(from, end));
      return end == null ? CompletableFuture.<@Nullable Void>completedFuture(null) : findRegions(router, end);
    }, environment.background());
  }

  /** Returns the index of the next region, or -1 if there is none or the backup has failed. */
  private synchronized int takeRegion() {
    return failed || regionsTaken == regions.size() ? -1 : regionsTaken++;
  }

  private synchronized boolean hasFailed() {
    return failed;
  }

  /** Reports from one thread at a time, so that a listener that pauses limits the rate of the whole backup. */
  private synchronized void report(long written) {
    bytes += written;
    progress.accept(bytes);
  }

  private synchronized void finishPart(int part, List<String> names) {
    if (!names.isEmpty()) tables.put(part, names);
  }

  private synchronized void stopParts() {
    failed = true;
  }

  /** Copies one part after the other. */
  private final class Copier {
    private final CompletableFuture<@Nullable Void> done = new CompletableFuture<>();
    private int region;
    /** The families of the region that remain to be copied. */
    private Iterator<Integer> families = Collections.emptyIterator();
    private int family;
    private int attempts;
    private long reportedBytes;
    /** Below the timestamp = the first key of the rest lacks only its versions up to this one. */
    private long until = timestamp;
    private @Nullable TableExport output;

    CompletableFuture<@Nullable Void> start() {
      copyNextPart();
      return done;
    }

    private void copyNextPart() {
      if (families.hasNext() && !hasFailed()) {
        family = families.next();
        copy(regions.get(region));
        return;
      }
      region = takeRegion();
      if (region < 0) {
        done.complete(null);
        return;
      }
      reader.families(regions.get(region), since, timestamp).thenAcceptAsync(found -> {
        store.check();
        families = FAMILIES.stream().filter(id -> found == null || found.get(id)).iterator();
        copyNextPart();
      }, environment.background()).whenComplete((started, error) -> {
        if (error != null) fail(error);
      });
    }

    private void copy(KeyRange rest) {
      KeyRange next = until == timestamp ? rest : new KeyRange(rest.start(), ReadSet.behind(rest.start()));
      reader.changes(family, next, PAGE_ENTRIES, since, until)
          .handleAsync((page, error) -> {
            store.check();
            if (error != null) retry(rest, Stages.cause(error));
            else write(page, advance(rest, page));
            return true;
          }, environment.background())
          .exceptionally(error -> {
            fail(error);
            return false;
          });
    }

    private void fail(Throwable error) {
      stopParts();
      if (output != null) output.close();
      done.completeExceptionally(Stages.cause(error));
    }

    private void retry(KeyRange rest, Throwable error) {
      if (error instanceof SnapshotTooOldException && since > 0) {
        throw new SnapshotTooOldException(
            "the stores no longer have all versions since the earlier backup, which ended "
                + "at version " + since
                + "; take a full backup, and set txn.keep_versions longer than the time between "
                + "two backups");
      }
      if (error instanceof SnapshotTooOldException) {
        throw new SnapshotTooOldException("the stores have dropped versions that the backup still needed; it took "
            + "longer than txn.max_snapshot_age, or this client had no connection for longer than raft.client_lease");
      }
      boolean temporary = error instanceof UnavailableException || error instanceof BusyException;
      if (!temporary || ++attempts == PAGE_ATTEMPTS) throw new CompletionException(error);
      environment.timer().completeAfter(RETRY_PAUSE).whenComplete((over, closed) -> {
        if (closed == null) copy(rest);
        else fail(closed);
      });
    }

    /** Returns what is left of the part after a page, or null. */
    private @Nullable KeyRange advance(KeyRange rest, ClusterReader.Page<EngineBatch.Entry> page) {
      if (page.version() < until) {
        until = page.version();
        return rest;
      }
      if (until == timestamp) return page.rest();
      until = timestamp;
      var behind = new KeyRange(ReadSet.behind(rest.start()), rest.end());
      return behind.isEmpty() ? null : behind;
    }

    private void write(ClusterReader.Page<EngineBatch.Entry> page, @Nullable KeyRange rest) {
      if (page.encrypted()) target.requireEncryption();
      attempts = 0;
      for (EngineBatch.Entry entry : page.entries()) {
        if (output == null) {
          output = target.engine().exportTables(target.options(), files, directory, fileNumbers::incrementAndGet);
        }
        output.add(entry);
      }
      if (rest == null) finish();
      if (output != null) {
        report(output.bytes() - reportedBytes);
        reportedBytes = output.bytes();
      }
      if (rest != null) {
        copy(rest);
        return;
      }
      output = null;
      reportedBytes = 0;
      copyNextPart();
    }

    private void finish() {
      if (output == null) return;
      try (TableExport finished = output) {
        finishPart(family * regions.size() + region, finished.finish());
      }
    }
  }
}
