package nokv.vfs.encrypted;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.ToIntFunction;
import nokv.api.ConfigException;
import nokv.api.LockedException;
import nokv.api.NoKVException;
import nokv.spi.Command;
import nokv.spi.Vfs;
import nokv.spi.VfsException;

/**
 * The commands for the directory of a store, checkpoint, backup or export. They use the block {@code encrypted},
 * whatever {@code plugins.vfs} is.
 */
record EncryptionCommands(EncryptedVfsProvider provider) {
  /** Limit for each list of files in a result. */
  private static final int MAX_LISTED = 10;

  private record Directory(Vfs stored, String path, MasterKeys keys) {}

  List<Command> all() {
    return List.of(
        Command.readOnly("encryption status", "Counts the files of a directory by master key, and lists plain ones.",
            context -> run(context, EncryptionCommands::status)).onStoppedNode(),
        change("convert", "Encrypts the directory of a stopped node, or a backup.", Conversion::encrypt),
        change("rekey", "Key rotation: re-encrypts the data keys of a stopped node or a backup with the current "
            + "master key.",
            Conversion::rekey),
        change("remove", "Decrypts the directory of a stopped node, or a backup.", Conversion::decrypt));
  }

  private Command change(String name, String doc, ToIntFunction<Conversion> change) {
    return new Command("encryption " + name, doc, false, List.of(),
        context -> run(context, directory -> change(directory, change, context.progress()))).onStoppedNode();
  }

  private Map<String, Object> run(Command.Context context, Function<Directory, Map<String, Object>> action) {
    String path = context.node().directory();
    try (Vfs stored = provider.openInner(context.environment(), context.node(), context.plugins())) {
      if (path.startsWith("s3:/") && !stored.exists(path)) {
        throw new ConfigException(path + " is no directory. Backups in a bucket stay as they were written; for "
            + "another key, make new ones");
      }
      if (!StoreFiles.isOwnDirectory(stored, path)) {
        throw new ConfigException(path + " holds no store, backup or export; give the directory with --workdir DIR");
      }
      return action.apply(new Directory(stored, path, KeySource.of(context.node().options(provider)).read()));
    }
  }

  private static Map<String, Object> change(Directory directory, ToIntFunction<Conversion> change,
      Command.Progress progress) {
    try (AutoCloseable _ = directory.stored.lock(directory.path + "/" + StoreFiles.LOCK)) {
      int changed = change.applyAsInt(new Conversion(directory.stored, directory.keys, directory.path, progress));
      Map<String, Object> result = status(directory);
      result.put("ok", true);
      result.put("changed_files", changed);
      return result;
    } catch (VfsException e) {
      if (e.kind() != VfsException.Cause.LOCKED) throw e;
      throw new LockedException(directory.path + " is in use: " + e.getMessage() + "; stop that first", e);
    } catch (RuntimeException e) {
      throw e;
    } catch (Exception e) {
      throw new NoKVException("cannot release the lock of " + directory.path + ": " + e.getMessage(), e);
    }
  }

  /** The result is negative if a file of NoKV is plain, or needs a key that was not given. */
  private static Map<String, Object> status(Directory directory) {
    var filesByKey = new TreeMap<Long, Integer>();
    var plain = new ArrayList<String>();
    var foreign = new ArrayList<String>();
    for (String path : StoreFiles.all(directory.stored, directory.path)) {
      if (!(StoreFiles.headerIfExists(directory.stored, path) instanceof FileHeader header)) continue;
      if (header.hasKey()) filesByKey.merge(header.keyId(), 1, Integer::sum);
      if (!header.isPlain()) continue;
      String name = path.endsWith(Conversion.PARTIAL) ? path.substring(0, path.lastIndexOf('.')) : path;
      boolean own = StoreFiles.isOwn(directory.path, name, header) || StoreFiles.isRedisDump(directory.path, path);
      (own ? plain : foreign).add(path);
    }
    var keys = new ArrayList<Map<String, Object>>();
    filesByKey.forEach((id, files) -> {
      var row = new LinkedHashMap<String, Object>();
      row.put("id", MasterKeys.format(id));
      row.put("key", id == directory.keys.currentId() ? "current" : directory.keys.has(id) ? "earlier" : "missing");
      row.put("files", files);
      keys.add(row);
    });
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", plain.isEmpty() && filesByKey.keySet().stream().allMatch(directory.keys::has));
    result.put("current_key", MasterKeys.format(directory.keys.currentId()));
    result.put("keys", keys);
    addFiles(result, "plain", plain);
    if (!foreign.isEmpty()) addFiles(result, "foreign", foreign);
    return result;
  }

  private static void addFiles(Map<String, Object> result, String kind, List<String> paths) {
    result.put(kind + "_files", paths.size());
    if (!paths.isEmpty()) result.put("first_" + kind, paths.stream().limit(MAX_LISTED).toList());
  }
}
