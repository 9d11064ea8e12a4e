package nokv.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.CorruptException;
import nokv.api.Feed;
import nokv.api.FeedEndedException;
import nokv.api.FeedStatus;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.LockedException;
import nokv.api.NoKVException;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.runtime.Node;
import nokv.runtime.backup.Backup;
import nokv.runtime.output.OutputVfs;
import nokv.spi.Clock;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.StorageEngineProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFiles;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How a series keeps every version
 *
 * An incremental backup copies all versions since the previous backup, so compaction must not drop them before. The
 * series prevents that with a feed, because a feed of any range holds the versions of the whole store. This one follows
 * a key that is never written. The series acknowledges a position only when a complete backup ends after it.
 *
 * The name of the feed has random digits, and is stored in the file FEED of the directory. A store without that feed is
 * not the source of the series, and is refused.
 *
 * The next backup is a full one in three cases:
 * - The feed has ended: the process was stopped for too long, or the store was restored.
 * - Files of the series are damaged.
 * - The store has gone back to an earlier state. An embedded store detects that, and refuses the incremental backup. In
 *   a cluster, the feed's position is then before the beginning of the last backup. A kill between that backup and its
 *   acknowledgement has the same effect. Therefore the series writes the feed's record just before each backup: only a
 *   store that has gone back lacks this version of the record.
 *
 * Because of that record, even the backup of an idle store has a table. The series replaces such a backup by a
 * descriptor without tables. While the store stays idle, it extends this descriptor instead of adding directories.
 *
 * Old backups can be deleted only after a later full one, so a series with a retention adds full backups regularly. A
 * full backup has only its last state, not the versions since backup N before it. It therefore gets the number N + 2.
 * An incremental backup N + 1 follows at once, while the feed still holds these versions. No moment is lost.
 */

/** Numbered backups in one directory: a full one, and then incremental ones. Not thread-safe. */
final class BackupSeries implements AutoCloseable {
  private static final Duration FULL_RETRY = Duration.ofHours(1);
  private static final ColumnFamily FAMILY = ColumnFamily.of(255, "unused");
  private static final KeyRange RANGE = KeyRange.prefix("nokv backup".getBytes(UTF_8));

  static final String NAME_FILE = "FEED";
  private static final String LOCK_FILE = "LOCK";
  private static final int MAX_DIGITS = 12;
  /** A larger backup is not searched for changes of data. */
  private static final long MAX_IDLE_BYTES = 1 << 20;

  private final KvStore store;
  private final boolean cluster;
  private final Vfs vfs;
  private final StorageEngineProvider tables;
  private final String directory;
  private final Copier copier;
  private final Consumer<String> notices;
  private final SeriesCheck check;
  /** Null = the series is written in place. */
  private @Nullable SeriesUploads uploads;
  private @Nullable Retention retention;
  private @Nullable AutoCloseable lock;
  private LongConsumer backedUp = millis -> {};
  private String name = "";
  /** The backup that the next one continues; null = that is a full one. */
  private @Nullable String last;
  private int number;
  /** The feed's position is at least this, unless the store has gone back. */
  private long acknowledged;
  private @Nullable ChangeBatch reached;
  /** The other feeds that the backups have. A restore ends them, wherever they are. */
  private List<String> savedFeeds = List.of();
  private long fullPostponedToMillis;
  /** The number of the last full backup before which no gap is left to close. */
  private int bridged;

  /** The last backup of a series, and the time of its last state. */
  record End(String backup, Instant time) {
    @Override
    public String toString() {
      return backup + " has every state up to " + time;
    }
  }

  /** Writes one backup. */
  interface Copier {
    /**
     * Writes a backup to a new directory.
     *
     * @param after the previous backup; null = a full one
     */
    Backup copy(String to, @Nullable String after);
  }

  /** @param notices receives the reason for each full backup after the first */
  BackupSeries(KvStore store, boolean cluster, Vfs vfs, StorageEngineProvider tables, String directory, Copier copier,
      Consumer<String> notices) {
    this.tables = tables;
    this.store = store;
    this.cluster = cluster;
    this.vfs = vfs;
    this.directory = directory;
    this.copier = copier;
    this.notices = notices;
    this.check = new SeriesCheck(vfs, tables, BackupFiles.isUrl(directory));
  }

  /**
   * Locks the location, and continues its series or begins one. Close the result.
   *
   * @param keep how long each moment stays restorable; null = for ever
   */
  static BackupSeries start(KvStore store, BackupWriter writer, String location, @Nullable Duration keep,
      Consumer<String> notices) {
    Node node = writer.files.node;
    String directory = writer.mount(location);
    var tables = node.plugins().get(StorageEngineProvider.class, node.config().plugins().engine());
    var series = new BackupSeries(store, !node.config().topology().embedded(), writer.files, tables, directory,
        (to, after) -> {
          // Backups that are too small to be measured would add up.
          OutputVfs.requireRoom(writer.files, directory, 0);
          return writer.copy(to, after, writer.limited);
        }, notices);
    series.backedUp = writer.source.backedUp();
    if (keep != null) series.retention = new Retention(writer.files, directory, keep);
    if (BackupFiles.isUrl(directory)) series.uploads = new SeriesUploads(writer, directory);
    series.lock = series.uploads != null ? series.uploads : lock(writer.files, directory);
    try {
      writer.files.prefetch(directory);
      series.open();
      if (series.uploads != null) series.uploads.takeOver();
      return series;
    } catch (RuntimeException e) {
      try (series) {
        throw e;
      }
    }
  }

  private static AutoCloseable lock(Vfs vfs, String directory) {
    try {
      vfs.createDirectories(directory);
      return vfs.lock(directory + "/" + LOCK_FILE);
    } catch (VfsException e) {
      if (e.kind() != VfsException.Cause.LOCKED) throw e;
      throw new LockedException("another backup --follow adds to " + directory + " already", e);
    }
  }

  static String path(String series, int number) {
    return series + "/" + VfsFiles.padded(number, 6);
  }

  static int numberOf(String backup) {
    return Integer.parseInt(backup.substring(backup.lastIndexOf('/') + 1));
  }

  /** Returns the time of a backup's last state. */
  static long endMillis(Backup backup) {
    return Timestamp.physicalMillis(Math.max(0, backup.to() - 1));
  }

  private boolean isComplete(int backup) {
    return vfs.exists(path(directory, backup) + "/" + Backup.DESCRIPTOR);
  }

  /** Continues the series of the directory, or begins one. */
  void open() {
    String nameFile = directory + "/" + NAME_FILE;
    if (!vfs.exists(nameFile)) {
      if (VfsFiles.listContent(vfs, directory).stream().anyMatch(file -> !file.equals(LOCK_FILE))) {
        throw new InvalidArgumentException(
            directory + " is not empty, and not from backup --follow; give a new directory");
      }
      chooseName(nameFile);
      return;
    }
    name = readName(nameFile);
    last = check.open(directory);
    if (last != null) number = numberOf(last);
    // After an interrupted first backup, another store may have a feed of this name.
    if (ownFeed(store.feeds()) == null) chooseName(nameFile);
    // This file outlives all backups, so it must not keep an earlier master key.
    else if (vfs.unencrypted() != null) writeName(nameFile);
  }

  private String readName(String nameFile) {
    try {
      return new String(VfsFiles.read(vfs, nameFile, Integer.MAX_VALUE), UTF_8);
    } catch (ConfigException e) {
      throw new ConfigException(e.getMessage() + ". Each process that adds to a series needs the keys of the others. "
          + "Without that key, begin a new series in another place", e);
    }
  }

  private void chooseName(String nameFile) {
    name = "backup " + directory.substring(directory.lastIndexOf('/') + 1) + " "
        + UUID.randomUUID().toString().substring(0, MAX_DIGITS);
    writeName(nameFile);
  }

  private void writeName(String nameFile) {
    // A storage replaces a file atomically.
    String next = uploads == null && vfs.exists(nameFile) ? nameFile + ".new" : nameFile;
    if (uploads == null && vfs.exists(next)) vfs.delete(next);
    VfsFiles.create(vfs, next, name.getBytes(UTF_8));
    if (!next.equals(nameFile)) vfs.rename(next, nameFile);
    vfs.syncDirectory(directory);
  }

  /**
   * Returns the feed of this series; null before its first backup. Called before each backup, because another store can
   * take over the address.
   */
  private @Nullable FeedStatus ownFeed(List<FeedStatus> feeds) {
    FeedStatus own = feeds.stream().filter(each -> each.name().equals(name)).findFirst().orElse(null);
    if (own != null || last == null) return own;
    throw new InvalidArgumentException(
        directory + " has the backups of another store, or the store has lost the feed \""
            + name + "\": it was dropped, or the store has gone back to a state without it; give a new directory");
  }

  /** Returns why the last backup cannot be continued, or null. */
  private @Nullable String findBreak(FeedStatus feed, String previous) {
    if (check.findDamage() instanceof String damage) return "it cannot be restored: " + damage;
    boolean goneBack = cluster && acknowledged == 0
        ? feed.acknowledged() < Backup.read(vfs, previous).from() - 1 && !hasFeedAsIn(check.lastWithTables())
        : feed.acknowledged() < acknowledged;
    return goneBack ? "the store has gone back to an earlier state" : null;
  }

  /** Returns true if the store's history has the version of the feed's record with which a backup ends. */
  private boolean hasFeedAsIn(String path) {
    Backup backup = Backup.read(vfs, path);
    byte[] key = name.getBytes(UTF_8);
    var newest = new AtomicReference<EngineBatch.@Nullable Entry>();
    try {
      for (String table : backup.paths(vfs, path)) {
        tables.readTable(vfs, table, version -> {
          boolean own = version.family() == ColumnFamily.FEED.id() && Arrays.equals(version.key(), key);
          if (own) newest.compareAndSet(null, version);
        });
        if (newest.get() instanceof EngineBatch.Entry saved) return BackupOrigin.has(store, saved, backup.to() - 1);
      }
      return false;
    } catch (SnapshotTooOldException | InvalidArgumentException | CorruptException e) {
      return false; // In doubt, a full backup follows.
    }
  }

  private void beginAnew(String reason) {
    notices.accept(directory + " continues with a full backup, because " + reason);
    last = null;
    reached = null;
    acknowledged = 0;
  }

  /** Adds the changes since the last backup. */
  End addBackup() {
    try {
      if (uploads != null) {
        uploads.requireOwn();
        adoptUploads();
      }
      List<FeedStatus> all = store.feeds();
      prepareFeed(ownFeed(all));
      closeGap();
      Backup backup = addPlannedFull() instanceof Backup full ? full : addNext();
      savedFeeds = all.stream().map(FeedStatus::name).toList();
      ChangeBatch before = reached;
      if (before != null && before.resolved() != 0 && before.resolved() < backup.to()) {
        release(before);
        acknowledged = before.resolved();
        reached = null;
      }
      backedUp.accept(endMillis(backup));
      return new End(Objects.requireNonNull(last), Instant.ofEpochMilli(endMillis(backup)));
    } finally {
      if (uploads != null) uploads.forget();
    }
  }

  /** Counts backups that were completed without an answer, or by the previous writer. They are never overwritten. */
  private void adoptUploads() {
    for (int next = number + 1; next <= number + 2; next++) {
      if (!isComplete(next)) continue;
      number = next;
      last = path(directory, next);
      check.add(last, Backup.read(vfs, last).from() == 0);
    }
  }

  private void prepareFeed(@Nullable FeedStatus own) {
    if (own != null && own.ended()) reached = null;
    else if (own != null && last != null && findBreak(own, last) instanceof String reason) beginAnew(reason);
    if (!vfs.exists(directory + "/" + NAME_FILE)) {
      vfs.createDirectories(directory);
      writeName(directory + "/" + NAME_FILE);
    }
    if (reached == null) reached = present();
  }

  private Backup addNext() {
    String next = path(directory, number + 1);
    String written;
    try {
      written = copy(next, last);
    } catch (SnapshotTooOldException | InvalidArgumentException e) {
      if (last == null || ownFeed(store.feeds()) == null) throw e;
      beginAnew("the store refuses an incremental one (" + e.getMessage() + ")");
      reached = present();
      written = copy(next, null);
    }
    Backup backup = Backup.read(vfs, written);
    String target = next;
    if (isIdle(backup, written)) target = replaceByEmpty(backup, next);
    else if (uploads != null) uploads.upload(next);
    if (target.equals(next)) {
      number++;
      check.add(next, backup.from() == 0);
    }
    last = target;
    return backup;
  }

  /** Writes a backup, and returns where it is: in its place, or where it waits for its upload. */
  private String copy(String backup, @Nullable String after) {
    if (uploads != null) return uploads.stage(name, backup, after);
    // What an interrupted backup has left.
    delete(vfs, backup);
    copier.copy(backup, after);
    return backup;
  }

  /** Adds a full backup if the retention needs one; otherwise returns null. */
  private @Nullable Backup addPlannedFull() {
    if (retention == null || last == null || reached == null) return null;
    long now = Math.max(Timestamp.physicalMillis(reached.resolved()), endMillis(Backup.read(vfs, last)));
    long interval = retention.fullIntervalMillis();
    if (now < Math.max(fullPostponedToMillis, endMillis(Backup.read(vfs, check.full())) + interval)) return null;
    String path = path(directory, number + 2);
    Backup full;
    try {
      full = Backup.read(vfs, copy(path, null));
    } catch (ClosedException e) {
      throw e;
    } catch (NoKVException e) {
      // It may lack room, while the changes still fit.
      fullPostponedToMillis = now + Math.min(interval, FULL_RETRY.toMillis());
      notices.accept(directory + " needs a full backup before older ones can be deleted, but that has failed and is "
          + "tried again later: " + e.getMessage());
      if (uploads == null) delete(vfs, path);
      return null;
    }
    if (uploads != null) uploads.upload(path);
    number += 2;
    check.add(path, true);
    last = path;
    closeGap();
    return full;
  }

  /** Continues the previous chain beyond the end of a planned full backup, also after an interruption. */
  private void closeGap() {
    if (last == null || !last.equals(check.full()) || bridged == number) return;
    if (number > 2 && isComplete(number - 2) && !isComplete(number - 1)) {
      String path = path(directory, number - 1);
      try {
        copy(path, path(directory, number - 2));
      } catch (SnapshotTooOldException | InvalidArgumentException | CorruptException e) {
        notices.accept("the moments just before " + last + " cannot be restored: " + e.getMessage());
        bridged = number;
        return;
      }
      if (uploads != null) uploads.upload(path);
    }
    bridged = number;
  }

  /** Deletes some backups that no kept moment needs, and returns true if there may be more. */
  boolean deleteExpired(Clock clock) {
    if (retention == null || last == null) return false;
    try {
      if (uploads != null) uploads.requireOwn();
      // While no backup is added, none expires.
      return retention.deleteSome(number, Math.min(clock.millis(), endMillis(Backup.read(vfs, last))));
    } finally {
      if (uploads != null) uploads.forget();
    }
  }

  /** Returns true if a backup since the last call was left by an interrupted upload, and so has an earlier state. */
  boolean hasContinuedUpload() {
    return uploads != null && uploads.pollContinued();
  }

  /** Returns true if another process has taken the series over. This object then adds no more backups. */
  boolean isReplaced() {
    return uploads != null && uploads.isReplaced();
  }

  /** Returns true if an incremental backup has nothing that a restore needs. */
  private boolean isIdle(Backup backup, String path) {
    if (backup.from() == 0 || backup.bytes() > MAX_IDLE_BYTES) return false;
    var needed = new AtomicBoolean();
    for (String table : backup.paths(vfs, path)) {
      tables.readTable(vfs, table, version -> {
        if (!isPosition(version) && !ClusterRestore.isOfGateway(version)) needed.set(true);
      });
    }
    return !needed.get();
  }

  private boolean isPosition(EngineBatch.Entry version) {
    if (version.family() != ColumnFamily.FEED.id() || version.kind() != Kind.PUT) return false;
    String feed = new String(version.key(), UTF_8);
    return feed.equals(name) || savedFeeds.contains(feed);
  }

  /** Returns the directory that ends where the backup did: its own, or the one before if that has no tables. */
  private String replaceByEmpty(Backup backup, String path) {
    String previous = Objects.requireNonNull(last);
    Backup before = Backup.read(vfs, previous);
    boolean extend = before.from() > 0 && before.tables().isEmpty();
    if (uploads != null) {
      uploads.discard();
      uploads.requireOwn();
    }
    delete(vfs, path);
    String target = extend ? previous : path;
    Backup.writeEmpty(vfs, target, extend ? before.from() : backup.from(), backup.to());
    return target;
  }

  /** Deletes the descriptor first, so that a crash leaves no complete backup without its tables. */
  static void delete(Vfs vfs, String backup) {
    if (!vfs.exists(backup)) return;
    if (vfs.exists(backup + "/" + Backup.DESCRIPTOR)) {
      vfs.delete(backup + "/" + Backup.DESCRIPTOR);
      vfs.syncDirectory(backup);
    }
    VfsFiles.deleteTree(vfs, backup);
  }

  private Feed openFeed() {
    return store.feed(name, FAMILY, RANGE, ChangeOption.ONLY_NEW);
  }

  /** Returns the present position of the feed, which is created anew if it has ended. */
  private ChangeBatch present() {
    try {
      return readFeed();
    } catch (FeedEndedException e) {
      if (last != null) beginAnew("its feed has ended, or the store has gone back to an earlier state");
      store.dropFeed(name);
    }
    return readFeed();
  }

  private ChangeBatch readFeed() {
    ChangeBatch position;
    try (Feed feed = openFeed()) {
      position = Stages.await(feed.nextAsync(Duration.ZERO));
    }
    // Writes the feed's record. A backup ends with the last write, and only a position before that is acknowledged.
    openFeed().close();
    return position;
  }

  /** Lets the store drop versions that are older than a batch. A backup may take longer than a feed stays open. */
  private void release(ChangeBatch reached) {
    try (Feed feed = openFeed()) {
      feed.acknowledge(reached);
    }
  }

  /** Releases the directory. The feed stays, so that the series can continue. */
  @Override
  public void close() {
    try {
      if (lock != null) lock.close();
    } catch (Exception e) {
      throw new NoKVException("cannot release the lock of " + directory, e);
    }
  }
}
