package nokv.backup;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.regex.Pattern;
import nokv.api.InvalidArgumentException;
import nokv.backup.BackupStorage.Content;
import nokv.runtime.backup.Backup;
import nokv.spi.EventLog;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import org.jspecify.annotations.Nullable;

/*
 * How an upload survives crashes and other writers
 *
 * The tables of a staged backup have a random number in their names, so a name always has the same content. A table or
 * a part that the storage has is therefore skipped without a comparison, and two writers never overwrite each other.
 *
 * The descriptor is stored last, when a listing shows all tables, and only if there is none. So of two writers, the
 * first one to finish wins. Only then does it delete the tables of other attempts: before, one of them could still
 * complete a backup without its tables.
 *
 * A storage without conditional writes lets a slow writer replace the descriptor at any time, even after the other one
 * has read its own back. So the writer of a single backup first stores a claim, and then lists the claims. Of two
 * writers, at least one sees the other's claim or descriptor, and gives up. A series has no claims, because that of a
 * killed writer would stop it for ever; see `SeriesUploads`. On such a storage, the winner deletes no tables.
 *
 * The files are copied as they are on the disk, so encrypted ones stay encrypted. They are streamed, not buffered.
 */
/** Copies a staged backup to a storage. Used by one thread. */
final class Upload {
  static final String MARK = "UNFINISHED-backup";
  private static final String CLAIM = ".claim";
  private static final long PART_BYTES = 8 << 20;
  private static final int MAX_PARTS = 10_000;
  private static final int PARALLEL_PARTS = 4;
  private static final Pattern TABLE = Pattern.compile("[0-9a-f]{16}\\..+");

  private final BackupFiles files;
  private final Staging staging;
  private final String target;
  private final StorageVfs stored;
  private final BackupStorage storage;
  private final String key;
  private long sentBytes;

  /** @param target the URL of the backup */
  Upload(BackupFiles files, Staging staging, String target) {
    this.files = files;
    this.staging = staging;
    this.target = target;
    stored = files.stored(target);
    storage = stored.storage;
    key = StorageVfs.key(target);
  }

  /** Refuses a target that has other files, and marks it. So wrong credentials show before the store is read. */
  void mark() {
    if (!storage.list(key, "").keySet().stream().allMatch(Upload::isOfAnAttempt)) throw notEmpty();
    stored.put(target + "/" + MARK, new byte[0]);
  }

  /** Removes the mark after a failure before the upload. */
  void unmark(RuntimeException failure) {
    try {
      storage.delete(key + "/" + MARK);
    } catch (RuntimeException e) {
      failure.addSuppressed(e);
    }
  }

  private static boolean isOfAnAttempt(String name) {
    return name.equals(MARK) || TABLE.matcher(name).matches();
  }

  private InvalidArgumentException notEmpty() {
    return new InvalidArgumentException(target + " is not empty; give a new location for the backup");
  }

  /**
   * Completes a single backup in the storage, and deletes the staged one.
   *
   * @throws InvalidArgumentException if the target has another backup, or another writer is completing one
   */
  void run(Steps steps) {
    String claim = Staging.nameOf(descriptor()) + CLAIM;
    run(steps, Set.of(claim), () -> claim(claim));
  }

  /**
   * Like {@link #run(Steps)}, for a backup of a series.
   *
   * @param beforeCommit runs just before the descriptor is stored, and may prevent that by an exception
   */
  void runInSeries(Steps steps, Runnable beforeCommit) {
    run(steps, Set.of(), () -> {
      beforeCommit.run();
      return true;
    });
  }

  private void run(Steps steps, Set<String> claims, BooleanSupplier mayCommit) {
    var tables = new LinkedHashMap<String, Long>();
    for (Backup.Table table : Backup.read(files, staging.ready()).tables()) {
      try (VfsFile file = open(table.name())) {
        tables.put(table.name(), file.size());
      }
    }
    Map<String, Long> found = storage.list(key, "");
    if (!found.containsKey(Backup.DESCRIPTOR)) {
      Map<String, Long> missing = without(tables, found);
      steps.run("upload", missing.values().stream().mapToLong(size -> size).sum(), progress -> send(missing, progress));
      found = storage.list(key, "");
    }
    boolean won = commit(tables, found, mayCommit);
    stored.forget();
    staging.clear();
    deleteLeftovers(found.keySet(), tables.keySet(), claims, won);
    if (!won) throw notEmpty();
  }

  private static Map<String, Long> without(Map<String, Long> tables, Map<String, Long> found) {
    var missing = new LinkedHashMap<>(tables);
    missing.entrySet().removeIf(table -> table.getValue().equals(found.get(table.getKey())));
    return missing;
  }

  private VfsFile open(String name) {
    return files.local().open(staging.ready() + "/" + name, Vfs.Mode.READ);
  }

  private void send(Map<String, Long> tables, LongConsumer progress) {
    try (var tasks = new ParallelTasks(stored.executor, PARALLEL_PARTS)) {
      tables.forEach((name, size) -> {
        staging.touch();
        if (size > PART_BYTES) sendParts(name, size, tasks, progress);
        else send(name, 0, size, content -> storage.put(key + "/" + name, content, true), tasks, progress);
      });
    }
  }

  private void sendParts(String name, long size, ParallelTasks tasks, LongConsumer progress) {
    long partBytes = Math.max(PART_BYTES, Math.ceilDiv(size, MAX_PARTS));
    int count = (int) Math.ceilDiv(size, partBytes);
    BackupStorage.Parts parts = storage.upload(key + "/" + name);
    var left = new AtomicInteger(count);
    Runnable partStored = () -> {
      if (left.decrementAndGet() == 0) parts.complete();
    };
    for (int i = 0; i < count; i++) {
      int number = i + 1;
      long bytes = Math.min(partBytes, size - i * partBytes);
      if (parts.has(number, bytes)) {
        partStored.run();
        continue;
      }
      send(name, i * partBytes, bytes, content -> {
        parts.put(number, content);
        partStored.run();
      }, tasks, progress);
    }
  }

  private void send(String name, long position, long bytes, Consumer<Content> put, ParallelTasks tasks,
      LongConsumer progress) {
    // Before the bytes are sent, so that a limit of the rate holds at any time.
    sentBytes += bytes;
    progress.accept(sentBytes);
    tasks.run(() -> {
      try (VfsFile file = open(name)) {
        put.accept(new Content(file, position, bytes));
      }
    });
  }

  /** Returns the staged descriptor as it is stored. */
  private byte[] descriptor() {
    try (VfsFile file = open(Backup.DESCRIPTOR)) {
      var bytes = new byte[Math.toIntExact(file.size())];
      file.read(0, MemorySegment.ofArray(bytes));
      return bytes;
    }
  }

  /** Returns false if the target has a descriptor by now. */
  private boolean claim(String own) {
    stored.put(target + "/" + own, new byte[0]);
    String other = storage.list(key, "").keySet().stream().filter(name -> name.endsWith(CLAIM) && !name.equals(own))
        .findFirst().orElse(null);
    // After the listing, because the winner deletes its claim.
    if (stored.readNow(target + "/" + Backup.DESCRIPTOR) != null) return false;
    if (other == null || keepsExistingFiles()) return true;
    storage.delete(key + "/" + own);
    throw new InvalidArgumentException("another backup is being completed in " + target + "; give a new location. If "
        + "that backup was interrupted, you can instead delete " + target + "/" + other + " and repeat this one");
  }

  /** Returns false if the target has the descriptor of another backup. */
  private boolean commit(Map<String, Long> tables, Map<String, Long> found, BooleanSupplier mayCommit) {
    if (!found.containsKey(Backup.DESCRIPTOR)) {
      Set<String> lost = without(tables, found).keySet();
      if (!lost.isEmpty()) {
        throw new VfsException(VfsException.Cause.IO, target + " lacks " + lost.iterator().next()
            + ", which was uploaded; repeat the backup to send it again", null);
      }
      try (VfsFile descriptor = open(Backup.DESCRIPTOR)) {
        var content = new Content(descriptor, 0, descriptor.size());
        if (mayCommit.getAsBoolean()) storage.put(key + "/" + Backup.DESCRIPTOR, content, false);
      }
    }
    // The answer to the write proves nothing: an earlier attempt may have stored it, or another writer replaced it.
    return Arrays.equals(descriptor(), stored.readNow(target + "/" + Backup.DESCRIPTOR));
  }

  /** The winner deletes the tables of the others, and each of them its own. */
  private void deleteLeftovers(Set<String> found, Set<String> own, Set<String> claims, boolean won) {
    try {
      var leftovers = new TreeSet<>(found);
      leftovers.removeIf(name -> !isOfAnAttempt(name) || own.contains(name) == won);
      leftovers.removeAll(claims);
      if (won && !Set.of(MARK).containsAll(leftovers)) {
        if (!keepsExistingFiles()) {
          leftovers.clear();
          reportLeftovers("the storage has no conditional writes, so another backup may still need it. Give each "
              + "location one writer");
        }
        leftovers.add(MARK);
      }
      leftovers.addAll(claims);
      for (String name : leftovers) storage.delete(key + "/" + name);
      storage.deleteUploads(key);
    } catch (VfsException e) {
      reportLeftovers(e.getMessage());
    }
  }

  /** Tries it with the mark, because some servers ignore the condition without an error. */
  private boolean keepsExistingFiles() {
    stored.put(target + "/" + MARK, new byte[0]);
    return !storage.put(key + "/" + MARK, new Content(new MemoryFile(MARK, new byte[0], bytes -> {}), 0, 0), false);
  }

  private void reportLeftovers(@Nullable String reason) {
    files.node.environment().events().report(EventLog.Level.WARNING, "backup-leftovers",
        "what interrupted uploads have left in " + target + " was not deleted: " + reason);
  }
}
