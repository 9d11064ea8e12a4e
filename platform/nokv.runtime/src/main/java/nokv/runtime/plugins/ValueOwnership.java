package nokv.runtime.plugins;

import java.util.ArrayList;
import java.util.List;
import nokv.api.ConfigException;
import nokv.api.CorruptException;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStoreProvider;
import nokv.spi.VfsFiles;
import nokv.spi.internal.KnownPlugin;
import org.jspecify.annotations.Nullable;

/** Tells values that are lost from those of another value store, where no {@link PluginRecord} can be relied on. */
public final class ValueOwnership {
  private static final String SELECT = "install that plugin and set plugins.value_store as before (--config FILE)";

  private final NodeDirectory node;
  private final String directory;
  private final String selected;
  private final ValueSample sample;
  private final List<ValuePointer> unreadable;
  /** True if the selected store reads a record of any sampled segment. */
  private final boolean recognized;
  private final boolean hasSegments;

  /** Tries to read a sample with the node's value store. Changes nothing. */
  public ValueOwnership(NodeDirectory node, ValueSample sample) {
    this.node = node;
    this.sample = sample;
    directory = node.config().directory();
    selected = node.config().plugins().valueStore();
    List<ValuePointer> all = sample.all();
    try (TrialValues values = new Trial(node).openValues(selected)) {
      // A store that does not open on trial proves nothing. Its real opening reports why, if that fails too.
      unreadable = all.stream().filter(pointer -> values.isOpen() && !values.has(pointer)).toList();
      recognized = unreadable.size() < all.size() || all.stream().anyMatch(values::hasAnyBeside);
      hasSegments = !values.segments().isEmpty();
    }
  }

  /**
   * Refuses values that evidently are in another value store.
   *
   * @throws ConfigException which names the option to set
   */
  public void requireNoOtherStore() {
    requireNoOtherReader();
    if (!recognized && !unreadable.isEmpty() && foreignFile() instanceof String file) {
      throw new ConfigException(directory + " has its values in another value store than " + selected + ", which has "
          + "not written " + file + ". Nothing was changed. To use the data, " + SELECT);
    }
  }

  /** Returns a warning for a report of damage if the selected store reads none of the values, otherwise null. */
  public @Nullable String warning() {
    return recognized || sample.durable().isEmpty() ? null : doubt();
  }

  /** For a directory without a record. The value log would report the values as lost, and advise a repair. */
  void requireForOpening() {
    requireNoOtherStore();
    if (!recognized && !hasSegments && !sample.durable().isEmpty() && isBundled() && !node.config().readOnly()) {
      throw new CorruptException(doubt() + ". Otherwise restore " + directory + "/vlog or a backup");
    }
  }

  /**
   * Refuses a repair, which drops the keys of unreadable values, unless the selected store has written the values.
   *
   * @param confirmed true if the operator says so, which counts unless another installed store reads the values
   * @param unknownFiles true if the directory has entries that may be those of another store
   * @throws ConfigException which names the option to set
   */
  public void requireForRepair(boolean confirmed, boolean unknownFiles) {
    requireNoOtherReader();
    if (confirmed || recognized && unreadable.isEmpty()) return;
    boolean foreign = foreignFile() != null;
    boolean readsNone = !recognized && !sample.durable().isEmpty();
    // A record is outdated if the selection was changed under an earlier release.
    boolean outdated = readsNone && (foreign || unknownFiles && isBundled());
    if (PluginRecord.read(node.vfs(), directory) == null ? foreign || readsNone : outdated) {
      throw new ConfigException(doubt() + ". Only if the store has always used " + selected
          + ", add --confirm-value-store: the keys of all unreadable values are dropped then");
    }
  }

  private String doubt() {
    return "the value store " + selected + " does not recognize the values of " + directory
        + ". Nothing was changed. If another value store has written them, " + SELECT;
  }

  private void requireNoOtherReader() {
    if (unreadable.isEmpty()) return;
    var others = new ArrayList<String>();
    if (!isBundled()) others.add(PluginRecord.BUNDLED.valueStore());
    for (String name : node.plugins().names(ValueStoreProvider.class)) {
      if (!name.equals(selected) && KnownPlugin.find(ValueStoreProvider.class, name) == null) others.add(name);
    }
    for (String name : others) {
      try (TrialValues values = new Trial(node).openValues(name)) {
        if (unreadable.stream().anyMatch(values::has)) {
          throw new ConfigException(directory + " has values that the value store " + name + " reads, but " + selected
              + " does not. Nothing was changed. Set plugins.value_store = " + name + PluginGuard.WITH_OPTIONS);
        }
      }
    }
  }

  private boolean isBundled() {
    return KnownPlugin.find(ValueStoreProvider.class, selected) != null;
  }

  /** Returns a path among the values that the selected store would not create. Known only for the value log. */
  private @Nullable String foreignFile() {
    String values = directory + "/vlog";
    if (!isBundled() || !node.vfs().exists(values)) return null;
    for (String bucket : VfsFiles.listContent(node.vfs(), values)) {
      if (!bucket.matches("bucket-\\d{3}")) return values + "/" + bucket;
      for (String name : VfsFiles.listContent(node.vfs(), values + "/" + bucket)) {
        if (!name.matches("\\d{6,}\\.vlog.*")) return values + "/" + bucket + "/" + name;
      }
    }
    return null;
  }
}
