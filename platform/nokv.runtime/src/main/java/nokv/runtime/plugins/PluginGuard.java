package nokv.runtime.plugins;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import nokv.api.ConfigException;
import nokv.api.LockedException;
import nokv.api.NoKVException;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.NodeConfig;
import nokv.spi.Oracle;
import nokv.spi.OracleProvider;
import nokv.spi.Provider;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFiles;
import nokv.spi.VfsProvider;
import nokv.spi.internal.KnownPlugin;
import org.jspecify.annotations.Nullable;

/*
 * How data keep their plugins
 *
 * Problem: to the wrong plugin, intact data look damaged, and a recovery or repair drops them. But not every other
 * name is a wrong plugin: it may wrap the recorded one, or the value store may hold nothing yet.
 *
 * Idea: a directory whose `PluginRecord` matches the selection opens at once. Any other is first opened read-only, in
 * a `Trial`. A changed selection is accepted if it reads the same as the recorded one. Without a record,
 * `ValueOwnership` looks for signs of another value store.
 *
 * Invariants:
 * - A refusal has changed no file.
 * - The record is written while the engine holds the directory's lock, before the node serves. A crash before that
 *   leaves the earlier record or none, so the next opening repeats the trial.
 */

/** Keeps a node from opening its directory with plugins that cannot read the data. Not thread-safe. */
public final class PluginGuard {
  static final String WITH_OPTIONS = ", with the same options as before (--config FILE)";

  private final NodeDirectory node;
  private final Vfs vfs;
  private final String directory;
  private final NodeConfig.Plugins chosen;
  private final PluginRecord selected;
  private final @Nullable PluginRecord recorded;
  private boolean mayRecord;

  /** Reads the record of a node's directory. */
  public PluginGuard(NodeDirectory node) {
    this.node = node;
    vfs = node.vfs();
    directory = node.config().directory();
    chosen = node.config().plugins();
    selected = PluginRecord.of(node.config(), node.plugins());
    recorded = PluginRecord.read(vfs, directory);
    mayRecord = !node.config().readOnly();
  }

  /**
   * Makes all checks before the engine opens.
   *
   * @param withReplicator false for a command that uses only the engine
   * @throws ConfigException which names the option to set
   */
  public void requireForOpening(boolean withReplicator) {
    requireRecorded();
    if (recorded == null) requireOwnData();
    else if (withReplicator) requireReplicator(recorded.replicator());
  }

  /**
   * Refuses a file system, value store or engine that does not read the data as the recorded one does. Call it before
   * the directory is locked.
   *
   * @throws ConfigException which names the option to set
   */
  public void requireRecorded() {
    PluginRecord before = recorded;
    if (before == null) {
      List<String> damaged = PluginRecord.fileNames(vfs, directory);
      if (damaged.isEmpty()) return;
      warn(directory + " has a damaged record of its plugins, or several: " + damaged
          + ". It holds no data, and an opening for writing replaces it");
      return;
    }
    var settings = new ArrayList<String>();
    addSetting(settings, "vfs", VfsProvider.class, before.vfs(), selected.vfs());
    addSetting(settings, "value_store", ValueStoreProvider.class, before.valueStore(), selected.valueStore());
    addSetting(settings, "engine", StorageEngineProvider.class, before.engine(), selected.engine());
    if (settings.isEmpty()) return;
    requireUnlocked();
    Trial.Reading now = new Trial(node).read(chosen.engine(), chosen.valueStore());
    if (now == null || now.digest() == null) throw refusal(settings, "");
    if (readsAlike(before, now)) return;
    boolean findsAll = now.maxVersion() > 0 && now.sample().unsynced().isEmpty();
    throw refusal(settings, findsAll
        ? ". Only if you know that the selected plugins wrote the data, or store exactly the same bytes, delete "
            + directory + "/" + before.fileName()
        : "");
  }

  /** Checksums prove that the file system is right. A value store or an engine may transform what they cover. */
  private boolean readsAlike(PluginRecord before, Trial.Reading now) {
    boolean sameValues = before.valueStore().equals(selected.valueStore()) || now.sample().all().isEmpty();
    if (sameValues && before.engine().equals(selected.engine())) return true;
    var earlier = new NodeConfig.Plugins(chosen.vfs(), PluginRecord.outermost(before.valueStore()),
        PluginRecord.outermost(before.engine()), chosen.replicator(), chosen.oracle(), List.of());
    // With today's options, a wrapper may wrap another plugin than the recorded one.
    PluginRecord tried = PluginRecord.of(node.config().withPlugins(earlier), node.plugins());
    if (!tried.valueStore().equals(before.valueStore()) || !tried.engine().equals(before.engine())) return false;
    Trial.Reading then = new Trial(node).read(earlier.engine(), earlier.valueStore());
    if (then == null || !sameValues && !then.hasValueStore()) return false;
    // An earlier release does not update the record. But a third party's store may just lack its options.
    boolean outdated = before.valueStore().equals(PluginRecord.BUNDLED.valueStore())
        && (then.lacksValues() || now.maxVersion() > then.maxVersion());
    return outdated || Objects.equals(then.digest(), now.digest()) && readsAllLike(earlier);
  }

  /** A sample proves only a difference: a plugin may transform few values, such as those that compress well. */
  private boolean readsAllLike(NodeConfig.Plugins earlier) {
    warn(directory + " was written with other plugins than those selected. All its data are read with both, "
        + "and compared, before it opens");
    var trial = new Trial(node);
    return trial.digestOfAll(earlier) instanceof Long digest && digest.equals(trial.digestOfAll(chosen));
  }

  private void requireOwnData() {
    if (!vfs.exists(directory) || VfsFiles.listContent(vfs, directory).isEmpty()) return;
    var trial = new Trial(node);
    Trial.Reading now = trial.read(chosen.engine(), chosen.valueStore());
    if (now == null) return; // The real opening creates the store, or reports its damage.
    String lsm = PluginRecord.BUNDLED.engine();
    if (now.maxVersion() == 0 && !selected.engine().equals(lsm)
        && trial.read(lsm, chosen.valueStore()) instanceof Trial.Reading other && other.maxVersion() > 0) {
      throw refusal(List.of("plugins.engine = " + lsm), "");
    }
    if (now.lacksValues()) mayRecord = false;
    if (now.lacksValues() || !now.sample().unsynced().isEmpty()) {
      new ValueOwnership(node, now.sample()).requireForOpening();
    }
  }

  /** The replicator {@code local} has no state. Any other may share its state with the recorded one. */
  private void requireReplicator(String before) {
    if (before.isEmpty() || before.equals(selected.replicator()) || !new Trial(node).findsReplicatorState()) return;
    var settings = new ArrayList<String>();
    addSetting(settings, "replicator", ReplicatorProvider.class, before, selected.replicator());
    if (chosen.replicator().equals(NodeConfig.Plugins.EMBEDDED.replicator())) throw refusal(settings, "");
    warn(directory + " has the state of another replicator. Unless " + chosen.replicator()
        + " reads that state, stop the node and set " + settings.getFirst());
  }

  private void addSetting(List<String> settings, String slot, Class<? extends Provider> kind, String before,
      String now) {
    if (before.equals(now)) return;
    boolean installed = node.plugins().names(kind).contains(PluginRecord.outermost(before));
    settings.add("plugins." + slot + " = " + before.replace(" ", " over ") + (installed ? "" : " (install it first)"));
  }

  private ConfigException refusal(List<String> settings, String alternative) {
    return new ConfigException(directory + " was written with other plugins than those selected. Nothing was changed. "
        + "Set " + String.join(" and ", settings) + WITH_OPTIONS + alternative);
  }

  /** A command then turns to the running node, which has its plugins. */
  private void requireUnlocked() {
    String lock = directory + "/LOCK";
    try {
      if (vfs.exists(lock)) vfs.lockForReading(lock).close();
    } catch (Exception e) {
      if (e instanceof VfsException failure && failure.kind() == VfsException.Cause.LOCKED) {
        throw new LockedException(directory + " is in use: " + e.getMessage() + "; close that store first, or give "
            + "another directory", e);
      }
      throw new NoKVException("cannot test the lock of " + directory + ": " + e.getMessage(), e);
    }
  }

  /**
   * Records the selection. Call it after {@link #requireForOpening}, while the engine is open.
   *
   * @param withReplicator true if the replicator has opened too; otherwise the recorded one is kept
   */
  public void record(boolean withReplicator) {
    // An engine need not keep its data in the directory.
    if (!mayRecord || !vfs.exists(directory)) return;
    String kept = recorded == null ? "" : recorded.replicator();
    try {
      (withReplicator ? selected : selected.withReplicator(kept)).write(vfs, directory);
    } catch (VfsException e) {
      // A store must open on a full disk, so that data can be deleted.
      if (e.kind() != VfsException.Cause.NO_SPACE) throw e;
      mayRecord = false;
      warn("the plugins of " + directory + " are not recorded until its next opening: " + e.getMessage());
    }
  }

  /**
   * Refuses the plugins of a single process in a cluster.
   *
   * @throws ConfigException which names the option to set
   */
  public static void requireConsistent(NodeConfig config) {
    var local = NodeConfig.Plugins.EMBEDDED;
    int stores = config.topology().stores().size();
    if (stores > 0 && config.plugins().replicator().equals(local.replicator())) {
      throw new ConfigException(config.source() + ": plugins.replicator = local would ignore the listed stores, so "
          + "that each process has data of its own; set plugins.replicator = raft, or remove the stores");
    }
    boolean severalProcesses = stores > 1 || stores == 1 && config.storeId() == null;
    if (severalProcesses && config.plugins().oracle().equals(local.oracle())) {
      throw new ConfigException(config.source() + ": plugins.oracle = local orders the transactions of one process "
          + "only, so the processes of a cluster would read stale data and lose updates; set plugins.oracle = tso");
    }
  }

  /** Warns of an oracle whose timestamps have another unit. It is not refused, because it works without expiry. */
  public static void checkTime(NodeConfig config, Environment environment, Oracle oracle) {
    String name = config.plugins().oracle();
    long millis = KnownPlugin.find(OracleProvider.class, name) == null ? oracle.tryNow() : 0;
    if (millis == 0 || Math.abs(millis - environment.clock().millis()) < Duration.ofDays(365).toMillis()) return;
    warn(environment,
        "by the oracle " + name + " it is " + Instant.ofEpochMilli(millis) + ", and entries expire by that time. "
            + "An oracle must build its timestamps with Timestamp.of(millis, counter)");
  }

  /** Reports a doubt about the selection as an event of a node. */
  private static void warn(Environment environment, String text) {
    environment.events().report(EventLog.Level.WARNING, "plugin-selection", text);
  }

  private void warn(String text) {
    warn(node.environment(), text);
  }
}
