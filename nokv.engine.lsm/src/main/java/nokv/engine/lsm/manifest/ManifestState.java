package nokv.engine.lsm.manifest;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.api.CorruptException;
import nokv.engine.lsm.manifest.ManifestChange.AddTable;
import nokv.engine.lsm.manifest.ManifestChange.Flushed;
import nokv.engine.lsm.manifest.ManifestChange.MaxVersion;
import nokv.engine.lsm.manifest.ManifestChange.NextFile;
import nokv.engine.lsm.manifest.ManifestChange.RemoveTable;
import nokv.engine.lsm.manifest.ManifestChange.SetMetadata;
import org.jspecify.annotations.Nullable;

/** The state after all edits so far. Not thread-safe; guarded by {@link Manifest}. */
final class ManifestState {
  private final Map<Long, AddTable> tables = new TreeMap<>();
  private final Map<String, byte[]> metadata = new TreeMap<>();
  private volatile Flushed flushed = new Flushed(0, 0);
  private long nextFile = 1;
  private volatile long maxVersion;

  /**
   * Applies an edit.
   *
   * @throws CorruptException the edit adds a table twice, or removes one that is not at that level
   */
  void apply(String where, List<ManifestChange> edit) {
    for (ManifestChange change : edit) {
      if (change instanceof AddTable add) {
        if (tables.put(add.table().number(), add) != null)
          throw new CorruptException(where + " adds table " + add.table().number() + " a second time");
      } else if (change instanceof RemoveTable(int level, long number)) {
        AddTable removed = tables.remove(number);
        if (removed == null || removed.level() != level)
          throw new CorruptException(where + " removes table " + number + " from level " + level
              + ", where it is not");
      } else if (change instanceof Flushed f) {
        // A flush chooses its segment when it begins. The replicator may release that segment before the flush ends.
        flushed = new Flushed(f.sequence(), Math.max(flushed.walSegment(), f.walSegment()));
      } else if (change instanceof NextFile(long number)) {
        nextFile = Math.max(nextFile, number);
      } else if (change instanceof MaxVersion(long version)) {
        maxVersion = Math.max(maxVersion, version);
      } else if (change instanceof SetMetadata(String name, byte[] value)) {
        if (value == null) metadata.remove(name);
        else metadata.put(name, value);
      } else {
        throw new AssertionError(change);
      }
    }
  }

  /** Returns one edit that produces this state from an empty one. */
  List<ManifestChange> snapshot() {
    var edit = new ArrayList<ManifestChange>(tables.values());
    edit.add(flushed);
    edit.add(new NextFile(nextFile));
    edit.add(new MaxVersion(maxVersion));
    for (var entry : metadata.entrySet()) edit.add(new SetMetadata(entry.getKey(), entry.getValue()));
    return edit;
  }

  List<AddTable> tables() {
    return List.copyOf(tables.values());
  }

  byte @Nullable [] metadata(String name) {
    return metadata.get(name);
  }

  List<String> metadataNames() {
    return List.copyOf(metadata.keySet());
  }

  Flushed flushed() {
    return flushed;
  }

  long maxVersion() {
    return maxVersion;
  }

  long allocateFileNumber() {
    return nextFile++;
  }

  long nextFile() {
    return nextFile;
  }
}
