package nokv.runtime.plugins;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.zip.CRC32C;
import nokv.api.TooNewException;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;
import nokv.spi.internal.KnownPlugin;
import org.jspecify.annotations.Nullable;

/**
 * The plugins that the data of a directory depend on. The record is the name of an empty file, so that it can be read
 * without the file system plugin that it names. See {@code docs/reference/formats/plugins.md}.
 * <pre>
 * PLUGINS-1,os,vlog,lsm,,ecb5fc8b
 * </pre>
 *
 * <p>Each component has the names of the third-party plugins in a slot, the outermost first, separated by spaces.
 * NoKV's own plugins of a slot share one name, because they read or recognize each other's files.
 *
 * @param replicator empty for NoKV's own, which know their data by the content
 */
public record PluginRecord(String vfs, String valueStore, String engine, String replicator) {
  static final PluginRecord BUNDLED = new PluginRecord("os", "vlog", "lsm", "");
  private static final String PREFIX = "PLUGINS-";
  private static final String FORMAT = PREFIX + 1;

  /** Returns the record of data that are written with a configuration. */
  static PluginRecord of(NodeConfig config, PluginRegistry plugins) {
    var chosen = config.plugins();
    return new PluginRecord(slot(VfsProvider.class, chosen.vfs(), BUNDLED.vfs, config, plugins),
        slot(ValueStoreProvider.class, chosen.valueStore(), BUNDLED.valueStore, config, plugins),
        slot(StorageEngineProvider.class, chosen.engine(), BUNDLED.engine, config, plugins),
        slot(ReplicatorProvider.class, chosen.replicator(), BUNDLED.replicator, config, plugins));
  }

  private static String slot(Class<? extends Provider> kind, String chosen, String bundled, NodeConfig config,
      PluginRegistry plugins) {
    // Of NoKV's own plugins, only file systems wrap others.
    if (kind != VfsProvider.class && KnownPlugin.find(kind, chosen) != null) return bundled;
    var names = new ArrayList<String>();
    for (String name : UnusedOptions.withWrapped(kind, chosen, config, plugins)) {
      if (KnownPlugin.find(kind, name) == null) names.add(name);
    }
    return names.isEmpty() ? bundled : String.join(" ", names);
  }

  /** Returns the name that selects the plugins of a component. */
  static String outermost(String names) {
    return names.split(" ", 2)[0];
  }

  PluginRecord withReplicator(String changed) {
    return new PluginRecord(vfs, valueStore, engine, changed);
  }

  /** Returns true if a file has the name of a record, even of a damaged one. */
  public static boolean isRecord(String name) {
    return name.startsWith(PREFIX);
  }

  /** Returns the names of the records in a directory, which need not exist. */
  static List<String> fileNames(Vfs files, String directory) {
    var names = new ArrayList<String>();
    if (files.exists(directory)) for (String name : files.list(directory)) if (isRecord(name)) names.add(name);
    return names;
  }

  /**
   * Returns the record of a directory; null if it has no valid one, or several.
   *
   * @throws TooNewException if a later release wrote it
   */
  static @Nullable PluginRecord read(Vfs files, String directory) {
    var valid = new ArrayList<PluginRecord>();
    for (String name : fileNames(files, directory)) {
      int end = name.lastIndexOf(',');
      if (end < 0 || !name.equals(withChecksum(name.substring(0, end)))) continue;
      String[] fields = name.split(",", -1);
      if (!fields[0].equals(FORMAT)) {
        throw new TooNewException(directory + "/" + name + " has a later version than " + FORMAT
            + ", which this build reads: use a newer build");
      }
      if (fields.length != 6) continue;
      valid.add(new PluginRecord(decode(fields[1]), decode(fields[2]), decode(fields[3]), decode(fields[4])));
    }
    return valid.size() == 1 ? valid.getFirst() : null;
  }

  /** Gives the copy of a store the record of its source, durably. */
  public static void copy(Vfs files, String from, String to) {
    if (read(files, from) instanceof PluginRecord record) record.write(files, to);
  }

  /** Makes this the only record of a locked directory, durably. Replaces an earlier record atomically. */
  void write(Vfs files, String directory) {
    String name = fileName();
    List<String> old = fileNames(files, directory);
    if (old.equals(List.of(name))) return;
    // Beneath the encryption the file is empty, so it needs no key and no conversion.
    Vfs plain = Objects.requireNonNullElse(files.unencrypted(), files);
    String path = directory + "/" + name;
    if (old.isEmpty()) plain.open(path, Vfs.Mode.CREATE).close();
    else if (!old.remove(name)) plain.rename(directory + "/" + old.removeFirst(), path);
    for (String other : old) plain.delete(directory + "/" + other);
    plain.syncDirectory(directory);
  }

  String fileName() {
    return withChecksum(String.join(",", FORMAT, encode(vfs), encode(valueStore), encode(engine), encode(replicator)));
  }

  private static String withChecksum(String text) {
    var crc = new CRC32C();
    crc.update(text.getBytes(StandardCharsets.UTF_8));
    return text + "," + HexFormat.of().toHexDigits((int) crc.getValue());
  }

  private static String encode(String names) {
    return isPlain(names) ? names : URLEncoder.encode(names, StandardCharsets.UTF_8);
  }

  private static String decode(String field) {
    return isPlain(field) ? field : URLDecoder.decode(field, StandardCharsets.UTF_8);
  }

  /** Spares most openings the classes of the codec. */
  private static boolean isPlain(String text) {
    for (int i = 0; i < text.length(); i++) if (text.charAt(i) < 'a' || text.charAt(i) > 'z') return false;
    return true;
  }
}
